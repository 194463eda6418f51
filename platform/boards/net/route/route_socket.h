#pragma once
// The kernel's network tables, asked through one rtnetlink socket: requests wait for the kernel's
// answer, link changes arrive as events. One thread at a time.

#include <functional>
#include <map>
#include <memory>

#include "platform/base/result.h"
#include "platform/boards/net/route/route_message.h"
#include "platform/boards/system/files.h"
#include "platform/linux/loop.h"

namespace tripod::boards {

class RouteSocket {
 public:
  using LinkChanged = std::function<void(const LinkEvent&)>;

  /// For requests; events begin once listen() was called.
  static Result<std::unique_ptr<RouteSocket>> open();

  Result<> set_up(int link);
  /// As add_address_message() of route_message.h.
  Result<> add_address(int link, const IpPrefix& address,
                       std::optional<std::chrono::seconds> lifetime = {});
  Result<> remove_address(int link, const IpPrefix& address);
  Result<> set_default_route(int link, const Ip& gateway);

  /// Any request of route_message.h, made with the sequence number that next() gave last.
  Result<> ask(const Bytes& message, std::string_view doing);
  std::uint32_t next() { return ++sequence_; }
  Result<std::vector<Route>> routes();

  /// Calls back for each link there is, now and whenever one changes.
  Result<> listen(linux_os::Loop& loop, LinkChanged changed);

 private:
  explicit RouteSocket(Descriptor requests) : requests_(std::move(requests)) {}
  Result<> request(const Bytes& message, std::uint32_t sequence, std::string_view doing,
                   std::vector<Route>* routes = nullptr);
  void read_events();

  Descriptor requests_;
  Descriptor events_;
  std::uint32_t sequence_ = 0;
  LinkChanged changed_;
  std::unique_ptr<os::Operation> watch_;
};

}  // namespace tripod::boards
