#include "platform/linux/net/poll_set.h"

#include <algorithm>

#include "platform/base/check.h"

namespace tripod::linux_os {

PollSet::PollSet(Loop& loop) : descriptor_(::epoll_create1(EPOLL_CLOEXEC)) {
  CHECK(descriptor_, "epoll_create1");
  watch_ = loop.on_readable(descriptor_.get(), [this] { take_turn(); });
}

bool PollSet::add(int socket, std::uint32_t events, Member& member) {
  epoll_event event{.events = events, .data = {.ptr = &member}};
  return ::epoll_ctl(descriptor_.get(), EPOLL_CTL_ADD, socket, &event) == 0;
}

void PollSet::change(int socket, std::uint32_t events, Member& member) {
  epoll_event event{.events = events, .data = {.ptr = &member}};
  CHECK(::epoll_ctl(descriptor_.get(), EPOLL_CTL_MOD, socket, &event) == 0);
}

void PollSet::remove(int socket, const Member& member) {
  if (socket >= 0) ::epoll_ctl(descriptor_.get(), EPOLL_CTL_DEL, socket, nullptr);
  for (std::size_t i = next_; i < count_; ++i) {
    if (events_[i].data.ptr == &member) events_[i].data.ptr = nullptr;
  }
}

/// The loop comes again when there are more.
void PollSet::take_turn() {
  const int count = ::epoll_wait(descriptor_.get(), events_.data(), events_per_turn_max, 0);
  count_ = static_cast<std::size_t>(std::max(count, 0));
  for (next_ = 0; next_ < count_;) {
    const epoll_event event = events_[next_++];
    if (event.data.ptr != nullptr) static_cast<Member*>(event.data.ptr)->on_events(event.events);
  }
  count_ = 0;
}

}  // namespace tripod::linux_os
