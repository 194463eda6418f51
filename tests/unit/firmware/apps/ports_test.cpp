// Verdicts follow what a user reaches: each port, and the Services behind an application.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "platform/base/encoding/base64.h"
#include "tests/unit/firmware/apps/scene.h"

namespace tripod::apps {
namespace {

std::string container(const std::string& fields) {
  return "containers: [{name: c, image: 'app:1', " + fields + "}],";
}

/// Each address with its verdict if board-1 dies.
std::string ports_of(const Scene& scene) {
  std::string text;
  for (const Port& port : scene.app().ports)
    text += std::format("{} {};", port.address,
                        names_of(Verdict())[std::to_underlying(port.verdict_without("board-1"))]);
  return text;
}

TEST(Ports, a_host_port_stops_although_another_port_moves) {
  Scene s;
  s.web(container("ports: [{containerPort: 80, hostPort: 53}]"));
  EXPECT_EQ(s.outcome(), "stops board-address");
  s.expose("web");
  EXPECT_EQ(s.outcome(), "stops board-address");
  EXPECT_EQ(ports_of(s), "10.0.0.200:80 restarts-elsewhere;board-1:53 stops;");
}

TEST(Ports, a_node_port_dies_with_its_board) {
  Scene s;
  s.run("ReplicaSet", "web", {1, 2});
  s.set("Service", "web", "spec: {selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}");
  EXPECT_EQ(s.outcome(), "stops board-address");
  EXPECT_EQ(ports_of(s), "board-1:30080 stops;board-2:30080 keeps-serving;");
  s.set("Service", "web",
        "spec: {type: LoadBalancer}, status: {loadBalancer: {ingress: [{ip: 10.0.0.200}]}}");
  EXPECT_EQ(s.outcome(), "keeps-serving other-pods");
}

TEST(Ports, of_the_host_network_count_unless_they_have_another_route) {
  Scene s;
  s.web("hostNetwork: true");
  EXPECT_EQ(s.outcome(), "unknown host-network");
  s.web(container("ports: [{containerPort: 80, hostPort: 80}]"));
  EXPECT_EQ(s.outcome(), "stops board-address");
  s.expose("web");
  EXPECT_EQ(s.outcome(), "restarts-elsewhere failover");
  EXPECT_EQ(s.app().failures.back().cause, "second-address");
  s.web(container("ports: [{containerPort: 80, hostPort: 80}, {containerPort: 53, hostPort: 53}]"));
  EXPECT_EQ(s.outcome(), "stops board-address");
}

TEST(Ports, an_ingress_covers_only_the_port_to_which_it_leads) {
  Scene s;
  s.web("hostNetwork: true, " +
        container("ports: [{containerPort: 80, hostPort: 80}, {containerPort: 53, hostPort: 53}]"));
  s.add_ingress({2, 3});
  s.set("Service", "web", "spec: {ports: [{port: 80}, {port: 53}]}");
  EXPECT_THAT(s.app().failures.at(0).reason,
              testing::StartsWith("Clients reach it at board-1:53."));
}

TEST(Ports, only_a_url_depends_on_the_ingress) {
  Scene s;
  s.run("ReplicaSet", "web", {2});
  s.add_ingress({1});
  s.set("Service", "dns",
        "spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 53}]}, "
        "status: {loadBalancer: {ingress: [{ip: 10.0.0.201}]}}");
  EXPECT_EQ(s.outcome(), "stops ingress");
  EXPECT_EQ(ports_of(s), "http://web.local stops;10.0.0.201:53 keeps-serving;");
}

/// The web application runs on board-2, and the Service "db" has a pod that stops with board-1.
Scene with_database(const std::string& fields) {
  Scene s;
  s.run("ReplicaSet", "web", {2}, container(fields));
  s.run("ReplicaSet", "db", {1}, s.local_claim());
  s.set("Service", "db",
        "spec: {selector: {app: db}, clusterIP: 10.96.0.9, ports: [{port: 5432}]}");
  s.set("ConfigMap", "settings", "data: {DB_HOST: db, DB_USER: db}");
  s.set("Secret", "login", "data: {uri: " + to_base64("postgres://me:pw@db:5432/x") + "}");
  return s;
}

TEST(Dependencies, are_inferred_from_names_of_services) {
  for (const char* fields :
       {"env: [{name: DB, value: db}]", "env: [{name: DB_HOST, value: 'DB:5432'}]",
        "env: [{name: X, value: db.shop}]",
        "env: [{name: X, value: 'a,db.shop.svc.cluster.local.'}]",
        "env: [{name: X, value: db-0.db}]", "env: [{name: X, value: db-0.db.shop.svc}]",
        "env: [{name: X, value: 10.96.0.9}]", "env: [{name: MY_DB, value: 'postgres://u:p@db/x'}]",
        "env: [{name: DB_HOST_NAME, value: db}]", "args: ['--store=db:5432']", "args: ['-h', db]",
        "command: [sh, -c, 'until nc db 5432; do :; done']",
        "envFrom: [{configMapRef: {name: settings}}]",
        "env: [{name: X, valueFrom: {secretKeyRef: {name: login, key: uri}}}]"}) {
    const Scene s = with_database(fields);
    EXPECT_EQ(s.outcome(), "stops dependency") << fields;
    EXPECT_THAT(s.app().dependencies, testing::ElementsAre("shop/db")) << fields;
  }
  EXPECT_THAT(with_database("args: [db]").app().failures.at(0).reason,
              testing::HasSubstr("inferred"));
}

TEST(Dependencies, are_not_inferred_from_users_paths_and_other_words) {
  for (const char* fields :
       {"env: [{name: POSTGRES_DB, value: db}]", "env: [{name: DB_USER, value: db}]",
        "env: [{name: APP_NAME, value: db}]", "env: [{name: DIR, value: /var/db}]",
        "env: [{name: X, value: 'db://other'}]", "env: [{name: X, value: 'my_db db.other my-db'}]",
        "args: ['--user', db]",
        "env: [{name: X, valueFrom: {configMapKeyRef: {name: settings, key: DB_USER}}}]"})
    EXPECT_EQ(with_database(fields).outcome(), "keeps-serving") << fields;
}

TEST(Dependencies, are_followed_through_other_applications) {
  Scene s = with_database("args: [api]");
  s.run("ReplicaSet", "api", {2, 3}, container("args: [db, web]"));
  for (const std::string name : {"api", "web"})
    s.set("Service", name, "spec: {selector: {app: " + name + "}}");
  EXPECT_EQ(s.outcome(), "stops dependency");
  s.set("Pod", "db-0", "status: {conditions: []}");
  EXPECT_EQ(s.outcome(), "unknown dependency-down");
}

TEST(Dependencies, pass_on_a_restart) {
  Scene s;
  s.run("ReplicaSet", "web", {2}, container("args: [cache]"));
  s.run("ReplicaSet", "cache", {1});
  s.set("Service", "cache", "spec: {selector: {app: cache}}");
  EXPECT_EQ(s.outcome(), "restarts-elsewhere dependency");
}

TEST(Dependencies, on_one_pod_are_not_met_by_another) {
  Scene s;
  s.run("StatefulSet", "db", {1, 2});
  s.set("Service", "db", "spec: {selector: {app: db}}");
  for (const auto& [host, outcome] : {std::pair("db", "keeps-serving"),
                                      {"db-1.db", "keeps-serving"},
                                      {"db-0.db.shop.svc", "restarts-elsewhere dependency"}}) {
    s.run("ReplicaSet", "web", {3}, container(std::format("args: [{}]", host)));
    EXPECT_EQ(s.outcome(), outcome) << host;
  }
}

TEST(Jobs, stay_listed_when_they_have_failed) {
  Scene s;
  s.set("Job", "web",
        "spec: {template: {spec: {}}}, status: {conditions: [{type: Failed, status: 'True', "
        "message: too many}]}");
  EXPECT_EQ(s.app().warning, "It has failed: too many.");
}

}  // namespace
}  // namespace tripod::apps
