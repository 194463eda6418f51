// Whole nodes in virtual time: an API server in memory, containers that are none, and servers that
// are killed at any moment.

#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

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

TEST_F(KubeletTest, keeps_only_the_logs_of_a_finished_pod) {
  machine.fate = [&](const os::ContainerOrder& order) {
    machine.files[order.log] = "output";
    return sim::PodMachine::Fate{.lives = 3s};
  };
  const auto logs = [&] {
    return std::ranges::count_if(machine.files,
                                 [](const auto& file) { return file.second == "output"; });
  };
  for (const char* name : {"deleted", "forced"}) pod(name, R"({"restartPolicy":"Never"})");
  ASSERT_TRUE(becomes("deleted", "Succeeded"));
  loop.run_for(10s);
  const json::Value finished = *api.find("pods", "default/deleted");
  for (int restarts = 0; restarts < 2; ++restarts) {
    EXPECT_TRUE(life->kubelet.pods().empty());
    EXPECT_TRUE(life->kubelet.find_retired("default/deleted"));
    for (const std::string& path : traces()) EXPECT_TRUE(path.starts_with("/data/")) << path;
    kill_and_begin();
    loop.run_for(20s);
    EXPECT_EQ(logs(), 2);
    EXPECT_EQ(*api.find("pods", "default/deleted"), finished);
  }
  remove("default/deleted");
  api.remove("pods", "default/forced");
  ASSERT_TRUE(becomes("deleted", "gone"));
  loop.run_for(5s);
  EXPECT_EQ(traces(), std::vector<std::string>());
  EXPECT_EQ(logs(), 0);
  EXPECT_TRUE(life->kubelet.retired_keys().empty());
  EXPECT_EQ(machine.started, 2);
}

TEST_F(KubeletTest, keeps_the_records_of_a_finished_pod_until_its_status_is_written) {
  machine.fate = [](const auto&) { return sim::PodMachine::Fate{.lives = 3s}; };
  api.intercept = [](const http::RequestHead& head) {
    return head.path.ends_with("/job/status") ? 500 : 0;
  };
  pod("job", R"({"restartPolicy":"Never"})");
  loop.run_for(30s);
  kill_and_begin();
  api.intercept = {};
  EXPECT_TRUE(becomes("job", "Succeeded"));
  EXPECT_EQ(machine.started, 1);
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

TEST_F(KubeletTest, removes_logs_whose_record_a_power_cut_has_emptied) {
  std::vector<std::string> logs;
  machine.fate = [&](const os::ContainerOrder& order) {
    machine.files[logs.emplace_back(order.log)] = "text";
    return sim::PodMachine::Fate();
  };
  for (const char* name : {"deleted", "kept"}) {
    pod(name);
    ASSERT_TRUE(becomes(name, "Running"));
  }
  cut_power([&] {
    const std::string_view uid = kube::uid_of(*api.find("pods", "default/deleted"));
    machine.files.at(std::format("/data/kubelet/pods/{}/logs", uid)).clear();
    api.remove("pods", "default/deleted");
  });
  loop.run_for(10s);
  EXPECT_FALSE(machine.files.contains(logs.at(0)));
  EXPECT_TRUE(machine.files.contains(logs.at(1)));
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
  write(", envFrom: [{secretRef: {name: s, optional: true}}]");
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

TEST_F(KubeletTest, removes_the_cgroup_of_an_orphaned_pod_once_it_is_empty) {
  machine.files["/data/kubelet/pods/orphan/logs"] = "";
  machine.groups.insert("/kubepods/besteffort/podorphan");
  machine.groups_busy = true;
  kill_and_begin();
  loop.run_for(20s);
  machine.groups_busy = false;
  loop.run_for(10s);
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

TEST_F(KubeletTest, keeps_its_containers_while_their_records_cannot_be_listed) {
  pod("web");
  ASSERT_TRUE(becomes("web", "Running"));
  const auto ready = [&] { return kube::condition_status(*api.find("nodes", "board"), "Ready"); };
  for (const char* folder : {"/run/x/pods", "/run/x/containers", "/data/kubelet/pods"}) {
    machine.unreadable = {folder};
    kill_and_begin();
    loop.run_for(30s);
    EXPECT_EQ(ready(), "False") << folder;
    machine.unreadable.clear();
    loop.run_for(30s);
    EXPECT_EQ(ready(), "True") << folder;
    EXPECT_EQ(machine.started, 1) << folder;
    EXPECT_EQ(machine.running().size(), 1U) << folder;
  }
}

TEST_F(KubeletTest, keeps_a_static_pod_while_the_manifests_cannot_be_listed) {
  machine.files["/manifests/web.yaml"] =
      "kind: Pod\napiVersion: v1\nmetadata: {name: web}\n"
      "spec: {containers: [{name: c, image: web, imagePullPolicy: Never}]}";
  ASSERT_TRUE(becomes("web-board", "Running"));
  machine.unreadable = {"/manifests"};
  loop.run_for(60s);
  EXPECT_EQ(machine.running().size(), 1U);
  kill_and_begin();
  loop.run_for(60s);
  EXPECT_EQ(machine.running().size(), 1U);
  machine.unreadable.clear();
  loop.run_for(30s);
  EXPECT_EQ(phase("web-board"), "Running");
  EXPECT_EQ(machine.started, 1);
}

}  // namespace
}  // namespace tripod::kubelet
