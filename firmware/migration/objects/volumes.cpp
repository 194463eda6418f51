#include "firmware/migration/objects/volumes.h"

#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/objects/workloads.h"

namespace tripod::migration {

std::string Share::not_copied() const {
  return std::format("its files stay on {}, and are lost if that is a board that you flash",
                     location);
}

std::optional<Share> share_of(const json::Value& source) {
  const json::Value* settings = json::find(source, "nfs");
  if (settings == nullptr) settings = json::find(source, "csi", "volumeAttributes");
  if (json::find(source, "provisioner") != nullptr) settings = json::find(source, "parameters");
  if (json::get_string(source, "type") == "nfs") settings = &source;  // in a chart's values
  if (settings == nullptr) return std::nullopt;

  const std::string_view smb = json::get_string(*settings, "source");
  if (smb.starts_with("//"))
    return Share{std::string(cut(smb.substr(2), '/').first), std::string(smb)};
  const std::string_view server = json::get_string(*settings, "server");
  std::string_view path = json::get_string(*settings, "path");
  if (path.empty()) path = json::get_string(*settings, "share");
  if (server.empty() || path.empty()) return std::nullopt;
  return Share{std::string(server), std::format("{}:{}", server, path)};
}

std::string_view node_path_of(const json::Value& volume) {
  const std::string_view path = json::get_string(volume, "spec", "hostPath", "path");
  return path.empty() ? json::get_string(volume, "spec", "local", "path") : path;
}

std::string_view provisioner_of(const json::Value& volume) {
  const std::string_view driver = json::get_string(volume, "spec", "csi", "driver");
  return driver.empty() ? kube::annotation(volume, "pv.kubernetes.io/provisioned-by") : driver;
}

}  // namespace tripod::migration
