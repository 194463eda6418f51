// The data of a log entry becomes commands or an error; commands that were read are written in a
// form that reads back the same.

#include "firmware/etcd/mvcc/commands/command.h"
#include "platform/base/check.h"

namespace {

using namespace tripod;
using namespace tripod::etcd;

Bytes written(const std::vector<Command>& commands) {
  Bytes bytes;
  for (const Command& command : commands) {
    append_command(bytes, command.id, command.request, command.caller);
  }
  return bytes;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView entry(reinterpret_cast<const char*>(data), size);
  const std::size_t count = count_commands(entry);
  auto commands = decode_commands(entry);
  if (!commands) return 0;
  CHECK(count == commands->size());
  const Bytes bytes = written(*commands);
  auto again = decode_commands(bytes);
  CHECK(again.has_value() && again->size() == commands->size() && written(*again) == bytes);
  return 0;
}
