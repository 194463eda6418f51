// DNS messages from pods and from name servers: what can be read is written and read again as the
// same, and what is cut to the size of a datagram is still a message.

#include "firmware/network/dns/local_zone.h"
#include "platform/base/check.h"
#include "platform/dns/message.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod;
  const auto message = dns::decode(BytesView(reinterpret_cast<const char*>(data), size));
  if (!message || message->questions.size() > 1) return 0;
  const auto again = dns::decode(dns::encode(*message));
  CHECK(again.has_value());
  // Names in the data of records are not compressed again, so the largest may no longer fit.
  CHECK(*again == *message || size > 512);
  const Bytes cut = dns::encode(*message, dns::plain_udp_bytes_max);
  CHECK(cut.size() <= dns::plain_udp_bytes_max);
  const auto rest = dns::decode(cut);
  CHECK(rest && rest->edns == message->edns);
  CHECK(rest->truncated || rest->answers == message->answers);
  const kube::LocalHostTable table{.hosts = {{.host = "*.a.home.arpa", .addresses = {"10.0.0.1"}}}};
  for (dns::Question question : message->questions) {
    CHECK(network::answer_home_arpa(table, question).answers.size() <= 2);
    question.name += ".a.home.arpa";
    if (dns::is_valid_name(question.name))
      CHECK(network::answer_home_arpa(table, question).rcode != dns::Rcode::refused);
  }
  return 0;
}
