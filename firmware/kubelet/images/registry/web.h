#pragma once
// Requests for one pull, wherever redirects lead. Connections end with it.
//
// Loop thread only. Await drain() before it dies, when all answers are gone.

#include <map>
#include <memory>
#include <string>

#include "platform/http/network_transport.h"
#include "platform/https/proxy.h"
#include "platform/os/board.h"
#include "platform/tls/context.h"

namespace tripod::kubelet {

/// The proxy through which a host is reached, if any. May be empty.
using ProxyRule = std::function<std::optional<https::Proxy>(const https::Url&)>;

/// "registry.example", "192.168.1.5:5000": without the scheme's default port.
std::string authority_of(const https::Url& url);
/// "https://registry.example"
std::string origin_of(const https::Url& url);

class Web {
 public:
  static constexpr std::chrono::seconds patience{30};  // for a head, and for more of a body

  struct Answer {
    http::ResponseHead head;
    std::unique_ptr<http::Call> body;
    https::Url url;  // where it came from, after redirects
  };
  using Context = std::shared_ptr<const tls::Context>;
  using Authorizations = std::map<std::string, std::string>;  // by origin_of()

  /// `load_context` is called for the first https URL. The context offers HTTP/1.1 alone, for a
  /// stream of HTTP/2 has a small window here, too small for a far-away server.
  Web(os::World world, std::function<Task<Result<Context>>()> load_context, ProxyRule proxy)
      : world_(world), load_context_(std::move(load_context)), proxy_(std::move(proxy)) {}
  ~Web();

  /// Loads what TLS needs, if the URL has it. get() does so, too.
  Task<Result<>> prepare(https::Url url);
  /// Each origin is shown only its own authorization. A server that is busy is asked again, when
  /// its Retry-After says so, for up to half a minute in all.
  Task<Result<Answer>> get(https::Url url, http::Headers headers, Authorizations authorizations,
                           std::string method = "GET");
  /// The next piece; nothing at the end.
  Task<Result<std::optional<Bytes>>> read(Answer& answer);
  /// All that is left.
  Task<Result<Bytes>> read_all(Answer answer, std::size_t bytes_max);
  Task<void> drain();

 private:
  using Host = std::tuple<bool, std::string, std::uint16_t>;  // with TLS, name, port

  http::NetworkTransport& transport_to(const https::Url& url,
                                       const std::optional<https::Proxy>& proxy);
  Task<Result<Answer>> ask(https::Url url, http::Headers headers, std::string method);

  os::World world_;
  std::function<Task<Result<Context>>()> load_context_;
  ProxyRule proxy_;
  Context context_;
  Duration retry_budget_ = std::chrono::seconds(30);  // other pulls wait meanwhile
  std::map<Host, std::unique_ptr<http::NetworkTransport>> transports_;
};

}  // namespace tripod::kubelet
