#pragma once
// A protobuf message of a plugin, read by field numbers. It borrows the bytes. Pure.

#include <string>
#include <vector>

#include "firmware/kube/protobuf/wire.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/result.h"

namespace tripod::kubelet {

class PluginMessage {
 public:
  static Result<PluginMessage> parse(BytesView bytes) {
    kube::protobuf::Reader reader(bytes);
    PluginMessage message;
    for (kube::protobuf::WireField field; reader.next(field); field = {})
      message.fields_.push_back(field);
    if (!reader.ok()) return fail(ErrorCode::invalid, "the plugin's message is not valid protobuf");
    return message;
  }

  /// The last one with that number; an empty one if there is none.
  kube::protobuf::WireField field(std::uint32_t number) const {
    kube::protobuf::WireField found;
    for (const auto& each : fields_)
      if (each.number == number) found = each;
    return found;
  }
  std::string text(std::uint32_t number) const { return to_utf8(field(number).bytes); }
  std::vector<std::string> texts(std::uint32_t number) const {
    std::vector<std::string> all;
    for (const auto& each : fields_)
      if (each.number == number) all.push_back(to_utf8(each.bytes));
    return all;
  }
  Result<std::vector<PluginMessage>> messages(std::uint32_t number) const {
    std::vector<PluginMessage> all;
    for (const auto& each : fields_)
      if (each.number == number) all.push_back(TRY(parse(each.bytes)));
    return all;
  }

 private:
  std::vector<kube::protobuf::WireField> fields_;
};

}  // namespace tripod::kubelet
