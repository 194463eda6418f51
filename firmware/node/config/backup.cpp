#include "firmware/node/config/backup.h"

#include <algorithm>

#include "firmware/node/config/smb.h"
#include "platform/base/text.h"
#include "platform/https/url.h"
#include "platform/ini/document.h"

namespace tripod::node {
namespace {

/// restic also trims these from a password file: the white space of Unicode.
constexpr std::string_view unusual_blanks[] = {
    "\v",     "\f",     "\u0085", "\u00a0", "\u1680", "\u2000", "\u2001",
    "\u2002", "\u2003", "\u2004", "\u2005", "\u2006", "\u2007", "\u2008",
    "\u2009", "\u200a", "\u2028", "\u2029", "\u202f", "\u205f", "\u3000"};

Result<BackupTarget> parse_smb_target(std::string_view url, bool is_restic) {
  TRY(parse_smb_url(url));
  return BackupTarget{BackupTarget::Kind::smb, "", "", is_restic, std::string(url)};
}

Result<BackupTarget> parse_repository(std::string_view text) {
  using enum BackupTarget::Kind;
  const auto malformed =
      fail(ErrorCode::invalid,
           "expected restic:s3:https://SERVER/BUCKET/PREFIX, restic:rest:https://SERVER/PATH, "
           "restic:smb://SERVER/SHARE/FOLDER, restic:nfs://SERVER/PATH or restic:/FOLDER");
  if (text.starts_with(smb_scheme)) return parse_smb_target(text, true);
  if (text.starts_with("//")) return malformed;
  if (text.starts_with('/') || text.starts_with("nfs://")) {
    auto target = parse_backup_target(text);
    if (!target) return malformed;
    target->is_restic = true;
    return target;
  }
  const bool is_s3 = text.starts_with("s3:");
  if (!is_s3 && !text.starts_with("rest:")) return malformed;
  std::string url(text.substr(text.find(':') + 1));
  if (url.contains('@'))
    return fail(ErrorCode::invalid,
                "expected a URL without a password; a credentials file keeps it out of the logs");
  // As in restic's manual: s3:s3.us-east-1.amazonaws.com/BUCKET
  if (is_s3 && !url.contains("//")) url.insert(0, "https://");
  const auto parsed = https::parse_web_url(url);
  if (!parsed || (is_s3 && parsed->path == "/") || url.find_first_of(" ?#") != std::string::npos)
    return malformed;
  return BackupTarget{is_s3 ? s3 : rest, "", "", true, std::move(url)};
}

}  // namespace

Result<BackupTarget> parse_backup_target(std::string_view text) {
  using enum BackupTarget::Kind;
  if (text.starts_with(restic_scheme)) return parse_repository(text.substr(restic_scheme.size()));
  if (text.starts_with(smb_scheme)) return parse_smb_target(text, false);
  const BackupTarget::Kind kind = text.starts_with("nfs://")  ? nfs
                                  : text.starts_with("s3://") ? s3
                                                              : folder;
  std::string tail(kind == folder ? text : text.substr(text.find("//") + 2));
  if (!tail.ends_with('/')) tail += '/';
  BackupTarget target{kind, tail.substr(0, tail.find('/')), tail.substr(tail.find('/'))};
  if (kind == nfs && target.host.ends_with(':')) target.host.pop_back();  // as mount(8) has it
  if (target.host.empty() == (kind == folder) &&
      target.host.find_first_of(":@ ") == std::string::npos) {
    return target;
  }
  return fail(ErrorCode::invalid,
              "expected nfs://SERVER/PATH, smb://SERVER/SHARE/FOLDER, s3://BUCKET/PREFIX or "
              "/FOLDER, or restic:REPOSITORY");
}

Result<S3Key> parse_s3_key(std::string_view text) {
  S3Key key;
  int count = 0;
  // The parser's own errors would quote the secret.
  for (const ini::Entry& entry : ini::parse(text, "").value_or(std::vector<ini::Entry>())) {
    if (entry.key == "aws_session_token") key.session_token = entry.value;
    if (entry.key != "aws_access_key_id" && entry.key != "aws_secret_access_key") continue;
    (entry.key == "aws_access_key_id" ? key.id : key.secret) = entry.value;
    ++count;
  }
  if (count == 2 && !key.id.empty() && !key.secret.empty()) return key;
  return fail(ErrorCode::invalid,
              "expected one line each for aws_access_key_id and aws_secret_access_key");
}

Result<RestLogin> parse_rest_login(std::string_view text) {
  const std::string_view line = trim(text);
  const std::size_t colon = line.find(':');
  if (colon == 0 || colon == std::string_view::npos || colon + 1 == line.size() ||
      line.contains('\n'))
    return fail(ErrorCode::invalid, "expected one line USER:PASSWORD");
  return RestLogin{std::string(line.substr(0, colon)), std::string(line.substr(colon + 1))};
}

Result<std::string> parse_passphrase(std::string_view text) {
  std::string line(trim(text.substr(0, text.find_first_of("\r\n"))));
  if (line.empty()) return fail(ErrorCode::invalid, "expected a passphrase in the first line");
  return line;
}

Result<> check_new_restic_passphrase(std::string_view passphrase) {
  if (!passphrase.contains('\0')) return {};
  return fail(ErrorCode::invalid,
              "the passphrase has a zero byte, and only the part before it would protect the "
              "repository; expected a passphrase-file with text in UTF-8");
}

std::string restic_passphrase_warning(std::string_view text) {
  const std::string passphrase = parse_passphrase(text).value_or("");
  if (passphrase.empty()) return "";
  if (passphrase.contains('\0'))
    return "the passphrase has a zero byte, and only the part before it protects the repository; "
           "set a passphrase-file in UTF-8 together with a new target";
  if (trim(text) != passphrase)
    return "the passphrase-file has several lines, and only the first counts; remove the others, "
           "or plain restic will not open the repository with this file";
  const auto is_at_an_end = [&](std::string_view blank) {
    return passphrase.starts_with(blank) || passphrase.ends_with(blank);
  };
  if (std::ranges::none_of(unusual_blanks, is_at_an_end)) return "";
  return "the passphrase begins or ends with an invisible character, such as a no-break space, "
         "which plain restic drops from a file; give it to restic in RESTIC_PASSWORD";
}

}  // namespace tripod::node
