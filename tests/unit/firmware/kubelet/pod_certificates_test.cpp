// When the kubelet asks for a pod's certificate, and what it does with each answer.

#include "platform/pki/pem.h"
#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

struct PodCertificateTest : SilentServer {
  void SetUp() override {
    SilentServer::SetUp();
    api.put("serviceaccounts",
            *json::parse(R"({"metadata":{"name":"own","namespace":"default"}})"));
    for (const char* name : {"other", "beside"})
      api.put("configmaps",
              json::Object{{"metadata", json::Object{{"name", name}, {"namespace", "default"}}}});
    pod("web", R"({"serviceAccountName":"own","volumes":[
      {"name":"unused","projected":{"sources":[{"podCertificate":{"signerName":"example.com/nobody",
        "keyType":"ED25519","keyPath":"key"}}]}},
      {"name":"other","projected":{"sources":[{"serviceAccountToken":{"path":"token"}},
        {"configMap":{"name":"other"}}]}},
      {"name":"v","projected":{"sources":[{"configMap":{"name":"beside"}},
      {"podCertificate":{"signerName":"example.com/pods","keyType":"ED25519",
        "keyPath":"key","certificateChainPath":"chain"}}]}}],
      "containers":[{"name":"c","image":"web","volumeMounts":[{"name":"v","mountPath":"/v"},
        {"name":"other","mountPath":"/other"}]}]})");
  }
  bool asks(Duration within) {
    return loop.run_until([&] { return !open_request().empty(); }, within);
  }
  std::string open_request() {
    for (const json::Value& each : api.list("podcertificaterequests"))
      if (!json::find(each, "status", "conditions")) return kube::key_of(each);
    return {};
  }
  /// A certificate lasts an hour, and is due after half of that.
  void answer(std::string_view type, std::string_view certificate = "") {
    api.modify("podcertificaterequests", open_request(), [&](json::Value& request) {
      json::set(request, {"status"},
                json::Object{{"conditions", json::Array{json::Object{{"type", type}}}},
                             {"certificateChain", pki::write_pem("CERTIFICATE", certificate)},
                             {"beginRefreshAt", to_rfc3339(loop.wall_now() + 30min)},
                             {"notAfter", to_rfc3339(loop.wall_now() + 60min)}});
    });
  }
  std::string file(std::string_view name) const {
    for (const auto& [path, content] : machine.files)
      if (path.contains("/volumes/v/..") && path.ends_with(name)) return content;
    return {};
  }
  bool has_certificate(std::string_view certificate) {
    return loop.run_until(
        [&] { return file("/chain") == pki::write_pem("CERTIFICATE", certificate); }, 2min);
  }
};

TEST_F(PodCertificateTest, is_renewed_with_a_new_key_that_outlives_the_server) {
  ASSERT_TRUE(asks(10s));
  answer("Issued", "first");
  ASSERT_TRUE(becomes("web", "Running"));
  const std::string first_key = file("/key");
  kill_and_begin();
  EXPECT_FALSE(asks(29min));
  ASSERT_TRUE(asks(3min));
  loop.run_for(5s);
  kill_and_begin();
  loop.run_for(2min);
  EXPECT_EQ(api.list("podcertificaterequests").size(), 2U);
  EXPECT_EQ(file("/key"), first_key);
  answer("Issued", "second");
  ASSERT_TRUE(has_certificate("second"));
  EXPECT_TRUE(file("/key").starts_with("-----BEGIN PRIVATE KEY") && file("/key") != first_key);
  for (const auto& [path, content] : machine.files)
    EXPECT_TRUE(path.starts_with("/run/") || !content.contains("PRIVATE KEY")) << path;
}

TEST_F(PodCertificateTest, is_renewed_while_another_volume_fails_and_reports_its_own) {
  ASSERT_TRUE(asks(10s));
  answer("Issued", "first");
  ASSERT_TRUE(becomes("web", "Running"));
  api.remove("configmaps", "default/other");
  ASSERT_TRUE(asks(32min));
  answer("Issued", "second");
  EXPECT_TRUE(has_certificate("second"));
  api.remove("configmaps", "default/beside");
  EXPECT_TRUE(loop.run_until([&] { return has_event("keeps the files that it has"); }, 3min));
}

TEST_F(PodCertificateTest, stays_while_its_renewal_fails_and_the_pod_says_so) {
  ASSERT_TRUE(asks(10s));
  answer("Issued", "first");
  ASSERT_TRUE(becomes("web", "Running"));
  ASSERT_TRUE(asks(32min));
  answer("Denied");
  EXPECT_FALSE(asks(4min));
  ASSERT_TRUE(asks(4min));
  api.remove("podcertificaterequests", open_request());
  ASSERT_TRUE(asks(2min));
  EXPECT_TRUE(loop.run_until([&] { return has_event("expires at"); }, 10min));
  EXPECT_TRUE(loop.run_until([&] { return has_event("expired at"); }, 30min));
  EXPECT_TRUE(has_certificate("first"));
  EXPECT_EQ(phase("web"), "Running");
}

}  // namespace
}  // namespace tripod::kubelet
