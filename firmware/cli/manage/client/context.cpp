#include "firmware/cli/manage/client/context.h"

#include <cstdio>

#include "firmware/management/profile.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::cli::manage {

Result<> Context::log_in(kube::Kubeconfig config) {
  // board.cpp verifies the server itself.
  tls =
      TRY(node::calling_context(world, {}, config.client_certificate_data, config.client_key_data));
  admin = std::move(config);
  return {};
}

Result<> Context::log_in() {
  kube::Kubeconfig config = TRY(read_admin(world, flags));
  if (config.client_certificate_data.empty() || config.certificate_authority_data.empty()) {
    return refuse(
        "{}: expected a certificate authority and an administrator's client certificate; "
        "the management API takes no tokens",
        config.server_file);
  }
  return log_in(std::move(config));
}

std::string Context::home() const {
  return flags.get("dir", management::folder_of(admin.server_file));
}

Result<Session> Context::session(const std::string& host, std::uint16_t port) const {
  auto context = TRY(node::calling_context(world, admin.certificate_authority_data,
                                           admin.client_certificate_data, admin.client_key_data));
  return Session{.caller = {.world = world, .context = std::move(context)},
                 .server = {.tls = true, .host = host, .port = port},
                 .url = admin.server,
                 .authority_pem = admin.certificate_authority_data,
                 .file = admin.server_file};
}

Result<> Context::confirm(std::string_view what) const {
  progress(what);
  if (flags.on("yes")) return {};
  std::fputs("Type yes to continue: ", stderr);
  char line[16] = {};
  if (std::fgets(line, sizeof line, stdin) != nullptr && trim(line) == "yes") return {};
  return fail(ErrorCode::cancelled, "nothing was changed; expected yes, or --yes");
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

void write_output(std::string_view bytes) {
  std::fwrite(bytes.data(), 1, bytes.size(), stdout);
  std::fflush(stdout);
}

void progress(std::string_view line) {
  std::fputs((printable(line) + "\n").c_str(), stderr);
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

}  // namespace tripod::cli::manage
