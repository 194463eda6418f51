#include "firmware/node/config/backup.h"

#include "platform/base/text.h"
#include "platform/ini/document.h"

namespace tripod::node {

Result<BackupTarget> parse_backup_target(std::string_view text) {
  using enum BackupTarget::Kind;
  const BackupTarget::Kind kind = text.starts_with("nfs://")  ? nfs
                                  : text.starts_with("s3://") ? s3
                                                              : folder;
  std::string rest(kind == folder ? text : text.substr(text.find("//") + 2));
  if (!rest.ends_with('/')) rest += '/';
  BackupTarget target{kind, rest.substr(0, rest.find('/')), rest.substr(rest.find('/'))};
  if (kind == nfs && target.host.ends_with(':')) target.host.pop_back();  // as mount(8) has it
  if (target.host.empty() == (kind == folder) &&
      target.host.find_first_of(":@ ") == std::string::npos) {
    return target;
  }
  return fail(ErrorCode::invalid, "expected nfs://SERVER/PATH, s3://BUCKET/PREFIX or /FOLDER");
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

Result<std::string> parse_passphrase(std::string_view text) {
  std::string line(trim(text.substr(0, text.find_first_of("\r\n"))));
  if (line.empty()) return fail(ErrorCode::invalid, "expected a passphrase in the first line");
  return line;
}

}  // namespace tripod::node
