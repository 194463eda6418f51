#pragma once
// The container shim keeps listening sockets open while the server restarts, as systemd's file
// descriptor store does.
//
// The store listens at FOLDER/sockets. A server has one connection for each socket, and sends the
// socket's name. If the message carries a descriptor, the store keeps that. Otherwise it answers,
// with the descriptor that it has of that name, if any. It closes a socket 30 s after the last such
// connection has ended, so that an address which is no longer wanted becomes free.
//
// Loop thread only.

#include <list>
#include <map>

#include "platform/boards/system/files.h"
#include "platform/linux/loop.h"
#include "platform/os/durable_listeners.h"

namespace tripod::boards {

/// The shim's side.
class SocketStore {
 public:
  static Result<std::unique_ptr<SocketStore>> open(linux_os::Loop& loop, const std::string& folder);
  /// Closes those at once that no server has.
  void drop_unused();

 private:
  struct Client {
    Descriptor connection;
    std::string name = {};
    std::unique_ptr<os::Operation> watch = {};
  };
  struct Entry {
    Descriptor socket;
    std::unique_ptr<os::Operation> expiry;
  };

  SocketStore(linux_os::Loop& loop, Descriptor listener);
  void accept();
  void receive(Client& client);
  void remove(const Client& client);

  linux_os::Loop& loop_;
  Descriptor listener_;
  std::unique_ptr<os::Operation> watch_;
  std::list<Client> clients_;
  std::map<std::string, Entry> entries_;
};

/// The server's side. Its listeners also work without a store, which they look for now and then.
class StoredListeners final : public os::DurableListeners {
 public:
  StoredListeners(linux_os::Loop& loop, std::string folder)
      : loop_(loop), folder_(std::move(folder)) {}

  Result<std::unique_ptr<os::DatagramSocket>> listen_udp(const os::Address& address,
                                                         os::Datagrams::Received received) override;
  Result<std::unique_ptr<os::Listener>> listen_tcp(const os::Address& address,
                                                   os::Network::Accept accept) override;

 private:
  linux_os::Loop& loop_;
  std::string folder_;
};

}  // namespace tripod::boards
