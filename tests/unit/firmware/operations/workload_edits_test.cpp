#include "firmware/operations/app_control/workload_edits.h"

#include <gtest/gtest.h>

#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

json::Value workload(const std::string& kind, const std::string& spec) {
  return yaml::parse("{apiVersion: apps/v1, kind: " + kind +
                     ", metadata: {annotations: {}}, spec: {" + spec + "}}")
      .value()
      .value;
}

json::Value with_images(const std::string& containers) {
  return workload("Deployment", "template: {spec: {" + containers + "}}");
}

TEST(WorkloadEdits, a_start_undoes_any_number_of_stops) {
  for (const json::Value& before :
       {workload("Deployment", "replicas: 3"), workload("CronJob", "suspend: false"),
        workload("DaemonSet", "template: {spec: {nodeSelector: {disk: ssd}}}")}) {
    json::Value object = before;
    ASSERT_TRUE(stop_workload(object) && stop_workload(object));
    EXPECT_FALSE(json::equal(object, before));
    ASSERT_TRUE(start_workload(object) && start_workload(object));
    EXPECT_TRUE(json::equal(object, before)) << json::serialize(object);
  }
}

TEST(WorkloadEdits, a_stop_that_would_delete_claims_is_refused) {
  json::Value object = workload(
      "StatefulSet", "replicas: 1, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}");
  EXPECT_FALSE(stop_workload(object));
}

TEST(WorkloadEdits, only_the_tag_changes) {
  const std::string digest = "@sha256:" + std::string(64, 'a');
  for (const auto& [from, to] :
       std::vector<std::pair<std::string, std::string>>{{"nginx", "nginx:2"},
                                                        {"nas:5000/a/b", "nas:5000/a/b:2"},
                                                        {"nas:5000/b:1" + digest, "nas:5000/b:2"}})
    EXPECT_EQ(choose_image(with_images("containers: [{name: a, image: '" + from + "'}]"), "2", {})
                  .value()
                  .to,
              to);
  for (const std::string& tag :
       std::vector<std::string>{"", "nginx:2", "a/b", "1 2", ":2", "2" + digest})
    EXPECT_FALSE(choose_image(with_images("containers: [{name: a, image: nginx}]"), tag, {}))
        << tag;
}

TEST(WorkloadEdits, containers_with_the_same_image_change_together) {
  json::Value object = with_images(
      "containers: [{name: a, image: 'app:1'}, {name: b, image: 'proxy:1'}], initContainers: "
      "[{name: i, image: 'app:1'}]");
  EXPECT_FALSE(choose_image(object, "2", {}));
  EXPECT_FALSE(choose_image(object, "2", "c"));
  ASSERT_TRUE(set_image(object, choose_image(object, "2", "a").value()));
  EXPECT_EQ(json::serialize(*json::find(object, "spec", "template", "spec")),
            R"({"containers":[{"name":"a","image":"app:2"},{"name":"b","image":"proxy:1"}],)"
            R"("initContainers":[{"name":"i","image":"app:2"}]})");
}

}  // namespace
}  // namespace tripod::operations
