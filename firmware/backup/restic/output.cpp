#include "firmware/backup/restic/output.h"

#include <algorithm>

#include "firmware/admin/context.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::size_t restic_messages_max = 3;
constexpr std::size_t restic_message_bytes_max = 250;

enum ResticExit : std::uint8_t {
  some_files_unread = 3,
  no_repository = 10,
  repository_locked = 11,
  wrong_passphrase = 12,
  killed = 137,
};

}  // namespace

std::string progress_in_line(std::string_view line) {
  // "[0:10] 12.00%  3 / 25 packs"
  if (line.starts_with('[') && line.contains(']'))
    return std::string(trim(line.substr(line.find(']') + 1)));
  const json::Value status = json::parse(line).value_or(nullptr);
  if (json::get_string(status, "message_type") != "status") return "";
  const auto number = [&](std::string_view name) {
    return json::get_int(status, name).value_or(0);
  };
  const auto files = [&](std::string_view name) {
    return std::format("{} file{}", number(name), number(name) == 1 ? "" : "s");
  };
  if (number("total_files") == 0 && number("total_bytes") == 0)  // with --no-scan
    return std::format("{}, {}", human_size(number("bytes_done")), files("files_done"));
  return std::format("{} of {}, {} of {}",
                     human_size(number("bytes_done") + number("bytes_restored")),
                     human_size(number("total_bytes")),
                     number("files_done") + number("files_restored"), files("total_files"));
}

void ResticErrors::add(std::string_view line) {
  std::string message(trim(line));
  if (const auto parsed = json::parse(line); parsed && parsed->is_object()) {
    message = text_at(*parsed, "message") + text_at(*parsed, "error", "message");
    if (json::get_string(*parsed, "message_type") == "error") {
      const bool has_vanished = message.ends_with(": no such file or directory");
      (has_vanished ? has_vanished_files_ : has_unread_files_) = true;
      if (has_vanished) return;
    }
  }
  if (message.contains("operation successful after")) return;
  if (message.ends_with("repository contains errors")) is_damaged_ = true;
  if (message.starts_with("Fatal: ")) message.erase(0, message.find(' ') + 1);
  std::ranges::replace(message, '\n', ' ');
  message = printable(message.substr(0, restic_message_bytes_max));
  if (message.contains("returned error, retrying after")) {
    ++retries_;
    last_retry_ = std::move(message);
  } else if (!message.empty() && messages_.size() < restic_messages_max &&
             !std::ranges::contains(messages_, message)) {
    messages_.push_back(std::move(message));
  }
}

std::string ResticErrors::complaints() const {
  return join(messages_, "; ");
}

Result<> ResticErrors::result(int exit_code) const {
  if (exit_code == 0) return {};
  // Pods go on deleting files while a folder is read live. Such a snapshot is tagged as
  // inconsistent.
  if (exit_code == some_files_unread && has_vanished_files_ && !has_unread_files_) return {};
  const std::string said = messages_.empty() ? last_retry_ : complaints();
  if (is_damaged_) return fail(ErrorCode::corrupt, "restic: " + said);
  if (said.contains("unexpected HTTP response (401)"))
    return explain(
        {.field = "rest-credentials-file"},
        {ErrorCode::denied, "the server refuses this user name or password (401 Unauthorized)"});
  switch (exit_code) {
    case no_repository:
      return fail(ErrorCode::not_found, "there is no repository of restic at this address");
    case repository_locked: return fail(ErrorCode::conflict, said);
    case wrong_passphrase:
      return explain({.field = "passphrase-file",
                      .remedies = {remedy::external("restic key passwd", "use restic")
                                       .after("to change the repository's passphrase")}},
                     {ErrorCode::denied,
                      "the passphrase is not that of this repository, which keeps its old one; "
                      "give that one, or choose another folder"});
    case killed:
      return fail(ErrorCode::io,
                  "restic was killed, probably for lack of memory; see backup.restic-memory-mib");
    default:
      return fail(ErrorCode::io, said.empty() ? std::format("restic ended with code {}", exit_code)
                                              : "restic: " + said);
  }
}

}  // namespace tripod::operations
