#include "firmware/health/remedies.h"

#include "firmware/protocol/requests/requests.h"

namespace tripod::health::remedy {
namespace {

protocol::SetConfig assignment(const std::string& name, const std::string& value,
                               const std::string& board) {
  protocol::SetConfig request{.settings = {name + "=" + value}};
  if (!board.empty()) request.boards = protocol::TextList{board};
  return request;
}

std::optional<std::string> unless_empty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

}  // namespace

Remedy advice(const std::string& text) {
  return {.advice = text};
}

Remedy external(std::string command_line, std::string label) {
  return {.advice = std::move(label), .external_command = std::move(command_line)};
}

Remedy add_board() {
  return ready_to_run(protocol::AddBoard{}, "add a board");
}

Remedy add_member() {
  return ready_to_run(protocol::AddBoard{.role = protocol::BoardRole::member}, "add a member");
}

Remedy replace_board(const std::string& board) {
  return ready_to_run(protocol::ReplaceBoard{.board = board}, "replace " + board);
}

Remedy remove_board(const std::string& board) {
  return ready_to_run(protocol::RemoveBoard{.board = board}, "remove " + board);
}

Remedy reset_board(const std::string& board) {
  return ready_to_run(protocol::ResetBoard{.board = board}, "erase " + board);
}

Remedy reboot(const std::string& board) {
  return ready_to_run(protocol::Reboot{.boards = {board}}, "reboot " + board);
}

Remedy shut_down(const std::string& board) {
  return ready_to_run(protocol::Shutdown{.board = board}, "shut " + board + " down");
}

Remedy uncordon(const std::string& board) {
  return ready_to_run(protocol::UncordonBoard{.board = board}, "let " + board + " take pods again");
}

Remedy recover(const std::string& survivor) {
  return ready_to_run(protocol::Recover{.survivor = unless_empty(survivor)},
                      "recover the cluster" + (survivor.empty() ? "" : " from " + survivor));
}

Remedy move_cluster() {
  return with_placeholder(protocol::MoveCluster{.address = "IP/PREFIX"}, "move to the new network");
}

Remedy update() {
  return with_placeholder(protocol::Update{.path = "FILE"}, "update the boards");
}

Remedy update_from(const std::string& url) {
  return ready_to_run(protocol::Update{.path = url}, "install the update");
}

Remedy show_status() {
  return ready_to_run(protocol::ShowStatus{}, "show the problems");
}

Remedy discover() {
  return ready_to_run(protocol::Discover{}, "list the boards that answer");
}

Remedy show_log(const std::string& board) {
  return ready_to_run(protocol::ShowLogs{.board = board}, "show the log of " + board);
}

Remedy show_kernel_log(const std::string& board) {
  return ready_to_run(protocol::ShowLogs{.board = board, .kernel = true},
                      "show the kernel's log of " + board);
}

Remedy show_disk(const std::string& board) {
  return ready_to_run(protocol::ShowDiskUsage{.board = board}, "show what fills " + board);
}

Remedy remove_from_disk(const std::string& board, const std::string& path) {
  return ready_to_run(protocol::RemoveFromDisk{.board = board, .path = path}, "delete these data");
}

Remedy test_alerts() {
  return ready_to_run(protocol::TestAlerts{}, "send a test alert");
}

Remedy edit_settings(const std::string& board) {
  return ready_to_run(protocol::EditConfig{.board = board}, "open the settings of " + board);
}

Remedy get_setting(const std::string& name) {
  return ready_to_run(protocol::GetConfig{.setting = name}, "show the setting");
}

Remedy set_setting(const std::string& name, const std::string& value, std::string label,
                   const std::string& board) {
  return ready_to_run(assignment(name, value, board), std::move(label));
}

Remedy choose_setting(const std::string& name, const std::string& placeholder, std::string label,
                      const std::string& board) {
  return with_placeholder(assignment(name, placeholder, board), std::move(label));
}

Remedy enable_console() {
  return ready_to_run(protocol::EnableConsole{}, "set one password for all boards");
}

Remedy disable_console() {
  return ready_to_run(protocol::DisableConsole{}, "turn the console off");
}

Remedy renew_certificates() {
  return ready_to_run(protocol::RenewCertificates{}, "renew the certificates");
}

Remedy repair_local_ca() {
  return ready_to_run(protocol::ManageLocalCa{.repair = true},
                      "repair the local certificate authority");
}

Remedy replace_local_ca() {
  return ready_to_run(protocol::ManageLocalCa{.replace = true},
                      "replace the local certificate authority");
}

Remedy rotate_authorities() {
  return ready_to_run(protocol::RotateCertificates{}, "replace the certificate authorities");
}

Remedy finish_rotation() {
  return ready_to_run(protocol::RotateCertificates{.finish = true}, "finish the rotation");
}

Remedy show_app(const std::string& app) {
  return ready_to_run(protocol::ShowApps{.app = app}, "look at its pods, events and logs");
}

Remedy restart_app(const std::string& app) {
  return ready_to_run(protocol::RestartApp{{.app = app}}, "restart it");
}

Remedy stop_app(const std::string& app) {
  return ready_to_run(protocol::StopApp{{.app = app}}, "stop it");
}

Remedy start_app(const std::string& app) {
  return ready_to_run(protocol::StartApp{{.app = app}}, "start it");
}

Remedy change_tag(const std::string& app, const std::string& tag, const std::string& container) {
  const protocol::ChangeTag request{
      {.app = app}, tag.empty() ? "TAG" : tag, unless_empty(container)};
  return tag.empty() ? with_placeholder(request, "change the tag")
                     : ready_to_run(request, "go back to " + tag);
}

Remedy delete_claim(const std::string& claim) {
  return ready_to_run(protocol::DeleteClaim{.claim = claim}, "delete the claim " + claim);
}

Remedy accept_dependency(const std::string& app) {
  return ready_to_run(protocol::AcceptRisk{app, "dependency"}, "accept that");
}

Remedy back_up_now() {
  return ready_to_run(protocol::MakeBackup{.now = true}, "back up now");
}

Remedy back_up_to_file() {
  return with_placeholder(protocol::MakeBackup{.file = "FILE"}, "download a backup");
}

Remedy list_volumes() {
  return ready_to_run(protocol::ListVolumes{}, "show the volumes");
}

Remedy restore_volume(const std::string& claim) {
  return with_placeholder(protocol::RestoreVolume{.claim = claim, .source = "FILE"},
                          "restore " + claim);
}

Remedy restore_claim(const std::string& claim, const std::string& backup) {
  return ready_to_run(protocol::RestoreVolume{.claim = claim, .backup = unless_empty(backup)},
                      "restore " + claim);
}

Remedy restore_lost_claim(const std::string& claim, const std::string& backup) {
  return ready_to_run(
      protocol::RestoreVolume{.claim = claim, .if_lost = true, .backup = unless_empty(backup)},
      "restore " + claim);
}

Remedy replicate_claim(const std::string& claim) {
  return ready_to_run(protocol::ReplicateVolume{.claim = claim}, "replicate it");
}

Remedy cancel_class_change(const std::string& claim) {
  return ready_to_run(protocol::ReplicateVolume{.claim = claim, .cancel = true},
                      "leave it on one board");
}

Remedy promote_volume(const std::string& claim) {
  return ready_to_run(protocol::PromoteVolume{.claim = claim}, "use the stale copy");
}

Remedy repair_volume(const std::string& claim) {
  return with_placeholder(protocol::RepairVolume{.claim = claim, .file = "FILE"},
                          "repair " + claim);
}

}  // namespace tripod::health::remedy
