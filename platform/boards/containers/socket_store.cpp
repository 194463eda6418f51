#include "platform/boards/containers/socket_store.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <algorithm>
#include <format>

#include "platform/boards/containers/descriptor_passing.h"
#include "platform/linux/net/tcp_network.h"
#include "platform/linux/net/tcp_stream.h"
#include "platform/linux/net/udp.h"

namespace tripod::boards {
namespace {

constexpr Duration socket_retention = std::chrono::seconds(30);
constexpr Duration store_retry_interval = std::chrono::seconds(1);
constexpr timeval store_timeout{.tv_sec = 0, .tv_usec = 250'000};  // the loop waits meanwhile

Result<Descriptor> connect_to_store(const std::string& folder) {
  return open_unix_socket(folder + "/sockets", SOCK_SEQPACKET, ::connect);
}

/// Keeps a socket in the store, also in that of a later shim, for as long as it lives.
class StoredSocket {
 public:
  /// `type` is SOCK_DGRAM or SOCK_STREAM.
  static Result<std::unique_ptr<StoredSocket>> open(linux_os::Loop& loop, const std::string& folder,
                                                    const os::Address& address, int type) {
    auto stored = std::make_unique<StoredSocket>(
        loop, folder,
        std::format("{} {}", type == SOCK_DGRAM ? "UDP" : "TCP", address.to_string()));
    stored->socket_ = stored->fetch();
    if (!stored->socket_) stored->socket_ = TRY(bind(address, type, stored->name_));
    stored->deposit();
    return stored;
  }
  StoredSocket(linux_os::Loop& loop, std::string folder, std::string name)
      : loop_(loop), folder_(std::move(folder)), name_(std::move(name)) {}

  Result<linux_os::Descriptor> duplicate() const {
    linux_os::Descriptor copy(::fcntl(socket_.get(), F_DUPFD_CLOEXEC, 3));
    if (!copy) return os_failure("listening on " + name_);
    return copy;
  }

 private:
  static Result<Descriptor> bind(const os::Address& address, int type, const std::string& name) {
    const sockaddr_storage target = TRY(linux_os::to_sockaddr(address));
    Descriptor socket(::socket(target.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int on = 1;
    if (type == SOCK_STREAM) ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (!socket ||
        ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&target), sizeof target) != 0)
      return os_failure("listening on " + name);
    return socket;
  }

  /// Empty if the store has none, or does not answer in time.
  Descriptor fetch() const {
    const Result<Descriptor> store = connect_to_store(folder_);
    if (!store || !send_descriptor(*store, name_, {})) return {};
    ::fcntl(store->get(), F_SETFL, 0);
    ::setsockopt(store->get(), SOL_SOCKET, SO_RCVTIMEO, &store_timeout, sizeof store_timeout);
    return receive_descriptor(*store).file;
  }

  void deposit() {
    Result<Descriptor> store = connect_to_store(folder_);
    if (!store || !send_descriptor(*store, name_, socket_)) return deposit_later();
    next_.reset();
    store_ = std::move(*store);
    // The store sends nothing, so this is its end.
    next_ = loop_.on_readable(store_.get(), [this] { deposit_later(); });
  }
  void deposit_later() {
    next_ = loop_.call_at(loop_.now() + store_retry_interval, [this] { deposit(); });
  }

  linux_os::Loop& loop_;
  std::string folder_;
  std::string name_;
  Descriptor socket_;
  Descriptor store_;
  std::unique_ptr<os::Operation> next_;
};

struct StoredUdpSocket final : os::DatagramSocket {
  void send(const os::Address& to, BytesView data) override { socket->send(to, data); }
  os::Address address() const override { return socket->address(); }

  std::unique_ptr<StoredSocket> stored;
  std::unique_ptr<os::DatagramSocket> socket;
};

struct StoredTcpListener final : os::Listener {
  os::Address address() const override { return listener->address(); }

  std::unique_ptr<StoredSocket> stored;
  std::unique_ptr<os::Listener> listener;
};

}  // namespace

Result<std::unique_ptr<SocketStore>> SocketStore::open(linux_os::Loop& loop,
                                                       const std::string& folder) {
  Descriptor listener = TRY(listen_for_descriptors(folder + "/sockets", SOCK_SEQPACKET));
  return std::unique_ptr<SocketStore>(new SocketStore(loop, std::move(listener)));
}

SocketStore::SocketStore(linux_os::Loop& loop, Descriptor listener)
    : loop_(loop),
      listener_(std::move(listener)),
      watch_(loop.on_readable(listener_.get(), [this] { accept(); })) {}

void SocketStore::drop_unused() {
  std::erase_if(entries_, [](const auto& entry) { return entry.second.expiry != nullptr; });
}

void SocketStore::accept() {
  Descriptor connection(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  if (!connection) return;
  Client& client = clients_.emplace_back(std::move(connection));
  client.watch = loop_.on_readable(client.connection.get(), [this, &client] { receive(client); });
}

void SocketStore::receive(Client& client) {
  NamedDescriptor message = receive_descriptor(client.connection);
  if (message.name.empty()) {
    client.watch = loop_.call_at(loop_.now(), [this, &client] { remove(client); });
  } else if (message.file) {
    client.name = message.name;
    entries_[message.name] = {std::move(message.file), nullptr};
  } else if (const auto found = entries_.find(message.name); found != entries_.end()) {
    send_descriptor(client.connection, message.name, found->second.socket);
  } else {
    send_descriptor(client.connection, message.name, {});
  }
}

void SocketStore::remove(const Client& client) {
  const std::string name = client.name;
  clients_.remove_if([&](const Client& other) { return &other == &client; });
  const auto entry = entries_.find(name);
  if (entry == entries_.end() || std::ranges::contains(clients_, name, &Client::name)) return;
  entry->second.expiry =
      loop_.call_at(loop_.now() + socket_retention, [this, name] { entries_.erase(name); });
}

Result<std::unique_ptr<os::DatagramSocket>> StoredListeners::listen_udp(
    const os::Address& address, os::Datagrams::Received received) {
  auto udp = std::make_unique<StoredUdpSocket>();
  udp->stored = TRY(StoredSocket::open(loop_, folder_, address, SOCK_DGRAM));
  udp->socket = linux_os::Udp(loop_).adopt(TRY(udp->stored->duplicate()), std::move(received));
  return udp;
}

Result<std::unique_ptr<os::Listener>> StoredListeners::listen_tcp(const os::Address& address,
                                                                  os::Network::Accept accept) {
  auto tcp = std::make_unique<StoredTcpListener>();
  tcp->stored = TRY(StoredSocket::open(loop_, folder_, address, SOCK_STREAM));
  linux_os::Descriptor socket = TRY(tcp->stored->duplicate());
  tcp->listener = TRY(linux_os::TcpNetwork(loop_).adopt(std::move(socket), std::move(accept)));
  return tcp;
}

}  // namespace tripod::boards
