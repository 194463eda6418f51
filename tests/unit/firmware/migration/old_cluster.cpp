#include "tests/unit/firmware/migration/old_cluster.h"

#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/classify.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/check.h"
#include "platform/http/gzip.h"
#include "platform/yaml/yaml.h"

namespace tripod::migration {
namespace {

json::Value map_of(std::string_view fields) {
  const auto document = yaml::parse(std::format("{{{}}}", fields));
  CHECK(document.has_value(), fields);
  return document->value;
}

}  // namespace

void OldCluster::add(std::string_view name, std::string_view fields, std::string_view metadata) {
  const auto [group_kind, key] = cut(name, ' ');
  const auto [kind, group] = cut(group_kind, '.');
  const auto [first, second] = cut(key, '/');
  json::Value object = second.empty() ? kube::make_object({group, "v1", kind}, "", first)
                                      : kube::make_object({group, "v1", kind}, first, second);
  json::set(object, {"metadata", "uid"}, json::Value(name));
  json::merge_over(object, map_of(std::format("metadata: {{{}}}, {}", metadata, fields)));
  objects.push_back(std::move(object));
}

void OldCluster::deploy(std::string_view key, std::string_view image, std::string_view pod_spec,
                        std::string_view metadata) {
  add(std::format("Deployment.apps {}", key),
      std::format("spec: {{template: {{metadata: {{labels: {{app: {}}}}}, "
                  "spec: {{containers: [{{image: '{}'}}], {}}}}}}}",
                  cut(key, '/').second, image, pod_spec),
      metadata);
}

void OldCluster::claim(std::string_view name, std::string_view volume_spec,
                       std::string_view claim_spec) {
  add(std::format("PersistentVolume {}", name), std::format("spec: {{{}}}", volume_spec));
  add(std::format("PersistentVolumeClaim shop/{}", name),
      std::format(
          "spec: {{volumeName: {}, {}}}, status: {{phase: Bound, capacity: {{storage: 1Gi}}}}",
          name, claim_spec));
}

std::string OldCluster::release(std::string_view key, std::string_view chart_metadata) {
  const auto [name_space, name] = cut(key, '/');
  Bytes packed;
  http::GzipWriter writer;
  writer.write(json::serialize(map_of(std::format("chart: {{metadata: {{{}}}}}", chart_metadata))),
               packed);
  writer.finish(packed);
  add(std::format("Secret {}.v1", key),
      std::format("type: helm.sh/release.v1, data: {{release: '{}'}}",
                  to_base64(to_base64(packed))),
      std::format("labels: {{name: {}, version: '1'}}", name));
  return std::format(
      "annotations: {{meta.helm.sh/release-name: {}, meta.helm.sh/release-namespace: {}}}", name,
      name_space);
}

std::vector<std::string> OldCluster::kept() const {
  const auto classifications = classify(objects);
  std::vector<std::string> names;
  for (std::size_t i = 0; i < objects.size(); ++i) {
    if (!classifications[i].is_left_out()) names.emplace_back(kube::name_of(objects[i]));
  }
  return names;
}

std::vector<std::string> uses(const Report& report, std::string_view id) {
  std::vector<std::string> found;
  for (const Finding& finding : report.findings) {
    if (finding.id != id) continue;
    for (const Remark& use : finding.uses)
      found.push_back(use.detail.empty() ? use.subject : use.subject + ": " + use.detail);
  }
  return found;
}

std::vector<std::string> needed_changes(const Report& report) {
  std::vector<std::string> ids;
  for (const Finding& finding : report.findings) {
    if (finding.verdict == Verdict::needs_change) ids.push_back(finding.id);
  }
  return ids;
}

std::vector<std::string> setup_of(const Report& report) {
  std::vector<std::string> arguments;
  arguments.reserve(report.setup.size());
  for (const SetupArgument& each : report.setup) arguments.push_back(each.name + "=" + each.value);
  return arguments;
}

}  // namespace tripod::migration
