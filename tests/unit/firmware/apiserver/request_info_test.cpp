#include "firmware/apiserver/request/request_info.h"

#include <gtest/gtest.h>

#include "firmware/apiserver/auth/authorizer.h"

namespace tripod::apiserver {
namespace {

RequestInfo info_of(std::string_view method, std::string_view path, std::string_view query = {}) {
  auto info = parse_request(method, path, query);
  EXPECT_TRUE(info.has_value());
  return *info;
}

TEST(RequestInfo, reads_namespaced_resources_and_subresources) {
  const RequestInfo info = info_of("PUT", "/apis/apps/v1/namespaces/default/deployments/web/scale");
  EXPECT_TRUE(info.is_resource);
  EXPECT_EQ(info.verb, "update");
  EXPECT_EQ(info.group, "apps");
  EXPECT_EQ(info.name_space, "default");
  EXPECT_EQ(info.resource, "deployments");
  EXPECT_EQ(info.name, "web");
  EXPECT_EQ(info.subresource, "scale");
}

TEST(RequestInfo, tells_list_watch_and_collections_apart) {
  EXPECT_EQ(info_of("GET", "/api/v1/pods").verb, "list");
  EXPECT_EQ(info_of("GET", "/api/v1/pods", "watch=true").verb, "watch");
  EXPECT_EQ(info_of("GET", "/api/v1/watch/pods").verb, "watch");
  EXPECT_EQ(info_of("DELETE", "/api/v1/namespaces/a/pods").verb, "deletecollection");
  EXPECT_EQ(info_of("GET", "/api/v1/namespaces/a").resource, "namespaces");
  EXPECT_EQ(info_of("PUT", "/api/v1/namespaces/a/finalize").subresource, "finalize");
  EXPECT_FALSE(info_of("GET", "/api/v1").is_resource);
  EXPECT_FALSE(info_of("GET", "/readyz/etcd").is_resource);
}

TEST(RequestInfo, has_no_verb_for_other_methods_on_resources) {
  const RequestInfo proxied = info_of("OPTIONS", "/api/v1/namespaces/a/pods/web/proxy/x/y");
  EXPECT_TRUE(proxied.is_resource);
  EXPECT_EQ(proxied.subresource, "proxy");
  EXPECT_EQ(proxied.verb, "");
  // A rule for non-resource URLs must not open the resources of an aggregated server.
  for (std::string_view method : {"OPTIONS", "TRACE"}) {
    EXPECT_TRUE(info_of(method, "/apis/g/v1/things").is_resource) << method;
    EXPECT_EQ(info_of(method, "/apis/g/v1/things").verb, "") << method;
  }
  EXPECT_EQ(info_of("OPTIONS", "/api").verb, "options");
}

TEST(RequestInfo, takes_the_one_name_that_a_selector_asks_for) {
  const auto name = [](std::string_view method, std::string_view query) {
    return info_of(method, "/api/v1/namespaces/a/secrets", query).name;
  };
  EXPECT_EQ(name("GET", "fieldSelector=metadata.name%3Dx"), "x");
  EXPECT_EQ(name("GET", "watch=1&fieldSelector=type%3Dy,metadata.name%3D%3Dx"), "x");
  // Whoever may delete or change one by its name may not do so to a collection.
  EXPECT_EQ(name("DELETE", "fieldSelector=metadata.name%3Dx"), "");
  EXPECT_EQ(name("PATCH", "fieldSelector=metadata.name%3Dx"), "");
  EXPECT_EQ(name("GET", "fieldSelector=metadata.name%21%3Dx"), "");
  EXPECT_EQ(name("GET", "fieldSelector=metadata.name%3D.."), "");
  EXPECT_EQ(name("POST", "fieldSelector=metadata.name%3Dx"), "");
}

TEST(RequestInfo, reads_booleans_as_clients_write_them) {
  for (std::string_view no : {"false", "False", "FALSE", "0"}) {
    EXPECT_EQ(info_of("GET", "/api/v1/pods", std::format("watch={}", no)).verb, "list") << no;
  }
  for (std::string_view yes : {"true", "True", "1", ""}) {
    EXPECT_EQ(info_of("GET", "/api/v1/pods", std::format("watch={}", yes)).verb, "watch") << yes;
  }
}

TEST(RequestInfo, refuses_broken_escapes) {
  EXPECT_FALSE(parse_request("GET", "/api/v1/%zz", "").has_value());
}

TEST(Authorizer, lets_masters_do_everything_and_strangers_nothing) {
  const NodeGraph nodes;
  const rbac::Grants grants;
  const Evidence evidence{nodes, grants};
  const Caller admin{.user = "admin", .groups = {"system:masters"}, .authenticated = true};
  const Caller stranger{.user = "eve", .groups = {"system:authenticated"}, .authenticated = true};
  const RequestInfo pods = info_of("GET", "/api/v1/namespaces/default/pods");
  EXPECT_TRUE(is_allowed(admin, pods, evidence));
  EXPECT_FALSE(is_allowed(stranger, pods, evidence));
  const kube::StatusError denied = refusal(stranger, pods);
  EXPECT_EQ(denied.code, 403);
  EXPECT_EQ(denied.message(),
            "pods is forbidden: User \"eve\" cannot list resource \"pods\" in API group \"\" in "
            "the namespace "
            "\"default\"");
  EXPECT_TRUE(is_allowed(stranger, info_of("GET", "/readyz"), evidence));
}

TEST(Caller, is_nobody_by_a_certificate_that_is_over) {
  const WallTime now(std::chrono::days(20'000));
  http::Peer peer;
  peer.certificate = std::make_shared<os::PeerCertificate>(
      os::PeerCertificate{"late", {"system:masters"}, now - std::chrono::seconds(1)});
  const auto caller = identify(peer, now);
  ASSERT_FALSE(caller.has_value());
  EXPECT_EQ(caller.error().code, 401);
}

TEST(Identify, whoever_was_sent_by_a_node_to_an_api_server_is_nobody) {
  const WallTime now{std::chrono::seconds(1'000'000'000)};
  http::Peer peer;
  peer.certificate = std::make_shared<os::PeerCertificate>(os::PeerCertificate{
      "kube-apiserver-kubelet-client", {"system:masters"}, now + std::chrono::hours(1)});
  ASSERT_FALSE(identify(peer, now).has_value());
}

}  // namespace
}  // namespace tripod::apiserver
