#include "firmware/admin/context.h"

#include "firmware/admin/api/credentials.h"
#include "firmware/admin/boards/identity.h"
#include "firmware/management/profile.h"
#include "platform/base/text.h"
#include "platform/os/listing.h"

namespace tripod::operations {

Result<> Context::use_credentials(kube::Kubeconfig config) {
  // board.cpp verifies the server itself.
  auto opened =
      node::calling_context(world, {}, config.client_certificate_data, config.client_key_data);
  if (!opened) return wrap(config.server_file, opened.error());
  tls = std::move(*opened);
  admin = std::move(config);
  return {};
}

Result<> Context::log_in_to_api() {
  kube::Kubeconfig config = TRY(read_admin(world, options, console));
  TRY(use_credentials(std::move(config)));
  return expect_recorded_cluster(*this);
}

Result<> Context::log_in() {
  TRY(log_in_to_api());
  if (!admin.client_certificate_data.empty() && !admin.certificate_authority_data.empty())
    return {};
  return refuse(
      "{}: expected a certificate authority and an administrator's client certificate; "
      "the management API takes no tokens",
      admin.server_file);
}

std::string Context::home() const {
  return options.dir.value_or(management::folder_of(admin.server_file));
}

Result<> Context::need_home() const {
  if (options.dir.value_or("").empty())
    return refuse({.field = "dir"}, "expected the folder for the cluster's keys");
  TRY(explain({.field = "dir"}, os::empty_if_missing(world.storage.list(*options.dir))));
  return {};
}

Result<Session> Context::session(const std::string& host, std::uint16_t port) const {
  auto context = node::calling_context(world, admin.certificate_authority_data,
                                       admin.client_certificate_data, admin.client_key_data);
  if (!context) return wrap(admin.server_file, context.error());
  return Session{.caller = {.world = world, .context = std::move(*context), .token = admin.token},
                 .server = {.tls = true, .host = host, .port = port},
                 .url = admin.server,
                 .authority_pem = admin.certificate_authority_data,
                 .file = admin.server_file,
                 .transports = api_transports,
                 .credentials_id = admin.client_certificate_data,
                 .console = &console,
                 .timeout = timeout};
}

Result<Session> Context::server() const {
  Session entry = TRY(session(admin.host, admin.port));
  entry.caller.server_name = admin.tls_server_name;
  return entry;
}

Result<> Context::doubt(std::unexpected<Error> refusal) const {
  if (refuses_doubtful_input) return refusal;
  warn(refusal.error().message, details_of(refusal.error()));
  return {};
}

Task<Result<>> Context::confirm(Plan plan) const {
  announce(plan);
  if (options.yes || co_await console.ask()) co_return Result<>{};
  co_return explain({.override_flag = "yes"},
                    {ErrorCode::cancelled, "nothing was changed, because the answer was not yes"});
}

void Context::begin_work(const std::string& key, PendingWork work) {
  console.catch_interruptions();
  end_work(key);
  pending_work.emplace_back(key, std::move(work));
}

void Context::end_work(std::string_view key) {
  std::erase_if(pending_work, [&](const auto& each) { return each.first == key; });
}

Output dry_run_output(const Plan& plan) {
  return {
      plan.text() + "\n",
      json::Object{{"message", plan.text()}, {"plan", json::write_fields(plan)}, {"dryRun", true}}};
}

}  // namespace tripod::operations
