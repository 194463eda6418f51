#pragma once
// The credentials of the web console, as operations make them and hand them to boards.

#include "firmware/admin/changes/authorities.h"
#include "firmware/management/console/console_url.h"

namespace tripod::operations {

using management::console_url;

inline constexpr std::size_t password_bytes_max = 1024;

std::string random_hex(os::Entropy& entropy, std::size_t bytes);
/// The file of that name in pki/ of the context's home; empty if it cannot be read.
std::string key_at_home(const Context& context, const std::string& name);
/// Adds the context's server, and the keys for updates from its home.
void add_console_keys(const Context& context, management::ConsoleCredentials& credentials);

Result<> check_password(std::string_view password);
/// With a new session key, and without other keys. Takes seconds on a small board.
Task<Result<management::ConsoleCredentials>> make_console_credentials(os::World world,
                                                                      std::string password);
/// A line for the question of a set-up, whose page may lose its board. Empty for the command.
std::string console_notice(const Context& context, const std::string& host);

/// The boards that answer, have a console, and are of a release that takes a ConsoleUpdate.
std::vector<Board> updatable_consoles(const Cluster& cluster);
/// Goes on after a failure, and returns the first one.
Task<Result<>> update_consoles(Context* context, std::vector<Board> boards,
                               management::ConsoleUpdate update);
/// Tells the consoles that answer that the API is now at the server of the context's kubeconfig.
Task<Result<>> record_console_server(Context* context);

/// For `adopt` and `restore`, once the home has its keys: the credentials with the password of the
/// set-up page in `setup_file`, else with that in the backup's profile. Empty if there is neither.
Result<std::string> console_for_new_cluster(const Context& context, const std::string& setup_file,
                                            const Profile& backed_up);
/// Does nothing with empty credentials.
void add_console(Profile& profile, const std::string& credentials);
/// A board that runs the set-up gets to see all keys, so it must be one of those that keep them.
Result<> check_own_board_votes(const Context& context, const std::vector<Member>& wanted,
                               const std::vector<Board>& boards);

}  // namespace tripod::operations
