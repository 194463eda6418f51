#include "firmware/apiserver/doors/admit.h"

#include "firmware/apiserver/resources/decide.h"
#include "platform/base/text.h"

namespace tripod::apiserver {

json::Value connect_options(const ParsedRequest& request, const Resource& row) {
  const RequestInfo& info = request.info;
  constexpr std::pair<std::string_view, std::string_view> kinds[] = {
      {"exec", "PodExecOptions"},
      {"attach", "PodAttachOptions"},
      {"portforward", "PodPortForwardOptions"}};
  std::string_view kind = info.subresource == "proxy" ? row.proxy_options : std::string_view();
  for (const auto& [subresource, name] : kinds)
    if (info.subresource == subresource) kind = name;
  if (kind.empty()) return {};
  json::Object options{{"kind", kind}, {"apiVersion", "v1"}};
  if (info.subresource == "proxy") {
    const std::string path = http::percent_decode(request.rest, false).value_or(request.rest);
    if (!path.empty()) options["path"] = json::String(path);
    return options;
  }
  kube::schema::must_find_type("", "v1", kind).each_field([&](const kube::schema::Field& field) {
    const std::vector<std::string_view> said = info.query.all(field.name);
    if (said.empty() || options.contains(field.name)) return;
    if (field.is_list()) {
      json::Array values;
      for (const std::string_view each : said) {
        const auto number = to_number<std::int64_t>(each);
        const bool is_text = field.kind == kube::schema::Kind::string || !number;
        values.push_back(is_text ? json::Value(json::String(each)) : json::Value(*number));
      }
      options[field.name] = std::move(values);
    } else if (field.kind == kube::schema::Kind::boolean) {
      options[field.name] = info.query.flag(field.name);
    } else {
      options[field.name] = json::String(said.front());
    }
  });
  return options;
}

Task<kube::Outcome<>> admit_connection(const Backend* backend, const ParsedRequest* request,
                                       const Identity* identity,
                                       admission::Consultation* consultation) {
  Call call;
  call.info = request->info;
  call.identity = *identity;
  call.catalog = backend->catalog;
  call.row = &call.catalog->must_find("", "v1", call.info.resource);
  call.render.now = backend->world.clock.wall_now();
  call.consultation = consultation;
  json::Value options = connect_options(*request, *call.row);
  if (options.is_null()) co_return kube::Outcome<>{};
  co_return co_await admit_order(backend, &call, admission::Operation::connect, &options);
}

}  // namespace tripod::apiserver
