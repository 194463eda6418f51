#include "firmware/health/survival.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/firmware/health/examples.h"

namespace tripod::health {
namespace {

/// Three members and a worker, without claims.
struct Scene {
  Scene() {
    boards.reserve(8);
    for (const char* name : {"board-1", "board-2", "board-3"})
      etcd().members.push_back({.name = name, .connected = true});
    local = std::exchange(server().claims->claims, {}).at(0);
  }
  protocol::MemberReport& etcd() { return *boards[0].status.etcd; }
  protocol::ServerReport& server() { return *boards[0].status.server; }
  void stop(std::size_t number) { boards[number - 1].status = {}; }
  void make_witness(std::size_t number) { boards[number - 1].role = protocol::BoardRole::witness; }
  void add_local_claim() { server().claims->claims.push_back(local); }
  void add_member(bool is_learner = false) {
    boards.push_back({.name = std::format("board-{}", boards.size() + 1),
                      .status = {.state = protocol::ServerState::ready}});
    etcd().members.push_back(
        {.name = boards.back().name, .learner = is_learner, .connected = true});
  }
  void add_healthy_volume() {
    set_volume(facts, "Healthy");
    etcd().volumes.at(0).at("copies").at(1).as_object()["current"] = true;
  }

  ClusterFacts facts = healthy_cluster();
  std::vector<BoardFacts>& boards = facts.boards;
  protocol::Claim local;
};

TEST(Survival, is_never_too_hopeful) {
  using enum Survival::Level;
  // clang-format off
  const std::tuple<Survival::Level, const char*, void (*)(Scene&)> rows[] = {
    {good, "any one board", [](Scene&) {}},
    {good, "any one board", [](Scene& s) { s.stop(4); }},
    {good, "any one board", [](Scene& s) { s.make_witness(3); }},
    {good, "any one board", [](Scene& s) { s.add_healthy_volume(); }},
    {good, "any one board", [](Scene& s) { s.add_member(); s.add_member(); s.stop(2); }},
    {warning, "nfs would", [](Scene& s) { s.server().claims->claims.push_back({"shop/nfs"}); }},
    {warning, "2 of its 3", [](Scene& s) { s.stop(3); }},
    {warning, "2 of its 3", [](Scene& s) { s.etcd().members[2].connected = false; }},
    {warning, "2 of its 3", [](Scene& s) { s.add_member(true); s.stop(3); }},
    {warning, "2 of its 3",
     [](Scene& s) { s.boards[2].status.state = protocol::ServerState::not_ready; }},
    {warning, "3 of its 4", [](Scene& s) { s.add_member(); s.stop(3); }},
    {warning, "needs a third", [](Scene& s) { s.etcd().members[2].learner = true; }},
    {warning, "no other board votes", [](Scene& s) { s.etcd().members.resize(1); }},
    {warning, "if board-1 failed", [](Scene& s) { s.make_witness(2); s.make_witness(3); }},
    {warning, "has no virtual IP", [](Scene& s) { s.etcd().virtual_ip.clear(); }},
    {warning, "no board holds", [](Scene& s) { s.server().holds_virtual_ip = false; }},
    {warning, "leader does not answer", [](Scene& s) { s.stop(1); }},
    {warning, "wiki/data are only on board-4", [](Scene& s) { s.add_local_claim(); }},
    {warning, "shop/db are only on board-1", [](Scene& s) { set_volume(s.facts, "Degraded"); }},
    {warning, "shop/db are only on board-1",
     [](Scene& s) { s.add_member(); s.add_member(); s.add_healthy_volume(); s.stop(2); }},
    {warning, "shop/db and wiki/data",
     [](Scene& s) { set_volume(s.facts, "Degraded"); s.add_local_claim(); }},
    {warning, "not known", [](Scene& s) { s.server().claims.reset(); }},
    {warning, "not known", [](Scene& s) { s.etcd().volumes = "unknown"; }},
    {error, "no leader", [](Scene& s) { s.facts.has_quorum = false; }},
    {error, "too few", [](Scene& s) { s.stop(2); s.stop(3); }},
    {error, "serves the API", [](Scene& s) { s.make_witness(1); s.make_witness(2); s.stop(3); }},
    {error, "takes no changes", [](Scene& s) { s.etcd().alarms = 1; }},
    {error, "wiki/data are not", [](Scene& s) { s.add_local_claim(); s.stop(4); }},
    {error, "wiki/data are not",
     [](Scene& s) { s.add_local_claim(); s.boards[3].folders.directories[0].folders.clear(); }},
    {error, "shop/db are not", [](Scene& s) { set_volume(s.facts, "Damaged"); }},
    {error, "shop/db are not", [](Scene& s) { set_volume(s.facts, "Lost"); }}};
  // clang-format on
  for (int row = 0; const auto& [level, words, arrange] : rows) {
    SCOPED_TRACE(++row);
    Scene scene;
    arrange(scene);
    const Survival found = assess_survival(scene.facts);
    EXPECT_EQ(found.level, level);
    EXPECT_THAT(found.sentence, testing::HasSubstr(words));
  }
}

}  // namespace
}  // namespace tripod::health
