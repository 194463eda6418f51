#include "platform/sim/datagrams.h"

namespace tripod::sim {

class SimDatagramSocket final : public os::DatagramSocket {
 public:
  using Handler = std::move_only_function<void(const os::Address&, Result<Bytes>)>;

  SimDatagramSocket(DatagramFabric& fabric, os::Executor& executor, os::Address address,
                    Handler handler)
      : fabric_(fabric),
        executor_(executor),
        address_(std::move(address)),
        handler_(std::make_shared<Handler>(std::move(handler))) {
    fabric_.sockets_[address_] = this;
  }
  ~SimDatagramSocket() override { fabric_.sockets_.erase(address_); }

  void send(const os::Address& to, BytesView data) override { fabric_.send(address_, to, data); }
  os::Address address() const override { return address_; }

  void deliver(const os::Address& from, Result<Bytes> data) {
    executor_.post([handler = std::weak_ptr(handler_), from, data = std::move(data)] {
      if (const auto alive = handler.lock()) (*alive)(from, data);
    });
  }

 private:
  DatagramFabric& fabric_;
  os::Executor& executor_;
  os::Address address_;
  std::shared_ptr<Handler> handler_;
};

void DatagramFabric::send(const os::Address& from, const os::Address& to, BytesView data) {
  if (data.size() > os::Datagrams::bytes_max) return;
  for (int copies = links_.duplicates() ? 2 : 1; copies > 0; --copies) {
    const auto delay = links_.draw(from.ip, to.ip);
    if (!delay) continue;
    simulation_.at(simulation_.now() + *delay,
                   [this, from, to, copy = Bytes(data)] { arrive(from, to, copy); });
  }
}

void DatagramFabric::arrive(const os::Address& from, const os::Address& to, Result<Bytes> data) {
  if (const auto socket = sockets_.find(to); socket != sockets_.end()) {
    socket->second->deliver(from, std::move(data));
  } else if (data && links_.connected(to.ip, from.ip)) {
    arrive(to, from, fail(ErrorCode::refused, "nobody listens at " + to.to_string()));
  }
}

os::Address SimDatagrams::with_free_port(std::string ip) {
  constexpr std::uint64_t port_min = 32768;
  constexpr std::uint64_t ports = 28232;
  os::Address address{std::move(ip), 0};
  do {
    address.port = static_cast<std::uint16_t>(port_min + fabric_.simulation_.random().below(ports));
  } while (fabric_.sockets_.contains(address));
  return address;
}

Result<std::unique_ptr<os::DatagramSocket>> SimDatagrams::listen(const os::Address& address,
                                                                 Received received) {
  if (fabric_.sockets_.contains(address)) {
    return fail(ErrorCode::conflict, address.to_string() + " is in use");
  }
  return std::make_unique<SimDatagramSocket>(
      fabric_, executor_, address.port == 0 ? with_free_port(address.ip) : address,
      [received = std::move(received)](const os::Address& from, Result<Bytes> data) mutable {
        if (data) received(from, *data);
      });
}

Result<std::unique_ptr<os::DatagramSocket>> SimDatagrams::connect(const os::Address& peer,
                                                                  Answered answered) {
  return std::make_unique<SimDatagramSocket>(
      fabric_, executor_, with_free_port(ip_),
      [peer, failed = false, answered = std::move(answered)](const os::Address& from,
                                                             Result<Bytes> data) mutable {
        if (from != peer || failed) return;
        failed = !data;
        answered(data ? Result<BytesView>(*data) : std::unexpected(data.error()));
      });
}

}  // namespace tripod::sim
