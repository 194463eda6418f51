#pragma once
// The file of a backup, format 1: a tar archive, perhaps encrypted (platform/pki/passphrase.h).
//
//   cluster.json.gz   format, time, server, virtualIP, the authorities, the profile of each board
//   state.db.gz       a snapshot, as `tripod snapshot save` writes it

#include "firmware/cli/manage/client/profiles.h"

namespace tripod::cli::manage {

struct Backup {
  WallTime time;
  Site site;
  Authorities authorities;
  Bytes snapshot_gz;
};

/// An empty passphrase means no encryption.
Result<Bytes> encode_backup(os::World world, Backup backup, const std::string& passphrase);
/// Checks that all of it is whole.
Result<Backup> decode_backup(os::World world, Bytes file, const std::string& passphrase);
/// Empty if `path` is.
Result<std::string> read_passphrase(os::World world, const std::string& path);

}  // namespace tripod::cli::manage
