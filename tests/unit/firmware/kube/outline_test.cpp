#include "firmware/kube/decode/outline.h"

#include <gtest/gtest.h>

#include <random>

#include "firmware/kube/decode/decode.h"

namespace tripod::kube {
namespace {

constexpr std::string_view stored_pod =
    R"({"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","labels":{"a":"","b":"1"},)"
    R"("annotations":{"note":"a \"größe\"\n"},"generation":10,)"
    R"("creationTimestamp":"2026-12-26T10:00:00Z","managedFields":[{"manager":"m",)"
    R"("fieldsV1":{"f:a":{".":{}},"f:b":[1,null,true]}}]},"later":{"x":-1},)"
    R"("spec":{"hostNetwork":true,"priority":2147483647,"containers":[{"name":"main",)"
    R"("args":["a"],"resources":{"limits":{"cpu":"100m"}},"ports":[{"containerPort":80,)"
    R"("hostPort":10}],"livenessProbe":{"tcpSocket":{"port":80}}}]},"status":{}})";

const schema::Type& pod() {
  return schema::must_find_type("", "v1", "Pod");
}

std::string with(std::string_view old, std::string_view now) {
  std::string text(stored_pod);
  return text.replace(text.find(old), old.size(), now);
}

TEST(Outline, finds_the_upper_members) {
  const auto outline = Outline::of(pod(), stored_pod);
  ASSERT_TRUE(outline);
  EXPECT_EQ(outline->string_at("kind"), "Pod");
  EXPECT_EQ(outline->string_at("metadata.name"), "web");
  EXPECT_EQ(outline->at("metadata.labels"), R"({"a":"","b":"1"})");
  EXPECT_EQ(outline->at("spec.hostNetwork"), "true");
  EXPECT_EQ(outline->at("spec.name"), "") << "that is a container's";
  EXPECT_EQ(outline->at("name"), "");
}

TEST(Outline, gives_up_where_a_document_would_differ) {
  const std::pair<std::string_view, std::string_view> changes[] = {
      {R"("name":"web")", R"("name":"web","name":"other")"},
      {R"("name":"web")", R"("name": "web")"},
      {R"("name":"web")", R"("name":"w\u0065b")"},
      {R"("name":"web")", R"("name":"")"},
      {R"("name":"web")", R"("name":null)"},
      {R"("name":"web")", "\"name\":\"\xed\xa0\x80\""},
      {R"("b":"1")", R"("b":1)"},
      {R"(["a"])", "[]"},
      {"true,\"priority", "false,\"priority"},
      {"2147483647", "2147483648"},
      {":10,", ":10.0,"},
      {":-1}", ":-0}"},
      {"100m", "0.1"},
      {"00:00Z", "00:00+00:00"},
      {R"("status":{}})", R"("status":{}} )"}};
  for (const auto& [old, now] : changes) EXPECT_FALSE(Outline::of(pod(), with(old, now))) << now;
  EXPECT_FALSE(Outline::of(pod(), with("-1", Bytes(100'000, '['))));
}

TEST(Outline, takes_only_what_conform_leaves_as_it_is) {
  constexpr std::string_view letters = "\"\\{}[],:-.01 abnZ\x01\x80\xc3";
  std::mt19937 random(1);
  int taken = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string text(stored_pod);
    for (auto edits = 1 + random() % 2; edits > 0; --edits) {
      const std::size_t at = random() % text.size();
      const std::size_t removed = random() % 3;
      const std::size_t added = random() % 2;
      text.replace(at, removed, added, letters[random() % letters.size()]);
    }
    if (!Outline::of(pod(), text)) continue;
    ++taken;
    auto document = json::parse(text);
    ASSERT_TRUE(document && conform(pod(), *document)) << text;
    ASSERT_EQ(json::serialize(*document), text);
  }
  EXPECT_GT(taken, 2000);
}

}  // namespace
}  // namespace tripod::kube
