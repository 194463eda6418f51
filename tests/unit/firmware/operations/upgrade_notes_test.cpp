#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <regex>

#include "firmware/management/version.h"
#include "firmware/network/policies/api_access.h"
#include "firmware/operations/updates/notes/findings.h"
#include "platform/boards/update/update_file.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Texts = std::vector<std::string>;

constexpr const char* pods = "/api/v1/pods";
constexpr const char* policies = "/apis/networking.k8s.io/v1/networkpolicies";

json::Value from_yaml(std::string_view text) {
  return yaml::parse(text).value().value;
}

std::vector<UpgradeNote> built_in() {
  return TargetRelease::from_slot(std::string(management::version), "").notes.value();
}

Texts ids_between(const Texts& running, const TargetRelease& target) {
  Texts ids;
  for (const UpgradeNote& note : notes_between(running, target)) ids.push_back(note.id);
  return ids;
}

/// A boot slot with this table in its third sector.
Bytes slot_with(std::string_view rows, std::string_view end = "\n...\n") {
  return std::format("{:1024}# tripod upgrade notes\n{}{}{:700}", "", rows, end, "");
}

class Notes : public testing::Test {
 protected:
  /// `fields`: those of a YAML mapping in flow style.
  void add(const std::string& list, const char* kind, const std::string& name,
           const std::string& fields) {
    json::Value object = from_yaml(std::format("{{kind: {}, {}}}", kind, fields));
    json::merge_missing(object, json::Object{{"metadata", json::Object{{"name", name}}}});
    listings_[list].items.push_back(std::move(object));
  }
  void add_board(int number, const char* model, const char* settings = "") {
    add("boards", "Board", std::format("board-{}", number),
        std::format(
            "role: member, address: 192.168.1.1{}, status: {{model: '{}'}}, settings: {{{}}}",
            number, model, settings));
  }

  NoteFinding evaluate(const UpgradeNote& note) {
    for (const std::string& list : lists_read_by(note)) listings_.try_emplace(list);
    return evaluate_note(note, listings_);
  }
  NoteFinding evaluate(std::string_view id) {
    const auto note = std::ranges::find(notes_, id, &UpgradeNote::id);
    return evaluate(notes_.at(static_cast<std::size_t>(note - notes_.begin())));
  }
  NoteFinding evaluate_check(const char* check) {
    return evaluate(UpgradeNote{.check = from_yaml(check)});
  }
  /// What a check finds that leaves `unchecked` things open.
  Texts found(std::string_view id, std::size_t unchecked = 0) {
    const NoteFinding finding = evaluate(id);
    EXPECT_THAT(finding.unchecked, testing::SizeIs(unchecked)) << id;
    return finding.found;
  }

  const std::vector<UpgradeNote> notes_ = built_in();
  NoteListings listings_;
};

TEST_F(Notes, each_item_of_the_manual_has_its_row_and_each_row_its_item) {
  std::ifstream manual("docs/reference/upgrade-notes.md");
  ASSERT_TRUE(manual) << "the test runs in the root of the sources";
  Texts items;
  std::string version;
  bool is_before = false;
  for (std::string line; std::getline(manual, line);) {
    if (line.starts_with("## From ")) version = line.substr(line.rfind(' ') + 1);
    if (line.starts_with('#')) is_before = line == "### Before the update";
    if (!is_before || line.empty() || line.starts_with('#') || line.starts_with("  ")) continue;
    ASSERT_TRUE(line.starts_with("- **") && line.contains(":**")) << line;
    const std::regex markup(R"(\]\(.*?\)|[`\[])");
    items.push_back(version + " " +
                    std::regex_replace(line.substr(4, line.find(":**") - 4), markup, ""));
  }
  Texts rows;
  for (const UpgradeNote& note : notes_) rows.push_back(note.version + " " + note.title);
  EXPECT_THAT(rows, testing::UnorderedElementsAreArray(items));
}

TEST_F(Notes, each_row_is_complete_and_its_check_runs) {
  std::set<std::string> ids;
  for (const UpgradeNote& note : notes_) {
    EXPECT_TRUE(ids.insert(note.id).second) << note.id;
    EXPECT_FALSE(note.change.empty() || note.remedy.empty()) << note.id;
    EXPECT_LE(boards::version_of(note.version), boards::version_of(management::version));
    EXPECT_THAT(found(note.id, note.unchecked.empty() ? 0 : 1), IsEmpty());
  }
}

TEST_F(Notes, those_between_the_oldest_board_and_the_target_apply) {
  const auto to = [](const char* version) {
    return TargetRelease::from_slot(version, slot_with(R"(
- {version: 7.1.0, id: a, title: A}
- {version: 7.2.0, id: b, title: B}
- {version: 7.2.1, id: c, title: C, new-key: 1})"));
  };
  EXPECT_THAT(ids_between({"7.1.3"}, to("7.2.0")), ElementsAre("b"));
  EXPECT_THAT(ids_between({"7.2.1", "7.1.0"}, to("7.2.1")), ElementsAre("b", "c"));
  EXPECT_THAT(ids_between({"7.2.0"}, to("7.2.1")), ElementsAre("c"));
  EXPECT_THAT(ids_between({"7.2.0", ""}, to("7.2.1")), ElementsAre("b", "c"));
  EXPECT_THAT(ids_between({"7.2.1"}, to("7.2.1")), IsEmpty());
  EXPECT_THAT(ids_between({"7.2.0"}, to("7.1.0")), ElementsAre("rollback"));
}

TEST_F(Notes, an_image_without_a_table_has_the_built_in_notes_unless_it_is_newer) {
  const Bytes slot(4096, 'x');
  EXPECT_THAT(ids_between({"0.3.0"}, TargetRelease::from_slot("0.4.0", slot)),
              testing::AllOf(testing::Contains("finished-pods"),
                             testing::Not(testing::Contains("static-pods"))));
  EXPECT_THAT(ids_between({"0.4.0"}, TargetRelease::from_slot("0.5.0", slot)), IsEmpty());
  EXPECT_THAT(ids_between({"7.1.0"}, TargetRelease::from_slot("7.2.0", slot)),
              ElementsAre("unknown-notes"));
}

TEST_F(Notes, a_table_that_cannot_be_read_is_an_unchecked_note) {
  for (const Bytes& slot : {slot_with("- {version: 0.5.0, title: A}", ""), slot_with("- {"),
                            slot_with("format: 2"), slot_with("- {version: next, title: A}")}) {
    const auto notes = notes_between(Texts{"0.4.0"}, TargetRelease::from_slot("0.5.0", slot));
    ASSERT_EQ(notes.size(), 1U);
    EXPECT_THAT(evaluate(notes[0]).unchecked, ElementsAre(HasSubstr("cannot be read")));
  }
}

TEST_F(Notes, a_check_that_is_not_understood_or_fails_is_unchecked) {
  add_board(1, "");
  EXPECT_TRUE(evaluate_check("{lists: [boards], match: 'false'}").is_clear());
  for (const char* check :
       {"null", "text", "{match: 'false'}", "{lists: [boards]}",
        "{lists: [images], match: 'false'}", "{lists: [boards], match: 'false', below: 3}",
        "{lists: [boards], match: 'false', above: x}", "{lists: [boards], match: 'object.isNew()'}",
        "{lists: [boards], match: 'object.absent'}", "{lists: [boards], match: 'object.kind'}"}) {
    const NoteFinding finding = evaluate_check(check);
    EXPECT_TRUE(finding.found.empty() && finding.unchecked.size() == 1) << check;
  }
}

TEST_F(Notes, an_incomplete_list_is_unchecked_and_keeps_what_was_found) {
  listings_["boards"].gap = "No answer came from board-2.";
  EXPECT_THAT(found("firewall-6445", 1), IsEmpty());
  EXPECT_THAT(found("egress-opens-api", 1), IsEmpty());
  add_board(1, "");
  EXPECT_THAT(found("firewall-6445", 2), ElementsAre("Board board-1"));
}

TEST_F(Notes, the_text_is_bounded_and_marks_what_is_unchecked) {
  EXPECT_EQ(describe_findings({}), "No upgrade note concerns this cluster.");
  NoteFinding finding{{.version = "1.0.0", .title = "All", .change = "New.", .remedy = "Act."}};
  finding.found = {"Pod a/b"};
  EXPECT_EQ(describe_findings({&finding, 1}),
            "Upgrade note of 1.0.0: All\n  New.\n  Found: Pod a/b.\n  -> Act.");
  finding.found.resize(25, "Pod a/c");
  finding.unchecked = {"Why."};
  EXPECT_THAT(describe_findings({&finding, 1}), testing::AllOf(HasSubstr("1.0.0 (unchecked): All"),
                                                               HasSubstr("and 5 more.\n  Why.")));
}

TEST_F(Notes, firewalls_concern_machines_that_are_no_cards) {
  add_board(1, "raspberry-pi-4");
  EXPECT_THAT(found("firewall-6445"), IsEmpty());
  add_board(2, "");
  for (const char* id : {"firewall-6445", "firewall-10053"})
    EXPECT_THAT(found(id, 1), ElementsAre("Board board-2"));
}

TEST_F(Notes, certificates_and_alerts_name_settings_and_webhooks) {
  add_board(1, "", "etcd.trusted-ca-file: a, apiserver.client-ca-file: a");
  EXPECT_THAT(found("alert-names"), IsEmpty());
  add_board(2, "", "alerts.webhook: secret, alerts.webhook-ca-file: a");
  add("/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", "Hooks", "own",
      "webhooks: [{name: a, clientConfig: {caBundle: x}}, {name: b, clientConfig: {}}]");
  EXPECT_THAT(found("self-made-certificates", 1),
              ElementsAre("Board board-2 (alerts.webhook-ca-file)", "Hooks own (a)"));
  EXPECT_THAT(found("alert-names", 1), ElementsAre("Board board-2 (alerts.webhook)"));
}

TEST_F(Notes, hostname_override_needs_a_subdomain) {
  const std::string both = "spec: {hostnameOverride: a, subdomain: b}";
  add(pods, "Pod", "both", "metadata: {namespace: shop}, " + both);
  add(pods, "Pod", "finished", "status: {phase: Failed}, " + both);
  add(pods, "Pod", "override", "spec: {hostnameOverride: a}");
  add(pods, "Pod", "subdomain", "spec: {subdomain: b}");
  add(pods, "Pod", "fqdn", "spec: {hostnameOverride: a, subdomain: b, setHostnameAsFQDN: true}");
  add("/apis/apps/v1/deployments", "Deployment", "web", "spec: {template: {" + both + "}}");
  add("/apis/apps/v1/deployments", "Deployment", "plain", "spec: {template: {spec: {}}}");
  add("/apis/batch/v1/cronjobs", "CronJob", "nightly",
      "spec: {jobTemplate: {spec: {template: {" + both + "}}}}");
  EXPECT_THAT(found("hostname-override"),
              ElementsAre("Pod shop/both", "Deployment web", "CronJob nightly"));
}

TEST_F(Notes, rancher_classes_count_without_the_annotation) {
  const std::string classes = "/apis/storage.k8s.io/v1/storageclasses";
  add(classes, "StorageClass", "own", "provisioner: tripod.dev/local-path");
  add(classes, "StorageClass", "annotated",
      "provisioner: rancher.io/local-path, "
      "metadata: {annotations: {tripod.dev/external-provisioner: 'true'}}");
  EXPECT_THAT(found("rancher-provisioner"), IsEmpty());
  add(classes, "StorageClass", "k3s", "provisioner: rancher.io/local-path");
  EXPECT_THAT(found("rancher-provisioner", 1), ElementsAre("StorageClass k3s"));
}

TEST_F(Notes, volumes_in_memory_count_only_on_cards) {
  const auto volume = [this](const char* name, const std::string& spec) {
    add("/api/v1/persistentvolumes", "PV", name, "spec: {" + spec + "}");
  };
  const auto on_board = [](int number) {
    return std::format(
        "local: {{path: /run/a}}, nodeAffinity: {{required: {{nodeSelectorTerms: [{{"
        "matchExpressions: [{{key: kubernetes.io/hostname, operator: In, values: "
        "[board-{}]}}]}}]}}}}",
        number);
  };
  volume("tmp", "hostPath: {path: /tmp/data}");
  volume("similar", "hostPath: {path: /tmpdata}");
  volume("disk", "local: {path: /dev/sda1}");
  volume("socket", "hostPath: {path: /run/a.sock, type: Socket}");
  volume("nfs", "nfs: {path: /tmp}");
  volume("on-debian", on_board(1));
  volume("on-card", on_board(2));
  add_board(1, "", "controller-manager.local-volume-dir: /tmp/volumes");
  EXPECT_THAT(found("volume-in-memory"), IsEmpty());
  add_board(2, "raspberry-pi-4", "controller-manager.local-volume-dir: /mnt/volumes");
  EXPECT_THAT(
      found("volume-in-memory"),
      ElementsAre("PV tmp", "PV on-card", "Board board-1 (controller-manager.local-volume-dir)"));
}

TEST_F(Notes, finished_pods_count_above_a_thousand) {
  add(pods, "Pod", "running", "status: {phase: Running}");
  for (int i = 0; i < 1000; ++i) add(pods, "Pod", std::to_string(i), "status: {phase: Succeeded}");
  EXPECT_THAT(found("finished-pods"), IsEmpty());
  add(pods, "Pod", "failed", "status: {phase: Failed}");
  EXPECT_EQ(found("finished-pods").size(), 1001U);
}

TEST_F(Notes, drivers_are_known_by_their_device_classes) {
  EXPECT_THAT(found("dra-status"), IsEmpty());
  add("/apis/resource.k8s.io/v1/deviceclasses", "DeviceClass", "gpu", "spec: {}");
  EXPECT_THAT(found("dra-status", 1), ElementsAre("DeviceClass gpu"));
}

class EgressNotes : public Notes {
 protected:
  EgressNotes() {
    for (const int number : {1, 2}) add_board(number, "", "balancer.virtual-ip: 192.168.1.10/24");
    add("/api/v1/namespaces/default/services", "Service", "kubernetes",
        "spec: {clusterIP: 10.96.0.1}");
  }
  bool is_named(const std::string& rule, const char* type = "Egress") {
    listings_.erase(policies);
    add(policies, "NetworkPolicy", "p",
        std::format("spec: {{policyTypes: [{}], egress: [{}]}}", type, rule));
    return !found("egress-opens-api").empty();
  }
};

TEST_F(EgressNotes, a_rule_is_named_if_the_packet_filter_opens_the_api_for_it) {
  const auto ip = [](const char* text) { return kube::parse_ip(text).value(); };
  const network::ApiAddresses api{.servers = {ip("192.168.1.11"), ip("192.168.1.12")},
                                  .server_port = 6444,
                                  .cluster_ips = {ip("10.96.0.1")},
                                  .virtual_ips = {ip("192.168.1.10")}};
  Texts peers = {"", "{podSelector: {}}"};
  for (const char* range : {"0.0.0.0/0", "::/0", "10.0.0.0/8", "10.96.0.1/32", "192.168.1.0/24",
                            "192.168.1.10/32", "192.168.1.11/32", "172.16.0.0/12"}) {
    for (const char* except : {"", "192.168.1.0/25", "192.168.1.11/32", "192.168.1.10/32",
                               "10.96.0.1/32", "10.96.0.0/12"})
      peers.push_back(std::format("{{ipBlock: {{cidr: '{}', except: [{}]}}}}", range, except));
  }
  std::set<bool> outcomes;
  for (const char* port : {"port: 443", "port: 6443", "port: 80", "port: https",
                           "port: 443, protocol: UDP", "port: 400, endPort: 500"}) {
    for (const std::string& peer : peers) {
      const std::string rule = std::format("{{ports: [{{{}}}], to: [{}]}}", port, peer);
      const bool opens = !network::api_servers_opened_by(from_yaml(rule), api).empty();
      EXPECT_EQ(is_named(rule), opens) << rule;
      outcomes.insert(opens);
    }
  }
  EXPECT_EQ(outcomes.size(), 2U);
}

TEST_F(EgressNotes, a_rule_that_changes_nothing_is_not_named) {
  EXPECT_FALSE(is_named("{}"));
  EXPECT_FALSE(is_named("{to: [{ipBlock: {cidr: 0.0.0.0/0}}]}"));
  EXPECT_FALSE(is_named("{ports: [{port: 443}, {port: 6444}]}"));
  EXPECT_FALSE(is_named("{ports: [{port: 443}]}", "Ingress"));
  EXPECT_TRUE(is_named("{to: [{ipBlock: {cidr: 10.0.0.0/8}}]}"));
}

}  // namespace
}  // namespace tripod::operations
