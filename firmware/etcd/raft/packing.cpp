#include "firmware/etcd/raft/packing.h"

#include <algorithm>
#include <format>

#include "platform/base/check.h"
#include "platform/snappy/snappy.h"

namespace tripod::etcd::raft {
namespace {

/// `index`: 0 while it is in no log.
void unpack(EntryType& type, SharedBytes& data, LogIndex index) {
  if (type != EntryType::packed) return;
  constexpr std::size_t bytes_max = 256 * 1024 * 1024;  // far beyond any entry
  auto plain = snappy_unpack(data ? BytesView(*data) : BytesView(), bytes_max);
  if (!plain)
    fatal(std::format("etcd: cannot unpack log entry {}: {}", index.value,
                      plain.error().to_string()));
  type = EntryType::normal;
  data = share(std::move(*plain));
}

}  // namespace

std::size_t plain_size(EntryType type, BytesView data) {
  return type == EntryType::packed ? std::max(snappy_size(data), data.size()) : data.size();
}

Propose pack(std::uint64_t token, Bytes data, std::size_t commands) {
  std::optional<Bytes> packed = snappy_pack(data);
  if (!packed) return {token, share(std::move(data))};
  return {token, share(std::move(*packed)), EntryType::packed, commands};
}

Entry unpacked(Entry entry) {
  unpack(entry.type, entry.data, entry.index);
  return entry;
}

Message unpacked(Message message) {
  if (auto* forward = std::get_if<Forward>(&message.body)) {
    unpack(forward->type, forward->data, {});
    forward->commands = 0;
  }
  if (auto* append = std::get_if<Append>(&message.body)) {
    for (Entry& entry : append->entries) unpack(entry.type, entry.data, entry.index);
  }
  return message;
}

std::size_t packed_bytes(const Message& message) {
  const auto of = [](const auto& holder) {
    return holder.type == EntryType::packed && holder.data ? holder.data->size() : 0;
  };
  if (const auto* forward = std::get_if<Forward>(&message.body)) return of(*forward);
  std::size_t bytes = 0;
  if (const auto* append = std::get_if<Append>(&message.body)) {
    for (const Entry& entry : append->entries) bytes += of(entry);
  }
  return bytes;
}

}  // namespace tripod::etcd::raft
