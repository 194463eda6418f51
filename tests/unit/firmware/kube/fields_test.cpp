// Server-side apply and ownership; the first stories are those of
// https://kubernetes.io/docs/reference/using-api/server-side-apply/

#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/fields/apply.h"
#include "firmware/kube/object.h"

namespace tripod::kube::fields {
namespace {

json::Value parsed(std::string_view text) {
  auto document = json::parse(text);
  EXPECT_TRUE(document) << text;
  return document ? std::move(*document) : json::Value();
}

/// An object that several write in turn, a second after each other.
class Written {
 public:
  explicit Written(std::string_view kind, std::string_view group = "",
                   std::string_view version = "v1")
      : type_(schema::must_find_type(group, version, kind)) {}

  Outcome<json::Value> apply(std::string_view manager, std::string_view wanted,
                             bool force = false) {
    json::Value document = parsed(wanted);
    name_kind(document);
    auto applied = fields::apply(writer(manager), live_, document, force);
    if (applied) live_ = *applied;
    return applied;
  }
  void update(std::string_view manager, std::string_view object,
              std::string_view subresource = {}) {
    json::Value next = parsed(object);
    name_kind(next);
    note_update(writer(manager, subresource), live_, next);
    live_ = std::move(next);
  }

  const json::Value& live() const { return live_; }
  /// The entry's fieldsV1; empty when the manager has none.
  std::string fields_of(std::string_view manager) const {
    for (const json::Value& entry : entries()) {
      if (json::get_string(entry, "manager") == manager)
        return json::serialize(*json::find(entry, "fieldsV1"));
    }
    return {};
  }
  json::Array entries() const {
    const json::Array* entries = json::get_array(live_, "metadata", "managedFields");
    return entries ? *entries : json::Array();
  }

 private:
  Writer writer(std::string_view manager, std::string_view subresource = {}) {
    static const Set status = Set::must_parse(R"({"f:status":{}})");
    static const Set spec = Set::must_parse(R"({"f:spec":{}})");
    now_ += std::chrono::seconds(1);
    return {.type = type_,
            .ignored = subresource.empty() ? status : spec,
            .manager = manager,
            .subresource = subresource,
            .now = now_};
  }
  void name_kind(json::Value& object) const {
    json::set(object, {"apiVersion"}, json::Value(type_.gvk().group_version().to_string()));
    json::set(object, {"kind"}, json::Value(type_.name));
  }

  const schema::Type& type_;
  json::Value live_;
  WallTime now_{};
};

TEST(FieldSet, is_written_as_it_was_read) {
  const std::string_view text =
      R"({"f:metadata":{"f:labels":{".":{},"f:a":{}}},"f:spec":{"f:ports":{"k:{\"port\":80,\"protocol\":\"TCP\"}":{".":{},"f:port":{}}}},"v:\"x\"":{},"i:3":{}})";
  EXPECT_EQ(json::serialize(Set::must_parse(text).to_json()), text);
}

TEST(FieldSet, sorts_keys_by_their_values) {
  const Set set =
      Set::must_parse(R"({"k:{\"port\":443}":{},"k:{\"port\":80}":{},"f:b":{},"f:a":{}})");
  EXPECT_EQ(json::serialize(set.to_json()),
            R"({"f:a":{},"f:b":{},"k:{\"port\":80}":{},"k:{\"port\":443}":{}})");
}

TEST(FieldSet, joins_and_subtracts_places_not_branches) {
  const Set whole = Set::must_parse(R"({"f:a":{".":{},"f:b":{}},"f:c":{}})");
  const Set branch = Set::must_parse(R"({"f:a":{}})");
  EXPECT_EQ(json::serialize((whole - branch).to_json()), R"({"f:a":{"f:b":{}},"f:c":{}})");
  EXPECT_EQ(json::serialize((whole & branch).to_json()), R"({"f:a":{}})");
  EXPECT_EQ(json::serialize(without_branches(whole, branch).to_json()), R"({"f:c":{}})");
  EXPECT_EQ(json::serialize(((whole - branch) | branch).to_json()),
            json::serialize(whole.to_json()));
}

TEST(Apply, owner_is_who_named_a_field) {
  Written object("ConfigMap");
  const std::string_view wanted =
      R"({"metadata":{"name":"test-cm","labels":{"test-label":"test"}},"data":{"key":"some value"}})";
  ASSERT_TRUE(object.apply("kubectl", wanted));
  EXPECT_EQ(object.fields_of("kubectl"),
            R"({"f:data":{"f:key":{}},"f:metadata":{"f:labels":{"f:test-label":{}}}})");
  EXPECT_EQ(json::get_string(object.entries()[0], "operation"), "Apply");
  object.update(
      "kube-controller-manager",
      R"({"metadata":{"name":"test-cm","labels":{"test-label":"test"}},"data":{"key":"new value"}})");
  EXPECT_EQ(object.fields_of("kube-controller-manager"), R"({"f:data":{"f:key":{}}})");
  EXPECT_EQ(object.fields_of("kubectl"), R"({"f:metadata":{"f:labels":{"f:test-label":{}}}})");

  const auto refused = object.apply("kubectl", wanted);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, 409);
  EXPECT_EQ(refused.error().reason(), "Conflict");
  EXPECT_EQ(refused.error().message(),
            "Apply failed with 1 conflict: conflict with \"kube-controller-manager\" using v1: "
            ".data.key");
  const json::Array* causes = json::get_array(refused.error().status, "details", "causes");
  ASSERT_TRUE(causes && causes->size() == 1);
  EXPECT_EQ(
      json::serialize((*causes)[0]),
      R"({"reason":"FieldManagerConflict","message":"conflict with \"kube-controller-manager\" using v1","field":".data.key"})");

  ASSERT_TRUE(object.apply("kubectl", wanted, true));
  EXPECT_EQ(object.fields_of("kube-controller-manager"), "");
  EXPECT_EQ(json::get_string(object.live(), "data", "key"), "some value");
}

TEST(Apply, same_value_is_shared_and_stays_until_nobody_names_it) {
  Written object("ConfigMap");
  ASSERT_TRUE(object.apply("a", R"({"metadata":{"name":"x"},"data":{"shared":"1","own":"2"}})"));
  ASSERT_TRUE(object.apply("b", R"({"metadata":{"name":"x"},"data":{"shared":"1"}})"));
  ASSERT_TRUE(object.apply("a", R"({"metadata":{"name":"x"}})"));
  EXPECT_EQ(json::serialize(*json::find(object.live(), "data")), R"({"shared":"1"})");
  ASSERT_TRUE(object.apply("b", R"({"metadata":{"name":"x"}})"));
  EXPECT_EQ(json::find(object.live(), "data", "shared"), nullptr);
}

TEST(Apply, elements_merge_by_their_keys) {
  Written object("Service");
  ASSERT_TRUE(object.apply("a", R"({"spec":{"ports":[{"port":80,"name":"http"}]}})"));
  ASSERT_TRUE(object.apply("b", R"({"spec":{"ports":[{"port":443,"name":"https"}]}})"));
  EXPECT_EQ(
      object.fields_of("b"),
      R"({"f:spec":{"f:ports":{"k:{\"port\":443,\"protocol\":\"TCP\"}":{".":{},"f:name":{},"f:port":{}}}}})");
  EXPECT_EQ(json::get_array(object.live(), "spec", "ports")->size(), 2U);
  const auto conflict = object.apply("b", R"({"spec":{"ports":[{"port":80,"name":"web"}]}})");
  ASSERT_FALSE(conflict);
  EXPECT_EQ(conflict.error().message(),
            "Apply failed with 1 conflict: conflict with \"a\": "
            ".spec.ports[port=80,protocol=\"TCP\"].name");
  ASSERT_TRUE(object.apply("a", "{}"));
  EXPECT_EQ(json::serialize(*json::find(object.live(), "spec", "ports")),
            R"([{"port":443,"name":"https"}])");
}

TEST(Apply, one_piece_has_one_owner) {
  Written object("Service");
  ASSERT_TRUE(object.apply("a", R"({"spec":{"selector":{"app":"web"}}})"));
  EXPECT_EQ(object.fields_of("a"), R"({"f:spec":{"f:selector":{}}})");
  EXPECT_FALSE(object.apply("b", R"({"spec":{"selector":{"tier":"front"}}})"));
  ASSERT_TRUE(object.apply("b", R"({"spec":{"selector":{"tier":"front"}}})", true));
  EXPECT_EQ(json::serialize(*json::find(object.live(), "spec", "selector")), R"({"tier":"front"})");
  EXPECT_EQ(object.fields_of("a"), "");
}

TEST(Apply, a_volume_s_claim_is_owned_field_by_field) {
  Written volume("PersistentVolume");
  ASSERT_TRUE(volume.apply("a", R"({"spec":{"claimRef":{"namespace":"n","name":"c"}}})"));
  EXPECT_EQ(volume.fields_of("a"), R"({"f:spec":{"f:claimRef":{"f:name":{},"f:namespace":{}}}})");
  EXPECT_TRUE(volume.apply("b", R"({"spec":{"claimRef":{"uid":"u"}}})"));
}

TEST(Apply, what_go_wrote_as_null_changes_when_somebody_names_it_again) {
  Written role("Role", "rbac.authorization.k8s.io");
  ASSERT_TRUE(role.apply("a", R"({"rules":[{"verbs":["get"]}]})"));
  EXPECT_TRUE(role.apply("b", R"({"rules":[{"verbs":["get"]}]})"));
  ASSERT_TRUE(role.apply("a", R"({"rules":[{"resources":["pods"]}]})", true));
  EXPECT_FALSE(role.apply("b", R"({"rules":[{"resources":["pods"]}]})"));
}

TEST(Apply, lists_take_the_order_of_who_applies) {
  Written object("Pod");
  ASSERT_TRUE(object.apply("a", R"({"metadata":{"finalizers":["x/1","x/2","x/3"]}})"));
  ASSERT_TRUE(object.apply("b", R"({"metadata":{"finalizers":["x/3","x/4","x/1"]}})"));
  EXPECT_EQ(json::serialize(*json::find(object.live(), "metadata", "finalizers")),
            R"(["x/2","x/3","x/4","x/1"])");
}

TEST(Apply, refuses_what_is_no_such_object) {
  Written object("ConfigMap");
  const auto unknown = object.apply("a", R"({"metadata":{"name":"x","namespace":"n"},"dat":{}})");
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().code, 500);
  EXPECT_EQ(unknown.error().message(),
            "failed to create typed patch object (n/x; /v1, Kind=ConfigMap): .dat: field not "
            "declared in schema");
  const auto managed = object.apply("a", R"({"metadata":{"managedFields":[]}})");
  ASSERT_FALSE(managed);
  EXPECT_EQ(managed.error().message(), "metadata.managedFields must be nil");
}

TEST(Apply, takes_over_what_client_side_apply_set) {
  const std::string_view last =
      R"({"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"data\":{\"a\":\"1\"}}\n"}},"data":{"a":"1","b":"2"}})";
  Written object("ConfigMap");
  object.update("kubectl-client-side-apply", last);
  EXPECT_FALSE(object.apply("other", R"({"data":{"a":"3"}})"));
  EXPECT_FALSE(object.apply("kubectl", R"({"data":{"b":"3"}})"));
  ASSERT_TRUE(object.apply("kubectl", R"({"data":{"a":"3"}})"));
  EXPECT_EQ(annotation(object.live(), "kubectl.kubernetes.io/last-applied-configuration"),
            "{\"apiVersion\":\"v1\",\"data\":{\"a\":\"3\"},\"kind\":\"ConfigMap\"}\n");
}

TEST(Apply, what_was_there_before_has_an_owner_from_the_first_apply_on) {
  Written object("ConfigMap");
  object.update("old", R"({"data":{"a":"1"}})");
  object.update("old", R"({"metadata":{"managedFields":[{}]},"data":{"a":"1"}})");
  EXPECT_TRUE(object.entries().empty());
  object.update("old", R"({"data":{"a":"2"}})");
  EXPECT_TRUE(object.entries().empty());
  const auto refused = object.apply("a", R"({"data":{"a":"3"}})");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message(),
            "Apply failed with 1 conflict: conflict with \"before-first-apply\" using v1: .data.a");
}

TEST(Ownership, includes_what_go_writes_for_nothing) {
  Written event("Event", "events.k8s.io");
  event.update("a", R"({"metadata":{"name":"e"},"note":"n"})");
  event.update("b", R"({"metadata":{"name":"e"},"note":"n","series":{"count":2}})");
  EXPECT_EQ(event.fields_of("b"), R"({"f:series":{".":{},"f:count":{},"f:lastObservedTime":{}}})");
}

TEST(Ownership, of_one_piece_looks_at_what_go_writes_in_it) {
  Written scaler("HorizontalPodAutoscaler", "autoscaling");
  scaler.update("a", R"({"metadata":{"name":"s","labels":{"a":"b"}},
                         "spec":{"scaleTargetRef":{"kind":"","name":""},"maxReplicas":0}})");
  EXPECT_EQ(scaler.fields_of("a"), R"({"f:metadata":{"f:labels":{".":{},"f:a":{}}}})");
}

TEST(Ownership, references_without_a_name_are_told_apart_by_its_default) {
  Written pod("Pod");
  pod.update("a", R"({"metadata":{"name":"p"},"spec":{"imagePullSecrets":[{}]}})");
  EXPECT_EQ(pod.fields_of("a"),
            R"({"f:spec":{"f:imagePullSecrets":{".":{},"k:{\"name\":\"\"}":{}}}})");
}

TEST(Ownership, status_is_owned_apart) {
  Written object("Pod");
  object.update("kubectl", R"({"spec":{"nodeName":"n"},"status":{"phase":"Pending"}})");
  object.update("kubelet", R"({"spec":{"nodeName":"m"},"status":{"phase":"Running"}})", "status");
  EXPECT_EQ(object.fields_of("kubectl"), R"({"f:spec":{"f:nodeName":{}}})");
  EXPECT_EQ(object.fields_of("kubelet"), R"({"f:status":{"f:phase":{}}})");
  EXPECT_EQ(json::get_string(object.entries()[1], "subresource"), "status");
}

TEST(Ownership, old_updates_become_one) {
  Written object("ConfigMap");
  std::string data;
  for (int i = 0; i < 15; ++i) {
    data += (i == 0 ? "\"k" : ",\"k") + std::to_string(i) + "\":\"1\"";
    object.update("n" + std::to_string(i), "{\"data\":{" + data + "}}");
  }
  EXPECT_EQ(object.entries().size(), 10U);
  EXPECT_EQ(json::get_string(object.entries()[0], "manager"), "ancient-changes");
}

TEST(Ownership, whoever_brings_a_crowd_of_managers_keeps_few) {
  const auto crowd = [](int count) {
    std::string entries;
    for (int i = 0; i < count; ++i) {
      entries += std::format(
          R"({}{{"manager":"m{:05}","operation":"Update","apiVersion":"v1","fieldsType":"FieldsV1",)"
          R"("fieldsV1":{{"f:k{}":{{}}}}}})",
          i == 0 ? "" : ",", i, i);
    }
    return R"({"metadata":{"managedFields":[)" + entries + R"(]},"data":{"a":"1"}})";
  };
  Written object("ConfigMap");
  object.update("a", crowd(2'000));
  EXPECT_EQ(object.entries().size(), 10U);
  const std::string fields = object.fields_of("ancient-changes");
  EXPECT_TRUE(fields.contains("\"f:k0\"") && fields.contains("\"f:k1900\""));
  // More than any object keeps of it: what was known before counts.
  object.update("a", crowd(20'000));
  EXPECT_EQ(object.fields_of("ancient-changes"), fields);
}

TEST(Ownership, leaves_deep_and_large_objects_readable) {
  std::string deep = "1";
  for (int i = 0; i < 60; ++i) deep = R"({"a":)" + deep + "}";
  Written revision("ControllerRevision", "apps");
  revision.update("a", R"({"data":)" + deep + "}");
  EXPECT_TRUE(json::parse(json::serialize(revision.live())));
  EXPECT_FALSE(revision.entries().empty());

  std::string data;
  for (int i = 0; i < 20'000; ++i) data += std::format(R"({}"key-{}":"")", i == 0 ? "" : ",", i);
  Written map("ConfigMap");
  map.update("a", R"({"data":{)" + data + "}}");
  EXPECT_TRUE(map.entries().empty());
}

TEST(Ownership, times_alone_are_no_change) {
  Written object("ConfigMap");
  object.update("a", R"({"data":{"a":"1"}})");
  json::Value later = object.live();
  json::Value& entry = json::find(later, "metadata", "managedFields")->get_array()[0];
  json::set(entry, {"time"}, "2026-01-01T00:00:00Z");
  EXPECT_TRUE(is_same_but_for_times(object.live(), later));
  json::set(entry, {"manager"}, "b");
  EXPECT_FALSE(is_same_but_for_times(object.live(), later));
}

}  // namespace
}  // namespace tripod::kube::fields
