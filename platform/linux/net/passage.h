#pragma once
// os::Passage on Linux. Small pieces are copied, which costs less than a pipe; of a side that sends
// much, the kernel moves the pages from socket to socket (splice).

#include "platform/linux/net/pipes.h"
#include "platform/linux/net/poll_set.h"
#include "platform/os/relay.h"

namespace tripod::linux_os {

/// What all passages of a relay share; outlives them.
struct PassageMeans {
  Loop& loop;
  PollSet& sockets;
  Pipes& pipes;
};

class Passage final : public os::Passage {
 public:
  /// Of a client that was accepted from there.
  Passage(PassageMeans means, Descriptor client, os::Address from);

  void reach(const os::Address& backend, os::TrafficCounters counters,
             os::PassageObserver& observer) override;
  os::Address client() const override { return from_; }
  os::Address place() const override;
  os::Traffic traffic() const override;

 private:
  /// One of the two connections, and what came from it and was not passed on yet.
  struct Side final : PollSet::Member {
    explicit Side(Passage& owner) : passage(owner) {}
    ~Side() override { passage.means_.sockets.remove(socket.get(), *this); }
    void on_events(std::uint32_t events) override { passage.take_events(*this, events); }
    std::size_t held() const { return copied.size() + piped; }

    Passage& passage;
    Descriptor socket;
    metrics::Counter* count = nullptr;
    Bytes copied;              // held here,
    std::optional<Pipe> pipe;  // or in here
    std::size_t piped = 0;
    bool watched = false;     // the socket is in the poll set
    bool tells_room = false;  // so that we hear when it can take more
    bool readable = false;    // may have something
    bool closing = false;     // its end is near: read on until it comes
    bool ended = false;       // no more comes
    bool told = false;        // that no more comes from the other one
    bool busy = false;        // sends much
  };

  Side& other(const Side& side) { return &side == &client_ ? backend_ : client_; }
  Result<> begin_to_connect(const os::Address& backend);
  void miss(Error why);
  void take_events(Side& side, std::uint32_t events);
  void connected(std::uint32_t events);
  bool watch(Side& side);
  bool carry(Side& from);
  bool pass_on(Side& from);
  ssize_t take(Side& from);
  ssize_t take_copy(Side& from);
  bool pass_ends();
  void go_on(bool good);

  PassageMeans means_;
  os::Address from_;
  os::Address to_;
  os::PassageObserver* observer_ = nullptr;
  std::unique_ptr<os::Operation> soon_;  // tells of a failure that was there at once
  MonotonicTime moved_at_;
  Side client_{*this};
  Side backend_{*this};
  bool connecting_ = false;
  bool spoke_ = false;
  bool answered_ = false;
  bool over_ = false;
};

}  // namespace tripod::linux_os
