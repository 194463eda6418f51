// `tripod console enable` and `disable`.

#include <algorithm>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/operations/cluster/keys_plan.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

using management::ConsoleCredentials;

Result<std::string> choose_password(const Context& context,
                                    const std::optional<std::string>& file) {
  if (!file) return random_hex(context.world.entropy, 10);
  const ErrorDetails at_fault{.field = "password-file"};
  const std::string text = TRY(
      explain(at_fault, os::read_text_file(context.world.storage, *file, 4 * password_bytes_max)));
  std::string password(trim(text));
  TRY(explain(at_fault, check_password(password)));
  return password;
}

Result<std::vector<Board>> console_boards(const Context& context, const Cluster& cluster,
                                          Overrides overrides) {
  std::vector<Board> boards;
  for (const Board& board : cluster.boards) {
    if (board.is_worker()) continue;
    if (!board.answers() && !overrides.may_skip_absent_boards())
      return refuse({.override_flag = "force"},
                    "{} does not answer, and would keep its console and its password as they are",
                    board.label());
    if (!board.answers()) {
      context.warn(std::format("{} is left out; do this again when it is back", board.label()));
    } else if (!board.status.has(protocol::Capability::console)) {
      return refuse({.remedies = {remedy::update()}}, "the release of {} has no console",
                    board.label());
    } else {
      boards.push_back(board);
    }
  }
  if (boards.empty()) return refuse({.remedies = {remedy::show_status()}}, "no member answers");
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
    context->warn("no board has the local CA, so the console goes back to the cluster's CA");
  co_return local;
}

}  // namespace

Command console_enable(Context* context, protocol::EnableConsole request) {
  const std::string password = CO_TRY(choose_password(*context, request.password_file));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const auto boards = CO_TRY(console_boards(*context, cluster, request.overrides));
  const Authorities authorities = CO_TRY(co_await find_authorities(context, &cluster));
  const std::string& shared = cluster.virtual_ip;
  const std::string host = shared.empty() ? boards[0].address : shared.substr(0, shared.find('/'));
  ConsoleCredentials credentials =
      CO_TRY(co_await make_console_credentials(context->world, password));
  add_console_keys(*context, credentials);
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
    context->warn("the console lacks the current key for updates, so it cannot update cards",
                  {.field = "dir"});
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
  bool has_only_update_key = false;
  for (const Board& board : boards) {
    const auto profile = co_await fetch_profile(context, board);
    if (!profile && !request.overrides.may_discard_console_data())
      co_return std::unexpected(profile.error());
    const auto old = console_credentials_in(profile.value_or(Profile()));
    if (!profile ||
        (old && !old->update_key.empty() && old->update_key != key_at_home(*context, "update.key")))
      has_only_update_key = true;
  }
  const Plan plan = CO_TRY(plan_console_disable(boards, has_only_update_key, request.overrides));
  if (request.dry_run) {
    context->confirmed_id.clear();
    co_return dry_run_output(plan);
  }
  context->announce(plan);
  CO_TRY(co_await send_credentials(context, boards, std::nullopt));
  co_return Output{"The console is off.\n"};
}

}  // namespace tripod::operations
