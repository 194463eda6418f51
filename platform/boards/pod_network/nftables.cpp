#include "platform/boards/pod_network/nftables.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <libnftnl/common.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include <cerrno>

#include "platform/boards/pod_network/nft_batch.h"
#include "platform/boards/pod_network/nft_rules.h"

namespace tripod::boards {
namespace {

namespace filter = os::filter;

constexpr std::size_t datagram_bytes_max = 32 * 1024;
constexpr std::size_t request_bytes_max = 1024;  // of one that is no batch

BytesView bytes_of(const nlmsghdr* message) {
  return {reinterpret_cast<const char*>(message), message->nlmsg_len};
}

/// The errno that the message tells; 0 if it tells none.
int error_in(const nlmsghdr& message) {
  if (message.nlmsg_type != NLMSG_ERROR) return 0;
  return -static_cast<const nlmsgerr*>(mnl_nlmsg_get_payload(&message))->error;
}

/// The attributes of a message or of a nested attribute, by type.
class Attributes {
 public:
  explicit Attributes(const nlmsghdr& message) {
    mnl_attr_parse(&message, sizeof(nfgenmsg), keep, this);
  }
  /// Null: there are none.
  explicit Attributes(const nlattr* nest) {
    if (nest != nullptr) mnl_attr_parse_nested(nest, keep, this);
  }
  const nlattr* find(std::size_t type) const { return found_[type]; }
  Attributes below(std::size_t type) const { return Attributes(found_[type]); }
  BytesView bytes(std::size_t type) const {
    if (found_[type] == nullptr) return {};
    return {static_cast<const char*>(mnl_attr_get_payload(found_[type])),
            mnl_attr_get_payload_len(found_[type])};
  }
  std::uint16_t port(std::size_t type) const {
    return bytes(type).size() == 2 ? ntohs(mnl_attr_get_u16(found_[type])) : 0;
  }

 private:
  static int keep(const nlattr* attribute, void* self) {
    auto& found = static_cast<Attributes*>(self)->found_;
    if (const std::size_t type = mnl_attr_get_type(attribute); type < found.size())
      found[type] = attribute;
    return MNL_CB_OK;
  }
  std::array<const nlattr*, CTA_MAX + 1> found_{};
};

filter::Flow flow_of(const Attributes& entry, filter::Family family) {
  const bool v4 = family == filter::Family::ipv4;
  const Attributes sent = entry.below(CTA_TUPLE_ORIG);
  const Attributes reply = entry.below(CTA_TUPLE_REPLY);
  const BytesView protocol = sent.below(CTA_TUPLE_PROTO).bytes(CTA_PROTO_NUM);
  const BytesView status = entry.bytes(CTA_STATUS);
  return {.protocol = static_cast<std::uint8_t>(protocol.empty() ? 0 : protocol.front()),
          .destination = Bytes(sent.below(CTA_TUPLE_IP).bytes(v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST)),
          .port = sent.below(CTA_TUPLE_PROTO).port(CTA_PROTO_DST_PORT),
          .real_destination =
              Bytes(reply.below(CTA_TUPLE_IP).bytes(v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC)),
          .real_port = reply.below(CTA_TUPLE_PROTO).port(CTA_PROTO_SRC_PORT),
          .answered = status.size() == 4 && (status.back() & IPS_SEEN_REPLY) != 0,
          .source = Bytes(sent.below(CTA_TUPLE_IP).bytes(v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC))};
}

nlmsghdr* conntrack_message(char* buffer, std::uint16_t verb, std::uint16_t flags,
                            filter::Family family) {
  nlmsghdr* message = nftnl_nlmsg_build_hdr(buffer, 0, netfilter_family(family), flags, 0);
  message->nlmsg_type = static_cast<std::uint16_t>(NFNL_SUBSYS_CTNETLINK << 8U | verb);
  return message;
}

}  // namespace

Result<> Nftables::exchange(BytesView request, const Receiver& each) {
  if (!socket_) {
    socket_ = Descriptor(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
    if (!socket_) return os_failure("opening the kernel's packet filter (module nf_tables)");
    const int on = 1;  // errors without the message that caused them
    ::setsockopt(socket_.get(), SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof on);
  }
  // A transaction is one datagram, however large.
  const int size = static_cast<int>(std::max(request.size(), datagram_bytes_max));
  if (::setsockopt(socket_.get(), SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof size) != 0)
    ::setsockopt(socket_.get(), SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
  if (::send(socket_.get(), request.data(), request.size(), 0) < 0)
    return os_failure("asking the kernel's packet filter");
  std::vector<nlmsghdr> datagram(datagram_bytes_max / sizeof(nlmsghdr));
  Result<> outcome;
  while (true) {
    const ssize_t received =
        ::recv(socket_.get(), datagram.data(), datagram_bytes_max, MSG_DONTWAIT);
    if (received < 0 && errno == EAGAIN) return outcome;
    if (received < 0 && errno != EINTR) outcome = os_failure("hearing the kernel's packet filter");
    // ENOBUFS: some answers were dropped, the others are still to be read.
    if (received < 0 && errno != EINTR && errno != ENOBUFS) return outcome;
    int left = static_cast<int>(received);
    for (const nlmsghdr* message = datagram.data(); mnl_nlmsg_ok(message, left);
         message = mnl_nlmsg_next(message, &left))
      each(*message);
  }
}

Result<> Nftables::apply(std::span<const filter::Change> changes) {
  const NftBatch batch(table_, changes, is_fallback_);
  std::optional<Error> refusal;
  const Result<> sent = exchange(batch.bytes(), [&](const nlmsghdr& answer) {
    if (const int error = error_in(answer); error != 0 && !refusal) {
      refusal = os_error(error, std::format("nftables refuses `{}` of table {}",
                                            batch.subject_of(answer.nlmsg_seq), table_));
    }
  });
  if (refusal) return std::unexpected(*refusal);
  return sent;
}

bool Nftables::is_in_place(filter::Family family) {
  alignas(nlmsghdr) char buffer[request_bytes_max];
  nlmsghdr* request =
      nftnl_nlmsg_build_hdr(buffer, NFT_MSG_GETRULE, netfilter_family(family), NLM_F_DUMP, 0);
  mnl_attr_put_strz(request, NFTA_RULE_TABLE, table_.c_str());
  mnl_attr_put_strz(request, NFTA_RULE_CHAIN, witness_chain);
  bool found = false;
  std::ignore = exchange(bytes_of(request), [&](const nlmsghdr& answer) {
    found = found || answer.nlmsg_type >= NLMSG_MIN_TYPE;
  });
  return found;
}

Result<std::size_t> Nftables::forget_flows(filter::Family family,
                                           const std::function<bool(const filter::Flow&)>& which) {
  alignas(nlmsghdr) char buffer[request_bytes_max];
  std::vector<Bytes> removals;
  int error = 0;
  const Bytes list(bytes_of(conntrack_message(buffer, IPCTNL_MSG_CT_GET, NLM_F_DUMP, family)));
  TRY(exchange(list, [&](const nlmsghdr& answer) {
    if (answer.nlmsg_type == NLMSG_ERROR) error = error_in(answer);
    if (answer.nlmsg_type < NLMSG_MIN_TYPE) return;
    const Attributes entry(answer);
    // A removal that names no connection would remove all.
    if (entry.find(CTA_TUPLE_ORIG) == nullptr || !which(flow_of(entry, family))) return;
    nlmsghdr* removal = conntrack_message(buffer, IPCTNL_MSG_CT_DELETE, 0, family);
    for (const std::size_t type : {std::size_t{CTA_TUPLE_ORIG}, std::size_t{CTA_ZONE}}) {
      const BytesView value = entry.bytes(type);
      if (!value.empty())
        mnl_attr_put(removal, entry.find(type)->nla_type, value.size(), value.data());
    }
    removals.emplace_back(bytes_of(removal));
  }));
  if (error != 0)
    return std::unexpected(os_error(error, "listing connections (module nf_conntrack_netlink)"));
  // One that has ended meanwhile is no failure.
  for (const Bytes& removal : removals) TRY(exchange(removal, [](const nlmsghdr&) {}));
  return removals.size();
}

}  // namespace tripod::boards
