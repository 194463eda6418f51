#include "platform/linux/net/passage.h"

#include <fcntl.h>
#include <sys/socket.h>

#include "platform/linux/net/socket_options.h"
#include "platform/linux/net/tcp_stream.h"

namespace tripod::linux_os {
namespace {

// Who sends that much at a time sends more: from then on through a pipe.
constexpr std::size_t copy_bytes_max = 16 * 1024;
// Then the others have their turn.
constexpr std::size_t turn_bytes_max = 512 * 1024;

}  // namespace

Passage::Passage(PassageMeans means, Descriptor client, os::Address from)
    : means_(means), from_(std::move(from)), moved_at_(means.loop.now()) {
  client_.socket = std::move(client);
}

os::Address Passage::place() const {
  sockaddr_storage storage{};
  socklen_t size = sizeof(storage);
  ::getsockname(client_.socket.get(), reinterpret_cast<sockaddr*>(&storage), &size);
  return to_address(storage);
}

os::Traffic Passage::traffic() const {
  return {.moved_at = moved_at_,
          .spoke = spoke_,
          .answered = answered_,
          .half_open = client_.ended || backend_.ended,
          .held_bytes = client_.held() + backend_.held()};
}

void Passage::reach(const os::Address& backend, os::TrafficCounters counters,
                    os::PassageObserver& observer) {
  observer_ = &observer;
  client_.count = &counters.received;
  backend_.count = &counters.sent;
  to_ = backend;
  connecting_ = true;
  if (auto begun = begin_to_connect(backend); !begun) {
    soon_ = means_.loop.call_at(means_.loop.now(),
                                [this, why = std::move(begun.error())] { miss(why); });
  }
}

Result<> Passage::begin_to_connect(const os::Address& backend) {
  const sockaddr_storage target = TRY(to_sockaddr(backend));
  means_.sockets.remove(backend_.socket.get(), backend_);  // of the attempt before
  backend_.socket =
      Descriptor(::socket(target.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int socket = backend_.socket.get();
  if (socket >= 0) prepare_connection(socket);
  if (socket < 0 ||
      (::connect(socket, reinterpret_cast<const sockaddr*>(&target), sizeof(target)) != 0 &&
       errno != EINPROGRESS)) {
    return std::unexpected(uv_error(-errno, "connecting to " + backend.to_string()));
  }
  backend_.watched = false;
  backend_.tells_room = true;
  if (watch(backend_)) return {};
  return fail(ErrorCode::io, "connecting to " + backend.to_string() + ": no room to watch it");
}

/// May destroy this.
void Passage::miss(Error why) {
  means_.sockets.remove(backend_.socket.get(), backend_);
  backend_.socket.reset();
  observer_->on_missed(std::move(why));
}

/// May destroy this.
void Passage::connected(std::uint32_t events) {
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
    int error = ECONNRESET;
    socklen_t size = sizeof(error);
    ::getsockopt(backend_.socket.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    return miss(uv_error(-error, "connecting to " + to_.to_string()));
  }
  if ((events & EPOLLOUT) == 0) return;
  connecting_ = false;
  observer_->on_reached();
  moved_at_ = means_.loop.now();
  // The client has spoken most likely, and is watched from now on.
  client_.readable = true;
  backend_.readable = (events & (EPOLLIN | EPOLLRDHUP)) != 0;
  backend_.closing = (events & EPOLLRDHUP) != 0;
  go_on(carry(client_) && (client_.watched || watch(client_)) && carry(backend_));
}

/// May destroy this.
void Passage::take_events(Side& side, std::uint32_t events) {
  if (over_) return;
  if (connecting_) return connected(events);
  const bool broken = (events & EPOLLERR) != 0;
  if ((events & ~std::uint32_t{EPOLLOUT}) != 0) side.readable = true;
  if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) side.closing = true;
  go_on(!(broken && side.ended) && carry(side) && carry(other(side)));
}

/// Also to be told again of what is there already. False: the kernel has no memory for it.
bool Passage::watch(Side& side) {
  std::uint32_t events = EPOLLIN | EPOLLRDHUP | EPOLLET;
  if (side.tells_room) events |= EPOLLOUT;
  if (!std::exchange(side.watched, true)) {
    return means_.sockets.add(side.socket.get(), events, side);
  }
  means_.sockets.change(side.socket.get(), events, side);
  return true;
}

/// Passes on what comes from this side, as far as the other one takes it. False: one of them broke.
bool Passage::carry(Side& from) {
  std::size_t moved = 0;
  bool good = true;
  while (good) {
    if (const std::size_t held = from.held(); held > 0) {
      good = pass_on(from);
      if (from.held() == held) return good;
      continue;
    }
    if (!from.readable || from.ended) break;
    if (moved >= turn_bytes_max) return watch(from);
    const ssize_t size = take(from);
    if (size < 0 && errno == EAGAIN) {
      from.readable = false;
      from.busy = from.busy && moved >= copy_bytes_max;
    } else if (size < 0) {
      good = false;
    } else if (size == 0) {
      from.ended = true;
    }
    if (size >= 0) moved_at_ = means_.loop.now();
    if (size > 0) {
      moved += static_cast<std::size_t>(size);
      from.count->add(static_cast<double>(size));
      answered_ = &from == &backend_;
      spoke_ = spoke_ || !answered_;
    }
  }
  if (from.pipe && from.piped == 0) means_.pipes.give_back(*std::exchange(from.pipe, {}));
  return good;
}

/// To the other side, what is held. False: that one broke.
bool Passage::pass_on(Side& from) {
  Side& to = other(from);
  const ssize_t size =
      from.piped > 0
          ? ::splice(from.pipe->out.get(), nullptr, to.socket.get(), nullptr, from.piped,
                     SPLICE_F_MOVE | SPLICE_F_NONBLOCK)
          : ::send(to.socket.get(), from.copied.data(), from.copied.size(), MSG_NOSIGNAL);
  if (size < 0 && errno != EAGAIN) return false;
  if (size > 0) {
    moved_at_ = means_.loop.now();
    if (from.piped > 0) {
      from.piped -= static_cast<std::size_t>(size);
    } else {
      from.copied.erase(0, static_cast<std::size_t>(size));
    }
  } else if (!std::exchange(to.tells_room, true)) {
    return watch(to);
  }
  return true;
}

/// As read(2).
ssize_t Passage::take(Side& from) {
  if (from.busy && !from.pipe) from.pipe = means_.pipes.take();
  if (!from.busy || !from.pipe) return take_copy(from);
  const ssize_t size = ::splice(from.socket.get(), nullptr, from.pipe->in.get(), nullptr,
                                held_bytes_max, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
  if (size > 0) from.piped = static_cast<std::size_t>(size);
  return size;
}

/// What the other side does not take at once is held.
ssize_t Passage::take_copy(Side& from) {
  char* const buffer = means_.loop.read_buffer().base;
  const ssize_t size = ::recv(from.socket.get(), buffer, copy_bytes_max, 0);
  if (size <= 0) return size;
  const auto taken = static_cast<std::size_t>(size);
  from.busy = taken == copy_bytes_max;
  // Fewer bytes than asked for: no more are there.
  if (taken < copy_bytes_max && !from.closing) from.readable = false;
  const ssize_t sent = ::send(other(from).socket.get(), buffer, taken, MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN) return -1;
  const std::size_t passed = sent > 0 ? static_cast<std::size_t>(sent) : 0;
  from.copied.assign(buffer + passed, taken - passed);
  return size;
}

/// True when nothing is left to be done.
bool Passage::pass_ends() {
  const bool all = client_.held() + backend_.held() == 0;
  if (client_.ended && backend_.ended && all) return true;
  for (Side* from : {&client_, &backend_}) {
    Side& to = other(*from);
    if (!from->ended || from->held() > 0 || std::exchange(to.told, true)) continue;
    ::shutdown(to.socket.get(), SHUT_WR);
  }
  return false;
}

/// May destroy this.
void Passage::go_on(bool good) {
  if (good && !pass_ends()) return;
  over_ = true;
  observer_->on_ended();
}

}  // namespace tripod::linux_os
