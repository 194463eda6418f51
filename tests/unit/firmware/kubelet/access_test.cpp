// The kubelet's authentication and authorization of its callers, and the cache of the answers.

#include "firmware/kubelet/doors/access.h"

#include <gtest/gtest.h>

#include "platform/http/in_process.h"
#include "platform/json/items.h"
#include "tests/unit/firmware/support/test_world.h"

namespace tripod::kubelet {
namespace {

/// An API server that allows the group "readers" everything, and takes every token for a user.
struct Reviews final : http::Handler {
  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override {
    const auto body = co_await http::read_all(*exchange, 65536);
    last = json::parse(body.value()).value();
    ++count;
    json::Value answer = json::parse(R"({"status":{"authenticated":true,"user":{
        "username":"robot","uid":"7","groups":["readers"],"extra":{"scope":["a"]}}}})")
                             .value();
    json::set(
        answer, {"status", "allowed"},
        std::ranges::contains(json::items_of(last, "spec", "groups"), "readers", json::as_string) &&
            (only_part.empty() ||
             only_part == json::get_string(last, "spec", "resourceAttributes", "subresource")));
    exchange->respond({.status = is_broken ? 500 : 201, .headers = {}});
    std::ignore = co_await exchange->write(std::make_shared<const Bytes>(json::serialize(answer)));
    exchange->finish();
  }

  json::Value last;
  int count = 0;
  bool is_broken = false;
  std::string only_part;
};

struct Request final : http::Exchange {
  const http::RequestHead& request() const override { return head; }
  const http::Peer& peer() const override { return caller; }
  Task<Result<std::optional<Bytes>>> read() override { co_return std::nullopt; }
  void respond(http::ResponseHead /*head*/) override {}
  Task<Result<>> write(SharedBytes /*data*/) override { co_return Result<>(); }
  void finish(http::Headers /*trailers*/) override {}

  http::RequestHead head;
  http::Peer caller;
};

struct KubeletAccessTest : testing::Test {
  void TearDown() override { run(transport.drain()); }
  void run(Task<void> task) {
    Scope scope(loop);
    scope.spawn(std::move(task));
    ASSERT_TRUE(loop.run_until([&] { return scope.idle(); }, std::chrono::seconds(20)));
  }
  static Task<void> ask(DoorAccess* access, const Request* request, int* status) {
    *status = co_await access->judge(request);
  }
  int status_of(Request& request) {
    request.head.method = "GET";
    request.head.path = path;
    int status = 0;
    run(ask(&access, &request, &status));
    return status;
  }
  int with_certificate(std::string name, std::vector<std::string> groups,
                       std::chrono::seconds lifetime = std::chrono::hours(1)) {
    Request request;
    request.caller.certificate = std::make_shared<const os::PeerCertificate>(
        os::PeerCertificate{std::move(name), std::move(groups), loop.wall_now() + lifetime});
    return status_of(request);
  }
  int with_token() {
    Request request;
    request.head.headers.add("authorization", "Bearer secret");
    return status_of(request);
  }

  test::VirtualLoop loop;
  std::string path = "/exec";
  Reviews reviews;
  http::InProcessTransport transport{loop, reviews, "system:node:board", {}};
  kube::Client api{transport, loop, {}};
  DoorAccess access{api, loop, "board"};
};

TEST_F(KubeletAccessTest, an_expired_or_nameless_certificate_is_nobodys) {
  for (const char* group : {"system:masters", "readers"}) {
    EXPECT_EQ(with_certificate("anna", {group}), 200);
    EXPECT_EQ(with_certificate("anna", {group}, -std::chrono::seconds(1)), 401);
    EXPECT_EQ(with_certificate("", {group}), 401);
  }
}

TEST_F(KubeletAccessTest, pods_and_health_need_no_right_to_proxy) {
  for (const auto& [part, asked, status] : {std::tuple("pods", "/pods", 200),
                                            {"pods", "/exec", 403},
                                            {"healthz", "/healthz", 200},
                                            {"healthz", "/configz", 403},
                                            {"proxy", "/configz", 200},
                                            {"proxy", "/metrics", 403}}) {
    reviews.only_part = part;
    path = asked;
    EXPECT_EQ(with_certificate(part, {"readers"}), status) << part << " " << asked;
  }
}

TEST_F(KubeletAccessTest, an_answer_is_cached_for_the_same_name_and_groups_only) {
  EXPECT_EQ(with_certificate("ann", {"a", "readers"}), 200);
  EXPECT_EQ(with_certificate("ann", {"a", "readers"}), 200);
  EXPECT_EQ(reviews.count, 1);
  EXPECT_EQ(with_certificate("ann", {}), 403);
  EXPECT_EQ(with_certificate("ann", {"areaders"}), 403);
  EXPECT_EQ(with_certificate("anna", {"readers"}), 200);
  EXPECT_EQ(reviews.count, 4);
}

TEST_F(KubeletAccessTest, the_authorizer_is_told_the_uid_and_extras_of_a_token) {
  EXPECT_EQ(with_token(), 200);
  EXPECT_EQ(json::get_string(reviews.last, "spec", "uid"), "7");
  EXPECT_EQ(json::items_of(reviews.last, "spec", "extra", "scope").size(), 1U);
}

TEST_F(KubeletAccessTest, a_review_that_failed_is_not_cached) {
  reviews.is_broken = true;
  EXPECT_EQ(with_token(), 401);
  EXPECT_EQ(with_certificate("ann", {"readers"}), 403);
  reviews.is_broken = false;
  EXPECT_EQ(with_token(), 200);
  EXPECT_EQ(with_certificate("ann", {"readers"}), 200);
}

}  // namespace
}  // namespace tripod::kubelet
