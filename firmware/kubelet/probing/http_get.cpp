#include "firmware/kubelet/probing/http_get.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/kube/version.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/http/v1/format.h"
#include "platform/http/v1/parser.h"
#include "platform/json/items.h"
#include "platform/tls/stream.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t probe_body_bytes_max = std::size_t{10} * 1024;
constexpr std::size_t probe_head_bytes_max = std::size_t{256} * 1024;
constexpr std::size_t probe_headers_max = 256;
constexpr int probe_heads_max = 20;  // of one request
constexpr int probe_requests_max = 10;

bool is_alphanumeric(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// Escapes all but letters, digits and `kept`.
std::string escape_except(std::string_view text, std::string_view kept) {
  std::string escaped;
  for (const char c : text) {
    escaped += is_alphanumeric(c) || kept.contains(c)
                   ? std::string(1, c)
                   : std::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return escaped;
}

/// "X-Forwarded-For"
std::string canonical_header_name(std::string_view name) {
  std::string canonical = lower(name);
  for (std::size_t i = 0; i < canonical.size(); ++i) {
    char& c = canonical[i];
    if ((i == 0 || canonical[i - 1] == '-') && c >= 'a' && c <= 'z')
      c = static_cast<char>(c - 'a' + 'A');
  }
  return canonical;
}

/// `host` replaces that of the URL, if it is not empty.
Bytes request_text(const https::Url& url, std::string_view host, const json::Value& action,
                   std::string_view user_agent, std::string_view referer, bool has_lost_tls) {
  std::multimap<std::string, std::string_view> headers;
  for (const json::Value& header : json::items_of(action, "httpHeaders"))
    headers.emplace(canonical_header_name(json::get_string(header, "name")),
                    trim(json::get_string(header, "value")));
  const auto first = [&headers](const std::string& name, std::string_view otherwise) {
    return headers.contains(name) ? headers.lower_bound(name)->second : otherwise;
  };
  Bytes text =
      std::format("GET {}{}{} HTTP/1.1\r\n", url.path, url.query.empty() ? "" : "?", url.query);
  http::v1::append_field(text, "Host", host.empty() ? https::host_header(url) : std::string(host));
  if (const std::string_view agent = first("User-Agent", user_agent); !agent.empty())
    http::v1::append_field(text, "User-Agent", agent);
  if (has_lost_tls) headers.erase("Authorization");
  if (!headers.contains("Accept")) headers.emplace("Accept", "*/*");
  if (first("Accept", "").empty()) headers.erase("Accept");
  if (!headers.contains("Referer") && !referer.empty()) headers.emplace("Referer", referer);
  for (const char* name : {"Host", "User-Agent", "Content-Length", "Transfer-Encoding", "Trailer"})
    headers.erase(name);
  for (const auto& [name, value] : headers) http::v1::append_field(text, name, value);
  if (lower(first("Connection", "")) != "close")
    http::v1::append_field(text, "Connection", "close");
  return text + "\r\n";
}

struct ProbeHead {
  int status = 0;
  std::string location;
  std::string framing;  // a header line, or empty if the body ends with the connection
};

Result<ProbeHead> parse_probe_head(std::string_view text) {
  const std::vector<std::string_view> lines = split(text, '\n');
  const std::string_view status_line = trim(lines.front());
  const std::string_view rest =
      trim(status_line.substr(std::min(status_line.find(' '), status_line.size())));
  const std::string_view code = rest.substr(0, rest.find(' '));
  const std::optional<int> status = to_number<int>(code);
  if (!status_line.starts_with("HTTP/") || code.size() != 3 || !status || *status < 0)
    return fail(ErrorCode::invalid,
                std::format("malformed HTTP response \"{:.64}\"", to_utf8(status_line)));
  http::Headers headers;
  for (const std::string_view line : std::span(lines).subspan(1)) {
    if (line.starts_with(' ') || line.starts_with('\t') || trim(line).empty()) continue;
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos)
      return fail(ErrorCode::invalid,
                  std::format("malformed MIME header line: {:.64}", to_utf8(trim(line))));
    const std::string name = lower(line.substr(0, colon));
    const std::string_view value = trim(line.substr(colon + 1));
    if (name == "content-length" && headers.has(name) && headers.get(name) != value)
      return fail(ErrorCode::invalid, "the response has different Content-Length headers");
    if (name == "content-length" || name == "transfer-encoding" || name == "location")
      headers.set(name, std::string(headers.has(name) ? headers.get(name) : value));
  }
  ProbeHead head{.status = *status, .location = std::string(headers.get("location"))};
  if (headers.has("content-length")) {
    const auto length = to_number<std::int64_t>(headers.get("content-length"));
    if (!length || *length < 0) return fail(ErrorCode::invalid, "bad Content-Length");
    head.framing = std::format("content-length: {}\r\n", *length);
  }
  if (headers.has("transfer-encoding") && !status_line.starts_with("HTTP/1.0")) {
    if (lower(headers.get("transfer-encoding")) != "chunked")
      return fail(ErrorCode::invalid, "unsupported transfer encoding");
    head.framing = "transfer-encoding: chunked\r\n";
  }
  return head;
}

/// One request and its response.
class ProbeConnection final : os::StreamObserver, http::v1::ParserSink {
 public:
  ProbeConnection(std::unique_ptr<os::Stream> stream, Bytes request) : stream_(std::move(stream)) {
    stream_->start(*this);
    stream_->write(std::move(request));
  }

  /// Skips informational responses.
  Task<Result<ProbeHead>> read_head() {
    for (int heads = 0; heads < probe_heads_max; ++heads) {
      const std::size_t size = CO_TRY(co_await receive_head());
      ProbeHead head = CO_TRY(parse_probe_head(BytesView(received_).substr(0, size)));
      received_.erase(0, size);
      if (head.status / 100 != 1 || head.status == 101) co_return head;
    }
    co_return fail(ErrorCode::too_large, "too many informational responses");
  }

  /// Appends to `body` until it is complete or has its limit.
  Task<Result<>> read_body(const ProbeHead* head, Bytes* body) {
    if (head->status < 200 || head->status == 204 || head->status == 304) co_return Result<>{};
    body_ = body;
    received_.insert(0, std::format("HTTP/1.1 200 OK\r\n{}\r\n", head->framing));
    while (true) {
      const Result<std::size_t> parsed = parser_.parse(std::exchange(received_, {}));
      if (is_complete_ || body->size() == probe_body_bytes_max) co_return Result<>{};
      CO_TRY(parsed);
      if (closed_ && *closed_ == ErrorCode::closed && head->framing.empty()) co_return Result<>{};
      if (closed_) co_return wrap("reading the body of the response", *closed_);
      CO_TRY(co_await receive());
    }
  }

 private:
  /// Returns its size with the empty line. Each byte is looked at once.
  Task<Result<std::size_t>> receive_head() {
    for (std::size_t at = 0, line = 0; at < probe_head_bytes_max; ++at) {
      while (at == received_.size()) {
        if (closed_) co_return wrap("reading the response", *closed_);
        CO_TRY(co_await receive());
      }
      if (received_[at] != '\n') continue;
      if (at == line || (at == line + 1 && received_[line] == '\r')) co_return at + 1;
      line = at + 1;
    }
    co_return fail(ErrorCode::too_large, "the headers of the response have more than 256 KiB");
  }
  Task<Result<>> receive() {
    stream_->set_reading(true);
    co_return co_await changed_.wait();
  }
  void on_data(BytesView data) override {
    received_ += data;
    stream_->set_reading(false);
    changed_.notify();
  }
  void on_drained() override {}
  void on_closed(Error reason) override {
    closed_ = std::move(reason);
    changed_.notify();
  }
  bool on_head() override { return false; }
  void on_body(BytesView data) override {
    *body_ += data.substr(0, probe_body_bytes_max - body_->size());
  }
  void on_end(http::Headers /*trailers*/) override { is_complete_ = true; }

  http::Limits limits_;
  http::v1::Parser parser_{http::v1::Parser::Kind::response, *this, limits_};
  Bytes received_;
  Bytes* body_ = nullptr;
  bool is_complete_ = false;
  std::optional<Error> closed_;
  async::Signal changed_;
  std::unique_ptr<os::Stream> stream_;
};

/// With `may_fall_back`, a server that does not speak TLS turns `url` into a plain one.
Task<Result<std::unique_ptr<os::Stream>>> connect_for_probe(os::World world, https::Url* url,
                                                            bool may_fall_back) {
  auto stream = CO_TRY(co_await connect_to_host(world, url->host, url->port));
  if (!url->tls) co_return stream;
  auto anybody = CO_TRY(tls::Context::open(
      tls::Context::Side::client, {.peers = tls::PeerCertificates::none, .alpn = {"http/1.1"}},
      world.entropy));
  auto secured = co_await tls::connect(world, anybody, std::move(stream), url->host);
  if (!secured && secured.error() == ErrorCode::conflict) {
    stream = CO_TRY(co_await connect_to_host(world, url->host, url->port));
    secured = co_await tls::connect(world, anybody, std::move(stream), url->host);
  }
  if (secured || !may_fall_back || secured.error() != ErrorCode::unsupported) co_return secured;
  url->tls = false;
  co_return co_await connect_to_host(world, url->host, url->port);
}

std::string_view own_host_header(const json::Value& action) {
  for (const json::Value& header : json::items_of(action, "httpHeaders"))
    if (lower(json::get_string(header, "name")) == "host") return json::get_string(header, "value");
  return {};
}

/// "http://anna:word@host/" becomes "http://host/".
std::string without_user(std::string location) {
  const std::size_t slashes = location.find("//");
  if (slashes == std::string::npos || slashes != location.find_first_of("/?#")) return location;
  const std::size_t at = location.rfind('@', location.find_first_of("/?#", slashes + 2));
  if (at != std::string::npos && at > slashes) location.erase(slashes + 2, at - slashes - 1);
  return location;
}

bool is_redirect(const ProbeHead& head) {
  return !head.location.empty() &&
         std::ranges::contains(std::array{301, 302, 303, 307, 308}, head.status);
}

}  // namespace

https::Url probe_url(std::string host, std::uint16_t port, bool tls, std::string_view path) {
  constexpr std::string_view in_any_path = "-._~/$&+,:;=@";
  https::Url url{.host = std::move(host), .port = port, .tls = tls, .has_port = true};
  std::string_view target = path.substr(0, path.find('#'));
  // The path is read as a URL, whose scheme and host are replaced.
  if (const std::size_t slashes = target.find("//");
      slashes != std::string_view::npos && slashes == target.find_first_of("/?") &&
      (slashes == 0 || target[slashes - 1] == ':') && !target.starts_with("///"))
    target.remove_prefix(std::min(target.find_first_of("/?", slashes + 2), target.size()));
  const std::string_view raw = target.substr(0, target.find('?'));
  if (const auto decoded = http::percent_decode(raw, false)) {
    const bool is_escaped = escape_except(raw, "-._~/$&+,:;=@!'()*[]%") == raw;
    url.path = is_escaped ? std::string(raw) : escape_except(*decoded, in_any_path);
    url.query = target.substr(std::min(raw.size() + 1, target.size()));
    if (url.query.empty() && raw.size() < target.size()) url.path += '?';
  } else {
    url.path = escape_except(path, in_any_path);
  }
  // A line break would end the request line.
  std::erase_if(url.query, [](char c) { return c == '\r' || c == '\n'; });
  if (!url.path.starts_with('/')) url.path.insert(0, "/");
  return url;
}

Task<Result<std::unique_ptr<os::Stream>>> connect_to_host(os::World world, std::string host,
                                                          std::uint16_t port) {
  Result<std::unique_ptr<os::Stream>> stream = fail(ErrorCode::not_found, host + " has no address");
  for (const std::string& ip : CO_TRY(co_await async::resolve(world.network, host))) {
    stream = co_await async::connect(world.network, {ip, port});
    if (stream || stream.error() == ErrorCode::cancelled) break;
  }
  co_return stream;
}

Task<Result<>> http_get(os::World world, https::Url url, const json::Value* action, bool is_hook,
                        HttpGetResponse* response) {
  if (json::items_of(*action, "httpHeaders").size() > probe_headers_max)
    co_return fail(ErrorCode::too_large,
                   std::format("more than {} httpHeaders", probe_headers_max));
  std::string_view host = own_host_header(*action);
  const std::string user_agent =
      std::format("kube-{}/1.{}", is_hook ? "lifecycle" : "probe", kube::minor_version);
  const bool wants_tls = url.tls;
  std::string referer;
  for (int requests = 1;; ++requests) {
    auto stream = CO_TRY(co_await connect_for_probe(world, &url, is_hook));
    ProbeConnection connection(
        std::move(stream),
        request_text(url, host, *action, user_agent, referer, is_hook && wants_tls && !url.tls));
    const ProbeHead head = CO_TRY(co_await connection.read_head());
    const Result<https::Url> next = https::resolve_reference(url, without_user(head.location));
    if (is_redirect(head) && (!next || !http::percent_decode(next->path, false)))
      co_return fail(ErrorCode::invalid, "a redirect leads to no valid HTTP URL");
    if (!is_redirect(head) || next->host != url.host) {
      response->status = head.status;
      co_return co_await connection.read_body(&head, &response->body);
    }
    if (requests == probe_requests_max)
      co_return fail(ErrorCode::invalid, std::format("stopped after {} redirects", requests));
    // Only a relative redirect keeps a Host header of the probe's own.
    if (head.location.find(':') < head.location.find_first_of("/?")) host = {};
    referer = std::format("{}://{}{}{}{}", url.tls ? "https" : "http", https::host_header(url),
                          url.path, url.query.empty() ? "" : "?", url.query);
    if (url.tls && !next->tls) referer.clear();
    url = *next;
  }
}

}  // namespace tripod::kubelet
