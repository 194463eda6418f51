#include "firmware/apiserver/request/request_info.h"

#include <algorithm>
#include <span>

#include "firmware/apiserver/request/parsed_request.h"
#include "firmware/kube/match/selector.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"
#include "platform/http/message.h"

namespace tripod::apiserver {

Result<Query> Query::parse(std::string_view text) {
  auto pairs = TRY(http::parse_query(text));
  Query query;
  query.pairs_ = std::move(pairs);
  return query;
}

std::string_view Query::get(std::string_view name) const {
  for (const auto& [key, value] : pairs_) {
    if (key == name) return value;
  }
  return {};
}

bool Query::has(std::string_view name) const {
  for (const auto& [key, value] : pairs_) {
    if (key == name) return true;
  }
  return false;
}

bool Query::flag(std::string_view name) const {
  for (const auto& [key, value] : pairs_) {
    if (key == name) return lower(value) != "false" && value != "0";
  }
  return false;
}

std::vector<std::string_view> Query::all(std::string_view name) const {
  std::vector<std::string_view> values;
  for (const auto& [key, value] : pairs_) {
    if (key == name) values.push_back(value);
  }
  return values;
}

std::string_view RequestInfo::scope() const {
  if (!is_resource) return {};
  if (!name.empty() || verb == "create") return "resource";
  return name_space.empty() ? "cluster" : "namespace";
}

namespace {

using Segments = std::span<const std::string_view>;

/// Without the slashes at both ends; a doubled slash inside gives an empty segment. Only the first
/// segments mean something, so the last one holds whatever follows them.
std::vector<std::string_view> split_path(std::string_view path) {
  constexpr std::size_t segments_max = 10;  // apis/G/V/watch/namespaces/N/RESOURCE/NAME/SUB/REST
  path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
  while (path.ends_with('/')) path.remove_suffix(1);
  std::vector<std::string_view> segments;
  while (!path.empty()) {
    const bool last = segments.size() + 1 == segments_max;
    const std::size_t end = last ? path.size() : std::min(path.find('/'), path.size());
    segments.push_back(path.substr(0, end));
    path.remove_prefix(std::min(end + 1, path.size()));
  }
  return segments;
}

/// `encoded` without the part that decodes to its first `decoded_bytes`. Its escapes are valid.
std::string_view skip_decoded(std::string_view encoded, std::size_t decoded_bytes) {
  for (; decoded_bytes > 0; --decoded_bytes) encoded.remove_prefix(encoded.front() == '%' ? 3 : 1);
  return encoded;
}

std::string verb_of(std::string_view method) {
  if (method == "POST") return "create";
  if (method == "GET" || method == "HEAD") return "get";
  if (method == "PUT") return "update";
  if (method == "PATCH") return "patch";
  if (method == "DELETE") return "delete";
  return {};
}

/// Reads the segments after the version, and returns those that follow the subresource.
Segments read_resource(Segments segments, ParsedRequest& request) {
  RequestInfo& info = request.info;
  if (segments.size() > 1 && (segments[0] == "watch" || segments[0] == "proxy")) {
    request.verb_in_path = true;
    info.verb = segments[0];
    segments = segments.subspan(1);
  }
  if (segments.size() > 1 && segments[0] == "namespaces") {
    info.name_space = segments[1];
    request.below_namespace =
        segments.size() > 2 && segments[2] != "status" && segments[2] != "finalize";
    if (request.below_namespace) segments = segments.subspan(2);
  }
  const std::size_t count = std::min<std::size_t>(segments.size(), info.verb == "proxy" ? 2 : 3);
  info.resource = segments[0];
  if (count > 1) info.name = segments[1];
  if (count > 2) info.subresource = segments[2];
  request.name_in_path = !info.name.empty();
  return segments.subspan(count);
}

void refine_collection_verb(RequestInfo& info) {
  if (!info.name.empty()) return;
  if (info.verb == "delete") info.verb = "deletecollection";
  if (info.verb != "get") return;
  info.verb = info.query.flag("watch") ? "watch" : "list";
  // A selector of one name is a request to read that name, to whoever judges it.
  const auto selector = kube::FieldSelector::parse(info.query.get("fieldSelector"));
  const auto name = selector ? selector->exact("metadata.name") : std::nullopt;
  if (name && kube::check_path_segment(*name).empty()) info.name = *name;
}

}  // namespace

Result<ParsedRequest> ParsedRequest::parse(std::string_view method, std::string_view path,
                                           std::string_view query) {
  ParsedRequest request;
  RequestInfo& info = request.info;
  request.method = method;
  info.query = TRY(Query::parse(query));
  info.path = TRY(http::percent_decode(path, false));
  const std::vector<std::string_view> segments = split_path(info.path);
  const bool core = !segments.empty() && segments[0] == "api";
  const bool grouped = !segments.empty() && segments[0] == "apis";
  const std::size_t head = core ? 2 : 3;
  if ((!core && !grouped) || segments.size() <= head) {
    info.verb = lower(method);
    return request;
  }

  info.is_resource = true;
  info.verb = verb_of(method);
  if (grouped) info.group = segments[1];
  info.version = segments[head - 1];
  const Segments extra = read_resource(Segments(segments).subspan(head), request);
  refine_collection_verb(info);

  const std::string_view last = segments[segments.size() - extra.size() - 1];
  const std::size_t end = static_cast<std::size_t>(last.data() - info.path.data()) + last.size();
  // Clients list all namespaces by /namespaces//RESOURCE.
  const bool empty_namespace = request.below_namespace && info.name_space.empty();
  const auto empty = std::ranges::count(Segments(segments).first(segments.size() - extra.size()),
                                        std::string_view());
  request.has_empty_segment = info.path.starts_with("//") || empty > (empty_namespace ? 1 : 0);
  request.has_extra_segments = !extra.empty();
  request.rest = skip_decoded(path, end);
  request.prefix = path.substr(0, path.size() - request.rest.size());
  // The slash that ends the subresource may have been encoded.
  if (request.rest.starts_with('%')) request.rest.replace(0, 3, "/");
  return request;
}

Result<RequestInfo> parse_request(std::string_view method, std::string_view path,
                                  std::string_view query) {
  ParsedRequest request = TRY(ParsedRequest::parse(method, path, query));
  return std::move(request.info);
}

}  // namespace tripod::apiserver
