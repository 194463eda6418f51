// Which servers an outgoing client accepts by their common name, over loopback.

#include "platform/tls/common_name.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "platform/http/server.h"
#include "platform/https/client.h"
#include "platform/linux/machine.h"
#include "platform/pki/local_authority.h"
#include "platform/tls/stream.h"

namespace tripod::https {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Greeter final : public http::Handler {
 public:
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    co_await http::send(*exchange, {200, {}}, share("accepted"));
  }
};

class CommonNameTest : public testing::Test {
 protected:
  void TearDown() override {
    if (world_.storage.exists(file_)) std::ignore = world_.storage.remove_file(file_);
  }

  pki::Authority self_signed(std::string name) {
    return *pki::Authority::create(std::move(name), std::chrono::days(10), now_, world_.entropy);
  }
  pki::KeyPair issue(const pki::Authority& by, std::string common_name,
                     std::vector<std::string> names = {}) {
    return *by.issue(
        {.common_name = std::move(common_name), .names = std::move(names), .server = true}, now_,
        world_.entropy);
  }
  const std::string& file_with(const std::string& pem) {
    CHECK(world_.storage.replace_file(file_, pem, 0600).has_value());
    return file_;
  }
  Outgoing trusting(const std::string& pem) {
    Outgoing outgoing;
    outgoing.trust_only(file_with(pem));
    return outgoing;
  }

  /// The answer of a server with that certificate, or the client's error.
  std::string ask(pki::KeyPair server, std::string host, Outgoing outgoing,
                  std::string bundle = {}) {
    std::string result;
    Scope scope(machine_->loop());
    scope.spawn(exchange(
        std::move(server), std::move(outgoing),
        {.host = "127.0.0.1", .server_name = std::move(host), .authority_pem = std::move(bundle)},
        &result));
    scope.when_idle([this] { machine_->loop().stop(); });
    machine_->loop().run();
    return result;
  }

  Task<void> exchange(pki::KeyPair pair, Outgoing outgoing, Service service, std::string* result) {
    const auto context = *tls::Context::open(tls::Context::Side::server,
                                             {.certificate_pem = pair.certificate_pem,
                                              .key_pem = pair.key_pem,
                                              .peers = tls::PeerCertificates::none,
                                              .alpn = {"http/1.1"}},
                                             world_.entropy);
    Greeter greeter;
    http::Server server(world_.executor, world_.clock, greeter, {}, Logger(world_.log, "test"),
                        [world = world_, context](std::unique_ptr<os::Stream> lower) {
                          return tls::accept(world, context, std::move(lower));
                        });
    service.port = server.listen(world_.network, {service.host, 0})->port;
    Client client(world_, std::move(outgoing));
    const auto answer = co_await client.ask(service, {.method = "GET", .path = "/"}, {}, {});
    *result = answer ? answer->body : answer.error().message;
    co_await client.drain();
    co_await server.drain(world_.clock.now());
  }

  std::vector<std::string> reported() const {
    std::vector<std::string> servers;
    for (const auto& [fault, why] : world_.log.faults()) {
      if (fault.first == tls::common_name_fault.name) servers.push_back(fault.second);
    }
    return servers;
  }

  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
  os::World world_ = machine_->world();
  WallTime now_ = world_.clock.wall_now();
  std::string file_ = std::format("{}ca-{:x}.crt", testing::TempDir(), world_.entropy.next());
  pki::Authority home_ = self_signed("Home CA");
  std::string home_pem_ = home_.pair().certificate_pem;
  pki::KeyPair nas_ = issue(home_, "nas.test");
};

TEST_F(CommonNameTest, counts_for_a_certificate_in_the_owners_file) {
  const pki::KeyPair own = nas_;  // without its CA
  EXPECT_THAT(ask(own, "other.test", trusting(own.certificate_pem)), HasSubstr("does not name"));
  EXPECT_THAT(reported(), IsEmpty());
  EXPECT_EQ(ask(own, "nas.test", trusting(own.certificate_pem)), "accepted");
  EXPECT_THAT(reported(), ElementsAre("nas.test"));
}

TEST_F(CommonNameTest, counts_below_the_owners_ca_however_that_is_given) {
  EXPECT_EQ(ask(nas_, "NAS.test", trusting(home_pem_)), "accepted");
  EXPECT_EQ(ask(nas_, "nas.test", {.system_ca_file = "", .ca_pem = home_pem_}), "accepted");
  EXPECT_EQ(ask(nas_, "nas.test", {}, home_pem_), "accepted");
  EXPECT_EQ(ask(issue(home_, "10.0.0.5"), "10.0.0.5", {}, home_pem_), "accepted");
  EXPECT_EQ(ask(issue(home_, "*.home.test"), "a.home.test", {}, home_pem_), "accepted");
  EXPECT_THAT(ask(issue(home_, "*.0.0.5"), "10.0.0.5", {}, home_pem_), HasSubstr("does not name"));
}

TEST_F(CommonNameTest, is_reported_until_the_server_has_an_alternative_name) {
  EXPECT_EQ(ask(nas_, "nas.test", {}, home_pem_), "accepted");
  EXPECT_THAT(reported(), ElementsAre("nas.test"));
  EXPECT_EQ(ask(issue(home_, "nas.test", {"nas.test"}), "nas.test", {}, home_pem_), "accepted");
  EXPECT_THAT(reported(), IsEmpty());
}

TEST_F(CommonNameTest, does_not_count_beside_an_alternative_name) {
  for (const char* other : {"other.test", "10.0.0.5"})
    EXPECT_THAT(ask(issue(home_, "nas.test", {other}), "nas.test", {}, home_pem_),
                HasSubstr("does not name"));
}

TEST_F(CommonNameTest, is_subject_to_name_constraints) {
  const pki::Authority local =
      *pki::create_local_authority(now_ - std::chrono::days(1), now_, world_.entropy);
  const std::string& pem = local.pair().certificate_pem;
  EXPECT_EQ(ask(issue(local, "nas.home.arpa"), "nas.home.arpa", {}, pem), "accepted");
  for (const char* name : {"nas.test", "192.0.2.1"})
    EXPECT_THAT(ask(issue(local, name), name, {}, pem), HasSubstr("do not permit"));
}

TEST_F(CommonNameTest, does_not_count_below_the_systems_roots) {
  const Outgoing outgoing{.system_ca_file = file_with(home_pem_),
                          .ca_pem = self_signed("other").pair().certificate_pem};
  EXPECT_THAT(ask(nas_, "nas.test", outgoing), HasSubstr("needs a subject alternative name"));
}

TEST_F(CommonNameTest, does_not_count_below_a_ca_of_the_cluster) {
  const Outgoing by_file{.cluster_ca_files = {file_ + ".absent", file_with(home_pem_)}};
  const Outgoing by_content{.system_ca_file = "", .ca_pem = home_pem_, .cluster_ca_pem = home_pem_};
  EXPECT_THAT(ask(nas_, "nas.test", by_file, home_pem_), HasSubstr("does not name"));
  EXPECT_THAT(ask(nas_, "nas.test", by_content), HasSubstr("does not name"));
  EXPECT_EQ(ask(issue(home_, "nas", {"nas.test"}), "nas.test", by_content), "accepted");
}

TEST_F(CommonNameTest, is_found_in_a_file_without_a_connection) {
  const std::string pem = home_pem_ + self_signed("hook.test").pair().certificate_pem +
                          self_signed("ca.test").pair().certificate_pem + nas_.certificate_pem +
                          issue(home_, "good.test", {"good.test"}).certificate_pem;
  EXPECT_THAT(pki::servers_by_common_name(pem, {"hook.test", "good.test"}),
              ElementsAre("hook.test", "nas.test"));
}

}  // namespace
}  // namespace tripod::https
