#pragma once
// Sockets that the kernel watches together and libuv as one. A socket costs two system calls here,
// where libuv has more for each connection. Loop thread only.

#include <sys/epoll.h>

#include <array>
#include <memory>

#include "platform/linux/descriptor.h"
#include "platform/linux/loop.h"

namespace tripod::linux_os {

class PollSet {
 public:
  /// Owns a socket of the set; tells the set before it dies.
  class Member {
   public:
    virtual ~Member() = default;
    /// What epoll says of the socket. May destroy any member, this one too.
    virtual void on_events(std::uint32_t events) = 0;
  };

  explicit PollSet(Loop& loop);

  /// `events`: EPOLLIN, ... With EPOLLET they are told once, when they come. False when the kernel
  /// has no memory for it.
  [[nodiscard]] bool add(int socket, std::uint32_t events, Member& member);
  /// Tells again what is true by now.
  void change(int socket, std::uint32_t events, Member& member);
  /// Before the socket is closed. Closing does not take it out while a child process has a copy.
  void remove(int socket, const Member& member);

 private:
  static constexpr std::size_t events_per_turn_max = 64;

  void take_turn();

  Descriptor descriptor_;
  std::array<epoll_event, events_per_turn_max> events_{};
  std::size_t next_ = 0;   // of those told in this turn
  std::size_t count_ = 0;  //
  std::unique_ptr<os::Operation> watch_;
};

}  // namespace tripod::linux_os
