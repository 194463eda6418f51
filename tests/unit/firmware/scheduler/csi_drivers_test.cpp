// What the scheduler makes of the objects that a CSI driver publishes.

#include "tests/unit/firmware/scheduler/scheduler_fixture.h"

namespace tripod::scheduler {
namespace {

/// The nodes a, b and c, and the pod "web" with a claim for the driver "disks.example.com".
struct CsiDriverTest : SchedulerTest {
  void make_driver(std::string_view spec) {
    for (const std::string_view name : {"a", "b", "c"}) node(name, 4);
    api.put("csidrivers", json::Object{{"metadata", json::Object{{"name", "disks.example.com"}}},
                                       {"spec", parse(spec)}});
    api.put("storageclasses", parse(R"({"metadata":{"name":"disks"},
      "provisioner":"disks.example.com","volumeBindingMode":"WaitForFirstConsumer"})"));
  }
  void make_pod() {
    api.put("persistentvolumeclaims", parse(R"({"metadata":{"name":"data","namespace":"default"},
      "spec":{"storageClassName":"disks","resources":{"requests":{"storage":"5Gi"}}}})"));
    loop.run_for(std::chrono::seconds(20));
    api.put("pods", parse(R"({"metadata":{"name":"web","namespace":"default"},"spec":{
      "containers":[{"name":"c"}],"volumes":[{"persistentVolumeClaim":{"claimName":"data"}}]}})"));
    loop.run_for(std::chrono::seconds(20));
  }
  std::string_view selected_node() {
    return kube::annotation(*api.find("persistentvolumeclaims", "default/data"),
                            "volume.kubernetes.io/selected-node");
  }
};

TEST_F(CsiDriverTest, the_node_with_more_free_storage_wins) {
  make_driver(R"({"storageCapacity":true})");
  for (const auto& [name, size] : {std::pair("a", "6Gi"), {"b", "100Gi"}, {"c", "10Gi"}}) {
    api.put("csistoragecapacities", parse(std::format(R"({{"metadata":{{"name":"{0}",
      "namespace":"default"}},"storageClassName":"disks","capacity":"{1}",
      "nodeTopology":{{"matchLabels":{{"kubernetes.io/hostname":"{0}"}}}}}})",
                                                      name, size)));
  }
  make_pod();
  EXPECT_EQ(selected_node(), "b");
}

TEST_F(CsiDriverTest, a_pod_waits_for_a_driver_that_asks_for_it) {
  make_driver(R"({"preventPodSchedulingIfMissing":true})");
  make_pod();
  EXPECT_EQ(selected_node(), "");
  EXPECT_TRUE(events("FailedScheduling").at(0).contains("CSI driver is not installed"));
  api.put("csinodes",
          parse(R"({"metadata":{"name":"c"},"spec":{"drivers":[{"name":"disks.example.com"}]}})"));
  loop.run_for(std::chrono::seconds(20));
  EXPECT_EQ(selected_node(), "c");
}

}  // namespace
}  // namespace tripod::scheduler
