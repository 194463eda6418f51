#include "firmware/etcd/server/history/epoch.h"

#include <algorithm>
#include <format>

#include "platform/base/hash/crc32c.h"

namespace tripod::etcd {
namespace {

// A reserved origin is a tag of 24 bits and a term of 40.
constexpr std::uint64_t term_limit = std::uint64_t{1} << 40U;
constexpr MemberId nonce_tag = std::uint64_t{0xFFFF01} << 40U;
constexpr MemberId position_tag = std::uint64_t{0xFFFF02} << 40U;
constexpr MemberId base_origin = std::uint64_t{0xFFFF03} << 40U;
constexpr std::uint64_t kinds = 4;  // a position is index * kinds + kind
constexpr std::size_t entry_bytes_max = 256;

void append_record(Bytes& out, MemberId origin, std::uint64_t value) {
  // The attributes of member 0, which does not exist, change nothing.
  append_command(out, {.origin = origin, .life = value, .sequence = 1}, MemberAttributes{});
}

Epoch epoch_of(std::uint64_t term, std::uint64_t nonce, std::uint64_t position) {
  return {.term = term,
          .index = position / kinds,
          .nonce = nonce,
          .kind = static_cast<Epoch::Kind>(position % kinds)};
}

std::uint64_t hash_of_state(Store& store) {
  Crc32c crc;
  bool empty = store.space().revision() <= 1;
  if (const auto keys = store.space().hash(0)) crc.add(std::format("{:08x}", keys->hash));
  store.db().each_lease([&](LeaseId id, std::int64_t ttl) {
    empty = false;
    crc.add(std::format("lease {} {}", id, ttl));
  });
  store.db().each_blob(AuthBook::fact_prefix, [&](std::string_view name, BytesView value) {
    empty = false;
    crc.add(name);
    crc.add(value);
  });
  if (empty) return 0;
  return (static_cast<std::uint64_t>(store.space().revision()) << 32U) | crc.value() | 1U;
}

}  // namespace

Bytes encode_epoch_entry(const Epoch& epoch, std::uint64_t base) {
  Bytes out;
  if (epoch.term >= term_limit || epoch.index > UINT64_MAX / kinds) return out;
  append_record(out, nonce_tag | epoch.term, epoch.nonce);
  append_record(out, position_tag | epoch.term,
                epoch.index * kinds + std::to_underlying(epoch.kind));
  if (epoch.index == 1) append_record(out, base_origin, base);
  return out;
}

std::optional<Epoch> decode_epoch_entry(std::uint64_t term, BytesView data) {
  if (term >= term_limit || data.size() > entry_bytes_max) return std::nullopt;
  const auto commands = decode_commands(data);
  if (!commands || commands->size() < 2) return std::nullopt;
  const CommandId& nonce = (*commands)[0].id;
  const CommandId& position = (*commands)[1].id;
  if (nonce.origin != (nonce_tag | term) || position.origin != (position_tag | term)) {
    return std::nullopt;
  }
  return epoch_of(term, nonce.life, position.life);
}

Epochs load_epochs(Store& store) {
  Epochs epochs;
  const AppliedOnce& once = store.once();
  for (const MemberId origin : once.origins_within(nonce_tag, nonce_tag + term_limit)) {
    const std::uint64_t term = origin - nonce_tag;
    const auto nonce = once.life_of(origin);
    const auto position = once.life_of(position_tag | term);
    if (nonce && position) epochs[term] = epoch_of(term, *nonce, *position);
  }
  auto ordinary = static_cast<std::size_t>(std::ranges::count_if(
      epochs, [](const auto& each) { return !each.second.starts_history(); }));
  for (auto oldest = epochs.begin(); ordinary > epochs_kept_max;) {
    if (oldest->second.starts_history()) {
      ++oldest;
      continue;
    }
    store.forget_origin(nonce_tag | oldest->first);
    store.forget_origin(position_tag | oldest->first);
    oldest = epochs.erase(oldest);
    --ordinary;
  }
  return epochs;
}

std::optional<std::uint64_t> initial_state_id(Store& store) {
  if (store.applied_index() == 0) return hash_of_state(store);
  return store.once().life_of(base_origin);
}

}  // namespace tripod::etcd
