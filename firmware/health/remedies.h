#pragma once
// The commands that problems and errors advise. Each is made from the request that its operation
// takes. Pure.

#include "firmware/health/problem.h"

namespace tripod::health::remedy {

/// `label` says what the command does: "replace board-2".
template <typename Request>
Remedy ready_to_run(const Request& request, std::string label) {
  return {.advice = std::move(label), .command = protocol::to_command_line(request)};
}

/// The owner has to fill in a value, such as FILE.
template <typename Request>
Remedy with_placeholder(const Request& request, std::string label) {
  Remedy incomplete = ready_to_run(request, std::move(label));
  incomplete.needs_input = true;
  return incomplete;
}

/// What no command of tripod does.
Remedy advice(const std::string& text);
/// What another program does, such as kubectl. A terminal shows `command_line`, which may also be a
/// board's own advice. The page shows `label`.
Remedy external(std::string command_line, std::string label);

Remedy add_board();
Remedy add_member();
Remedy replace_board(const std::string& board);
Remedy remove_board(const std::string& board);
Remedy reset_board(const std::string& board);
Remedy reboot(const std::string& board);
Remedy shut_down(const std::string& board);
Remedy uncordon(const std::string& board);
Remedy recover(const std::string& survivor = "");
Remedy move_cluster();
Remedy update();
Remedy update_from(const std::string& url);

Remedy show_status();
Remedy discover();
Remedy show_log(const std::string& board);
Remedy show_kernel_log(const std::string& board);
Remedy show_disk(const std::string& board);
Remedy remove_from_disk(const std::string& board, const std::string& path);
Remedy test_alerts();

Remedy edit_settings(const std::string& board);
Remedy get_setting(const std::string& name);
/// `label`: what the change does. Without a `board`, it is for all.
Remedy set_setting(const std::string& name, const std::string& value, std::string label,
                   const std::string& board = "");
/// The owner has to choose the value.
Remedy choose_setting(const std::string& name, const std::string& placeholder, std::string label,
                      const std::string& board = "");
Remedy enable_console();
Remedy disable_console();
Remedy renew_certificates();
Remedy repair_local_ca();
Remedy replace_local_ca();
Remedy rotate_authorities();
Remedy finish_rotation();

/// `app`: "namespace/Kind/name".
Remedy show_app(const std::string& app);
Remedy restart_app(const std::string& app);
Remedy stop_app(const std::string& app);
Remedy start_app(const std::string& app);
/// Without a `tag`, the owner has to choose one.
Remedy change_tag(const std::string& app, const std::string& tag = "",
                  const std::string& container = "");
Remedy delete_claim(const std::string& claim);
Remedy accept_dependency(const std::string& app);

Remedy back_up_now();
Remedy back_up_to_file();
Remedy list_volumes();
Remedy restore_volume(const std::string& claim);
/// Without a `backup`, the command chooses one.
Remedy restore_claim(const std::string& claim, const std::string& backup);
Remedy restore_lost_claim(const std::string& claim, const std::string& backup);
Remedy promote_volume(const std::string& claim);
Remedy repair_volume(const std::string& claim);
Remedy replicate_claim(const std::string& claim);
Remedy cancel_class_change(const std::string& claim);

}  // namespace tripod::health::remedy
