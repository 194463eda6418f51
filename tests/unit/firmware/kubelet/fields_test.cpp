// The effects of fields of a pod that no other test shows. firmware/kube/schema/support cites them.

#include <deque>
#include <format>
#include <memory>

#include "firmware/kube/validation/validation.h"
#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/making/environment.h"
#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/user.h"
#include "firmware/kubelet/volumes/files.h"
#include "platform/base/text.h"
#include "tests/unit/firmware/kubelet/kubelet_fixture.h"
#include "tests/unit/firmware/scheduler/scheduler_fixture.h"

namespace tripod::kubelet {
namespace {

json::Value json_of(std::string_view text) {
  return json::parse(text).value();
}

/// `fields`: those of its spec.
json::Value pod_with(std::string_view fields) {
  return json_of(
      std::format(R"({{"metadata":{{"name":"web","namespace":"ns"}},"spec":{{{}}}}})", fields));
}

/// The ConfigMap and the Secret "o". Both have a=1 and b=2.
Objects objects_named_o() {
  Objects objects;
  objects[{Holder::config_map, "o"}] =
      std::make_shared<const json::Value>(json_of(R"({"data":{"a":"1","b":"2"}})"));
  objects[{Holder::secret, "o"}] =
      std::make_shared<const json::Value>(json_of(R"({"data":{"a":"MQ==","b":"Mg=="}})"));
  return objects;
}

/// "A=1 B=2"
std::string variables_text(std::string_view container) {
  const json::Value pod = pod_with("");
  Variables variables;
  const Result<> added = add_own(json_of(container), {.pod = pod, .ips = {}, .host_ips = {}},
                                 objects_named_o(), variables);
  return added ? join(variables.lines(), " ") : std::string("fails");
}

/// "a=1:644 b=2:644"
std::string files_text(std::string_view volume) {
  const json::Value pod = pod_with(R"("containers":[
      {"name":"small","resources":{"limits":{"memory":"1Mi"}}},
      {"name":"large","resources":{"limits":{"memory":"8Mi"}}}])");
  const auto files =
      files_of(json_of(volume), {.pod = pod, .ips = {}, .host_ips = {}}, objects_named_o(), {});
  if (!files) return "fails";
  std::vector<std::string> lines;
  for (const VolumeFile& file : *files)
    lines.push_back(std::format("{}={}:{:o}", file.path, file.content, file.mode));
  return join(lines, " ");
}

TEST(PodFields, variables_come_from_whole_objects) {
  for (const std::string_view kind : {"configMapRef", "secretRef"}) {
    const auto from = [&](std::string_view reference) {
      return variables_text(
          std::format(R"({{"envFrom":[{{"prefix":"x_","{}":{}}}]}})", kind, reference));
    };
    EXPECT_EQ(from(R"({"name":"o"})"), "x_a=1 x_b=2") << kind;
    EXPECT_EQ(from(R"({"name":"missing"})"), "fails") << kind;
    EXPECT_EQ(from(R"({"name":"missing","optional":true})"), "") << kind;
  }
}

TEST(PodFields, variables_come_from_single_keys) {
  for (const std::string_view kind : {"configMapKeyRef", "secretKeyRef"}) {
    const auto from = [&](std::string_view reference) {
      return variables_text(
          std::format(R"({{"env":[{{"name":"X","valueFrom":{{"{}":{}}}}}]}})", kind, reference));
    };
    EXPECT_EQ(from(R"({"name":"o","key":"b"})"), "X=2") << kind;
    EXPECT_EQ(from(R"({"name":"o","key":"c"})"), "fails") << kind;
    EXPECT_EQ(from(R"({"name":"o","key":"c","optional":true})"), "") << kind;
  }
}

TEST(PodFields, files_come_from_keys) {
  // The text before the object's name, and the text after the last field.
  constexpr std::pair<std::string_view, std::string_view> sources[] = {
      {R"({"configMap":{"name":)", "}}"},
      {R"({"secret":{"secretName":)", "}}"},
      {R"({"projected":{"sources":[{"configMap":{"name":)", "}}]}}"},
      {R"({"projected":{"sources":[{"secret":{"name":)", "}}]}}"}};
  for (const auto& source : sources) {
    SCOPED_TRACE(std::string(source.first));
    const auto from = [&](std::string_view fields) {
      return files_text(std::format("{}{}{}", source.first, fields, source.second));
    };
    EXPECT_EQ(from(R"("o")"), "a=1:644 b=2:644");
    EXPECT_EQ(from(R"("o","items":[{"key":"b","path":"x/y","mode":256}])"), "x/y=2:400");
    EXPECT_EQ(from(R"("missing")"), "fails");
    EXPECT_EQ(from(R"("missing","optional":true)"), "");
  }
  EXPECT_EQ(files_text(R"({"configMap":{"name":"o","defaultMode":256}})"), "a=1:400 b=2:400");
  EXPECT_EQ(files_text(R"({"secret":{"secretName":"o","defaultMode":256}})"), "a=1:400 b=2:400");
}

TEST(PodFields, files_describe_the_pod_and_its_containers) {
  EXPECT_EQ(files_text(R"({"downwardAPI":{"defaultMode":256,"items":[
      {"path":"name","fieldRef":{"fieldPath":"metadata.name"}},
      {"path":"memory","mode":384,"resourceFieldRef":{
          "containerName":"large","resource":"limits.memory","divisor":"1Mi"}}]}})"),
            "name=web:400 memory=8:600");
}

TEST(PodFields, the_user_of_a_container_goes_before_that_of_its_pod) {
  const json::Value pod = pod_with(R"("securityContext":{"runAsUser":7,"runAsGroup":8})");
  const auto user = [&](std::string_view fields) {
    const json::Value container = json_of(std::format(R"({{"securityContext":{{{}}}}})", fields));
    const Result<User> found = find_user(pod, container, "", UserFiles());
    return found ? std::format("{}:{}", found->id, found->group) : found.error().message;
  };
  EXPECT_EQ(user(R"("runAsUser":0)"), "0:8");
  EXPECT_EQ(user(R"("runAsGroup":2)"), "7:2");
  EXPECT_EQ(user(R"("runAsUser":0,"runAsNonRoot":true)"),
            "container's runAsUser breaks non-root policy");
}

TEST(PodFields, strict_groups_leave_out_those_of_the_image) {
  const auto groups_under = [](std::string_view policy) {
    const json::Value pod = pod_with(std::format(
        R"("securityContext":{{"supplementalGroups":[5],"supplementalGroupsPolicy":"{}"}})",
        policy));
    const UserFiles files{"web:x:101:102::/srv:/bin/sh\n", "more:x:103:web\n"};
    return find_user(pod, json::Object(), "web", files).value().groups;
  };
  EXPECT_EQ(groups_under("Merge"), (std::vector<std::uint32_t>{5, 103}));
  EXPECT_EQ(groups_under("Strict"), std::vector<std::uint32_t>{5});
}

TEST(PodFields, name_the_host) {
  const auto name = [](std::string_view fields) {
    return full_host_name_of(pod_with(fields), "home");
  };
  EXPECT_EQ(name(R"("hostname":"one","subdomain":"all")"), "one");
  EXPECT_EQ(name(R"("subdomain":"all","setHostnameAsFQDN":true)"), "web.all.ns.svc.home");
  EXPECT_EQ(name(R"("hostname":"one","hostnameOverride":"a.example")"), "a.example");
}

TEST(PodFields, an_overridden_host_name_has_no_domain) {
  const json::Value pod = pod_with(R"("hostnameOverride":"a.example","subdomain":"all")");
  EXPECT_EQ(full_host_name_of(pod, "home"), "a.example");
  EXPECT_TRUE(hosts_text(pod, {"10.244.1.2"}, "home", "").ends_with("10.244.1.2\ta.example\n"));
}

TEST(PodFields, an_overridden_host_name_keeps_the_domain_that_it_asks_for) {
  const json::Value pod =
      pod_with(R"("hostnameOverride":"a","subdomain":"all","setHostnameAsFQDN":true)");
  EXPECT_EQ(full_host_name_of(pod, "home"), "a.all.ns.svc.home");
}

TEST(PodFields, the_throttle_counters_of_each_processor_are_masked) {
  os::MachineFacts machine;
  machine.architecture = "amd64";
  machine.processors = 2;
  const json::Value container = json_of(R"({"name":"c","command":["a"]})");
  const auto bundle = make_bundle(
      {pod_with(""), container, ImageConfig(), User(), Variables(), {}, "/r", "/p", "g", machine});
  for (const char* path : {"/cpu0/thermal_throttle", "/cpu1/thermal_throttle"})
    EXPECT_TRUE(json::serialize(bundle.value()).contains(path));
}

TEST(PodFields, aliases_and_the_subdomain_are_in_the_hosts_file) {
  const json::Value pod = pod_with(
      R"("subdomain":"all","hostAliases":[{"ip":"192.0.2.9","hostnames":["nas","films"]}])");
  const std::string hosts = hosts_text(pod, {"10.244.1.2"}, "home", "");
  EXPECT_TRUE(hosts.contains("10.244.1.2\tweb.all.ns.svc.home\tweb\n")) << hosts;
  EXPECT_TRUE(hosts.ends_with("192.0.2.9\tnas\tfilms\n")) << hosts;
}

TEST(PodFields, the_dns_policy_chooses_the_name_servers) {
  const std::string of_node = "search lan\nnameserver 192.168.1.1\n";
  const auto resolver = [&](std::string_view fields) {
    return resolver_text(pod_with(fields), {"10.96.0.10"}, "home", of_node);
  };
  EXPECT_TRUE(resolver(R"("dnsPolicy":"ClusterFirst")").contains("nameserver 10.96.0.10\n"));
  EXPECT_EQ(resolver(R"("dnsPolicy":"ClusterFirst","hostNetwork":true)"), of_node);
  EXPECT_EQ(resolver(R"("dnsPolicy":"ClusterFirstWithHostNet","hostNetwork":true)"),
            resolver(R"("dnsPolicy":"ClusterFirst")"));
  EXPECT_EQ(resolver(R"("dnsPolicy":"Default")"), of_node);
  EXPECT_EQ(resolver(R"("dnsPolicy":"None",
                        "dnsConfig":{"nameservers":["192.0.2.53"],"searches":["own"]})"),
            "search own\nnameserver 192.0.2.53\n");
}

/// Every address takes connections and never answers.
class RecordingNetwork final : public os::Network {
 public:
  struct Record {
    os::Address address;
    Bytes sent;
  };

  explicit RecordingNetwork(os::Clock& clock) : clock_(clock) {}
  Result<std::unique_ptr<os::Listener>> listen(const os::Address&, Accept) override {
    return fail(ErrorCode::unsupported, "nobody listens in this test");
  }
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override {
    records.push_back({address, Bytes()});
    return clock_.call_at(
        clock_.now(), [record = &records.back(), done = std::move(done)]() mutable {
          done(std::unique_ptr<os::Stream>(std::make_unique<RecordingStream>(*record)));
        });
  }
  std::unique_ptr<os::Operation> resolve(const std::string& host, Resolved done) override {
    return clock_.call_at(clock_.now(), [host, done = std::move(done)]() mutable {
      done(std::vector<std::string>{host});
    });
  }

  std::deque<Record> records;  // streams refer to them

 private:
  class RecordingStream final : public os::Stream {
   public:
    explicit RecordingStream(Record& record) : record_(record) {}
    void start(os::StreamObserver&) override {}
    void write(Bytes data) override { record_.sent += data; }
    std::size_t queued_bytes() const override { return 0; }
    void finish() override {}
    void set_reading(bool) override {}
    os::Address remote() const override { return record_.address; }
    os::Address local() const override { return {}; }

   private:
    Record& record_;
  };

  os::Clock& clock_;
};

struct PodFieldsTest : KubeletTest {
  PodFieldsTest() {
    // A World consists of references, so it cannot be assigned.
    std::construct_at(&world, os::World{loop, loop, peers, storage, plain.lane, plain.lane,
                                        plain.lane, plain.entropy, plain.board, plain.log});
    machine.fate = [this](const os::ContainerOrder& order) {
      last_order = order;
      return sim::PodMachine::Fate{.stubborn = true};
    };
  }

  /// Runs a new pod with one container, and returns its config.json. The arguments are fields of
  /// the container and of the spec, each with a comma before it.
  std::string run_pod(std::string_view container, std::string_view spec = "") {
    last_pod = std::format("p{}", ++pod_count);
    pod(last_pod,
        std::format(R"({{"containers":[{{"name":"c","image":"web"{}}}]{}}})", container, spec));
    EXPECT_TRUE(becomes(last_pod, "Running")) << container << spec;
    return machine.files[last_order.folder + "/config.json"];
  }
  /// The first connection that the node makes for such a container.
  RecordingNetwork::Record first_connection(std::string_view container) {
    const std::size_t before = peers.records.size();
    run_pod(container);
    loop.run_for(500ms);
    return peers.records.size() > before ? peers.records[before] : RecordingNetwork::Record();
  }
  /// Whether the next container starts within five seconds of `time` from now.
  bool restarts_after(Duration time) {
    const int before = machine.started;
    loop.run_for(time - 5s);
    return machine.started == before &&
           loop.run_until([&] { return machine.started > before; }, 10s);
  }

  RecordingNetwork peers{loop};
  os::ContainerOrder last_order;
  std::string last_pod;
  int pod_count = 0;
};

TEST_F(PodFieldsTest, a_pod_has_the_namespaces_of_the_node_that_it_asks_for) {
  const std::string own = run_pod("");
  for (const auto& [field, type] : {std::pair("hostPID", "pid"), std::pair("hostIPC", "ipc"),
                                    std::pair("hostNetwork", "network")}) {
    const std::string entry = std::format(R"("type":"{}")", type);
    EXPECT_TRUE(own.contains(entry)) << field;
    EXPECT_FALSE(run_pod("", std::format(R"(,"{}":true)", field)).contains(entry)) << field;
  }
}

TEST_F(PodFieldsTest, a_container_has_its_folder_terminal_and_message_file) {
  const std::string config =
      run_pod(R"(,"workingDir":"/work","tty":true,"terminationMessagePath":"/last")");
  EXPECT_TRUE(config.contains(R"("cwd":"/work")"));
  EXPECT_TRUE(config.contains(R"("terminal":true)") && last_order.terminal);
  EXPECT_TRUE(config.contains(R"("destination":"/last")"));
}

TEST_F(PodFieldsTest, services_are_in_the_variables_unless_the_pod_declines) {
  api.put("services", json_of(R"({"metadata":{"name":"db","namespace":"default"},
                                   "spec":{"clusterIP":"10.96.0.7","ports":[{"port":5432}]}})"));
  loop.run_for(1s);
  EXPECT_TRUE(run_pod("", R"(,"enableServiceLinks":true)").contains("DB_SERVICE_HOST=10.96.0.7"));
  EXPECT_FALSE(run_pod("", R"(,"enableServiceLinks":false)").contains("DB_SERVICE_HOST"));
}

TEST_F(PodFieldsTest, proc_is_masked_unless_the_container_declines) {
  EXPECT_TRUE(run_pod(R"(,"securityContext":{"procMount":"Default"})").contains("/proc/kcore"));
  EXPECT_FALSE(run_pod(R"(,"securityContext":{"procMount":"Unmasked"})").contains("/proc/kcore"));
}

TEST_F(PodFieldsTest, an_unconfined_container_has_no_profile_of_its_pod) {
  constexpr std::string_view confined = R"(,"securityContext":{
      "seccompProfile":{"type":"RuntimeDefault"},
      "appArmorProfile":{"type":"Localhost","localhostProfile":"strict"}})";
  const std::string with = run_pod("", confined);
  EXPECT_TRUE(with.contains(R"("seccomp":)"));
  EXPECT_TRUE(with.contains(R"("apparmorProfile":"strict")"));
  const std::string without = run_pod(R"(,"securityContext":{
      "seccompProfile":{"type":"Unconfined"},"appArmorProfile":{"type":"Unconfined"}})",
                                      confined);
  EXPECT_FALSE(without.contains(R"("seccomp":)"));
  EXPECT_FALSE(without.contains("apparmorProfile"));
}

TEST_F(PodFieldsTest, a_mount_has_the_options_that_it_asks_for) {
  const auto has_options = [&](std::string_view fields, std::string_view options) {
    return run_pod(std::format(R"(,"volumeMounts":[{{"name":"v","mountPath":"/v",{}}}])", fields),
                   R"(,"volumes":[{"name":"v","emptyDir":{}}])")
        .contains(std::format(R"(/volumes/v","options":["rbind",{}])", options));
  };
  EXPECT_TRUE(has_options(R"("mountPropagation":"None")", R"("rprivate","rw")"));
  EXPECT_TRUE(has_options(R"("readOnly":true)", R"("rprivate","ro")"));
  EXPECT_TRUE(
      has_options(R"("readOnly":true,"recursiveReadOnly":"Enabled")", R"("rprivate","ro","rro")"));
}

TEST_F(PodFieldsTest, a_claim_is_mounted_read_only_on_request) {
  api.put("persistentvolumes",
          json_of(R"({"metadata":{"name":"disk"},"spec":{"hostPath":{"path":"/srv/data"}}})"));
  api.put("persistentvolumeclaims", json_of(R"({"metadata":{"name":"data","namespace":"default"},
      "spec":{"volumeName":"disk"},"status":{"phase":"Bound"}})"));
  const std::string config = run_pod(
      R"(,"volumeMounts":[{"name":"v","mountPath":"/v"}])",
      R"(,"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data","readOnly":true}}])");
  EXPECT_TRUE(config.contains(R"("/srv/data","options":["rbind","rprivate","ro"])")) << config;
}

TEST_F(PodFieldsTest, an_http_probe_sends_its_path_and_headers_to_its_host) {
  const auto request = first_connection(R"(,"ports":[{"name":"web","containerPort":8080}],
      "readinessProbe":{"httpGet":{"host":"192.0.2.1","port":"web","path":"/ready","scheme":"HTTP",
                                   "httpHeaders":[{"name":"X-Token","value":"7"}]}})");
  EXPECT_EQ(request.address.to_string(), "192.0.2.1:8080");
  EXPECT_TRUE(request.sent.starts_with("GET /ready HTTP/1.1\r\n")) << request.sent;
  EXPECT_TRUE(lower(request.sent).contains("\r\nx-token: 7\r\n")) << request.sent;
}

TEST_F(PodFieldsTest, an_https_probe_begins_with_a_tls_handshake) {
  EXPECT_TRUE(first_connection(R"(,"readinessProbe":{"httpGet":{"port":443,"scheme":"HTTPS"}})")
                  .sent.starts_with("\x16\x03"));
}

TEST_F(PodFieldsTest, a_tcp_probe_connects_to_its_host) {
  EXPECT_EQ(first_connection(R"(,"readinessProbe":{"tcpSocket":{"host":"192.0.2.1","port":81}})")
                .address.to_string(),
            "192.0.2.1:81");
}

TEST_F(PodFieldsTest, a_grpc_probe_asks_for_its_service) {
  const auto request =
      first_connection(R"(,"readinessProbe":{"grpc":{"port":9000,"service":"orders"}})");
  EXPECT_EQ(request.address.to_string(), "10.244.1.2:9000");
  EXPECT_TRUE(request.sent.starts_with("PRI * HTTP/2.0") && request.sent.contains("orders"));
}

TEST_F(PodFieldsTest, a_probe_has_its_delay_timeout_period_and_threshold) {
  run_pod(R"(,"startupProbe":{"httpGet":{"port":80},"initialDelaySeconds":100,"timeoutSeconds":20,
                              "periodSeconds":30,"failureThreshold":2})");
  EXPECT_TRUE(restarts_after(100s + 20s + 30s + 20s + 5s));  // the last is the pod's grace period
}

TEST_F(PodFieldsTest, a_container_has_the_grace_period_of_its_pod) {
  run_pod(R"(,"livenessProbe":{"httpGet":{"port":80},"failureThreshold":1})",
          R"(,"terminationGracePeriodSeconds":60)");
  EXPECT_TRUE(restarts_after(61s));
}

TEST_F(PodFieldsTest, a_container_has_the_grace_period_of_the_probe_that_it_fails) {
  run_pod(R"(,"livenessProbe":{"httpGet":{"port":80},"failureThreshold":1,
                               "terminationGracePeriodSeconds":60})");
  EXPECT_TRUE(restarts_after(61s));
}

TEST_F(PodFieldsTest, a_container_is_ready_only_after_its_post_start_hook) {
  run_pod(R"(,"lifecycle":{"postStart":{"sleep":{"seconds":20}}})");
  const auto ready = [&] { return kube::is_pod_ready(*api.find("pods", "default/" + last_pod)); };
  EXPECT_FALSE(loop.run_until(ready, 15s));
  EXPECT_TRUE(loop.run_until(ready, 10s));
}

TEST_F(PodFieldsTest, a_hook_sends_its_http_request) {
  EXPECT_TRUE(first_connection(R"(,"lifecycle":{"postStart":{"httpGet":{"port":80,"path":"/up"}}})")
                  .sent.starts_with("GET /up "));
}

TEST_F(KubeletTest, a_rule_restarts_a_container_only_for_its_exit_codes) {
  machine.fate = [runs = 0](const os::ContainerOrder&) mutable {
    return sim::PodMachine::Fate{.lives = 1s, .code = ++runs == 1 ? 42 : 1};
  };
  pod("p", R"({"restartPolicy":"Never","containers":[{"name":"c","image":"web",
      "restartPolicy":"Never",
      "restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"In","values":[42]}}]}]})");
  ASSERT_TRUE(becomes("p", "Failed"));
  EXPECT_EQ(machine.started, 2);
}

TEST_F(KubeletTest, a_power_cut_does_not_repeat_the_init_container_of_a_never_pod) {
  std::string starts;
  machine.fate = [&starts](const os::ContainerOrder& order) {
    const bool is_init = order.log.contains("/init/");
    starts += is_init ? "init " : "main ";
    return is_init ? sim::PodMachine::Fate{.lives = 1s} : sim::PodMachine::Fate{};
  };
  pod("p", R"({"restartPolicy":"Never","initContainers":[{"name":"init","image":"web"}],
      "containers":[{"name":"c","image":"web","restartPolicy":"OnFailure"}]})");
  ASSERT_TRUE(becomes("p", "Running"));
  cut_power();
  loop.run_for(60s);
  EXPECT_EQ(starts, "init main main ");
  EXPECT_EQ(phase("p"), "Running");
}

TEST_F(KubeletTest, each_status_is_valid_while_an_init_container_runs_again) {
  int init_runs = 0;
  machine.fate = [&init_runs](const os::ContainerOrder& order) {
    if (!order.log.contains("/init/")) return sim::PodMachine::Fate{};
    ++init_runs;
    return sim::PodMachine::Fate{.lives = 5s, .code = init_runs == 2 || init_runs == 3 ? 1 : 0};
  };
  pod("p", R"({"restartPolicy":"OnFailure","initContainers":[{"name":"init","image":"web"}]})");
  ASSERT_TRUE(becomes("p", "Running"));
  json::Value old = *api.find("pods", "default/p");
  const auto& type = kube::schema::must_find_type("", "v1", "Pod");
  const auto runs_again = [&] {
    const json::Value& now = *api.find("pods", "default/p");
    for (const kube::FieldError& error : kube::validate({type, now, &old, "status"}))
      EXPECT_FALSE(error.field.contains("Statuses")) << error.field << ": " << error.body();
    old = now;
    return init_runs == 4 && phase("p") == "Running";
  };
  cut_power();
  EXPECT_TRUE(loop.run_until(runs_again, 300s));
}

}  // namespace
}  // namespace tripod::kubelet

namespace tripod::scheduler {
namespace {

using PreemptionPolicyTest = SchedulerTest;

TEST_F(PreemptionPolicyTest, a_pod_preempts_only_if_its_policy_allows_it) {
  const auto add_important = [&](std::string_view name, std::string_view policy) {
    api.put("pods", parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}},
        "spec":{{"priority":100,"preemptionPolicy":"{}",
                 "containers":[{{"name":"c","resources":{{"requests":{{"cpu":"1"}}}}}}]}}}})",
                                      name, policy)));
  };
  const auto has_preempted = [&] { return !events("Preempted").empty(); };
  constexpr std::chrono::seconds timeout{30};
  node("node-1", 1);
  pod("low", "1");
  ASSERT_TRUE(loop.run_until([&] { return where("low") == "node-1"; }, timeout));
  add_important("waits", "Never");
  EXPECT_FALSE(loop.run_until(has_preempted, timeout));
  add_important("preempts", "PreemptLowerPriority");
  EXPECT_TRUE(loop.run_until(has_preempted, timeout));
}

}  // namespace
}  // namespace tripod::scheduler
