#include "firmware/operations/cluster/console/console_access.h"

#include <algorithm>

#include "firmware/operations/cluster/console/console_certificate.h"
#include "firmware/operations/operations.h"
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

void add_keys(const Context& context, ConsoleCredentials& credentials) {
  credentials.server = context.admin.server;
  credentials.update_key = key_at_home(context, "update.key");
  credentials.update_public_key = key_at_home(context, "update.pub");
}

Result<std::string> choose_password(const Context& context,
                                    const std::optional<std::string>& file) {
  if (!file) return random_hex(context.world.entropy, 10);
  const auto text = os::read_text_file(context.world.storage, *file, 4 * password_bytes_max);
  if (!text) return wrap("--password-file", text.error());
  std::string password(trim(*text));
  if (const Result<> good = check_password(password); !good)
    return wrap("--password-file", good.error());
  return password;
}

Result<std::vector<Board>> console_boards(const Context& context, const Cluster& cluster,
                                          Overrides overrides) {
  std::vector<Board> boards;
  for (const Board& board : cluster.boards) {
    if (board.is_worker()) continue;
    if (!board.answers() && !overrides.may_skip_absent_boards())
      return refuse(
          {.field = "force",
           .reason = board.label() + " does not answer, and would keep the old password.",
           .override_flag = "force"},
          "{} does not answer, and would keep its console as it is; --force leaves it out",
          board.label());
    if (!board.answers()) {
      context.warn(std::format("{} is left out; do this again when it is back", board.label()));
    } else if (!board.status.console) {
      return refuse("the release of {} has no console; update it first", board.label());
    } else {
      boards.push_back(board);
    }
  }
  if (boards.empty())
    return refuse({.reason = "No board answers."}, "no member answers; see `tripod status`");
  return boards;
}

/// Goes on after a failure, so that as few boards as possible keep the old password.
Task<Result<>> send_credentials(Context* context, std::vector<Board> boards,
                                std::optional<ConsoleCredentials> credentials) {
  const json::Value body = json::Object{{"credentials", json::write_fields(credentials)}};
  std::vector<std::string> failures;
  for (const Board& board : boards) {
    const auto reply = co_await call(context, board, "POST /v1/console", body);
    protocol::ConsoleStatus now;
    json::read_fields(reply.value_or(json::Value()), now);
    if (!reply) {
      failures.push_back(reply.error().message);
    } else if (!now.problem.empty()) {
      failures.push_back(board.label() + ": " + now.problem);
    } else if (now.password_id != (credentials ? credentials->id() : "")) {
      failures.push_back(board.label() + " has not taken the change");
    }
  }
  if (failures.empty()) co_return Result<>{};
  co_return refuse("{}; any other board is changed. Fix that, and do this again",
                   join(failures, "; "));
}

/// A new password does not change which CA signs for the console.
Task<Result<LocalCa>> local_ca_for_console(Context* context, const Cluster* cluster) {
  const bool is_on = std::ranges::any_of(cluster->boards, [](const Board& board) {
    return board.status.console && !board.status.console->password_id.empty();
  });
  if (is_on && !consoles_use_local_ca(*cluster)) co_return LocalCa();
  LocalCa local = CO_TRY(co_await fetch_local_ca(context, cluster));
  if (!local && is_on)
    context->warn("No board has the local CA, so the console goes back to the cluster's CA.");
  co_return local;
}

}  // namespace

Result<> check_password(std::string_view password) {
  const auto begins_character = [](unsigned char byte) { return (byte & 0xc0) != 0x80; };
  const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == 0x7f; };
  if (std::ranges::any_of(password, is_control) || to_utf8(password) != password ||
      trim(password) != password)
    return refuse({.field = "password",
                   .reason = "A password has one line, and no space at its beginning or its end."},
                  "expected a password of one line in UTF-8, without blanks at its ends");
  const bool is_short = std::ranges::count_if(password, begins_character) < password_characters_min;
  if (is_short || password.size() > password_bytes_max)
    return refuse({.field = "password",
                   .reason = is_short ? std::format("Choose a password of at least {} characters.",
                                                    password_characters_min)
                                      : "Choose a shorter password."},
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

std::string console_url(const std::string& host) {
  return node::url_of({true, host, management::console_port});
}

std::string console_notice(const Context& context, const std::string& host) {
  if (!context.checkpoint.is_on_board()) return "";
  return "\nOnce the boards have restarted, the console is at " +
         console_url(host.substr(0, host.find_first_of("/,")));
}

std::optional<ConsoleCredentials> console_credentials_in(const Profile& profile) {
  return ConsoleCredentials::parse(
      profile.text_of(management::ConsolePaths{profile.data_dir}.credentials()));
}

std::vector<Board> updatable_consoles(const Cluster& cluster) {
  std::vector<Board> boards;
  std::ranges::copy_if(cluster.boards, std::back_inserter(boards), [](const Board& board) {
    return !board.is_removed && board.status.console &&
           !board.status.console->certificate_id.empty();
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
  add_keys(context, *credentials);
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
      {.field = "with",
       .reason = "The board that shows this page makes the keys, so it must become a member or the "
                 "witness. Choose it, and give it an address that no other blank board has."},
      "the board that shows this page makes the keys, so it must become a member or the witness; "
      "choose it, and an address that no other blank board has");
}

Command console_enable(Context* context, protocol::EnableConsole request) {
  const std::string password = CO_TRY(choose_password(*context, request.password_file));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const auto boards = CO_TRY(console_boards(*context, cluster, request.overrides));
  const Authorities authorities = CO_TRY(co_await find_authorities(context, &cluster));
  const std::string& shared = cluster.virtual_ip;
  const std::string host = shared.empty() ? boards[0].address : shared.substr(0, shared.find('/'));
  ConsoleCredentials credentials =
      CO_TRY(co_await make_console_credentials(context->world, password));
  add_keys(*context, credentials);
  NameSet names = virtual_ips_of(cluster);
  names.insert(host);
  // A restore makes a new key for updates, so the folder's may be out of date.
  std::vector<ConsoleCredentials> candidates = {credentials};
  std::set<std::string> trusted_keys;
  for (const Board& board : boards) {
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    if (const auto own = Authorities::of(context->world, profile); !own)
      co_return wrap("the console needs the CA keys on each board that votes", own.error());
    const auto old = console_credentials_in(profile);
    if (old) candidates.push_back(*old);
    names.merge(console_names(profile));
    trusted_keys.insert(profile.text_of(profile.data_dir + "/pki/update.pub"));
    // The page that asks for the new password would lose its connection.
    if (old && context->checkpoint.is_own_run(board.status.run)) {
      credentials.certificate = old->certificate;
      credentials.certificate_key = old->certificate_key;
      credentials.local_certificate = old->local_certificate;
      credentials.local_key = old->local_key;
    }
  }
  if (credentials.certificate.empty()) {
    const LocalCa local = CO_TRY(co_await local_ca_for_console(context, &cluster));
    CO_TRY(issue_console_certificate(context->world, authorities, local, names, credentials));
  }
  std::erase_if(candidates, [&](const ConsoleCredentials& each) {
    return each.update_key.empty() || !trusted_keys.contains(each.update_public_key);
  });
  credentials.update_key = candidates.empty() ? "" : candidates[0].update_key;
  credentials.update_public_key = candidates.empty() ? "" : candidates[0].update_public_key;
  if (candidates.empty())
    context->warn(
        "without the current pki/update.key, the console cannot update cards; --dir names the "
        "folder of `tripod adopt`",
        "The console lacks the key for updates, so it cannot update cards.");
  CO_TRY(co_await send_credentials(context, boards, credentials));
  json::Array missed;
  for (const Board& board : cluster.boards) {
    if (!board.is_worker() && !board.answers()) missed.emplace_back(board.label());
  }
  Output output{
      std::format("The console is at {}. Earlier sessions have ended.\n", console_url(host)),
      json::Object{{"url", console_url(host)}, {"missed", std::move(missed)}}};
  if (request.password_file) co_return output;
  output.text += "Its password is " + password + "\n";
  json::set(output.json, {"password"}, json::Value(password));
  co_return output;
}

Command console_disable(Context* context, protocol::DisableConsole request) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const auto boards = CO_TRY(console_boards(*context, cluster, request.overrides));
  for (const Board& board : boards) {
    if (request.overrides.may_discard_console_data()) break;
    const auto old = console_credentials_in(CO_TRY(co_await fetch_profile(context, board)));
    if (old && !old->update_key.empty() && old->update_key != key_at_home(*context, "update.key"))
      co_return refuse(
          "the console may have the only copy of the key for updates. Save its recovery kit, and "
          "name that folder by --dir; --force deletes the key");
    if (board.status.console->has_unsaved_file)
      co_return refuse("the console has a file on {} that nobody has saved; --force deletes it",
                       board.label());
    if (board.status.console->job_is_running)
      co_return refuse("the console runs an operation on {}; --force interrupts it", board.label());
  }
  CO_TRY(co_await send_credentials(context, boards, std::nullopt));
  co_return Output{"The console is off.\n"};
}

}  // namespace tripod::operations
