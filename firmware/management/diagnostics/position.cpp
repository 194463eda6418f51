#include "firmware/management/diagnostics/position.h"

#include "firmware/etcd/server/repair/data_files.h"
#include "firmware/management/diagnostics/status.h"
#include "platform/async/sync.h"

namespace tripod::management {
namespace {

protocol::DataPosition report_of(const etcd::repair::StoredPosition& stored) {
  protocol::DataPosition position{.term = stored.last.term.value,
                                  .index = stored.last.index.value,
                                  .revision = stored.revision,
                                  .is_removed = stored.is_removed};
  if (stored.is_log_damaged) position.damage = protocol::DataDamage::log;
  if (stored.is_state_outvoted) position.damage = protocol::DataDamage::outvoted_state;
  if (stored.is_state_damaged) position.damage = protocol::DataDamage::state;
  for (const etcd::MemberInfo& member : stored.members) {
    position.members.push_back({.id = std::format("{:x}", member.id),
                                .name = member.name,
                                .peer_url = member.peer_urls.empty() ? "" : member.peer_urls[0],
                                .learner = member.is_learner,
                                .started = !member.client_urls.empty()});
  }
  return position;
}

}  // namespace

Task<Result<protocol::DataPosition>> read_data_position(os::World world, node::Config config) {
  if (!config.has(node::Role::etcd)) co_return protocol::DataPosition();
  const json::Value member =
      co_await ask_server(world, config.metrics.listen, {"GET", "/member"}, {});
  if (const json::Value* running = json::find(member, "position")) {
    protocol::DataPosition position;
    json::read_fields(*running, position);
    co_return position;
  }
  co_return co_await async::run_on(world.storage_lane, [&] {
    return etcd::repair::DataFiles(world.storage, config.etcd.options)
        .read_position()
        .transform(report_of);
  });
}

}  // namespace tripod::management
