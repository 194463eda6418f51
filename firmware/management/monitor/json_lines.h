#pragma once
// JSON documents on a stream between two processes, one on each line. Loop thread only.

#include "platform/json/json.h"
#include "platform/os/network.h"

namespace tripod::management {

/// Calls `on_line` for each line that `more` completes. `partial` keeps the rest. A line is cut
/// after `line_bytes_max`.
void split_lines(BytesView more, std::string& partial, std::size_t line_bytes_max,
                 const std::function<void(std::string_view)>& on_line);

class JsonLines final : os::StreamObserver {
 public:
  /// Neither callback may destroy this. A line that is no JSON is dropped.
  JsonLines(std::unique_ptr<os::Stream> stream, std::function<void(const json::Value&)> on_message,
            std::function<void()> on_end = {});

  void send(const json::Value& message);

 private:
  void on_data(BytesView data) override;
  void on_drained() override {}
  void on_closed(Error reason) override;

  std::unique_ptr<os::Stream> stream_;
  std::function<void(const json::Value&)> on_message_;
  std::function<void()> on_end_;
  std::string partial_line_;
};

}  // namespace tripod::management
