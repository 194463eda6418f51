#pragma once
// Commands are compressed once, by the member that proposes them, and stay so on the links, in the
// log and in its cache. Each member unpacks them to apply them, and for whatever is of an earlier
// release: a peer, or the format of raft.db. Any thread.

#include "firmware/etcd/raft/actions.h"
#include "firmware/etcd/raft/message.h"

namespace tripod::etcd::raft {

/// Proposes so many commands, packed where that is worth it.
Propose pack(std::uint64_t token, Bytes data, std::size_t commands);

/// The same, with normal entries in place of packed ones. Malformed data end the process, as
/// malformed commands do.
Entry unpacked(Entry entry);
Message unpacked(Message message);

/// How many of its bytes are those of packed entries.
std::size_t packed_bytes(const Message& message);

}  // namespace tripod::etcd::raft
