#include "platform/boards/net/packet_watch.h"

namespace tripod::boards {

PacketWatch::PacketWatch(linux_os::Loop& loop, int descriptor, std::function<bool()> read)
    : loop_(loop), descriptor_(descriptor), read_(std::move(read)) {
  watch();
}

void PacketWatch::watch() {
  readable_ = loop_.on_readable(descriptor_, [this] { receive(); });
}

void PacketWatch::receive() {
  for (int i = 0; i < packets_max; ++i) {
    if (read_()) continue;
    if (i > 0) return;
    break;  // an error, as when the interface is switched off: the loop watches no more after it
  }
  rested_ = loop_.call_at(loop_.now() + rest, [this] { watch(); });
  readable_.reset();
}

}  // namespace tripod::boards
