#include "firmware/admin/api/credentials.h"

#include <format>

#include "platform/base/text.h"
#include "platform/pki/authority.h"

namespace tripod::operations {
namespace {

constexpr std::string_view expectation =
    "expected an administrator's kubeconfig: --kubeconfig FILE, else KUBECONFIG, else admin.conf, "
    "else ~/.kube/config";

std::vector<std::string> files_of(os::World world, const protocol::CommonOptions& options) {
  if (options.kubeconfig) return {*options.kubeconfig};
  const std::string listed = world.board.environment("KUBECONFIG");
  std::vector<std::string> files;
  for (const std::string_view file : split(listed, ':')) {
    if (!file.empty()) files.emplace_back(file);
  }
  if (!files.empty()) return files;
  const std::string of_kubectl = world.board.environment("HOME") + "/.kube/config";
  if (!world.storage.exists("admin.conf") && world.storage.exists(of_kubectl)) return {of_kubectl};
  return {"admin.conf"};
}

}  // namespace

Result<kube::Kubeconfig> read_admin(os::World world, const protocol::CommonOptions& options,
                                    Console& console) {
  const std::vector<std::string> files = files_of(world, options);
  auto config = kube::Kubeconfig::load(world.storage, files, options.context.value_or(""));
  if (!config && config.error() == ErrorCode::not_found)
    return fail(ErrorCode::not_found, std::format("{}; {}", config.error().message, expectation));
  if (!config) return config;
  const auto missing = [&](std::string_view name, std::string_view alternative) {
    return fail(ErrorCode::invalid, std::format("{0}: expected {1}-data, or {1} with a file{2}",
                                                join(files, ":"), name, alternative));
  };
  if (config->certificate_authority_data.empty() && !config->insecure_skip_tls_verify)
    return missing("certificate-authority", "");
  const bool has_certificate = !config->client_certificate_data.empty();
  if (has_certificate && config->client_key_data.empty()) return missing("client-key", "");
  if (!has_certificate && config->token.empty())
    return missing("client-certificate", ", or a token");
  if (const auto own = pki::describe(config->client_certificate_data);
      own && own->not_after < world.clock.wall_now() + std::chrono::days(30)) {
    const char* verb = own->not_after < world.clock.wall_now() ? "expired" : "expires";
    console.warn(std::format("your certificate {} on {}", verb, to_rfc3339(own->not_after)),
                 {.remedies = {remedy::renew_certificates()}});
  }
  return config;
}

}  // namespace tripod::operations
