#pragma once
// Which servers a load generator speaks to, and as whom: the flags that all of them share.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/async/task.h"
#include "platform/os/board.h"

namespace tripod::load {

struct Target {
  std::vector<os::Address> endpoints;  // connections are spread over them in turn
  std::string authority_file;          // these three together, or none: no TLS
  std::string certificate_file;
  std::string key_file;
};

struct Flag {
  std::string name;   // "--clients"
  std::string value;  // of a switch: empty
};

/// "--clients 2" and "--clients=2"; `switches` are flags without a value. Fails when one lacks its
/// value.
Result<std::vector<Flag>> split_flags(std::span<const std::string> arguments,
                                      std::span<const std::string_view> switches);
/// --endpoints, --cacert, --cert and --key; fails for any other flag.
Result<> set_target(Target& target, const Flag& flag);
/// Fails without endpoints, or when only some of the three files are named.
Result<> check_target(const Target& target);
/// A whole number from `min` to `max`; the error names the flag and both.
Result<> set_number(int& into, const Flag& flag, int min, int max);

/// Makes a TLS session with ALPN "h2"; `host` is what the server's certificate must name.
using TlsConnect = std::function<Task<Result<std::unique_ptr<os::Stream>>>(
    std::unique_ptr<os::Stream>, std::string host)>;
/// Empty for a target without certificates. Reads its files.
Result<TlsConnect> make_tls(os::World world, const Target& target);

}  // namespace tripod::load
