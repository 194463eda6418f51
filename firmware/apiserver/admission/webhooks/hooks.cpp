#include "firmware/apiserver/admission/webhooks/hooks.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/apiserver/admission/policies/evaluator.h"
#include "firmware/apiserver/admission/webhooks/forms.h"
#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/apiserver/request/beside_loop.h"
#include "firmware/kube/object.h"
#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"

namespace tripod::apiserver::admission {

namespace {

constexpr std::string_view own_group = "admissionregistration.k8s.io";
constexpr std::size_t heavy_bytes = 64 * 1024;  // longer answers are read beside the loop
constexpr Duration log_interval = std::chrono::minutes(1);
constexpr std::size_t side_by_side = 8;
constexpr std::size_t heavy_side_by_side = 2;  // each holds the whole text

/// Nobody must lock himself out of the configurations.
bool is_exempt(const Asked& asked) {
  return asked.write.row.kind.group == own_group;
}

Task<kube::Outcome<json::Value>> look_at_namespace(Known* known, std::string name) {
  const json::Value* found = known->find(namespaces, {}, name);
  while (known->lacks()) {
    CO_TRY(co_await known->learn());
    found = known->find(namespaces, {}, name);
  }
  if (!found) co_return std::unexpected(kube::errors::not_found(namespaces, name));
  co_return *found;
}

kube::StatusError too_late() {
  return kube::errors::timeout("request did not complete within requested timeout");
}

void note(const Asked& asked, std::string key, std::string value) {
  if (Consultation* request = asked.question.request)
    request->remarks.insert_or_assign(std::move(key), std::move(value));
}

/// Others may take the place that this write holds, while it waits for a webhook.
void leave(const Asked& asked) {
  if (asked.question.request && asked.question.request->place)
    asked.question.request->place->leave();
}

Task<kube::Outcome<>> come_back(const Asked* asked) {
  Place* place = asked->question.request ? asked->question.request->place : nullptr;
  if (place && !co_await place->come_back()) co_return std::unexpected(too_late());
  co_return kube::Outcome<>{};
}

std::string_view annotation_of(const Hook& hook) {
  return hook.kind == Hook::Kind::mutating ? "mutation.webhook.admission.k8s.io/"
                                           : "validating.webhook.admission.k8s.io/";
}

}  // namespace

Hooks::Hooks(webhooks::Client& client, webhooks::Conversions& conversions, os::World world,
             metrics::Registry& metrics, CacheRef mutating, CacheRef validating)
    : client_(client),
      conversions_(conversions),
      world_(world),
      metrics_(metrics),
      log_(world.log, "apiserver.webhooks"),
      mutating_{.kind = Hook::Kind::mutating, .cache = std::move(mutating)},
      validating_{.kind = Hook::Kind::validating, .cache = std::move(validating)} {}

bool Hooks::any() const {
  const auto has_some = [](const Source& source) {
    // One more write ends the faults of webhooks that are gone.
    return !source.cache->ready() || !source.cache->objects().empty() || !source.skipped.empty();
  };
  return has_some(mutating_) || has_some(validating_);
}

Task<kube::Outcome<Hooked>> Hooks::current(Source* source, Known* known) {
  // Before all are known, a write could pass one by that would refuse it.
  if (!source->cache->ready()) CO_TRY(co_await known->complete(source->cache));
  if (source->hooks && source->cache->unchanged_since(source->read_at)) co_return source->hooks;
  source->read_at = source->cache->revision();
  for (const std::string& item : std::exchange(source->skipped, {}))
    log_.set_fault(protocol::faults::webhook, "", item);
  auto hooks = std::make_shared<std::vector<Hook>>();
  for (const auto& [name, object] : source->cache->objects()) {
    const auto document = json::parse(*object->json.read());
    const json::Array* all = document ? json::get_array(*document, "webhooks") : nullptr;
    for (std::size_t i = 0; all && i < all->size(); ++i)
      hooks->emplace_back(source->kind, name, (*all)[i]);
  }
  source->hooks = std::move(hooks);
  co_return source->hooks;
}

Task<kube::Outcome<const Resource*>> Hooks::match(const Hook* hook, Known* known,
                                                  const Asked* asked) {
  const Write& write = asked->write;
  const Resource* row =
      hook->wants(known->catalog(), name_of(write.operation), write.row, write.context.subresource);
  if (!row || (!hook->objects.everything() && !is_selected(write, hook->objects)))
    co_return nullptr;
  const std::string name_space(asked->name_space());
  if (name_space.empty() || hook->namespaces.everything()) co_return row;
  // A namespace that is written brings its labels along.
  if (write.row.is_scope && write.object.is_object())
    co_return hook->namespaces.matches(kube::labels_of(write.object)) ? row : nullptr;
  const json::Value owner = CO_TRY(co_await look_at_namespace(known, name_space));
  co_return hook->namespaces.matches(kube::labels_of(owner)) ? row : nullptr;
}

Task<kube::Outcome<bool>> Hooks::is_meant(const Hook* hook, Known* known, const Asked* asked) {
  if (hook->conditions.is_null()) co_return true;
  json::Value request = request_of(asked->write);
  json::set(request, {"options"}, asked->question.options);
  auto meets = meets_conditions(hook->conditions, asked->write, request);
  while (known->lacks()) {
    CO_TRY(co_await known->learn());
    meets = meets_conditions(hook->conditions, asked->write, request);
  }
  if (!meets && !hook->ignored) co_return asked->write.refuse(meets.error());
  co_return meets.value_or(false);
}

Task<kube::Outcome<Hooks::AttributesRef>> Hooks::prepare(const Asked* asked, const Resource* row) {
  const bool heavy = asked->question.heavy;
  VersionedAttributes told = co_await beside_loop(
      world_.crypto_lane, heavy, [asked, row] { return tell(asked->write, *row); });
  const auto attributes = std::make_shared<VersionedAttributes>(std::move(told));
  if (webhooks::Conversions::are_needed(*row)) {
    auto converted = co_await conversions_.bring(row, {&attributes->object, &attributes->old});
    if (!converted)
      co_return std::unexpected(kube::errors::internal_error(converted.error().message()));
  }
  co_await beside_loop(world_.crypto_lane, heavy, [&attributes] {
    write_text(*attributes);
    return true;
  });
  co_return attributes;
}

Task<Result<Verdict>> Hooks::ask(const Asked* asked, const Invocation* invocation) {
  const Hook& hook = *invocation->hook;
  std::array<std::byte, 16> random{};
  world_.entropy.fill(random);
  const std::string uid = make_uuid(random);
  const auto answer = co_await client_.ask(
      &hook.client_config, review_of(hook, *asked, *invocation->attributes, uid), hook.timeout);
  if (!answer) co_return wrap("failed to call webhook", answer.error());
  auto verdict = co_await beside_loop(world_.crypto_lane, answer->size() >= heavy_bytes,
                                      [&] { return read_verdict(hook, *answer, uid); });
  if (!verdict) co_return wrap("received invalid webhook response", verdict.error());
  co_return std::move(*verdict);
}

void Hooks::count(const Asked& asked, const Hook& hook, int code) {
  const bool rejected = code != 200 && !(code == 0 && hook.ignored);
  metrics_
      .counter("apiserver_admission_webhook_request_total",
               "Questions to admission webhooks, by what they came to; code 0: without an answer",
               {{"code", std::to_string(code)},
                {"name", hook.name},
                {"operation", std::string(name_of(asked.write.operation))},
                {"rejected", rejected ? "true" : "false"},
                {"type", hook.kind == Hook::Kind::mutating ? "admit" : "validating"}})
      .add();
}

void Hooks::report_skipped(const Hook& hook, const std::string& why) {
  auto& skipped = (hook.kind == Hook::Kind::mutating ? mutating_ : validating_).skipped;
  if (why.empty() && skipped.empty()) return;
  const std::string item = std::format("{}/{}", hook.configuration, hook.name);
  if (why.empty()) {
    skipped.erase(item);
  } else if (skipped.insert(item).second) {
    return;  // One failure is usual while its pod restarts.
  }
  log_.set_fault(protocol::faults::webhook, why, item);
}

kube::Outcome<std::optional<Verdict>> Hooks::without_answer(const Asked& asked,
                                                            const Invocation& invocation,
                                                            const Error& error) {
  if (error == ErrorCode::cancelled) return std::unexpected(too_late());
  const Hook& hook = *invocation.hook;
  const std::string why =
      std::format("failed calling webhook {}: {}", kube::go_quote(hook.name), error.message);
  MonotonicTime& quiet_until = quiet_until_[std::format("{}/{}", hook.configuration, hook.name)];
  if (const MonotonicTime now = world_.clock.now(); now >= quiet_until) {
    quiet_until = now + log_interval;
    log_.warn(hook.ignored ? "failing open" : "failing closed", LogField("why", why));
  }
  if (!hook.ignored) return std::unexpected(kube::errors::internal_error(why));
  report_skipped(hook, error.message);
  note(asked, std::format("failed-open.{}{}", annotation_of(hook), invocation.place), hook.name);
  return std::nullopt;
}

Task<void> Hooks::settle(const Asked* asked, Invocation* invocation) {
  const Hook& hook = *invocation->hook;
  if (asked->write.context.dry_run && !hook.dry) {
    invocation->verdict = std::unexpected(kube::errors::bad_request(
        std::format("admission webhook {} does not support dry run", kube::go_quote(hook.name))));
    co_return;
  }
  auto verdict = co_await ask(asked, invocation);
  if (!verdict) {
    count(*asked, hook, 0);
    invocation->verdict = without_answer(*asked, *invocation, verdict.error());
    co_return;
  }
  report_skipped(hook, "");
  if (Consultation* request = asked->question.request) {
    for (std::string& warning : verdict->warnings) request->warn(std::move(warning));
    for (auto& [key, value] : verdict->annotations)
      request->remarks.insert_or_assign(key, std::move(value));
  }
  if (verdict->allowed) {
    count(*asked, hook, 200);
    invocation->verdict = std::move(*verdict);
  } else {
    auto refusal = refusal_of(hook, std::move(verdict->status));
    count(*asked, hook, refusal.code);
    invocation->verdict = std::unexpected(std::move(refusal));
  }
}

Task<kube::Outcome<bool>> Hooks::apply(const Asked* asked, const Invocation* invocation) {
  const json::Value& patch = (*invocation->verdict)->patch;
  if (patch.is_null() || (patch.is_array() && patch.get_array().empty())) co_return false;
  if (invocation->attributes->object.is_null()) {
    co_return std::unexpected(kube::errors::internal_error(
        std::format("admission webhook {} attempted to modify the object, which is not supported "
                    "for this operation",
                    kube::go_quote(invocation->hook->name))));
  }
  const bool heavy = asked->question.heavy || json::serialize(patch).size() >= heavy_bytes;
  const bool changed = CO_TRY(co_await beside_loop(world_.crypto_lane, heavy, [&] {
    return take_back(asked->write, *invocation->attributes, patch);
  }));
  if (changed) CO_TRY(co_await conversions_.bring(&asked->write.row, {&asked->write.object}));
  co_return changed;
}

Task<kube::Outcome<bool>> Hooks::consult(const Asked* asked, Invocation* invocation) {
  leave(*asked);
  co_await settle(asked, invocation);
  CO_TRY(co_await come_back(asked));
  if (!invocation->verdict) co_return std::unexpected(std::move(invocation->verdict.error()));
  if (!invocation->verdict->has_value()) co_return false;
  co_return co_await apply(asked, invocation);
}

Task<kube::Outcome<>> Hooks::change(Known* known, const Asked* asked, Rounds* rounds) {
  if (is_exempt(*asked)) co_return kube::Outcome<>{};
  if (!rounds->hooks) rounds->hooks = CO_TRY(co_await current(&mutating_, known));
  const auto call_again = [rounds] { rounds->due.merge(std::exchange(rounds->asked, {})); };
  if (rounds->round > 0 && !json::equal_semantic(&rounds->left, &asked->write.object)) call_again();
  for (std::size_t i = 0; i < rounds->hooks->size(); ++i) {
    const Hook* hook = &(*rounds->hooks)[i];
    if (rounds->round > 0 && !rounds->due.contains(hook)) continue;
    const Resource* row = CO_TRY(co_await match(hook, known, asked));
    if (!row) continue;
    const bool meant = CO_TRY(co_await is_meant(hook, known, asked));
    if (!meant) continue;
    AttributesRef attributes = CO_TRY(co_await prepare(asked, row));
    Invocation invocation{.hook = hook,
                          .place = std::format("round_{}_index_{}", rounds->round, i),
                          .attributes = std::move(attributes)};
    const auto changed = co_await consult(asked, &invocation);
    note(*asked, std::format("{}{}", annotation_of(*hook), invocation.place),
         json::serialize(json::Object{{"configuration", hook->configuration},
                                      {"webhook", hook->name},
                                      {"mutated", changed.value_or(false)}}));
    if (!changed) co_return std::unexpected(changed.error());
    if (*changed) {
      call_again();
      rounds->changed = true;
    }
    if (hook->again) rounds->asked.insert(hook);
  }
  if (rounds->changed || !rounds->asked.empty()) rounds->left = asked->write.object;
  co_return kube::Outcome<>{};
}

Task<void> Hooks::settle_each(const Asked* asked, std::vector<Invocation>* invocations,
                              std::size_t* next) {
  while (*next < invocations->size()) co_await settle(asked, &(*invocations)[(*next)++]);
}

Task<kube::Outcome<>> Hooks::judge(Known* known, const Asked* asked) {
  if (is_exempt(*asked)) co_return kube::Outcome<>{};
  const Hooked hooks = CO_TRY(co_await current(&validating_, known));
  std::map<const Resource*, AttributesRef> by_row;  // most want to hear the same
  std::vector<Invocation> invocations;
  for (const Hook& hook : *hooks) {
    const Resource* row = CO_TRY(co_await match(&hook, known, asked));
    if (!row) continue;
    const bool meant = CO_TRY(co_await is_meant(&hook, known, asked));
    if (!meant) continue;
    AttributesRef& attributes = by_row[row];
    if (!attributes) attributes = CO_TRY(co_await prepare(asked, row));
    invocations.push_back({&hook, std::format("round_0_index_{}", invocations.size()), attributes});
  }
  if (invocations.empty()) co_return kube::Outcome<>{};
  leave(*asked);
  std::size_t next = 0;
  {
    async::ChildScope scope(co_await async::current_scope());
    const std::size_t at_once = asked->question.heavy ? heavy_side_by_side : side_by_side;
    for (std::size_t i = 0; i < std::min(at_once, invocations.size()); ++i)
      scope.spawn(settle_each(asked, &invocations, &next));
    co_await scope.join();
  }
  CO_TRY(co_await come_back(asked));
  for (Invocation& invocation : invocations) CO_TRY(std::move(invocation.verdict));
  co_return kube::Outcome<>{};
}

}  // namespace tripod::apiserver::admission
