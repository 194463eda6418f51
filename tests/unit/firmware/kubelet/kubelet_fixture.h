#pragma once
// Test fixtures: a whole kubelet in virtual time, with an API server in memory and simulated
// containers.

#include <gtest/gtest.h>

#include "firmware/kubelet/images/manifest.h"
#include "firmware/kubelet/kubelet.h"
#include "platform/sim/board.h"
#include "platform/sim/containers.h"
#include "platform/sim/file_trees.h"
#include "tests/unit/firmware/support/memory_api.h"
#include "tests/unit/firmware/support/test_world.h"
#include "tests/unit/platform/support/tar_archive.h"

namespace tripod::kubelet {

using namespace std::chrono_literals;

class MemoryFile final : public os::FileReader {
 public:
  explicit MemoryFile(Bytes content) : content_(std::move(content)) {}
  std::uint64_t size_bytes() const override { return content_.size(); }
  Result<Bytes> read(std::size_t bytes_max) override {
    Bytes piece = content_.substr(at_, bytes_max);
    at_ += piece.size();
    return piece;
  }

 private:
  Bytes content_;
  std::size_t at_ = 0;
};

/// An image with one empty folder, as `docker save` writes it.
inline Bytes image_archive() {
  const Bytes layer = test::TarArchive().folder("etc/").bytes();
  test::TarArchive archive;
  archive.file("layer.tar", layer);
  archive.file("config.json",
               json::serialize(json::Object{
                   {"architecture", own_platforms().front().architecture},
                   {"os", "linux"},
                   {"config", json::Object{{"Entrypoint", json::Array{"/server"}}}},
                   {"rootfs", json::Object{{"type", "layers"},
                                           {"diff_ids", json::Array{digest_of(layer)}}}}}));
  archive.file("manifest.json",
               R"([{"Config":"config.json","RepoTags":["web"],"Layers":["layer.tar"]}])");
  return archive.bytes();
}

/// Gives each pod the next address. `attached` is the machine's, and outlives the server.
class CountingNetwork final : public network::PodNetwork {
 public:
  explicit CountingNetwork(std::set<std::string>& attached) : attached_(attached) {}
  Task<Result<std::vector<std::string>>> attach(kube::ObjectPtr pod, std::string) override {
    attached_.emplace(kube::uid_of(*pod));
    co_return std::vector{std::format("10.244.1.{}", 1 + attached_.size())};
  }
  Task<Result<>> detach(std::string uid, std::string) override {
    attached_.erase(uid);
    co_return Result<>();
  }
  void update(const kube::ObjectPtr&) override {}
  void restore(kube::ObjectPtr, const std::vector<std::string>&) override {}
  Task<Result<std::vector<std::string>>> name_servers() override {
    co_return std::vector<std::string>{"10.244.0.1"};
  }
  void resume() override {}

 private:
  std::set<std::string>& attached_;
};

/// Every name has an address, and every address takes connections for NFS.
class NfsNetwork final : public os::Network {
 public:
  explicit NfsNetwork(os::Clock& clock) : clock_(clock) {}
  Result<std::unique_ptr<os::Listener>> listen(const os::Address&, Accept) override {
    return fail(ErrorCode::unsupported, "nobody listens in this test");
  }
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override {
    ++attempts;
    return clock_.call_at(
        clock_.now(), [nfs = listens && address.port == 2049, done = std::move(done)]() mutable {
          if (nfs) return done(std::unique_ptr<os::Stream>());
          done(fail(ErrorCode::refused, "only NFS is served"));
        });
  }
  std::unique_ptr<os::Operation> resolve(const std::string&, Resolved done) override {
    return clock_.call_at(clock_.now(), [done = std::move(done)]() mutable {
      done(std::vector<std::string>{"192.168.1.5"});
    });
  }

  bool listens = true;
  int attempts = 0;

 private:
  os::Clock& clock_;
};

struct KubeletTest : testing::Test {
  /// One server on the machine, until it is stopped or killed.
  struct Life {
    explicit Life(KubeletTest& test)
        : containers(test.machine, test.loop, test.loop),
          ground(test.machine, containers),
          volume_helper(test.machine, ground, test.loop),
          network(test.attached),
          images(test.world, test.trees, test.lane, {.folder = "/data/images"}),
          kubelet(test.api, test.world, {containers, ground, volume_helper, test.lane, network},
                  images,
                  {.node_name = "board",
                   .node_ips = {"192.168.1.11"},
                   .folder = "/data/kubelet",
                   .run_folder = "/run/x",
                   .pod_manifest_path = "/manifests",
                   .version = "v1"}),
          scope(test.loop) {}
    sim::SimContainers containers;
    sim::SimPodGround ground;
    sim::SimVolumeHelper volume_helper;
    CountingNetwork network;
    Images images;
    Kubelet kubelet;
    Scope scope;
  };

  void SetUp() override {
    begin();
    finish(import(&life->images));
    api.put("nodes", json::parse(R"({"metadata":{"name":"board"},
                                     "spec":{"podCIDR":"10.244.1.0/24"}})")
                         .value());
  }
  void TearDown() override { end(); }

  static Task<void> import(Images* images) {
    auto names = co_await images->import("x", [](const std::string&) {
      return Result<std::unique_ptr<os::FileReader>>(std::make_unique<MemoryFile>(image_archive()));
    });
    EXPECT_TRUE(names) << names.error().message;
  }

  static Task<void> start(Images* images) { EXPECT_TRUE(co_await images->start()); }
  void finish(Task<void> task) {
    Scope scope(loop);
    scope.spawn(std::move(task));
    ASSERT_TRUE(loop.run_until([&] { return scope.idle(); }, 60s));
  }

  void begin() {
    life = std::make_unique<Life>(*this);
    finish(start(&life->images));
    life->scope.spawn(life->kubelet.run());
  }
  void end() {
    if (!life) return;
    life->scope.cancel();
    EXPECT_TRUE(loop.run_until([&] { return life->scope.idle(); }, 60s));
    life.reset();
  }
  void kill_and_begin() {
    life->containers.kill();
    end();
    begin();
  }

  /// What was in memory is gone.
  void cut_power(const std::function<void()>& meanwhile = [] {}) {
    life->containers.kill();
    end();
    machine.containers.clear();
    machine.places.clear();
    machine.mounts.clear();
    attached.clear();
    machine.groups.clear();
    std::erase_if(machine.files, [](const auto& file) { return file.first.starts_with("/run/"); });
    meanwhile();
    begin();
  }

  void pod(std::string_view name, std::string_view spec = "{}") {
    json::Value object = json::parse(std::format(
                                         R"({{"metadata":{{"name":"{}","namespace":"default"}},
        "spec":{{"nodeName":"board","restartPolicy":"Always","terminationGracePeriodSeconds":5,
                 "containers":[{{"name":"c","image":"web"}}]}}}})",
                                         name))
                             .value();
    json::merge_over(*json::find(object, "spec"), json::parse(spec).value());
    api.put("pods", std::move(object));
  }
  void remove(const std::string& key, int grace_s = 5) {
    api.modify("pods", key, [&](json::Value& object) {
      json::set(object, {"metadata", "deletionTimestamp"},
                json::Value(to_rfc3339(loop.wall_now())));
      json::set(object, {"metadata", "deletionGracePeriodSeconds"}, json::Value(grace_s));
    });
  }
  std::string phase(std::string_view name) {
    const json::Value* found = api.find("pods", std::format("default/{}", name));
    return found == nullptr ? "gone" : std::string(json::get_string(*found, "status", "phase"));
  }
  bool becomes(std::string_view name, std::string_view wanted, Duration limit = 60s) {
    return loop.run_until([&] { return phase(name) == wanted; }, limit);
  }
  /// What is left of pods, when there should be nothing.
  std::vector<std::string> traces() const {
    std::vector<std::string> left(machine.places.begin(), machine.places.end());
    left.insert(left.end(), attached.begin(), attached.end());
    std::ranges::copy_if(machine.groups, std::back_inserter(left),
                         [](const std::string& group) { return group.contains("/pod"); });
    for (const auto& [path, content] : machine.files) {
      const bool own = path.starts_with("/run/x/pods/") || path.starts_with("/run/x/containers/") ||
                       path.starts_with("/data/kubelet/pods/");
      if (own && std::ranges::count(path, '/') > 4) left.push_back(path);
    }
    return left;
  }

  test::VirtualLoop loop;
  test::TestWorld plain{loop, "board"};
  sim::Random random{1};
  sim::Disk disk{"kubelet_test", random};
  sim::SimStorage storage{disk};
  sim::SimFileTrees trees;
  test::InlineLane lane{loop};
  NfsNetwork nfs_network{loop};
  os::World world{loop,       loop,       nfs_network,   storage,     plain.lane,
                  plain.lane, plain.lane, plain.entropy, plain.board, plain.log};
  test::MemoryApi api{loop, loop};
  sim::PodMachine machine{loop};
  std::set<std::string> attached;
  std::unique_ptr<Life> life;
};

/// Pods with volumes on the NFS server "nas", which takes connections even while it is silent.
struct SilentServer : KubeletTest {
  void TearDown() override {
    KubeletTest::TearDown();
    EXPECT_EQ(machine.blocking_calls, std::vector<std::string>()) << "the lane would have hung";
  }
  void with_volume(std::string_view name, std::string_view source, std::string_view mount = "") {
    pod(name, std::format(R"({{"volumes":[{{"name":"v",{}}}],"containers":[{{"name":"c",
        "image":"web","volumeMounts":[{{"name":"v","mountPath":"/v"{}}}]}}]}})",
                          source, mount));
  }
  void expect_others_come_and_go() {
    with_volume("other", R"("nfs":{"server":"second-nas","path":"/x"})");
    EXPECT_TRUE(becomes("other", "Running", 5s));
    remove("default/other");
    EXPECT_TRUE(becomes("other", "gone", 5s));
  }
  void expect_quick_stop() {
    life->scope.cancel();
    EXPECT_TRUE(loop.run_until([&] { return life->scope.idle(); }, 3s));
    end();
  }
  bool has_event(std::string_view text) {
    return std::ranges::any_of(api.list("events"), [&](const json::Value& event) {
      return json::get_string(event, "message").contains(text);
    });
  }

  static constexpr std::string_view share = R"("nfs":{"server":"nas","path":"/films"})";
  static constexpr std::string_view part = R"(,"subPath":"a")";
};

}  // namespace tripod::kubelet
