#include "platform/linux/net/relay.h"

#include <fcntl.h>
#include <sys/socket.h>

#include "platform/linux/net/passage.h"
#include "platform/linux/net/socket_options.h"
#include "platform/linux/net/tcp_stream.h"

namespace tripod::linux_os {
namespace {

constexpr int backlog = 512;
constexpr int accepted_per_turn_max = 16;

/// Something to close when no descriptor is left, so that a client can be accepted and turned away:
/// it would be told of again and again.
Descriptor take_reserve() {
  return Descriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC));
}

class Listener final : public os::Listener, PollSet::Member {
 public:
  Listener(PassageMeans means, Descriptor socket, Relay::Accept accept)
      : means_(means), socket_(std::move(socket)), accept_(std::move(accept)) {}
  ~Listener() override { means_.sockets.remove(socket_.get(), *this); }

  Result<> listen(const sockaddr_storage& address) {
    const int socket = socket_.get();
    const int on = 1;
    ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    prepare_connection(socket);
    outlive_address(socket, address.ss_family);
    sockaddr_storage bound{};
    socklen_t size = sizeof(bound);
    if (::bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
        ::listen(socket, backlog) != 0 ||
        ::getsockname(socket, reinterpret_cast<sockaddr*>(&bound), &size) != 0 ||
        !means_.sockets.add(socket, EPOLLIN, *this)) {
      return std::unexpected(uv_error(-errno, "listening on " + to_address(address).to_string()));
    }
    address_ = to_address(bound);
    return {};
  }

  os::Address address() const override { return address_; }

 private:
  void on_events(std::uint32_t) override {
    for (int i = 0; i < accepted_per_turn_max; ++i) {
      sockaddr_storage from{};
      Descriptor client = accept_one(&from);
      if (client) {
        accept_(std::make_unique<Passage>(means_, std::move(client), to_address(from)));
      } else if (errno == EMFILE || errno == ENFILE) {
        reserve_.reset();
        accept_one(&from);
        reserve_ = take_reserve();
      } else if (errno != ECONNABORTED) {
        return;
      }
    }
  }

  Descriptor accept_one(sockaddr_storage* from) {
    socklen_t size = sizeof(*from);
    return Descriptor(::accept4(socket_.get(), reinterpret_cast<sockaddr*>(from), &size,
                                SOCK_NONBLOCK | SOCK_CLOEXEC));
  }

  PassageMeans means_;
  Descriptor socket_;
  Descriptor reserve_ = take_reserve();
  Relay::Accept accept_;
  os::Address address_;
};

}  // namespace

Result<std::unique_ptr<os::Listener>> Relay::listen(const os::Address& address, Accept accept) {
  const sockaddr_storage target = TRY(to_sockaddr(address));
  if (!sockets_) sockets_ = std::make_unique<PollSet>(loop_);
  auto listener = std::make_unique<Listener>(
      PassageMeans{loop_, *sockets_, pipes_},
      Descriptor(::socket(target.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)),
      std::move(accept));
  TRY(listener->listen(target));
  return listener;
}

}  // namespace tripod::linux_os
