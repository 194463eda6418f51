#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

Result<> check_restore_flags(protocol::Restore request) {
  if (!request.name_space) {
    if (request.new_name) return refuse({.field = "as"}, "only for the restore of a namespace");
    if (request.skip) return refuse({.field = "skip"}, "only for the restore of a namespace");
    if (request.common.kubeconfig)
      return refuse({.field = "kubeconfig"}, "only for the restore of a namespace");
    if (request.source.empty())
      return refuse({.field = "FILE|TARGET"},
                    "too few arguments; expected a backup, or a namespace");
    return {};
  }
  protocol::Restore honoured{.source = request.source,
                             .no_volumes = request.no_volumes,
                             .backup = request.backup,
                             .name_space = request.name_space,
                             .new_name = request.new_name,
                             .skip = request.skip,
                             .target = request.target,
                             .dry_run = request.dry_run,
                             .common = request.common};
  const protocol::RequestFields given = protocol::fields_of(request);
  const protocol::RequestFields taken = protocol::fields_of(honoured);
  for (std::size_t i = 0; i < given.size(); ++i) {
    if (given[i].texts() == taken[i].texts()) continue;
    if (given[i].is_argument())
      return refuse("settings are only for a whole cluster, and not for a namespace");
    return refuse({.field = std::string(given[i].name)},
                  "only for a whole cluster, and not for a namespace");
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
