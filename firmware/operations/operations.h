#pragma once
// The operations on a cluster. The context has the common options of the request.

#include "firmware/admin/boards/lock.h"
#include "firmware/admin/execute.h"
#include "firmware/backup/commands.h"
#include "firmware/protocol/requests/requests.h"

namespace tripod::operations {

// status.cpp and test_alerts.cpp
Command status(Context* context, protocol::ShowStatus request);
Command certs_check(Context* context, protocol::CheckCertificates request);
Command test_alerts(Context* context, protocol::TestAlerts request);

// diagnostics.cpp
Command logs(Context* context, protocol::ShowLogs request);
Command disk_usage(Context* context, protocol::ShowDiskUsage request);
Command disk_remove(Context* context, protocol::RemoveFromDisk request);
Command support(Context* context, protocol::SaveSupportArchive request);

// selftest.cpp
Command selftest(Context* context, protocol::RunSelftest request);

// config.cpp
Command config_get(Context* context, protocol::GetConfig request);
Command config_set(Context* context, protocol::SetConfig request);
Command config_edit(Context* context, protocol::EditConfig request);
Command config_apply(Context* context, protocol::ApplyConfig request);

// console.cpp
Command console_enable(Context* context, protocol::EnableConsole request);
Command console_disable(Context* context, protocol::DisableConsole request);

// drain.cpp
/// Does nothing for a board that is not ready, or is no node. The cordon is pending work.
Task<Result<>> drain(Context* context, const Cluster* cluster, Board board, Drain mode);
/// Undoes drain(), unless somebody else has cordoned the node.
Task<Result<>> uncordon(Context* context, Board board, Drain mode);
Command board_uncordon(Context* context, protocol::UncordonBoard request);

// power.cpp
/// Fails if the board is left with the only current copy of a volume.
Task<Result<>> check_copies_after_drain(Context* context, std::string board, Overrides overrides);
/// Drains it, and returns it once it is back.
Task<Result<Board>> restart_board(Context* context, Board board, management::PowerAction action,
                                  Drain mode, Overrides overrides);
Command reboot(Context* context, protocol::Reboot request);
Command shutdown(Context* context, protocol::Shutdown request);
Command board_reset(Context* context, protocol::ResetBoard request);

// adopt.cpp
Command discover(Context* context, protocol::Discover request);
Command adopt(Context* context, protocol::Adopt request);

// membership.cpp, recover.cpp and move.cpp
Command board_add(Context* context, protocol::AddBoard request);
Command board_remove(Context* context, protocol::RemoveBoard request);
Command board_replace(Context* context, protocol::ReplaceBoard request);
Command recover(Context* context, protocol::Recover request);
Command move_cluster(Context* context, protocol::MoveCluster request);

// certs.cpp and rotation.cpp
Command certs_renew(Context* context, protocol::RenewCertificates request);
Command certs_rotate(Context* context, protocol::RotateCertificates request);
Command kubeconfig(Context* context, protocol::MakeKubeconfig request);

// address.cpp, tokens.cpp and image_send.cpp
Command address_show(Context* context, protocol::ShowAddress request);
Command address_set(Context* context, protocol::SetAddress request);
Command address_remove(Context* context, protocol::RemoveAddress request);
Command token_create(Context* context, protocol::CreateToken request);
Command token_list(Context* context, protocol::ListTokens request);
Command token_delete(Context* context, protocol::DeleteToken request);
Command token_new_key(Context* context, protocol::MakeTokenKey request);
Command secrets_rewrite(Context* context, protocol::RewriteSecrets request);
/// To the nodes of --nodes, else to all. It goes on after a node has failed, and fails at the end.
Command image_send(Context* context, protocol::ImportImage request);

// updates/
Command update_boards(Context* context, protocol::Update request);
Command update_status(Context* context, protocol::ShowUpdateStatus request);
Command update_file_pack(Context* context, protocol::PackUpdateFile request);
Command update_file_show(Context* context, protocol::ShowUpdateFile request);

// volumes/
Command volume_list(Context* context, protocol::ListVolumes request);
Command volume_restore(Context* context, protocol::RestoreVolume request);
Command volume_undo(Context* context, protocol::UndoVolume request);
Command volume_promote(Context* context, protocol::PromoteVolume request);
Command volume_repair(Context* context, protocol::RepairVolume request);

// setup/restore.cpp
Command restore(Context* context, protocol::Restore request);
/// Runs restore() or restore_namespace(), and refuses the flags of the other.
Command restore_cluster_or_namespace(Context* context, protocol::Restore request);
Command dashboard(Context* context, protocol::ShowDashboard request);

}  // namespace tripod::operations
