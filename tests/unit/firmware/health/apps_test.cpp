// From the objects of a cluster to the problems of its applications.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "firmware/alerts/message.h"
#include "firmware/alerts/tracker.h"
#include "firmware/health/apps/server_scan.h"
#include "firmware/health/apps/workload_scan.h"
#include "firmware/kube/object.h"
#include "platform/yaml/yaml.h"
#include "tests/unit/firmware/health/examples.h"

namespace tripod::health {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
namespace kinds = kube::resources;
using Use = protocol::HostedServer::Use;

constexpr const char* crash_loop =
    "state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 3}}";

/// The namespace "shop" of the example cluster. Texts are YAML mappings without their braces.
class ApplicationsTest : public testing::Test {
 public:
  ApplicationsTest() {
    for (const char* name : {"board-1", "board-2", "board-3"}) set_node(name, "True", 100h);
  }

  std::string ago(Duration age) const {
    return "'" + to_rfc3339(std::chrono::time_point_cast<WallTime::duration>(now - age)) + "'";
  }
  std::string condition(const char* type, const char* status, Duration age,
                        const char* message = "") const {
    return std::format(
        "conditions: [{{type: {}, status: '{}', lastTransitionTime: {}, message: '{}'}}]", type,
        status, ago(age), message);
  }
  void set(const kube::Resource& kind, const std::string& name, const std::string& fields) {
    json::Value& object = objects[{kind.plural, name}];
    if (object.is_null()) {
      object = kube::make_object({kind.group, kind.version, kind.kind},
                                 kind.namespaced ? "shop" : "", name);
      set(kind, name, std::format("metadata: {{uid: {}, creationTimestamp: {}}}", name, ago(100h)));
    }
    json::merge_over(object, yaml::parse("{" + fields + "}").value().value);
  }
  void set_node(const std::string& name, const char* ready, Duration age) {
    set(kinds::nodes, name, "status: {" + condition("Ready", ready, age) + "}");
  }
  /// A pod of the Deployment, which is ready if `container` is empty.
  void set_pod(const std::string& app, const std::string& container, Duration age,
               const std::string& board = "board-1", const std::string& suffix = "a") {
    const std::string name = app + "-" + suffix;
    set(kinds::deployments, app, "spec: {template: {metadata: {labels: {app: " + app + "}}}}");
    set(kinds::pods, name,
        "metadata: {labels: {pod-template-hash: h}, ownerReferences: [{kind: ReplicaSet, name: " +
            app + "-h, uid: rs, controller: true}]}, spec: {nodeName: '" + board + "'}, status: {" +
            condition("Ready", container.empty() ? "True" : "False", age) +
            ", containerStatuses: [{name: main, " +
            (container.empty() ? "ready: true" : container) + "}]}");
  }
  void lose(std::size_t board, Duration age) {
    const std::string name = facts.boards[board - 1].name;
    set_node(name, "Unknown", age);
    facts.boards[board - 1].status = {};
    facts.boards[0].status.server->nodes->push_back({name});
  }

  Problems scan(const std::vector<NeededServer>& needed = {}) {
    WorkloadScan workloads(now, 3min, history);
    ServerScan servers;
    std::vector<kube::Resource> order{kinds::services, kinds::ingresses};
    std::ranges::copy(WorkloadScan::resources(), std::back_inserter(order));
    for (const kube::Resource& kind : order) {
      const bool is_route = kind == kinds::services || kind == kinds::ingresses;
      for (const auto& [key, object] : objects) {
        if (key.first == kind.plural)
          servers.add(kind, object, is_route ? "" : workloads.add(kind, object));
      }
    }
    protocol::AppReport& report = facts.boards[0].status.server->apps.emplace();
    history = workloads.finish(report);
    std::vector<NeededServer> all = servers.registries();
    all.insert(all.end(), needed.begin(), needed.end());
    report.servers = servers.find(all);
    return diagnose(facts, example_time);
  }
  std::string found(const std::vector<NeededServer>& needed = {}) {
    std::string text;
    for (const Problem& each : scan(needed))
      text += std::format("{} {}: {};", check_of(each.id).name, each.subject.text(), each.text());
    return text;
  }
  /// One round of the monitor, a minute after the last.
  alerts::Records send() {
    now += 1min;
    const Problems problems = scan();
    const alerts::Records due =
        tracker.update(facts, problems, {MonotonicTime(now - example_time), now, 3min});
    tracker.merge(due, now);
    return due;
  }

  ClusterFacts facts = healthy_cluster();
  WallTime now = example_time;
  std::map<std::pair<std::string_view, std::string>, json::Value> objects;
  TroubleHistory history;
  alerts::Tracker tracker;
};

TEST_F(ApplicationsTest, each_trouble_has_its_cause_and_its_delay) {
  const std::tuple<const char*, Duration, const char*> rows[] = {
      {crash_loop, 3min, "its pod keeps crashing: the container main has ended with code 3"},
      {"state: {terminated: {reason: OOMKilled}}", 3min,
       "its pod keeps crashing: the container main has run out of memory"},
      {"state: {waiting: {reason: ErrImagePull, message: no such tag}}", 3min,
       "the image of its pod cannot be pulled: no such tag"},
      {"state: {waiting: {reason: CreateContainerConfigError, message: no key}}", 3min,
       "its pod cannot be started: no key"},
      {"started: true, state: {running: {}}", 3min, "its pod runs, but is not ready"},
      {"started: false, state: {running: {}}", 15min, "its pod has not finished starting"},
      {"state: {waiting: {reason: ContainerCreating}}", 15min,
       "its pod has not finished starting"}};
  for (const auto& [container, delay, text] : rows) {
    history.clear();
    set_pod("web", container, delay - 1s);
    EXPECT_EQ(found(), "") << text;
    set_pod("web", container, delay);
    EXPECT_EQ(found(), std::format("ApplicationDown application shop/web: {};", text));
    EXPECT_EQ(scan().at(0).severity, Severity::warning);
  }
}

TEST_F(ApplicationsTest, a_pod_that_is_pending_or_missing_counts) {
  set_pod("web", "state: {}", 4min, "");
  set(kinds::pods, "web-a",
      "status: {" + condition("PodScheduled", "False", 4min, "no room") + "}");
  set(kinds::deployments, "quota",
      "status: {" + condition("ReplicaFailure", "True", 4min, "full") + "}");
  EXPECT_EQ(found(), "ApplicationDown application shop/web: no board takes its pod: no room;");
  now += 3min;
  EXPECT_THAT(found(), HasSubstr("shop/quota: its controller has made no pod: full;"));
}

TEST_F(ApplicationsTest, a_pod_that_waited_for_a_drained_board_gets_time_to_start) {
  set(kinds::nodes, "board-3", "spec: {unschedulable: true}");
  set_pod("web", "state: {}", 14min, "");
  set_pod("shop", "state: {}", 14min, "");
  EXPECT_EQ(found(), "");
  set(kinds::nodes, "board-3", "spec: {unschedulable: false}");
  set_pod("web", "started: true, state: {running: {}}", 14min, "board-3");
  EXPECT_EQ(found(), "");
  now += 3min - 1s;
  EXPECT_EQ(found(), "");
  now += 1s;
  EXPECT_EQ(scan().size(), 2U);
}

TEST_F(ApplicationsTest, a_pod_gets_time_if_no_scan_saw_its_board_between_reboot_and_uncordon) {
  set(kinds::nodes, "board-3", "spec: {unschedulable: true}");
  set_pod("web", "state: {}", 5min, "");
  set_node("board-3", "False", 5min - 10s);
  EXPECT_EQ(found(), "");
  set(kinds::nodes, "board-3", "spec: {unschedulable: false}");
  set_node("board-3", "True", 1s);
  EXPECT_EQ(found(), "");
  now += 3min;
  set_node("board-2", "True", 0s);  // a board that comes and goes hides nothing
  EXPECT_THAT(found(), HasSubstr("shop/web: no board takes its pod"));
}

TEST_F(ApplicationsTest, a_cordon_hides_no_lasting_trouble) {
  set_pod("huge", "state: {}", 4min, "");
  EXPECT_THAT(found(), HasSubstr("shop/huge"));
  set(kinds::nodes, "board-3", "spec: {unschedulable: true}");
  set_pod("web", "state: {}", 15min, "");
  set_pod("shop", crash_loop, 3min);
  EXPECT_EQ(scan().size(), 3U);
  history.clear();
  set_node("board-3", "Unknown", 500h);
  EXPECT_THAT(found(), HasSubstr("shop/huge"));
}

TEST_F(ApplicationsTest, a_pod_that_keeps_losing_its_board_beside_a_cordon_is_a_problem) {
  set(kinds::nodes, "board-3", "spec: {unschedulable: true}");
  for (int minute = 0; minute < 15; ++minute, now += 1min) {
    set_pod("web", "started: true, state: {running: {}}", 0s, minute % 2 == 0 ? "" : "board-1");
    EXPECT_EQ(found(), "") << minute;
  }
  EXPECT_THAT(found(), HasSubstr("shop/web"));
}

TEST_F(ApplicationsTest, a_shutdown_does_not_explain_the_crash_of_a_pod_that_it_moved) {
  set(kinds::nodes, "board-3", "spec: {unschedulable: true}");
  set_pod("web", "state: {}", 2min, "");
  lose(3, 0s);
  EXPECT_THAT(found(), testing::Not(HasSubstr("shop/web")));
  now += 1min;
  set_pod("web", crash_loop, 0s);
  EXPECT_THAT(found(), HasSubstr("shop/web: its pod keeps crashing"));
}

TEST_F(ApplicationsTest, stopped_muted_and_finished_ones_are_quiet) {
  set(kinds::deployments, "stopped", "spec: {replicas: 0}");
  set_pod("muted", crash_loop, 1h);
  set(kinds::deployments, "muted", "metadata: {annotations: {tripod.dev/mute: 'true'}}");
  set(kinds::pods, "done", "status: {phase: Failed}");
  set(kinds::pods, "queued", "spec: {restartPolicy: Never}");
  set_pod("rolling", "", 1h);
  set_pod("rolling", "state: {waiting: {reason: ContainerCreating}}", 1h, "board-2", "b");
  EXPECT_EQ(found(), "");
  now += 1h;
  EXPECT_EQ(found(), "");
  set_pod("rolling", crash_loop, 1h, "board-2", "b");
  EXPECT_THAT(found(),
              HasSubstr("ApplicationDegraded application shop/rolling: one of its pods keeps"));
}

TEST_F(ApplicationsTest, a_pod_that_is_ready_between_its_crashes_causes_one_alert) {
  std::string sent;
  for (int minute = 0; minute < 40; ++minute) {
    const bool is_up = minute % 3 != 0 || minute >= 30;
    set_pod("web", is_up ? "" : crash_loop, 0s);
    if (is_up)
      set(kinds::pods, "web-a",
          "status: {containerStatuses: [{name: main, ready: true, lastState: {terminated: "
          "{exitCode: 3}}, "
          "state: {running: {startedAt: " +
              ago(std::chrono::minutes(std::max(0, minute - 30))) + "}}}]}");
    if (minute == 15) history.clear();  // another board leads
    for (const protocol::AlertRecord& alert : send())
      sent += std::format("{} {};", alert.is_firing() ? "firing" : "resolved", minute);
  }
  EXPECT_EQ(sent, "firing 6;resolved 33;");
}

TEST_F(ApplicationsTest, a_cron_job_may_fail_once) {
  const auto run = [this](Duration success, Duration last, const char* more) {
    history.clear();
    set(kinds::cron_jobs, "dump",
        std::format("spec: {{schedule: '@every 1h'}}, status: {{lastSuccessfulTime: {}, "
                    "lastScheduleTime: {}, {}}}",
                    ago(success), ago(last), more));
    return found();
  };
  EXPECT_EQ(run(50h, 1min, "active: [{name: x}]"), "");  // the cluster was off
  set(kinds::jobs, "dump-1",
      "metadata: {ownerReferences: [{kind: CronJob, name: dump, uid: dump, controller: true}]}, "
      "status: {" +
          condition("Failed", "True", 30min, "too many") + "}");
  EXPECT_EQ(run(100min, 40min, "active: []"), "");
  EXPECT_EQ(run(121min, 1min, "active: [{name: x}]"), "");
  EXPECT_EQ(run(160min, 40min, "active: []"),
            "JobFailing application shop/dump: its last runs have failed: too many;");
  objects.erase({kinds::jobs.plural, "dump-1"});
  EXPECT_THAT(found(), HasSubstr("too many"));
  set(kinds::cron_jobs, "dump", "spec: {suspend: true}");
  EXPECT_EQ(found(), "");
}

TEST_F(ApplicationsTest, a_death_is_one_alert_that_begins_with_what_is_down) {
  set_pod("pinned", "", 1h, "board-3");
  set_pod("shop", crash_loop, 0s);
  set_pod("steady", "", 1h);
  set_pod("web", "", 0s, "board-2");
  set(kinds::pods, "web-a", "metadata: {creationTimestamp: " + ago(0s) + "}");
  lose(3, 10s);
  alerts::Records sent;
  for (int minute = 0; minute < 60; ++minute) std::ranges::move(send(), std::back_inserter(sent));
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_THAT(alerts::plain_message(sent).text,
              testing::StartsWith(
                  "Down now: shop/pinned, shop/shop.\nMoved: shop/web to board-2.\n\n[BoardGone]"));
  facts = healthy_cluster();
  set_node("board-3", "True", 0s);
  set_pod("pinned", "started: true, state: {running: {}}", 1h, "board-3");
  EXPECT_THAT(found(), testing::AllOf(HasSubstr("shop/shop"), testing::Not(HasSubstr("pinned"))));
}

TEST_F(ApplicationsTest, a_board_that_is_long_off_explains_no_crash) {
  set_pod("web", "", 900h, "board-3", "b");
  set_pod("web", "state: {terminated: {exitCode: 1, message: hunter2}}", 5min);
  lose(3, 500h);
  EXPECT_THAT(
      found(),
      HasSubstr("shop/web: its pod keeps crashing: the container main has ended with code 1;"));
}

TEST_F(ApplicationsTest, a_slow_pull_and_one_crash_are_no_problem) {
  set_pod("web", "state: {waiting: {reason: ContainerCreating}}", 10min);
  set_pod("shop", crash_loop, 2min);
  EXPECT_EQ(found(), "");
  set_pod("web", "started: true, state: {running: {startedAt: " + ago(0s) + "}}", 10min);
  set_pod("shop", "", 0s);
  set(kinds::pods, "shop-a",
      "status: {containerStatuses: [{ready: true, lastState: {terminated: {}}, "
      "state: {running: {startedAt: " +
          ago(0s) + "}}}]}");
  now += 2min;
  EXPECT_EQ(found(), "");
}

TEST_F(ApplicationsTest, a_reboot_hides_what_waits_for_a_board) {
  set_pod("web", "state: {}", 1h, "");
  set_pod("crash", crash_loop, 1h);
  facts.boards[1].status.is_locked = true;
  EXPECT_THAT(found(),
              testing::AllOf(HasSubstr("shop/crash"), testing::Not(HasSubstr("shop/web"))));
}

TEST_F(ApplicationsTest, the_only_name_server_must_not_run_in_the_cluster) {
  set_pod("pihole", "", 1h);
  set(kinds::services, "dns",
      "spec: {selector: {app: pihole}, ports: [{port: 53}]}, status: {loadBalancer: {ingress: "
      "[{ip: 10.0.0.200}]}}");
  std::string& servers = facts.boards[1].status.network.nameservers;
  servers = "10.0.0.200, 9.9.9.9";
  EXPECT_EQ(found(), "");
  servers = "10.0.0.200";
  EXPECT_THAT(
      found(),
      HasSubstr(
          "CircularDependency application shop/pihole: the name server 10.0.0.200 of board-2"));
  set(kinds::deployments, "pihole",
      "metadata: {annotations: {tripod.dev/accept-dependency: 'true'}}");
  EXPECT_EQ(found(), "");
  set_pod("dns", "", 1h);
  set(kinds::pods, "dns-a",
      "spec: {containers: [{ports: [{hostPort: 53}]}]}, status: {hostIP: 10.0.0.1}");
  servers = "10.0.0.1";
  EXPECT_THAT(found(), HasSubstr("shop/dns: the name server 10.0.0.1"));
}

TEST_F(ApplicationsTest, a_name_server_is_added_only_to_the_cards_that_need_one) {
  set_pod("pihole", "", 1h);
  set(kinds::services, "dns",
      "spec: {selector: {app: pihole}, clusterIPs: [10.96.0.9], ports: [{port: 53}]}");
  const auto remedies = [this] {
    std::vector<std::string> texts;
    for (const Problem& problem : scan()) {
      if (problem.id != CheckId::circular_dependency) continue;
      std::ranges::transform(problem.remedies, std::back_inserter(texts), &Remedy::text);
    }
    return texts;
  };
  const std::string command = "tripod config set board.nameservers=10.96.0.9,IP";
  const auto accept = HasSubstr("tripod apps accept");
  for (BoardFacts& board : facts.boards) {
    board.status.model = "Raspberry Pi 4";
    board.status.network.nameservers = "10.96.0.9";
  }
  EXPECT_THAT(remedies(), testing::ElementsAre(command, accept));
  facts.boards[0].status.network.nameservers = "9.9.9.9";
  facts.boards[3].status.network.nameservers = "9.9.9.9";
  EXPECT_THAT(remedies(), testing::ElementsAre(command + " --board board-2",
                                               command + " --board board-3", accept));
  facts.boards[2].status.model.clear();
  EXPECT_THAT(remedies(),
              testing::ElementsAre(command + " --board board-2",
                                   HasSubstr("in the machines' network settings"), accept));
}

TEST_F(ApplicationsTest, other_servers_are_found_by_name_address_and_port) {
  set_pod("all", "", 1h);
  set(kinds::nodes, "board-1", "status: {addresses: [{type: InternalIP, address: 10.0.0.1}]}");
  set(kinds::services, "all",
      "spec: {selector: {app: all}, ports: [{port: 9000, nodePort: 30500}]}, "
      "status: {loadBalancer: {ingress: [{ip: 10.0.0.201}]}}");
  set(kinds::ingresses, "push",
      "spec: {rules: [{host: push.local, http: {paths: [{backend: {service: {name: all}}}]}}]}, "
      "status: {loadBalancer: {ingress: [{ip: 10.0.0.200}]}}");
  EXPECT_EQ(found({{Use::backups, "10.0.0.201", 2049}, {Use::alerts, "10.0.0.1", 80}}), "");
  EXPECT_THAT(found({{Use::backups, "s3.lan", 9000, {"10.0.0.201"}}}),
              HasSubstr("the backup target s3.lan runs in this cluster, as shop/all"));
  EXPECT_THAT(found({{Use::alerts, "push.local", 443}}),
              HasSubstr("the server for alerts, push.local"));
  EXPECT_THAT(facts.apps()->servers.at(0).addresses, testing::ElementsAre("10.0.0.200"));
  set(kinds::pods, "all-a",
      "spec: {containers: [{image: '10.0.0.1:30500/own:1'}, {image: quay.io/a/b}]}");
  EXPECT_THAT(found(), HasSubstr("the registry 10.0.0.1 runs"));
}

}  // namespace
}  // namespace tripod::health
