#include "firmware/operations/context.h"

#include "firmware/management/profile.h"
#include "firmware/operations/client/admin.h"
#include "firmware/operations/client/identity.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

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

Result<Session> Context::session(const std::string& host, std::uint16_t port) const {
  auto context = node::calling_context(world, admin.certificate_authority_data,
                                       admin.client_certificate_data, admin.client_key_data);
  if (!context) return wrap(admin.server_file, context.error());
  return Session{.caller = {.world = world, .context = std::move(*context), .token = admin.token},
                 .server = {.tls = true, .host = host, .port = port},
                 .url = admin.server,
                 .authority_pem = admin.certificate_authority_data,
                 .file = admin.server_file};
}

Result<Session> Context::server() const {
  Session entry = TRY(session(admin.host, admin.port));
  entry.caller.server_name = admin.tls_server_name;
  return entry;
}

Task<Result<>> Context::confirm(std::string what) const {
  progress(what);
  if (options.yes || co_await console.ask()) co_return Result<>{};
  co_return fail(ErrorCode::cancelled,
                 words("nothing was changed; expected yes, or --yes", "nothing was changed"));
}

Task<Result<>> Context::pause() const {
  return async::sleep_for(world.clock, std::chrono::seconds(1));
}

std::string printable(std::string_view text) {
  std::string out = to_utf8(text);
  for (std::size_t i = 0; i < out.size(); ++i) {
    const auto byte = static_cast<unsigned char>(out[i]);
    if ((byte < ' ' && byte != '\n' && byte != '\t') || byte == 0x7f) out[i] = '?';
    if (byte == 0xc2 && static_cast<unsigned char>(out[i + 1]) < 0xa0) out.replace(i, 2, "??");
  }
  return out;
}

std::string format_table(const Table& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i].empty() ? "-" : row[i];
      if (i + 1 < row.size())
        text.append(widths[i] + 2 - std::max<std::size_t>(row[i].size(), 1), ' ');
    }
    text += '\n';
  }
  return text;
}

}  // namespace tripod::operations
