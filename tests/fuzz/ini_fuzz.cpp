// A file becomes entries, each with the line it stands on, and those values, or an error that names
// the place.

#include <algorithm>

#include "platform/base/check.h"
#include "platform/ini/document.h"
#include "platform/ini/form.h"
#include "platform/ini/schema.h"

namespace {

using namespace tripod;

struct Options {
  std::string name;
  std::string data_dir;
  std::int64_t heartbeat_interval = 0;
  std::vector<std::string> listen_peer_urls;
  os::Address address;
  std::string cidr;
  std::chrono::milliseconds patience{};
  std::vector<os::Address> addresses;
  std::vector<std::string> roles;
  bool quiet = false;
  double rate = 0;
};

#define AT(path) INI_FIELD(Options, path)

constexpr ini::Setting settings[] = {
    {"etcd", "name", AT(name), ini::Kind::name, "default"},
    {"etcd", "data-dir", AT(data_dir), ini::Kind::path, "/var/lib"},
    {"etcd", "heartbeat-interval", AT(heartbeat_interval), ini::Kind::integer, "100", 10, 10000},
    {"etcd", "listen-peer-urls", AT(listen_peer_urls), ini::Kind::urls, ""},
    {"node", "address", AT(address), ini::Kind::address, ""},
    {"node", "cidr", AT(cidr), ini::Kind::cidr, "10.96.0.0/16"},
    {"node", "patience", AT(patience), ini::Kind::duration, "10s", 1, 100000},
    {"node", "addresses", AT(addresses), ini::Kind::addresses, ""},
    {"node", "roles", AT(roles), ini::Kind::list, "", 0, 0, "a|b|c"},
    {"node", "quiet", AT(quiet), ini::Kind::boolean, "false"},
    {"node", "rate", AT(rate), ini::Kind::decimal, "0.1", 0, 10},
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView text(reinterpret_cast<const char*>(data), size);
  (void)ini::parse_argument(text);
  const std::string hours = ini::days_as_hours(text);
  CHECK(hours == text || ini::parse_duration(hours).has_value());
  auto entries = ini::parse(text, "fuzz.ini");
  if (!entries) {
    CHECK(!entries.error().message.empty());
    return 0;
  }
  const auto lines = std::ranges::count(text, '\n') + std::ranges::count(text, '\r') + 1;
  for (const ini::Entry& entry : *entries) {
    CHECK(entry.origin.line >= 1 && entry.origin.line <= lines);
  }
  Options options;
  auto sources = ini::read(settings, *entries, &options);
  if (!sources) {
    CHECK(!sources.error().message.empty());
    return 0;
  }
  CHECK(options.heartbeat_interval >= 10 && options.heartbeat_interval <= 10000);
  CHECK(options.rate >= 0 && options.rate <= 10);
  CHECK(options.patience.count() >= 1 && options.patience.count() <= 100000);
  CHECK(!sources->where(&options, &options.cidr).empty());
  return 0;
}
