#include "firmware/admin/consoles/console_access.h"

#include <algorithm>

#include "firmware/admin/consoles/console_certificate.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"
#include "platform/pki/password_hash.h"

namespace tripod::operations {
namespace {

using management::ConsoleCredentials;

constexpr std::ptrdiff_t password_characters_min = 10;
constexpr unsigned password_iterations = 600'000;

}  // namespace

std::string random_hex(os::Entropy& entropy, std::size_t bytes) {
  Bytes drawn(bytes, '\0');
  entropy.fill(std::as_writable_bytes(std::span(drawn)));
  return to_hex(drawn);
}

std::string key_at_home(const Context& context, const std::string& name) {
  return os::read_text_file(context.world.storage, context.home() + "/pki/" + name,
                            management::profile_file_bytes_max)
      .value_or("");
}

void add_console_keys(const Context& context, ConsoleCredentials& credentials) {
  credentials.server = context.admin.server;
  credentials.update_key = key_at_home(context, "update.key");
  credentials.update_public_key = key_at_home(context, "update.pub");
}

Result<> check_password(std::string_view password) {
  const auto begins_character = [](unsigned char byte) { return (byte & 0xc0) != 0x80; };
  const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == 0x7f; };
  if (std::ranges::any_of(password, is_control) || to_utf8(password) != password ||
      trim(password) != password)
    return refuse({.field = "password"},
                  "expected a password of one line in UTF-8, without blanks at its ends");
  const bool is_short = std::ranges::count_if(password, begins_character) < password_characters_min;
  if (is_short || password.size() > password_bytes_max)
    return refuse({.field = "password"},
                  "expected a password of at least {} characters and at most {} bytes",
                  password_characters_min, password_bytes_max);
  return {};
}

Task<Result<ConsoleCredentials>> make_console_credentials(os::World world, std::string password) {
  CO_TRY(check_password(password));
  pki::PasswordSalt salt{};
  world.entropy.fill(std::as_writable_bytes(std::span(salt)));
  std::string hash = co_await async::run_on(
      world.storage_lane, [&] { return pki::hash_password(password, salt, password_iterations); });
  co_return ConsoleCredentials{std::move(hash), random_hex(world.entropy, 32)};
}

std::string console_notice(const Context& context, const std::string& host) {
  if (!context.checkpoint.is_on_board()) return "";
  return "\nOnce the boards have restarted, the console is at " +
         console_url(host.substr(0, host.find_first_of("/,")));
}

std::vector<Board> updatable_consoles(const Cluster& cluster) {
  std::vector<Board> boards;
  std::ranges::copy_if(cluster.boards, std::back_inserter(boards), [](const Board& board) {
    return !board.is_removed && board.status.has(protocol::Capability::console_updates) &&
           board.status.console && !board.status.console->password_id.empty();
  });
  return boards;
}

Task<Result<>> update_consoles(Context* context, std::vector<Board> boards,
                               management::ConsoleUpdate update) {
  Result<> outcome;
  for (const Board& board : boards) {
    CHECK(!board.has_node_certificate);
    const auto reply = co_await call(context, board, "POST /v1/console/update",
                                     json::write_fields(update), status_timeout);
    if (!reply && outcome) outcome = std::unexpected(reply.error());
  }
  co_return outcome;
}

Task<Result<>> record_console_server(Context* context) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  co_return co_await update_consoles(context, updatable_consoles(cluster),
                                     {.server = context->admin.server});
}

Result<std::string> console_for_new_cluster(const Context& context, const std::string& setup_file,
                                            const Profile& backed_up) {
  std::optional<ConsoleCredentials> credentials = console_credentials_in(backed_up);
  if (!setup_file.empty()) {
    credentials = ConsoleCredentials::parse(
        TRY(context.world.storage.read_file(setup_file, management::profile_file_bytes_max)));
    if (!credentials) return refuse("the password of the set-up is damaged");
  } else if (credentials) {
    // Sessions of the original must not count in a copy.
    credentials->session_key = random_hex(context.world.entropy, 32);
    context.progress("note: the console is on, with the password that it had in the backup");
  }
  if (!credentials) return "";
  const Authorities authorities = TRY(local_authorities(context));
  add_console_keys(context, *credentials);
  NameSet names = console_names(backed_up);
  names.insert(context.admin.host);
  for (const auto& [board, address] : recorded_boards(context))
    names.merge(console_names(key_at_home(context, board + "/apiserver.crt")));
  const auto old = console_credentials_in(backed_up);
  const bool uses_local_ca = !old || old->uses_local_ca();
  TRY(issue_console_certificate(context.world, authorities,
                                uses_local_ca ? local_ca_at_home(context) : LocalCa(), names,
                                *credentials));
  return credentials->serialize();
}

void add_console(Profile& profile, const std::string& credentials) {
  if (!credentials.empty())
    profile.files[management::ConsolePaths{profile.data_dir}.credentials()] = credentials;
}

Result<> check_own_board_votes(const Context& context, const std::vector<Member>& wanted,
                               const std::vector<Board>& boards) {
  CHECK(wanted.size() == boards.size());
  if (!context.checkpoint.is_on_board()) return {};
  for (std::size_t i = 0; i < boards.size(); ++i) {
    if (context.checkpoint.is_own_run(boards[i].status.run) && wanted[i].role != BoardRole::worker)
      return {};
  }
  return refuse(
      {.field = "with"},
      "the board that shows this page makes the keys, so it must become a member or the witness; "
      "choose it, and an address that no other blank board has");
}

}  // namespace tripod::operations
