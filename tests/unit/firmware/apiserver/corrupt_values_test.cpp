// What somebody else put into etcd: never hidden from a client, counted, and mended by deletion.

#include "platform/json/items.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* deployments = "/apis/apps/v1/namespaces/default/deployments";
constexpr std::string_view good =
    R"({"metadata":{"name":"good"},"spec":{"selector":{"matchLabels":{"a":"b"}},
        "template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}})";

class CorruptValuesTest : public ApiServerTest {
 protected:
  void store(std::string_view name, std::string_view value) {
    run(put_value(&etcd_, std::format("/registry/deployments/default/{}", name), Bytes(value)));
    settle();
  }
  static Task<void> put_value(MemoryEtcd* etcd, Bytes key, Bytes value) {
    auto done = co_await etcd->put({.key = std::move(key), .value = std::move(value)});
    EXPECT_TRUE(done.has_value());
  }
  bool counts(int errors) {
    return get("/metrics")
        .text.contains(std::format(
            "apiserver_storage_decode_errors_total{{group=\"apps\",resource=\"deployments\"}} {}\n",
            errors));
  }
};

TEST_F(CorruptValuesTest, are_no_objects_whatever_they_lack) {
  ASSERT_EQ(post(deployments, std::string(good)).code, 201);
  constexpr std::string_view head = R"({"kind":"Deployment","apiVersion":"apps/v1","metadata":{)";
  const std::string named = std::format(R"({}"name":"x","namespace":"default")", head);
  const std::string values[] = {
      "",
      "no JSON",
      "[]",
      "{}",
      R"({"kind":"Pod","apiVersion":"v1","metadata":{"name":"x","namespace":"default","uid":"u"}})",
      std::format("{}}}}}", head),
      std::format("{}}}}}", named),
      std::format(R"({},"uid":"u"}},"spec":7}})", named),
      std::format(R"({},"uid":"u"}},"spec":{{"template":{{"spec":{{"containers":[1]}}}}}}}})",
                  named),
      std::format(R"({}"name":"y","namespace":"default","uid":"u"}}}})", head),
  };
  int errors = 0;
  for (const std::string& value : values) {
    store("x", value);
    EXPECT_EQ(get(deployments).reason(), "StorageReadError") << value;
    const Answer answer = get(std::string(deployments) + "/x");
    EXPECT_EQ(answer.code, 500) << value;
    EXPECT_EQ(answer.reason(), "InternalError");
    EXPECT_TRUE(answer.message().contains("Key: /registry/deployments/default/x")) << answer.text;
    EXPECT_TRUE(counts(++errors)) << value;
  }
  EXPECT_EQ(remove(std::string(deployments) + "/x").code, 500);
}

TEST_F(CorruptValuesTest, fail_the_lists_that_would_lack_them) {
  ASSERT_EQ(post(deployments, std::string(good)).code, 201);
  store("x", "k8s:enc:aesgcm:v1:lost:text");
  const std::string all(deployments);
  const std::string then(json::get_string(get(all + "?fieldSelector=metadata.name=good").body,
                                          "metadata", "resourceVersion"));
  ASSERT_EQ(patch(all + "/good", "merge-patch", R"({"spec":{"replicas":2}})").code, 200);
  for (const std::string& path :
       {all, all + "?labelSelector=a=b", all + "?watch=1", std::string("/apis/apps/v1/deployments"),
        all + "?resourceVersionMatch=Exact&resourceVersion=" + then}) {
    const Answer answer = get(path);
    EXPECT_EQ(answer.code, 500) << path;
    EXPECT_TRUE(answer.message().ends_with("Key: /registry/deployments/default/x")) << answer.text;
  }
  EXPECT_EQ(remove(all).code, 500);
  EXPECT_EQ(get("/apis/apps/v1/namespaces/kube-system/deployments").code, 200);
  EXPECT_EQ(json::get_int(get("/encryption/v1/unreadable").body, "objects"), 0);
  EXPECT_EQ(json::get_string(get("/encryption/v1/unreadable?all=true").body, "first"),
            "/registry/deployments/default/x");
  EXPECT_EQ(remove(all + "/x?ignoreStoreReadErrorWithClusterBreakingPotential=true").code, 200);
  EXPECT_EQ(json::items_of(get(all).body, "items").size(), 1U);
}

TEST_F(CorruptValuesTest, take_the_place_of_an_object_as_its_deletion) {
  ASSERT_EQ(post(deployments, std::string(good)).code, 201);
  const Watching& seen = watch(std::string(deployments) + "?watch=1");
  store("good", "{}");
  EXPECT_EQ(seen.types(), (std::vector<std::string>{"ADDED", "DELETED"}));
}

TEST_F(CorruptValuesTest, go_when_somebody_insists) {
  store("x", "{}");
  const std::string path = std::string(deployments) + "/x";
  const std::string insists = R"({"ignoreStoreReadErrorWithClusterBreakingPotential":true})";
  ASSERT_EQ(post(deployments, std::string(good)).code, 201);
  EXPECT_EQ(remove(std::string(deployments) + "/good", insists).code, 422);
  EXPECT_EQ(remove(path, insists).code, 200);
  EXPECT_EQ(get(path).code, 404);
  http::InProcessTransport manager(loop_, server_, "system:kube-controller-manager", {});
  store("x", "{}");
  EXPECT_EQ(send_as(manager, {.method = "DELETE", .path = path, .body = insists}).code, 403);
  run(manager.drain());
  EXPECT_EQ(send({.method = "DELETE",
                  .path = path + "?ignoreStoreReadErrorWithClusterBreakingPotential=true"})
                .code,
            200);
}

}  // namespace
}  // namespace tripod::test
