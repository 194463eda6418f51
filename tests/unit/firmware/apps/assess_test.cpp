#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firmware/apps/finding.h"
#include "tests/unit/firmware/apps/scene.h"

namespace tripod::apps {
namespace {

constexpr const char* alone_in_zone =
    "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: "
    "zone, labelSelector: {matchLabels: {app: web}}}]}}";
constexpr const char* spread =
    "topologySpreadConstraints: [{topologyKey: host, maxSkew: 1, labelSelector: {matchExpressions: "
    "[{key: app, operator: Exists}]}}]";
constexpr const char* host_port =
    "containers: [{name: c, image: 'app:1', ports: [{hostPort: 53}]}]";
constexpr const char* secret_variable =
    "containers: [{name: c, image: 'app:1', env: [{valueFrom: {secretKeyRef: {name: key}}}]}]";
constexpr const char* full_quota =
    "spec: {hard: {count/pods: '1'}}, status: {used: {count/pods: '1'}}";

std::string host_path(const std::string& path) {
  return "containers: [{name: c, image: 'app:1', volumeMounts: [{name: v}]}], volumes: [{name: v, "
         "hostPath: {path: " +
         path + "}}]";
}

std::string own_image(const std::string& policy) {
  return "containers: [{name: c, image: own, imagePullPolicy: " + policy + "}]";
}

void add_device_claim(Scene& s, const std::string& board) {
  s.web("resourceClaims: [{name: c, resourceClaimName: stick}]");
  s.set("DeviceClass", "usb", "");
  s.set("ResourceClaim", "stick",
        "spec: {devices: {requests: [{name: r, exactly: {deviceClassName: usb, allocationMode: "
        "ExactCount, count: 1}}]}}");
  s.set("ResourceSlice", "usb",
        "spec: {driver: usb, pool: {name: p, resourceSliceCount: 1}, devices: [{name: d}], "
        "nodeName: " +
            board + "}");
}

void expect(const char* outcome, void (*arrange)(Scene&),
            std::source_location where = std::source_location::current()) {
  Scene scene;
  arrange(scene);
  EXPECT_EQ(scene.outcome(), outcome) << "line " << where.line() << ": "
                                      << json::serialize(json::write_fields(scene.app().failures));
}

TEST(Verdict, follows_from_controllers) {
  expect("restarts-elsewhere failover", [](Scene& s) { s.web(); });
  expect("keeps-serving", [](Scene& s) { s.run("ReplicaSet", "web", {2}); });
  expect("keeps-serving other-pods", [](Scene& s) { s.run("ReplicaSet", "web", {1, 2}); });
  expect("idle", [](Scene& s) { s.run("ReplicaSet", "web", {}); });
  expect("unknown not-ready", [](Scene& s) { s.run("ReplicaSet", "web", {0}); });
  expect("stops no-controller", [](Scene& s) { s.run("Pod", "web", {1}); });
  expect("stops bound-to-node", [](Scene& s) { s.run("DaemonSet", "web", {1}); });
  expect("unknown foreign-controller", [](Scene& s) { s.run("Database", "web", {1, 2}); });
  expect("unknown foreign-scheduler", [](Scene& s) { s.web("schedulerName: other"); });
  expect("restarts-elsewhere failover", [](Scene& s) { s.run("StatefulSet", "web", {1}); });
  expect("unknown rollout", [](Scene& s) {
    s.run("StatefulSet", "web", {1});
    s.set("Pod", "web-0", "metadata: {labels: {controller-revision-hash: a}}");
    s.set("StatefulSet", "web",
          "status: {currentRevision: a, updateRevision: b, currentReplicas: 1}");
  });
  expect("stops ordered-start", [](Scene& s) {
    s.run("StatefulSet", "web", {0, 1});
    s.set("Pod", "web-0", "spec: {nodeSelector: {a: b}}");
  });
  expect("restarts-elsewhere failover", [](Scene& s) { s.run("Job", "web", {1}); });
  expect("stops job-fails", [](Scene& s) {
    s.run("Job", "web", {1});
    s.set("Job", "web", "spec: {backoffLimit: 0}");
  });
  expect("stops no-place", [](Scene& s) {
    s.set("CronJob", "web",
          "spec: {jobTemplate: {spec: {template: {spec: {" + memory(0) +
              "nodeSelector: {host: board-1}}}}}}");
  });
}

TEST(Verdict, follows_from_fencing_and_quorum) {
  expect("restarts-elsewhere no-fencing", [](Scene& s) {
    s.web();
    s.set("Node", "board-1", "metadata: {annotations: {tripod.dev/fencing: ''}}");
  });
  expect("stops needs-fencing", [](Scene& s) {
    s.run("StatefulSet", "web", {1});
    s.set("Node", "board-1", "metadata: {annotations: {tripod.dev/fencing: ''}}");
  });
  expect("stops not-evicted", [](Scene& s) { s.web("tolerations: [{operator: Exists}]"); });
  expect("restarts-elsewhere slow-failover", [](Scene& s) {
    s.web("tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 60}]");
  });
  expect("unknown tolerates-taints",
         [](Scene& s) { s.web("tolerations: [{operator: Exists, effect: NoSchedule}]"); });
  expect("stops no-quorum", [](Scene& s) {
    s.web();
    s.snapshot.indispensable_boards.insert("board-1");
  });
  expect("stops no-quorum", [](Scene& s) {
    s.web();
    s.switch_off(3);
  });
  expect("keeps-serving unmanaged", [](Scene& s) {
    s.run("ReplicaSet", "web", {2});
    s.switch_off(3);
  });
  expect("stops no-quorum", [](Scene& s) {
    s.run("ReplicaSet", "web", {2});
    s.expose("web");
    s.switch_off(3);
  });
  expect("stops no-quorum", [](Scene& s) {
    s.run("ReplicaSet", "web", {2}, s.replicated_claim());
    s.switch_off(3);
  });
}

TEST(Verdict, follows_from_room) {
  expect("stops no-place", [](Scene& s) {
    s.web(memory(600));
    s.fill(2, 600);
    s.set("Node", "board-3", "spec: {unschedulable: true}");
  });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web(memory(500));
    s.run("ReplicaSet", "db", {1}, memory(500));
    s.fill(2, 500);
    s.fill(3, 500);
  });
  expect("stops contested-room", [](Scene& s) {
    s.web(memory(500));
    s.run("ReplicaSet", "zoo", {1}, memory(500));
    s.fill(2, 500);
    s.fill(3, 600);
  });
  expect("stops contested-room", [](Scene& s) {
    s.web(memory(600));
    s.run("ReplicaSet", "zoo", {0}, memory(600));
    s.fill(3, 600);
  });
  expect("unknown order", [](Scene& s) {
    s.web();
    s.run("ReplicaSet", "zoo", {}, memory(2000));
    s.set("ReplicaSet", "zoo", "spec: {replicas: 1000000}");
  });
  expect("unknown order", [](Scene& s) {
    s.web(memory(600));
    s.run("ReplicaSet", "zoo", {1}, memory(300));
    s.fill(2, 300);
    s.fill(3, 600);
  });
  expect("stops no-place", [](Scene& s) {
    s.web();
    s.set("ReplicaSet", "web", "spec: {template: {spec: {" + memory(2000) + "}}}");
  });
  expect("stops no-place", [](Scene& s) {
    s.web("containers: [{name: c, image: 'app:1'}]");
    s.set("LimitRange", "new",
          "spec: {limits: [{type: Container, defaultRequest: {memory: 2Gi}}]}");
  });
}

TEST(Verdict, follows_from_other_pods) {
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web(memory(600) + "priorityClassName: high");
    s.run("ReplicaSet", "db", {2, 3}, memory(600));
  });
  // It cannot preempt where it needs a neighbour of lower priority.
  expect("unknown order", [](Scene& s) {
    s.web(memory(600) +
          "priorityClassName: high, affinity: {podAffinity: "
          "{requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: host, labelSelector: "
          "{matchLabels: {app: db}}}]}}");
    s.run("ReplicaSet", "db", {2});
    s.run("ReplicaSet", "zoo", {1}, memory(600));
  });
  expect("stops preempted", [](Scene& s) {
    s.run("ReplicaSet", "db", {1}, memory(600) + "priorityClassName: high");
    s.run("ReplicaSet", "web", {2}, memory(600));
    s.fill(3, 600);
  });
  expect("keeps-serving", [](Scene& s) {
    s.run("ReplicaSet", "db", {1}, memory(600) + "priorityClassName: high");
    s.run("ReplicaSet", "web", {2}, memory(600));
  });
  expect("restarts-elsewhere preempted", [](Scene& s) {
    s.run("ReplicaSet", "db", {1}, memory(600) + "priorityClassName: high");
    s.run("ReplicaSet", "web", {2}, memory(500));
    s.fill(3, 500);
  });
  expect("restarts-elsewhere failover", [](Scene& s) { s.web(alone_in_zone); });
  expect("stops no-place", [](Scene& s) {
    s.web(alone_in_zone);
    s.set("Node", "board-1", "metadata: {annotations: {tripod.dev/fencing: ''}}");
  });
  expect("stops no-place", [](Scene& s) {
    s.web(spread);
    s.run("ReplicaSet", "db", {2, 3});
  });
  expect("stops no-place", [](Scene& s) {
    s.web(host_port);
    s.run("ReplicaSet", "db", {2, 3}, host_port);
  });
}

TEST(Verdict, follows_from_volumes) {
  expect("loses-data local-path", [](Scene& s) { s.web(s.local_claim()); });
  expect("loses-data local-path",
         [](Scene& s) { s.run("ReplicaSet", "web", {}, s.local_claim()); });
  expect("restarts-elsewhere failover", [](Scene& s) { s.web(s.replicated_claim()); });
  expect("loses-data sole-copy", [](Scene& s) { s.web(s.replicated_claim(false)); });
  expect("unknown volume-room", [](Scene& s) {
    s.web(s.replicated_claim() + memory(600));
    s.fill(2, 600);
  });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web(s.replicated_claim() + memory(600));
    s.fill(2, 600);
    s.snapshot.spare_bytes["board-3"] = 1000;
  });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web(s.replicated_claim());
    s.run("ReplicaSet", "db", {1}, s.replicated_claim());
  });
  expect("unknown shared-claim", [](Scene& s) {
    s.web(s.replicated_claim());
    s.run("ReplicaSet", "db", {1}, s.replicated_claim() + memory(600));
    s.fill(2, 600);
  });
  expect("unknown external-volume",
         [](Scene& s) { s.run("ReplicaSet", "web", {2}, s.claim("csi: {driver: other}")); });
  expect("keeps-serving",
         [](Scene& s) { s.run("ReplicaSet", "web", {2}, s.claim("nfs: {server: 10.0.0.99}")); });
  expect("keeps-serving other-pods", [](Scene& s) {
    s.run("DaemonSet", "web", {1, 2}, host_path("/var/lib/kubelet/device-plugins"));
  });
  expect("unknown unlocated-data",
         [](Scene& s) { s.run("ReplicaSet", "web", {}, host_path("/srv")); });
  expect("loses-data host-data", [](Scene& s) { s.web(host_path("/srv")); });
  expect("stops device", [](Scene& s) { s.web(host_path("/dev/ttyUSB0")); });
  expect("restarts-elsewhere failover", [](Scene& s) { s.web(host_path("/dev/net/tun")); });
}

TEST(Verdict, follows_from_images_and_devices) {
  expect("stops image", [](Scene& s) { s.web(own_image("Never")); });
  expect("unknown registry", [](Scene& s) { s.web(own_image("Always")); });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web(own_image("Never"));
    s.set("Node", "board-2", "status: {images: [{names: ['docker.io/library/own:latest']}]}");
  });
  expect("stops no-place", [](Scene& s) {
    s.web("containers: [{name: c, image: 'app:1', resources: {limits: {a.b/tpu: '1'}}}]");
  });
  expect("stops device", [](Scene& s) { add_device_claim(s, "board-1"); });
  expect("unknown device-claim", [](Scene& s) { add_device_claim(s, "board-2"); });
}

TEST(Verdict, follows_from_admission_and_ingress) {
  expect("stops webhook", [](Scene& s) {
    s.web();
    s.add_webhook({1});
  });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web();
    s.add_webhook({1, 2});
  });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web();
    s.add_webhook({1}, "failurePolicy: Ignore");
  });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web();
    s.add_webhook({1}, "objectSelector: {matchLabels: {app: web}}");
  });
  expect("stops absent-source", [](Scene& s) { s.web(secret_variable); });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web(secret_variable);
    s.set("Secret", "key", "");
  });
  expect("stops refused", [](Scene& s) { s.web("serviceAccountName: deleted"); });
  expect("restarts-elsewhere failover", [](Scene& s) {
    s.web();
    s.set("ResourceQuota", "q", full_quota);
  });
  expect("stops quota", [](Scene& s) {
    s.web();
    s.set("ResourceQuota", "q", full_quota);
    s.set("Node", "board-1", "metadata: {annotations: {tripod.dev/fencing: ''}}");
  });
  expect("unknown unknown-ingress", [](Scene& s) {
    s.web();
    s.add_ingress({2, 3});
    s.set("Ingress", "web", "status: {loadBalancer: {ingress: []}}");
  });
  expect("stops ingress", [](Scene& s) {
    s.run("ReplicaSet", "web", {2});
    s.add_ingress({1});
  });
  expect("keeps-serving", [](Scene& s) {
    s.run("ReplicaSet", "web", {2});
    s.add_ingress({1, 3});
  });
  expect("unknown service-selector", [](Scene& s) {
    s.run("StatefulSet", "web", {1, 2});
    s.set("Pod", "web-0", "metadata: {labels: {role: primary}}");
    s.set("Service", "rw", "spec: {selector: {role: primary}}");
  });
}

TEST(Acceptance, covers_no_worse_risk) {
  Scene s;
  s.web(host_path("/dev/ttyUSB0"));
  for (const std::string value : {"unknown", "stops", "loses-data", "true", "idle", ""}) {
    s.set("ReplicaSet", "web",
          "metadata: {annotations: {tripod.dev/accept-risk: '" + value + "'}}");
    const App app = s.app();
    EXPECT_EQ(app.is_accepted, value == "stops" || value == "loses-data") << value;
    EXPECT_EQ(app.warning.empty(), app.is_accepted || value == "unknown") << value;
  }
}

TEST(Backup, is_that_of_the_claims_own_volume) {
  Scene s;
  s.web(s.local_claim());
  s.snapshot.time_of_backup = [](std::string_view) { return "2024-10-04T03:00:00Z"; };
  const auto backup = [&] { return json::serialize(json::write_fields(s.app().backup)); };
  EXPECT_EQ(backup(), R"({"state":"good","time":"2024-10-04T03:00:00Z"})");
  s.snapshot.now += std::chrono::days(3);
  EXPECT_EQ(s.app().backup.state, Backup::State::outdated);
  s.snapshot.now -= std::chrono::days(3);
  protocol::ClaimBackup& saved = s.snapshot.facts.boards[1].status.last_backup->claims[0];
  saved.outcome = protocol::ClaimBackup::Outcome::inconsistent;
  EXPECT_EQ(backup(), R"({"state":"outdated","time":"2024-10-04T03:00:00Z"})");
  saved.volume = "of-an-earlier-claim";
  EXPECT_EQ(backup(), R"({"state":"missing"})");
  s.snapshot.facts.boards[0].status.server->claims->claims[0].is_excluded = true;
  EXPECT_EQ(backup(), R"({"state":"excluded"})");
  s.snapshot.facts.boards[0].status.server->claims.reset();
  EXPECT_EQ(backup(), R"({"state":"unknown"})");
}

TEST(Addresses, have_https_for_a_local_name) {
  Scene s;
  s.web();
  s.add_ingress({1});
  EXPECT_THAT(s.app().addresses, testing::ElementsAre("http://web.local"));
  s.snapshot.local_hosts.hosts.push_back({"web.local", "shop"});
  EXPECT_THAT(s.app().addresses, testing::ElementsAre("https://web.local"));
}

TEST(Pauses, depend_on_the_drain) {
  Scene s;
  s.web("tolerations: [{operator: Exists, effect: NoExecute}]");
  s.run("ReplicaSet", "db", {1}, s.local_claim());
  s.run("ReplicaSet", "pair", {1, 2});
  const auto pauses = [&](const std::vector<std::string>& boards, Outage outage) {
    std::string text;
    for (const Pause& each : predict_pauses(s.snapshot, boards, outage))
      text +=
          std::format("{} {};", each.name, names_of(each.length)[std::to_underlying(each.length)]);
    return text;
  };
  EXPECT_EQ(pauses({"board-1"}, Outage::drain), "db until-back;web until-moved;");
  EXPECT_EQ(pauses({"board-2"}, Outage::drain), "");
  EXPECT_EQ(pauses({"board-1", "board-2"}, Outage::restart),
            "db until-back;pair possible;web until-back;");
  s.web(host_path("/srv"));
  s.set("PodDisruptionBudget", "db", "spec: {selector: {matchLabels: {app: db}}}");
  EXPECT_EQ(pauses({"board-1"}, Outage::drain), "db blocks-drain;web stranded;");
}

TEST(Warning, names_a_route_that_does_not_arrive) {
  Scene s;
  s.web();
  s.add_ingress({1, 2});
  EXPECT_EQ(s.app().warning, "The boards do not announce web.local for it.");
  s.snapshot.local_hosts.hosts = {{"web.local", "shop"}};
  EXPECT_EQ(s.app().warning, "");
  s.snapshot.local_hosts.hosts = {{"web.local", "blog"}};
  EXPECT_THAT(s.app().warning, testing::HasSubstr("blog owns web.local, but the Ingress shop/web"));
  s.set("Service", "web", "spec: {ports: [{port: 81}]}");
  EXPECT_THAT(s.app().warning,
              testing::HasSubstr("a port that the Service shop/web does not have"));
  s.set("Service", "proxy", "status: {loadBalancer: {ingress: []}}");
  EXPECT_THAT(s.app().warning, testing::HasSubstr("No Service has the address 10.0.0.200"));
}

TEST(Warning, names_a_claim_that_gets_no_volume) {
  Scene s;
  s.set("PersistentVolumeClaim", "data", "spec: {storageClassName: longhorn}");
  s.run("ReplicaSet", "web", {0},
        "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],");
  EXPECT_THAT(s.app().warning, testing::HasSubstr("there is no storage class longhorn"));
}

TEST(Warning, names_the_board_that_is_down_and_blames_no_other) {
  Scene s;
  s.web(s.local_claim());
  s.set("Node", "board-1", "status: {conditions: [{type: Ready, status: Unknown}]}");
  s.set("Pod", "web-0", "status: {conditions: [{type: Ready, status: 'False'}]}");
  const App app = s.app();
  EXPECT_EQ(app.warning, "It has a pod on board-1, which is down now.");
  ASSERT_EQ(app.failures.size(), 3U);
  for (const Failure& failure : app.failures)
    EXPECT_EQ(failure.cause, failure.board == "board-1" ? "local-path" : "board-down");
}

TEST(EveryCause, has_words_for_the_page) {
  for (int cause = 0; cause <= std::to_underlying(Cause::sole_copy); ++cause) {
    const Failure failure = Finding(static_cast<Cause>(cause)).describe("board-1");
    EXPECT_THAT(failure.reason + failure.advice,
                testing::Not(testing::ContainsRegex("--|[`={]|tripod |kubectl")));
    EXPECT_TRUE(!is_risk(failure.verdict) || !failure.advice.empty()) << failure.cause;
  }
}

}  // namespace
}  // namespace tripod::apps
