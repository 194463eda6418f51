// Custom kinds whose versions a webhook converts: what it is asked, what its answer must be, and
// what goes on without it. One that answers: tests/functional/custom_conversion.py.

#include "firmware/apiserver/custom/kind.h"
#include "firmware/apiserver/webhooks/review.h"
#include "firmware/kube/decode/decode.h"
#include "firmware/kube/object.h"
#include "firmware/kube/structural/schema.h"
#include "platform/base/encoding/base64.h"
#include "platform/pki/authority.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
constexpr const char* v1 = "/apis/example.com/v1/namespaces/default/places";
constexpr const char* v2 = "/apis/example.com/v2/namespaces/default/places";

std::string version(std::string_view name, std::string_view storage, std::string_view field) {
  return std::format(R"({{"name":"{0}","served":true,"storage":{1},"schema":{{"openAPIV3Schema":{{)"
                     R"("type":"object","properties":{{"{2}":{{"type":"string"}}}}}}}}}})",
                     name, name == storage, field);
}

std::string versions(std::string_view storage) {
  return std::format("[{},{}]", version("v1", storage, "one"), version("v2", storage, "two"));
}

std::string definition() {
  return std::format(
      R"({{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",)"
      R"("metadata":{{"name":"places.example.com"}},"spec":{{"group":"example.com",)"
      R"("scope":"Namespaced","names":{{"plural":"places","kind":"Place"}},"versions":{},)"
      R"("conversion":{{"strategy":"Webhook","webhook":{{"conversionReviewVersions":["v1"],)"
      R"("clientConfig":{{"service":{{"namespace":"n","name":"s"}}}}}}}}}}}})",
      versions("v1"));
}

class ConversionReviews : public testing::Test {
 protected:
  ConversionReviews() {
    json::Value made = *json::parse(definition());
    const json::Value names = *json::find(made, "spec", "names");
    json::set(made, {"status", "acceptedNames"}, names);
    rows_ =
        apiserver::custom::rows_of(made, std::make_shared<CompressibleText>(json::serialize(made)));
    conversion_ = *json::find(made, "spec", "conversion", "webhook");
  }
  /// What an answer with these objects comes to.
  std::string outcome(std::string_view objects, std::string_view result = R"("Success")") {
    const auto read = apiserver::webhooks::read_converted(
        conversion_, rows_[1]->type(), "7", asked_,
        std::format(R"({{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview",)"
                    R"("response":{{"uid":"7","result":{{"status":{}}},"convertedObjects":{}}}}})",
                    result, objects));
    if (!read) return read.error().message;
    std::string text;
    for (const json::Value& object : *read) text += json::serialize(object);
    return text;
  }

  std::vector<apiserver::RowRef> rows_;
  json::Value conversion_;
  const std::vector<json::Value> asked_ = {
      *json::parse(R"({"apiVersion":"example.com/v1","kind":"Place","metadata":{"name":"a",)"
                   R"("namespace":"n","uid":"u","labels":{"a":"b"}},"one":"x"})")};
};

TEST_F(ConversionReviews, ask_for_a_version) {
  ASSERT_EQ(rows_.size(), 2U);
  EXPECT_EQ(apiserver::webhooks::ask_to_convert(conversion_, rows_[1]->type(), "7", asked_),
            R"({"kind":"ConversionReview","apiVersion":"apiextensions.k8s.io/v1","request":{)"
            R"("uid":"7","desiredAPIVersion":"example.com/v2","objects":[)" +
                json::serialize(asked_[0]) + "]}}");
}

TEST_F(ConversionReviews, change_content_labels_and_annotations_alone) {
  EXPECT_EQ(outcome(R"([{"apiVersion":"example.com/v2","kind":"Place","metadata":{"name":"a",)"
                    R"("namespace":"n","uid":"u","generation":9,"labels":{"c":"d"}},"two":"x",)"
                    R"("odd":1}])"),
            R"({"apiVersion":"example.com/v2","kind":"Place","metadata":{"name":"a",)"
            R"("namespace":"n","uid":"u","labels":{"c":"d"}},"two":"x"})");
}

TEST_F(ConversionReviews, add_no_defaults_but_a_read_adds_those_of_the_stored_version) {
  json::Value made = *json::parse(*rows_[0]->type().structure->definition->read());
  for (json::Value& each : json::find(made, "spec", "versions")->get_array()) {
    json::Value* fields = json::find(each, "schema", "openAPIV3Schema", "properties");
    json::set(*fields, {json::get_string(each, "name")},
              json::Object{{"type", "string"}, {"default", "d"}});
  }
  rows_ =
      apiserver::custom::rows_of(made, std::make_shared<CompressibleText>(json::serialize(made)));
  const std::string converted = R"({"apiVersion":"example.com/v2","kind":"Place",)"
                                R"("metadata":{"name":"a","namespace":"n","uid":"u"}})";
  EXPECT_EQ(outcome("[" + converted + "]"), converted);
  json::Value stored = *json::parse(converted);
  ASSERT_TRUE(kube::conform(rows_[0]->type(), stored));
  EXPECT_EQ(json::get_string(stored, "v2"), "d");
  EXPECT_EQ(json::find(stored, "v1"), nullptr);
}

TEST_F(ConversionReviews, may_be_of_objects_as_deep_as_the_server_takes) {
  const auto nested = [&](std::size_t levels) {
    return outcome(R"([{"apiVersion":"example.com/v2","kind":"Place","metadata":{"name":"a",)"
                   R"("namespace":"n","uid":"u"},"odd":)" +
                   std::string(levels - 1, '[') + std::string(levels - 1, ']') + "}]");
  };
  EXPECT_EQ(nested(json::Limits().depth_max), nested(2));
  EXPECT_TRUE(nested(json::Limits().depth_max + 1).ends_with("too deep"));
}

TEST_F(ConversionReviews, may_be_of_objects_without_metadata) {
  const std::vector<json::Value> bare = {
      json::Object{{"apiVersion", "example.com/v1"}, {"kind", "Place"}}};
  const auto read = apiserver::webhooks::read_converted(
      conversion_, rows_[1]->type(), "7", bare,
      R"({"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","response":{"uid":"7",)"
      R"("result":{"status":"Success"},"convertedObjects":[{"apiVersion":"example.com/v2",)"
      R"("kind":"Place","metadata":{"creationTimestamp":null}}]}})");
  EXPECT_TRUE(read.has_value());
}

TEST_F(ConversionReviews, are_refused_as_upstream_does) {
  EXPECT_EQ(outcome("[]"), "returned 0 objects, expected 1");
  EXPECT_EQ(outcome("[]", R"("Failure","message":"no idea")"), "failed: no idea");
  EXPECT_EQ(outcome("[]", "null"), "failed: response.result.status was '', not 'Success'");
  EXPECT_EQ(outcome("[" + json::serialize(asked_[0]) + "]"),
            "returned invalid object at index 0: invalid groupVersion (expected example.com/v2, "
            "received example.com/v1)");
  EXPECT_EQ(outcome(R"([{"apiVersion":"example.com/v2","kind":"Place","metadata":{"name":"b",)"
                    R"("namespace":"n","uid":"u"}}])"),
            "returned invalid object: must have the same name: a != b");
  EXPECT_TRUE(outcome(R"([{"apiVersion":"example.com/v2","kind":"Place","metadata":{"name":"a",)"
                      R"("namespace":"n","uid":"u","labels":{"/":"x"}}}])")
                  .starts_with("returned invalid metadata: metadata.labels"));
}

class ConvertedKinds : public ApiServerTest {
 protected:
  void SetUp() override {
    ApiServerTest::SetUp();
    const auto authority = pki::Authority::create(
        "webhook", std::chrono::days(1), world_.world.clock.wall_now(), world_.world.entropy);
    json::Value wanted = *json::parse(definition());
    json::set(wanted, {"spec", "conversion", "webhook", "clientConfig", "caBundle"},
              json::Value(to_base64(authority->pair().certificate_pem)));
    const Answer made = post(definitions, json::serialize(wanted));
    ASSERT_EQ(made.code, 201) << made.text;
    settle();
    ASSERT_EQ(post(v1, R"({"metadata":{"name":"a"},"one":"x"})").code, 201);
    settle();
  }
  void store_as(std::string_view version) {
    ASSERT_EQ(patch(std::string(definitions) + "/places.example.com", "merge-patch",
                    std::format(R"({{"spec":{{"versions":{}}}}})", versions(version)))
                  .code,
              200);
    settle();
  }
};

constexpr std::string_view failure =
    "conversion webhook for example.com/v1, Kind=Place failed: Post "
    "\"https://s.n.svc:443/?timeout=30s\": service \"s\" not found";

TEST_F(ConvertedKinds, are_served_as_they_are_stored_when_nobody_converts) {
  EXPECT_EQ(json::get_string(get(std::string(v1) + "/a").body, "one"), "x");
  for (const std::string_view path : {"/a", "/a?resourceVersion=0", ""}) {
    const Answer other = get(std::string(v2) + std::string(path));
    EXPECT_EQ(other.code, 500) << path;
    EXPECT_EQ(other.message(), failure) << path;
  }
  const Watching& watching = watch(std::string(v2) + "?watch=1");
  EXPECT_EQ(watching.types(), std::vector<std::string>{"ERROR"});
  EXPECT_TRUE(watching.ended);
  EXPECT_EQ(post(v2, R"({"metadata":{"name":"b"},"two":"x"})").code, 500) << "v1 is stored";
  const Answer partial = send(
      {.path = v2, .accept = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"});
  EXPECT_EQ(partial.code, 200) << "metadata needs nobody";
}

TEST_F(ApiServerTest, a_definition_with_an_unreadable_ca_bundle_is_not_established) {
  json::Value made = *json::parse(definition());
  json::set(made, {"spec", "conversion", "webhook", "clientConfig", "caBundle"}, "Cg==");
  ASSERT_EQ(post(definitions, json::serialize(made)).code, 201);
  settle();
  const std::string path = std::string(definitions) + "/places.example.com";
  const Answer waiting = get(path);
  EXPECT_EQ(json::get_string(*kube::condition(waiting.body, "Established"), "reason"),
            "InvalidCABundle");
  EXPECT_EQ(get(v1).code, 404);
  patch(path, "merge-patch",
        R"({"spec":{"conversion":{"webhook":{"clientConfig":{"caBundle":null}}}}})");
  settle();
  EXPECT_EQ(get(v1).code, 200);
  const Answer refused =
      patch(path, "merge-patch",
            R"({"spec":{"conversion":{"webhook":{"clientConfig":{"caBundle":"Cg=="}}}}})");
  EXPECT_EQ(refused.code, 422) << refused.text;
}

TEST_F(ConvertedKinds, keep_old_objects_in_their_version) {
  store_as("v2");
  EXPECT_EQ(json::get_string(get(std::string(v1) + "/a").body, "one"), "x");
  EXPECT_EQ(get(std::string(v2) + "/a").message(), failure);
  ASSERT_EQ(post(v2, R"({"metadata":{"name":"b"},"two":"y"})").code, 201);
  EXPECT_TRUE(etcd_.value_of("/registry/example.com/places/default/a")->contains("example.com/v1"));
  EXPECT_TRUE(etcd_.value_of("/registry/example.com/places/default/b")->contains("example.com/v2"));
  // The definition goes with all objects, though nobody converts them any more.
  const std::string path = std::string(definitions) + "/places.example.com";
  EXPECT_EQ(remove(path).code, 200);
  loop_.run_for(std::chrono::seconds(3));
  EXPECT_EQ(get(path).code, 404);
}

TEST_F(ConversionReviews, are_in_the_first_version_that_both_sides_know) {
  json::set(conversion_, {"conversionReviewVersions"}, *json::parse(R"(["v9","v1beta1","v1"])"));
  EXPECT_TRUE(apiserver::webhooks::ask_to_convert(conversion_, rows_[1]->type(), "7", asked_)
                  .contains(R"("apiVersion":"apiextensions.k8s.io/v1beta1")"));
}

TEST_F(ConvertedKinds, call_the_port_and_the_path_of_their_service) {
  const Answer changed = patch(std::string(definitions) + "/places.example.com", "merge-patch",
                               R"({"spec":{"conversion":{"webhook":{"clientConfig":{
                                   "service":{"port":8443,"path":"/convert"}}}}}})");
  ASSERT_EQ(changed.code, 200) << changed.text;
  settle();
  const Answer other = get(std::string(v2) + "/a");
  EXPECT_TRUE(other.message().contains("https://s.n.svc:8443/convert?")) << other.text;
}

}  // namespace
}  // namespace tripod::test
