#include "firmware/network/dns/forwarder.h"

#include <algorithm>

#include "firmware/network/dns/multicast_query.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"
#include "platform/dns/framed_stream.h"
#include "platform/dns/resolv_conf.h"

namespace tripod::network {
namespace {

using dns::Message;
using dns::Rcode;

constexpr std::size_t resolv_conf_bytes_max = 64 * 1024;
constexpr Duration refresh_interval = std::chrono::seconds(5);  // DHCP may bring other servers
/// Any pod can ask for a name whose server makes the answer as large as it likes, and every waiting
/// client gets a copy.
constexpr std::size_t answer_bytes_max = 16 * 1024;
constexpr std::size_t records_max = 512;
/// A server that has just truncated an answer has it in its cache, and repeats it at once.
constexpr Duration edns_retry_timeout = Milliseconds(500);
/// A device on Wi-Fi may sleep for some hundred milliseconds.
constexpr Duration device_timeout = Milliseconds(1200);

bool is_conclusive(const Message& answer) {
  return answer.rcode == Rcode::no_error || answer.rcode == Rcode::name_error;
}

bool wants_dnssec(const Message& query) {
  return query.edns && query.edns->dnssec_ok;
}

std::string key_of(const Message& query) {
  const dns::Question& question = query.questions.front();
  return std::format("{} {:d}{:d} {}", std::to_underlying(question.type), wants_dnssec(query),
                     query.checking_disabled, lower(question.name));
}

/// Nullopt: it is no answer to `query`.
std::optional<Message> read_answer(const Message& query, BytesView bytes) {
  const auto header = dns::decode_header(bytes);
  if (!header || !header->response || header->id != query.id) return std::nullopt;
  auto answer = dns::decode(bytes);
  // These may come without the question. They hold no records and are never cached.
  if (header->truncated || !is_conclusive(*header)) return header;
  if (!answer || answer->questions.size() != 1) return std::nullopt;
  dns::Question repeated = answer->questions.front();
  repeated.name = lower(repeated.name);
  const std::size_t records =
      answer->answers.size() + answer->authorities.size() + answer->additionals.size();
  if (repeated != query.questions.front() || records > records_max) return std::nullopt;
  return answer;
}

}  // namespace

Forwarder::Forwarder(std::string resolv_conf, kube::ForwardZones zones, os::World world,
                     os::Datagrams& datagrams, metrics::Registry& metrics)
    : resolv_conf_(std::move(resolv_conf)),
      zones_(std::move(zones)),
      world_(world),
      datagrams_(datagrams),
      logger_(world.log, "network.dns"),
      cache_bytes_(metrics.gauge("tripod_dns_cache_bytes",
                                 "Memory that cached answers of other name servers take.")),
      seconds_(metrics.histogram("tripod_dns_forward_duration_seconds",
                                 "How long the board's name servers took, failures included.",
                                 {0.001, 0.005, 0.025, 0.1, 0.5, 1.5, 3})) {}

void Forwarder::set_own_addresses(std::vector<std::string> ips) {
  own_addresses_ = std::move(ips);
  refresh_at_ = {};
}

void Forwarder::refresh_servers() {
  if (world_.clock.now() < refresh_at_) return;
  refresh_at_ = world_.clock.now() + refresh_interval;
  const auto text = world_.storage.read_file(resolv_conf_, resolv_conf_bytes_max);
  std::vector<std::string> servers = dns::ResolvConf::parse(text.value_or("")).nameservers;
  std::erase_if(servers, [&](const std::string& ip) { return is_own({ip, dns::port}); });
  if (servers == listed_servers_) return;
  if (servers.empty()) {
    logger_.warn(
        "pods cannot resolve names outside the cluster: the board has no name server; expected one "
        "in the file, or in [board] nameservers",
        LogField("file", resolv_conf_));
  }
  default_servers_.clear();
  for (const std::string& ip : servers) default_servers_.push_back({ip, dns::port});
  listed_servers_ = std::move(servers);
  cache_.clear();
}

bool Forwarder::is_own(const os::Address& server) const {
  return server.port == dns::port && std::ranges::contains(own_addresses_, server.ip);
}

std::vector<os::Address>& Forwarder::servers_for(std::string_view name) {
  if (std::vector<os::Address>* servers = zones_.find(name)) return *servers;
  refresh_servers();
  return default_servers_;
}

std::optional<Message> Forwarder::cached(const Message& query) {
  return cache_.get(key_of(query), world_.clock.now());
}

Task<Result<Message>> Forwarder::ask(Message query) {
  const std::string key = key_of(query);
  if (const auto under_way = exchanges_.find(key); under_way != exchanges_.end()) {
    const async::Oneshot<Message> shared = under_way->second.emplace_back();
    co_return co_await shared;
  }
  if (exchanges_.size() >= exchanges_max) {
    co_return fail(ErrorCode::exhausted, "too many questions are under way");
  }
  const auto exchange = exchanges_.try_emplace(key).first;
  Message ours;
  ours.recursion_desired = true;
  ours.authentic_data = true;  // asks to be told (RFC 6840, 5.7)
  ours.checking_disabled = query.checking_disabled;
  ours.questions = {{.name = lower(query.questions[0].name), .type = query.questions[0].type}};
  if (query.edns) ours.edns = dns::Edns{.dnssec_ok = wants_dnssec(query)};
  const MonotonicTime began = world_.clock.now();
  auto answer = co_await ask_servers_and_devices(std::move(ours));
  seconds_.observe(std::chrono::duration<double>(world_.clock.now() - began).count());
  if (answer) cache_.put(key, *answer, world_.clock.now());
  cache_bytes_.set(static_cast<double>(cache_.bytes()));
  for (async::Oneshot<Message>& other : exchange->second) other.set(answer);
  exchanges_.erase(exchange);
  co_return answer;
}

Task<Result<Message>> Forwarder::ask_servers_and_devices(Message query) {
  const dns::Question question = query.questions.front();
  if (lan_address_.empty() || !MulticastQuery::applies_to(question) ||
      zones_.find(question.name) != nullptr)
    co_return co_await ask_in_turn(std::move(query));
  const MonotonicTime deadline = world_.clock.now() + device_timeout;
  MulticastQuery devices(datagrams_, lan_address_, question,
                         static_cast<std::uint16_t>(world_.entropy.next()));
  auto answer = co_await ask_in_turn(std::move(query));
  const bool is_known = answer && answer->rcode == Rcode::no_error &&
                        (!answer->answers.empty() || question.type == dns::Type::aaaa);
  if (is_known) co_return answer;
  if (auto found = co_await devices.answer(&world_.clock, deadline)) co_return std::move(*found);
  co_return answer;
}

Task<Result<Message>> Forwarder::ask_in_turn(Message query) {
  std::vector<os::Address>& servers = servers_for(query.questions.front().name);
  std::vector<os::Address> queue = servers;  // the servers that have not failed, the next first
  std::erase_if(queue, [this](const os::Address& server) { return is_own(server); });
  const MonotonicTime deadline = world_.clock.now() + exchange_timeout;
  async::Channel<Outcome> outcomes(attempts_max);
  async::ChildScope attempts(co_await async::current_scope());
  Result<Message> answer = fail(ErrorCode::unavailable, "no name server has given an answer");
  std::size_t started = 0;
  std::size_t failed = 0;
  while (!answer && !attempts.cancelled() && world_.clock.now() < deadline) {
    if (started < attempts_max && !queue.empty()) {
      attempts.spawn(attempt(queue.front(), query, &outcomes));
      std::ranges::rotate(queue, queue.begin() + 1);
      ++started;
    }
    if (failed == started) break;
    const Duration timeout = std::min<Duration>(attempt_timeout, deadline - world_.clock.now());
    auto outcome = co_await async::with_timeout(world_.clock, timeout, outcomes.pop());
    if (!outcome) {
      // A lost datagram must not cost a validating client its signatures (RFC 6891, 6.2.2).
      if (!wants_dnssec(query)) query.edns.reset();
    } else if (outcome->answer && is_conclusive(*outcome->answer)) {
      std::ranges::rotate(servers, std::ranges::find(servers, outcome->server));
      answer = std::move(outcome->answer);
    } else {
      std::erase(queue, outcome->server);
      ++failed;
    }
  }
  attempts.cancel();
  co_await attempts.join();
  co_return answer;
}

Task<void> Forwarder::attempt(os::Address server, Message query,
                              async::Channel<Outcome>* outcomes) {
  auto answer = co_await ask_server(server, std::move(query));
  const bool had_room = outcomes->try_push({std::move(server), std::move(answer)});
  CHECK(had_room);
}

Task<Result<Message>> Forwarder::ask_server(os::Address server, Message query) {
  query.id = static_cast<std::uint16_t>(world_.entropy.next());
  Message answer = CO_TRY(co_await ask_by_udp(server, query));
  if (query.edns &&
      (answer.rcode == Rcode::format_error || answer.rcode == Rcode::not_implemented)) {
    query.edns.reset();  // a server without EDNS (RFC 6891, section 7)
    answer = CO_TRY(co_await ask_by_udp(server, query));
  } else if (!query.edns && answer.truncated) {  // not every router answers by TCP
    Message with_edns = query;
    with_edns.edns.emplace();
    auto larger = co_await async::with_timeout(world_.clock, edns_retry_timeout,
                                               ask_by_udp(server, std::move(with_edns)));
    if (larger && is_conclusive(*larger)) answer = std::move(*larger);
  }
  if (!answer.truncated) co_return answer;
  co_return co_await ask_by_tcp(std::move(server), std::move(query));
}

Task<Result<Message>> Forwarder::ask_by_udp(os::Address server, Message query) {
  async::Oneshot<Message> answered;
  const auto socket = CO_TRY(datagrams_.connect(server, [&](Result<BytesView> bytes) {
    if (!bytes) return answered.fail(bytes.error());
    if (auto answer = read_answer(query, *bytes)) answered.set(std::move(*answer));
  }));
  socket->send(server, dns::encode(query));
  co_return co_await answered;
}

Task<Result<Message>> Forwarder::ask_by_tcp(os::Address server, Message query) {
  dns::FramedStream stream(CO_TRY(co_await async::connect(world_.network, server)));
  stream.send(dns::encode(query));
  const Bytes bytes = CO_TRY(co_await stream.receive(answer_bytes_max));
  auto answer = read_answer(query, bytes);
  if (!answer || answer->truncated) {
    co_return fail(ErrorCode::corrupt, server.to_string() + " has not answered the question");
  }
  co_return std::move(*answer);
}

}  // namespace tripod::network
