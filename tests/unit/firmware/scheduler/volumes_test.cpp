#include "firmware/scheduler/plugins/volumes.h"

#include <gtest/gtest.h>

#include "platform/base/check.h"

namespace tripod::scheduler {
namespace {

json::Value parse(std::string_view text) {
  auto value = json::parse(text);
  CHECK(value.has_value(), text);
  return *value;
}

json::Value merged(std::string_view usual, std::string_view more) {
  json::Value object = parse(usual);
  json::merge_over(object, parse(more));
  return object;
}

struct VolumeRules : testing::Test {
  VolumeRules() {
    attachments.add_index(std::string(by_node), kube::index_by_node);
    node.read(parse(R"({"metadata":{"name":"n1"}})"));
    classes.put(parse(R"({"metadata":{"name":"disks"},"volumeBindingMode":"WaitForFirstConsumer",
      "provisioner":"kubernetes.io/no-provisioner"})"));
  }

  void volume(std::string_view name, std::string_view more = "{}") {
    json::Value made = merged(R"({"status":{"phase":"Available"},"spec":{"storageClassName":"disks",
      "capacity":{"storage":"5Gi"},"accessModes":["ReadWriteOnce"]}})",
                              more);
    json::set(made, {"metadata", "name"}, json::Value(name));
    volumes.put(std::move(made));
  }
  void claim(std::string_view name, std::string_view more = "{}") {
    json::Value made = merged(R"({"metadata":{"namespace":"default"},"spec":{
      "storageClassName":"disks","resources":{"requests":{"storage":"2Gi"}},
      "accessModes":["ReadWriteOnce"]}})",
                              more);
    json::set(made, {"metadata", "name"}, json::Value(name));
    claims.put(std::move(made));
  }
  void bound_claim() {
    claim("a", R"({"spec":{"volumeName":"v"},
      "metadata":{"annotations":{"pv.kubernetes.io/bind-completed":"yes"}}})");
  }
  static PodInfo pod(std::string_view its_volumes) {
    json::Value made = parse(R"({"metadata":{"name":"p","namespace":"default","uid":"u"}})");
    json::set(made, {"spec", "volumes"}, parse(its_volumes));
    prune_pod(made);
    return PodInfo::parse(made);
  }

  /// Why the node is refused, or "claim=volume " of each claim that is not bound.
  std::string answer(
      std::string_view its_volumes = R"([{"persistentVolumeClaim":{"claimName":"a"}}])") {
    const Volumes stores{claims, volumes,     classes,  csi,   none,
                         none,   attachments, promised, nodes, default_profile()};
    const PodInfo info = pod(its_volumes);
    std::string text = missing_claims(stores, info);
    if (text.empty()) text = refuse_volumes(stores, info, node).reason;
    if (!text.empty()) return text;
    for (const VolumeChoice& each : choose_volumes(stores, info, node))
      text += std::format("{}={} ", kube::name_of(*each.claim), kube::name_of(*each.volume));
    return text;
  }

  kube::Store claims, volumes, classes, csi, attachments, none;
  PromisedVolumes promised;
  Nodes nodes;
  NodeInfo& node = nodes["n1"];
};

constexpr std::string_view no_volume = "node(s) didn't find available persistent volumes to bind";

TEST_F(VolumeRules, a_free_volume_must_be_what_the_claim_asks_for) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {R"({"spec":{"volumeAttributesClassName":"gold"}})",
       R"({"spec":{"volumeAttributesClassName":"gold"}})"},
      {R"({"spec":{"volumeMode":"Block"}})", R"({"spec":{"volumeMode":"Block"}})"},
      {R"({"spec":{"accessModes":["ReadWriteMany"]}})",
       R"({"spec":{"accessModes":["ReadWriteOnce","ReadWriteMany"]}})"},
      {R"({"spec":{"selector":{"matchLabels":{"a":"b"}}}})",
       R"({"metadata":{"labels":{"a":"b"}}})"}};
  for (const auto& [wish, offer] : cases) {
    claim("a", wish);
    volume("v");
    EXPECT_EQ(answer(), no_volume) << wish;
    volume("v", offer);
    EXPECT_EQ(answer(), "a=v ") << wish;
  }
  claim("a");
  for (std::string_view flaw : {R"({"spec":{"volumeAttributesClassName":"gold"}})",
                                R"({"metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}})",
                                R"({"spec":{"claimRef":{"namespace":"default","name":"b"}}})"}) {
    volume("v", flaw);
    EXPECT_EQ(answer(), no_volume) << flaw;
  }
}

TEST_F(VolumeRules, each_claim_gets_a_volume_of_its_own_and_the_smallest_that_will_do) {
  constexpr std::string_view both = R"([{"persistentVolumeClaim":{"claimName":"a"}},
                                        {"persistentVolumeClaim":{"claimName":"b"}}])";
  claim("a");
  claim("b", R"({"spec":{"resources":{"requests":{"storage":"1Gi"}}}})");
  volume("large");
  EXPECT_EQ(answer(both), no_volume);
  volume("small", R"({"spec":{"capacity":{"storage":"2Gi"}}})");
  EXPECT_EQ(answer(both), "b=small a=large ");
  promised["small"] = "default/other";
  EXPECT_EQ(answer(), "a=large ");
  promised["small"] = "default/a";
  EXPECT_EQ(answer(), "a=small ") << "for a second pod of the claim";
}

TEST_F(VolumeRules, a_volume_that_is_kept_for_the_claim_decides) {
  claim("a");
  volume("free");
  volume("kept", R"({"spec":{"claimRef":{"namespace":"default","name":"a"}}})");
  EXPECT_EQ(answer(), "a=kept ");
  volume("kept", R"({"spec":{"claimRef":{"namespace":"default","name":"a"},"nodeAffinity":{
    "required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"x","operator":"Exists"}]}]}}}})");
  EXPECT_EQ(answer(), no_volume);
}

TEST_F(VolumeRules, a_claim_that_names_its_volume_waits_for_it) {
  claim("a", R"({"spec":{"volumeName":"v"}})");
  EXPECT_EQ(answer(), "pod has unbound immediate PersistentVolumeClaims");
  bound_claim();
  EXPECT_EQ(answer(), "persistentvolume \"v\" not found");
  volume("v");
  EXPECT_EQ(answer(), "");
}

TEST_F(VolumeRules, an_ephemeral_volume_needs_a_claim_that_the_pod_owns) {
  constexpr std::string_view scratch = R"([{"name":"tmp","ephemeral":{}}])";
  volume("v");
  EXPECT_EQ(
      answer(scratch),
      "waiting for ephemeral volume controller to create the persistentvolumeclaim \"p-tmp\"");
  claim("p-tmp");
  EXPECT_EQ(answer(scratch),
            "PVC default/p-tmp was not created for pod default/p (pod is not owner)");
  claim("p-tmp", R"({"metadata":{"ownerReferences":[{"uid":"u","controller":true}]}})");
  EXPECT_EQ(answer(scratch), "p-tmp=v ");
}

TEST_F(VolumeRules, zones_hold_under_their_old_name_and_not_for_nodes_without_one) {
  bound_claim();
  volume("v", R"({"metadata":{"labels":{"failure-domain.beta.kubernetes.io/zone":"x__y"}}})");
  EXPECT_EQ(answer(), "");
  node.labels["topology.kubernetes.io/zone"] = "y";
  EXPECT_EQ(answer(), "");
  node.labels["topology.kubernetes.io/zone"] = "z";
  EXPECT_EQ(answer(), "node(s) had no available volume zone");
}

TEST_F(VolumeRules, a_volume_that_is_still_attached_counts_against_the_limit) {
  csi.put(parse(R"({"metadata":{"name":"n1"},"spec":{"drivers":[
    {"name":"csi","allocatable":{"count":1}}]}})"));
  bound_claim();
  volume("v", R"({"spec":{"csi":{"driver":"csi","volumeHandle":"1"}}})");
  volume("old", R"({"spec":{"csi":{"driver":"csi","volumeHandle":"2"}}})");
  const auto with_attached = [&](std::string_view name, std::string_view where) {
    attachments.put(parse(std::format(R"({{"metadata":{{"name":"x"}},"spec":{{"attacher":"csi",
      "nodeName":"{}","source":{{"persistentVolumeName":"{}"}}}}}})",
                                      where, name)));
    return answer();
  };
  EXPECT_EQ(with_attached("old", "n1"), "node(s) exceed max volume count");
  EXPECT_EQ(with_attached("old", "n2"), "");
  EXPECT_EQ(with_attached("v", "n1"), "");
}

TEST_F(VolumeRules, pods_of_a_node_share_a_disk_only_to_read_it) {
  node.place(std::make_shared<const PodInfo>(pod(R"([{"iscsi":{"iqn":"a","readOnly":true}},
    {"rbd":{"pool":"p","image":"i","monitors":["m1","m2"]}},{"gcePersistentDisk":{"pdName":"g"}},
    {"awsElasticBlockStore":{"volumeID":"e","readOnly":true}}])")));
  for (std::string_view same : {R"([{"iscsi":{"iqn":"a"}}])",
                                R"([{"rbd":{"pool":"p","image":"i","monitors":["m3","m2"]}}])",
                                R"([{"gcePersistentDisk":{"pdName":"g","readOnly":true}}])",
                                R"([{"awsElasticBlockStore":{"volumeID":"e","readOnly":true}}])"})
    EXPECT_EQ(answer(same), "node(s) had no available disk") << same;
  for (std::string_view other :
       {R"([{"iscsi":{"iqn":"a","readOnly":true}}])", R"([{"iscsi":{"iqn":"b"}}])",
        R"([{"rbd":{"pool":"p","image":"i","monitors":["m3"]}}])",
        R"([{"rbd":{"pool":"q","image":"i","monitors":["m1"]}}])"})
    EXPECT_EQ(answer(other), "") << other;
}

TEST_F(VolumeRules, a_class_provisions_only_in_its_allowed_topologies) {
  classes.put(parse(R"({"metadata":{"name":"zonal"},"volumeBindingMode":"WaitForFirstConsumer",
    "provisioner":"example.com/disk",
    "allowedTopologies":[{"matchLabelExpressions":[{"key":"zone","values":["x","y"]}]}]})"));
  claim("a", R"({"spec":{"storageClassName":"zonal"}})");
  const Volumes stores{claims, volumes,     classes,  csi,   none,
                       none,   attachments, promised, nodes, default_profile()};
  const PodInfo info = pod(R"([{"persistentVolumeClaim":{"claimName":"a"}}])");
  node.labels["rack"] = "y";
  node.labels["zone"] = "z";
  EXPECT_EQ(refuse_volumes(stores, info, node).reason, no_volume);
  node.labels["zone"] = "y";
  EXPECT_EQ(refuse_volumes(stores, info, node).reason, "");
}

}  // namespace
}  // namespace tripod::scheduler
