#include "firmware/management/console/console_state.h"

#include "firmware/management/console/shared_facts.h"
#include "firmware/management/healing/second_copies.h"
#include "firmware/management/identity.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/pki/local_authority.h"

namespace tripod::management {
namespace {

constexpr std::size_t session_key_bytes_min = 32;

Bytes content_of(os::Storage& storage, const std::string& path) {
  return storage.read_file(path, profile_file_bytes_max).value_or("");
}

SharedFacts read_shared_facts(os::Storage& storage, const ConsolePaths& paths) {
  SharedFacts facts;
  json::read_fields(read_record(storage, paths.shared_facts()), facts);
  return facts;
}

/// A kit is outdated once another CA signs, or updates need another key.
std::string kit_id_of(os::Storage& storage, const Layout& layout,
                      const ConsoleCredentials& credentials) {
  const Identity identity =
      Identity::from_json(read_record(storage, layout.state("identity.json")));
  // During a rotation there are two CAs, and the first one signs.
  const std::string signer =
      identity.authority_pem.substr(0, identity.authority_pem.find("-----END"));
  const Bytes local = content_of(storage, layout.data_dir + "/pki/" + pki::local_certificate_file);
  return to_hex(hmac_sha256(trim(signer), credentials.update_public_key + local)).substr(0, 16);
}

protocol::ConsoleStatus cluster_console_status(os::Storage& storage, const Layout& layout,
                                               const ConsoleCredentials& credentials) {
  const ConsolePaths paths{layout.data_dir};
  const std::string kit_id = kit_id_of(storage, layout, credentials);
  const Bytes ended_here = content_of(storage, paths.ended_sessions());
  const auto ids = split(ended_here, '\n');
  SharedFacts facts = read_shared_facts(storage, paths);
  facts.merge({.ended_sessions = std::vector<std::string>(ids.begin(), ids.end())}, kit_id);
  return {.password_id = credentials.id(),
          .name_number = facts.name_number,
          .kit_id = kit_id,
          .is_kit_saved = facts.saved_kit_id == kit_id,
          .certificate_id = credentials.certificate_id(),
          .ended_sessions = std::move(facts.ended_sessions),
          .uses_local_ca = credentials.uses_local_ca()};
}

}  // namespace

std::optional<ConsoleCredentials> ConsoleCredentials::parse(BytesView text) {
  ConsoleCredentials credentials;
  json::read_fields(json::parse(text).value_or(json::Value()), credentials);
  if (credentials.password_hash.empty() || credentials.session_key.size() < session_key_bytes_min)
    return std::nullopt;
  return credentials;
}

std::string ConsoleCredentials::serialize() const {
  return json::serialize(json::write_fields(*this));
}

std::string ConsoleCredentials::id() const {
  return to_hex(hmac_sha256(session_key, "id")).substr(0, 8);
}

std::string ConsoleCredentials::certificate_id() const {
  return to_hex(hmac_sha256("id", certificate + local_certificate)).substr(0, 16);
}

ConsoleState read_console_state(os::Storage& storage, const Layout& layout) {
  const ConsolePaths paths{layout.data_dir};
  if (auto credentials = ConsoleCredentials::parse(content_of(storage, paths.credentials())))
    return {ConsoleMode::cluster, std::move(*credentials)};
  const Identity identity =
      Identity::from_json(read_record(storage, layout.state("identity.json")));
  auto chosen = ConsoleCredentials::parse(content_of(storage, paths.setup_credentials()));
  if (identity.claimed()) {
    // A command may have claimed the board after somebody else had set a password.
    if (!chosen ||
        identity.authority_pem != content_of(storage, paths.setup_home() + "/pki/ca.crt"))
      return {};
  } else if (identity.key_pem.empty() || !is_blank(storage, layout)) {
    return {};
  }
  if (chosen) return {ConsoleMode::setup, std::move(*chosen)};
  return {storage.exists(paths.setup_credentials()) ? ConsoleMode::off : ConsoleMode::unclaimed};
}

protocol::ConsoleStatus read_console_status(os::Storage& storage, const Layout& layout) {
  const ConsoleState state = read_console_state(storage, layout);
  protocol::ConsoleStatus status;
  if (state.mode == ConsoleMode::cluster)
    status = cluster_console_status(storage, layout, state.credentials);
  if (state.mode == ConsoleMode::off) return status;
  const json::Value job = read_record(storage, ConsolePaths{layout.data_dir}.job_record());
  status.job_id = json::get_string(job, "id");
  status.job_is_running = json::get_bool(job, "running");
  status.has_unsaved_file =
      !json::get_string(job, "download").empty() && !json::get_bool(job, "downloaded");
  return status;
}

Result<> write_console_credentials(os::Storage& storage, const Layout& layout,
                                   const json::Value& credentials) {
  const ConsolePaths paths{layout.data_dir};
  if (credentials.is_null()) {
    TRY(storage.remove_tree(paths.folder()));
    if (storage.exists(paths.credentials())) TRY(storage.remove_file(paths.credentials()));
    TRY(forget_copies(storage, layout, {paths.credentials(), paths.setup_credentials()}));
    storage.sync_file_system(layout.data_dir);
    return {};
  }
  const auto parsed = ConsoleCredentials::parse(json::serialize(credentials));
  if (!parsed) return fail(ErrorCode::invalid, "credentials: expected passwordHash and sessionKey");
  return write_copied_file(storage, layout, paths.credentials(), parsed->serialize());
}

Result<> update_console(os::Storage& storage, const Layout& layout, const ConsoleUpdate& update) {
  auto [mode, credentials] = read_console_state(storage, layout);
  if (mode != ConsoleMode::cluster) return fail(ErrorCode::conflict, "the console is off");
  if (update.certificate.empty() != update.certificate_key.empty())
    return fail(ErrorCode::invalid, "expected certificate and certificateKey together");
  if (!update.saved_kit_id.empty()) {
    if (update.saved_kit_id != kit_id_of(storage, layout, credentials))
      return fail(ErrorCode::conflict, "that recovery kit has other keys than this board");
    const protocol::ConsoleStatus saved{.kit_id = update.saved_kit_id, .is_kit_saved = true};
    TRY(merge_console_facts(storage, layout, {&saved, 1}));
  }
  if (!update.certificate.empty()) {
    credentials.certificate = update.certificate;
    credentials.certificate_key = update.certificate_key;
    credentials.local_certificate = update.local_certificate;
    credentials.local_key = update.local_key;
  }
  if (!update.server.empty()) credentials.server = update.server;
  return write_console_credentials(storage, layout, json::write_fields(credentials));
}

Result<> merge_console_facts(os::Storage& storage, const Layout& layout,
                             std::span<const protocol::ConsoleStatus> others) {
  const ConsoleState state = read_console_state(storage, layout);
  if (state.mode != ConsoleMode::cluster) return {};
  const ConsolePaths paths{layout.data_dir};
  const std::string kit_id = kit_id_of(storage, layout, state.credentials);
  const SharedFacts before = read_shared_facts(storage, paths);
  SharedFacts facts = before;
  for (const protocol::ConsoleStatus& other : others) facts.merge(other, kit_id);
  if (facts == before) return {};
  return write_private(storage, paths.shared_facts(), json::serialize(json::write_fields(facts)));
}

void discard_unused_setup(os::Storage& storage, const Layout& layout) {
  const ConsolePaths paths{layout.data_dir};
  if (storage.exists(paths.uploads())) std::ignore = storage.remove_tree(paths.uploads());
  if (storage.exists(paths.credentials()) || storage.exists(paths.setup_home() + "/pki/ca.key"))
    return;
  std::ignore = storage.remove_tree(paths.folder());
}

}  // namespace tripod::management
