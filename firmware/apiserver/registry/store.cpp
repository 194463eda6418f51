#include "firmware/apiserver/registry/store.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/apiserver/registry/alarm_exemption.h"
#include "firmware/etcd/api/operations.h"
#include "firmware/kube/decode/decode.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

namespace {

void stamp(json::Value& object, etcd::Revision revision) {
  json::set(object, {"metadata", "resourceVersion"}, json::Value(std::to_string(revision)));
}

/// Another version of a custom kind is stored, whose schema may add defaults and prune fields.
bool changes_when_stored(const Resource& resource) {
  return resource.is_view() && resource.schema != nullptr && resource.schema->structure != nullptr;
}

/// An older release may have stored it, which knew fewer defaults.
void fill_in(const Resource& resource, json::Value& object) {
  const kube::schema::Type& type = resource.stored().type();
  if (!type.structure) kube::apply_defaults(type, object);
}

kube::Outcome<Stored> decode_stored(const Codec& codec, const Resource& resource,
                                    const etcd::KeyValue& kv) {
  auto opened = codec.open(resource, kv.key, kv.value);
  if (!opened) return std::unexpected(corrupt_object(kv.key, opened.error()));
  fill_in(resource, opened->object);
  resource.to_served(opened->object);
  stamp(opened->object, kv.mod_revision);
  return Stored{std::move(opened->object), kv.mod_revision, opened->stale};
}

using etcd::at_mod_revision;
using etcd::delete_op;
using etcd::put_op;
using etcd::range_op;

Bytes key_of(const Claims::Change& change) {
  return change.row->key(kube::namespace_of(change.object), kube::name_of(change.object));
}

/// The object's key at `expected`, the claimed keys unclaimed, the other objects unchanged; on
/// failure all of them are read, in this order.
etcd::TxnRequest guarded(const Codec& codec, const Bytes& key, etcd::Revision expected,
                         const Claims& claims) {
  etcd::TxnRequest txn;
  txn.compare.push_back(at_mod_revision(key, expected));
  txn.failure.push_back(range_op(key));
  for (const Claims::Claim& claim : claims.claims) {
    txn.compare.push_back(at_mod_revision(claim.key, 0));
    txn.success.push_back(put_op(claim.key, claim.value, 0));
    txn.failure.push_back(range_op(claim.key));
  }
  for (const Claims::Change& change : claims.changes) {
    const Bytes other = key_of(change);
    txn.compare.push_back(at_mod_revision(other, change.revision));
    txn.success.push_back(put_op(other, codec.seal(*change.row, change.object), 0));
    txn.failure.push_back(range_op(other));
  }
  for (const Bytes& release : claims.releases) txn.success.push_back(delete_op(release));
  return txn;
}

const etcd::RangeResponse* range_of(const etcd::TxnResponse& response, std::size_t index) {
  if (index >= response.responses.size()) return nullptr;
  return std::get_if<etcd::RangeResponse>(&response.responses[index].response);
}

/// Remembers which claimed keys the failed transaction found taken, and what others made of the
/// objects it would have changed.
void learn_from(const Codec& codec, const etcd::TxnResponse& response, Claims& claims) {
  std::size_t index = 1;
  for (const Claims::Claim& claim : claims.claims) {
    const auto* range = range_of(response, index++);
    if (range && !range->kvs.empty())
      claims.lost = claims.known_taken.insert(claim.key).second || claims.lost;
  }
  for (const Claims::Change& change : claims.changes) {
    const auto* range = range_of(response, index++);
    if (!range) continue;
    const bool gone = range->kvs.empty();
    if (!gone && range->kvs.front().mod_revision == change.revision) continue;
    auto now =
        gone ? kube::Outcome<Stored>() : decode_stored(codec, *change.row, range->kvs.front());
    claims.known_changed.insert_or_assign(key_of(change),
                                          now ? std::move(now->object) : json::Value());
    claims.lost = true;
  }
}

}  // namespace

struct Store::Receipt {
  /// `value` is `object` as etcd shall have it.
  Receipt(const Caches& caches, const Resource& resource, json::Value object_, BytesView value,
          Form form)
      : name_space(kube::namespace_of(object_)),
        name(kube::name_of(object_)),
        object(std::move(object_)) {
    const bool reads_back = changes_when_stored(resource) && !value.empty();
    if (!reads_back && (form != Form::any || !caches.has_texts_of(resource) ||
                        webhooks::Conversions::are_needed(resource)))
      return;
    sealed = value;
    object = nullptr;
  }

  /// Mostly the watch cache has the text by now.
  kube::Outcome<Stored> at(const Caches& caches, const Resource& resource,
                           etcd::Revision revision) && {
    if (!object.is_null()) {
      stamp(object, revision);
      return Stored{std::move(object), revision};
    }
    if (SharedBytes text = changes_when_stored(resource)
                               ? nullptr
                               : caches.text_of(resource, name_space, name, revision))
      return Stored{.revision = revision, .text = std::move(text)};
    etcd::KeyValue written{.key = resource.key(name_space, name), .mod_revision = revision};
    written.value = std::move(sealed);
    return decode_stored(caches.codec(), resource, written);
  }

  std::string name_space;
  std::string name;
  json::Value object;  // or:
  Bytes sealed;
};

Task<kube::Outcome<Stored>> Store::open(const Resource* resource, etcd::KeyValue found) {
  auto stored = CO_TRY(decode_stored(caches_.codec(), *resource, found));
  if (!webhooks::Conversions::are_needed(*resource)) co_return stored;
  CO_TRY(co_await conversions_.bring(resource, {&stored.object}));
  co_return stored;
}

Task<kube::Outcome<Bytes>> Store::seal(const Resource* resource, const json::Value* object) {
  if (!webhooks::Conversions::are_needed(*resource))
    co_return caches_.codec().seal(*resource, *object);
  json::Value converted = *object;
  CO_TRY(co_await conversions_.bring(&resource->stored(), {&converted}));
  co_return caches_.codec().seal(*resource, converted);
}

Task<kube::Outcome<Stored>> Store::in_served_version(const Resource* resource,
                                                     kube::Outcome<Stored> written) {
  if (written && changes_when_stored(*resource))
    CO_TRY(co_await conversions_.bring(resource, {&written->object}));
  co_return written;
}

Task<kube::Outcome<json::Value>> Store::preview(const Resource* resource, json::Value object) {
  if (!changes_when_stored(*resource)) co_return object;
  CO_TRY(co_await conversions_.bring(&resource->stored(), {&object}));
  resource->to_stored(object);
  if (const auto conformed = kube::conform(resource->stored().type(), object); !conformed)
    co_return std::unexpected(kube::errors::bad_request(conformed.error().message));
  resource->to_served(object);
  CO_TRY(co_await conversions_.bring(resource, {&object}));
  co_return object;
}

Task<kube::Outcome<Stored>> Store::read(const Resource* resource, std::string name_space,
                                        std::string name) {
  etcd::RangeRequest request;
  request.key = resource->key(name_space, name);
  auto response = co_await etcd_.range(std::move(request));
  if (!response)
    co_return std::unexpected(from_etcd(response.error(), resource->group_resource(), "get"));
  if (response->kvs.empty())
    co_return std::unexpected(kube::errors::not_found(resource->group_resource(), name));
  co_return co_await open(resource, std::move(response->kvs.front()));
}

Task<kube::Outcome<>> Store::remove_unreadable(const Resource* resource, std::string name_space,
                                               std::string name, bool dry_run) {
  etcd::RangeRequest request;
  request.key = resource->key(name_space, name);
  auto found = co_await etcd_.range(request);
  if (!found)
    co_return std::unexpected(from_etcd(found.error(), resource->group_resource(), "delete"));
  if (found->kvs.empty())
    co_return std::unexpected(kube::errors::not_found(resource->group_resource(), name));
  const etcd::KeyValue& stored = found->kvs.front();
  if (caches_.codec().open(*resource, stored.key, stored.value)) {
    co_return std::unexpected(kube::errors::invalid(
        {resource->kind.group, resource->plural}, name,
        {kube::invalid("ignoreStoreReadErrorWithClusterBreakingPotential", json::Value(true),
                       "is exclusively used to delete corrupt object(s), try again by removing "
                       "this option")}));
  }
  if (dry_run) co_return kube::Outcome<>{};
  etcd::TxnRequest txn = guarded(caches_.codec(), request.key, stored.mod_revision, {});
  txn.success.push_back(delete_op(request.key));
  auto response = co_await etcd_.txn(std::move(txn));
  if (!response)
    co_return std::unexpected(from_etcd(response.error(), resource->group_resource(), "delete"));
  if (!response->succeeded)
    co_return std::unexpected(kube::errors::conflict(resource->group_resource(), name));
  co_return kube::Outcome<>{};
}

Task<kube::Outcome<etcd::LeaseId>> Store::lease_for(const Resource* resource) {
  if (!resource->expires) co_return etcd::LeaseId{0};
  if (lease_ != 0 && world_.clock.now() < lease_until_ &&
      lease_keys_ < limits_.keys_per_lease_max) {
    ++lease_keys_;
    co_return lease_;
  }
  // As upstream: one lease serves many events for a minute, or a twentieth of the time to live.
  const auto reuse =
      std::min<std::chrono::seconds>(std::chrono::seconds(60), limits_.event_ttl / 20);
  etcd::LeaseGrantRequest request;
  request.ttl = (limits_.event_ttl + reuse).count();
  auto granted = co_await etcd_.lease_grant(request);
  if (!granted)
    co_return std::unexpected(from_etcd(granted.error(), resource->group_resource(), "create"));
  lease_ = granted->id;
  lease_until_ = world_.clock.now() + reuse;
  lease_keys_ = 1;
  co_return lease_;
}

Task<kube::Outcome<Stored>> Store::create(const Resource* resource, Decide decide, bool dry_run,
                                          Form form) {
  etcd::LeaseId lease = 0;
  if (!dry_run) lease = CO_TRY(co_await lease_for(resource));
  Claims claims;
  // An attempt that lost a claim has found out what it lacked, so those end by themselves.
  for (int attempt = 0; attempt < limits_.attempts_max; attempt += claims.lost ? 0 : 1) {
    claims.begin();
    Decision decision = CO_TRY(co_await decide(nullptr, &claims));
    json::Value& object = decision.object;
    const std::string name(kube::name_of(object));
    if (dry_run) {
      auto existing = co_await read(resource, std::string(kube::namespace_of(object)), name);
      if (existing)
        co_return std::unexpected(kube::errors::already_exists(resource->group_resource(), name));
      if (existing.error().code != 404) co_return existing;
    }
    if (resource->allocates) CO_TRY(cluster_.allocate(object, nullptr, claims));
    if (dry_run) {
      json::Value shown = CO_TRY(co_await preview(resource, std::move(object)));
      co_return Stored{std::move(shown), 0};
    }
    const Bytes key = resource->key(kube::namespace_of(object), name);
    auto value = CO_TRY(co_await seal(resource, &object));
    etcd::TxnRequest txn = guarded(caches_.codec(), key, 0, claims);
    txn.exemption = alarm_exemption(*resource, object);
    Receipt receipt(caches_, *resource, std::move(object), value, form);
    txn.success.push_back(put_op(key, std::move(value), lease));
    auto response = co_await etcd_.txn(std::move(txn));
    if (!response)
      co_return std::unexpected(from_etcd(response.error(), resource->group_resource(), "create"));
    if (response->succeeded) {
      co_return co_await in_served_version(
          resource, std::move(receipt).at(caches_, *resource, response->header.revision));
    }
    const auto* found = range_of(*response, 0);
    if (!found || !found->kvs.empty()) {
      co_return std::unexpected(kube::errors::already_exists(resource->group_resource(), name));
    }
    learn_from(caches_.codec(), *response, claims);
  }
  co_return std::unexpected(kube::errors::server_timeout(resource->group_resource(), "create", 1));
}

Task<kube::Outcome<Store::Current>> Store::current(const Resource* resource, std::string name_space,
                                                   std::string name, bool fresh) {
  if (!fresh) {
    const Cache* cache = caches_.find(*resource);
    if (ObjectRef known = cache ? cache->find(name_space, name) : nullptr) {
      auto object = json::parse(*known->json.read());
      CHECK(object.has_value());
      fill_in(*resource, *object);
      resource->to_served(*object);
      if (webhooks::Conversions::are_needed(*resource))
        CO_TRY(co_await conversions_.bring(resource, {&*object}));
      co_return Current{Stored{std::move(*object), known->revision}, false};
    }
  }
  auto stored = CO_TRY(co_await read(resource, std::move(name_space), std::move(name)));
  co_return Current{std::move(stored), true};
}

Task<kube::Outcome<std::optional<Changed>>> Store::try_change(const Resource* resource, Bytes key,
                                                              Current* current, Decision decision,
                                                              Claims* claims, Form form) {
  const bool removes = decision.action == Decision::Action::remove;
  if (resource->allocates) {
    json::Value none = nullptr;
    CO_TRY(cluster_.allocate(removes ? none : decision.object, &current->stored.object, *claims));
  }
  etcd::TxnRequest txn = guarded(caches_.codec(), key, current->stored.revision, *claims);
  // A deletion may change other objects, such as a quota.
  txn.exemption =
      removes ? etcd::AlarmExemption::no_space : alarm_exemption(*resource, decision.object);
  txn.delay_max = decision.delay_max;
  etcd::LeaseId lease = 0;
  Bytes value;
  if (!removes) {
    lease = CO_TRY(co_await lease_for(resource));
    value = CO_TRY(co_await seal(resource, &decision.object));
  }
  Receipt receipt(caches_, *resource, std::move(decision.object), value,
                  removes ? Form::document : form);
  txn.success.push_back(removes ? delete_op(key) : put_op(key, std::move(value), lease));
  current->stored.object = nullptr;  // a transaction that fails brings the present one
  auto response = co_await etcd_.txn(std::move(txn));
  if (!response) {
    co_return std::unexpected(
        from_etcd(response.error(), resource->group_resource(), removes ? "delete" : "update"));
  }
  if (response->succeeded) {
    Stored now = CO_TRY(co_await in_served_version(
        resource, std::move(receipt).at(caches_, *resource, response->header.revision)));
    co_return Changed{std::move(now.object), now.revision, decision.action, std::move(now.text)};
  }
  const auto* found = range_of(*response, 0);
  if (!found || found->kvs.empty()) {
    co_return std::unexpected(kube::errors::not_found(resource->group_resource(), receipt.name));
  }
  auto newer = CO_TRY(co_await open(resource, found->kvs.front()));
  *current = Current{std::move(newer), true};
  learn_from(caches_.codec(), *response, *claims);
  co_return std::optional<Changed>{};
}

Task<kube::Outcome<Changed>> Store::change(const Resource* resource, std::string name_space,
                                           std::string name, Decide decide, bool dry_run,
                                           Form form) {
  const Bytes key = resource->key(name_space, name);
  auto at = co_await current(resource, name_space, name, false);
  if (!at) co_return std::unexpected(at.error());
  Claims claims;
  for (int attempt = 0; attempt < limits_.attempts_max; attempt += claims.lost ? 0 : 1) {
    claims.begin();
    auto decision = co_await decide(&at->stored.object, &claims);
    const bool keeps = decision && decision->action == Decision::Action::keep;
    if (!at->fresh && (!decision || keeps || dry_run)) {
      // Decided from a cache that may lag behind: only what etcd holds may refuse, or make a write
      // needless. Where it holds the same, nobody is asked once more.
      const etcd::Revision seen = at->stored.revision;
      at = co_await current(resource, name_space, name, true);
      if (!at) co_return std::unexpected(at.error());
      if (at->stored.revision != seen) continue;
    }
    if (!decision) co_return std::unexpected(decision.error());
    if (keeps && (dry_run || !at->stored.stale)) {
      json::Value& answer = decision->object.is_object() ? decision->object : at->stored.object;
      co_return Changed{std::move(answer), at->stored.revision, decision->action};
    }
    // As upstream: a write that changes nothing stores anew what has an old key or version.
    if (keeps) *decision = {Decision::Action::write, at->stored.object};
    if (dry_run) {
      if (resource->allocates && decision->action == Decision::Action::write)
        CO_TRY(cluster_.allocate(decision->object, &at->stored.object, claims));
      if (decision->action == Decision::Action::write)
        decision->object = CO_TRY(co_await preview(resource, std::move(decision->object)));
      co_return Changed{std::move(decision->object), at->stored.revision, decision->action};
    }
    auto done =
        CO_TRY(co_await try_change(resource, key, &*at, std::move(*decision), &claims, form));
    if (!done) continue;
    if (keeps) done->action = Decision::Action::keep;
    co_return std::move(*done);
  }
  co_return std::unexpected(kube::errors::conflict(resource->group_resource(), name));
}

namespace {

Task<kube::Outcome<Decision>> at_once(kube::Outcome<Decision> decision) {
  co_return decision;
}

}  // namespace

Task<kube::Outcome<Stored>> Store::create(const Resource* resource, json::Value object,
                                          bool dry_run) {
  const Decide decide = [&object](const json::Value*, Claims*) {
    return at_once(Decision{Decision::Action::write, object});
  };
  co_return co_await create(resource, decide, dry_run);
}

Task<kube::Outcome<Changed>> Store::change(const Resource* resource, std::string name_space,
                                           std::string name, Choose choose, bool dry_run) {
  const Decide decide = [&choose](const json::Value* current, Claims*) {
    return at_once(choose(*current));
  };
  co_return co_await change(resource, std::move(name_space), std::move(name), decide, dry_run);
}

}  // namespace tripod::apiserver
