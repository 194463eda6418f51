#include "firmware/etcd/peer/transport.h"

#include <format>

#include "firmware/etcd/api/wire.h"
#include "firmware/etcd/peer/certificate.h"
#include "firmware/etcd/peer/dial.h"
#include "firmware/etcd/peer/discover.h"
#include "platform/async/sync.h"
#include "platform/snappy/snappy.h"

namespace tripod::etcd::peer {
namespace {

/// For the handshake and the hellos. A board that has just started shakes hands with everybody at
/// once; on a slow one, whoever gives up early and comes again keeps it from ever finishing.
constexpr Duration greeting_limit = std::chrono::seconds(10);

constexpr std::uint64_t protocol_version = 1;
constexpr std::size_t first_frame_bytes_max = 4096;  // of one who has not said who it is

std::string hex(std::uint64_t id) {
  return std::format("{:x}", id);
}

Bytes with_id(std::uint64_t id, BytesView rest) {
  Bytes out;
  out.reserve(8 + rest.size());
  for (unsigned shift = 0; shift < 64; shift += 8) out.push_back(static_cast<char>(id >> shift));
  return out.append(rest);
}

std::uint64_t id_of(BytesView frame) {
  std::uint64_t id = 0;
  for (unsigned i = 0; i < 8; ++i)
    id |= std::uint64_t{static_cast<std::uint8_t>(frame[i])} << (8 * i);
  return id;
}

/// A peer is silent only if two checks in a row find no news: before the first one, this process
/// may have stood still and not have read yet what came.
class SilenceCheck {
 public:
  bool is_over(MonotonicTime heard_at, MonotonicTime limit) {
    rounds_ = std::exchange(heard_at_, heard_at) == heard_at ? rounds_ + 1 : 0;
    return rounds_ >= 2 && heard_at < limit;
  }

 private:
  MonotonicTime heard_at_;
  int rounds_ = 0;
};

/// What a member can read in Snappy; each release all that those before it could.
enum class Unpacks : std::uint64_t { nothing = 0, messages = 1, entries = 2 };

struct Hello {
  std::uint64_t version = 0;
  ClusterId cluster = 0;
  MemberId from = 0;
  MemberId to = 0;
  Unpacks unpacks = Unpacks::nothing;
  BytesView report;  // empty: an earlier release
};

Result<Hello> read_hello(BytesView payload) {
  Hello hello;
  wire::Reader reader(payload);
  wire::Field field;
  while (reader.next(field)) {
    if (field.number == 1) hello.version = field.value;
    if (field.number == 2) hello.cluster = field.value;
    if (field.number == 3) hello.from = field.value;
    if (field.number == 4) hello.to = field.value;
    if (field.number == 5) hello.unpacks = Unpacks{field.value};
    if (field.number == 6) hello.report = field.bytes;
  }
  if (!reader.ok()) return fail(ErrorCode::corrupt, "malformed hello");
  return hello;
}

/// Tries a sample of a large message, such as a piece of a snapshot.
bool looks_compressible(BytesView message) {
  constexpr std::size_t sample_bytes = 16 * 1024;
  return message.size() < 8 * sample_bytes ||
         snappy_pack(message.substr(message.size() / 2, sample_bytes)).has_value();
}

}  // namespace

/// The connection that this member dials to one other.
struct Transport::Outgoing {
  Peer peer;
  std::shared_ptr<Link> link;  // null while not connected
  async::Oneshot<void> greeted;
  std::map<std::uint64_t, async::Oneshot<Bytes>> calls;
  MonotonicTime heard_at;
  MonotonicTime pinged_at;
  std::uint64_t sent_counted = 0;
  std::string last_trouble;  // logged once, until it changes
  MonotonicTime connected_at;
  Unpacks unpacks = Unpacks::nothing;  // as its last hello said
  bool reports = false;                // its last hello had a history report
  bool refused = false;                // it answered the last hello so
  bool leaving = false;
  async::Signal dialed_in;       // it has connected to this member, so it is up
  std::unique_ptr<Scope> scope;  // dials in it
  metrics::Counter* sent_bytes = nullptr;
  metrics::Counter* failures = nullptr;
  metrics::Gauge* active = nullptr;
  metrics::Histogram* round_trip = nullptr;
};

/// A connection that another member dialled.
struct Transport::Incoming {
  MemberId from = 0;                                 // 0 until it said hello
  std::optional<pki::CertificateFacts> certificate;  // nullopt: connections are plain
  MonotonicTime heard_at;
  std::unique_ptr<RepairHandler> repair;
  std::size_t answering = 0;
  bool ended = false;
  async::Oneshot<void> answered;  // everything, after the end
  metrics::Counter* received_bytes = nullptr;
};

Transport::Transport(const os::World& world, Setup setup, Receiver& receiver,
                     metrics::Registry& metrics)
    : world_(world),
      setup_(std::move(setup)),
      receiver_(receiver),
      metrics_(metrics),
      log_(world.log, "etcd.peer"),
      scope_(world.executor) {
  for (const Peer& peer : setup_.peers) add(peer);
}

void Transport::add(const Peer& peer) {
  const std::string self = hex(setup_.self);
  std::vector<double> bounds;
  for (double bound = 0.0001; bounds.size() < 16; bound *= 2) bounds.push_back(bound);
  auto out = std::make_unique<Outgoing>();
  const std::string to = hex(peer.id);
  out->peer = peer;
  out->scope = std::make_unique<Scope>(world_.executor);
  out->sent_bytes = &metrics_.counter("etcd_network_peer_sent_bytes_total",
                                      "The total number of bytes sent to peers.", {{"To", to}});
  out->failures = &metrics_.counter("etcd_network_peer_sent_failures_total",
                                    "The total number of send failures from peers.", {{"To", to}});
  out->active =
      &metrics_.gauge("etcd_network_active_peers", "The current number of active peer connections.",
                      {{"Local", self}, {"Remote", to}});
  out->round_trip =
      &metrics_.histogram("etcd_network_peer_round_trip_time_seconds",
                          "Round-Trip-Time histogram between peers", bounds, {{"To", to}});
  Outgoing& added = *outgoing_.emplace(peer.id, std::move(out)).first->second;
  if (started_ && !stopping_) added.scope->spawn(dial(&added));
}

void Transport::set_peers(const std::vector<Peer>& peers) {
  for (const Peer& peer : peers) {
    const auto found = outgoing_.find(peer.id);
    if (found == outgoing_.end()) {
      add(peer);
    } else if (found->second->peer.addresses != peer.addresses) {
      found->second->peer.addresses = peer.addresses;
      if (auto link = found->second->link) link->close({ErrorCode::closed, "the peer moves"});
    }
  }
  for (const auto& [id, out] : outgoing_) {
    if (std::ranges::contains(peers, id, &Peer::id) || std::exchange(out->leaving, true)) continue;
    if (started_ && !stopping_) scope_.spawn(let_go(id));
  }
}

Task<void> Transport::let_go(MemberId id) {
  // A cancelled sleep means that everything stops: stop() ends the dialling.
  if (!co_await async::sleep_for(world_.clock, farewell)) co_return;
  auto node = outgoing_.extract(id);
  const std::unique_ptr<Outgoing> gone = std::move(node.mapped());
  log_.info("let go of a member that was removed", LogField("peer", hex(id)));
  if (gone->link) gone->link->close({ErrorCode::closed, "the member was removed"});
  close_incoming(id);
  gone->scope->cancel();
  co_await gone->scope->join();
}

void Transport::close_incoming(MemberId from) {
  const auto [first, last] = greeted_.equal_range(from);
  for (auto one = first; one != last; ++one) {
    if (auto link = one->second.lock()) {
      link->send(FrameType::removed, {}, true);
      link->finish();
    }
  }
  greeted_.erase(first, last);
}

void Transport::send_reports() {
  for (const auto& [id, peer] : outgoing_) {
    if (peer->link == nullptr || !peer->reports) continue;
    if (!peer->link->send(FrameType::history, setup_.history->report_for(id), true)) {
      peer->link->close({ErrorCode::exhausted, "no room for a history report"});
    }
  }
}

void Transport::disconnect(MemberId id, const Error& reason) {
  const auto found = outgoing_.find(id);
  if (found != outgoing_.end() && found->second->link) found->second->link->close(reason);
  const auto [first, last] = greeted_.equal_range(id);
  for (auto one = first; one != last; ++one) {
    if (auto link = one->second.lock()) link->close(reason);
  }
}

Transport::~Transport() {
  CHECK(scope_.idle(), "stop() first");
}

Result<> Transport::listen(const os::Address& address) {
  auto listener = world_.network.listen(address, [this](std::unique_ptr<os::Stream> stream) {
    if (!stopping_) scope_.spawn(secure_and_serve(std::move(stream)));
  });
  if (!listener) return wrap("listening for peers on " + address.to_string(), listener.error());
  listeners_.push_back(std::move(*listener));
  return {};
}

void Transport::start() {
  started_ = true;
  for (auto& [id, peer] : outgoing_) peer->scope->spawn(dial(peer.get()));
}

Task<void> Transport::stop() {
  stopping_ = true;
  listeners_.clear();
  scope_.cancel();
  for (auto& [id, peer] : outgoing_) peer->scope->cancel();
  co_await scope_.join();
  for (auto& [id, peer] : outgoing_) co_await peer->scope->join();
}

std::optional<MonotonicTime> Transport::connected_since(MemberId to) const {
  const auto found = outgoing_.find(to);
  if (found == outgoing_.end() || found->second->link == nullptr) return std::nullopt;
  return found->second->connected_at;
}

bool Transport::connected(MemberId to) const {
  const auto found = outgoing_.find(to);
  return found != outgoing_.end() && found->second->link != nullptr;
}

std::size_t Transport::connected_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      outgoing_, [](const auto& entry) { return entry.second->link != nullptr; }));
}

Task<Result<>> Transport::wait_for_all() {
  while (connected_count() < outgoing_.size()) {
    CO_TRY(co_await connected_.wait());
  }
  co_return Result<>{};
}

bool Transport::takes_packed_entries(MemberId to) const {
  const auto found = outgoing_.find(to);
  return found != outgoing_.end() && found->second->unpacks >= Unpacks::entries;
}

bool Transport::send(MemberId to, Bytes message, bool urgent, bool is_packed) {
  const auto found = outgoing_.find(to);
  if (found == outgoing_.end()) return false;
  Outgoing& peer = *found->second;
  const bool packs = !is_packed && peer.link != nullptr && peer.unpacks >= Unpacks::messages;
  auto packed = packs && looks_compressible(message) ? snappy_pack(message) : std::nullopt;
  if (peer.link == nullptr || !peer.link->send(packed ? FrameType::packed : FrameType::message,
                                               std::move(packed ? *packed : message), urgent)) {
    peer.failures->add();
    return false;
  }
  return true;
}

Task<Result<Bytes>> Transport::call(MemberId to, Bytes request) {
  const auto found = outgoing_.find(to);
  if (found == outgoing_.end() || found->second->link == nullptr) {
    co_return fail(ErrorCode::unavailable, std::format("member {:x} is not connected", to));
  }
  Outgoing& peer = *found->second;
  if (peer.calls.size() >= calls_max)
    co_return fail(ErrorCode::exhausted, "too many calls to a peer");
  const std::uint64_t id = next_call_++;
  async::Oneshot<Bytes> answer;
  peer.calls.emplace(id, answer);
  if (!peer.link->send(FrameType::request, with_id(id, request), true)) {
    peer.calls.erase(id);
    co_return fail(ErrorCode::unavailable, "no room on the connection to a peer");
  }
  auto result = co_await answer;
  if (const auto still = outgoing_.find(to); still != outgoing_.end()) {
    still->second->calls.erase(id);
  }
  co_return result;
}

void Transport::fail_calls(Outgoing& peer) {
  for (auto& [id, call] : std::exchange(peer.calls, {})) {
    call.fail({ErrorCode::unavailable, "the connection to a peer broke"});
  }
}

// --- who is there ---

Bytes Transport::hello(MemberId to) const {
  Bytes out;
  wire::append_number(out, 1, protocol_version);
  wire::append_number(out, 2, setup_.cluster);
  wire::append_number(out, 3, setup_.self);
  wire::append_number(out, 4, to);
  wire::append_number(out, 5, std::to_underlying(Unpacks::entries));
  if (setup_.history != nullptr) wire::append_bytes(out, 6, setup_.history->report_for(to));
  return out;
}

Result<MemberId> Transport::check_hello(BytesView payload) const {
  auto hello = TRY(read_hello(payload));
  if (hello.version != protocol_version) {
    return fail(ErrorCode::unsupported, std::format("peer protocol version {}", hello.version));
  }
  if (hello.cluster != setup_.cluster) {
    return fail(
        ErrorCode::denied,
        std::format("cluster ID mismatch: member {:x} belongs to cluster {:x}, this one to {:x}. "
                    "Both keep their data: restore all boards with one --initial-cluster-token, or "
                    "empty the wrong one and add it anew",
                    hello.from, hello.cluster, setup_.cluster));
  }
  if (hello.to != setup_.self) {
    return fail(ErrorCode::denied,
                std::format("member {:x} expected member {:x} here, this is {:x}", hello.from,
                            hello.to, setup_.self));
  }
  const auto known = outgoing_.find(hello.from);
  if (known == outgoing_.end() || known->second->leaving) {
    return fail(ErrorCode::denied, std::format("member {:x} is not of this cluster", hello.from));
  }
  return hello.from;
}

// --- dialling ---

Task<void> Transport::dial(Outgoing* peer) {
  Duration backoff = backoff_min;
  bool may_hurry = true;
  for (std::size_t attempt = 0; !stopping_ && !peer->scope->cancelled(); ++attempt) {
    const os::Address address = peer->peer.addresses[attempt % peer->peer.addresses.size()];
    auto link = co_await async::with_timeout(world_.clock, greeting_limit, open(address, peer));
    if (setup_.history != nullptr && !stopping_ && !peer->scope->cancelled()) {
      setup_.history->on_dialed(peer->peer.id, link.transform([](const auto&) {}));
    }
    if (link) {
      backoff = backoff_min;
      peer->last_trouble.clear();
      auto ended = co_await converse(*link, peer);
      peer->dialed_in = {};
      may_hurry = true;
      if (!stopping_) {
        log_.warn("lost a peer", LogField("peer", hex(peer->peer.id)),
                  LogField("reason", ended.error().to_string()));
      }
    } else if (!stopping_ && link.error().to_string() != peer->last_trouble) {
      peer->last_trouble = link.error().to_string();
      log_.warn("cannot reach a peer", LogField("peer", hex(peer->peer.id)),
                LogField("address", address.to_string()), LogField("reason", peer->last_trouble));
    }
    if (stopping_ || peer->scope->cancelled()) break;
    receiver_.on_unreachable(peer->peer.id);
    const auto jitter =
        Duration(world_.entropy.next() % static_cast<std::uint64_t>(backoff.count() / 4));
    if (!co_await async::sleep_for(world_.clock, backoff_min)) break;
    // Two members that refuse each other must not hurry each other on, so once is enough.
    const Duration rest = backoff - backoff_min + jitter;
    if (!may_hurry) {
      std::ignore = co_await async::sleep_for(world_.clock, rest);
    } else if (co_await async::with_timeout(world_.clock, rest, peer->dialed_in.wait())) {
      may_hurry = false;
    }
    backoff = std::min(backoff * 2, backoff_max);
  }
}

/// Connects, secures, and exchanges hellos.
Task<Result<std::shared_ptr<Link>>> Transport::open(os::Address address, Outgoing* peer) {
  auto stream = co_await async::with_timeout(world_.clock, connect_limit,
                                             connect_to_peer(&world_.network, address));
  if (!stream) co_return std::unexpected(stream.error());
  if (setup_.tls.connect) {
    stream = co_await setup_.tls.connect(std::move(*stream), address.ip);
    if (!stream) co_return std::unexpected(stream.error());
  }
  auto link = std::make_shared<Link>(world_.executor, std::move(*stream), Link::Limits{});
  peer->greeted = {};
  peer->refused = false;
  link->start(
      [this, peer](FrameType type, BytesView payload) { on_outgoing(*peer, type, payload); },
      [peer](const Error& reason) { peer->greeted.fail(reason); });
  link->send(FrameType::hello, hello(peer->peer.id), true);
  auto greeted = peer->greeted;
  auto met = co_await greeted;
  if (met) met = co_await check_description(address, peer->peer.id, false);
  if (!met) {
    link->close(met.error());
    if (peer->refused) (void)co_await check_description(address, peer->peer.id, true);
    co_return std::unexpected(met.error());
  }
  co_return link;
}

/// For a peer whose report is missing, or not enough.
Task<Result<>> Transport::check_description(os::Address address, MemberId id, bool refused) {
  if (setup_.history == nullptr || !setup_.history->wants_description(id, refused)) {
    co_return Result<>{};
  }
  const Bytes description =
      CO_TRY(co_await ask_cluster(world_, setup_.tls, address, greeting_limit));
  co_return setup_.history->check_description(id, description, refused);
}

void Transport::on_outgoing(Outgoing& peer, FrameType type, BytesView payload) {
  peer.heard_at = world_.clock.now();
  switch (type) {
    case FrameType::hello: {
      auto from = check_hello(payload);
      if (from && *from != peer.peer.id) {
        from = fail(ErrorCode::denied, std::format("member {:x} answers there", *from));
      }
      if (!from) return peer.greeted.fail(from.error());
      const Hello said = *read_hello(payload);
      peer.unpacks = said.unpacks;
      peer.reports = setup_.history != nullptr && !said.report.empty();
      if (setup_.history != nullptr) {
        auto same = setup_.history->check_report(*from, said.report);
        if (!same) return peer.greeted.fail(same.error());
      }
      peer.greeted.set();
      return;
    }
    case FrameType::conflict:
      peer.greeted.fail({ErrorCode::conflict, Bytes(payload.substr(0, 300))});
      return;
    case FrameType::refused:
      peer.refused = true;
      peer.greeted.fail(
          {ErrorCode::denied, "refused by the peer: " + Bytes(payload.substr(0, 300))});
      return;
    case FrameType::response: {
      if (payload.size() < 8) return;
      const auto call = peer.calls.find(id_of(payload));
      if (call != peer.calls.end()) call->second.set(Bytes(payload.substr(8)));
      return;
    }
    case FrameType::pong:
      peer.round_trip->observe(
          std::chrono::duration<double>(peer.heard_at - peer.pinged_at).count());
      return;
    case FrameType::removed:
      peer.greeted.fail({ErrorCode::denied, "this member was removed from the cluster"});
      receiver_.on_removed(peer.peer.id);
      return;
    case FrameType::message:
    case FrameType::packed:
    case FrameType::request:
    case FrameType::who:
    case FrameType::cluster:
    case FrameType::history:
    case FrameType::repair:
    case FrameType::ping: return;  // nothing that an answering side says
  }
}

/// The life of a greeted connection; returns why it ended.
Task<Result<>> Transport::converse(std::shared_ptr<Link> link, Outgoing* peer) {
  log_.info("connected to a peer", LogField("peer", hex(peer->peer.id)),
            LogField("address", link->remote().to_string()));
  peer->link = link;
  // The history may have changed since the hello.
  if (peer->reports)
    link->send(FrameType::history, setup_.history->report_for(peer->peer.id), true);
  peer->connected_at = peer->heard_at = world_.clock.now();
  peer->active->set(1);
  connected_.notify();
  Scope watching(world_.executor);
  watching.spawn(watch_silence(link, peer));
  auto ended = link->ended();
  auto reason = co_await ended;
  watching.cancel();
  co_await watching.join();
  peer->link = nullptr;
  peer->active->set(0);
  fail_calls(*peer);
  link->close({ErrorCode::cancelled, "stopping"});
  co_return reason;
}

Task<void> Transport::watch_silence(std::shared_ptr<Link> link, Outgoing* peer) {
  std::uint64_t counted = 0;
  SilenceCheck silence;
  while (co_await async::sleep_for(world_.clock, ping_interval)) {
    peer->sent_bytes->add(static_cast<double>(link->sent_bytes() - counted));
    counted = link->sent_bytes();
    if (silence.is_over(peer->heard_at, world_.clock.now() - setup_.silence_timeout)) {
      link->close({ErrorCode::timeout, "the peer is silent"});
      break;
    }
    peer->pinged_at = world_.clock.now();
    link->send(FrameType::ping, {}, true);
  }
}

// --- answering ---

Task<void> Transport::secure_and_serve(std::unique_ptr<os::Stream> stream) {
  const os::Address remote = stream->remote();
  if (setup_.tls.accept) {
    auto secured = co_await async::with_timeout(world_.clock, greeting_limit,
                                                setup_.tls.accept(std::move(stream)));
    if (!secured) {
      if (!stopping_ && refusals_.next(remote.ip, world_.clock.now())) {
        log_.warn("refused a connection", LogField("remote", remote.to_string()),
                  LogField("reason", secured.error().to_string()));
      }
      co_return;
    }
    stream = std::move(*secured);
  }
  // Only those with a certificate count here: strangers take no place of a member's. Nor do clients
  // take the last ones, who stay to hear that they are refused.
  const bool client =
      setup_.tls.certificate && !check_serves(setup_.tls.certificate(*stream)).has_value();
  if (incoming_ >= (client ? incoming_max / 2 : incoming_max)) co_return;
  ++incoming_;
  co_await serve(std::move(stream));
  --incoming_;
}

Task<void> Transport::serve(std::unique_ptr<os::Stream> stream) {
  Incoming state;
  state.heard_at = world_.clock.now();
  if (setup_.tls.certificate) state.certificate = setup_.tls.certificate(*stream);
  auto link = std::make_shared<Link>(world_.executor, std::move(stream), Link::Limits{});
  link->set_frame_max(first_frame_bytes_max);
  link->start([this, &state, weak = std::weak_ptr(link)](FrameType type, BytesView payload) {
    if (auto self = weak.lock()) on_incoming(self, state, type, payload);
  });
  auto check = [](Transport* self, std::shared_ptr<Link> watched,
                  Incoming* incoming) -> Task<void> {
    std::uint64_t counted = 0;
    SilenceCheck silence;
    while (co_await async::sleep_for(self->world_.clock, silence_max)) {
      if (incoming->received_bytes != nullptr) {
        incoming->received_bytes->add(static_cast<double>(watched->received_bytes() - counted));
        counted = watched->received_bytes();
      }
      const Duration timeout = incoming->repair ? repair_timeout : self->setup_.silence_timeout;
      if (silence.is_over(incoming->heard_at, self->world_.clock.now() - timeout)) {
        watched->close({ErrorCode::timeout, "the peer is silent"});
      }
    }
  };
  Scope watching(world_.executor);
  watching.spawn(check(this, link, &state));
  auto ended = link->ended();
  co_await ended;
  link->close({ErrorCode::cancelled, "stopping"});
  watching.cancel();
  co_await watching.join();
  // Calls being answered hold `state`; they end soon, for they have limits of their own.
  state.ended = true;
  if (state.answering > 0) co_await state.answered.uncancellable();
}

void Transport::on_incoming(const std::shared_ptr<Link>& link, Incoming& state, FrameType type,
                            BytesView payload) {
  state.heard_at = world_.clock.now();
  if (state.from == 0) {
    greet(link, state, type, payload);
    return;
  }
  if (type == FrameType::message) {
    receiver_.on_message(state.from, payload);
  } else if (type == FrameType::packed) {
    const auto message = snappy_unpack(payload, Link::Limits{}.frame_bytes_max);
    if (!message) return link->close(message.error());
    receiver_.on_message(state.from, *message);
  } else if (type == FrameType::history && setup_.history != nullptr) {
    auto same = setup_.history->check_report(state.from, payload);
    if (!same) disconnect(state.from, same.error());
  } else if (type == FrameType::ping) {
    link->send(FrameType::pong, {}, true);
  } else if (type == FrameType::request && payload.size() >= 8 && state.answering < calls_max &&
             !stopping_) {
    ++state.answering;
    auto run = [](Transport* self, std::shared_ptr<Link> to, Incoming* incoming,
                  Bytes frame) -> Task<void> {
      co_await self->answer(std::move(to), incoming->from, std::move(frame));
      if (--incoming->answering == 0 && incoming->ended) incoming->answered.set();
    };
    scope_.spawn(run(this, link, &state, Bytes(payload)));
  }
}

Result<MemberId> Transport::check_first(const Incoming& state, FrameType type,
                                        BytesView payload) const {
  if (type == FrameType::who || type == FrameType::repair) {
    if (state.certificate) TRY(check_serves(*state.certificate));
    return MemberId{0};
  }
  if (type != FrameType::hello) return fail(ErrorCode::corrupt, "the first frame is no hello");
  const MemberId from = TRY(check_hello(payload));
  if (state.certificate)
    TRY(check_names(*state.certificate, outgoing_.at(from)->peer, receiver_.name_of(from)));
  if (setup_.history != nullptr)
    TRY(setup_.history->check_report(from, read_hello(payload)->report));
  return from;
}

void Transport::refuse(Link& link, const Incoming& state, BytesView payload, const Error& reason) {
  if (refusals_.next(link.remote().ip, world_.clock.now())) {
    log_.warn("refused a peer", LogField("remote", link.remote().to_string()),
              LogField("reason", reason.message));
  }
  FrameType answer = reason == ErrorCode::conflict ? FrameType::conflict : FrameType::refused;
  const auto said = read_hello(payload);
  if (said && said->cluster == setup_.cluster && answer == FrameType::refused) {
    const bool is_member = !state.certificate || check_serves(*state.certificate).has_value();
    const bool removed = receiver_.was_removed(said->from);
    const bool unknown = removed || !outgoing_.contains(said->from);
    bool same_history = true;
    if (setup_.history != nullptr && is_member && unknown) {
      same_history = setup_.history->check_non_member(said->from, said->to, said->report);
    }
    if (removed) answer = FrameType::removed;
    if (!same_history) answer = FrameType::conflict;
  }
  link.send(answer, reason.message, true);
  link.finish();
}

/// The first frame of a connection.
void Transport::greet(const std::shared_ptr<Link>& link, Incoming& state, FrameType type,
                      BytesView payload) {
  auto from = check_first(state, type, payload);
  if (from && type == FrameType::who) {
    link->send(FrameType::cluster, receiver_.describe_cluster(), true);
    link->finish();
    return;
  }
  if (!from) return refuse(*link, state, payload, from.error());
  if (type == FrameType::repair) {
    if (state.answering > 0 || stopping_) return link->finish();
    ++state.answering;
    return scope_.spawn(answer_repair(link, &state, Bytes(payload)));
  }
  state.from = *from;
  link->set_frame_max(Link::Limits{}.frame_bytes_max);
  state.received_bytes = &metrics_.counter("etcd_network_peer_received_bytes_total",
                                           "The total number of bytes received from peers.",
                                           {{"From", hex(state.from)}});
  std::erase_if(greeted_, [](const auto& entry) { return entry.second.expired(); });
  greeted_.emplace(state.from, link);
  if (const auto found = outgoing_.find(state.from); found != outgoing_.end())
    found->second->dialed_in.notify();
  link->send(FrameType::hello, hello(state.from), true);
}

Task<void> Transport::answer_repair(std::shared_ptr<Link> link, Incoming* state, Bytes request) {
  if (!state->repair) state->repair = receiver_.accept_repair(state->certificate);
  link->send(FrameType::repair, co_await state->repair->answer(std::move(request)), true);
  if (--state->answering == 0 && state->ended) state->answered.set();
}

Task<void> Transport::answer(std::shared_ptr<Link> link, MemberId from, Bytes frame) {
  const std::uint64_t id = id_of(frame);
  const Bytes response = co_await receiver_.on_request(from, frame.substr(8));
  link->send(FrameType::response, with_id(id, response), true);
}

}  // namespace tripod::etcd::peer
