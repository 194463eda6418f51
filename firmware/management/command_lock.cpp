#include "firmware/management/command_lock.h"

#include "firmware/management/protocol.h"
#include "platform/async/sync.h"

namespace tripod::management {

Result<> CommandLock::check_free(std::string_view id) const {
  if (id.empty()) return fail(ErrorCode::invalid, "expected an id");
  if (open_requests_ == 0 || id == holder_id_) return {};
  return fail(ErrorCode::conflict, holder_description_);
}

Task<void> CommandLock::hold(http::Exchange* exchange, std::string id, std::string description) {
  CHECK(check_free(id).has_value());
  holder_id_ = std::move(id);
  holder_description_ = std::move(description);
  ++open_requests_;
  exchange->respond({200, {{std::string(lock_generation_header), generation()}}});
  async::Signal never;
  if (co_await exchange->write(share(Bytes("{}\n")))) std::ignore = co_await never.wait();
  CHECK(open_requests_ > 0);
  --open_requests_;
  if (open_requests_ == 0) ++releases_;
}

}  // namespace tripod::management
