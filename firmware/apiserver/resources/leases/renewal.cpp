#include "firmware/apiserver/resources/leases/renewal.h"

#include "firmware/kube/cel/value.h"

namespace tripod::apiserver {
namespace {

struct RenewalAttempt {
  std::string key;
  MonotonicTime began;
  Milliseconds delay{};
};

/// client-go sends the timeout of its requests along.
std::optional<Duration> client_timeout(const Call& call) {
  const std::string_view text = call.info.query.get("timeout");
  if (text.empty()) return std::nullopt;
  return std::chrono::nanoseconds(kube::cel::parse_duration(text).value_or(0));
}

Task<kube::Outcome<Decision>> decide_renewal(Writing* writing, RenewalAttempt* attempt,
                                             const json::Value* current, Claims* claims) {
  Decision decision = CO_TRY(co_await decide(writing, current, claims));
  if (decision.action != Decision::Action::write) co_return decision;
  const Backend& backend = writing->backend;
  const Call& call = *writing->call;
  const Milliseconds allowed = backend.renewals->on_update(attempt->key, *current, decision.object,
                                                           client_timeout(call), attempt->began);
  // A queue or a webhook may have used some of it.
  const auto used = std::chrono::ceil<Milliseconds>(backend.world.clock.now() - attempt->began);
  if (allowed <= used || call.heavy || !backend.etcd.defers_writes()) co_return decision;
  decision.delay_max = attempt->delay = allowed - used;
  if (call.release_seat) call.release_seat();
  co_return decision;
}

}  // namespace

Milliseconds renewal_delay_max(const Backend& backend) {
  return backend.etcd.defers_writes() ? backend.renewals->delay_max() : Milliseconds();
}

Task<kube::Outcome<Changed>> change_renewed(Writing* writing, Store::Form form) {
  const Backend& backend = writing->backend;
  const Call& call = *writing->call;
  const MonotonicTime began = backend.world.clock.now();
  RenewalAttempt attempt{call.row->key(call.info.name_space, call.info.name), call.received};
  const Store::Decide step = [&](const json::Value* current, Claims* claims) {
    return decide_renewal(writing, &attempt, current, claims);
  };
  auto changed = co_await backend.store.change(call.row, call.info.name_space, call.info.name, step,
                                               false, form);
  const MonotonicTime now = backend.world.clock.now();
  if (!changed) {
    backend.renewals->on_failure(attempt.key, now);
  } else if (changed->action == Decision::Action::write) {
    backend.renewals->on_success(attempt.key, changed->revision, now);
  }
  if (call.turn != nullptr) call.turn->add_wait(std::min<Duration>(attempt.delay, now - began));
  co_return changed;
}

}  // namespace tripod::apiserver
