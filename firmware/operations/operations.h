#pragma once
// The operations on a cluster. The caller has checked the flags and the number of arguments.

#include "firmware/operations/client/lock.h"

namespace tripod::operations {

using Operation = Command (*)(Context*);
/// Runs it, releases its lock, and notes in the owner's folder which cluster that belongs to.
Command execute(Context* context, Operation operation);

// status.cpp
/// What `tripod status -o json` prints.
json::Value status_report(const Context& context, const Cluster& cluster);
/// More problems for that report. Each board decrypts all Secrets for it.
Task<json::Array> unreadable_objects(const Context* context, const Cluster* cluster);
Command status(Context* context);
Command certs_check(Context* context);

// diagnostics.cpp
/// `kind`: pods, events or nodes. A few fields of each, and nothing of a pod's spec but its node.
Task<Result<json::Value>> summarize(Session session, std::string kind);
Command logs(Context* context);
Command disk_usage(Context* context);
Command disk_remove(Context* context);
Command support(Context* context);

// selftest.cpp
Command selftest(Context* context);

// config.cpp
Command config_get(Context* context);
Command config_set(Context* context);
Command config_edit(Context* context);
Command config_apply(Context* context);

// console_access.cpp
Command console_enable(Context* context);
Command console_disable(Context* context);

// power.cpp
/// Does nothing for a board that is not ready, or is no node.
Task<Result<>> drain(Context* context, const Cluster* cluster, Board board);
/// Undoes drain(), unless somebody else has cordoned the node.
Task<Result<>> uncordon(Context* context, Board board);
/// Fails, and undoes drain(), if the board is left with the only current copy of a volume.
Task<Result<>> check_copies_after_drain(Context* context, Board board);
/// Drains it, and returns it once it is back.
Task<Result<Board>> restart_board(Context* context, Board board, management::PowerAction action);
Command reboot(Context* context);
Command shutdown(Context* context);
Command board_reset(Context* context);

// adopt.cpp
Command discover(Context* context);
Command adopt(Context* context);

// membership.cpp
Command board_add(Context* context);
Command board_remove(Context* context);
Command board_replace(Context* context);
Command recover(Context* context);
Command move_cluster(Context* context);

// certs.cpp
Command certs_renew(Context* context);
Command certs_rotate(Context* context);
Command kubeconfig(Context* context);

// address.cpp, tokens.cpp and image_send.cpp
Command address_show(Context* context);
Command address_set(Context* context);
Command address_remove(Context* context);
Command token_create(Context* context);
Command token_list(Context* context);
Command token_delete(Context* context);
Command token_new_key(Context* context);
Command secrets_rewrite(Context* context);
/// To the nodes of --nodes, else to all. It goes on after a node has failed, and fails at the end.
Command image_send(Context* context);

// updates/
Command update_boards(Context* context);
Command update_status(Context* context);
Command update_file_pack(Context* context);
Command update_file_show(Context* context);

// volumes/
Command volume_list(Context* context);
Command volume_restore(Context* context);
Command volume_promote(Context* context);
Command volume_repair(Context* context);
/// Fails unless a backup can be written to a local file of that name.
Result<> check_backup_name(const Context& context, const std::string& file);
/// Writes a backup with the data of that volume alone, or fails. It does not count as the last one.
Task<Result<>> back_up_volume(Context* context, const Cluster* cluster, std::string volume,
                              std::string file, std::string passphrase);

// backup/ and dashboard/
Command backup(Context* context);
Command backup_list(Context* context);
Command backup_job(Context* context);
Command restore(Context* context);
Command dashboard(Context* context);

}  // namespace tripod::operations
