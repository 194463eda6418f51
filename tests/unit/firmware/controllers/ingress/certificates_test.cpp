#include "firmware/controllers/ingress/certificates/controller.h"
#include "firmware/controllers/queue_keys.h"
#include "platform/base/encoding/base64.h"
#include "platform/pki/local_authority.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

using std::chrono::days;

constexpr const char* notes_secret = "kube-system/tripod-local.notes.local";

struct SettableClock final : os::Clock {
  explicit SettableClock(os::Clock& base) : lower(base) {}
  MonotonicTime now() const override { return lower.now(); }
  WallTime wall_now() const override { return lower.wall_now() + offset; }
  std::unique_ptr<os::Operation> call_at(MonotonicTime when, os::Callback callback) override {
    return lower.call_at(when, std::move(callback));
  }

  os::Clock& lower;
  days offset{0};
};

struct LocalCertificatesTest : ClusterTest {
  void SetUp() override {
    hub.start(scope);
    scope.spawn(events.run());
    controller.start(scope, object_of_key);
  }
  void TearDown() override {
    scope.cancel();
    loop.run_for(5s);
  }
  pki::KeyPair new_authority() {
    return pki::create_local_authority(loop.wall_now(), loop.wall_now(), board.entropy)->pair();
  }
  void publish() {
    std::vector<kube::LocalHost> claims;
    for (const json::Value& each : api.list("ingresses")) kube::add_host_claims(each, claims);
    table = kube::assign_local_hosts(claims, kube::board_hosts("board-1"), table);
    json::Value map = kube::make_object({"", "v1", "ConfigMap"}, kube::local_hosts_namespace,
                                        kube::local_hosts_name);
    json::set(map, {"data"}, table.to_data());
    api.put("configmaps", std::move(map));
    loop.run_for(10s);
  }
  void add(std::string_view ns, std::string_view host, std::string_view tls = "",
           std::string_view annotations = "") {
    api.put("ingresses", parse(std::format(R"({{"metadata":{{"namespace":"{0}","name":"{1}",
      "annotations":{{{3}}}}},"spec":{{"rules":[{{"host":"{1}"}}],"tls":[{2}]}}}})",
                                           ns, host, tls, annotations)));
    publish();
  }
  pki::KeyPair pair_of(std::string_view key = notes_secret) {
    const json::Value* secret = api.find("secrets", key);
    return secret != nullptr ? pair_in_secret(*secret) : pki::KeyPair();
  }
  pki::CertificateFacts facts_of(std::string_view key = notes_secret) {
    return pki::describe(pair_of(key).certificate_pem).value_or(pki::CertificateFacts());
  }
  void set_data(std::string_view key, std::string_view field, std::string_view content) {
    api.modify("secrets", key, [&](json::Value& secret) {
      json::set(secret, {"data", field}, json::Value(to_base64(content)));
    });
    loop.run_for(10s);
  }
  void go_to_day(int day) {
    clock.offset = days(day);
    loop.run_for(70s);
  }
  bool is_good() {
    return pki::is_signed_by(pair_of().certificate_pem, authority.certificate_pem) &&
           pki::is_matching_pair(pair_of(), board.entropy) &&
           facts_of().not_before < clock.wall_now() &&
           clock.wall_now() + days(100) < facts_of().not_after;
  }

  test::TestWorld board{loop, "a"};
  SettableClock clock{loop};
  pki::KeyPair authority = new_authority();
  kube::LocalHostTable table;
  kube::Client client{api, loop, {}};
  kube::EventRecorder events{client, Logger(board.log, "test"), "test"};
  Hub hub{{client, events, board.entropy, Logger(board.log, "test")}};
  LocalCertificateController controller{
      hub,
      {loop, clock, board.network, board.storage, board.lane, board.lane, board.lane, board.entropy,
       board.board, board.log},
      [this] { return authority; }};
  Scope scope{loop};
};

TEST_F(LocalCertificatesTest, renews_for_ten_years_and_is_idle_in_between) {
  add("a", "notes.local");
  std::set<std::string> keys;
  for (int day = 0; day < 3650; day += 25) {
    api.writes.clear();
    go_to_day(day);
    ASSERT_TRUE(is_good()) << day;
    EXPECT_LT(facts_of().not_after - facts_of().not_before, days(825));
    const bool is_new = keys.insert(pair_of().key_pem).second;
    EXPECT_TRUE(is_new || api.writes.empty());
  }
  EXPECT_EQ(keys.size(), 15U);
}

TEST_F(LocalCertificatesTest, recovers_from_wrong_clocks) {
  add("a", "notes.local");
  for (const int day : {-20'000, 300, 5000, 9000}) {
    const pki::KeyPair before = pair_of();
    go_to_day(day);
    EXPECT_EQ(pair_of() == before, day < 0 || day == 9000);
    EXPECT_EQ(board.log.faults().size(), day == 9000 ? 1U : 0U);
    go_to_day(0);
    EXPECT_TRUE(is_good()) << day;
  }
}

TEST_F(LocalCertificatesTest, mends_its_secret_and_removes_it_with_the_host) {
  add("a", "notes.local");
  set_data(notes_secret, "tls.crt", "damaged");
  EXPECT_TRUE(is_good());
  set_data(notes_secret, "tls.key", *pki::make_key(board.entropy));
  EXPECT_TRUE(is_good());
  api.remove("secrets", notes_secret);
  loop.run_for(10s);
  EXPECT_TRUE(is_good());
  authority = new_authority();
  loop.run_for(10s);
  EXPECT_TRUE(is_good());
  api.remove("ingresses", "a/notes.local");
  publish();
  EXPECT_TRUE(api.list("secrets").empty() && api.list("ingresses").empty());
}

TEST_F(LocalCertificatesTest, gives_a_namespace_only_its_own_names) {
  add("a", "notes.apps.home.arpa");
  add("b", "mine.local", R"({"secretName":"tls","hosts":["notes.apps.home.arpa","*.local",
    "*.apps.home.arpa","*.home.arpa","tripod.local","board-1.local"]})");
  EXPECT_EQ(facts_of("b/tls").names, std::vector<std::string>{"mine.local"});
  EXPECT_EQ(api.list("secrets").size(), 2U);
}

TEST_F(LocalCertificatesTest, neither_changes_nor_shadows_the_certificate_of_a_user) {
  add("a", "notes.home.arpa", R"({"secretName":"tls"})");
  const auto own = pki::Authority::create("own", days(9), loop.wall_now(), board.entropy)
                       ->issue({.common_name = "own", .names = {"*.home.arpa"}, .server = true},
                               loop.wall_now(), board.entropy);
  set_data("a/tls", "tls.crt", own->certificate_pem);
  add("a", "wiki.home.arpa");
  EXPECT_EQ(api.list("secrets").size(), 1U);
  api.remove("ingresses", "a/notes.home.arpa");
  publish();
  EXPECT_EQ(pair_of("a/tls").certificate_pem, own->certificate_pem);
  EXPECT_EQ(api.list("secrets").size(), 2U);
}

TEST_F(LocalCertificatesTest, fills_no_secret_that_is_meant_for_another_issuer) {
  api.put("certificates", parse(R"({"metadata":{"namespace":"a","name":"c"},
    "spec":{"secretName":"one"}})"));
  add("a", "one.local", R"({"secretName":"one"})");
  add("a", "two.local", R"({"secretName":"two"})", R"("cert-manager.io/issuer":"x")");
  add("a", "three.local", "", R"("tripod.dev/local-certificate":"false")");
  EXPECT_TRUE(api.list("secrets").empty());
  add("a", "notes.local", R"({"secretName":"mixed","hosts":["notes.local","example.org"]})");
  EXPECT_TRUE(is_good());
  EXPECT_EQ(api.list("secrets").size(), 1U);
}

TEST_F(LocalCertificatesTest, leaves_a_user_time_to_create_a_secret_again) {
  api.put("secrets", kube::make_object({"", "v1", "Secret"}, "a", "tls"));
  add("a", "notes.local", R"({"secretName":"tls"})");
  api.remove("secrets", "a/tls");
  loop.run_for(3min);
  EXPECT_TRUE(api.list("secrets").empty());
  loop.run_for(4min);
  EXPECT_EQ(facts_of("a/tls").names.size(), 1U);
}

TEST_F(LocalCertificatesTest, lists_a_secret_for_the_class_of_an_annotation) {
  add("a", "notes.local", "", R"("kubernetes.io/ingress.class":"traefik")");
  EXPECT_NE(api.find("ingresses", "kube-system/tripod-local.traefik"), nullptr);
}

TEST_F(LocalCertificatesTest, reports_a_refusal_and_goes_on_with_other_hosts) {
  api.intercept = [](const http::RequestHead& head) {
    return head.path.ends_with("/a/secrets") ? 403 : 0;
  };
  add("a", "one.local", R"({"secretName":"one"})");
  add("b", "notes.local");
  EXPECT_TRUE(is_good());
  EXPECT_EQ(count_events("CertificateFailed"), 1U);
  EXPECT_EQ(board.log.faults().size(), 1U);
  api.intercept = {};
  go_to_day(0);
  EXPECT_TRUE(board.log.faults().empty());
}

}  // namespace
}  // namespace tripod::controllers
