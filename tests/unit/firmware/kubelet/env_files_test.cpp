// Variables from files and from other containers, and sub-paths that are made of variables.

#include "firmware/kubelet/making/env_file.h"
#include "firmware/kubelet/making/environment.h"
#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

/// The value of V, or the error.
std::string variable_from(std::string_view source) {
  const json::Value pod = json::parse(std::format(R"({{"spec":{{"containers":[
      {{"name":"a","env":[{{"name":"V","valueFrom":{}}}]}},
      {{"name":"b","resources":{{"limits":{{"memory":"7"}}}}}}]}}}})",
                                                  source))
                              .value();
  const PodFacts facts{
      .pod = pod, .ips = {}, .host_ips = {}, .env_files = {{{"v", "f"}, "A='1'\n"}}};
  Variables variables;
  const Result<> added =
      add_own(json::get_array(pod, "spec", "containers")->front(), facts, {}, variables);
  if (!added) return added.error().message;
  return variables.find("V") != nullptr ? *variables.find("V") : "unset";
}

TEST(EnvFiles, a_variable_comes_from_its_file) {
  EXPECT_EQ(variable_from(R"({"fileKeyRef":{"volumeName":"v","path":"f","key":"A"}})"), "1");
  EXPECT_EQ(variable_from(R"({"fileKeyRef":{"volumeName":"v","path":"f","key":"B"}})"),
            "couldn't find key B in file f of volume v");
  EXPECT_EQ(
      variable_from(R"({"fileKeyRef":{"volumeName":"v","path":"g","key":"A","optional":true}})"),
      "unset");
}

TEST(EnvFiles, have_values_in_single_quotes) {
  const std::string_view text = " # note\n\nA='x # $y\n z' # note\nB= 'b'\nC=\nD='d'";
  EXPECT_EQ(value_in_env_file(text, "A").value(), "x # $y\n z");
  EXPECT_EQ(value_in_env_file(text, "B").value(), "");
  EXPECT_EQ(value_in_env_file(text, "D").value(), "d");
  for (const char* wrong : {"A", "=''", "A ='1'", "A=1", "A='1", "A='1'2"})
    EXPECT_FALSE(value_in_env_file(wrong, "A")) << wrong;
}

TEST(ResourceVariables, are_of_the_container_that_they_name) {
  EXPECT_EQ(
      variable_from(R"({"resourceFieldRef":{"containerName":"b","resource":"limits.memory"}})"),
      "7");
}

using SubPathTest = SilentServer;

TEST_F(SubPathTest, an_empty_variable_does_not_open_the_whole_volume) {
  pod("p", R"x({"volumes":[{"name":"v","emptyDir":{}}],"containers":[{"name":"c","image":"web",
      "env":[{"name":"USER"}],
      "volumeMounts":[{"name":"v","mountPath":"/v","subPathExpr":"homes/$(USER)"}]}]})x");
  loop.run_for(10s);
  EXPECT_EQ(machine.started, 0);
  EXPECT_TRUE(has_event("missing value"));
}

}  // namespace
}  // namespace tripod::kubelet
