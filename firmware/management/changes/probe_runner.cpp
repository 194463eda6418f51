#include "firmware/management/changes/probe_runner.h"

#include "platform/async/sync.h"
#include "platform/json/fields.h"

namespace tripod::management {

Task<Result<json::Value>> ProbeRunner::run(json::Value request) {
  if (is_awaited_ || job_.report().is_running)
    co_return fail(ErrorCode::conflict, "another test is under way");
  CO_TRY(job_.start({std::string(probe_job_command)}, json::serialize(request)));
  is_awaited_ = true;
  Result<> waited;
  while (waited && job_.report().is_running) {
    job_.poll();
    waited = co_await async::sleep_for(clock_, Milliseconds(100));
  }
  is_awaited_ = false;
  if (job_.report().is_running) job_.kill("nobody waits for the outcome any more");
  CO_TRY(waited);
  co_return json::write_fields(job_.report());
}

}  // namespace tripod::management
