#include "firmware/apiserver/version.h"

namespace tripod::apiserver {

namespace {

#if defined(__aarch64__)
constexpr std::string_view platform = "linux/arm64";
#elif defined(__arm__)
constexpr std::string_view platform = "linux/arm";
#else
constexpr std::string_view platform = "linux/amd64";
#endif

}  // namespace

json::Value version_info() {
  json::Object info;
  info["major"] = "1";
  info["minor"] = std::to_string(kube::minor_version);
  info["emulationMajor"] = "1";
  info["emulationMinor"] = std::to_string(kube::minor_version);
  info["minCompatibilityMajor"] = "1";
  info["minCompatibilityMinor"] = std::to_string(kube::minor_version - 1);
  info["gitVersion"] = kube::git_version;
  info["gitCommit"] = git_commit;
  info["gitTreeState"] = "";
  info["buildDate"] = "1970-01-01T00:00:00Z";
  info["goVersion"] = "";
  info["compiler"] = "clang";
  info["platform"] = platform;
  return info;
}

void show_version(metrics::Registry& registry) {
  constexpr std::pair<std::string_view, std::string_view> labels[] = {
      {"major", "major"},
      {"minor", "minor"},
      {"git_version", "gitVersion"},
      {"git_commit", "gitCommit"},
      {"git_tree_state", "gitTreeState"},
      {"build_date", "buildDate"},
      {"go_version", "goVersion"},
      {"compiler", "compiler"},
      {"platform", "platform"}};
  const json::Value info = version_info();
  metrics::Labels all;
  for (const auto& [label, key] : labels) all.emplace_back(label, json::get_string(info, key));
  registry
      .gauge("kubernetes_build_info",
             "A metric with a constant '1' value labeled by major, minor, git version, git commit, "
             "git tree state, build date, Go version, and compiler from which Kubernetes was "
             "built, and platform on which it is running.",
             all)
      .set(1);
}

}  // namespace tripod::apiserver
