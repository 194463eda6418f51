#pragma once
// The job that saves or restores the files of one claim, on the board that has them. It does not
// use the Kubernetes API: its caller opens the snapshot or the import of a replicated volume.

#include "firmware/admin/boards/board.h"
#include "firmware/backup/restic/claims.h"
#include "firmware/backup/restic/restic.h"
#include "firmware/kubelet/volumes/node_disks.h"
#include "platform/boards/replication/layout.h"

namespace tripod::operations {

struct ClaimRequest {
  enum class Action : std::uint8_t {
    unknown,
    flush,  // precedes the snapshot of a replicated volume
    save,
    restore,  // of a local claim: `download` and `swap` in one
    discard,  // removes `replaced`, or else what a restore has downloaded
    // With Capability::claim_groups:
    snapshot,  // takes the open snapshots of replicated volumes again, as of one moment
    // With Capability::replaced_data:
    download,  // into a folder beside that of a local claim
    swap,      // gives a local claim `replaced`, or else its download, and sets its files aside
    keep,  // sets the attached copy of a replicated volume aside, just before an import's commit
    copy_back,  // fills the open import of a replicated volume from `replaced`
  };
  Action action = Action::unknown;
  Claim claim = {};
  RepositoryAccess repository = {};
  std::string backup = {};         // its name
  std::vector<Claim> others = {};  // to save as of the same moment
  // To restore:
  std::string replaced = {};  // the id of data that were set aside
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
    visit("others", self.others, json::Empty::omitted);
    visit("replaced", self.replaced, json::Empty::omitted);
    visit("snapshot", self.snapshot);
    visit("saved", self.saved);
    visit("savedSizeBytes", self.saved_size_bytes);
    visit("clusterID", self.cluster_id);
    visit("replaces", self.replaces);
  }
};
constexpr std::array<std::string_view, 10> names_of(ClaimRequest::Action) {
  return {"unknown",  "flush",    "save", "restore", "discard",
          "snapshot", "download", "swap", "keep",    "copyBack"};
}

/// Of one claim.
struct ClaimJobOutcome {
  std::int64_t used_bytes = 0;
  bool is_kept = false;
  std::string error = {};
  std::string inconsistency = {};  // why the snapshot is not of one moment
  std::int64_t paused_ms = 0;      // the longest time for which its containers were frozen
  protocol::FolderVersion folder = {};
  std::string apart = {};     // why it is not of the same moment as the other claims of its pod
  std::string replaced = {};  // the id of the data that were set aside

  static void fields(auto& self, auto visit) {
    visit("usedBytes", self.used_bytes);
    visit("kept", self.is_kept);
    visit("error", self.error);
    visit("inconsistency", self.inconsistency);
    visit("pausedMilliseconds", self.paused_ms);
    visit("folder", self.folder);
    visit("apart", self.apart, json::Empty::omitted);
    visit("replaced", self.replaced, json::Empty::omitted);
  }
};

struct ClaimResult : ClaimJobOutcome {
  std::vector<ClaimJobOutcome> others = {};  // as in the request

  static void fields(auto& self, auto visit) {
    ClaimJobOutcome::fields(self, visit);
    visit("others", self.others, json::Empty::omitted);
  }
};

struct ClaimJob {
  Context* context;
  const node::Config* config;
  ClaimRequest request;

  bool is_local() const { return request.claim.kind == Claim::Kind::local; }
  boards::replication::Layout layout() const { return layout_of(request.claim); }
  boards::replication::Layout layout_of(const Claim& claim) const;
  /// `ground` outlives them.
  kubelet::NodeDisks disks(os::PodGround& ground) const;
  std::string new_id() const;
};

/// For a job on a board, of which only the last line is shown: with the remedies in the message.
Error in_one_line(const Error& error);

/// Where the job mounts a claim's volume. No namespace has such a name.
std::string volume_mount_point(const Claim& claim);

/// Has `board` run the job, and shows its progress.
Task<Result<ClaimResult>> run_claim_job(Context* context, Board board, ClaimRequest request);
/// The job itself. It reads the request from its standard input.
Command claim_job(Context* context, const node::Config* config);

}  // namespace tripod::operations
