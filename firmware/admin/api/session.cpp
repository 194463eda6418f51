#include "firmware/admin/api/session.h"

#include <format>

#include "firmware/admin/api/connection.h"
#include "firmware/admin/api/transport.h"

namespace tripod::operations {

struct ApiTransports {
  std::map<std::string, ApiTransport> by_key;
};

std::shared_ptr<ApiTransports> make_api_transports() {
  return std::make_shared<ApiTransports>();
}

Task<void> close_api_transports(std::shared_ptr<ApiTransports> transports) {
  for (auto& [key, transport] : transports->by_key) co_await transport.close();
}

http::Transport& Session::transport(Retry retry) const {
  const std::string key =
      std::format("{} {} {} {} {} {} {}", node::url_of(server), std::to_underlying(retry),
                  timeout.count(), caller.server_name, caller.token, credentials_id, authority_pem);
  return transports->by_key.try_emplace(key, *this, retry).first->second;
}

kube::Client Session::client(Retry retry) const {
  constexpr int requests_per_second_max = 1000;
  const Duration retrying = retry == Retry::never ? Duration::zero() : timeout;
  // The transport has the timeouts; this one ends only an answer that never ends.
  const auto call_timeout = std::chrono::ceil<Milliseconds>(retrying + std::chrono::minutes(3));
  return {transport(retry),
          caller.world.clock,
          {.authority = "",
           .requests_per_second = requests_per_second_max,
           .burst = requests_per_second_max,
           .timeout = call_timeout,
           .may_write = {},
           .writes = {.field_validation = "Warn"}}};
}

Result<> need_authority(const Session& session) {
  if (!session.authority_pem.empty()) return {};
  return fail(ErrorCode::invalid,
              std::format("{}: this command tells nodes the cluster's certificate authority; "
                          "expected certificate-authority in place of insecure-skip-tls-verify",
                          session.file));
}

}  // namespace tripod::operations
