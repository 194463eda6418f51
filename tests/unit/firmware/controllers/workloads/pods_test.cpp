#include "firmware/controllers/workloads/pods.h"

#include <gtest/gtest.h>

#include "firmware/kube/schema/schema.h"
#include "firmware/scheduler/model.h"
#include "platform/json/skim.h"

namespace tripod::controllers {
namespace {

using kube::schema::Field;
using kube::schema::Type;

json::Value full(const Field& field);

/// With every field that it may have.
json::Value full(const Type& type) {
  json::Object object;
  type.each_field([&](const Field& field) { object[field.name] = full(field); });
  return object;
}

json::Value full(const Field& field) {
  json::Value one = field.kind == kube::schema::Kind::object ? full(*field.type) : json::Value("x");
  if (field.is_map()) return json::Object{{"key", std::move(one)}};
  if (!field.is_list()) return one;
  json::Array list;
  if (field.name != "volumes") {
    list.push_back(std::move(one));
    return list;
  }
  for (const auto& [source, value] : one.get_object())  // a volume has only one
    list.emplace_back(json::Object()).get_object()[source] = value;
  return list;
}

void expect_the_same_when_pruned(const json::Value& pod) {
  const std::string text = json::serialize(pod);
  for (const auto& [prune, unread] :
       {std::pair(&prune_pod, &unread_of_pods()),
        std::pair(&scheduler::prune_pod, &scheduler::unread_of_pods())}) {
    const Bytes shorter = json::without(text, *unread).value();
    EXPECT_LT(shorter.size(), text.size() / 10 * 9);
    json::Value of_whole = pod;
    json::Value of_shorter = json::parse(shorter).value();
    prune(of_whole);
    prune(of_shorter);
    EXPECT_EQ(json::serialize(of_shorter), json::serialize(of_whole));
  }
}

TEST(Pods, what_informers_leave_unread_is_what_they_would_drop) {
  json::Value pod = full(kube::schema::must_find_type("", "v1", "Pod"));
  expect_the_same_when_pruned(pod);
  json::erase(pod, {"spec", "nodeName"});
  json::set(pod, {"metadata", "ownerReferences"},
            *json::parse(R"([{"kind":"DaemonSet","name":"d","uid":"1","controller":true}])"));
  expect_the_same_when_pruned(pod);
}

}  // namespace
}  // namespace tripod::controllers
