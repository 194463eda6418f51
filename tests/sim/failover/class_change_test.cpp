// A claim changes from local-path to replicated, with a fault after each write to the API or to the
// volume's record. The agents and the volume controller's decisions are the product's.

#include "firmware/kube/volumes/class_change.h"

#include <gtest/gtest.h>

#include <format>

#include "firmware/controllers/storage/binding.h"
#include "firmware/controllers/storage/protection.h"
#include "platform/base/text.h"
#include "tests/sim/child_process.h"
#include "tests/sim/failover/cluster.h"

namespace tripod::storage::sim {
namespace {

using namespace std::chrono_literals;
namespace class_change = kube::class_change;

constexpr std::string_view claims = "persistentvolumeclaims";
constexpr std::string_view volumes = "persistentvolumes";

/// The claim shop/db has its folder on `a`. Its pod bypasses the scheduler, and always writes.
class ChangeLab {
 public:
  ChangeLab() {
    cluster.place_pod(nullptr);
    api.modify(claims, "default/data",
               [](json::Value& other) { json::erase(other, {"metadata", "annotations"}); });
    api.put(claims, *json::parse(R"({"metadata":{"namespace":"shop","name":"db"},
        "spec":{"volumeName":"old","resources":{"requests":{"storage":"1Gi"}}},
        "status":{"phase":"Bound"}})"));
    json::Value old = *json::parse(R"({"metadata":{"name":"old","annotations":{
        "pv.kubernetes.io/provisioned-by":"tripod.dev/local",
        "pv.kubernetes.io/bound-by-controller":"yes"}},
        "spec":{"claimRef":{"namespace":"shop","name":"db"},"local":{"path":"/old"},
        "persistentVolumeReclaimPolicy":"Delete",
        "nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[
        {"key":"kubernetes.io/hostname","operator":"In","values":["a"]}]}]}}}})");
    json::set(old, {"spec", "claimRef", "uid"}, json::Value(kube::uid_of(claim())));
    api.put(volumes, std::move(old));
    tick();
    cluster.run(10s);
    api.observe = [this](std::string_view type, std::string_view, const json::Value&) {
      if (type == claims || type == volumes || type == "pods") on_write();
    };
    cluster.etcd().on_commit = [this, inner = cluster.etcd().on_commit] {
      if (cluster.record().claim.empty()) copied_writes_ = folder_writes_;
      inner();
      on_write();
    };
  }

  const json::Value& claim() const { return *api.find(claims, "shop/db"); }
  std::string_view failure() const {
    return kube::annotation(claim(), class_change::failure_annotation);
  }
  void begin() {
    a.server->request("POST", "/replicate", R"({"claim":"shop/db","sizeBytes":16777216})",
                      [this](const Result<Routes::Reply>& reply) { accepted += reply ? 1 : 0; });
  }
  /// Whether it is as before the change, or as after it, with nothing in between.
  bool is_settled() const {
    if (!kube::annotation(claim(), class_change::target_annotation).empty()) return false;
    const json::Value* copy = api.find(volumes, volume_name);
    if (!is_committed)
      return cluster.folder_in_use && copy == nullptr && cluster.record().claim.empty();
    return class_change::is_replaced(*api.find(volumes, "old")) && cluster.state() == "Healthy" &&
           kube::annotation(*copy, class_change::source_annotation).empty();
  }
  void settle() {
    cluster.run(3s);
    EXPECT_TRUE(cluster.run_until([&] { return is_settled(); }, 600s))
        << json::serialize(claim()) << encode(cluster.record());
  }

  Cluster& cluster = *new Cluster(1, {});
  test::MemoryApi& api = cluster.api();
  Board& a = cluster.board(0);
  std::function<void()> after_write = [] {};
  int writes = 0;
  int accepted = 0;
  bool is_committed = false;
  bool pod_ignores_signals = false;

 private:
  void on_write() {
    if (!is_committed && class_change::bound_volume(claim()) == volume_name) {
      is_committed = true;
      EXPECT_EQ(cluster.record().phase, Phase::ready);
      EXPECT_GT(cluster.record().primary.synced_session, 0);
    }
    const json::Value* old = api.find(volumes, "old");
    ASSERT_NE(old, nullptr);
    if (json::get_string(*old, "spec", "claimRef", "uid") != kube::uid_of(claim())) {
      EXPECT_TRUE(is_committed && class_change::is_replaced(*old));
      EXPECT_EQ(json::get_string(*old, "spec", "persistentVolumeReclaimPolicy"), "Retain");
    }
    if (is_committed) {
      EXPECT_EQ(copied_writes_, folder_writes_) << "the copy is stale";
      EXPECT_EQ(cluster.record().phase, Phase::ready);
      EXPECT_NE(api.find(volumes, volume_name), nullptr);
    }
    ++writes;
    after_write();
  }

  void tick() {
    if (!a.powered) cluster.folder_in_use = false;
    if (cluster.folder_in_use && a.runs()) ++folder_writes_;
    if (cluster.has_quorum(a) || cluster.has_quorum(cluster.board(1))) step_controllers();
    if (cluster.has_quorum(a)) step_kubelet();
    cluster.simulation().at(cluster.simulation().now() + 250ms, [this] { tick(); });
  }

  void step_controllers() {
    const auto apply = [&](std::string_view type, const controllers::Decision& decision) {
      for (const controllers::Write& write : decision.writes)
        api.modify(type, kube::key_of(write.body),
                   [&](json::Value& object) { object = write.body; });
    };
    apply(claims,
          controllers::expire_hold(claim(), cluster.board(2).hardware.world().clock.wall_now()));
    for (const json::Value& volume : api.list(volumes))
      apply(volumes, controllers::settle_volume({std::make_shared<json::Value>(volume),
                                                 std::make_shared<json::Value>(claim())}));
    if (api.find("pods", "shop/db-0") != nullptr) return;
    api.put("pods", *json::parse(R"({"metadata":{"namespace":"shop","name":"db-0",
        "ownerReferences":[{"kind":"StatefulSet","controller":true}]},
        "spec":{"nodeName":"a","volumes":[{"persistentVolumeClaim":{"claimName":"db"}}]}})"));
  }

  void step_kubelet() {
    if (kube::is_deleting(*api.find("pods", "shop/db-0"))) {
      cluster.folder_in_use = pod_ignores_signals;
      api.remove("pods", "shop/db-0");
    } else if (!is_committed && class_change::pending_volume(claim()).empty()) {
      cluster.folder_in_use = true;
    }
  }

  int folder_writes_ = 0;
  int copied_writes_ = 0;  // when the copy began
};

/// Returns the number of writes.
int play_change(const std::function<void(ChangeLab&)>& scenario) {
  const Result<std::string> verdict = test::run_in_child([&] {
    ChangeLab lab;
    scenario(lab);
    return testing::Test::HasFailure() ? "failed" : std::to_string(lab.writes);
  });
  const auto writes = to_number<int>(verdict.value_or("aborted"));
  EXPECT_TRUE(writes);
  return writes.value_or(0);
}

void change_plainly(ChangeLab& lab) {
  lab.begin();
  lab.settle();
  EXPECT_TRUE(lab.is_committed) << lab.failure();
  EXPECT_EQ(lab.failure(), "");
  EXPECT_EQ(lab.cluster.record().size_bytes, first_size_bytes);
}

/// The longer outage outlasts the hold.
void interrupt_each_write(void (*fault)(ChangeLab&)) {
  const int writes = play_change(change_plainly);
  ASSERT_GT(writes, 15);
  for (int write = 1; write <= writes && !testing::Test::HasFailure(); ++write) {
    for (const Duration outage : {Duration(3s), Duration(150s)}) {
      SCOPED_TRACE(std::format("after write {}, for {}", write, outage));
      play_change([&](ChangeLab& lab) {
        auto& simulation = lab.cluster.simulation();
        lab.after_write = [&] {
          if (lab.writes == write) simulation.at(simulation.now(), [&] { fault(lab); });
        };
        lab.begin();
        ASSERT_TRUE(lab.cluster.run_until([&] { return lab.writes >= write; }, 60s));
        lab.cluster.run(outage);
        lab.cluster.heal();
        lab.settle();
        if (lab.is_committed) return;
        EXPECT_NE(lab.failure(), "");
        lab.cluster.run(15s);
        change_plainly(lab);
      });
    }
  }
}

TEST(ClassChange, survives_the_death_of_its_server_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) { lab.cluster.kill_server(lab.a); });
}

TEST(ClassChange, survives_a_power_cut_of_its_board_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) { lab.cluster.cut_power(lab.a); });
}

TEST(ClassChange, survives_a_power_cut_of_the_second_board_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) { lab.cluster.cut_power(lab.cluster.board(1)); });
}

TEST(ClassChange, survives_a_power_cut_of_all_boards_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) {
    for (Board* board : lab.cluster.boards()) lab.cluster.cut_power(*board);
  });
}

TEST(ClassChange, survives_a_board_that_stands_still_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) { lab.cluster.set_frozen(lab.a, true); });
}

TEST(ClassChange, survives_a_partition_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) { lab.a.reaches.fill(false); });
}

TEST(ClassChange, survives_the_loss_of_its_hold_after_each_write) {
  interrupt_each_write([](ChangeLab& lab) {
    lab.api.modify(claims, "shop/db", [](json::Value& claim) {
      json::erase(claim, {"metadata", "annotations", kube::held_until_annotation});
    });
  });
}

TEST(ClassChange, finishes_although_answers_are_lost) {
  play_change([](ChangeLab& lab) {
    std::set<std::string> seen;
    lab.api.lose_answer = [&](const http::RequestHead& head) {
      return lab.accepted > 0 && head.method != "GET" &&
             seen.insert(head.method + head.path).second;
    };
    change_plainly(lab);
  });
}

TEST(ClassChange, accepts_one_of_two_requests) {
  play_change([](ChangeLab& lab) {
    lab.begin();
    change_plainly(lab);
    EXPECT_EQ(lab.accepted, 1);
  });
}

TEST(ClassChange, copies_nothing_while_a_deleted_pod_still_runs) {
  play_change([](ChangeLab& lab) {
    lab.pod_ignores_signals = true;
    lab.begin();
    lab.settle();
    EXPECT_EQ(lab.failure(), "a pod still uses its folder");
  });
}

TEST(ClassChange, is_undone_if_the_api_refuses_a_write) {
  play_change([](ChangeLab& lab) {
    lab.api.intercept = [](const http::RequestHead& head) {
      return head.method == "POST" && head.path.contains(volumes) ? 403 : 0;
    };
    lab.begin();
    lab.settle();
    EXPECT_EQ(lab.failure(), lab.api.refusal);
  });
}

TEST(ClassChange, keeps_a_copy_that_a_restored_etcd_takes_for_unused) {
  play_change([](ChangeLab& lab) {
    lab.begin();
    ASSERT_TRUE(
        lab.cluster.run_until([&] { return lab.api.find(volumes, volume_name) != nullptr; }, 60s));
    for (Board* board : lab.cluster.boards()) lab.cluster.cut_power(*board);
    ++lab.cluster.etcd().history;
    lab.cluster.heal();
    lab.cluster.run(200s);
    EXPECT_FALSE(lab.is_committed);
    EXPECT_EQ(lab.cluster.state(), "Healthy");
    EXPECT_TRUE(class_change::is_replaced(*lab.api.find(volumes, volume_name)));
  });
}

}  // namespace
}  // namespace tripod::storage::sim
