#include "firmware/alerts/known_addresses.h"

#include <algorithm>
#include <format>

#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::alerts {
namespace {

constexpr std::size_t addresses_file_bytes_max = 16 << 10;
/// The C library waits ten seconds for a dead server, which is all that a connection may take.
constexpr Duration lookup_timeout = std::chrono::seconds(3);
/// The second name server is asked only after five seconds.
constexpr Duration refresh_timeout = std::chrono::seconds(12);
constexpr Duration lookup_interval = std::chrono::hours(1);
constexpr Duration lookup_retry_interval = std::chrono::minutes(1);

}  // namespace

class KnownAddresses::Lookup final : public os::Operation {
 public:
  Lookup(KnownAddresses& known, std::string host, Resolved done)
      : known_(known), host_(std::move(host)), done_(std::move(done)) {
    const os::World& world = known.inner_;
    request_ = world.network.resolve(
        host_, [this](Result<Addresses> answer) { finish(std::move(answer), timer_); });
    if (known.entries_[host_].addresses.empty()) return;
    timer_ = world.clock.call_at(world.clock.now() + lookup_timeout, [this] {
      finish(fail(ErrorCode::timeout, "the name server does not answer"), request_);
    });
  }

 private:
  /// The receiver may destroy this operation.
  void finish(Result<Addresses> answer, std::unique_ptr<os::Operation>& other) {
    other.reset();
    Resolved done = std::move(done_);
    done(known_.on_answer(host_, std::move(answer)));
  }

  KnownAddresses& known_;
  std::string host_;
  Resolved done_;
  std::unique_ptr<os::Operation> request_;
  std::unique_ptr<os::Operation> timer_;
};

KnownAddresses::KnownAddresses(os::World world, std::string file)
    : inner_(world), file_(std::move(file)) {
  if (!file_.empty())
    saved_ = world.storage.read_file(file_, addresses_file_bytes_max).value_or("");
  for (const std::string_view line : split(saved_, '\n')) {
    const std::vector<std::string_view> words = split(line, ' ');
    if (words.size() < 3) continue;
    entries_[std::string(words[0])] = {Addresses(words.begin() + 2, words.end()),
                                       words[1] == "local"};
  }
}

os::World KnownAddresses::world() {
  return {inner_.executor, inner_.clock,       *this,          inner_.storage, inner_.storage_lane,
          inner_.log_lane, inner_.crypto_lane, inner_.entropy, inner_.board,   inner_.log};
}

Result<KnownAddresses::Addresses> KnownAddresses::on_answer(const std::string& host,
                                                            Result<Addresses> answer) {
  Entry& entry = entries_[host];
  if (answer) {
    entry = {*answer, false, inner_.clock.now() + lookup_interval};
  } else if (answer.error() == ErrorCode::not_found && !entry.is_local) {
    // Somebody else may have those addresses now.
    entry.addresses.clear();
  }
  if (entry.addresses.empty()) return answer;
  return entry.addresses;
}

Task<KnownAddresses::Addresses> KnownAddresses::refresh(std::string host) {
  if (inner_.clock.now() < entries_[host].refresh_at) co_return entries_[host].addresses;
  entries_[host].refresh_at =
      inner_.clock.now() +
      (entries_[host].addresses.empty() ? lookup_retry_interval : lookup_interval);
  auto answer = co_await async::with_timeout(inner_.clock, refresh_timeout,
                                             async::resolve(inner_.network, host));
  co_return on_answer(host, std::move(answer)).value_or(Addresses());
}

void KnownAddresses::set_local(const std::string& host, Addresses addresses) {
  Entry& entry = entries_[host];
  if (entry.is_local || entry.addresses.empty())
    entry = {std::move(addresses), true, entry.refresh_at};
}

Task<void> KnownAddresses::save(std::vector<std::string> hosts) {
  std::erase_if(entries_,
                [&](const auto& each) { return !std::ranges::contains(hosts, each.first); });
  std::string text;
  for (const auto& [host, entry] : entries_) {
    // Name servers rotate the order.
    Addresses sorted = entry.addresses;
    std::ranges::sort(sorted);
    if (!sorted.empty() && sorted.front() != host)
      text += std::format("{} {} {}\n", host, entry.is_local ? "local" : "dns", join(sorted, " "));
  }
  if (text == saved_) co_return;
  const auto written = co_await async::run_on(
      inner_.storage_lane, [&] { return inner_.storage.replace_file(file_, text, 0600); });
  if (written) saved_ = std::move(text);
}

Result<std::unique_ptr<os::Listener>> KnownAddresses::listen(const os::Address& address,
                                                             Accept accept) {
  return inner_.network.listen(address, std::move(accept));
}

std::unique_ptr<os::Operation> KnownAddresses::connect(const os::Address& address, Connected done) {
  return inner_.network.connect(address, std::move(done));
}

std::unique_ptr<os::Operation> KnownAddresses::resolve(const std::string& host, Resolved done) {
  return std::make_unique<Lookup>(*this, host, std::move(done));
}

}  // namespace tripod::alerts
