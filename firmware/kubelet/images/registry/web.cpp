#include "firmware/kubelet/images/registry/web.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/tls/stream.h"

namespace tripod::kubelet {
namespace {

constexpr int redirects_max = 10;

bool is_redirect(int status) {
  return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

/// What "Location" says, seen from `from`.
Result<https::Url> follow(const https::Url& from, std::string_view location) {
  if (!location.starts_with('/') || location.starts_with("//")) {
    return https::parse_web_url(location);
  }
  https::Url to = from;
  const std::size_t question = std::min(location.find('?'), location.size());
  to.path = location.substr(0, question);
  to.query = location.substr(std::min(question + 1, location.size()));
  return to;
}

/// Nullopt: asking again does not help. A date in Retry-After counts as no value.
std::optional<Duration> retry_delay(const http::ResponseHead& head, int retries) {
  constexpr int retries_max = 4;
  const auto seconds = to_number<std::uint32_t>(trim(head.headers.get("retry-after")));
  if (retries == retries_max || (head.status != 429 && !(head.status == 503 && seconds)))
    return std::nullopt;
  return std::chrono::seconds(seconds.value_or(1U << retries));
}

Task<Result<std::unique_ptr<os::Stream>>> secure_stream(os::World world, Web::Context context,
                                                        std::unique_ptr<os::Stream> stream,
                                                        https::Url url,
                                                        std::optional<https::Proxy> proxy) {
  if (proxy) {
    const std::string target = os::Address{url.host, url.port}.to_string();
    stream = CO_TRY(co_await https::open_tunnel(std::move(stream), target, proxy->authorization));
  }
  co_return co_await tls::connect(world, std::move(context), std::move(stream), url.host);
}

}  // namespace

std::string authority_of(const https::Url& url) {
  const std::string host = url.host.contains(':') ? std::format("[{}]", url.host) : url.host;
  return url.port == (url.tls ? 443 : 80) ? host : std::format("{}:{}", host, url.port);
}

std::string origin_of(const https::Url& url) {
  return (url.tls ? "https://" : "http://") + authority_of(url);
}

Web::~Web() {
  CHECK(transports_.empty(), "drain() it before it dies");
}

http::NetworkTransport& Web::transport_to(const https::Url& url,
                                          const std::optional<https::Proxy>& proxy) {
  auto& transport = transports_[{url.tls, url.host, url.port}];
  if (transport) return *transport;
  const https::Url& next_hop = proxy ? proxy->url : url;
  http::NetworkOptions options{
      .host = next_hop.host, .port = next_hop.port, .connect_timeout = patience / 2};
  if (url.tls) {
    options.tls = [this, url, proxy](std::unique_ptr<os::Stream> lower) {
      return secure_stream(world_, context_, std::move(lower), url, proxy);
    };
  }
  transport = std::make_unique<http::NetworkTransport>(world_.executor, world_.clock,
                                                       world_.network, std::move(options));
  return *transport;
}

Task<Result<Web::Answer>> Web::ask(https::Url url, http::Headers headers, std::string method) {
  const std::optional<https::Proxy> proxy = proxy_ ? proxy_(url) : std::nullopt;
  http::RequestHead head{.method = std::move(method),
                         .path = url.path,
                         .query = url.query,
                         .authority = authority_of(url),
                         .headers = std::move(headers)};
  head.headers.add("user-agent", "tripod");
  if (proxy && !url.tls) {
    head.path.insert(0, origin_of(url));
    if (!proxy->authorization.empty())
      head.headers.add("proxy-authorization", proxy->authorization);
  }
  Answer answer{.url = url};
  answer.body = CO_TRY(co_await transport_to(url, proxy).open(std::move(head), Bytes()));
  answer.head = CO_TRY(co_await answer.body->head());
  co_return answer;
}

Task<Result<>> Web::prepare(https::Url url) {
  if (url.tls && !context_) context_ = CO_TRY(co_await load_context_());
  co_return Result<>();
}

Task<Result<Web::Answer>> Web::get(https::Url url, http::Headers headers,
                                   Authorizations authorizations, std::string method) {
  const https::Url first = url;
  for (int redirects = 0, retries = 0; redirects <= redirects_max;) {
    CO_TRY(co_await prepare(url));
    http::Headers shown = headers;
    if (const std::string& own = authorizations[origin_of(url)]; !own.empty())
      shown.add("authorization", own);
    auto answer =
        co_await async::with_timeout(world_.clock, patience, ask(url, std::move(shown), method));
    if (!answer && answer.error().message.contains("invalid SSL record"))
      answer.error().message += "; a registry without TLS must be in [registries] plain-http";
    if (!answer) co_return wrap(std::format("asking {}", url.host), std::move(answer.error()));
    if (is_redirect(answer->head.status)) {
      url = CO_TRY(follow(url, answer->head.headers.get("location")));
      ++redirects;
      continue;
    }
    const auto delay = retry_delay(answer->head, retries++);
    if (!delay || *delay > retry_budget_) co_return answer;
    retry_budget_ -= *delay;
    CO_TRY(co_await async::sleep_for(world_.clock, *delay));
  }
  co_return fail(ErrorCode::unavailable, std::format("{} redirects too often", first.host));
}

Task<Result<std::optional<Bytes>>> Web::read(Answer& answer) {
  co_return co_await async::with_timeout(world_.clock, patience, answer.body->read());
}

Task<Result<Bytes>> Web::read_all(Answer answer, std::size_t bytes_max) {
  Bytes out;
  while (auto piece = CO_TRY(co_await read(answer))) {
    out += *piece;
    if (out.size() > bytes_max) {
      co_return fail(ErrorCode::too_large, std::format("an answer above {} bytes", bytes_max));
    }
  }
  co_return out;
}

Task<void> Web::drain() {
  for (auto& [host, transport] : transports_) {
    if (transport) co_await transport->drain();
  }
  transports_.clear();
}

}  // namespace tripod::kubelet
