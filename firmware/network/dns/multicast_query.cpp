#include "firmware/network/dns/multicast_query.h"

#include "platform/base/text.h"

namespace tripod::network {
namespace {

constexpr const char* multicast_dns_group = "224.0.0.251";
constexpr std::uint16_t multicast_dns_port = 5353;
constexpr std::uint32_t device_ttl_s = 10;  // section 6.7

bool is_link_local_ipv6(const dns::Record& record) {
  return record.type == dns::Type::aaaa && record.data[0] == '\xfe' &&
         (static_cast<unsigned char>(record.data[1]) & 0xc0U) == 0x80U;
}

}  // namespace

bool MulticastQuery::applies_to(const dns::Question& question) {
  const std::vector<std::string_view> labels = dns::labels_of(question.name);
  return (question.type == dns::Type::a || question.type == dns::Type::aaaa) &&
         labels.size() == 2 && lower(labels[1]) == "local";
}

MulticastQuery::MulticastQuery(os::Datagrams& datagrams, const std::string& own_ip,
                               dns::Question question, std::uint16_t id)
    : question_(std::move(question)), id_(id) {
  auto socket = datagrams.listen(
      {own_ip, 0}, [this](const os::Address& from, BytesView bytes) { on_datagram(from, bytes); });
  if (socket) socket_ = std::move(*socket);
  send();
}

/// Small devices ignore a query for AAAA. Their address of type A proves that the name exists, and
/// some resolvers drop that address if the other type is answered with NXDOMAIN.
void MulticastQuery::send() {
  if (!socket_) return;
  const dns::Message query{.id = id_, .questions = {{.name = question_.name}}};
  socket_->send({multicast_dns_group, multicast_dns_port}, dns::encode(query));
}

void MulticastQuery::on_datagram(const os::Address& from, BytesView bytes) {
  const auto message = dns::decode(bytes);
  if (answer_ || from.port != multicast_dns_port || !message || !message->response) return;
  if (message->id != id_ && message->id != 0) return;
  dns::Message answer{.response = true, .questions = {question_}};
  bool has_address = false;
  for (const auto* records : {&message->answers, &message->additionals}) {
    for (const dns::Record& record : *records) {
      const bool is_address = (record.type == dns::Type::a && record.data.size() == 4) ||
                              (record.type == dns::Type::aaaa && record.data.size() == 16);
      if (!is_address || record.ttl_s == 0 || lower(record.name) != lower(question_.name)) continue;
      has_address = true;
      if (record.type == question_.type && !is_link_local_ipv6(record))
        answer.answers.push_back({.name = question_.name,
                                  .type = record.type,
                                  .ttl_s = std::min(record.ttl_s, device_ttl_s),
                                  .data = record.data});
    }
  }
  if (!has_address) return;
  if (answer.answers.empty())
    answer.authorities.push_back(
        {.name = "local",
         .type = dns::Type::soa,
         .ttl_s = device_ttl_s,
         .data = dns::soa_data("local", "nobody.invalid", 1, device_ttl_s)});
  answer_ = std::move(answer);
  answered_.notify();
}

Task<std::optional<dns::Message>> MulticastQuery::answer(os::Clock* clock, MonotonicTime deadline) {
  if (!socket_ || clock->now() >= deadline) co_return answer_;
  const Duration half = (deadline - clock->now()) / 2;
  if (!answer_) std::ignore = co_await async::with_timeout(*clock, half, answered_.wait());
  if (answer_) co_return answer_;
  send();
  std::ignore = co_await async::with_timeout(*clock, half, answered_.wait());
  co_return answer_;
}

}  // namespace tripod::network
