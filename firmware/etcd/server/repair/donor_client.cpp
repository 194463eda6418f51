#include "firmware/etcd/server/repair/donor_client.h"

#include <format>

#include "firmware/etcd/server/origin/bootstrap.h"
#include "platform/async/child_scope.h"

namespace tripod::etcd::repair {
namespace {

constexpr Duration connect_timeout = std::chrono::seconds(10);

}  // namespace

DonorClient::DonorClient(os::World world, const Options& options, PeerTls tls, Recipient recipient,
                         Differing& differing)
    : world_(world),
      options_(options),
      tls_(std::move(tls)),
      recipient_(std::move(recipient)),
      files_(world.storage, options),
      differing_(differing) {}

/// The settings may have newer addresses, and are all there is if the record is damaged, too.
std::vector<DonorClient::Peer> DonorClient::peers() const {
  std::vector<Peer> all;
  const auto add = [&](const std::string& name, const std::vector<std::string>& urls) {
    for (const os::Address& address : addresses_of(urls).value_or(std::vector<os::Address>())) {
      if (name != options_.name && !std::ranges::contains(all, address, &Peer::address))
        all.push_back({name, address});
    }
  };
  const std::vector<MemberInfo>& members = recipient_.record.cluster.members;
  for (const MemberInfo& member : members)
    if (member.id != recipient_.record.self) add(member.name, member.peer_urls);
  for (const PlannedMember& member : plan_cluster(options_).value_or(ClusterPlan()).members) {
    if (members.empty() || std::ranges::contains(members, member.name, &MemberInfo::name))
      add(member.name, member.peer_urls);
  }
  return all;
}

Request DonorClient::request_for(Request::Kind kind) const {
  const MemberRecord& record = recipient_.record;
  Request request{kind, record.cluster.cluster, record.self, record.history, recipient_.log_base};
  if (kind != Request::Kind::read_state && recipient_.committed.committed.index.value > 0)
    request.report = encode(recipient_.committed);
  return request;
}

Task<Result<>> DonorClient::connect(peer::GuestConnection* connection, os::Address address) {
  const Result<> opened = co_await async::with_timeout(
      world_.clock, connect_timeout, connection->open(world_, tls_, std::move(address)));
  if (opened || opened.error() == ErrorCode::cancelled) co_return opened;
  co_return fail(ErrorCode::refused, "it does not answer");
}

Task<Result<Response>> DonorClient::call(peer::GuestConnection* connection, Request request) {
  const Result<Bytes> answer = co_await async::with_timeout(
      world_.clock, peer::repair_timeout,
      connection->call(peer::FrameType::repair, to_bytes(request), peer::FrameType::repair));
  if (!answer && answer.error() == ErrorCode::denied)
    co_return fail(ErrorCode::unavailable, "it refuses repairs, as releases before 0.4.0 do");
  Response response = CO_TRY(answer.and_then(parse_response));
  const bool is_check =
      request.kind == Request::Kind::check_state || request.kind == Request::Kind::check_rejoin;
  if (response.refusal.empty() || (is_check && !response.knows_checks)) co_return response;
  co_return fail(response.is_removed ? ErrorCode::not_found : ErrorCode::unavailable,
                 response.refusal);
}

Task<void> DonorClient::ask(Request request, Answer* answer) {
  peer::GuestConnection connection;
  if (Result<> opened = co_await connect(&connection, answer->peer.address); !opened) {
    answer->response = std::unexpected(std::move(opened.error()));
    co_return;
  }
  Result<Response> response = co_await call(&connection, request);
  // A large state on a slow card is not hashed in time. That member stays without a hash.
  if (response || response.error() != ErrorCode::timeout || request.hash_revision == 0)
    answer->response = std::move(response);
}

/// Leaves one answer of each member that agrees.
Task<Result<>> DonorClient::ask_all(Request request, std::vector<Answer>* answers, Survey* survey) {
  async::ChildScope scope(co_await async::current_scope());
  for (Answer& answer : *answers) scope.spawn(ask(request, &answer));
  co_await scope.join();
  std::set<std::string> asked;
  std::set<std::string> reached;
  std::vector<Answer> agreed;
  for (Answer& answer : *answers) {
    const Result<Response>& response = answer.response;
    if (!response &&
        (response.error() == ErrorCode::cancelled || response.error() == ErrorCode::not_found))
      co_return std::unexpected(response.error());
    asked.insert(answer.peer.name);
    const bool is_reached = response || response.error() != ErrorCode::refused;
    if (is_reached && !reached.insert(answer.peer.name).second) continue;
    if (response) {
      agreed.push_back(std::move(answer));
    } else {
      survey->refusals.push_back(std::format("{}: {}", answer.peer.name, response.error().message));
    }
  }
  survey->is_complete = survey->is_complete && agreed.size() == asked.size();
  *answers = std::move(agreed);
  co_return Result<>{};
}

Task<Result<DonorClient::Survey>> DonorClient::survey(Damage::Part part) {
  const bool is_log = part == Damage::Part::log;
  Request request = request_for(is_log ? Request::Kind::check_rejoin : Request::Kind::check_state);
  Survey survey{.is_complete = true};
  std::vector<Answer> answers;
  for (Peer& peer : peers()) answers.push_back({std::move(peer)});
  CO_TRY(co_await ask_all(request, &answers, &survey));
  for (const Answer& answer : answers) {
    const Revision newest = answer.response->hash.revision;
    if (newest != 0 && (request.hash_revision == 0 || newest < request.hash_revision))
      request.hash_revision = newest;
  }
  if (answers.size() > 1) CO_TRY(co_await ask_all(request, &answers, &survey));
  // Release 0.4.0 does not say whether it has a quorum.
  const auto voters =
      std::ranges::count(recipient_.record.cluster.members, false, &MemberInfo::is_learner);
  if (is_log && 2 * std::ssize(answers) <= voters &&
      std::ranges::none_of(answers,
                           [](const Answer& each) { return each.response->knows_checks; })) {
    for (const Answer& answer : std::exchange(answers, {}))
      survey.refusals.push_back(answer.peer.name + ": no majority answers");
  }
  std::vector<PeerHash> hashes;
  for (std::size_t place = 0; place < answers.size(); ++place) {
    PeerHash hash = answers[place].response->hash;
    hash.id = place;
    if (hash.hash.revision != 0) hashes.push_back(hash);
  }
  survey.has_conflict = any_differ(hashes);
  // The learner would get its state from the leader, whichever that is.
  const std::vector<MemberId> trusted = is_log ? std::vector<MemberId>() : find_most_voted(hashes);
  // This member's own rows then decide, as they do with a lone donor.
  const bool is_tie = survey.has_conflict && trusted.empty() && !is_log && !recipient_.is_outvoted;
  for (std::size_t place = 0; place < answers.size(); ++place) {
    Peer& peer = answers[place].peer;
    peer.is_confirmed = !is_tie && votes_for(answers[place].response->hash, hashes) > 1;
    if (!survey.has_conflict || is_tie || std::ranges::contains(trusted, place)) {
      survey.donors.push_back(peer);
    } else {
      survey.refusals.push_back(peer.name + ": the other members' states differ");
    }
  }
  co_return survey;
}

Task<Result<>> DonorClient::fetch_state(Peer donor) {
  is_disk_at_fault_ = false;
  const auto differs =
      fail(ErrorCode::conflict, "its data differ from what is left of this member's");
  const bool is_trusted = donor.is_confirmed || recipient_.is_outvoted;
  if (!is_trusted && differing_.contains(donor.name)) co_return differs;
  peer::GuestConnection connection;
  CO_TRY(co_await connect(&connection, donor.address));
  const Response offer = CO_TRY(co_await call(&connection, request_for(Request::Kind::open_state)));
  auto writer = CO_TRY(co_await on_disk(
      [&] { return files_.receive_spare(offer.size_bytes + recipient_.disk_reserve_bytes); }));
  for (std::uint64_t left = offer.size_bytes; left > 0;) {
    const Response piece =
        CO_TRY(co_await call(&connection, request_for(Request::Kind::read_state)));
    if (piece.data.empty() || piece.data.size() > left)
      co_return fail(ErrorCode::invalid, "its snapshot has another size than it said");
    left -= piece.data.size();
    CO_TRY(co_await on_disk(
        [&] { return left > 0 ? writer.append(piece.data) : writer.finish(piece.data); }));
  }
  writer = {};
  const bool agrees = is_trusted || CO_TRY(co_await on_disk([&] {
                        return files_.agrees_with_received(recipient_.open_state.lock());
                      }));
  if (!agrees) {
    differing_.insert(donor.name);
    CO_TRY(co_await on_disk([&] { return files_.remove_spare(); }));
    co_return differs;
  }
  co_return co_await on_disk(
      [&] { return files_.keep_spare(offer.facts, recipient_.record.self); });
}

Task<Result<>> DonorClient::rejoin(os::Address donor) {
  is_disk_at_fault_ = false;
  peer::GuestConnection connection;
  CO_TRY(co_await connect(&connection, std::move(donor)));
  const Response response = CO_TRY(co_await call(&connection, request_for(Request::Kind::rejoin)));
  const MemberRecord next = CO_TRY(parse_record(response.data));
  const auto own = std::ranges::find(next.cluster.members, next.self, &MemberInfo::id);
  if (own == next.cluster.members.end() || !own->is_learner || next.self == recipient_.record.self)
    co_return fail(ErrorCode::conflict, "the members have changed meanwhile");
  Result<> started = files_.start_as_learner(next);
  is_disk_at_fault_ = !started;
  co_return started;
}

}  // namespace tripod::etcd::repair
