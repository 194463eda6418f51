// Functions whose work once was a product of two sizes of their input. Each gets an input and one
// that is four times as large: linear work grows fourfold, a product sixteenfold.

#include <gtest/gtest.h>

#include "firmware/kube/fields/apply.h"
#include "firmware/kube/fields/places.h"
#include "firmware/kube/patch/patch.h"
#include "firmware/kube/quota/usage.h"
#include "firmware/kube/validation/validation.h"
#include "firmware/kubelet/volumes/files.h"
#include "firmware/scheduler/place.h"
#include "tests/property/meter.h"

namespace tripod::property {
namespace {

/// `pattern` for each number below `count`, separated by commas; '#' stands for the number.
std::string list(int count, std::string_view pattern) {
  std::string text;
  for (int i = 0; i < count; ++i) {
    if (i > 0) text += ',';
    for (const char c : pattern) text += c == '#' ? std::to_string(1000 + i) : std::string(1, c);
  }
  return text;
}

/// Each '%' in `pattern` stands for the next of `parts`.
json::Value document(std::string_view pattern, std::initializer_list<std::string> parts) {
  std::string text;
  const std::string* next = parts.begin();
  for (const char c : pattern) text += c == '%' ? *next++ : std::string(1, c);
  return json::parse(text).value();
}

void expect_linear(const std::function<json::Value(int)>& make,
                   const std::function<void(const json::Value&)>& work) {
  const auto steps = [&](int count) {
    const json::Value input = make(count);
    return cost_of([&] { work(input); }).steps;
  };
  work(make(2));  // initializes constants
  const std::int64_t small = steps(200);
  EXPECT_GT(small, 0);
  EXPECT_LT(steps(800), 7 * small);
}

const kube::schema::Type& core_type(std::string_view name) {
  return kube::schema::must_find_type("", "v1", name);
}

json::Value sidecar_and_init_containers(int count) {
  return document(R"({"spec":{"initContainers":[
    {"name":"s","restartPolicy":"Always","resources":{"requests":{%}}},%]}})",
                  {list(count, R"("a.b/r#":"1")"), list(count, R"({"name":"i#"})")});
}

json::Value containers_and_statuses(int count) {
  const std::string named = list(count, R"({"name":"c#"})");
  return document(R"({"spec":{"containers":[%],"resourceClaims":[%]},
    "status":{"containerStatuses":[%],"resourceClaimStatuses":[%]}})",
                  {named, named, named, named});
}

TEST(Growth, quota_usage_of_a_pod) {
  const auto work = [](const json::Value& pod) { kube::usage_of({"", "pods"}, pod, {}); };
  expect_linear(sidecar_and_init_containers, work);
  expect_linear(containers_and_statuses, work);
}

TEST(Growth, scheduler_reads_a_pod) {
  const auto work = [](const json::Value& pod) { scheduler::PodInfo::parse(pod); };
  expect_linear(sidecar_and_init_containers, work);
  expect_linear(containers_and_statuses, work);
  expect_linear(
      [](int count) {
        return document(R"({"spec":{"volumes":[{"rbd":{"image":"%","monitors":[%]}}]}})",
                        {list(count, "a-long-name-of-an-image-#"), list(count, R"("m#")")});
      },
      work);
}

TEST(Growth, init_containers_count_with_the_sidecars_before_them) {
  const json::Value pod = document(R"({"spec":{"initContainers":[
    {"restartPolicy":"Always","resources":{"requests":{"a.b/x":"2","a.b/y":"1"}}},
    {"resources":{"requests":{"a.b/x":"5"}}},
    {"restartPolicy":"Always","resources":{"requests":{"a.b/x":"1","a.b/y":"1"}}}]}})",
                                   {});
  EXPECT_EQ(json::serialize(kube::to_json(kube::pod_amounts(*json::find(pod, "spec"), "requests"))),
            R"({"a.b/x":"7","a.b/y":"2"})");
  EXPECT_EQ(scheduler::requests_of(pod).extended,
            (std::map<std::string, std::int64_t>{{"a.b/x", 7}, {"a.b/y", 2}}));
}

TEST(Growth, host_ports_and_disks_of_two_pods) {
  const auto pod = [](int count, std::string_view port, std::string_view volume) {
    return document(R"({"spec":{"containers":[{"ports":[%]}],"volumes":[%]}})",
                    {list(count, port), list(count, volume)});
  };
  expect_linear(
      [&](int count) -> json::Value {
        return json::Array{
            pod(count, R"({"hostPort":80,"hostIP":"a::#"})", R"({"iscsi":{"iqn":"a#"}})"),
            pod(count, R"({"hostPort":80,"hostIP":"b::#"})", R"({"iscsi":{"iqn":"b#"}})")};
      },
      [](const json::Value& pods) {
        const auto first =
            std::make_shared<const scheduler::PodInfo>(scheduler::PodInfo::parse(pods.at(0)));
        const auto second =
            std::make_shared<const scheduler::PodInfo>(scheduler::PodInfo::parse(pods.at(1)));
        scheduler::NodeInfo node;
        node.place(first);
        EXPECT_FALSE(scheduler::conflict(node.host_ports, second->host_ports));
        EXPECT_FALSE(scheduler::conflict(first->disks, second->disks));
        node.place(second);
        node.unplace(second);
        EXPECT_TRUE(scheduler::conflict(node.host_ports, first->host_ports));
        EXPECT_FALSE(scheduler::conflict(node.host_ports, second->host_ports));
      });
}

TEST(Growth, selector_against_cached_labels) {
  expect_linear([](int count) { return document("{%}", {list(count, R"("k#":"v#")")}); },
                [](const json::Value& map) {
                  const kube::Labels labels(&map.get_object());
                  EXPECT_TRUE(kube::LabelSelector::from_map(&map).matches_by(
                      [&labels](std::string_view key) { return labels.get(key); }));
                  for (const std::string_view absent : {"", "k", "k10000", "z"})
                    EXPECT_EQ(labels.get(absent), std::nullopt);
                });
}

TEST(Growth, validation_of_subresources) {
  const auto make = [](int count) {
    return document(R"({"spec":{"containers":[%],"ephemeralContainers":[%]}})",
                    {list(count, R"({"name":"c#"})"),
                     list(count, R"({"name":"e#","targetContainerName":"c#"})")});
  };
  for (const std::string_view subresource : {"ephemeralcontainers", "resize"}) {
    expect_linear(make, [subresource](const json::Value& pod) {
      kube::validate(
          {.type = core_type("Pod"), .object = pod, .old = &pod, .subresource = subresource});
    });
  }
}

TEST(Growth, validation_of_a_long_request_name_with_many_alternatives) {
  expect_linear(
      [](int count) {
        return document(R"({"spec":{"devices":{"requests":[{"name":"%","firstAvailable":[%]}]}}})",
                        {std::string(static_cast<std::size_t>(count) * 100, 'a'),
                         list(count, R"({"name":"s#"})")});
      },
      [](const json::Value& claim) {
        kube::validate(
            {.type = kube::schema::must_find_type("resource.k8s.io", "v1", "ResourceClaim"),
             .object = claim});
      });
}

json::Value with_managers(int count, std::string_view operation, std::string_view version) {
  return document(
      R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"managedFields":[%]},"data":{%,%}})",
      {list(count, std::format(R"({{"manager":"m#","operation":"{}","apiVersion":"{}",
         "fieldsType":"FieldsV1","fieldsV1":{{"f:data":{{"f:k#":{{}}}}}}}})",
                               operation, version)),
       list(count, R"("k#":"")"), list(4 * count, R"("a#":"")")});
}

TEST(Growth, managed_fields_with_many_managers) {
  const kube::fields::Set nothing;
  const kube::fields::Writer writer{
      .type = core_type("ConfigMap"), .ignored = nothing, .manager = "m1000"};
  const auto create = [&](json::Value object) {
    kube::fields::note_update(writer, nullptr, object);
  };
  expect_linear([](int count) { return with_managers(count, "Apply", "v1"); }, create);
  expect_linear([](int count) { return with_managers(count, "Apply", "v#"); }, create);
  expect_linear([](int count) { return with_managers(count, "Update", "v1"); },
                [&](const json::Value& object) {
                  json::Value live = object;
                  json::erase(live, {"metadata", "managedFields"});
                  json::Value changed = object;
                  kube::fields::note_update(writer, live, changed);
                });
  const json::Value emptied = document(R"({"apiVersion":"v1","kind":"ConfigMap"})", {});
  expect_linear([](int count) { return with_managers(count, "Apply", "v1"); },
                [&](const json::Value& live) {
                  const auto applied = kube::fields::apply(writer, live, emptied, false);
                  ASSERT_TRUE(applied.has_value());
                  EXPECT_EQ(json::get_object(*applied, "data")->size() + 1,
                            json::get_object(live, "data")->size());
                });
}

TEST(Bounds, labels_are_formatted_once_for_all_files_of_a_volume) {
  const json::Value pod = document(R"({"metadata":{"labels":{%}}})", {list(300, R"("k#":"")")});
  const json::Value volume =
      document(R"({"downwardAPI":{"items":[%]}})",
               {list(100, R"({"path":"p#","fieldRef":{"fieldPath":"metadata.labels"}})")});
  const Cost cost = cost_of([&] {
    const auto files = kubelet::files_of(volume, {.pod = pod}, {}, {});
    ASSERT_TRUE(files.has_value());
    EXPECT_EQ(std::ranges::count(files->back().content, '\n'), 299);
  });
  EXPECT_LT(cost.steps, 100'000);
}

TEST(Bounds, a_conflict_does_not_repeat_a_long_manager_name_for_each_field) {
  const kube::fields::Set nothing;
  const json::Value live =
      document(R"({"metadata":{"managedFields":[{"manager":"%","operation":"Apply",
    "apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{"f:data":{%}}}]},"data":{%}})",
               {std::string(20'000, 'm'), list(300, R"("f:k#":{})"), list(300, R"("k#":"a")")});
  const auto applied = kube::fields::apply(
      {.type = core_type("ConfigMap"), .ignored = nothing, .manager = "other"}, live,
      document(R"({"apiVersion":"v1","kind":"ConfigMap","data":{%}})", {list(300, R"("k#":"b")")}),
      false);
  ASSERT_FALSE(applied.has_value());
  EXPECT_LT(json::serialize(applied.error().status).size(), 200'000U);
  EXPECT_TRUE(json::get_string(applied.error().status, "message").ends_with("are not listed)"));
}

TEST(Bounds, fields_that_cannot_be_stored_take_no_memory_for_their_managers) {
  json::Value object = document(R"({"apiVersion":"v1","kind":"ConfigMap"})", {});
  json::ensure_array(object, {"metadata", "finalizers"}) = json::Array(200'001, "a");
  const json::Value live = document(R"({"metadata":{"finalizers":["b"]}})", {});
  const kube::fields::Set nothing;
  const kube::fields::Writer writer{
      .type = core_type("ConfigMap"), .ignored = nothing, .manager = "m"};
  const Cost cost = cost_of([&] {
    const auto applied = kube::fields::apply(writer, live, object, true);
    const auto patched = kube::apply_strategic_merge_patch(writer.type, live, object);
    for (const auto* outcome : {&applied, &patched}) {
      ASSERT_FALSE(outcome->has_value());
      EXPECT_EQ(json::get_int(outcome->error().status, "code"), 413);
    }
    kube::fields::note_update(writer, live, object);
  });
  EXPECT_LT(cost.peak_bytes, 1'000'000);
}

TEST(Bounds, a_new_object_leaves_room_for_its_status_within_the_limit_of_decoding) {
  const auto with_secrets = [](std::size_t count) {
    json::Value account =
        document(R"({"metadata":{"name":"a","namespace":"n","resourceVersion":"1"}})", {});
    json::ensure_array(account, {"secrets"}) = json::Array(count, json::Object());
    return account;
  };
  const auto errors = [](const json::Value& object, const json::Value* old) {
    return kube::join(
        kube::validate({.type = core_type("ServiceAccount"), .object = object, .old = old}));
  };
  const json::Value stored = with_secrets(32'000);
  EXPECT_EQ(errors(with_secrets(29'990), nullptr), "");
  EXPECT_TRUE(errors(stored, nullptr).contains("more than 30000 nested objects"));
  EXPECT_EQ(errors(stored, &stored), "");
}

TEST(Bounds, an_error_abbreviates_a_long_value) {
  const std::string body = kube::invalid("spec", std::string(100'000, 'a'), "is wrong").body();
  EXPECT_LT(body.size(), 9000U);
  EXPECT_TRUE(body.ends_with("aaa... (91810 more bytes): is wrong")) << body.substr(8000);
}

TEST(Bounds, a_pod_that_lacks_many_resources_gets_a_short_message) {
  scheduler::Placement placement;
  placement.nodes = 1;
  for (int i = 0; i < 100; ++i) placement.reasons[std::format("Insufficient a.b/r{}", i)] = 1;
  EXPECT_TRUE(placement.message().ends_with(", and 68 more reasons."));
}

TEST(Bounds, a_node_forgets_the_resource_names_of_pods_that_left) {
  const auto pod = std::make_shared<const scheduler::PodInfo>(
      scheduler::PodInfo::parse(sidecar_and_init_containers(3)));
  scheduler::NodeInfo node;
  node.place(pod);
  node.unplace(pod);
  EXPECT_TRUE(node.requested.extended.empty());
}

TEST(Bounds, extended_resources_are_limited_but_stored_objects_can_be_changed) {
  const auto with_requests = [](int count) {
    const std::string half = list(3000, R"("a.b/r#":"1")");
    return document(R"({"template":{"spec":{
      "containers":[{"resources":{"limits":{"cpu":"1",%},"requests":{%}}}],
      "initContainers":[{"resources":{"requests":{%}}}]}}})",
                    {half, half, list(count - 3000, R"("kubernetes.io/r#":"1")")});
  };
  const auto is_refused = [](const json::Value& object, const json::Value* old) {
    return kube::join(
               kube::validate({.type = core_type("PodTemplate"), .object = object, .old = old}))
        .contains("at most 6000 extended resources");
  };
  const json::Value stored = with_requests(6001);
  EXPECT_FALSE(is_refused(with_requests(6000), nullptr));
  EXPECT_TRUE(is_refused(stored, nullptr));
  EXPECT_FALSE(is_refused(stored, &stored));
}

TEST(Bounds, affinity_terms_are_limited_but_stored_objects_can_be_changed) {
  const auto with_terms = [](int count) {
    return document(
        R"({"template":{"spec":{"affinity":{"podAntiAffinity":{
      "requiredDuringSchedulingIgnoredDuringExecution":[%]}}}}})",
        {list(count, R"({"topologyKey":"k","labelSelector":{"matchLabels":{"a":"#"}}})")});
  };
  const auto is_refused = [](const json::Value& object, const json::Value* old) {
    return kube::join(
               kube::validate({.type = core_type("PodTemplate"), .object = object, .old = old}))
        .contains("at most 1000 terms and selector requirements");
  };
  const json::Value allowed = with_terms(500);
  const json::Value stored = with_terms(502);
  EXPECT_FALSE(is_refused(allowed, nullptr));
  EXPECT_TRUE(is_refused(with_terms(501), nullptr));
  EXPECT_TRUE(is_refused(with_terms(501), &allowed));
  EXPECT_FALSE(is_refused(with_terms(501), &stored));
}

TEST(Growth, an_apply_copies_a_value_once_however_deep_it_lies) {
  const auto nested = [](int count) {
    json::Value value = document("[%]", {list(count, R"({"k#":1})")});
    for (int depth = 0; depth < count / 20; ++depth) value = json::Object{{"a", std::move(value)}};
    return value;
  };
  expect_linear(nested, [](const json::Value& value) {
    kube::fields::merge(kube::fields::Shape::anything(), value, value);
  });
}

TEST(Growth, the_check_of_an_applied_object_makes_no_text_of_valid_values) {
  const json::Value pod = document(R"({"spec":{"containers":[{"name":"c","args":[%]}]}})",
                                   {list(1000, R"("--an-argument-with-a-long-name=#")")});
  const auto shape = kube::fields::Shape::of(core_type("Pod"));
  EXPECT_LT(cost_of([&] { EXPECT_EQ(kube::fields::complaints(shape, pod), ""); }).allocations, 20);
}

}  // namespace
}  // namespace tripod::property
