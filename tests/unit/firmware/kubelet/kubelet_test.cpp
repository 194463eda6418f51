// Whole nodes in virtual time: an API server in memory, containers that are none, and servers that
// are killed at any moment.

#include "firmware/kubelet/kubelet.h"

#include <gtest/gtest.h>

#include "firmware/kubelet/images/manifest.h"
#include "platform/sim/board.h"
#include "platform/sim/containers.h"
#include "platform/sim/file_trees.h"
#include "tests/unit/firmware/support/memory_api.h"
#include "tests/unit/firmware/support/test_world.h"
#include "tests/unit/platform/support/tar_archive.h"

namespace tripod::kubelet {
namespace {

using namespace std::chrono_literals;

class MemoryFile final : public os::FileReader {
 public:
  explicit MemoryFile(Bytes content) : content_(std::move(content)) {}
  std::uint64_t size_bytes() const override { return content_.size(); }
  Result<Bytes> read(std::size_t bytes_max) override {
    const Bytes piece = content_.substr(at_, bytes_max);
    at_ += piece.size();
    return piece;
  }

 private:
  Bytes content_;
  std::size_t at_ = 0;
};

/// An image with one empty folder, as `docker save` writes it.
Bytes image_archive() {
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
    return clock_.call_at(clock_.now(),
                          [nfs = address.port == 2049, done = std::move(done)]() mutable {
                            if (nfs) return done(std::unique_ptr<os::Stream>());
                            done(fail(ErrorCode::refused, "only NFS is served"));
                          });
  }
  std::unique_ptr<os::Operation> resolve(const std::string&, Resolved done) override {
    return clock_.call_at(clock_.now(), [done = std::move(done)]() mutable {
      done(std::vector<std::string>{"192.168.1.5"});
    });
  }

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

TEST_F(KubeletTest, runs_a_pod_and_takes_it_away) {
  pod("web");
  ASSERT_TRUE(becomes("web", "Running")) << phase("web");
  const json::Value& running = *api.find("pods", "default/web");
  EXPECT_TRUE(kube::is_pod_ready(running));
  EXPECT_TRUE(json::get_string(running, "status", "podIP").starts_with("10.244.1."));
  EXPECT_EQ(machine.running().size(), 1U);
  remove("default/web");
  ASSERT_TRUE(becomes("web", "gone"));
  loop.run_for(1s);
  EXPECT_TRUE(machine.running().empty());
  EXPECT_EQ(traces(), std::vector<std::string>());
}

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

TEST_F(SilentServer, holds_up_only_the_pod_that_mounts_it) {
  machine.silent_servers = {"nas"};
  with_volume("player", share);
  loop.run_for(10s);
  expect_others_come_and_go();
  EXPECT_TRUE(
      loop.run_until([&] { return has_event("nas:/films did not answer within 120 s"); }, 130s));
  EXPECT_NE(phase("player"), "Running");
  loop.run_for(10s);
  expect_quick_stop();
  begin();
  loop.run_for(10s);
  machine.silent_servers = {};
  EXPECT_TRUE(becomes("player", "Running"));
}

TEST_F(SilentServer, lets_a_pod_go_that_waits_for_its_mount) {
  machine.silent_servers = {"nas"};
  with_volume("player", share);
  loop.run_for(10s);
  remove("default/player");
  EXPECT_TRUE(becomes("player", "gone", 5s));
  machine.silent_servers = {};
  loop.run_for(10s);
  EXPECT_TRUE(machine.mounts.empty());
  EXPECT_EQ(traces(), std::vector<std::string>());
}

TEST_F(SilentServer, is_unmounted_without_its_answer) {
  for (const char* name : {"first", "second"}) {
    with_volume(name, share, part);
    ASSERT_TRUE(becomes(name, "Running"));
  }
  ASSERT_EQ(machine.mounts.size(), 4U);
  machine.silent_servers = {"nas"};
  remove("default/first");
  loop.run_for(1s);
  expect_others_come_and_go();
  EXPECT_TRUE(becomes("first", "gone", 30s));
  remove("default/second");
  loop.run_for(1s);
  expect_quick_stop();
  begin();
  EXPECT_TRUE(becomes("second", "gone", 30s));
  loop.run_for(1s);
  EXPECT_TRUE(machine.mounts.empty());
  EXPECT_EQ(traces(), std::vector<std::string>());
}

TEST_F(SilentServer, may_be_behind_a_host_path) {
  machine.mounts["/mnt/nas"] = {.type = "nfs", .source = "nas:/films"};
  machine.silent_servers = {"nas"};
  with_volume("player", R"("hostPath":{"path":"/mnt/nas/new"})", part);
  loop.run_for(10s);
  expect_others_come_and_go();
  EXPECT_NE(phase("player"), "Running");
  machine.silent_servers = {};
  EXPECT_TRUE(becomes("player", "Running"));
}

TEST_F(SilentServer, may_hold_the_runtime_but_not_the_servers_stop) {
  machine.startup = 1h;
  with_volume("player", share);
  ASSERT_TRUE(loop.run_until([&] { return machine.started == 1; }, 10s));
  expect_quick_stop();
  begin();
  EXPECT_TRUE(becomes("player", "Running"));
  EXPECT_EQ(machine.started, 1);
}

/// Pods with volumes of the ConfigMap and the Secret "o", whose key "k" has about 300 kB.
struct FileVolumesTest : SilentServer {
  void SetUp() override {
    SilentServer::SetUp();
    for (const char* type : {"configmaps", "secrets"}) put(type, std::string(400'000, 'A'));
  }
  void put(std::string_view type, const std::string& value) {
    api.put(type, json::Object{{"metadata", json::Object{{"name", "o"}, {"namespace", "default"}}},
                               {"data", json::Object{{"k", value}}}});
  }
  /// Its one container mounts the first of the volumes, each of which has the key `files` times.
  void with_files(std::string_view name, std::string_view kind, int volumes, int files,
                  std::string_view limits = "") {
    json::Value spec = json::parse(std::format(R"({{"containers":[{{"name":"c","image":"web",
        "volumeMounts":[{{"name":"v0","mountPath":"/v"}}],"resources":{{"limits":{{{}}}}}}}]}})",
                                               limits))
                           .value();
    json::Array items;
    for (int i = 0; i < files; ++i)
      items.push_back(json::Object{{"key", "k"}, {"path", std::format("f{}", i)}});
    for (int i = 0; i < volumes; ++i) {
      json::ensure_array(spec, {"volumes"})
          .push_back(json::Object{{"name", std::format("v{}", i)},
                                  {kind, json::Object{{"name", "o"}, {"items", items}}}});
    }
    pod(name, json::serialize(spec));
  }
  /// Of the volumes' files below a folder.
  std::vector<std::string> files_below(std::string_view folder) const {
    std::vector<std::string> paths;
    for (const auto& [path, content] : machine.files)
      if (path.starts_with(folder) && path.contains("/volumes/") && path.contains("/..") &&
          path.ends_with("/f0"))
        paths.push_back(path);
    return paths;
  }
  bool gets_event(std::string_view text) {
    return loop.run_until([&] { return has_event(text); }, 70s);
  }
};

TEST_F(FileVolumesTest, config_maps_are_on_the_disk_read_only_and_count_as_ephemeral_storage) {
  with_files("web", "configMap", 1, 1);
  ASSERT_TRUE(becomes("web", "Running"));
  const std::vector<std::string> written = files_below("/data/");
  EXPECT_EQ(written.size(), 1U);
  EXPECT_TRUE(files_below("/run/").empty());
  EXPECT_TRUE(machine.files[machine.containers.begin()->first + "/config.json"].contains(
      R"(/volumes/v0","options":["rbind","rprivate","ro"])"));
  kill_and_begin();
  loop.run_for(5s);
  EXPECT_EQ(files_below("/data/"), written) << "subPath mounts would lose their files";
  cut_power([&] { machine.files[written.front()].clear(); });
  loop.run_for(5s);
  EXPECT_EQ(machine.files[files_below("/data/").at(0)].size(), 400'000U);
  with_files("limited", "configMap", 1, 3, R"("ephemeral-storage":"1Mi")");
  EXPECT_TRUE(becomes("limited", "Failed"));
}

TEST_F(FileVolumesTest, an_update_removes_old_keys_but_no_mount_point) {
  with_volume("web", R"("configMap":{"name":"o"})");
  ASSERT_TRUE(becomes("web", "Running"));
  const std::string folder = std::format("/data/kubelet/pods/{}/volumes/v/",
                                         kube::uid_of(*api.find("pods", "default/web")));
  machine.files[folder + "inner/"];
  ASSERT_TRUE(machine.files.contains(folder + "k"));
  api.modify("configmaps", "default/o",
             [](json::Value& object) { json::set(object, {"data"}, json::Object{{"f0", "new"}}); });
  loop.run_for(70s);
  EXPECT_EQ(files_below(folder).size(), 1U);
  EXPECT_FALSE(machine.files.contains(folder + "k"));
  EXPECT_TRUE(machine.files.contains(folder + "inner/"));
}

TEST_F(FileVolumesTest, secrets_stay_in_memory_within_the_pods_limit) {
  with_files("large", "secret", 4, 1, R"("memory":"1Mi")");
  EXPECT_TRUE(gets_event("of the pod would exceed 1024 KiB"));
  EXPECT_EQ(phase("large"), "Pending");
  const std::string uid(kube::uid_of(*api.find("pods", "default/large")));
  EXPECT_GT(life->kubelet.commons().memory_budget.used_by(uid), 900'000U);
  for (const char* name : {"a", "b", "c"}) with_files(name, "secret", 1, 1);
  for (const char* name : {"a", "b", "c"}) EXPECT_TRUE(becomes(name, "Running"));
  EXPECT_TRUE(files_below("/data/").empty());
  remove("default/large");
  ASSERT_TRUE(becomes("large", "gone"));
  EXPECT_EQ(life->kubelet.commons().memory_budget.used_by(uid), 0U);
}

TEST_F(FileVolumesTest, a_volume_that_outgrows_its_limit_keeps_its_files_and_its_pod) {
  with_files("web", "secret", 1, 3, R"("memory":"1Mi")");
  ASSERT_TRUE(becomes("web", "Running"));
  const std::vector<std::string> written = files_below("/run/");
  put("secrets", std::string(600'000, 'B'));
  EXPECT_TRUE(gets_event("the pod keeps the files that it has"));
  kill_and_begin();
  machine.end(machine.containers.begin()->first, 1);
  EXPECT_TRUE(loop.run_until([&] { return machine.started == 2; }, 60s));
  EXPECT_EQ(files_below("/run/"), written);
}

TEST_F(FileVolumesTest, a_config_map_that_an_earlier_release_put_in_memory_is_updated_there) {
  with_files("web", "configMap", 1, 1);
  ASSERT_TRUE(becomes("web", "Running"));
  end();
  std::erase_if(machine.files, [](const auto& file) { return file.first.contains("/volumes/"); });
  const std::string folder =
      std::format("/run/x/pods/{}/volumes/v0/", kube::uid_of(*api.find("pods", "default/web")));
  for (const char* name : {"..0123456789abcdef/f0", "..data", "f0"})
    machine.files[folder + name] = "old";
  put("configmaps", "new");
  begin();
  loop.run_for(5s);
  ASSERT_EQ(files_below("/").size(), 1U);
  EXPECT_EQ(machine.files[files_below(folder).at(0)], "new");
  EXPECT_EQ(machine.started, 1);
  remove("default/web");
  ASSERT_TRUE(becomes("web", "gone"));
  loop.run_for(1s);
  EXPECT_EQ(traces(), std::vector<std::string>());
}

TEST_F(FileVolumesTest, variables_count_for_all_containers_together) {
  json::Array containers;
  for (int i = 0; i < 4; ++i) {
    containers.push_back(json::parse(std::format(R"({{"name":"c{}","image":"web",
        "resources":{{"limits":{{"memory":"256Ki"}}}},"envFrom":[{{"configMapRef":{{"name":"o"}}}}]}})",
                                                 i))
                             .value());
  }
  pod("web", json::serialize(json::Object{{"containers", containers}}));
  EXPECT_TRUE(gets_event("of the pod would exceed 1024 KiB"));
  EXPECT_EQ(machine.started, 2);
}

TEST_F(FileVolumesTest, a_pod_with_too_many_volumes_waits_and_says_why) {
  with_files("web", "configMap", 513, 0);
  EXPECT_TRUE(gets_event("the pod has 513 volumes; this node runs pods with at most 512"));
  EXPECT_EQ(machine.started, 0);
}

TEST_F(KubeletTest, reads_a_pull_secret_once_however_often_it_is_named) {
  int reads = 0;
  api.intercept = [&](const http::RequestHead& head) {
    reads += head.path.contains("/secrets/") ? 1 : 0;
    return 0;
  };
  pod("web", json::serialize(
                 json::Object{{"imagePullSecrets", json::Array(50, json::Object{{"name", "s"}})}}));
  EXPECT_TRUE(becomes("web", "Running"));
  EXPECT_EQ(reads, 1);
  api.intercept = {};
}

TEST_F(KubeletTest, takes_the_largest_deadline_and_sleep_for_very_long) {
  pod("web",
      R"({"activeDeadlineSeconds":9223372036854775807,"containers":[{"name":"c","image":"web",
      "lifecycle":{"preStop":{"sleep":{"seconds":9223372036854775807}}}}]})");
  ASSERT_TRUE(becomes("web", "Running"));
  remove("default/web", 30);
  loop.run_for(20s);
  EXPECT_EQ(machine.running().size(), 1U);
  EXPECT_TRUE(becomes("web", "gone"));
}

TEST_F(KubeletTest, kills_what_does_not_listen) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.stubborn = true}; };
  pod("deaf");
  ASSERT_TRUE(becomes("deaf", "Running"));
  remove("default/deaf");
  loop.run_for(4s);
  EXPECT_EQ(machine.running().size(), 1U) << "it has its grace";
  ASSERT_TRUE(becomes("deaf", "gone", 10s));
}

TEST_F(KubeletTest, says_how_a_job_ended) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.lives = 3s, .code = 4}; };
  pod("job", R"({"restartPolicy":"Never"})");
  ASSERT_TRUE(becomes("job", "Failed"));
  const json::Array& statuses =
      *json::get_array(*api.find("pods", "default/job"), "status", "containerStatuses");
  EXPECT_EQ(json::get_int(statuses[0], "state", "terminated", "exitCode"), 4);
  EXPECT_EQ(machine.started, 1);
}

TEST_F(KubeletTest, hears_of_what_ends_at_once) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.lives = Duration(), .code = 3}; };
  pod("hasty", R"({"restartPolicy":"Never"})");
  EXPECT_TRUE(becomes("hasty", "Failed")) << phase("hasty");
}

TEST_F(KubeletTest, waits_longer_each_time_a_container_fails) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.lives = 1ms, .code = 1}; };
  pod("bad");
  loop.run_for(5min);
  // At once, then after 10, 20, 40, 80 and 160 seconds.
  EXPECT_EQ(machine.started, 6);
}

TEST_F(KubeletTest, goes_on_with_containers_after_a_crash) {
  pod("web");
  ASSERT_TRUE(becomes("web", "Running"));
  kill_and_begin();
  loop.run_for(30s);
  EXPECT_EQ(phase("web"), "Running");
  EXPECT_EQ(machine.started, 1);
}

TEST_F(KubeletTest, says_the_last_words_of_a_container_even_if_they_are_no_text) {
  machine.fate = [&](const auto& order) {
    const std::string id = order.folder.substr(order.folder.rfind('/') + 1, 12);
    machine.files[std::format("/run/x/pods/{}/message-{}",
                              kube::uid_of(*api.find("pods", "default/job")), id)] = "\xff so \xc3";
    return sim::PodMachine::Fate{.lives = 1s};
  };
  pod("job", R"({"restartPolicy":"Never"})");
  ASSERT_TRUE(becomes("job", "Succeeded"));
  const json::Array& statuses =
      *json::get_array(*api.find("pods", "default/job"), "status", "containerStatuses");
  EXPECT_EQ(json::get_string(statuses[0], "state", "terminated", "message"), "\uFFFD so \uFFFD");
}

TEST_F(KubeletTest, says_after_a_crash_what_it_has_said_before) {
  pod("slow", R"({"containers":[{"name":"c","image":"web","readinessProbe":{"exec":{}}}]})");
  ASSERT_TRUE(becomes("slow", "Running"));
  const auto started = [&] {
    return std::string(json::get_string(*api.find("pods", "default/slow"), "status", "startTime"));
  };
  const std::string before = started();
  loop.run_for(10s);
  kill_and_begin();
  EXPECT_FALSE(
      loop.run_until([&] { return kube::is_pod_ready(*api.find("pods", "default/slow")); }, 25s));
  EXPECT_EQ(started(), before);
}

TEST_F(KubeletTest, gives_a_pod_no_more_time_after_a_crash) {
  pod("late", R"({"activeDeadlineSeconds":5})");
  ASSERT_TRUE(becomes("late", "Failed"));
  loop.run_for(10s);
  kill_and_begin();
  loop.run_for(30s);
  EXPECT_EQ(machine.started, 1);
}

TEST_F(KubeletTest, prepares_a_pod_again_after_a_power_cut) {
  machine.fate = [](const os::ContainerOrder& order) {
    if (!order.log.contains("/first/")) return sim::PodMachine::Fate();
    return sim::PodMachine::Fate{.lives = 1s};
  };
  pod("web", R"({"initContainers":[{"name":"first","image":"web"}]})");
  ASSERT_TRUE(becomes("web", "Running"));
  EXPECT_EQ(machine.started, 2);
  cut_power();
  loop.run_for(10s);
  EXPECT_EQ(phase("web"), "Running");
  EXPECT_EQ(machine.started, 4);
}

TEST_F(KubeletTest, keeps_the_logs_of_two_runs_and_none_of_pods_that_are_gone) {
  machine.fate = [&](const os::ContainerOrder& order) {
    machine.files[order.log] = machine.files[order.log + ".20261223-051041"] = "text";
    return sim::PodMachine::Fate{.lives = 1s, .code = 1};
  };
  const auto logs = [&] {
    return std::ranges::count_if(
        machine.files, [](const auto& file) { return file.first.starts_with("/var/log/pods/"); });
  };
  pod("bad");
  loop.run_for(5min);
  EXPECT_GE(machine.started, 5);
  EXPECT_EQ(logs(), 4);
  cut_power([&] { api.remove("pods", "default/bad"); });
  loop.run_for(10s);
  EXPECT_EQ(logs(), 0);
  EXPECT_EQ(traces(), std::vector<std::string>());
}

TEST_F(KubeletTest, evicts_one_pod_and_sees_whether_that_is_enough) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.stubborn = true}; };
  for (const char* name : {"a", "b"}) {
    pod(name, R"({"terminationGracePeriodSeconds":600})");
    ASSERT_TRUE(becomes(name, "Running"));
  }
  machine.memory_free_bytes = 1024 * 1024;
  EXPECT_TRUE(loop.run_until([&] { return machine.running().size() == 1; }, 60s));
  machine.memory_free_bytes = 512 * 1024 * 1024;
  loop.run_for(60s);
  EXPECT_EQ(machine.running().size(), 1U);
}

TEST_F(KubeletTest, evicts_a_pod_whose_volume_outgrows_its_limit_for_good) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.stubborn = true}; };
  pod("big", R"({"volumes":[{"name":"v","emptyDir":{"sizeLimit":"1Ki"}}]})");
  ASSERT_TRUE(becomes("big", "Running"));
  const std::string file = std::format("/data/kubelet/pods/{}/volumes/v/file",
                                       kube::uid_of(*api.find("pods", "default/big")));
  machine.files[file] = Bytes(1024, 'x');
  loop.run_for(60s);
  EXPECT_EQ(phase("big"), "Running");
  machine.files[file] += 'x';
  machine.groups_busy = true;  // the server dies while it takes the pod away
  ASSERT_TRUE(loop.run_until([&] { return machine.places.empty(); }, 60s));
  kill_and_begin();
  machine.groups_busy = false;
  ASSERT_TRUE(becomes("big", "Failed"));
  loop.run_for(60s);
  EXPECT_EQ(json::get_string(*api.find("pods", "default/big"), "status", "reason"), "Evicted");
  EXPECT_EQ(machine.started, 1);
}

TEST_F(KubeletTest, slows_down_the_pod_that_overloads_the_disk) {
  machine.disk.device = "179:0";
  std::map<std::string, std::string> groups;
  for (const char* name : {"quiet", "writer"}) {
    pod(name);
    ASSERT_TRUE(becomes(name, "Running"));
    groups[name] =
        life->kubelet.commons().group_of(*api.find("pods", std::string("default/") + name));
  }
  for (int second = 0; second < 5; ++second) {
    machine.disk.writes += 10;
    machine.disk.write_wait_ms += 5'000;
    machine.disk.busy_ms += 1'000;
    for (const std::string& group : {groups["writer"], std::string("/kubepods")})
      machine.group_uses[group].written_bytes += 10'000'000;
    loop.run_for(1s);
  }
  EXPECT_GT(machine.write_limits[groups["writer"]], 0U);
  EXPECT_EQ(machine.write_limits[groups["quiet"]], 0U);
  kill_and_begin();
  loop.run_for(5s);
  EXPECT_EQ(machine.write_limits[groups["writer"]], 0U) << "nobody would ever lift it";
}

/// A job must not fail because the server died between making its container and starting it.
TEST_F(KubeletTest, starts_what_an_earlier_process_had_only_prepared) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.lives = 1s}; };
  pod("job", R"({"restartPolicy":"Never"})");
  ASSERT_TRUE(loop.run_until([&] { return !machine.containers.empty(); }, 60s));
  life->containers.kill();
  machine.containers.clear();
  end();
  begin();
  EXPECT_TRUE(becomes("job", "Succeeded")) << phase("job");
}

TEST_F(KubeletTest, runs_a_static_pod_and_mirrors_it) {
  const auto write = [&](std::string_view more) {
    machine.files["/manifests/web.yaml"] = std::format(
        "kind: Pod\napiVersion: v1\nmetadata: {{name: web}}\n"
        "spec: {{containers: [{{name: c, image: web, imagePullPolicy: Never{}}}]}}",
        more);
  };
  write("");
  ASSERT_TRUE(becomes("web-board", "Running")) << phase("web-board");
  api.remove("pods", "default/web-board");
  ASSERT_TRUE(becomes("web-board", "Running")) << "the mirror comes again";
  kill_and_begin();
  loop.run_for(10s);
  write(", port: 80");
  loop.run_for(10s);
  EXPECT_EQ(machine.started, 1) << "neither the mirror nor a wrong file has a say";
  write(", args: [other]");
  ASSERT_TRUE(loop.run_until([&] { return machine.started == 2; }, 60s));
  EXPECT_EQ(machine.running().size(), 1U);
  machine.files.erase("/manifests/web.yaml");
  loop.run_for(30s);
  EXPECT_EQ(phase("web-board"), "gone");
  EXPECT_EQ(traces(), std::vector<std::string>());
}

/// The power went between the last status of a pod and its deletion.
TEST_F(KubeletTest, deletes_a_pod_that_had_ended_before_a_power_cut) {
  pod("web");
  ASSERT_TRUE(becomes("web", "Running"));
  cut_power([&] {
    remove("default/web");
    api.modify("pods", "default/web", [](json::Value& object) {
      json::set(object, {"status", "phase"}, json::Value("Succeeded"));
    });
  });
  EXPECT_TRUE(becomes("web", "gone")) << phase("web");
}

TEST_F(KubeletTest, hurries_when_a_pod_is_deleted_once_more) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.stubborn = true}; };
  pod("deaf");
  ASSERT_TRUE(becomes("deaf", "Running"));
  remove("default/deaf", 3600);
  loop.run_for(10s);
  remove("default/deaf", 1);
  EXPECT_TRUE(becomes("deaf", "gone", 10s));
}

TEST_F(KubeletTest, does_not_forget_a_pod_of_which_something_is_left) {
  pod("web");
  ASSERT_TRUE(becomes("web", "Running"));
  machine.groups_busy = true;
  api.remove("pods", "default/web");
  loop.run_for(20s);
  EXPECT_FALSE(traces().empty());
  machine.groups_busy = false;
  loop.run_for(5s);
  EXPECT_EQ(traces(), std::vector<std::string>());
}

/// As the controllers say of the pods of a node that they did not hear of for a while.
TEST_F(KubeletTest, contradicts_who_says_that_a_pod_is_not_ready) {
  pod("web");
  const auto ready = [&] { return kube::is_pod_ready(*api.find("pods", "default/web")); };
  ASSERT_TRUE(loop.run_until(ready, 60s));
  loop.run_for(5s);
  api.modify("pods", "default/web", [](json::Value& object) {
    for (json::Value& condition : json::ensure_array(object, {"status", "conditions"}))
      if (json::get_string(condition, "type") == "Ready")
        json::set(condition, {"status"}, json::Value("False"));
  });
  EXPECT_FALSE(ready());
  EXPECT_TRUE(loop.run_until(ready, 5s));
}

/// No container is lost, none is there twice, and nothing stays behind, whenever the server dies.
TEST_F(KubeletTest, is_killed_at_any_moment) {
  constexpr int kills = 300;
  machine.fate = [&](const auto&) {
    sim::PodMachine::Fate fate{.stubborn = random.below(4) == 0};
    if (random.below(3) == 0) fate.lives = std::chrono::milliseconds(random.below(20'000));
    fate.code = static_cast<int>(random.below(2));
    return fate;
  };
  int made = 0;
  std::vector<std::string> living;
  for (int i = 0; i < kills; ++i) {
    while (living.size() < 5) {
      living.push_back(std::format("p{}", made++));
      pod(living.back(),
          made % 3 == 0 ? R"({"initContainers":[{"name":"i","image":"web"}]})" : "{}");
    }
    if (random.below(2) == 0) {
      remove("default/" + living.front());
      living.erase(living.begin());
    }
    loop.run_for(std::chrono::microseconds(random.below(3'000'000)));
    for (const auto& [container, count] : machine.running()) ASSERT_EQ(count, 1) << container;
    kill_and_begin();
  }
  for (const std::string& name : living) remove("default/" + name);
  ASSERT_TRUE(loop.run_until([&] { return api.list("pods").empty(); }, 120s))
      << json::serialize(api.list("pods").front());
  loop.run_for(60s);
  EXPECT_TRUE(machine.running().empty());
  EXPECT_EQ(traces(), std::vector<std::string>());
}

}  // namespace
}  // namespace tripod::kubelet
