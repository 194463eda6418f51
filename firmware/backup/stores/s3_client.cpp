#include "firmware/backup/stores/s3_client.h"

#include "firmware/admin/context.h"
#include "firmware/node/config/backup.h"
#include "platform/base/hash/md5.h"
#include "platform/base/text.h"
#include "platform/https/connect.h"

namespace tripod::operations {
namespace {

constexpr int s3_attempts_max = 7;
/// Region, clock, host and style may each have to be corrected.
constexpr int s3_corrections_max = 5;
constexpr Duration s3_request_timeout = std::chrono::minutes(15);

std::string unescape_xml(std::string_view text) {
  constexpr std::pair<std::string_view, char> entities[] = {
      {"&amp;", '&'}, {"&lt;", '<'},    {"&gt;", '>'},   {"&quot;", '"'},
      {"&#34;", '"'}, {"&apos;", '\''}, {"&#39;", '\''}, {"&#43;", '+'}};
  std::string plain;
  while (!text.empty()) {
    std::pair<std::string_view, char> next{text.substr(0, 1), text.front()};
    for (const auto& entity : entities) {
      if (text.starts_with(entity.first)) next = entity;
    }
    plain += next.second;
    text.remove_prefix(next.first.size());
  }
  return plain;
}

/// "Thu, 31 Dec 2026 07:00:00 GMT" (RFC 9110, section 5.6.7).
Result<WallTime> parse_http_date(std::string_view text) {
  constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
  const auto words = split(text, ' ');
  if (words.size() != 6 || !months.contains(words[2])) return refuse("expected a date");
  return parse_rfc3339(
      std::format("{}-{:02}-{}T{}Z", words[3], months.find(words[2]) / 3 + 1, words[1], words[4]));
}

/// CompleteMultipartUpload can report an error with status 200.
bool is_success(const S3Request& request, const http::Response& response) {
  return response.head.status / 100 == 2 &&
         (request.method != "POST" || xml_text(response.body, "Code").empty());
}

bool is_transient(const http::Response& response) {
  const int status = response.head.status;
  return status == 200 || status == 429 || (status >= 500 && status != 501) ||
         xml_text(response.body, "Code") == "RequestTimeout";
}

std::unexpected<Error> describe_refusal(const std::string& what, const http::Response& response) {
  const int status = response.head.status;
  const std::string message = xml_text(response.body, "Message").substr(0, 300);
  const ErrorCode code = status == 403   ? ErrorCode::denied
                         : status == 404 ? ErrorCode::not_found
                                         : ErrorCode::invalid;
  std::string text = std::format("{}: {} {}{}{}", what, status, xml_text(response.body, "Code"),
                                 message.empty() ? "" : ": ", message);
  std::ranges::replace(text, '\n', ' ');
  if (status == 403)
    return explain({.field = "s3-credentials-file"},
                   {code, text + "; the key is wrong, or lacks a permission"});
  return fail(code, std::move(text));
}

}  // namespace

std::vector<std::string_view> xml_elements(std::string_view xml, const std::string& element) {
  const std::string start = "<" + element + ">";
  const std::string end = "</" + element + ">";
  std::vector<std::string_view> found;
  for (std::size_t at = xml.find(start); at != std::string_view::npos; at = xml.find(start)) {
    xml.remove_prefix(at + start.size());
    found.push_back(xml.substr(0, xml.find(end)));
    xml.remove_prefix(found.back().size());
  }
  return found;
}

std::string xml_text(std::string_view xml, const std::string& element) {
  const std::vector<std::string_view> found = xml_elements(xml, element);
  return found.empty() ? "" : unescape_xml(found.front());
}

Result<std::unique_ptr<S3Client>> S3Client::open(os::World world, Console& console,
                                                 const S3Access& access, std::string bucket) {
  const node::S3Key key = TRY(node::parse_s3_key(access.credentials));
  auto client = std::make_unique<S3Client>(world, console, std::move(bucket));
  client->credentials_ = {key.id, key.secret, access.region, key.session_token};
  client->authority_pem_ = access.authority_pem;
  client->outgoing_ = access.outgoing;
  TRY(client->connect(access.endpoint));
  return client;
}

Result<> S3Client::connect(std::string_view endpoint) {
  const https::Url url = TRY(https::parse_web_url(endpoint));
  https::ClientContext context;
  if (url.tls)
    context = TRY(https::open_context(world_, outgoing_, {.authority_pem = authority_pem_}));
  http::NetworkOptions options = TRY(https::route_to(world_, outgoing_, url, std::move(context)));
  connection_ = std::make_unique<Connection>(world_, std::move(options));
  authority_ = https::host_header(url);
  uses_tls_ = url.tls;
  return {};
}

Task<Result<http::Response>> S3Client::send_once(const S3Request* request) {
  http::RequestHead head{.method = request->method,
                         .path = is_virtual_hosted_ ? "" : "/" + http::percent_encode(bucket_),
                         .query = request->query,
                         .authority = authority_};
  if (!request->key.empty() || is_virtual_hosted_) {
    for (const std::string_view part : split(request->key, '/'))
      head.path += "/" + http::percent_encode(part);
  }
  if (head.path.empty()) head.path = "/";
  // The server then verifies what it stores. A bucket with Object Lock insists on it.
  if (request->method == "PUT") head.headers.set("content-md5", to_base64(md5(request->body)));
  if (!request->range.empty()) head.headers.set("range", request->range);
  https::sign_s3_request(head, request->body, credentials_,
                         world_.clock.wall_now() + clock_offset_);
  return async::with_timeout(
      world_.clock, s3_request_timeout,
      http::fetch(*connection_, std::move(head), request->body, s3_response_bytes_max));
}

Task<bool> S3Client::follow_redirect(std::string location) {
  const auto url = https::parse_web_url(location);
  if (!url || (uses_tls_ && !url->tls)) co_return false;
  co_await connection_->close();
  if (!connect(location)) co_return false;
  is_virtual_hosted_ =
      authority_.starts_with(bucket_ + ".") && !(url->path + "/").starts_with("/" + bucket_ + "/");
  co_return true;
}

Task<bool> S3Client::adapt(const S3Request* request, const http::Response* refusal) {
  const http::Headers& headers = refusal->head.headers;
  const std::string code = xml_text(refusal->body, "Code");
  std::string region(headers.get("x-amz-bucket-region"));
  if (region.empty()) region = xml_text(refusal->body, "Region");
  const bool is_other_region = !region.empty() && region != credentials_.region &&
                               printable(region) == region && !region.contains('\n');
  if (is_other_region) credentials_.region = region;
  // Not the redirects of a proxy, as to a login page: its host would get the key and the backup.
  if (code == "PermanentRedirect" || code == "TemporaryRedirect" || code == "Redirect") {
    const std::string endpoint = xml_text(refusal->body, "Endpoint");
    std::string location(headers.get("location"));
    if (location.empty() && !endpoint.empty())
      location = std::format("{}://{}", uses_tls_ ? "https" : "http", endpoint);
    co_return co_await follow_redirect(location) || is_other_region;
  }
  if (const auto time = parse_http_date(headers.get("date"));
      time && code == "RequestTimeTooSkewed") {
    clock_offset_ = *time - world_.clock.wall_now();
    co_return true;
  }
  // The server took the bucket's name in the path for a key. The host's name alone does not tell:
  // the bucket "nas" may be on the server "nas.lan".
  if (code == "NoSuchKey" && request->key.empty() && !is_virtual_hosted_ &&
      authority_.starts_with(bucket_ + ".")) {
    is_virtual_hosted_ = true;
    co_return true;
  }
  co_return is_other_region;
}

Task<Result<http::Response>> S3Client::send(S3Request request) {
  int corrections = 0;
  for (int attempt = 1;;) {
    auto reply = co_await send_once(&request);
    // Until the server has answered once, a wrong setting is the likely cause.
    bool may_pass = has_answered_ && (reply || reply.error() != ErrorCode::too_large);
    if (reply) {
      has_answered_ = true;
      if (is_success(request, *reply)) co_return reply;
      if (corrections < s3_corrections_max && co_await adapt(&request, &*reply)) {
        ++corrections;
        continue;
      }
      may_pass = is_transient(*reply);
      reply =
          describe_refusal(std::format("{} /{}/{}", request.method, bucket_, request.key), *reply);
    }
    if (!may_pass || attempt == s3_attempts_max) co_return reply;
    console_.progress(reply.error().message + "; retrying");
    CO_TRY(co_await async::sleep_for(world_.clock, std::chrono::seconds(1 << (attempt - 1))));
    ++attempt;
  }
}

}  // namespace tripod::operations
