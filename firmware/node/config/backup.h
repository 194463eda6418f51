#pragma once
// Section [backup]: where scheduled backups go. Pure.

#include <chrono>
#include <string>

#include "platform/base/result.h"

namespace tripod::node {

struct BackupSection {
  std::string target;
  std::chrono::seconds interval{};
  std::uint32_t retention = 0;
  std::string passphrase_file;
  std::string s3_endpoint;
  std::string s3_region;
  std::string s3_credentials_file;
  std::string s3_ca_file;
  bool volumes = true;
};

struct BackupTarget {
  enum class Kind : std::uint8_t { folder, nfs, s3 };
  Kind kind = Kind::folder;
  std::string host;  // the NFS server, or the bucket
  std::string path;  // begins and ends with '/'
};

/// "nfs://SERVER/PATH", "s3://BUCKET[/PREFIX]" or "/FOLDER".
Result<BackupTarget> parse_backup_target(std::string_view text);

struct S3Key {
  std::string id;
  std::string secret;
  std::string session_token;  // empty unless the key is temporary
};
/// From the text of a credentials file as the AWS CLI writes it, with one profile.
Result<S3Key> parse_s3_key(std::string_view text);
/// The first line of the text.
Result<std::string> parse_passphrase(std::string_view text);

}  // namespace tripod::node
