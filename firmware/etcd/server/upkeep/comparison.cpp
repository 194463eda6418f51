#include "firmware/etcd/server/upkeep/comparison.h"

#include <format>

#include "firmware/etcd/api/wire.h"
#include "platform/async/sync.h"

namespace tripod::etcd {
namespace {

constexpr Duration hash_patience = std::chrono::seconds(30);
constexpr Duration connect_patience = std::chrono::seconds(3);
constexpr std::uint32_t is_copy_field = 100;

bool says_copy(BytesView answer) {
  wire::Reader reader(answer);
  for (wire::Field field; reader.next(field);)
    if (field.number == is_copy_field) return field.value != 0;
  return false;
}

}  // namespace

Comparison::Comparison(Ground& ground, Consensus& consensus, peer::Transport& transport,
                       Upkeep& upkeep, Alarms& alarms)
    : ground_(ground),
      consensus_(consensus),
      transport_(transport),
      upkeep_(upkeep),
      alarms_(alarms) {
  consensus.answer(Question::hash, Consensus::AnsweredBy::anybody,
                   [this](Bytes request) { return answer(std::move(request)); });
}

void Comparison::start() {
  if (ground_.options.corrupt_check_time > Duration{}) ground_.scope.spawn(check_periodically());
}

Task<bool> Comparison::is_copy() {
  return async::run_on(ground_.world.storage_lane,
                       [this] { return ground_.marks().has(RepairMark::confirm_copy); });
}

/// The mark is set before a snapshot replaces the state, so it is read after the hash.
Task<grpc::Reply<PeerHash>> Comparison::own_hash(Revision revision) {
  const KeySpaceHash hash = CO_TRY(co_await upkeep_.hash(revision));
  const Revision newest = ground_.store->space().revision();
  co_return PeerHash{ground_.self(), hash, newest, co_await is_copy()};
}

Task<grpc::Reply<Bytes>> Comparison::answer(Bytes request) {
  auto question = decode<HashKVRequest>(request);
  if (!question) co_return grpc::reject(grpc::StatusCode::internal, question.error().message);
  const PeerHash own = CO_TRY(co_await own_hash(question->revision));
  HashKVResponse response{.hash = own.hash.hash,
                          .compact_revision = own.hash.compact_revision,
                          .hash_revision = own.hash.revision};
  response.header.revision = own.revision;
  Bytes answer = encode(response);
  if (own.is_copy) wire::append_number(answer, is_copy_field, 1);
  co_return answer;
}

Task<void> Comparison::ask(MemberId peer, Revision revision, std::vector<PeerHash>* answers) {
  auto told = co_await consensus_.ask(peer, Question::hash,
                                      encode(HashKVRequest{.revision = revision}), hash_patience);
  const grpc::Reply<Bytes> reply =
      told ? std::move(*told) : grpc::reject(grpc::StatusCode::unavailable, "no answer");
  if (!reply && reply.error().code == grpc::StatusCode::data_loss) {
    ground_.log.error("a member's data are damaged", LogField("member", std::format("{:x}", peer)),
                      LogField("why", reply.error().message));
    co_return;
  }
  auto response = reply
                      ? decode<HashKVResponse>(*reply)
                      : Result<HashKVResponse>(fail(ErrorCode::unavailable, reply.error().message));
  if (!response) {
    // Compacted there, behind, or away: nothing to compare, as in etcd.
    ground_.log.info("a member gives no hash to compare with",
                     LogField("peer", std::format("{:x}", peer)), LogField("revision", revision),
                     LogField("why", response.error().message));
    co_return;
  }
  answers->push_back({peer,
                      {response->hash, response->compact_revision, response->hash_revision},
                      response->header.revision,
                      says_copy(*reply)});
}

Task<std::vector<PeerHash>> Comparison::ask_all(Revision revision) {
  std::vector<PeerHash> answers;
  for (const MemberInfo& member : ground_.store->members().list()) {
    if (member.id != ground_.self()) co_await ask(member.id, revision, &answers);
  }
  co_return answers;
}

// --- the leader's ---

Task<grpc::Reply<void>> Comparison::check() {
  auto first = CO_TRY(co_await upkeep_.hash(0));
  const std::vector<PeerHash> peers = co_await ask_all(first.revision);
  CO_TRY(co_await consensus_.confirm_read());
  auto second = CO_TRY(co_await upkeep_.hash(0));
  const std::vector<MemberId> corrupt = find_corrupt(ground_.self(), {first, second}, peers);
  for (const MemberId id : corrupt) {
    ground_.log.error("a member holds other data than the leader",
                      LogField("member", std::format("{:x}", id)),
                      LogField("revision", first.revision), LogField("hash", first.hash));
    alarms_.raise({id, AlarmType::corrupt});
  }
  ground_.log.info("compared the data of the members", LogField("revision", first.revision),
                   LogField("compared", peers.size()), LogField("corrupt", corrupt.size()));
  co_return grpc::Reply<void>{};
}

Task<void> Comparison::check_periodically() {
  while (co_await async::sleep_for(ground_.world.clock, ground_.options.corrupt_check_time)) {
    if (ground_.stopping) co_return;
    if (!consensus_.leads()) continue;
    auto checked = co_await check();
    if (!checked) {
      ground_.log.warn("the data of the members were not compared",
                       LogField("why", checked.error().message));
    }
  }
}

// --- of a member that scrubs ---

Task<Result<Agreement>> Comparison::with_majority() {
  const auto& members = ground_.store->members().all();
  Revision revision = 0;
  for (;;) {
    const auto own = co_await upkeep_.hash_rows(revision);
    if (!own && own.error().code == grpc::StatusCode::data_loss)
      co_return fail(ErrorCode::corrupt, own.error().message);
    if (!own || !co_await async::sleep_for(ground_.world.clock, ground_.options.election_timeout))
      co_return Agreement::unknown;
    const std::vector<PeerHash> peers = co_await ask_all(own->revision);
    const bool is_own_copy = co_await is_copy();
    const Agreement found =
        agreement_of({.hash = *own, .is_copy = is_own_copy}, peers, members.size());
    if (found == Agreement::confirmed || found == Agreement::outvoted || revision != 0)
      co_return found;
    // Some are behind, or this member has applied something twice and is always ahead.
    revision = ground_.store->space().revision();
    for (const PeerHash& peer : co_await ask_all(0)) revision = std::min(revision, peer.revision);
  }
}

// --- of a member that starts ---

Task<Result<>> Comparison::with_others() {
  // Those who are not there by then are away.
  auto met = co_await async::with_timeout(ground_.world.clock, connect_patience,
                                          transport_.wait_for_all());
  if (!met && met.error() != ErrorCode::timeout) co_return met;
  auto own = co_await upkeep_.hash(0);
  if (!own && own.error().code == grpc::StatusCode::data_loss)
    ground_.mark(RepairMark::check_state, own.error().message);
  if (!own) co_return fail(ErrorCode::unavailable, own.error().message);
  const std::vector<PeerHash> peers = co_await ask_all(own->revision);
  const std::vector<MemberId> different = find_different(*own, peers);
  ground_.log.info("compared this member's data with the others'",
                   LogField("revision", own->revision), LogField("compared", peers.size()));
  if (different.empty()) co_return Result<>{};
  std::string names;
  for (const MemberId id : different) {
    if (!names.empty()) names += ", ";
    const MemberInfo* known = ground_.store->members().find(id);
    names += std::format("{:x} ({})", id, known == nullptr ? "" : known->name);
  }
  co_return fail(
      ErrorCode::corrupt,
      std::format(
          "etcd: the data of member {:x} differ from those of {} at revision {}; it does not "
          "serve. Find out which is right (etcdctl endpoint hashkv --rev={}), then remove the "
          "wrong member, empty its data directory and add it anew",
          ground_.self(), names, own->revision, own->revision));
}

}  // namespace tripod::etcd
