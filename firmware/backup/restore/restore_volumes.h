#pragma once
// The last step of `tripod restore`: the data of the volumes.

#include "firmware/backup/restore/source.h"

namespace tripod::operations {

/// `undecided`: its data are left alone, and it is not known whether they are the newer ones.
/// `unsaved`: no backup holds such a claim.
enum class RestoreOutcome : std::uint8_t { restored, kept, skipped, failed, undecided, unsaved };
constexpr std::array<std::string_view, 6> names_of(RestoreOutcome) {
  return {"restored", "kept", "skipped", "failed", "undecided", "unsaved"};
}

struct VolumeRestore {
  Context* context;
  const Cluster* cluster;  // as it is restored
  const BackupSource* source;
  BackupReader* reader;            // of the source's file
  std::vector<SavedVolume> saved;  // its replicated volumes
  std::vector<Member> left_out;
  Output output;
  bool skips_data = false;     // it only reports which volumes are lost
  bool keeps_folders = false;  // whatever their origin
  bool leaves_absent_workers_out = false;

  /// Adds a claim to the output. One that has failed makes the exit code 1.
  void report(const std::string& claim, RestoreOutcome outcome, const std::string& message);
  void report_restored(const std::string& claim, const Claim& files, const std::string& board);
  /// Adds the command that gives the claim its best saved data, if any backup has some.
  void advise(const Claim& claim, bool if_lost);
};

/// Restores the volumes whose data are gone, and adds each to the output. A failure with one does
/// not stop the others.
Command restore_volumes(VolumeRestore restore);

}  // namespace tripod::operations
