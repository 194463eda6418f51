// Where a client would notice that this is not kube-apiserver: each was found by reading, and is
// judged by the original's rules.

#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* config_maps = "/api/v1/namespaces/default/configmaps";
constexpr const char* pods = "/api/v1/namespaces/default/pods";
constexpr const char* services = "/api/v1/namespaces/default/services";

std::string pod(std::string_view name, std::string_view spec = {}) {
  return std::format(
      R"({{"metadata":{{"name":"{}"}},"spec":{{"containers":[{{"name":"c","image":"i"}}]{}}}}})",
      name, spec);
}

TEST_F(ApiServerTest, a_patch_keeps_the_kind) {
  const std::string path = std::string(config_maps) + "/a";
  post(config_maps, R"({"metadata":{"name":"a"}})");
  for (const std::string type : {"merge-patch", "strategic-merge-patch"}) {
    const Answer removed = patch(path, type, R"({"kind":null,"apiVersion":null})");
    EXPECT_EQ(removed.code, 200) << removed.text;
    EXPECT_EQ(json::get_string(removed.body, "kind"), "ConfigMap");
    EXPECT_EQ(patch(path, type, R"({"kind":"Secret"})").code, 400);
    EXPECT_EQ(patch(path, type, R"({"apiVersion":"v2"})").code, 400);
  }
  EXPECT_EQ(patch(path, "json-patch", R"([{"op":"remove","path":"/kind"}])").code, 200);
  EXPECT_EQ(json::get_string(get(path).body, "kind"), "ConfigMap");
}

TEST_F(ApiServerTest, a_service_that_changes_its_type_drops_what_that_does_not_use) {
  const std::string path = std::string(services) + "/a";
  const auto become = [&](std::string_view type, std::string_view more = {}) {
    return patch(path, "merge-patch", std::format(R"({{"spec":{{"type":"{}"{}}}}})", type, more));
  };
  post(services,
       R"({"metadata":{"name":"a"},"spec":{"type":"LoadBalancer","externalTrafficPolicy":"Local",
                     "selector":{"a":"b"},"ports":[{"port":80}]}})");
  const Answer plain = become("ClusterIP");
  ASSERT_EQ(plain.code, 200) << plain.text;
  for (std::string_view field : {"nodePort", "externalTrafficPolicy",
                                 "allocateLoadBalancerNodePorts", "healthCheckNodePort"}) {
    EXPECT_EQ(json::find(plain.body, "spec", field), nullptr) << field;
  }
  const Answer named = become("ExternalName", R"(,"externalName":"example.com")");
  ASSERT_EQ(named.code, 200) << named.text;
  EXPECT_FALSE(named.text.contains("clusterIP"));
  EXPECT_EQ(become("NodePort").code, 200);
  EXPECT_EQ(become("ClusterIP", R"(,"ports":[{"port":80,"nodePort":32000}])").code, 422);
}

TEST_F(ApiServerTest, a_put_makes_a_service) {
  const std::string path = std::string(services) + "/made";
  EXPECT_EQ(put(path, R"({"metadata":{"name":"made"},"spec":{"ports":[{"port":80}]}})").code, 201);
}

TEST_F(ApiServerTest, a_put_that_makes_an_object_needs_the_right_to_make_it) {
  http::InProcessTransport manager(loop_, server_, "system:kube-controller-manager", {});
  const Answer refused =
      send_as(manager, {.method = "PUT",
                        .path = "/api/v1/namespaces/default/limitranges/made",
                        .body = R"({"metadata":{"name":"made"},"spec":{"limits":[]}})"});
  EXPECT_EQ(refused.code, 403);
  EXPECT_TRUE(refused.message().contains("cannot create resource \"limitranges\"")) << refused.text;
  run(manager.drain());
}

TEST_F(ApiServerTest, a_watch_without_initial_events_begins_where_it_was_asked_to) {
  const std::string version(post(config_maps, R"({"metadata":{"name":"a"}})").version());
  post(config_maps, R"({"metadata":{"name":"b"}})");
  settle();
  const Watching& seen =
      watch(std::format("{}?watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan"
                        "&resourceVersion={}",
                        config_maps, version));
  EXPECT_EQ(seen.types(), std::vector<std::string>{"ADDED"});
}

TEST_F(ApiServerTest, a_watch_that_is_not_wanted_is_a_list) {
  const Answer listed = get(std::string(config_maps) + "?watch=False");  // as Python writes it
  EXPECT_EQ(json::get_string(listed.body, "kind"), "ConfigMapList") << listed.text;
}

TEST_F(ApiServerTest, a_list_goes_on_after_its_past_is_gone) {
  for (std::string_view name : {"a", "b", "c"})
    post(config_maps, std::format(R"({{"metadata":{{"name":"{}"}}}})", name));
  const auto page = [&](const Answer& before) {
    return get(std::format("{}?limit=1&continue={}", config_maps,
                           json::get_string(before.body, "metadata", "continue")));
  };
  const Answer first = get(std::string(config_maps) + "?limit=1");
  post(config_maps, R"({"metadata":{"name":"d"}})");
  settle();
  etcd_.compact_now(etcd_.revision());
  const Answer gone = page(first);
  ASSERT_EQ(gone.code, 410) << gone.text;
  const Answer rest = page(gone);
  ASSERT_EQ(rest.code, 200) << rest.text;
  EXPECT_EQ(json::get_string(json::get_array(rest.body, "items")->at(0), "metadata", "name"), "b");
  EXPECT_EQ(page(rest).code, 200);
}

TEST_F(ApiServerTest, what_lies_in_no_namespace_can_be_asked_for_one) {
  const std::string classes = "/apis/storage.k8s.io/v1/storageclasses";
  post(classes, R"({"metadata":{"name":"a"},"provisioner":"example.com/x"})");
  const auto found = [&](std::string_view selector) {
    const Answer listed =
        get(std::format("{}?fieldSelector=metadata.namespace{}", classes, selector));
    EXPECT_EQ(listed.code, 200) << listed.text;
    const json::Array* items = json::get_array(listed.body, "items");
    return items ? items->size() : 99;
  };
  EXPECT_EQ(found("%3Ddefault"), 0U);
  EXPECT_EQ(found("!%3Ddefault"), 1U);
}

TEST_F(ApiServerTest, namespaces_keep_their_finalizers_and_end_once) {
  const std::string path = "/api/v1/namespaces/a";
  const Answer made = post("/api/v1/namespaces",
                           R"({"metadata":{"name":"a"},"spec":{"finalizers":["example.com/x"]}})");
  EXPECT_EQ(json::serialize(*json::find(made.body, "spec", "finalizers")),
            R"(["example.com/x","kubernetes"])");
  EXPECT_EQ(remove(path).code, 200);
  const Answer again = remove(path);
  EXPECT_EQ(again.code, 200);
  EXPECT_EQ(json::get_string(again.body, "status", "phase"), "Terminating");
}

TEST_F(ApiServerTest, a_gated_pod_says_so_and_is_not_bound) {
  const Answer made = post(pods, pod("a", R"(,"schedulingGates":[{"name":"example.com/wait"}])"));
  EXPECT_TRUE(made.text.contains("\"SchedulingGated\"")) << made.text;
  const Answer bound = post(std::string(pods) + "/a/binding",
                            R"({"metadata":{"name":"a"},"target":{"kind":"Node","name":"n1"}})");
  EXPECT_EQ(bound.code, 409);
  EXPECT_TRUE(bound.message().ends_with("pod a has non-empty .spec.schedulingGates"));
}

TEST_F(ApiServerTest, a_gated_pod_may_only_be_narrowed) {
  post(pods,
       pod("a",
           R"(,"schedulingGates":[{"name":"example.com/wait"}],"nodeSelector":{"disk":"fast"})"));
  post(pods, pod("free"));
  const auto change = [&](std::string_view name, std::string_view spec) {
    return patch(std::format("{}/{}", pods, name), "merge-patch",
                 std::format(R"({{"spec":{{{}}}}})", spec))
        .code;
  };
  const auto affinity = [](std::string_view requirements) {
    return std::format(
        R"("affinity":{{"nodeAffinity":{{"requiredDuringSchedulingIgnoredDuringExecution":
        {{"nodeSelectorTerms":[{{"matchExpressions":[{}]}}]}}}}}})",
        requirements);
  };
  constexpr std::string_view one = R"({"key":"a","operator":"Exists"})";
  constexpr std::string_view two =
      R"({"key":"a","operator":"Exists"},{"key":"b","operator":"Exists"})";
  EXPECT_EQ(change("a", R"("nodeSelector":{"zone":"x"})"), 200);
  EXPECT_EQ(change("a", R"("nodeSelector":{"disk":"slow"})"), 422);
  EXPECT_EQ(change("a", affinity(one)), 200);
  EXPECT_EQ(change("a", affinity(two)), 200);
  EXPECT_EQ(change("a", affinity(one)), 422);
  EXPECT_EQ(change("free", R"("nodeSelector":{"zone":"x"})"), 422);
}

TEST_F(ApiServerTest, a_pod_is_not_made_with_ephemeral_containers) {
  const Answer refused =
      post(pods, pod("a", R"(,"ephemeralContainers":[{"name":"e","image":"i"}])"));
  EXPECT_EQ(refused.code, 422);
  EXPECT_TRUE(
      refused.message().contains("spec.ephemeralContainers: Forbidden: cannot be set on create"))
      << refused.text;
}

TEST_F(ApiServerTest, an_evicted_pod_knows_it) {
  post(pods, pod("a", R"(,"nodeName":"n1")"));
  const std::string path = std::string(pods) + "/a";
  const Answer stale = post(
      path + "/eviction",
      R"({"metadata":{"name":"a"},"deleteOptions":{"preconditions":{"resourceVersion":"1"}}})");
  EXPECT_EQ(stale.code, 409) << stale.text;
  const std::string version(get(path).version());
  EXPECT_EQ(
      post(
          path + "/eviction",
          std::format(
              R"({{"metadata":{{"name":"a"}},"deleteOptions":{{"preconditions":{{"resourceVersion":"{}"}}}}}})",
              version))
          .code,
      201);
  const Answer evicted = get(path);
  EXPECT_TRUE(evicted.text.contains("\"EvictionByEvictionAPI\"")) << evicted.text;
  EXPECT_FALSE(json::get_string(evicted.body, "metadata", "deletionTimestamp").empty());
}

TEST_F(ApiServerTest, a_negative_grace_is_a_second) {
  post(pods, pod("a", R"(,"nodeName":"n1")"));
  const std::string path = std::string(pods) + "/a";
  remove(path);
  EXPECT_EQ(remove(path, R"({"gracePeriodSeconds":-5})").code, 200);
  EXPECT_EQ(json::get_int(get(path).body, "metadata", "deletionGracePeriodSeconds"), 1);
}

TEST_F(ApiServerTest, events_are_found_by_whoever_reported_them) {
  const std::string events = "/api/v1/namespaces/default/events";
  const auto report = [&](std::string_view name, std::string_view who) {
    return post(
               events,
               std::format(
                   R"({{"metadata":{{"name":"{}"}},"involvedObject":{{"namespace":"default"}},{}}})",
                   name, who))
        .code;
  };
  ASSERT_EQ(report("old", R"("source":{"component":"kubelet"})"), 201);
  ASSERT_EQ(report("new", R"("reportingComponent":"kubelet")"), 201);
  settle();
  const auto count = [&](std::string_view selector) {
    return json::get_array(get(std::format("{}?fieldSelector={}%3Dkubelet", events, selector)).body,
                           "items")
        ->size();
  };
  EXPECT_EQ(count("source"), 2U);
  EXPECT_EQ(count("reportingComponent"), 1U);
}

TEST_F(ApiServerTest, each_version_with_each_match_gives_the_state_it_names) {
  const std::string first(post(config_maps, R"({"metadata":{"name":"a"}})").version());
  post(config_maps, R"({"metadata":{"name":"b"}})");
  settle();
  // How many objects there are; when there is no list, its code below zero.
  const auto listed = [&](std::string_view query) {
    const Answer answer = get(std::format("{}?{}", config_maps, query));
    const json::Array* items = json::get_array(answer.body, "items");
    return items ? static_cast<int>(items->size()) : -answer.code;
  };
  const auto at = [&](std::string_view more) {
    return listed(std::format("resourceVersion={}{}", first, more));
  };
  EXPECT_EQ(listed(""), 2);
  EXPECT_EQ(listed("resourceVersion=0"), 2);
  EXPECT_EQ(listed("resourceVersion=0&resourceVersionMatch=NotOlderThan&limit=5"), 2);
  EXPECT_EQ(at(""), 2);
  EXPECT_EQ(at("&limit=5"), 1) << "without a match, a page is of that version";
  EXPECT_EQ(at("&resourceVersionMatch=Exact"), 1);
  EXPECT_EQ(at("&resourceVersionMatch=Exact&limit=5"), 1);
  EXPECT_EQ(at("&resourceVersionMatch=NotOlderThan&limit=5"), 2);
  for (std::string_view wrong :
       {"resourceVersionMatch=NotOlderThan", "resourceVersion=0&resourceVersionMatch=Exact",
        "resourceVersion=1&resourceVersionMatch=Newest", "sendInitialEvents=true"})
    EXPECT_EQ(listed(wrong), -422) << wrong;
  for (std::string_view wrong : {"resourceVersion=x", "limit=x", "timeoutSeconds=x"})
    EXPECT_EQ(listed(wrong), -400) << wrong;
  const Answer page = get(std::string(config_maps) + "?limit=1");
  const std::string next =
      std::format("&continue={}", json::get_string(page.body, "metadata", "continue"));
  EXPECT_EQ(at(next), -400);
  EXPECT_EQ(listed("limit=1" + next), 1);
  const Answer future = get(std::string(config_maps) + "?resourceVersion=999999");
  EXPECT_EQ(future.code, 504);
  EXPECT_TRUE(future.message().starts_with("Timeout: Too large resource version")) << future.text;
  etcd_.compact_now(etcd_.revision());
  EXPECT_EQ(at("&resourceVersionMatch=Exact"), -410);
  EXPECT_EQ(at("&resourceVersionMatch=NotOlderThan"), 2);
}

TEST_F(ApiServerTest, warns_of_what_is_deprecated) {
  constexpr std::string_view endpoints =
      "299 - \"v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice\"";
  const std::string path = "/api/v1/namespaces/default/endpoints";
  EXPECT_EQ(get(path).headers.get("warning"), endpoints);
  EXPECT_EQ(get(path + "/none").headers.get("warning"), endpoints);
  EXPECT_EQ(get(services).headers.get("warning"), "");
  const std::string old = pod("a", R"(,"nodeSelector":{"beta.kubernetes.io/os":"linux"})");
  constexpr std::string_view label =
      "299 - \"spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "
      "\\\"kubernetes.io/os\\\" instead\"";
  EXPECT_EQ(post(std::string(pods) + "?dryRun=All", old).headers.get("warning"), label);
  EXPECT_EQ(post(pods, old).headers.get("warning"), label);
  EXPECT_EQ(patch(std::string(pods) + "/a", "merge-patch", R"({"metadata":{"labels":{"a":"b"}}})")
                .headers.get("warning"),
            "");
}

TEST_F(ApiServerTest, a_grace_that_no_number_holds_is_refused) {
  post(pods, pod("a", R"(,"nodeName":"n1")"));
  const std::string path = std::string(pods) + "/a";
  EXPECT_EQ(remove(path + "?gracePeriodSeconds=99999999999999999999").code, 400);
  EXPECT_EQ(get(path).code, 200);
}

TEST_F(ApiServerTest, a_deleted_collection_is_answered_as_it_was_listed) {
  for (int i = 0; i < 3; ++i)
    post(config_maps, std::format(R"({{"metadata":{{"name":"m-{}","labels":{{"a":"b"}}}}}})", i));
  const Answer page = remove(std::string(config_maps) + "?labelSelector=a%3Db&limit=2");
  ASSERT_EQ(page.code, 200) << page.text;
  EXPECT_EQ(json::get_string(page.body, "kind"), "ConfigMapList");
  EXPECT_EQ(json::get_array(page.body, "items")->size(), 2U);
  EXPECT_FALSE(json::get_string(page.body, "metadata", "continue").empty());
  EXPECT_EQ(
      json::get_array(get(std::string(config_maps) + "?labelSelector=a%3Db").body, "items")->size(),
      1U);
}

TEST_F(ApiServerTest, a_list_by_label_follows_changes_of_labels) {
  const std::string path(config_maps);
  const auto names = [&](std::string_view selector) {
    std::string all;
    const Answer list = get(std::format("{}?labelSelector={}", path, selector));
    for (const json::Value& item : *json::get_array(list.body, "items"))
      all += json::get_string(item, "metadata", "name");
    return all;
  };
  const auto make = [&](std::string_view name) {
    post(path, std::format(R"({{"metadata":{{"name":"{}","labels":{{"app":"web"}}}}}})", name));
  };
  make("c");
  EXPECT_EQ(names("app%3Dweb"), "c");
  for (const std::string_view name : {"a", "d", "b"}) make(name);
  constexpr const char* merge = "merge-patch";
  patch(path + "/a", merge, R"({"data":{"k":"v"}})");
  patch(path + "/b", merge, R"({"metadata":{"labels":{"app":"db","tier":""}}})");
  patch(path + "/c", merge, R"({"metadata":{"labels":{"tier":""}}})");
  remove(path + "/d");
  EXPECT_EQ(names("app%3Dweb"), "ac");
  EXPECT_EQ(names("tier%3D"), "bc");
  EXPECT_EQ(names("app%3Dweb,tier%3D"), "c");
  EXPECT_EQ(names("app+in+(web,db)"), "abc");
  EXPECT_EQ(names("app%3Dnone"), "");
}

TEST_F(ApiServerTest, a_list_keeps_to_its_namespace_and_name_beside_others_that_begin_so) {
  for (const std::string_view name_space : {"a", "a-b", "a0"}) {
    post("/api/v1/namespaces", std::format(R"({{"metadata":{{"name":"{}"}}}})", name_space));
    for (const std::string_view name : {"x", "xy"}) {
      post(std::format("/api/v1/namespaces/{}/configmaps", name_space),
           std::format(R"({{"metadata":{{"name":"{}","labels":{{"app":"web"}}}}}})", name));
    }
  }
  const auto count = [&](std::string_view query) {
    const Answer list = get(std::format("/api/v1/namespaces/a/configmaps?{}", query));
    return json::get_array(list.body, "items")->size();
  };
  EXPECT_EQ(count(""), 2U);
  EXPECT_EQ(count("labelSelector=app%3Dweb"), 2U);
  EXPECT_EQ(count("fieldSelector=metadata.name%3Dx"), 1U);
  EXPECT_EQ(count("fieldSelector=metadata.name%3Dxy&labelSelector=app%3Dweb"), 1U);
}

TEST_F(ApiServerTest, selects_among_many_in_several_turns) {
  const auto fill = [](etcd::Client* etcd) -> Task<void> {
    for (int i = 0; i < 4500; ++i) {
      auto done = co_await etcd->put(
          {.key = std::format("/registry/configmaps/many/m-{:04}", i),
           .value = std::format(R"({{"apiVersion":"v1","kind":"ConfigMap","metadata":{{
             "name":"m-{:04}","namespace":"many","uid":"{}","labels":{{"last":"{}"}}}}}})",
                                i, i, i % 10)});
      CHECK(done.has_value());
    }
  };
  run(fill(&etcd_));
  const std::string path = "/api/v1/namespaces/many/configmaps";
  const Answer all = get(path + "?labelSelector=last+in+(7,x)");
  EXPECT_EQ(json::get_array(all.body, "items")->size(), 450U);
  const Answer page = get(path + "?labelSelector=last%3D7&limit=300");
  EXPECT_EQ(json::get_array(page.body, "items")->size(), 300U);
  const Answer rest = get(std::format("{}?labelSelector=last%3D7&continue={}", path,
                                      json::get_string(page.body, "metadata", "continue")));
  EXPECT_EQ(json::get_array(rest.body, "items")->size(), 150U);
  const Answer one = get(path + "?fieldSelector=metadata.name%3Dm-0042");
  ASSERT_EQ(json::get_array(one.body, "items")->size(), 1U);
  EXPECT_EQ(json::get_string(json::get_array(one.body, "items")->at(0), "metadata", "name"),
            "m-0042");
}

TEST_F(ApiServerTest, words_what_clients_are_told) {
  post(config_maps, R"({"metadata":{"name":"a"}})");
  const std::string path = std::string(config_maps) + "/a";
  const std::string uid(json::get_string(get(path).body, "metadata", "uid"));
  EXPECT_EQ(
      remove(path, R"({"preconditions":{"uid":"x"}})").message(),
      std::format("Operation cannot be fulfilled on ConfigMap \"a\": the UID in the precondition "
                  "(x) does not match the UID in record ({}). The object might have been deleted "
                  "and then recreated",
                  uid));
  EXPECT_EQ(
      get(std::string(config_maps) + "?fieldSelector=data.a%3Db").message(),
      "\"data.a\" is not a known field selector: only \"metadata.name\", \"metadata.namespace\"");
}

}  // namespace
}  // namespace tripod::test
