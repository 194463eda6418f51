#include "firmware/admin/changes/trial_checks.h"

#include "firmware/protocol/requests/keys.h"

namespace tripod::operations {
namespace {

/// The change may give the board an address that its certificate does not have yet.
Result<Session> trial_session(const Context& context, const Board& board) {
  Session session = TRY(api_of(context, board));
  session.caller.server_name = "kubernetes";
  return session;
}

/// Creates an object and deletes it.
Task<Result<>> try_write(Session session) {
  const std::string name = "tripod-write-check";
  const json::Value object = json::Object{{"metadata", json::Object{{"name", name}}}};
  kube::Client client = session.client();
  for (bool is_first = true;; is_first = false) {
    const auto created = co_await client.create(resources::config_maps, "kube-system", object);
    // An interrupted command may have left it.
    const bool was_there = !created && created.error().already_exists();
    if (created || was_there)
      std::ignore = co_await client.remove(resources::config_maps, "kube-system", name);
    if (!was_there || !is_first) co_return created.transform([](const json::Value&) {});
  }
}

Task<Result<json::Value>> find_unreadable(Session session) {
  return call_service(std::move(session), {"GET", "/encryption/v1/unreadable?all=true"});
}

std::string encryption_keys(const Profile& profile) {
  const auto config = profile.config();
  return config ? profile.text_of(config->apiserver.encryption_file) : "";
}

}  // namespace

Task<Abilities> measure_abilities(Context* context, const Change* change) {
  const auto config = change->next.config();
  const auto session = trial_session(*context, change->board);
  if (!change->on_trial || !change->board.is_ready() || !session || !config ||
      !config->has(node::Role::apiserver))
    co_return Abilities();
  Abilities abilities{.takes_writes = (co_await try_write(*session)).has_value()};
  if (encryption_keys(change->base) == encryption_keys(change->next)) co_return abilities;
  const auto found = co_await find_unreadable(*session);
  if (found || found.error() != ErrorCode::not_found) {
    abilities.unreadable_objects = found ? json::get_int(*found, "objects") : 0;
  } else {
    context->warn(
        std::format("the release of {} cannot check that the new keys decrypt all objects",
                    change->board.label()));
  }
  co_return abilities;
}

Task<Result<>> check_abilities(Context* context, Board board, Abilities before) {
  if (!before.takes_writes && !before.unreadable_objects) co_return Result<>{};
  const Session session = CO_TRY(trial_session(*context, board));
  // Also while the server is not ready: a missing key may be the reason.
  if (before.unreadable_objects) {
    const auto found = co_await find_unreadable(session);
    if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
    const std::int64_t count = json::get_int(*found, "objects").value_or(0);
    if (count > *before.unreadable_objects) {
      co_return refuse(
          {.remedies = {remedy::ready_to_run(protocol::RewriteSecrets{}, "rewrite the Secrets")
                            .after("first, with the old key behind the new one")}},
          "the new keys do not decrypt {} object(s), such as {}", count, text_at(*found, "first"));
    }
  }
  if (!before.takes_writes) co_return Result<>{};
  if (!board.is_ready()) co_return fail(ErrorCode::unavailable, "the server is not ready");
  if (const Result<> written = co_await try_write(session); !written)
    co_return fail(ErrorCode::unavailable, "it takes no writes: " + written.error().message);
  co_return Result<>{};
}

}  // namespace tripod::operations
