#include "firmware/kube/diagnostics/zpages.h"

#include <gtest/gtest.h>

#include "platform/json/json.h"

namespace tripod::kube {
namespace {

TEST(ZPages, are_text_or_the_object_that_was_asked_for) {
  const std::vector<std::pair<std::string, std::string>> flags{{"port", "10250"}};
  const auto get = [&](std::string_view path, std::string_view accept) {
    return answer_zpage(path, accept, {"kubelet", "v1.36.3+tripod", WallTime(), flags, {}},
                        WallTime() + std::chrono::seconds(90));
  };
  EXPECT_FALSE(get("/healthz", ""));
  EXPECT_TRUE(get("/flagz", "")->body.ends_with("\nport=10250\n"));
  EXPECT_TRUE(get("/statusz", "application/json, */*")->body.contains("Up: 90 s"));
  const std::string object = "application/json; g=config.k8s.io;v=v1beta1;as=";
  const json::Value status = json::parse(get("/statusz", object + "Statusz")->body).value();
  EXPECT_EQ(json::get_string(status, "apiVersion"), "config.k8s.io/v1beta1");
  EXPECT_EQ(json::get_string(status, "emulationVersion"), "1.36");
  EXPECT_EQ(json::get_int(status, "uptimeSeconds"), 90);
  EXPECT_TRUE(get("/flagz", object + "Flagz")->body.contains(R"("flags":{"port":"10250"})"));
  EXPECT_EQ(get("/flagz", object + "Statusz")->status, 406);
  EXPECT_EQ(get("/flagz", "application/json")->status, 406);
}

}  // namespace
}  // namespace tripod::kube
