#include <gtest/gtest.h>

#include "firmware/kubelet/doors/logs.h"
#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/probing/checker.h"
#include "firmware/kubelet/probing/count.h"
#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

TEST(Admission, two_pods_do_not_get_one_host_port) {
  const auto pod = [](std::string_view port) {
    return json::parse(std::format(R"({{"spec":{{"containers":[{{"ports":[{}]}}]}}}})", port))
        .value();
  };
  const json::Value here = pod(R"({"hostPort":80,"protocol":"TCP","hostIP":"10.0.0.1"})");
  EXPECT_TRUE(share_host_port(here, here));
  EXPECT_TRUE(share_host_port(here, pod(R"({"hostPort":80,"protocol":"TCP"})")));
  EXPECT_FALSE(share_host_port(here, pod(R"({"hostPort":80,"protocol":"UDP"})")));
  EXPECT_FALSE(
      share_host_port(here, pod(R"({"hostPort":80,"protocol":"TCP","hostIP":"10.0.0.2"})")));
  const json::Value without = pod(R"({"containerPort":80,"protocol":"TCP"})");
  EXPECT_FALSE(share_host_port(without, without));
}

std::string refusal(std::string_view spec) {
  const kube::Amounts used{{"pods", kube::Quantity::from_int(2)},
                           {"cpu", kube::Quantity::from_milli(1500)}};
  const json::Value all = json::parse(R"({"cpu":"2","memory":"1Gi","pods":"110"})").value();
  const auto found = refusal_of(json::Object{{"spec", json::parse(spec).value()}}, used, &all);
  return found ? std::format("{}: {}", found->reason, found->message) : "";
}

TEST(Admission, takes_what_there_is_room_for) {
  EXPECT_EQ(refusal(R"({"containers":[{"resources":{"requests":{"cpu":"500m"}}}]})"), "");
  EXPECT_EQ(refusal(R"({"containers":[{"resources":{"requests":{"cpu":"501m"}}}]})"),
            "OutOfcpu: Node didn't have enough resource: cpu, requested: 501, used: 1500, "
            "capacity: 2000");
  EXPECT_EQ(refusal(R"({"os":{"name":"windows"}})"),
            "PodOSNotSupported: Failed to admit pod as the OS field doesn't match node OS");
}

TEST(Admission, lets_pods_set_only_what_is_theirs) {
  const auto with = [](std::string_view name, std::string_view more = "") {
    return refusal(
        std::format(R"({{"securityContext":{{"sysctls":[{{"name":"{}"}}]}}{}}})", name, more));
  };
  EXPECT_EQ(with("net.ipv4.tcp_syncookies"), "");
  EXPECT_EQ(with("kernel/shm_rmid_forced"), "");
  EXPECT_EQ(with("kernel.msgmax"),
            "SysctlForbidden: forbidden sysctl: \"kernel.msgmax\" not allowlisted");
  EXPECT_EQ(with("net.ipv4.tcp_syncookies", R"(,"hostNetwork":true)"),
            "SysctlForbidden: forbidden sysctl: \"net.ipv4.tcp_syncookies\" not allowed with host "
            "net enabled");
}

TEST(Probe, counts_in_a_row) {
  ProbeCount count({.successes = 1, .failures = 2});
  EXPECT_EQ(count.add(false), std::nullopt);
  EXPECT_EQ(count.add(true), true);
  EXPECT_EQ(count.add(false), std::nullopt);
  EXPECT_EQ(count.add(false), false);
}

TEST(Log, line_is_read_as_runtimes_write_it) {
  const auto line = parse_log_line("2026-12-23T05:10:41.1Z stderr P a b ");
  ASSERT_TRUE(line);
  EXPECT_EQ(line->time, "2026-12-23T05:10:41.1Z");
  EXPECT_EQ(line->stream, "stderr");
  EXPECT_FALSE(line->whole);
  EXPECT_EQ(line->text, "a b ");
  EXPECT_FALSE(parse_log_line("nothing"));
}

TEST_F(KubeletTest, reports_no_version_of_kube_proxy) {
  const auto reported = [&](std::string_view field) {
    return json::get_string(*api.find("nodes", "board"), "status", "nodeInfo", field);
  };
  ASSERT_TRUE(loop.run_until([&] { return reported("kubeletVersion") == "v1"; }, 6min));
  EXPECT_EQ(reported("kubeProxyVersion"), "");
}

TEST_F(KubeletTest, reports_the_generation_of_a_pod_that_it_has_seen) {
  const auto observes = [&](std::int64_t generation) {
    const json::Value& object = *api.find("pods", "default/web");
    const json::Value* ready = kube::condition(object, "Ready");
    return json::get_int(object, "status", "observedGeneration") == generation &&
           ready != nullptr && json::get_int(*ready, "observedGeneration") == generation;
  };
  pod("web");
  ASSERT_TRUE(becomes("web", "Running"));
  EXPECT_TRUE(observes(1));
  api.modify("pods", "default/web", [](json::Value& object) {
    json::set(object, {"spec", "activeDeadlineSeconds"}, json::Value(1000));
  });
  EXPECT_TRUE(loop.run_until([&] { return observes(2); }, 10s));
}

/// A connection to a gRPC plugin. It keeps the message of the first call, and answers {1: "hi"}.
class StubPluginStream final : public os::Stream {
 public:
  StubPluginStream(os::Clock& clock, Bytes& request) : clock_(clock), request_(request) {}
  void start(os::StreamObserver& observer) override { observer_ = &observer; }
  void write(Bytes data) override {
    constexpr std::size_t preface_bytes = 24;
    constexpr std::size_t frame_head_bytes = 9;
    constexpr std::size_t grpc_head_bytes = 5;
    sent_ += data;
    const auto byte = [&](std::size_t at) -> std::size_t {
      return static_cast<unsigned char>(sent_[at]);
    };
    for (std::size_t at = preface_bytes; !answer_ && at + frame_head_bytes <= sent_.size();) {
      const std::size_t size = byte(at + 1) * 256 + byte(at + 2);
      const bool is_data = byte(at + 3) == 0;
      at += frame_head_bytes + size;
      if (!is_data || at > sent_.size()) continue;
      request_ = sent_.substr(at - size, size).substr(grpc_head_bytes);
      answer_ = clock_.call_at(clock_.now(), [this] { observer_->on_data(answer_frames()); });
    }
  }
  std::size_t queued_bytes() const override { return 0; }
  void finish() override {}
  void set_reading(bool) override {}
  os::Address remote() const override { return {}; }
  os::Address local() const override { return {}; }

 private:
  static Bytes answer_frames() {
    using namespace std::string_literals;
    return "\0\0\0\4\0\0\0\0\0"s +                              // SETTINGS
           "\0\0\020\1\4\0\0\0\1\210\0\013grpc-status\0010"s +  // HEADERS, with status 200
           "\0\0\011\0\1\0\0\0\1\0\0\0\0\4\012\002hi"s;         // DATA, which ends the stream
  }

  os::Clock& clock_;
  Bytes& request_;
  Bytes sent_;
  os::StreamObserver* observer_ = nullptr;
  std::unique_ptr<os::Operation> answer_;
};

class StubPluginNetwork final : public os::Network {
 public:
  StubPluginNetwork(os::Clock& clock, Bytes& request) : clock_(clock), request_(request) {}
  Result<std::unique_ptr<os::Listener>> listen(const os::Address&, Accept) override {
    return fail(ErrorCode::unsupported, "nobody listens in this test");
  }
  std::unique_ptr<os::Operation> connect(const os::Address&, Connected done) override {
    return clock_.call_at(clock_.now(), [this, done = std::move(done)]() mutable {
      done(std::unique_ptr<os::Stream>(std::make_unique<StubPluginStream>(clock_, request_)));
    });
  }
  std::unique_ptr<os::Operation> resolve(const std::string&, Resolved done) override {
    return clock_.call_at(clock_.now(), [done = std::move(done)]() mutable {
      done(std::vector<std::string>{"127.0.0.1"});
    });
  }

 private:
  os::Clock& clock_;
  Bytes& request_;
};

/// Has what the simulated machine lacks: commands, which never end, and a plugin at every socket.
class StubRuntime final : public os::Containers {
 public:
  explicit StubRuntime(os::Clock& clock) : clock_(clock) {}
  Result<std::unique_ptr<os::Program>> execute(const std::string&, const std::string&, bool, bool,
                                               os::ProgramObserver&) override {
    return std::unique_ptr<os::Program>();
  }
  std::unique_ptr<os::Network> network_to(const std::string&) override {
    return std::make_unique<StubPluginNetwork>(clock_, last_request);
  }

  void find_runtime(std::move_only_function<void(Result<std::string>)>) override {}
  void observe(std::function<void(const std::string&)>) override {}
  void run(os::ContainerOrder, Done) override {}
  std::optional<os::ContainerEnd> end_of(const std::string&) override { return std::nullopt; }
  void signal(const std::string&, int) override {}
  void update(const std::string&, const std::string&, Done) override {}
  void remove(const std::string&, Done) override {}
  Result<std::unique_ptr<os::Program>> attach(const std::string&, os::ProgramObserver&) override {
    return fail(ErrorCode::unsupported, "no container runs in this test");
  }
  std::unique_ptr<os::Network> network_of(const std::string&) override { return nullptr; }

  Bytes last_request;  // that a plugin has got

 private:
  os::Clock& clock_;
};

struct StubRuntimeTest : KubeletTest {
  /// The kubelet's dependencies, with the stub in place of its runtime.
  Commons make_commons() {
    Commons& own = life->kubelet.commons();
    return {.options = own.options,
            .world = own.world,
            .api = own.api,
            .events = own.events,
            .images = own.images,
            .containers = runtime,
            .ground = own.ground,
            .volume_helper = own.volume_helper,
            .lane = own.lane,
            .network = own.network,
            .log = own.log};
  }
  template <typename T>
  Result<T> result_of(Task<Result<T>> task) {
    Result<T> result = fail(ErrorCode::unavailable, "the task has not ended");
    finish(store_result(std::move(task), &result));
    return result;
  }
  template <typename T>
  static Task<void> store_result(Task<Result<T>> task, Result<T>* result) {
    *result = co_await std::move(task);
  }

  StubRuntime runtime{loop};
};

TEST_F(StubRuntimeTest, an_exec_probe_fails_at_its_timeout) {
  Commons commons = make_commons();
  Checker checker(commons);
  machine.files["/container/config.json"] = "{}";
  const json::Value spec = json::Object();
  const CheckedContainer checked{.spec = spec, .folder = "/container", .ip = "10.244.1.2"};
  const json::Value probe = json::parse(R"({"exec":{"command":["sleep","1000"]}})").value();
  const MonotonicTime begun = loop.now();
  const Result<> outcome = result_of(checker.check(&probe, &checked, 7s));
  ASSERT_FALSE(outcome);
  EXPECT_TRUE(outcome.error() == ErrorCode::timeout) << outcome.error().message;
  EXPECT_TRUE(loop.now() >= begun + 7s && loop.now() < begun + 8s);
}

TEST_F(StubRuntimeTest, a_csi_driver_gets_tokens_as_secrets_if_it_asks_for_that) {
  constexpr std::uint32_t secrets_field = 7;  // of NodePublishVolumeRequest
  constexpr std::uint32_t context_field = 8;
  api.intercept = [](const http::RequestHead& head) {
    return head.path.ends_with("/token") ? 201 : 0;
  };
  api.put("csidrivers", json::parse(R"({"metadata":{"name":"a"},"spec":{
      "volumeLifecycleModes":["Ephemeral"],"tokenRequests":[{"audience":"vault"}]}})")
                            .value());
  Commons commons = make_commons();
  Csi volumes(commons);
  const Bytes info = "\012\011CSIPlugin\022\001a\042\0051.0.0";
  const Result<> added = result_of(volumes.drivers().add_plugin("/a.sock", info));
  ASSERT_TRUE(added) << added.error().message;
  const auto user = std::make_shared<const json::Value>(
      json::parse(R"({"metadata":{"name":"p","namespace":"default","uid":"u"}})").value());
  const json::Value source = json::parse(R"({"driver":"a"})").value();
  const auto has_tokens = [&](std::uint32_t number) {
    return PluginMessage::parse(runtime.last_request).value().field(number).bytes.contains("vault");
  };
  ASSERT_TRUE(result_of(volumes.publish({.pod = user, .name = "first", .source = &source})));
  EXPECT_TRUE(has_tokens(context_field));
  EXPECT_FALSE(has_tokens(secrets_field));
  api.modify("csidrivers", "a", [](json::Value& driver) {
    json::set(driver, {"spec", "serviceAccountTokenInSecrets"}, json::Value(true));
  });
  ASSERT_TRUE(result_of(volumes.publish({.pod = user, .name = "second", .source = &source})));
  EXPECT_FALSE(has_tokens(context_field));
  EXPECT_TRUE(has_tokens(secrets_field));
}

}  // namespace
}  // namespace tripod::kubelet
