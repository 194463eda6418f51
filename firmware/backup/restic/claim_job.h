#pragma once
// The job that saves or restores the files of one claim, on the board that has them. It does not
// use the Kubernetes API: its caller opens the snapshot or the import of a replicated volume.

#include "firmware/admin/boards/board.h"
#include "firmware/backup/restic/claims.h"
#include "firmware/backup/restic/restic.h"
#include "platform/boards/replication/layout.h"

namespace tripod::operations {

struct ClaimRequest {
  /// `flush` precedes the snapshot of a replicated volume. `discard` removes what a stopped restore
  /// has downloaded.
  enum class Action : std::uint8_t { unknown, flush, save, restore, discard };

  Action action = Action::unknown;
  Claim claim = {};
  RepositoryAccess repository = {};
  std::string backup = {};  // its name
  // To restore:
  std::string snapshot = {};  // empty: the volume gets no files
  Claim saved = {};
  std::int64_t saved_size_bytes = 0;  // of its files, with their holes
  std::string cluster_id = {};
  bool replaces = false;  // a folder that is there; else that is kept

  static void fields(auto& self, auto visit) {
    visit("action", self.action);
    visit("claim", self.claim);
    visit("repository", self.repository);
    visit("backup", self.backup);
    visit("snapshot", self.snapshot);
    visit("saved", self.saved);
    visit("savedSizeBytes", self.saved_size_bytes);
    visit("clusterID", self.cluster_id);
    visit("replaces", self.replaces);
  }
};
constexpr std::array<std::string_view, 5> names_of(ClaimRequest::Action) {
  return {"unknown", "flush", "save", "restore", "discard"};
}

struct ClaimResult {
  std::int64_t used_bytes = 0;
  bool is_kept = false;
  std::string error = {};
  std::string inconsistency = {};  // why the snapshot is not of one moment
  std::int64_t paused_ms = 0;      // the longest time for which its containers were frozen
  protocol::FolderVersion folder = {};

  static void fields(auto& self, auto visit) {
    visit("usedBytes", self.used_bytes);
    visit("kept", self.is_kept);
    visit("error", self.error);
    visit("inconsistency", self.inconsistency);
    visit("pausedMilliseconds", self.paused_ms);
    visit("folder", self.folder);
  }
};

struct ClaimJob {
  Context* context;
  const node::Config* config;
  ClaimRequest request;

  bool is_local() const { return request.claim.kind == Claim::Kind::local; }
  boards::replication::Layout layout() const;
};

/// For a job on a board, of which only the last line is shown: with the remedies in the message.
Error in_one_line(const Error& error);

/// Where the job mounts a replicated volume. No namespace has such a name.
std::string volume_mount_point();

/// Has `board` run the job, and shows its progress.
Task<Result<ClaimResult>> run_claim_job(Context* context, Board board, ClaimRequest request);
/// The job itself. It reads the request from its standard input.
Command claim_job(Context* context, const node::Config* config);

}  // namespace tripod::operations
