#include "firmware/migration/objects/charts.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/archive/small_tar.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::migration {
namespace {

constexpr json::Limits release_limits{.bytes_max = std::size_t{32} * 1024 * 1024};

/// Helm stores base64 of gzip of JSON, which the Secret encodes once more.
json::Value unpack_release(std::string_view stored) {
  const auto text = archive::gunzip(from_base64(from_base64(stored).value_or("")).value_or(""),
                                    release_limits.bytes_max);
  return json::parse(text.value_or(""), release_limits).value_or(json::Value());
}

std::vector<ChartReference> charts_of_application(const json::Value& application) {
  const std::string name_space(json::get_string(application, "spec", "destination", "namespace"));
  std::vector<ChartReference> charts;
  const auto add = [&](const json::Value& source) {
    const std::string_view chart = json::get_string(source, "chart");
    const std::string_view path = json::get_string(source, "path");
    if (!chart.empty()) {
      charts.push_back({chart_name(chart), name_space});
    } else if (!path.empty()) {
      charts.push_back({std::string(path), name_space, true});
    }
  };
  if (const json::Value* source = json::find(application, "spec", "source")) add(*source);
  std::ranges::for_each(json::items_of(application, "spec", "sources"), add);
  return charts;
}

}  // namespace

std::string ChartReference::sign() const {
  if (is_local) return {};
  // A manifest often gets its namespace from a kustomization.
  return std::format("{}/{}", name_space.empty() ? "kube-system" : name_space, name);
}

std::string chart_name(std::string_view reference) {
  const std::string_view file = cut(split(reference, '/').back(), ':').first;
  std::vector<std::string_view> words = split(file, '-');
  const auto is_version = [](std::string_view word) {
    if (word.starts_with('v')) word.remove_prefix(1);
    return take_number<unsigned>(word) && word.starts_with('.');
  };
  words.erase(std::ranges::find_if(words, is_version), words.end());
  return join(words, "-");
}

std::vector<ChartReference> installed_charts(const json::Value& object) {
  const std::string kind = group_kind_of(object);
  if (kind == "Application.argoproj.io") return charts_of_application(object);
  if (kind == "ApplicationSet.argoproj.io") {
    const json::Value* application = json::find(object, "spec", "template");
    if (application != nullptr) return charts_of_application(*application);
  }
  std::string name_space(json::get_string(object, "spec", "targetNamespace"));
  if (name_space.empty()) name_space = kube::namespace_of(object);
  if (kind == "HelmChart.helm.cattle.io")
    return {{chart_name(json::get_string(object, "spec", "chart")), name_space}};
  if (kind != "HelmRelease.helm.toolkit.fluxcd.io") return {};

  const std::string_view source =
      json::get_string(object, "spec", "chart", "spec", "sourceRef", "kind");
  std::string_view chart = json::get_string(object, "spec", "chart", "spec", "chart");
  const auto history = json::items_of(object, "status", "history");
  if (chart.empty() && !history.empty()) chart = json::get_string(history.front(), "chartName");
  if (chart.empty()) chart = json::get_string(object, "spec", "chartRef", "name");
  return {{chart_name(chart), name_space, source == "GitRepository" || source == "Bucket"}};
}

bool is_release_secret(const json::Value& object) {
  return json::get_string(object, "type") == "helm.sh/release.v1";
}

std::string release_of(const json::Value& object) {
  if (is_release_secret(object))
    return std::format("{}/{}", kube::namespace_of(object), kube::label(object, "name"));
  const std::string_view name = kube::annotation(object, "meta.helm.sh/release-name");
  if (name.empty()) return {};
  return std::format("{}/{}", kube::annotation(object, "meta.helm.sh/release-namespace"), name);
}

std::optional<ChartReference> stored_chart(const json::Value& release_secret) {
  const json::Value release = unpack_release(json::get_string(release_secret, "data", "release"));
  const std::string_view name = json::get_string(release, "chart", "metadata", "name");
  if (name.empty()) return std::nullopt;
  const bool is_wrapper = std::ranges::any_of(
      json::items_of(release, "chart", "metadata", "dependencies"),
      [&](const json::Value& each) { return json::get_string(each, "name") == name; });
  return ChartReference{std::string(name), std::string(json::get_string(release, "namespace")),
                        is_wrapper};
}

}  // namespace tripod::migration
