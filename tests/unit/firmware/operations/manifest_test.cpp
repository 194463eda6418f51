#include "firmware/claims/objects/manifest.h"

#include <gtest/gtest.h>

#include "firmware/kube/object.h"

namespace tripod::operations {
namespace {

std::string names_in_manifest(std::string_view text) {
  const auto objects = read_manifest(text);
  if (!objects) return objects.error().message;
  std::string names;
  for (const json::Value& object : *objects) names += kube::name_of(object);
  return names;
}

std::string secret_manifest(const std::string& metadata) {
  return "apiVersion: v1\nkind: Secret\nmetadata: {" + metadata + "}\n";
}

TEST(Manifest, has_documents_and_lists) {
  const std::string a = secret_manifest("name: a");
  EXPECT_EQ(
      names_in_manifest("---\n" + a + "---\n# empty\n---\n" + secret_manifest("name: b") + "...\n"),
      "ab");
  EXPECT_EQ(names_in_manifest(a + "stringData:\n  text: |\n    ---\n    kind: other\n"), "a");
  EXPECT_EQ(names_in_manifest(R"({"apiVersion": "v1", "kind": "List", "items": [
    {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "c"}}]})"),
            "c");
}

TEST(Manifest, drops_what_another_server_has_added) {
  const auto objects = read_manifest(secret_manifest("name: a, uid: x, resourceVersion: '7'"));
  ASSERT_TRUE(objects);
  EXPECT_EQ(json::serialize(*json::find(objects->front(), "metadata")), R"({"name":"a"})");
}

TEST(Manifest, refuses_the_whole_text_for_one_mistake) {
  const std::string good = secret_manifest("name: &name a") + "---\n";
  const std::pair<std::string, std::string_view> cases[] = {
      {good + "apiVersion: v1\nkind: Secret\nmetadata:\n\u00a0name: b", "no-break spaces"},
      {"```yaml\n" + good, "three backticks"},
      {good + "name: {{ .Release.Name }}", "with Helm"},
      {"apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization", "input of Kustomize"},
      {"", "has no objects"},
      {good + "services: {web: {image: nginx}}", "a Compose file is no manifest"},
      {good + "replicaCount: 1", "object 2 needs an apiVersion and a kind"},
      {good + "https://example.org/app.yaml", "object 2 needs an apiVersion and a kind"},
      {good + "apiVersion: v1/pods?watch=1\nkind: Pod", "expected one such as apps/v1"},
      {good + secret_manifest("generateName: b-"), "needs a string as metadata.name"},
      {good + secret_manifest("name: b, namespace: 2027"), "needs a string as metadata.namespace"},
      {good + secret_manifest("name: *name"), "unknown anchor"},
      {good + secret_manifest("name: b") + secret_manifest("name: c"), "line 8: key"},
      {good + "a:\n\tb: 1\n", "line 6"}};
  for (const auto& [text, expected] : cases)
    EXPECT_TRUE(names_in_manifest(text).contains(expected)) << names_in_manifest(text);
}

}  // namespace
}  // namespace tripod::operations
