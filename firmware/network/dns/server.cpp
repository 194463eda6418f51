#include "firmware/network/dns/server.h"

#include <algorithm>

#include "firmware/protocol/faults.h"
#include "platform/async/child_scope.h"
#include "platform/base/check.h"
#include "platform/dns/framed_stream.h"

namespace tripod::network {
namespace {

using dns::Message;
using dns::Rcode;
using dns::Type;

constexpr Duration idle_timeout = std::chrono::seconds(10);  // of a TCP connection
constexpr Duration listen_again_interval = std::chrono::seconds(1);
constexpr int lan_queries_per_second = 500;  // of one client, which is usually a cache
// What costs about as much processor time as a plain query does.
constexpr std::size_t endpoints_per_query = 8;
constexpr std::size_t records_per_query = 8;
constexpr std::size_t queries_per_forward = 4;

metrics::Counter& dropped(metrics::Registry& metrics, const char* reason) {
  return metrics.counter("tripod_dns_dropped_total",
                         "DNS queries and connections that were not answered.",
                         {{"reason", reason}});
}

std::string_view name_of(Rcode rcode) {
  constexpr std::string_view names[] = {"NOERROR",  "FORMERR", "SERVFAIL",
                                        "NXDOMAIN", "NOTIMP",  "REFUSED"};
  const std::size_t index = std::to_underlying(rcode);
  return index < std::size(names) ? names[index] : "BADVERS";
}

/// What is wrong with a query, whatever its name.
Rcode check_query(const Message& query) {
  if (query.opcode != 0) return Rcode::not_implemented;
  if (query.questions.size() != 1) return Rcode::format_error;
  if (query.edns && query.edns->version != 0) return Rcode::bad_version;
  const dns::Question& question = query.questions.front();
  const bool is_transfer = question.type == Type::axfr || question.type == Type::ixfr;
  return is_transfer || question.klass != dns::class_internet ? Rcode::refused : Rcode::no_error;
}

Message empty_reply_to(const Message& query) {
  Message reply;
  reply.id = query.id;
  reply.response = true;
  reply.opcode = query.opcode;
  reply.recursion_desired = query.recursion_desired;
  reply.checking_disabled = query.checking_disabled;
  reply.rcode = check_query(query);
  if (query.questions.size() == 1) reply.questions = query.questions;
  if (query.edns) reply.edns = dns::Edns{.dnssec_ok = query.edns->dnssec_ok};
  return reply;
}

/// Many clients use the first address only, so each query begins with another one.
void rotate_addresses(std::vector<dns::Record>& records, std::size_t by) {
  const auto first = std::ranges::find_if(
      records, [](const dns::Record& record) { return record.type != Type::cname; });
  if (first == records.end()) return;
  by %= static_cast<std::size_t>(records.end() - first);
  std::rotate(first, first + static_cast<std::ptrdiff_t>(by), records.end());
}

}  // namespace

struct DnsServer::Reply {
  Message message;
  QueryLimits* limits;  // that the answer counts against
  Source source = Source::cluster;
  std::size_t udp_bytes_max = dns::plain_udp_bytes_max;
  bool wants_authentic_data = false;
  std::optional<Message> to_forward = {};  // the query whose answer is still missing

  void take(ZoneAnswer own) {
    message.authoritative = own.rcode != Rcode::refused;
    message.rcode = own.rcode;
    std::ranges::move(own.answers, std::back_inserter(message.answers));
    message.authorities = std::move(own.authorities);
    message.additionals = std::move(own.additionals);
  }

  /// Adds the answer of another server.
  void complete(Message answer, Source from) {
    message.rcode = answer.rcode == Rcode::name_error ? answer.rcode : Rcode::no_error;
    message.authentic_data =
        answer.authentic_data && wants_authentic_data && !message.authoritative;
    std::ranges::move(answer.answers, std::back_inserter(message.answers));
    message.authorities = std::move(answer.authorities);
    message.additionals = std::move(answer.additionals);
    source = from;
    to_forward.reset();
  }
};

bool DnsServer::Slots::take(const std::string& client) {
  if (all_ >= all_max_ || taken_[client] >= each_max_) return false;
  ++taken_[client];
  ++all_;
  return true;
}

void DnsServer::Slots::give_back(const std::string& client) {
  --all_;
  if (--taken_[client] == 0) taken_.erase(client);
}

DnsServer::DnsServer(const Options& options, Cluster cluster, os::World world,
                     os::Datagrams& datagrams, metrics::Registry& metrics)
    : world_(world),
      datagrams_(datagrams),
      metrics_(metrics),
      logger_(world.log, "network.dns"),
      has_synced_(std::move(cluster.has_synced)),
      zone_(options.cluster_domain, cluster.services, cluster.slices, cluster.namespaces),
      fixed_hosts_(options.hosts),
      pods_{.limits = QueryLimits(options.queries_per_second), .connections = {16, 128}},
      lan_{.is_for_lan = true,
           .limits = QueryLimits(lan_queries_per_second),
           .connections = {16, 64}},
      forwarder_(options.resolv_conf, options.forward_zones, world, datagrams, metrics),
      dropped_strangers_(dropped(metrics, "stranger")),
      dropped_over_limit_(dropped(metrics, "limit")) {
  forwarder_.set_lan_address(options.lan_address);
}

void DnsServer::listen_at(std::vector<std::string> ips, std::uint16_t port) {
  if (ips != pods_.wanted) forwarder_.set_own_addresses(ips);
  move_listeners(pods_, std::move(ips), port);
}

void DnsServer::listen_for_lan(std::vector<std::string> ips, std::uint16_t port) {
  CHECK(local_hosts_ != nullptr);
  move_listeners(lan_, std::move(ips), port);
}

void DnsServer::move_listeners(Listeners& listeners, std::vector<std::string> ips,
                               std::uint16_t port) {
  if (ips == listeners.wanted && port == listeners.port) return;
  if (port != listeners.port) listeners.sockets.clear();
  listeners.port = port;
  listeners.wanted = std::move(ips);
  wanted_changed_.notify();
}

Task<void> DnsServer::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope_ = &scope;
  while (!scope.cancelled()) {
    const bool serves_pods = open_sockets(pods_);
    const bool serves_lan = open_sockets(lan_);
    if (serves_pods && serves_lan) {
      std::ignore = co_await wanted_changed_.wait();
    } else {
      std::ignore =
          co_await async::with_timeout(world_.clock, listen_again_interval, wanted_changed_.wait());
    }
  }
  pods_.sockets.clear();
  lan_.sockets.clear();
  co_await scope.join();
  scope_ = nullptr;
}

bool DnsServer::is_client(const Listeners& listeners, const std::string& ip) const {
  if (listeners.is_for_lan) return true;
  const auto address = kube::parse_ip(ip);
  return address && std::ranges::any_of(clients_, [&](const kube::Cidr& range) {
           return range.contains(*address);
         });
}

/// False: not all of them are open.
bool DnsServer::open_sockets(Listeners& listeners) {
  const FaultId fault =
      listeners.is_for_lan ? protocol::faults::local_name_service : protocol::faults::pod_network;
  std::erase_if(listeners.sockets, [&](const auto& each) {
    return !std::ranges::contains(listeners.wanted, each.first);
  });
  bool all_open = true;
  logger_.set_fault(fault, "", "DNS");
  for (const std::string& ip : listeners.wanted) {
    Sockets& sockets = listeners.sockets[ip];
    const Result<> opened = open(listeners, ip, sockets);
    if (opened) continue;
    all_open = false;
    logger_.set_fault(fault, opened.error().message, "DNS");
    if (std::exchange(sockets.trouble, opened.error().message) == opened.error().message) continue;
    logger_.warn("the cluster's DNS cannot listen, and tries again",
                 LogField("why", sockets.trouble));
  }
  return all_open;
}

Result<> DnsServer::open(Listeners& listeners, const std::string& ip, Sockets& sockets) {
  const os::Address address{ip, listeners.port};
  const bool is_durable = durable_ != nullptr && !listeners.is_for_lan;
  if (!sockets.udp) {
    const auto received = [this, &listeners, &sockets](const os::Address& from, BytesView bytes) {
      on_datagram(listeners, sockets, from, bytes);
    };
    sockets.udp = TRY(is_durable ? durable_->listen_udp(address, received)
                                 : datagrams_.listen(address, received));
  }
  if (!sockets.tcp) {
    const auto accept = [this, &listeners](std::unique_ptr<os::Stream> stream) {
      scope_->spawn(serve(&listeners, std::move(stream)));
    };
    sockets.tcp = TRY(is_durable ? durable_->listen_tcp(address, accept)
                                 : world_.network.listen(address, accept));
  }
  return {};
}

void DnsServer::on_datagram(Listeners& listeners, const Sockets& sockets, const os::Address& from,
                            BytesView bytes) {
  auto reply = begin(listeners, from.ip, bytes);
  if (!reply) return;
  if (reply->to_forward) return scope_->spawn(answer_later(sockets.udp, from, std::move(*reply)));
  sockets.udp->send(from, finish(from.ip, *reply, reply->udp_bytes_max));
}

Task<void> DnsServer::answer_later(std::weak_ptr<os::DatagramSocket> socket, os::Address to,
                                   Reply reply) {
  co_await forward(to.ip, &reply);
  if (scope_->cancelled()) co_return;  // the client asks again, which it would not after a failure
  if (const auto open = socket.lock()) open->send(to, finish(to.ip, reply, reply.udp_bytes_max));
}

Task<void> DnsServer::serve(Listeners* listeners, std::unique_ptr<os::Stream> stream) {
  const std::string client = stream->remote().ip;
  if (!is_client(*listeners, client)) co_return dropped_strangers_.add();
  if (!listeners->connections.take(client)) co_return dropped_over_limit_.add();
  dns::FramedStream framed(std::move(stream));
  while (true) {
    const auto bytes =
        co_await async::with_timeout(world_.clock, idle_timeout, framed.receive(query_bytes_max));
    auto reply = bytes ? begin(*listeners, client, *bytes) : std::nullopt;
    if (!reply) break;
    if (reply->to_forward) co_await forward(client, &*reply);
    framed.send(finish(client, *reply, dns::message_bytes_max));
  }
  listeners->connections.give_back(client);
}

std::optional<DnsServer::Reply> DnsServer::begin(Listeners& listeners, const std::string& client,
                                                 BytesView bytes) {
  if (!is_client(listeners, client)) {
    dropped_strangers_.add();
    return std::nullopt;
  }
  if (!listeners.limits.admit(client, world_.clock.now())) {
    dropped_over_limit_.add();
    return std::nullopt;
  }
  auto query = bytes.size() <= query_bytes_max ? dns::decode(bytes) : std::nullopt;
  if (!query) query = dns::decode_header(bytes);  // without a question: a format error
  if (!query || query->response) return std::nullopt;
  Reply reply{.message = empty_reply_to(*query), .limits = &listeners.limits};
  reply.message.recursion_available = !listeners.is_for_lan;
  if (query->edns) {
    reply.udp_bytes_max = std::clamp<std::size_t>(query->edns->udp_bytes, dns::plain_udp_bytes_max,
                                                  dns::udp_bytes_max);
  }
  reply.wants_authentic_data = query->authentic_data || (query->edns && query->edns->dnssec_ok);
  if (reply.message.rcode != Rcode::no_error) return reply;
  if (listeners.is_for_lan) {
    reply.take(answer_home_arpa(*local_hosts_, query->questions.front()));
  } else {
    look_up(client, reply);
  }
  return reply;
}

void DnsServer::look_up(const std::string& client, Reply& reply) {
  Message& message = reply.message;
  dns::Question question = message.questions.front();
  // An ExternalName and a fixed host may point to each other.
  for (int aliases = 0;; ++aliases) {
    if (aliases > kube::FixedHosts::aliases_max ||
        (!has_synced_() && zone_.contains(question.name))) {
      message.rcode = Rcode::server_failure;
      message.answers.clear();
      return;
    }
    auto own = zone_.answer(question);
    if (!own) own = answer_fixed_host(fixed_hosts_, question);
    if (!own && local_hosts_ != nullptr) own = answer_local_host(*local_hosts_, question);
    if (!own) break;
    reply.limits->charge(client, own->endpoints / endpoints_per_query, world_.clock.now());
    question.name = std::move(own->continues_at);
    reply.take(std::move(*own));
    if (question.name.empty()) return rotate_addresses(message.answers, message.id);
  }
  reply.to_forward = message;
  reply.to_forward->questions.front() = std::move(question);
  if (auto cached = forwarder_.cached(*reply.to_forward)) {
    reply.complete(std::move(*cached), Source::cache);
  }
}

Task<void> DnsServer::forward(std::string client, Reply* reply) {
  reply->source = Source::forwarded;
  reply->message.rcode = Rcode::server_failure;
  if (!forwarding_.take(client)) co_return;
  reply->limits->charge(client, queries_per_forward, world_.clock.now());
  auto answer = co_await forwarder_.ask(*reply->to_forward);
  forwarding_.give_back(client);
  if (answer) reply->complete(std::move(*answer), Source::forwarded);
}

Bytes DnsServer::finish(const std::string& client, const Reply& reply, std::size_t bytes_max) {
  const Message& message = reply.message;
  const std::size_t records =
      message.answers.size() + message.authorities.size() + message.additionals.size();
  reply.limits->charge(client, records / records_per_query, world_.clock.now());
  metrics::Counter*& counter = responses_[{reply.source, message.rcode}];
  if (counter == nullptr) {
    constexpr const char* sources[] = {"cluster", "cache", "forwarded"};
    counter = &metrics_.counter("tripod_dns_responses_total",
                                "Answers of the cluster's DNS, by where they came from.",
                                {{"source", sources[std::to_underlying(reply.source)]},
                                 {"rcode", std::string(name_of(message.rcode))}});
  }
  counter->add();
  return dns::encode(message, bytes_max);
}

}  // namespace tripod::network
