#include "firmware/controllers/credentials/certificates.h"

#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

/// A request is its common name, organizations and names: "system:node:a/system:nodes/10.0.0.1".
struct FakeSigner final : CertificateSigner {
  Result<Facts> read(const std::string& request) override {
    Facts facts;
    const std::size_t slash = request.find('/');
    if (slash == request.npos) return fail(ErrorCode::invalid, "no request");
    facts.common_name = request.substr(0, slash);
    facts.organizations.push_back(request.substr(slash + 1));
    return facts;
  }
  Result<std::string> sign(const std::string&, const Facts& facts, bool server,
                           std::chrono::seconds lifetime, WallTime) override {
    return std::format("{} {} {}", facts.common_name, server, lifetime.count());
  }
};

struct CertificateTest : ClusterTest {
  void make(std::string_view signer, std::string_view request) {
    json::Value object = parse(R"({"metadata":{"name":"r"},"spec":{"username":"system:node:a",
      "groups":["system:nodes"],"expirationSeconds":3600,
      "usages":["digital signature","client auth"]}})");
    json::set(object, {"spec", "signerName"}, json::Value(signer));
    json::set(object, {"spec", "request"}, json::Value(to_base64(request)));
    api.put("certificatesigningrequests", std::move(object));
    Config config = patient();
    config.signer = &signer_;
    start("a", std::move(config));
  }
  void approve() {
    api.modify("certificatesigningrequests", "r", [&](json::Value& object) {
      json::ensure_array(object, {"status", "conditions"})
          .push_back(json::Object{{"type", "Approved"},
                                  {"status", "True"},
                                  {"lastUpdateTime", to_rfc3339(loop.wall_now())}});
    });
  }
  const json::Value& request() { return *api.find("certificatesigningrequests", "r"); }

  FakeSigner signer_;
};

TEST_F(CertificateTest, signs_what_is_approved_and_removes_it_later) {
  make("kubernetes.io/kube-apiserver-client", "jane/developers");
  loop.run_for(5s);
  EXPECT_EQ(json::get_string(request(), "status", "certificate"), "");
  approve();
  ASSERT_TRUE(
      settle([&] { return !json::get_string(request(), "status", "certificate").empty(); }));
  EXPECT_EQ(json::get_string(request(), "status", "certificate"), to_base64("jane false 3600"));
  ASSERT_TRUE(settle([&] { return !api.find("certificatesigningrequests", "r"); }, 2h));
}

TEST_F(CertificateTest, signs_nothing_for_masters_or_strangers_among_nodes) {
  make("kubernetes.io/kube-apiserver-client", "jane/system:masters");
  approve();
  ASSERT_TRUE(settle([&] { return kube::condition(request(), "Failed") != nullptr; }));
  EXPECT_EQ(json::get_string(request(), "status", "certificate"), "");
  const json::Value kubelet = *json::parse(R"({"spec":{"usages":["client auth"],
    "signerName":"kubernetes.io/kube-apiserver-client-kubelet"}})");
  EXPECT_EQ(complain(kubelet, {"system:node:a", {"system:nodes"}, {}}), "");
  EXPECT_NE(complain(kubelet, {"jane", {"system:nodes"}, {}}), "");
  EXPECT_NE(complain(kubelet, {"system:node:a", {"others"}, {}}), "");
  EXPECT_NE(complain(kubelet, {"system:node:a", {"system:nodes"}, {"10.0.0.1"}}), "");
}

TEST_F(CertificateTest, approves_a_kubelet_only_if_the_api_allows_it) {
  make("kubernetes.io/kube-apiserver-client-kubelet", "system:node:a/system:nodes");
  loop.run_for(5s);  // the API in memory allows nothing
  EXPECT_EQ(kube::condition(request(), "Approved"), nullptr);
  EXPECT_FALSE(api.list("subjectaccessreviews").empty());
}

TEST_F(CertificateTest, the_request_of_a_pod_is_deleted_after_a_quarter_of_an_hour) {
  api.put("podcertificaterequests", parse(R"({"metadata":{"name":"r","namespace":"default"}})"));
  start();
  loop.run_for(14min);
  EXPECT_EQ(api.list("podcertificaterequests").size(), 1U);
  loop.run_for(2min);
  EXPECT_TRUE(api.list("podcertificaterequests").empty());
}

}  // namespace
}  // namespace tripod::controllers
