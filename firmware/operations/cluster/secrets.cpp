// `tripod secrets rewrite`, after apiserver.encryption-provider-config has changed.

#include <algorithm>
#include <format>
#include <set>

#include "firmware/admin/boards/inventory.h"
#include "firmware/operations/operations.h"

namespace tripod::operations {
namespace {

constexpr std::string_view encryption_setting = "apiserver.encryption-provider-config";
constexpr kube::BoardService rewrite_service{"POST", "/encryption/v1/rewrite"};

bool is_changing(const Board& board) {
  return !board.is_worker() && !board.is_removed && board.status.change != ChangePhase::none;
}

/// A board whose change is on trial may go back to other keys.
Task<Result<Cluster>> survey_after_changes(Context* context) {
  for (Wait wait(*context);;) {
    Cluster cluster = CO_TRY(co_await survey_without_doubt(context, Browse::never));
    const auto board = std::ranges::find_if(cluster.boards, is_changing);
    if (board == cluster.boards.end()) co_return cluster;
    wait.report(board->label() + ": waiting until it keeps or undoes its new settings");
    CO_TRY(co_await wait.or_fail(
        refuse({.remedies = {remedy::advice("wait for it, or repeat that change")}},
               "nothing was rewritten, because {} has not finished a change of its settings, and "
               "may go back to other keys",
               board->label())));
  }
}

/// One API server rewrites, by its own file. Another one with other keys would undo that, or could
/// not read the result.
Result<> check_same_keys(const Context& context, const Cluster& cluster) {
  std::set<std::string> digests;
  for (const Board& board : cluster.boards) {
    if (!protocol::has_api_server(board.role) || board.is_removed) continue;
    if (const auto& settings = board.status.shared_settings) {
      const auto own =
          std::ranges::find(*settings, encryption_setting, &protocol::SettingDigest::name);
      digests.insert(own == settings->end() ? "" : own->digest);
    } else if (protocol::serves_api(board.role)) {
      context.warn(std::format("{} does not {}, so its encryption keys were not compared",
                               board.label(), board.answers() ? "report its settings" : "answer"));
    }
  }
  if (digests.size() < 2) return {};
  return refuse({.remedies = {remedy::choose_setting(std::string(encryption_setting), "@FILE",
                                                     "give all boards the same file")}},
                "nothing was rewritten, because the boards have different encryption files");
}

Task<Result<std::string>> rewrite_secrets(Session session) {
  std::int64_t objects = 0, decrypted = 0;
  json::Value done;
  while (!json::get_bool(done, "complete")) {
    done = CO_TRY(co_await call_service(session, rewrite_service));
    objects += json::get_int(done, "objects").value_or(0);
    decrypted += json::get_int(done, "decrypted").value_or(0);
  }
  const auto counted = [](std::int64_t count) {
    return std::format("{} object{}", count, count == 1 ? "" : "s");
  };
  if (json::find(done, "encryptsSecrets") == nullptr) {
    co_return counted(objects) +
        " rewritten; this board's release does not say whether they are encrypted\n";
  }
  std::string text = objects == 0 ? "0 objects rewritten\n" : "";
  if (objects > decrypted) {
    text +=
        counted(objects - decrypted) +
        " encrypted anew\n"
        "Old copies can remain on the disks and in backups. If they were not encrypted, or their "
        "key has leaked, replace the passwords, tokens and keys in them.\n";
  }
  if (decrypted > 0)
    text += counted(decrypted) + " decrypted, because the first provider is identity\n";
  co_return text + (json::get_bool(done, "encryptsSecrets")
                        ? "All Secrets are encrypted with the current key.\n"
                        : "For Secrets, encryption is off. To turn it on, make aesgcm their first "
                          "provider in the file of "
                          "apiserver.encryption-provider-config, and run this command again.\n");
}

}  // namespace

Command secrets_rewrite(Context* context, protocol::RewriteSecrets /*request*/) {
  const Session session = CO_TRY(co_await open_server(context));
  // The management API takes no tokens.
  if (!context->admin.client_certificate_data.empty()) {
    const Cluster cluster = CO_TRY(co_await survey_after_changes(context));
    CO_TRY(check_same_keys(*context, cluster));
  }
  co_return as_output(co_await rewrite_secrets(session));
}

}  // namespace tripod::operations
