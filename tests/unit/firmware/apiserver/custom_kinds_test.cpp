// Kinds that users define: from the definition to its objects, and back to nothing.

#include "firmware/apiserver/custom/kind.h"
#include "firmware/apiserver/custom/names.h"
#include "firmware/kube/object.h"
#include "platform/http/gzip.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
constexpr const char* v1 = "/apis/example.com/v1/namespaces/default/widgets";
constexpr const char* v2 = "/apis/example.com/v2/namespaces/default/widgets";

constexpr std::string_view schema =
    R"({"type":"object","properties":{"spec":{"type":"object","properties":{)"
    R"("size":{"type":"integer","default":1,"maximum":10},"color":{"type":"string"}}},)"
    R"("status":{"type":"object","properties":{"replicas":{"type":"integer"},)"
    R"("selector":{"type":"string"}}}}})";

std::string version(std::string_view name, bool storage, std::string_view more = {}) {
  return std::format(
      R"({{"name":"{}","served":true,"storage":{},"schema":{{"openAPIV3Schema":{}}},)"
      R"("subresources":{{"status":{{}},"scale":{{"specReplicasPath":".spec.size",)"
      R"("statusReplicasPath":".status.replicas","labelSelectorPath":".status.selector"}}}}{}}})",
      name, storage, schema, more);
}

std::string definition(std::string_view versions, std::string_view plural = "widgets",
                       std::string_view kind = "Widget") {
  return std::format(
      R"({{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",)"
      R"("metadata":{{"name":"{0}.example.com"}},"spec":{{"group":"example.com",)"
      R"("scope":"Namespaced","names":{{"plural":"{0}","kind":"{1}","shortNames":["wd"]}},)"
      R"("versions":[{2}]}}}})",
      plural, kind, versions);
}

class CustomKinds : public ApiServerTest {
 protected:
  void define(std::string_view versions) {
    const Answer made = post(definitions, definition(versions));
    ASSERT_EQ(made.code, 201) << made.text;
    settle();
    const Answer now = get(std::string(definitions) + "/widgets.example.com");
    ASSERT_EQ(kube::condition_status(now.body, "Established"), "True") << now.text;
  }
};

TEST_F(CustomKinds, a_definition_is_cached_compressed_and_served_whole) {
  const std::string description(200'000, 'd');
  const std::string path = std::string(definitions) + "/widgets.example.com";
  Watching& watching = watch(std::string(definitions) + "?watch=1");
  define(std::format(R"({{"name":"v1","served":true,"storage":true,"schema":{{)"
                     R"("openAPIV3Schema":{{"type":"object","description":"{}"}}}}}})",
                     description));
  const Answer changed = patch(path, "merge-patch", R"({"metadata":{"labels":{"a":"b"}}})");
  EXPECT_TRUE(changed.text.contains(description));
  EXPECT_TRUE(json::equal(get(path).body, changed.body));
  EXPECT_FALSE(
      server_.text_of("apiextensions.k8s.io", "v1", "customresourcedefinitions", changed.body));
  EXPECT_TRUE(get(std::string(definitions) + "?labelSelector=a").text.contains(description));
  const Answer packed = send({.path = definitions, .accept_encoding = "gzip"});
  EXPECT_TRUE(http::unpack_gzip(packed.text).contains(description));
  EXPECT_TRUE(get("/openapi/v3/apis/example.com/v1").text.contains(description));
  const std::string as_table = "application/json;as=Table;v=v1;g=meta.k8s.io";
  for (const std::string query : {"", "?includeObject=Object"}) {
    const Answer all = send({.path = definitions + query, .accept = as_table});
    const Answer one = send({.path = path + query, .accept = as_table});
    EXPECT_TRUE(json::equal(all.body.at("rows"), one.body.at("rows"))) << query;
  }
  ASSERT_EQ(remove(path).code, 200);
  ASSERT_TRUE(loop_.run_until([&] { return std::ranges::contains(watching.types(), "DELETED"); },
                              std::chrono::seconds(5)));
  for (const json::Value& event : watching.events)
    EXPECT_TRUE(json::serialize(event).contains(description));
}

TEST_F(CustomKinds, live_like_others) {
  define(version("v1", true));
  EXPECT_EQ(get("/apis/example.com/v1").code, 200);
  const Answer made = post(v1, R"({"metadata":{"name":"a"},"spec":{"color":"red","odd":1}})");
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_EQ(json::serialize(*json::find(made.body, "spec")), R"({"color":"red","size":1})");
  EXPECT_EQ(json::find(made.body, "status"), nullptr);
  EXPECT_TRUE(made.headers.get("warning").contains("spec.odd")) << made.headers.get("warning");
  EXPECT_EQ(post(std::string(v1) + "?fieldValidation=Strict",
                 R"({"metadata":{"name":"b"},"spec":{"odd":1}})")
                .code,
            400);
  const Answer wrong = post(v1, R"({"metadata":{"name":"b"},"spec":{"size":"x"}})");
  EXPECT_EQ(wrong.code, 422);
  EXPECT_EQ(wrong.message(),
            R"(Widget.example.com "b" is invalid: spec.size: Invalid value: "string": spec.size )"
            R"(in body must be of type integer: "string")");

  const std::string a = std::string(v1) + "/a";
  const Answer changed = patch(a, "merge-patch", R"({"spec":{"size":4},"status":{"replicas":9}})");
  EXPECT_EQ(json::get_int(changed.body, "metadata", "generation"), 2);
  EXPECT_EQ(json::find(changed.body, "status"), nullptr) << "only its subresource writes it";
  EXPECT_EQ(patch(a, "strategic-merge-patch", "{}").code, 415);
  EXPECT_FALSE(get("/openapi/v3/apis/example.com/v1").text.contains("strategic-merge-patch"));
  const Answer status =
      patch(a + "/status", "merge-patch", R"({"spec":{"size":5},"status":{"replicas":3}})");
  EXPECT_EQ(json::get_int(status.body, "spec", "size"), 4);
  EXPECT_EQ(json::get_int(status.body, "status", "replicas"), 3);
  const Answer scale = get(a + "/scale");
  EXPECT_EQ(json::get_int(scale.body, "spec", "replicas"), 4) << scale.text;
  EXPECT_EQ(json::get_int(scale.body, "status", "replicas"), 3);
  ASSERT_EQ(patch(a + "/scale", "merge-patch", R"({"spec":{"replicas":2}})").code, 200);
  EXPECT_EQ(json::get_int(get(a).body, "spec", "size"), 2);
}

TEST_F(CustomKinds, are_listed_under_the_list_kind_of_their_definition) {
  json::Value made = *json::parse(definition(version("v1", true)));
  json::set(made, {"spec", "names", "listKind"}, "WidgetCollection");
  ASSERT_EQ(post(definitions, json::serialize(made)).code, 201);
  settle();
  EXPECT_EQ(json::get_string(get(v1).body, "kind"), "WidgetCollection");
  EXPECT_EQ(json::get_string(remove(v1).body, "kind"), "WidgetCollection");
}

TEST_F(CustomKinds, publish_their_selectable_fields) {
  define(version("v1", true, R"(,"selectableFields":[{"jsonPath":".spec.color"}])"));
  EXPECT_TRUE(
      get("/openapi/v3/apis/example.com/v1")
          .text.contains(R"("x-kubernetes-selectable-fields":[{"fieldPath":"spec.color"}])"));
}

TEST_F(CustomKinds, answer_a_write_with_the_defaults_of_the_stored_version) {
  std::string without_default = version("v2", false);
  constexpr std::string_view fallback = R"("default":1,)";
  without_default.erase(without_default.find(fallback), fallback.size());
  define(version("v1", true) + "," + without_default);
  const auto size_in = [](const Answer& answer) {
    return json::get_int(answer.body, "spec", "size");
  };
  const std::string widget = R"({"metadata":{"name":"a"},"spec":{}})";
  EXPECT_EQ(size_in(post(std::string(v2) + "?dryRun=All", widget)), 1);
  EXPECT_EQ(size_in(post(v2, widget)), 1);
  const std::string change = R"({"spec":{"size":null,"color":"red"}})";
  EXPECT_EQ(size_in(patch(std::string(v2) + "/a?dryRun=All", "merge-patch", change)), 1);
  const Answer changed = patch(std::string(v2) + "/a", "merge-patch", change);
  EXPECT_EQ(size_in(changed), 1);
  EXPECT_EQ(json::get_string(changed.body, "apiVersion"), "example.com/v2");
}

TEST_F(CustomKinds, of_the_kubernetes_project_say_whether_they_are_approved) {
  json::Value made = *json::parse(definition(version("v1", true)));
  json::set(made, {"metadata", "name"}, "widgets.lab.k8s.io");
  json::set(made, {"spec", "group"}, "lab.k8s.io");
  kube::set_annotation(made, "api-approved.kubernetes.io", "unapproved, an experiment");
  ASSERT_EQ(post(definitions, json::serialize(made)).code, 201);
  const std::string path = std::string(definitions) + "/widgets.lab.k8s.io";
  const auto reason = [&] {
    settle();
    const Answer now = get(path);
    const json::Value* found = kube::condition(now.body, "KubernetesAPIApprovalPolicyConformant");
    return std::string(found ? json::get_string(*found, "reason") : "");
  };
  EXPECT_EQ(reason(), "UnapprovedAnnotation");
  patch(path, "merge-patch",
        R"({"metadata":{"annotations":{"api-approved.kubernetes.io":"https://example.com/1"}}})");
  EXPECT_EQ(reason(), "ApprovedAnnotation");
}

TEST_F(ApiServerTest, only_a_dry_run_creates_an_object_that_has_a_resource_version) {
  const std::string path = "/api/v1/namespaces/default/configmaps";
  const std::string copy = R"({"metadata":{"name":"copy","resourceVersion":"1"}})";
  EXPECT_EQ(post(path + "?dryRun=All", copy).code, 201);
  EXPECT_EQ(post(path, copy).code, 400);
  EXPECT_EQ(get(path + "/copy").code, 404);
}

constexpr const char* metadata_list =
    "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
constexpr const char* metadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
// Every cache has this series from its beginning.
constexpr const char* cache_of_widgets =
    R"(apiserver_watch_cache_events_received_total{group="example.com",resource="widgets"})";

TEST_F(CustomKinds, need_no_cache_for_the_garbage_collector) {
  define(version("v1", true));
  for (const char* name : {"a", "b", "c"})
    ASSERT_EQ(post(v1, std::format(R"({{"metadata":{{"name":"{}"}}}})", name)).code, 201);
  const Answer first = send({.path = std::format("{}?limit=2", v1), .accept = metadata_list});
  ASSERT_EQ(json::get_array(first.body, "items")->size(), 2U) << first.text;
  ASSERT_EQ(remove(std::format("{}/c", v1)).code, 200);
  const Answer second =
      send({.path = std::format("{}?limit=2&continue={}", v1,
                                json::get_string(first.body, "metadata", "continue")),
            .accept = metadata_list});
  ASSERT_EQ(json::get_array(second.body, "items")->size(), 1U) << "as of the first page";
  Watching& watching =
      watch(std::format("{}?watch=1&allowWatchBookmarks=true&timeoutSeconds=90&resourceVersion={}",
                        v1, second.version()),
            metadata);
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"d","finalizers":["example.com/x"]}})").code, 201);
  ASSERT_EQ(remove(std::format("{}/d", v1)).code, 200);
  loop_.run_for(std::chrono::seconds(70));
  const Answer other =
      post("/api/v1/namespaces/default/configmaps", R"({"metadata":{"name":"x"}})");
  loop_.run_for(std::chrono::seconds(30));
  ASSERT_EQ(watching.types(),
            (std::vector<std::string>{"DELETED", "ADDED", "MODIFIED", "BOOKMARK", "BOOKMARK"}));
  EXPECT_TRUE(watching.ended);
  const auto said = [&](std::size_t event, std::string_view key) {
    return std::string(json::get_string(watching.events[event], "object", "metadata", key));
  };
  EXPECT_EQ(said(0, "uid"), kube::uid_of(json::get_array(second.body, "items")->front()));
  EXPECT_GT(std::stoll(said(0, "resourceVersion")), std::stoll(std::string(first.version())));
  EXPECT_GE(std::stoll(said(4, "resourceVersion")), std::stoll(std::string(other.version())));
  EXPECT_FALSE(metrics_.expose().contains(cache_of_widgets));
  ASSERT_EQ(get(v1).code, 200);
  EXPECT_TRUE(metrics_.expose().contains(cache_of_widgets));
}

TEST_F(CustomKinds, end_watches_without_a_cache) {
  define(version("v1", true));
  const auto follow = [&]() -> Watching& {
    const Answer list = send({.path = v1, .accept = metadata_list});
    return watch(std::format("{}?watch=1&resourceVersion={}", v1, list.version()), metadata);
  };
  Watching& changed = follow();
  ASSERT_FALSE(changed.ended);
  ASSERT_EQ(patch(std::format("{}/widgets.example.com", definitions), "merge-patch",
                  R"({"spec":{"names":{"shortNames":["wg"]}}})")
                .code,
            200);
  settle();
  EXPECT_TRUE(changed.ended);
  Watching& compacted = follow();
  etcd_.cancel_watches(1);
  settle();
  ASSERT_EQ(compacted.types(), std::vector<std::string>{"ERROR"});
  EXPECT_EQ(json::get_int(compacted.events[0], "object", "code"), 410);
}

// The client cannot watch again, because the kind is gone. So this watch must bring everything.
TEST_F(CustomKinds, tell_a_lagging_watch_of_their_last_deletions) {
  define(version("v1", true));
  for (const char* name : {"a", "b"})
    ASSERT_EQ(post(v1, std::format(R"({{"metadata":{{"name":"{}"}}}})", name)).code, 201);
  const Answer list = send({.path = v1, .accept = metadata_list});
  etcd_.hold_watches(true, "/registry/example.com/");
  Watching& watching =
      watch(std::format("{}?watch=1&resourceVersion={}", v1, list.version()), metadata);
  ASSERT_EQ(remove(std::format("{}/widgets.example.com", definitions)).code, 200);
  loop_.run_for(std::chrono::seconds(5));
  ASSERT_EQ(get(v1).code, 404);
  etcd_.hold_watches(false);
  settle();
  EXPECT_EQ(watching.types(), (std::vector<std::string>{"DELETED", "DELETED"}));
  EXPECT_TRUE(watching.ended);
}

TEST_F(CustomKinds, have_rules) {
  constexpr std::string_view rules =
      R"({"type":"object","x-kubernetes-validations":[{"rule":"self.metadata.name != 'bad'"}],)"
      R"("properties":{"spec":{"type":"object","x-kubernetes-validations":[)"
      R"x({"rule":"self.low <= self.high","messageExpression":"'up to %d'.format([self.high])"},)x"
      R"({"rule":"self.color == oldSelf.color","message":"color stays","fieldPath":".color"}],)"
      R"("properties":{"low":{"type":"integer"},"high":{"type":"integer"},)"
      R"("color":{"type":"string"}}}}})";
  const auto ruled = [](std::string_view schema_text) {
    return definition(std::format(
        R"({{"name":"v1","served":true,"storage":true,"schema":{{"openAPIV3Schema":{}}}}})",
        schema_text));
  };
  std::string misspelled(rules);
  misspelled.replace(misspelled.find("self.low"), 8, "self.lo ");
  const Answer wrong = post(definitions, ruled(misspelled));
  EXPECT_EQ(wrong.code, 422);
  EXPECT_TRUE(wrong.message().contains("undefined field 'lo'")) << wrong.message();
  const Answer made = post(definitions, ruled(rules));
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_TRUE(made.headers.get("warning").empty()) << made.headers.get("warning");
  settle();
  EXPECT_EQ(post(v1, R"({"metadata":{"name":"a"},"spec":{"low":3,"high":2}})").message(),
            R"(Widget.example.com "a" is invalid: spec: Invalid value: up to 2)");
  EXPECT_EQ(post(v1, R"({"metadata":{"name":"bad"}})").message(),
            R"(Widget.example.com "bad" is invalid: <nil>: Invalid value: )"
            "failed rule: self.metadata.name != 'bad'");
  const std::string a = std::string(v1) + "/a";
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"a"},"spec":{"low":1,"high":2,"color":"red"}})").code,
            201);
  EXPECT_EQ(patch(a, "merge-patch", R"({"spec":{"color":"blue"}})").message(),
            R"(Widget.example.com "a" is invalid: spec.color: Invalid value: color stays)");
  EXPECT_EQ(patch(a, "merge-patch", R"({"spec":{"high":5}})").code, 200);
}

TEST_F(CustomKinds, are_applied_field_by_field) {
  define(version("v1", true));
  const auto apply = [this](std::string_view manager, std::string_view spec) {
    return send({.method = "PATCH",
                 .path = std::format("{}/a?fieldManager={}", v1, manager),
                 .body = std::format(R"({{"apiVersion":"example.com/v1","kind":"Widget",)"
                                     R"("metadata":{{"name":"a"}},"spec":{}}})",
                                     spec),
                 .content_type = "application/apply-patch+yaml"});
  };
  EXPECT_EQ(apply("one", R"({"color":"red"})").code, 201);
  const Answer both = apply("two", R"({"size":4})");
  ASSERT_EQ(both.code, 200) << both.text;
  EXPECT_EQ(json::get_string(both.body, "spec", "color"), "red");
  EXPECT_EQ(json::get_int(both.body, "spec", "size"), 4);
  EXPECT_EQ(apply("two", R"({"color":"blue"})").code, 409) << "it is one's";
}

TEST_F(CustomKinds, have_versions_columns_and_fields_to_select_by) {
  define(version("v1", true, R"(,"deprecated":true)") + "," +
         version("v2", false,
                 R"(,"additionalPrinterColumns":[{"name":"Color","type":"string",)"
                 R"("jsonPath":".spec.color"}],"selectableFields":[{"jsonPath":".spec.color"}])"));
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"a"},"spec":{"color":"red"}})").code, 201);
  ASSERT_EQ(post(v2, R"({"metadata":{"name":"b"},"spec":{"color":"blue"}})").code, 201);
  EXPECT_TRUE(get(v1).headers.get("warning").contains("use example.com/v2 Widget"));
  EXPECT_TRUE(get(v2).headers.get("warning").empty());
  const Answer red = get(std::string(v2) + "?fieldSelector=spec.color%3Dred");
  ASSERT_EQ(json::get_array(red.body, "items")->size(), 1U) << red.text;
  EXPECT_EQ(json::get_string(json::get_array(red.body, "items")->at(0), "apiVersion"),
            "example.com/v2");
  EXPECT_EQ(get(std::string(v1) + "?fieldSelector=spec.color%3Dred").code, 400);
  const Answer table = send({.path = v2, .accept = "application/json;as=Table;v=v1;g=meta.k8s.io"});
  EXPECT_EQ(json::serialize(*json::find(json::get_array(table.body, "rows")->at(1), "cells")),
            R"(["b","blue"])");
  EXPECT_TRUE(
      get("/apis/example.com")
          .text.contains(R"("preferredVersion":{"groupVersion":"example.com/v2","version":"v2"})"));
  EXPECT_TRUE(get("/openapi/v3/apis/example.com/v2").text.contains("com.example.v2.WidgetList"));
  EXPECT_TRUE(get("/openapi/v2").text.contains(R"("com.example.v1.Widget":)"));
}

TEST_F(CustomKinds, follow_their_definition) {
  define(version("v1", true));
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"a"},"spec":{"size":7}})").code, 201);
  Answer now = get(std::string(definitions) + "/widgets.example.com");
  json::set(now.body, {"spec", "versions"},
            *json::parse("[" + version("v1", false) + "," + version("v2", true) + "]"));
  const Answer changed =
      put(std::string(definitions) + "/widgets.example.com", json::serialize(now.body));
  ASSERT_EQ(changed.code, 200) << changed.text;
  EXPECT_EQ(json::serialize(*json::find(changed.body, "status", "storedVersions")),
            R"(["v1","v2"])");
  settle();
  const Answer old = get(std::string(v2) + "/a");
  EXPECT_EQ(json::get_string(old.body, "apiVersion"), "example.com/v2") << old.text;
  EXPECT_EQ(json::get_int(old.body, "spec", "size"), 7);
  EXPECT_EQ(patch(std::string(v1) + "/a", "merge-patch", R"({"spec":{"size":8}})").code, 200);
  EXPECT_TRUE(
      etcd_.value_of("/registry/example.com/widgets/default/a")->contains("example.com/v2"));
  json::set(now.body, {"spec", "versions"}, *json::parse("[" + version("v2", true) + "]"));
  json::erase(now.body, {"metadata", "resourceVersion"});
  EXPECT_EQ(patch(std::string(definitions) + "/widgets.example.com", "merge-patch",
                  json::serialize(json::Object{{"spec", *json::find(now.body, "spec")}}))
                .code,
            422)
      << "objects may still lie there as v1";
}

TEST_F(CustomKinds, go_with_all_their_objects) {
  define(version("v1", true));
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"a"}})").code, 201);
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"b","finalizers":["example.com/wait"]}})").code, 201);
  const Watching& watching = watch(std::string(v1) + "?watch=1");
  const std::string path = std::string(definitions) + "/widgets.example.com";
  const Answer removed = remove(path);
  EXPECT_EQ(removed.code, 200);
  EXPECT_EQ(kube::condition_status(removed.body, "Terminating"), "True") << removed.text;
  settle();
  EXPECT_EQ(get(std::string(v1) + "/a").code, 404);
  EXPECT_EQ(get(std::string(v1) + "/b").code, 200);
  const Answer late = post(v1, R"({"metadata":{"name":"c"}})");
  EXPECT_EQ(late.code, 403) << late.text;
  const auto apply = [&](std::string_view name) {
    return send({.method = "PATCH",
                 .path = std::format("{}/{}?fieldManager=m", v1, name),
                 .body = std::format(R"({{"apiVersion":"example.com/v1","kind":"Widget",)"
                                     R"("metadata":{{"name":"{}","labels":{{"a":"b"}}}}}})",
                                     name),
                 .content_type = "application/apply-patch+yaml"})
        .code;
  };
  EXPECT_EQ(apply("c"), 403);
  EXPECT_EQ(apply("b"), 200);
  EXPECT_EQ(get(path).code, 200) << "it waits for b";
  EXPECT_EQ(
      patch(std::string(v1) + "/b", "merge-patch", R"({"metadata":{"finalizers":null}})").code,
      200);
  EXPECT_TRUE(loop_.run_until([&] { return watching.ended; }, std::chrono::seconds(10)));
  EXPECT_EQ(watching.types(), (std::vector<std::string>{"ADDED", "ADDED", "DELETED", "MODIFIED",
                                                        "MODIFIED", "DELETED"}));
  EXPECT_EQ(get(path).code, 404);
  EXPECT_EQ(get(v1).code, 404);
}

TEST_F(CustomKinds, are_served_though_etcd_paused_at_their_beginning) {
  etcd_.hold_watches(true);
  ASSERT_EQ(post(definitions, definition(version("v1", true))).code, 201);
  etcd_.failure = grpc::Status{grpc::StatusCode::unavailable, "no leader"};
  etcd_.hold_watches(false);
  loop_.run_for(std::chrono::milliseconds(500));
  etcd_.failure.reset();
  loop_.run_for(std::chrono::seconds(3));
  EXPECT_EQ(get(v1).code, 200);
}

TEST_F(CustomKinds, do_not_share_names) {
  define(version("v1", true));
  ASSERT_EQ(post(definitions, definition(version("v1", true), "gadgets", "Widget")).code, 201);
  settle();
  const std::string path = std::string(definitions) + "/gadgets.example.com";
  const Answer second = get(path);
  EXPECT_EQ(kube::condition_status(second.body, "NamesAccepted"), "False");
  EXPECT_EQ(kube::condition_status(second.body, "Established"), "False");
  EXPECT_EQ(get("/apis/example.com/v1/gadgets").code, 404);
  EXPECT_EQ(remove(std::string(definitions) + "/widgets.example.com").code, 200);
  EXPECT_TRUE(loop_.run_until([&] { return true; }, std::chrono::seconds(1)));
  loop_.run_for(std::chrono::seconds(3));
  EXPECT_EQ(kube::condition_status(get(path).body, "Established"), "True") << "the names are free";
}

TEST_F(CustomKinds, are_refused_when_nobody_could_serve_them) {
  const Answer wrong = post(
      definitions, definition(R"({"name":"v1","served":true,"storage":true,"schema":)"
                              R"({"openAPIV3Schema":{"type":"object","properties":{"a":{}}}}})"));
  EXPECT_EQ(wrong.code, 422);
  EXPECT_EQ(wrong.message(),
            "CustomResourceDefinition.apiextensions.k8s.io \"widgets.example.com\" is invalid: "
            "spec.validation.openAPIV3Schema.properties[a].type: Required value: must not "
            "be empty for specified object fields");
}

TEST(CustomVersions, are_ordered_by_age) {
  using apiserver::custom::compare_versions;
  const std::vector<std::string_view> sorted = {"foo",     "v1alpha1", "v2alpha1", "v1beta1",
                                                "v1beta2", "v1",       "v2",       "v10"};
  for (std::size_t i = 1; i < sorted.size(); ++i) {
    EXPECT_LT(compare_versions(sorted[i - 1], sorted[i]), 0) << sorted[i];
    EXPECT_GT(compare_versions(sorted[i], sorted[i - 1]), 0) << sorted[i];
  }
  EXPECT_EQ(compare_versions("v1", "v1"), 0);
}

/// The storage version v1, whose objects have one field: `spec`, with this schema.
std::string version_with_spec(std::string_view spec_schema) {
  return std::format(R"({{"name":"v1","served":true,"storage":true,"schema":{{"openAPIV3Schema":{{
    "type":"object","properties":{{"spec":{}}}}}}}}})",
                     spec_schema);
}

TEST_F(CustomKinds, have_the_names_and_the_scope_of_their_definition) {
  json::Value made = *json::parse(definition(version("v1", true)));
  json::set(made, {"spec", "scope"}, "Cluster");
  json::set(made, {"spec", "names", "singular"}, "thing");
  json::set(made, {"spec", "names", "categories"}, *json::parse(R"(["tools"])"));
  ASSERT_EQ(post(definitions, json::serialize(made)).code, 201);
  settle();
  const Answer discovery = get("/apis/example.com/v1");
  for (const std::string_view part :
       {R"("name":"widgets")", R"("singularName":"thing")", R"("kind":"Widget")",
        R"("shortNames":["wd"])", R"("categories":["tools"])", R"("namespaced":false)"})
    EXPECT_TRUE(discovery.text.contains(part)) << part;
  EXPECT_EQ(post("/apis/example.com/v1/widgets", R"({"metadata":{"name":"a"}})").code, 201);
}

TEST_F(CustomKinds, show_the_warning_the_columns_and_the_selector_of_their_version) {
  define(version("v1", true, R"(,"deprecated":true,"deprecationWarning":"use gadgets",
    "additionalPrinterColumns":[{"name":"Size","type":"integer","format":"int32","priority":1,
    "description":"How large.","jsonPath":".spec.size"}])"));
  ASSERT_EQ(post(v1, R"({"metadata":{"name":"a"},"spec":{}})").code, 201);
  const Answer table = send({.path = v1, .accept = "application/json;as=Table;v=v1;g=meta.k8s.io"});
  EXPECT_TRUE(table.headers.get("warning").contains("use gadgets"));
  const json::Value& column = json::get_array(table.body, "columnDefinitions")->at(1);
  EXPECT_EQ(json::get_string(column, "name"), "Size");
  EXPECT_EQ(json::get_string(column, "type"), "integer");
  EXPECT_EQ(json::get_string(column, "format"), "int32");
  EXPECT_EQ(json::get_string(column, "description"), "How large.");
  EXPECT_EQ(json::get_int(column, "priority"), 1);
  const std::string a = std::string(v1) + "/a";
  ASSERT_EQ(patch(a + "/status", "merge-patch", R"({"status":{"selector":"a=b"}})").code, 200);
  EXPECT_EQ(json::get_string(get(a + "/scale").body, "status", "selector"), "a=b");
}

TEST_F(CustomKinds, publish_the_documentation_in_their_schema) {
  define(version_with_spec(R"({"type":"string","title":"The title","example":"The example",
    "externalDocs":{"description":"The manual","url":"https://example.com/manual"}})"));
  const Answer document = get("/openapi/v3/apis/example.com/v1");
  for (const std::string_view part :
       {R"("title":"The title")", R"("example":"The example")", R"("description":"The manual")",
        R"("url":"https://example.com/manual")"})
    EXPECT_TRUE(document.text.contains(part)) << part;
}

TEST_F(CustomKinds, check_and_keep_the_type_of_an_embedded_resource) {
  define(version_with_spec(R"({"type":"object","x-kubernetes-embedded-resource":true,
    "properties":{"size":{"type":"integer"}}})"));
  EXPECT_EQ(post(v1, R"({"metadata":{"name":"a"},"spec":{"size":1}})").code, 422);
  const Answer made =
      post(v1, R"({"metadata":{"name":"a"},"spec":{"apiVersion":"v1","kind":"Pod"}})");
  EXPECT_EQ(json::get_string(made.body, "spec", "kind"), "Pod") << made.text;
}

TEST_F(CustomKinds, give_an_atomic_map_to_one_manager) {
  define(version_with_spec(R"({"type":"object","x-kubernetes-map-type":"atomic",
    "additionalProperties":{"type":"string"}})"));
  const auto apply = [this](std::string_view manager) {
    return send({.method = "PATCH",
                 .path = std::format("{}/a?fieldManager={}", v1, manager),
                 .body = std::format(R"({{"apiVersion":"example.com/v1","kind":"Widget",)"
                                     R"("metadata":{{"name":"a"}},"spec":{{"{}":"x"}}}})",
                                     manager),
                 .content_type = "application/apply-patch+yaml"});
  };
  EXPECT_EQ(apply("one").code, 201);
  EXPECT_EQ(apply("two").code, 409);
}

TEST_F(CustomKinds, take_no_write_without_a_namespace_and_list_status_before_scale) {
  define(version("v1", true));
  EXPECT_EQ(post("/apis/example.com/v1/widgets", R"({"metadata":{"name":"a"}})").code, 404);
  EXPECT_EQ(remove("/apis/example.com/v1/widgets").code, 404);
  const Bytes listed = get("/apis/example.com/v1").text;
  EXPECT_LT(listed.find("widgets/status"), listed.find("widgets/scale"));
}

TEST_F(CustomKinds, store_no_default_that_could_not_be_read) {
  define(R"({"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object",
      "properties":{"inner":{"type":"object","x-kubernetes-embedded-resource":true,"properties":{
          "metadata":{"type":"object","default":{"labels":5}}}}}}}})");
  EXPECT_EQ(post(v1, R"({"metadata":{"name":"a"},"inner":{"apiVersion":"v1","kind":"K"}})").code,
            400);
}

TEST_F(CustomKinds, prune_the_default_of_embedded_metadata_and_check_an_unchanged_type) {
  define(R"({"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object",
      "properties":{"inner":{"type":"object","x-kubernetes-embedded-resource":true,"properties":{
          "metadata":{"type":"object","default":{"name":"bar","unknown":1},
                      "properties":{"other":{"type":"string","default":"x"}}}}}}}}})");
  const Answer made =
      post(v1, R"({"metadata":{"name":"a"},"inner":{"apiVersion":"v1","kind":"K"}})");
  ASSERT_EQ(made.code, 201) << made.text;
  for (const Answer& answer : {made, get(std::string(v1) + "/a")})
    EXPECT_EQ(json::serialize(*json::find(answer.body, "inner", "metadata")), R"({"name":"bar"})");
  const Answer stricter =
      patch(std::string(definitions) + "/widgets.example.com", "json-patch",
            R"([{"op":"add","path":"/spec/versions/0/schema/openAPIV3Schema/properties/apiVersion",
           "value":{"type":"string","pattern":"v2$"}}])");
  ASSERT_EQ(stricter.code, 200) << stricter.text;
  settle();
  EXPECT_EQ(patch(std::string(v1) + "/a", "merge-patch", R"({"inner":{"kind":"L"}})").code, 422);
}

}  // namespace
}  // namespace tripod::test
