// The doors to the nodes: where requests lead, and what is refused before anybody is asked.

#include "firmware/apiserver/doors/doors.h"

#include "firmware/apiserver/webhooks/places.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::apiserver {
namespace {

json::Value parse(std::string_view text) {
  return *json::parse(text);
}

Query query(std::string_view text) {
  return *Query::parse(text);
}

TEST(Target, a_kubelet_is_where_its_node_says) {
  const auto node = parse(R"({"status":{"addresses":[{"type":"Hostname","address":"n"},
    {"type":"InternalIP","address":"10.0.0.7"}],
    "daemonEndpoints":{"kubeletEndpoint":{"Port":10260}}}})");
  const auto target = kubelet_of(node);
  ASSERT_TRUE(target.has_value());
  EXPECT_EQ(target->url(), "https://10.0.0.7:10260");
  const auto nowhere = kubelet_of(parse(R"({"status":{}})"));
  ASSERT_FALSE(nowhere.has_value());
  EXPECT_EQ(nowhere.error().message(), "no preferred addresses found; known addresses: []");
}

TEST(Target, a_container_is_named_unless_it_is_the_only_one) {
  const auto one = parse(R"({"metadata":{"name":"p"},"spec":{"containers":[{"name":"a"}],
    "ephemeralContainers":[{"name":"debugger"}]}})");
  EXPECT_EQ(container_of(one, ""), "a");
  EXPECT_EQ(container_of(one, "debugger"), "debugger");
  EXPECT_EQ(container_of(one, "x").error().message(), "container x is not valid for pod p");
  const auto two = parse(R"({"metadata":{"name":"p"},"spec":{"initContainers":[{"name":"i"}],
    "containers":[{"name":"a"},{"name":"b"}]}})");
  EXPECT_EQ(container_of(two, "").error().message(),
            "a container name must be specified for pod p, choose one of: [i a b]");
}

TEST(Target, queries_are_translated_for_the_kubelet) {
  EXPECT_EQ(log_query(query("follow=true&tailLines=3&previous=false&container=c&x=y"), "p"),
            "follow=true&tailLines=3");
  EXPECT_EQ(log_query(query("sinceTime=2026-01-01T00:00:00Z"), "p"),
            "sinceTime=2026-01-01T00%3A00%3A00Z");
  EXPECT_EQ(log_query(query("tailLines=-1"), "p").error().code, 422);
  EXPECT_EQ(log_query(query("tailLines=many"), "p").error().code, 400);
  EXPECT_EQ(log_query(query("sinceSeconds=5&sinceTime=2026-01-01T00:00:00Z"), "p").error().code,
            422);
  EXPECT_EQ(stream_query(query("stdin=true&stdout=1&stderr=false&command=sh&command=a%26b")),
            "input=1&output=1&command=sh&command=a%26b");
  EXPECT_EQ(stream_query(query("ports=80&ports=81")), "port=80%2C81");
}

TEST(Target, places_have_a_scheme_and_a_port) {
  const auto place = parse_place("https:web:8443", "pod");
  ASSERT_TRUE(place.has_value());
  EXPECT_EQ(place->scheme + " " + place->name + " " + place->port, "https web 8443");
  EXPECT_EQ(parse_place("web", "pod")->name, "web");
  EXPECT_EQ(parse_place("ftp:web:21", "pod").error().message(),
            R"(invalid pod request "ftp:web:21")");
  const auto pod =
      parse(R"({"spec":{"containers":[{"name":"a"},{"ports":[{"containerPort":8080}]}]},
    "status":{"podIPs":[{"ip":"10.1.2.3"}]}})");
  EXPECT_EQ(pod_target(*parse_place("web", "pod"), pod)->url(), "http://10.1.2.3:8080");
  EXPECT_EQ(pod_target(*place, pod)->url(), "https://10.1.2.3:8443");
}

TEST(Target, nobody_is_led_to_this_machine) {
  for (const char* ip : {"127.0.0.1", "0.0.0.0", "169.254.169.254", "224.0.0.1", "255.255.255.255",
                         "::1", "::", "fe80::1", "ff02::1", "::ffff:127.0.0.1", "", "web"}) {
    EXPECT_FALSE(may_be_reached(ip)) << ip;
  }
  for (const char* ip : {"10.1.2.3", "192.168.0.1", "fd00::1", "2001:db8::1", "::ffff:10.0.0.1"}) {
    EXPECT_TRUE(may_be_reached(ip)) << ip;
  }
}

TEST(Target, the_rest_of_a_path_keeps_its_encoding) {
  const auto rest = [](std::string_view path) {
    return ParsedRequest::parse("GET", path, "")->rest;
  };
  EXPECT_EQ(rest("/api/v1/nodes/n/proxy/a%2Fb/"), "/a%2Fb/");
  EXPECT_EQ(rest("/api/v1/nodes/n/proxy"), "");
  EXPECT_EQ(rest("/api/v1/namespaces/d/pods/p/proxy/"), "/");
  EXPECT_EQ(rest("/api/v1/nodes/%6e%2Fproxy%2Fa//b"), "/a//b");
}

TEST(Doors, who_may_only_read_pods_runs_nothing_in_them) {
  const auto info = [](std::string_view method, std::string_view path) {
    return *parse_request(method, path, "");
  };
  EXPECT_EQ(Doors::further_verb(info("GET", "/api/v1/namespaces/d/pods/p/exec")), "create");
  EXPECT_EQ(Doors::further_verb(info("POST", "/api/v1/namespaces/d/pods/p/exec")), "");
  EXPECT_EQ(Doors::further_verb(info("GET", "/api/v1/namespaces/d/pods/p/log")), "");
  const RequestInfo proxy = info("GET", "/api/v1/nodes/n/proxy/logs/x");
  EXPECT_TRUE(Doors::leads(proxy));
  EXPECT_EQ(proxy.subresource, "proxy");
}

class DoorsTest : public test::ApiServerTest {};

TEST_F(DoorsTest, says_what_is_missing) {
  const std::string pods = "/api/v1/namespaces/default/pods";
  ASSERT_EQ(post(pods, R"({"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},
    "spec":{"containers":[{"name":"c","image":"i"}]}})")
                .code,
            201);
  EXPECT_EQ(get(pods + "/a/log").code, 204);  // nothing runs yet
  EXPECT_EQ(get(pods + "/gone/log").code, 404);
  auto answer = post(pods + "/a/exec?command=ls", "");
  EXPECT_EQ(answer.code, 400);
  EXPECT_EQ(answer.message(), "pod a does not have a host assigned");
  EXPECT_EQ(remove(pods + "/a/log").code, 405);
  answer = get("/api/v1/namespaces/default/services/kubernetes:81/proxy/");
  EXPECT_EQ(answer.code, 503);
  EXPECT_EQ(answer.message(), "no service port 81 found for service \"kubernetes\"");
  // The API's own endpoints are no pods.
  answer = get("/api/v1/namespaces/default/services/https:kubernetes:443/proxy/");
  EXPECT_EQ(answer.message(), "no endpoints available for service \"kubernetes\"");
}

}  // namespace
}  // namespace tripod::apiserver
