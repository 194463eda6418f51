// What keeps caches small and safe: pruning, limits in bytes, strict writes.

#include <gtest/gtest.h>

#include "firmware/kube/client/informer.h"
#include "firmware/kube/client/pager.h"
#include "platform/json/prune.h"
#include "tests/unit/firmware/support/memory_api.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::kube {
namespace {

using namespace std::chrono_literals;

json::Value pod(std::string_view name, std::size_t bytes = 1) {
  json::Value made = make_object({"", "v1", "Pod"}, "default", name);
  json::set(made, {"spec", "nodeName"}, "n");
  json::set(made, {"spec", "hostname"}, json::Value(std::string(bytes, 'x')));
  return made;
}

void keep_node_name(json::Value& object) {
  prune_metadata(object);
  json::keep_fields(json::find(object, "spec"), {"nodeName", "priority"});
}

TEST(Pruning, reading_a_pruned_field_fails_a_check) {
  Store store(1, keep_node_name);
  for (const std::string_view name : {"closed", "open"}) {
    json::Value object = pod(name);
    keep_node_name(object);
    store.put(std::move(object));
  }
  for (const std::string_view key : {"default/open", "default/closed"}) {
    const ObjectPtr cached = store.get(key);
    EXPECT_EQ(json::get_string(*cached, "spec", "nodeName"), "n");
    EXPECT_FALSE(json::get_int(*cached, "spec", "priority")) << "kept, but absent";
    EXPECT_EQ(json::serialize(*json::find(*cached, "spec")), R"({"nodeName":"n"})");
    EXPECT_DEATH(json::get_string(*cached, "spec", "hostname"), "hostname.*was pruned");
    EXPECT_DEATH(json::find(*cached, "metadata", "managedFields"), "managedFields.*was pruned");
  }
}

TEST(Pruning, a_field_counts_as_pruned_where_the_object_never_had_it) {
  Store store(1, [](json::Value& object) { json::keep_fields(&object, {"metadata"}); });
  store.keep_briefly();
  store.put(pod("a"));
  EXPECT_DEATH(json::find(*store.get("default/a"), "status"), "status.*was pruned");
}

TEST(Pruning, dropped_elements_can_be_passed_over_but_not_read) {
  json::Value list = *json::parse(R"([{"type":"a","status":"True"},{"type":"b","status":"True"}])");
  json::keep_elements(&list,
                      [](const json::Value& each) { return json::get_string(each, "type") == "a"; },
                      {"type"});
  EXPECT_EQ(json::get_string(list.at(0), "status"), "True");
  EXPECT_EQ(json::get_string(list.at(1), "type"), "b");
  EXPECT_DEATH(json::get_string(list.at(1), "status"), "was pruned");
}

TEST(StoreBytes, few_large_documents_stay_open) {
  Store store(1000);
  std::vector<std::weak_ptr<const json::Value>> documents;
  for (int i = 0; i < 12; ++i) {
    store.put(pod(std::to_string(i), 1'000'000));
    documents.emplace_back(store.get(std::format("default/{}", i)));
  }
  EXPECT_EQ(std::ranges::count_if(documents, [](const auto& each) { return !each.expired(); }), 4);
  EXPECT_FALSE(documents.back().expired());
  EXPECT_EQ(json::get_string(*store.get("default/0"), "spec", "hostname").size(), 1'000'000U);
}

struct CachesTest : testing::Test {
  test::VirtualLoop loop;
  test::TestWorld world{loop, "a"};
  test::MemoryApi api{loop, loop};
  Client client{api, loop, {}};
};

TEST_F(CachesTest, an_informer_lists_large_objects_in_small_pages) {
  constexpr std::size_t count = 8;
  for (std::size_t i = 0; i < count; ++i) api.put("pods", pod(std::to_string(i), 400'000));
  std::size_t later_page_max = 0;
  bool was_continued = false;
  api.intercept = [&](const http::RequestHead& head) {
    if (!head.query.starts_with("limit=")) return 0;
    api.page_sizes["pods"] = std::stoul(head.query.substr(6));
    was_continued = was_continued || head.query.contains("continue=");
    if (was_continued) later_page_max = std::max(later_page_max, api.page_sizes["pods"]);
    return 0;
  };
  Informer informer(client, world.world.entropy, Logger(world.world.log, "test"), resources::pods,
                    {});
  Scope scope(loop);
  scope.spawn(informer.run());
  EXPECT_TRUE(loop.run_until([&] { return informer.has_synced(); }, 10s));
  EXPECT_EQ(informer.store().size(), count);
  EXPECT_TRUE(was_continued);
  EXPECT_LT(later_page_max, count);
  scope.cancel();
  loop.run_for(1s);
}

Task<void> write_all(Client* client) {
  constexpr Resource custom{"example.com", "v1", "things", "Thing", true};
  (void)co_await client->create(resources::pods, "default", pod("a"));
  (void)co_await client->update(resources::pods, pod("a"));
  (void)co_await client->patch(resources::pods, "default", "a", PatchType::merge, json::Object());
  (void)co_await client->patch(custom, "default", "a", PatchType::merge, json::Object());
}

TEST_F(CachesTest, test_builds_write_built_in_kinds_strictly) {
  std::vector<std::string> queries;
  api.intercept = [&](const http::RequestHead& head) {
    queries.push_back(head.query);
    return 0;
  };
  Scope scope(loop);
  scope.spawn(write_all(&client));
  loop.run_for(1s);
  const std::string strict = "fieldValidation=Strict";
  EXPECT_EQ(queries, (std::vector<std::string>{strict, strict, strict, ""}));
}

}  // namespace
}  // namespace tripod::kube
