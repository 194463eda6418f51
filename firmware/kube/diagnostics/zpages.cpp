#include "firmware/kube/diagnostics/zpages.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/json/json.h"

namespace tripod::kube {
namespace {

constexpr std::string_view plain_text = "text/plain; charset=utf-8";

json::Object status_of(const ComponentInfo& component, WallTime now) {
  const std::string_view version = component.version.substr(component.version.starts_with('v'));
  const auto uptime = std::chrono::floor<std::chrono::seconds>(now - component.started);
  json::Object status;
  status["startTime"] = to_rfc3339(component.started);
  status["uptimeSeconds"] = std::max<std::int64_t>(uptime.count(), 0);
  status["goVersion"] = "";
  status["binaryVersion"] = version;
  status["emulationVersion"] = version.substr(0, version.find('.', version.find('.') + 1));
  json::Array& paths = status["paths"].emplace_array();
  for (const std::string_view path : component.paths) paths.emplace_back(path);
  return status;
}

std::string zpage_text(std::string_view path, const ComponentInfo& component, WallTime now) {
  std::string text = std::format("\n{} {}\nThis text is for people. Its format may change.\n\n",
                                 component.name, path.substr(1));
  if (path == "/flagz") {
    for (const auto& [name, value] : component.flags) text += std::format("{}={}\n", name, value);
    return text;
  }
  const json::Value status = status_of(component, now);
  return text + std::format(
                    "Started: {}\nUp: {} s\nBinary version: {}\nEmulation version: {}\nPaths: {}\n",
                    json::get_string(status, "startTime"),
                    json::get_int(status, "uptimeSeconds").value_or(0),
                    json::get_string(status, "binaryVersion"),
                    json::get_string(status, "emulationVersion"), join(component.paths, " "));
}

json::Object flags_of(const ComponentInfo& component) {
  json::Object page;
  json::Object& flags = page["flags"].emplace_object();
  for (const auto& [name, value] : component.flags) flags[name] = value;
  return page;
}

}  // namespace

std::optional<ZPage> answer_zpage(std::string_view path, std::string_view accept,
                                  const ComponentInfo& component, WallTime now) {
  if (path != "/statusz" && path != "/flagz") return std::nullopt;
  const std::string kind = path == "/statusz" ? "Statusz" : "Flagz";
  for (const std::string_view range : split(trim(accept).empty() ? "*/*" : accept, ',')) {
    std::vector<std::string_view> parts = split(range, ';');
    for (std::string_view& part : parts) part = trim(part);
    const auto has = [&](std::string_view part) { return std::ranges::contains(parts, part); };
    if (has("*/*") || has("text/*") || has("text/plain"))
      return ZPage{200, std::string(plain_text), zpage_text(path, component, now)};
    if ((!has("application/json") && !has("application/yaml")) || !has("g=config.k8s.io") ||
        !has("as=" + kind) || (!has("v=v1beta1") && !has("v=v1alpha1")))
      continue;
    json::Object page = kind == "Flagz" ? flags_of(component) : status_of(component, now);
    page["kind"] = kind;
    page["apiVersion"] = has("v=v1beta1") ? "config.k8s.io/v1beta1" : "config.k8s.io/v1alpha1";
    page["metadata"].emplace_object()["name"] = component.name;
    return ZPage{200, std::string(parts.front()), json::serialize(page)};  // JSON is YAML, too
  }
  return ZPage{
      406, std::string(plain_text),
      std::format("expected text/plain or application/json;g=config.k8s.io;v=v1beta1;as={} "
                  "in the header Accept\n",
                  kind)};
}

}  // namespace tripod::kube
