// What is routed is what was authorized, for resources x subresources x methods x path shapes.
// tests/original/answers_routes.py asks a real kube-apiserver the same, for several callers.

#include "firmware/apiserver/resources/router.h"

#include <set>

#include "firmware/apiserver/aggregation/claim.h"
#include "firmware/apiserver/kinds/rows.h"
#include "firmware/apiserver/resources/dispatch.h"
#include "platform/base/text.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

using apiserver::ParsedRequest;
using apiserver::RequestInfo;
using apiserver::Resource;

constexpr std::string_view methods[] = {"GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"};

std::string root_of(std::string_view group, std::string_view version) {
  return group.empty() ? std::format("/api/{}", version)
                       : std::format("/apis/{}/{}", group, version);
}

/// `tail` is "", "/x" or "/x/SUBRESOURCE".
std::vector<std::string> shapes_of(const Resource& row, std::string_view tail) {
  const std::string root = root_of(row.kind.group, row.kind.version);
  const std::string object = std::format("/{}{}", row.plural, tail);
  const std::string usual = (row.namespaced ? "/namespaces/a" : "") + object;
  return {root + object,
          root + "/namespaces/a" + object,
          root + "/namespaces/a/namespaces/b" + object,
          root + "/namespaces/" + object,
          root + "/namespaces/a%2F" + object.substr(1),
          root + "/watch" + object,
          root + "/watch/namespaces/a" + object,
          root + "/proxy" + usual,
          root + "/" + usual,
          root + usual + "/",
          root + usual + "/more/still",
          root + usual + "/../y",
          "/" + root + usual};
}

/// The one path of the attributes that the authorizers saw.
std::string canonical_path(const Resource& row, const RequestInfo& info) {
  std::string path = root_of(info.group, info.version);
  if (row.namespaced && !info.name_space.empty()) path += "/namespaces/" + info.name_space;
  path += "/" + info.resource;
  if (!info.name.empty()) path += "/" + info.name;
  if (!info.subresource.empty()) path += "/" + info.subresource;
  return path;
}

std::string_view method_of(std::string_view verb) {
  if (verb == "get" || verb == "list" || verb == "watch") return "GET";
  if (verb == "create") return "POST";
  if (verb == "update") return "PUT";
  if (verb == "patch") return "PATCH";
  return verb.starts_with("delete") ? "DELETE" : "OPTIONS";
}

void expect_as_authorized(const Resource& row, std::string_view method, const std::string& path,
                          const RequestInfo& info) {
  SCOPED_TRACE(std::format("{} {}", method, path));
  EXPECT_EQ(row.plural, info.resource);
  EXPECT_EQ(method_of(info.verb), method);
  if (!row.namespaced) {
    EXPECT_EQ(info.name_space, row.is_scope ? info.name : "");
  }
  if (row.namespaced && info.name_space.empty()) {
    EXPECT_TRUE(info.name.empty() && (info.verb == "list" || info.verb == "watch"));
  }
  std::string asked = *http::percent_decode(path, false);
  if (info.verb == "watch") asked.erase(asked.find("/watch/"), std::string_view("/watch").size());
  constexpr std::string_view all = "/namespaces//";
  if (row.namespaced && asked.contains(all)) asked.replace(asked.find(all), all.size(), "/");
  if (asked.ends_with('/')) asked.pop_back();
  const std::string canonical = canonical_path(row, info);
  if (info.subresource == "proxy" && asked.starts_with(canonical + "/")) asked = canonical;
  EXPECT_EQ(asked, canonical);
}

/// All that the router reads of a row: rows that agree in it are routed alike.
std::string signature_of(const Resource& row) {
  return std::format("{} {} {} {} {}", row.kind.group.empty(), row.namespaced, row.is_scope,
                     join(verbs_of(row, ""), ","), join(subresources_of(row), ","));
}

/// "SUBRESOURCE VERB" of every request for `row` that has a route.
std::set<std::string> route_all(const apiserver::Catalog& catalog, const Resource& row) {
  std::set<std::string> tails{"", "/x", "/x/status", "/x/proxy", "/x/nope"};
  for (const std::string_view each : subresources_of(row)) tails.insert(std::format("/x/{}", each));
  std::set<std::string> routed;
  for (const std::string& tail : tails) {
    for (const std::string& path : shapes_of(row, tail)) {
      for (const std::string_view method : methods) {
        const ParsedRequest request = *ParsedRequest::parse(method, path, "");
        const auto route = find_route(catalog, request);
        if (!route) continue;
        expect_as_authorized(**route, method, path, request.info);
        if (*route == &row && !request.info.verb.empty())
          routed.insert(std::format("{} {}", request.info.subresource, request.info.verb));
      }
    }
  }
  return routed;
}

TEST(Router, serves_what_discovery_lists_and_only_as_it_was_authorized) {
  const apiserver::Catalog catalog(apiserver::kinds::all_rows());
  std::set<std::string> seen;
  for (const apiserver::RowRef& row : catalog.rows()) {
    if (!seen.insert(signature_of(*row)).second) continue;
    std::set<std::string> listed;
    std::vector<std::string_view> subresources = subresources_of(*row);
    subresources.emplace_back();
    for (const std::string_view subresource : subresources) {
      for (const std::string_view verb : verbs_of(*row, subresource))
        listed.insert(std::format("{} {}", subresource, verb));
    }
    EXPECT_EQ(route_all(catalog, *row), listed) << row->plural;
  }
  EXPECT_GT(seen.size(), 10U);
}

TEST(Router, finds_an_aggregated_server_by_the_group_that_was_authorized) {
  EXPECT_EQ(apiserver::aggregation::api_service_of("/apis/k8s.io/v1beta1.metrics/nodes"), "");
}

class NamespaceRightsTest : public ApiServerTest {
 protected:
  void SetUp() override {
    ApiServerTest::SetUp();
    for (const std::string_view name : {"a", "b"})
      post("/api/v1/namespaces", std::format(R"({{"metadata":{{"name":"{}"}}}})", name));
    ASSERT_EQ(post("/api/v1/nodes", R"({"metadata":{"name":"x"}})").code, 201);
  }
  /// In the namespace a.
  void grant(std::string_view user, std::string_view verbs, std::string_view resources) {
    const std::string root = "/apis/rbac.authorization.k8s.io/v1/namespaces/a/";
    const std::string role = std::format(
        R"({{"metadata":{{"name":"{}"}},
             "rules":[{{"apiGroups":["*"],"verbs":[{}],"resources":[{}]}}]}})",
        user, verbs, resources);
    ASSERT_EQ(post(root + "roles", role).code, 201);
    const std::string binding = std::format(
        R"({{"metadata":{{"name":"{0}"}},"subjects":[{{"kind":"User","name":"{0}"}}],
             "roleRef":{{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"{0}"}}}})",
        user);
    ASSERT_EQ(post(root + "rolebindings", binding).code, 201);
    settle();
  }
  int ask(std::string user, std::string_view method, std::string path, std::string body = {}) {
    return send({.method = std::string(method),
                 .path = std::move(path),
                 .body = std::move(body),
                 .as = std::move(user)})
        .code;
  }
};

TEST_F(NamespaceRightsTest, all_rights_in_a_namespace_reach_nothing_outside_of_it) {
  grant("owner", R"("*")", R"("*")");
  for (const apiserver::RowRef& row : server_.catalog()->rows()) {
    if (row->namespaced) continue;
    const std::string path =
        std::format("{}/namespaces/a/{}", root_of(row->kind.group, row->kind.version), row->plural);
    EXPECT_EQ(ask("owner", "GET", path), 404) << path;
  }
  for (const std::string_view tail : {"namespaces/b", "namespaces/a", "namespaces/b/status",
                                      "namespaces/b/finalize", "nodes/x/proxy/healthz"}) {
    for (const std::string_view method : methods) {
      const Answer answer = send({.method = std::string(method),
                                  .path = std::format("/api/v1/namespaces/a/{}", tail),
                                  .as = "owner"});
      EXPECT_EQ(answer.message(), kube::errors::unknown_path().message()) << method << " " << tail;
    }
  }
  EXPECT_EQ(ask("owner", "GET", "/api/v1/namespaces/b"), 403);
  EXPECT_EQ(ask("owner", "GET", "/api/v1/namespaces//secrets"), 403);
  EXPECT_EQ(get("/api/v1/namespaces//secrets").code, 200) << "those of all namespaces";
  EXPECT_EQ(remove("/api/v1/namespaces//secrets").code, 405);
  EXPECT_EQ(ask("owner", "GET", "/api/v1/namespaces/a"), 200);
  EXPECT_FALSE(json::find(get("/api/v1/namespaces/b").body, "metadata", "deletionTimestamp"));
}

TEST_F(NamespaceRightsTest, one_verb_or_subresource_opens_no_other) {
  ASSERT_EQ(post("/api/v1/namespaces/a/pods",
                 R"({"metadata":{"name":"x"},"spec":{"containers":[{"name":"c","image":"i"}]}})")
                .code,
            201);
  grant("watcher", R"("watch")", R"("*")");
  EXPECT_EQ(ask("watcher", "POST", "/api/v1/watch/namespaces/a/pods/x/proxy/y"), 404);
  EXPECT_EQ(ask("watcher", "DELETE", "/api/v1/watch/namespaces/a/pods/x"), 405);
  grant("reporter", R"("create")", R"("*/status")");
  EXPECT_EQ(ask("reporter", "POST", "/api/v1/namespaces/a/bindings/x/status",
                R"({"metadata":{"name":"x"},"target":{"name":"x"}})"),
            404);
  EXPECT_FALSE(json::find(get("/api/v1/namespaces/a/pods/x").body, "spec", "nodeName"));
}

TEST_F(NamespaceRightsTest, only_possible_names_are_service_accounts_of_the_namespace) {
  grant("editor", R"("impersonate")", R"("serviceaccounts")");
  http::InProcessTransport editor(loop_, server_, "editor", {});
  const auto as = [&](std::string_view name) {
    return send_as(editor, {.path = "/api", .as = std::format("system:serviceaccount:a:{}", name)})
        .code;
  };
  EXPECT_EQ(as("robot.one"), 200);
  for (const std::string_view odd : {"x:y", "Robot", "x/y", "x y", "-x", ""})
    EXPECT_EQ(as(odd), 403) << odd;
  EXPECT_EQ(as(std::string(254, 'x')), 403);
  run(editor.drain());
}

}  // namespace
}  // namespace tripod::test
