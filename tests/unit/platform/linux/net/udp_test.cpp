#include "platform/linux/net/udp.h"

#include <gtest/gtest.h>

namespace tripod::linux_os {
namespace {

TEST(Udp, a_connected_socket_hears_its_peer_alone_and_learns_that_it_is_gone) {
  Loop loop;
  Udp udp(loop);
  const auto stranger = *udp.listen({"127.0.0.1", 0}, [](const os::Address&, BytesView) {});
  std::unique_ptr<os::DatagramSocket> server;
  server = *udp.listen({"127.0.0.1", 0}, [&](const os::Address& from, BytesView data) {
    stranger->send(from, "forged");
    server->send(from, Bytes(os::Datagrams::bytes_max + 1, 'x'));
    server->send(from, Bytes(data) + " too");
  });
  const os::Address address = server->address();
  EXPECT_EQ(udp.listen(address, nullptr).error(), ErrorCode::conflict);

  std::vector<std::string> heard;
  std::unique_ptr<os::DatagramSocket> client;
  client = *udp.connect(address, [&](Result<BytesView> data) {
    heard.emplace_back(data ? *data : name_of(data.error().code));
    if (!data) return loop.stop();
    server.reset();
    client->send(address, "anybody?");
  });
  client->send(address, "hello");
  loop.run();
  EXPECT_EQ(heard, (std::vector<std::string>{"hello too", "refused"}));
}

}  // namespace
}  // namespace tripod::linux_os
