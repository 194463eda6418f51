#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

Result<> check_restore_flags(protocol::Restore request) {
  if (!request.name_space) {
    if (request.new_name)
      return refuse({.field = "namespace", .reason = "Choose a namespace."},
                    "--as: only with --namespace");
    if (request.skip)
      return refuse({.field = "namespace", .reason = "Choose a namespace."},
                    "--skip: only with --namespace");
    if (request.common.kubeconfig) return refuse("--kubeconfig: only with --namespace");
    if (request.source.empty())
      return refuse({.field = "FILE|TARGET", .reason = "Choose a backup."},
                    "too few arguments; expected FILE|TARGET, or --namespace");
    return {};
  }
  protocol::Restore honoured{.source = request.source,
                             .no_volumes = request.no_volumes,
                             .backup = request.backup,
                             .name_space = request.name_space,
                             .new_name = request.new_name,
                             .skip = request.skip,
                             .target = request.target,
                             .common = request.common};
  const protocol::RequestFields given = protocol::fields_of(request);
  const protocol::RequestFields taken = protocol::fields_of(honoured);
  for (std::size_t i = 0; i < given.size(); ++i) {
    if (given[i].texts() == taken[i].texts()) continue;
    return refuse({.field = std::string(given[i].name),
                   .reason = "This applies only to the restore of a whole cluster."},
                  "{}: only for a whole cluster, and not with --namespace",
                  given[i].is_argument() ? std::string(given[i].placeholder)
                                         : std::format("--{}", given[i].name));
  }
  return {};
}

}  // namespace

Command restore_cluster_or_namespace(Context* context, protocol::Restore request) {
  CO_TRY(check_restore_flags(request));
  const auto operation = request.name_space ? restore_namespace : restore;
  co_return co_await operation(context, std::move(request));
}

}  // namespace tripod::operations
