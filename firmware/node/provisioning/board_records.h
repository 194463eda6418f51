#pragma once
// Which boards are no ordinary members: a BoardRecord as JSON at the etcd key /tripod/boards/NAME.
// An API server with an external etcd writes /registry/tripod/boards/NAME instead, because it may
// have only its prefix to itself. Commands learn from the records what a board is while it is down.
// Loop thread only.

#include "firmware/etcd/client.h"
#include "firmware/kube/client/client.h"
#include "firmware/node/config/config.h"
#include "firmware/protocol/member_report.h"

namespace tripod::node {

enum class RecordRead : std::uint8_t { linearizable, serializable };

Task<Result<std::vector<protocol::BoardRecord>>> read_board_records(etcd::Client* store,
                                                                    RecordRead read);
/// `writer`: the role of the board that writes it.
Task<Result<>> write_board_record(etcd::Client* store, BoardRole writer,
                                  protocol::BoardRecord record);
Task<Result<>> erase_board_record(etcd::Client* store, std::string name);

/// Returns once the record of this board has its role. A board that has been replaced leaves the
/// record to its successor, as long as `api` lists that one's API server. `api` is null on a voter.
Task<void> record_own_role(etcd::Client* store, const Config* config, kube::Client* api,
                           os::Clock* clock);

}  // namespace tripod::node
