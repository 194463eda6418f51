#include "tests/unit/firmware/network/real_kernel.h"

#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <bit>

#include "platform/base/check.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/boards/net/route/route_socket.h"

namespace tripod::test {
namespace {

using os::filter::port_bytes;

constexpr std::uint8_t tcp = 6, udp = 17;
constexpr std::uint16_t first_source_port = 20'000, source_ports = 40'000;

unsigned octet(BytesView bytes, std::size_t at) {
  return at < bytes.size() ? static_cast<unsigned char>(bytes[at]) : 0;
}

/// RFC 1071.
Bytes checksum(BytesView bytes) {
  unsigned sum = 0;
  for (std::size_t i = 0; i < bytes.size(); i += 2)
    sum += octet(bytes, i) * 256 + octet(bytes, i + 1);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16U);
  return port_bytes(static_cast<std::uint16_t>(~sum));
}

/// Without a checksum of TCP, UDP or SCTP: conntrack is told not to look at it.
Bytes encode(const sim::Packet& packet, std::uint16_t source_port) {
  Bytes segment = port_bytes(source_port) + port_bytes(packet.port);
  segment.resize(20, '\0');
  if (packet.protocol == udp) segment[5] = 20;                         // its length
  if (packet.protocol == tcp) segment.replace(12, 3, "\x50\x02\x10");  // SYN
  const char protocol = static_cast<char>(packet.protocol);
  if (packet.source.size() == 16)
    return Bytes{0x60, 0, 0, 0, 0, 20, protocol, 64} + packet.source + packet.destination + segment;
  Bytes header =
      Bytes{0x45, 0, 0, 40, 0, 0, 0, 0, 64, protocol, 0, 0} + packet.source + packet.destination;
  header.replace(10, 2, checksum(header));
  return header + segment;
}

/// With a queue, a packet is left to whichever core is just sending one of the kernel's own.
Result<> remove_queue(boards::RouteSocket& kernel, int link) {
  struct Request {
    nlmsghdr header;
    tcmsg body;
    rtattr kind;
    std::array<char, 8> name;
  };
  const Request request{
      .header = {.nlmsg_len = sizeof(Request),
                 .nlmsg_type = RTM_NEWQDISC,
                 .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE,
                 .nlmsg_seq = kernel.next()},
      .body = {.tcm_ifindex = link, .tcm_parent = TC_H_ROOT},
      .kind = {.rta_len = sizeof(rtattr) + sizeof(Request::name), .rta_type = TCA_KIND},
      .name = {"noqueue"}};
  const auto bytes = std::bit_cast<std::array<char, sizeof(Request)>>(request);
  return kernel.ask(Bytes(bytes.begin(), bytes.end()), "removing the queue of tun0");
}

Result<boards::Descriptor> open_tun() {
  boards::Descriptor tun = TRY(boards::open_file("/dev/net/tun", O_RDWR | O_NONBLOCK));
  ifreq request{};
  std::string_view("tun0").copy(request.ifr_name, IFNAMSIZ);
  request.ifr_flags = IFF_TUN | IFF_NO_PI;
  if (::ioctl(tun.get(), TUNSETIFF, &request) != 0) return boards::os_failure("making tun0");
  const auto kernel = TRY(boards::RouteSocket::open());
  const int link = TRY(boards::link_index("tun0"));
  TRY(kernel->set_up(link));
  TRY(remove_queue(*kernel, link));
  for (const bool v6 : {false, true}) {
    TRY(kernel->ask(
        boards::add_route_message(kernel->next(), {.destination = {{.v6 = v6}, 0}, .link = link}),
        "adding a route"));
  }
  for (const char* setting : {"ipv4/ip_forward", "ipv6/conf/all/forwarding"})
    TRY(boards::write_text(std::format("/proc/sys/net/{}", setting), "1"));
  for (const char* setting :
       {"ipv4/conf/all/rp_filter", "ipv4/conf/tun0/rp_filter", "netfilter/nf_conntrack_checksum"})
    TRY(boards::write_text(std::format("/proc/sys/net/{}", setting), "0"));
  // Nobody answers here, and the table of connections would fill up.
  for (const char* timeout : {"tcp_timeout_syn_sent", "udp_timeout"})
    TRY(boards::write_text(std::format("/proc/sys/net/netfilter/nf_conntrack_{}", timeout), "2"));
  return tun;
}

}  // namespace

Result<std::unique_ptr<RealKernel>> RealKernel::open() {
  boards::Descriptor before = TRY(boards::open_file("/proc/thread-self/ns/net", O_RDONLY));
  if (::unshare(CLONE_NEWNET) != 0) return boards::os_failure("making a network namespace");
  std::unique_ptr<RealKernel> kernel(new RealKernel);
  kernel->before_ = std::move(before);
  const os::filter::Change empty{.anew = true};
  TRY(kernel->filter.apply({&empty, 1}));
  kernel->tun_ = TRY(open_tun());
  return kernel;
}

RealKernel::~RealKernel() {
  CHECK(::setns(before_.get(), CLONE_NEWNET) == 0);
}

/// The kernel forwards within the write, so what it lets through can be read at once.
sim::Fate RealKernel::send(const sim::Packet& packet) {
  // Ports come again. A packet must not be taken for one of an old connection.
  if (sent_ == 0)
    for (const auto family : {os::filter::Family::ipv4, os::filter::Family::ipv6})
      CHECK(filter.forget_flows(family, [](const os::filter::Flow&) { return true; }).has_value());
  const auto source_port = static_cast<std::uint16_t>(first_source_port + sent_);
  sent_ = static_cast<std::uint16_t>((sent_ + 1) % source_ports);
  const Bytes sent = encode(packet, source_port);
  CHECK(::write(tun_.get(), sent.data(), sent.size()) > 0);
  const std::size_t size = packet.source.size();
  const std::size_t header = size == 4 ? 20 : 40;
  sim::Fate fate{.end = sim::Fate::End::dropped};
  std::array<char, 2048> buffer{};
  for (ssize_t read = 0; (read = ::read(tun_.get(), buffer.data(), buffer.size())) > 0;) {
    const BytesView out(buffer.data(), static_cast<std::size_t>(read));
    // Others are the kernel's own: ICMP, and resets.
    if (out.size() != sent.size() || out.substr(header - 2 * size, size) != packet.source) continue;
    fate = {
        .destination = Bytes(out.substr(header - size, size)),
        .port = static_cast<std::uint16_t>(octet(out, header + 2) * 256 + octet(out, header + 3))};
  }
  return fate;
}

}  // namespace tripod::test
