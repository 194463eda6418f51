#include "firmware/management/monitor/json_lines.h"

#include "firmware/management/protocol.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::management {

void split_lines(BytesView more, std::string& partial, std::size_t line_bytes_max,
                 const std::function<void(std::string_view)>& on_line) {
  while (true) {
    const std::size_t end = more.find('\n');
    partial += more.substr(0, std::min(end, line_bytes_max - partial.size()));
    if (end == BytesView::npos) return;
    on_line(std::exchange(partial, {}));
    more.remove_prefix(end + 1);
  }
}

JsonLines::JsonLines(std::unique_ptr<os::Stream> stream,
                     std::function<void(const json::Value&)> on_message,
                     std::function<void()> on_end)
    : stream_(std::move(stream)), on_message_(std::move(on_message)), on_end_(std::move(on_end)) {
  stream_->start(*this);
}

void JsonLines::send(const json::Value& message) {
  // The parser would refuse the whole message for one stray byte, such as in a damaged file's name.
  stream_->write(to_utf8(json::serialize(message)) + '\n');
}

void JsonLines::on_data(BytesView data) {
  split_lines(data, partial_line_, message_bytes_max, [this](std::string_view line) {
    if (const auto message = json::parse(line)) on_message_(*message);
  });
}

void JsonLines::on_closed(Error) {
  if (on_end_) on_end_();
}

}  // namespace tripod::management
