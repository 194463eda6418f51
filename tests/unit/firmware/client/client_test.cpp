#include "firmware/kube/client/client.h"

#include <gtest/gtest.h>

#include "firmware/kube/client/informer.h"
#include "firmware/kube/client/work_queue.h"
#include "tests/unit/firmware/support/memory_api.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::kube {
namespace {

using namespace std::chrono_literals;

TEST(TokenBucket, lets_a_burst_through_then_paces) {
  TokenBucket bucket(10, 2);
  const MonotonicTime now{10s};
  EXPECT_EQ(bucket.reserve(now), 0ns);
  EXPECT_EQ(bucket.reserve(now), 0ns);
  EXPECT_NEAR(static_cast<double>(bucket.reserve(now).count()), 1e8, 1e6);
  EXPECT_FALSE(bucket.try_take(now));
  EXPECT_TRUE(bucket.try_take(now + 1s));
}

TEST(PathOf, follows_group_scope_and_subresource) {
  EXPECT_EQ(path_of(resources::pods, "default", "a", "status"),
            "/api/v1/namespaces/default/pods/a/status");
  EXPECT_EQ(path_of(resources::deployments, "", "", ""), "/apis/apps/v1/deployments");
  EXPECT_EQ(path_of(resources::nodes, "ignored", "n", ""), "/api/v1/nodes/n");
}

TEST(ApiErrors, come_from_status_bodies_and_from_anything_else) {
  ApiError error = from_response(
      429, "3", R"({"kind":"Status","reason":"TooManyRequests","message":"slow","code":429})");
  EXPECT_EQ(error.reason, "TooManyRequests");
  EXPECT_EQ(error.retry_after, 3s);
  EXPECT_EQ(from_response(502, "", "<html>").message, "<html>");
  EXPECT_TRUE(
      from_response(409, "", R"({"kind":"Status","reason":"AlreadyExists"})").already_exists());
  EXPECT_FALSE(
      from_response(409, "", R"({"kind":"Status","reason":"AlreadyExists"})").is_conflict());
}

struct QueueTest : testing::Test {
  static Task<void> take(WorkQueue* queue, std::vector<std::string>* out) {
    while (true) {
      auto key = co_await queue->get();
      if (!key) co_return;
      out->push_back(*key);
    }
  }
  ~QueueTest() override {
    scope.cancel();
    loop.run_for(1s);
  }
  test::VirtualLoop loop;
  WorkQueue queue{loop, "test", nullptr};
  std::vector<std::string> out;
  Scope scope{loop};
};

TEST_F(QueueTest, holds_a_key_once_and_back_while_it_is_worked_on) {
  queue.add("a");
  queue.add("a");
  scope.spawn(take(&queue, &out));
  loop.run_for(1ms);
  EXPECT_EQ(out.size(), 1U);
  queue.add("a");
  loop.run_for(1ms);
  EXPECT_EQ(out.size(), 1U);
  queue.done("a");
  loop.run_for(1ms);
  EXPECT_EQ(out.size(), 2U);
}

TEST_F(QueueTest, backs_off_and_takes_the_earliest_delay) {
  scope.spawn(take(&queue, &out));
  queue.add_after("a", 10s);
  queue.add_after("a", 1s);
  queue.add_after("a", 5s);
  loop.run_for(1100ms);
  EXPECT_EQ(out.size(), 1U);
  queue.done("a");
  for (int i = 0; i < 5; ++i) queue.add_rate_limited("b");
  EXPECT_EQ(queue.failures("b"), 5);
  loop.run_for(6ms);
  EXPECT_EQ(out.size(), 2U);
  queue.forget("b");
  EXPECT_EQ(queue.failures("b"), 0);
}

struct InformerTest : testing::Test {
  InformerTest() {
    informer.store().add_handler([this](const Change& change) {
      changes += !change.before ? '+' : change.now ? '~' : '-';
    });
  }
  ~InformerTest() override {
    api.intercept = {};
    scope.cancel();
    loop.run_for(1s);
    EXPECT_TRUE(scope.idle());
  }
  json::Value map(std::string_view name) {
    json::Value object = json::Object();
    json::set(object, {"metadata", "name"}, json::Value(name));
    json::set(object, {"metadata", "namespace"}, json::Value("default"));
    return object;
  }
  test::VirtualLoop loop;
  test::MemoryApi api{loop, loop};
  test::TestWorld world{loop, "x"};
  Client client{api, loop, {}};
  Informer informer{
      client, world.entropy, Logger(world.log, "informer"), resources::config_maps, {}};
  Scope scope{loop};
  std::string changes;
};

// Else whoever may write one object of a kind would stop its controllers for everybody.
TEST_F(InformerTest, takes_objects_as_deep_as_the_server_does) {
  const std::size_t levels = json::Limits().depth_max - 1;
  const auto deepest = [&](std::string_view name) {
    json::Value object = map(name);
    json::set(object, {"x"}, *json::parse(std::string(levels, '[') + std::string(levels, ']')));
    return object;
  };
  api.put("configmaps", deepest("listed"));
  scope.spawn(informer.run());
  ASSERT_TRUE(loop.run_until([&] { return informer.has_synced(); }, 5s));
  api.put("configmaps", deepest("watched"));
  loop.run_for(10ms);
  EXPECT_EQ(changes, "++");
}

TEST_F(InformerTest, lists_then_follows) {
  api.put("configmaps", map("a"));
  scope.spawn(informer.run());
  ASSERT_TRUE(loop.run_until([&] { return informer.has_synced(); }, 5s));
  api.put("configmaps", map("b"));
  api.modify("configmaps", "default/a", [](json::Value& object) { set_label(object, "x", "y"); });
  api.remove("configmaps", "default/b");
  loop.run_for(1s);
  EXPECT_EQ(changes, "++~-");
  EXPECT_EQ(label(*informer.store().get("default/a"), "x"), "y");
}

TEST_F(InformerTest, survives_an_outage_and_resumes) {
  bool down = true;
  api.intercept = [&](const http::RequestHead&) { return down ? -1 : 0; };
  api.put("configmaps", map("a"));
  scope.spawn(informer.run());
  loop.run_for(60s);
  EXPECT_FALSE(informer.has_synced());
  down = false;
  ASSERT_TRUE(loop.run_until([&] { return informer.has_synced(); }, 30s));
}

TEST_F(InformerTest, lists_again_when_the_past_is_gone) {
  api.put("configmaps", map("a"));
  int watches = 0;
  int lists = 0;
  api.intercept = [&](const http::RequestHead& head) {
    if (!head.query.starts_with("watch")) return ++lists, 0;
    return ++watches == 1 ? 410 : 0;
  };
  scope.spawn(informer.run());
  loop.run_for(20s);
  EXPECT_EQ(lists, 2);
  EXPECT_EQ(changes, "+");
}

TEST_F(InformerTest, sees_its_own_writes_at_once_and_only_once) {
  scope.spawn(informer.run());
  ASSERT_TRUE(loop.run_until([&] { return informer.has_synced(); }, 5s));
  const json::Value made = api.put("configmaps", map("a"));
  informer.observe_written(made);
  EXPECT_EQ(changes, "+");
  loop.run_for(1s);
  EXPECT_EQ(changes, "+");
  api.remove("configmaps", "default/a");
  loop.run_for(1s);
  informer.observe_written(made);  // an answer that comes after the watch told of the removal
  EXPECT_EQ(changes, "+-");
}

json::Value pod(int number, std::string_view app) {
  json::Value object = json::Object();
  json::set(object, {"metadata", "name"}, json::Value(std::format("pod-{}", number)));
  json::set(object, {"metadata", "namespace"}, json::Value(number % 2 == 0 ? "even" : "odd"));
  json::set(object, {"metadata", "labels", "app"}, json::Value(app));
  json::set(object, {"metadata", "resourceVersion"}, json::Value(std::to_string(number + 1)));
  json::set(object, {"spec", "nodeName"}, json::Value(std::format("node-{}", number % 10)));
  return object;
}

struct StoreTest : testing::TestWithParam<std::size_t> {
  Store store{GetParam()};
};
INSTANTIATE_TEST_SUITE_P(Opens, StoreTest, testing::Values(0, 100, 10'000),
                         [](const auto& info) { return std::format("{}_documents", info.param); });

TEST_P(StoreTest, finds_by_namespace_index_and_labels) {
  store.add_index("node", index_by_node);
  constexpr int count = 1000;
  for (int i = 0; i < count; ++i) store.put(pod(i, i % 100 == 0 ? "web" : "db"));
  const LabelSelector web = *LabelSelector::parse("app=web");
  EXPECT_EQ(store.list().size(), 1000U);
  EXPECT_EQ(store.list_namespace("even").size(), 500U);
  EXPECT_EQ(store.list_namespace("even", web).size(), 10U);
  EXPECT_EQ(store.list_namespace("odd", web).size(), 0U);
  EXPECT_EQ(store.by_index("node", "node-0").size(), 100U);
  EXPECT_EQ(store.by_index("node", "node-0", web).size(), 10U);
  EXPECT_EQ(store.count_index("node").size(), 10U);
  for (int i = 0; i < count; ++i) {
    const json::Value expected = pod(i, i % 100 == 0 ? "web" : "db");
    const ObjectPtr kept = store.get(key_of(expected));
    ASSERT_TRUE(kept && json::equal(*kept, expected)) << i;
  }
}

TEST_P(StoreTest, tells_what_was_there_before) {
  store.add_index("node", index_by_node);
  std::string told;
  store.add_handler([&](const Change& change) {
    const auto app = [](const ObjectPtr& object) { return object ? label(*object, "app") : "-"; };
    told += std::format("{}>{} ", app(change.before), app(change.now));
  });
  store.put(pod(7, "a"));
  for (int i = 1000; i < 2000; ++i) store.put(pod(i, ""));
  told.clear();
  store.put(pod(7, "b"));
  store.remove("odd/pod-7");
  EXPECT_EQ(told, "a>b b>- ");
  EXPECT_EQ(store.by_index("node", "node-7").size(), 100U);
  EXPECT_FALSE(store.contains("odd/pod-7"));
}

TEST_P(StoreTest, holds_what_a_list_had_and_newer_writes) {
  store.put(pod(1, "gone"));
  store.put(pod(5, "newer"));
  store.put(pod(3, "newer"));
  store.put_listed(pod(2, "listed"));
  json::Value older = pod(3, "older");
  json::set(older, {"metadata", "resourceVersion"}, "2");
  store.put_listed(older);
  store.keep_listed({"even/pod-2", "odd/pod-3"}, 4);
  std::string kept;
  for (const ObjectPtr& object : store.list())
    kept += std::format("{}={} ", name_of(*object), label(*object, "app"));
  EXPECT_EQ(kept, "pod-2=listed pod-3=newer pod-5=newer ");
}

TEST(BriefStore, gives_back_the_metadata_and_nothing_else) {
  Store store;
  store.keep_briefly();
  // One key begins as another does, and one has a zero and a quote in it.
  for (const std::string_view metadata :
       {R"({"name":"a","uid":"1","resourceVersion":"5"})",
        R"({"name":"a\u0000\"","uid":"2","resourceVersion":"6"})",
        R"({"name":"ab","namespace":"n","uid":"3","resourceVersion":"7","finalizers":["x"]})",
        R"({"name":"a","namespace":"n","uid":"4","resourceVersion":"8"})"}) {
    const json::Value expected = *json::parse(std::format(R"({{"metadata":{}}})", metadata));
    json::Value whole = expected;
    json::set(whole, {"spec", "much"}, true);
    EXPECT_FALSE(store.contains(key_of(whole)));
    store.put(whole);
    const ObjectPtr kept = store.get(key_of(whole));
    ASSERT_TRUE(kept && json::equal(*kept, expected)) << metadata;
  }
  store.remove("a");
  EXPECT_FALSE(store.contains("a"));
  EXPECT_EQ(store.size(), 3U);
  EXPECT_EQ(store.list().size(), 3U);
  EXPECT_EQ(store.list_namespace("n").size(), 2U);
}

TEST(BriefStore, tells_changes_and_follows_lists) {
  Store store;
  store.keep_briefly();
  store.put(pod(1, "a"));
  std::string told;
  store.add_handler([&](const Change& change) {
    const auto app = [](const ObjectPtr& object) { return object ? label(*object, "app") : "-"; };
    told += std::format("{}>{} ", app(change.before), app(change.now));
  });
  store.put(pod(1, "b"));
  store.put(pod(5, "newer"));
  store.put_listed(pod(3, "listed"));
  store.keep_listed({"odd/pod-3"}, 4);
  EXPECT_EQ(told, "->a a>b ->newer ->listed b>- ");
  EXPECT_EQ(store.size(), 2U);
  EXPECT_EQ(store.list_namespace("odd", *LabelSelector::parse("app=newer")).size(), 1U);
}

TEST(StoreTexts, are_those_of_the_server_and_pruned_when_opened) {
  Store store(10, prune_metadata);
  json::Value whole = pod(1, "web");
  json::set(whole, {"metadata", "managedFields"}, json::Value(json::Array{"much"}));
  json::Value pruned = whole;
  prune_metadata(pruned);
  const SharedBytes text = share(json::serialize(whole));
  store.put(pruned, text);
  EXPECT_EQ(text.use_count(), 2);
  store.close_unused();
  const ObjectPtr opened = store.get("odd/pod-1");
  EXPECT_TRUE(json::equal(*opened, pruned));
  store.close_unused();
  EXPECT_EQ(store.get("odd/pod-1"), opened) << "it stays open while it is used";
  store.close_unused();
  store.close_unused();
  EXPECT_NE(store.get("odd/pod-1"), opened);
  store.put(pod(1, "db"));  // of its own
  EXPECT_EQ(text.use_count(), 1);
  store.share("odd/pod-1", text);
  EXPECT_EQ(text.use_count(), 2);
  store.remove("odd/pod-1");
  EXPECT_EQ(text.use_count(), 1);
}

TEST_F(InformerTest, shares_what_the_server_keeps) {
  std::map<std::string, SharedBytes> texts;
  Client near(api, loop,
              {.may_write = {}, .texts = [&](const Resource& resource, const json::Value& object) {
                 return resource.plural == "configmaps" ? texts[key_of(object)] : nullptr;
               }});
  Informer sharing(near, world.entropy, Logger(world.log, "informer"), resources::config_maps, {});
  const auto put = [&](std::string_view name) {
    const json::Value object = api.put("configmaps", map(name));
    texts[key_of(object)] = share(json::serialize(object));
  };
  put("listed");
  Scope running(loop);
  running.spawn(sharing.run());
  ASSERT_TRUE(loop.run_until([&] { return sharing.has_synced(); }, 5s));
  put("watched");
  loop.run_for(1s);
  const json::Value made = api.put("configmaps", map("written"));
  sharing.observe_written(made);  // before the server has its text
  texts["default/written"] = share(json::serialize(made));
  loop.run_for(1s);
  for (const auto& [key, text] : texts) EXPECT_EQ(text.use_count(), 2) << key;
  running.cancel();
  loop.run_for(1s);
}

}  // namespace
}  // namespace tripod::kube
