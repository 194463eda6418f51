// How the caches of a server share one watch on etcd and one memory of the past.

#include "firmware/apiserver/watch_cache/recent_events.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

using apiserver::CacheEvent;
using apiserver::EventRef;
using apiserver::EventType;
using apiserver::RecentEvents;

constexpr const char* config_maps = "/api/v1/namespaces/default/configmaps";

std::string config_map(std::string_view name) {
  return std::format(R"({{"metadata":{{"name":"{}"}}}})", name);
}

EventRef event_at(etcd::Revision revision) {
  auto object = std::make_shared<apiserver::StoredObject>();
  object->revision = revision;
  return std::make_shared<CacheEvent>(EventType::added, std::move(object), nullptr);
}

TEST(RecentEvents, only_its_own_events_take_the_past_from_a_kind) {
  RecentEvents recent({.events_max = 3, .bytes_max = 1 << 20, .age_max = std::chrono::minutes(5)});
  RecentEvents::Owner quiet, busy;
  recent.push(quiet, event_at(10), MonotonicTime{});
  for (etcd::Revision revision = 11; revision < 20; ++revision)
    recent.push(busy, event_at(revision), MonotonicTime{});
  EXPECT_EQ(quiet.complete_after, 10);
  EXPECT_EQ(busy.complete_after, 16);
  std::vector<etcd::Revision> seen;
  recent.after(busy, 17, [&](const EventRef& event) { seen.push_back(event->object->revision); });
  EXPECT_EQ(seen, (std::vector<etcd::Revision>{18, 19}));
  recent.push(quiet, event_at(20), MonotonicTime{} + std::chrono::minutes(6));
  EXPECT_EQ(busy.complete_after, 19) << "too old";
  recent.forget(quiet);
  recent.forget(busy);
}

TEST(CacheEvent, what_one_watcher_had_written_is_there_for_the_next) {
  const EventRef event = event_at(1);
  const CacheEvent::Form form{nullptr, 7};
  SharedBytes bytes = share("text");
  event->keep(form, bytes);
  EXPECT_EQ(event->find(form), bytes);
  EXPECT_EQ(event->find({nullptr, 8}), nullptr);
  bytes.reset();
  EXPECT_EQ(event->find(form), nullptr) << "nobody holds it";
}

TEST(at_revision, changes_only_the_version_in_the_metadata_of_the_object_itself) {
  const auto text = [](int revision) {
    return std::format(R"({{"spec":{{"metadata":{{"resourceVersion":"9"}}}},"metadata":)"
                       R"({{"labels":{{"resourceVersion":"9"}},"resourceVersion":"{}"}}}})",
                       revision);
  };
  const auto moved = apiserver::at_revision({.revision = 9, .json = CompressibleText(text(9))}, 10);
  EXPECT_EQ(moved->revision, 10);
  EXPECT_EQ(*moved->json.read(), text(10));
}

TEST(CacheEvent, counts_a_large_state_that_a_small_one_has_replaced) {
  auto large = std::make_shared<apiserver::StoredObject>();
  large->json = CompressibleText(Bytes(1'000'000, ' '));
  const CacheEvent event(EventType::modified, std::make_shared<apiserver::StoredObject>(), large);
  EXPECT_GE(event.cost_bytes(), 1'000'000U);
}

TEST_F(ApiServerTest, selectors_find_objects_with_too_many_labels_for_the_index) {
  const auto with_labels = [](std::string_view name, int count) {
    std::string labels = R"("app":"x")";
    for (int i = 1; i < count; ++i) labels += std::format(R"(,"l{}":"v")", i);
    return std::format(R"({{"metadata":{{"name":"{}","labels":{{{}}}}}}})", name, labels);
  };
  const auto selected = [this](std::string_view selector) {
    const auto list = get(std::format("{}?labelSelector={}", config_maps, selector));
    std::string names;
    for (const json::Value& item : *json::get_array(list.body, "items"))
      names += json::get_string(item, "metadata", "name");
    return names;
  };
  post(config_maps, with_labels("a", 64));
  post(config_maps, with_labels("b", 65));
  post(config_maps, with_labels("c", 1));
  EXPECT_EQ(selected("app%3Dx"), "abc");
  EXPECT_EQ(selected("l64%3Dv"), "b");
  patch(std::string(config_maps) + "/b", "merge-patch", R"({"metadata":{"labels":{"l1":null}}})");
  EXPECT_EQ(selected("l64%3Dv"), "b");
  patch(std::string(config_maps) + "/a", "merge-patch", with_labels("a", 100));
  EXPECT_EQ(selected("l64%3Dv"), "ab");
  remove(std::string(config_maps) + "/a");
  EXPECT_EQ(selected("app%3Dx"), "bc");
}

TEST_F(ApiServerTest, one_watch_feeds_all_caches) {
  get(config_maps);
  get("/api/v1/nodes");
  get("/apis/apps/v1/deployments");
  EXPECT_EQ(etcd_.watch_count(), 1U);
}

TEST_F(ApiServerTest, a_cache_that_begins_late_misses_nothing) {
  // The first to ask for this kind comes from another server, with the revision it saw there.
  const std::string seen(post(config_maps, config_map("a")).version());
  post(config_maps, config_map("b"));
  remove(std::string(config_maps) + "/a");
  etcd_.hold_watches(true);  // the feed lags behind what is listed
  const Watching& resumed = watch(std::format("{}?watch=1&resourceVersion={}", config_maps, seen));
  post(config_maps, config_map("c"));
  settle();
  etcd_.hold_watches(false);
  post(config_maps, config_map("d"));
  settle();
  EXPECT_EQ(resumed.types(), (std::vector<std::string>{"ADDED", "DELETED", "ADDED", "ADDED"}));
  const Answer listed = get(config_maps);
  EXPECT_EQ(json::get_array(listed.body, "items")->size(), 3U);
  EXPECT_EQ(etcd_.watch_count(), 1U);
}

TEST_F(ApiServerTest, a_cache_that_begins_late_knows_the_last_seconds) {
  const std::string first(post(config_maps, config_map("a")).version());
  post(config_maps, config_map("b"));
  const Watching& all = watch(std::string(config_maps) + "?watch=1&resourceVersion=0");
  EXPECT_EQ(all.types().size(), 2U);
  const Watching& resumed = watch(std::format("{}?watch=1&resourceVersion={}", config_maps, first));
  EXPECT_EQ(resumed.types(), std::vector<std::string>{"ADDED"});
}

TEST_F(ApiServerTest, a_watch_may_be_ahead_of_its_server) {
  get(config_maps);
  etcd_.hold_watches(true);  // another server was faster
  const std::string seen(post(config_maps, config_map("a")).version());
  const Watching& ahead = watch(std::format("{}?watch=1&resourceVersion={}", config_maps, seen));
  loop_.run_for(std::chrono::seconds(10));
  EXPECT_FALSE(ahead.ended);
  etcd_.hold_watches(false);
  post(config_maps, config_map("b"));
  settle();
  ASSERT_EQ(ahead.events.size(), 1U);
  EXPECT_EQ(json::get_string(ahead.events.front(), "object", "metadata", "name"), "b");
}

TEST_F(ApiServerTest, caches_begin_again_after_a_gap) {
  post(config_maps, config_map("a"));
  const Watching& before = watch(std::string(config_maps) + "?watch=1");
  etcd_.hold_watches(true);
  post(config_maps, config_map("b"));
  etcd_.cancel_watches(etcd_.revision());
  etcd_.hold_watches(false);
  loop_.run_for(std::chrono::seconds(1));
  EXPECT_TRUE(before.ended);
  EXPECT_EQ(json::get_array(get(config_maps).body, "items")->size(), 2U);
  const Watching& after = watch(std::string(config_maps) + "?watch=1");
  post(config_maps, config_map("c"));
  settle();
  EXPECT_EQ(after.types().size(), 3U);
}

}  // namespace
}  // namespace tripod::test
