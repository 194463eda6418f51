#pragma once
// Metrics and health of this board over plain HTTP, for loopback only: /metrics, /healthz, /readyz,
// and /member for the management API.

#include <functional>

#include "platform/base/metrics.h"
#include "platform/http/message.h"
#include "platform/json/json.h"

namespace tripod::node {

class LocalHttp final : public http::Handler {
 public:
  /// `ready` says why the board is not, or nothing.
  LocalHttp(metrics::Registry& registry, std::function<Result<>()> ready,
            std::function<Task<json::Value>()> member = {})
      : registry_(registry), ready_(std::move(ready)), member_(std::move(member)) {}

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override;

 private:
  metrics::Registry& registry_;
  std::function<Result<>()> ready_;
  std::function<Task<json::Value>()> member_;
};

}  // namespace tripod::node
