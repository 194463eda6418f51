#pragma once
// One run of an import, and its steps. Each can be repeated after an interruption.
// Loop thread only.

#include "firmware/claims/objects/discovery.h"
#include "firmware/claims/objects/readiness.h"
#include "firmware/migration/folder/export_folder.h"
#include "firmware/migration/import/plan/plan.h"

namespace tripod::operations::importing {

struct Run {
  Context* context;
  const protocol::Import* request;
  const ExportFolder* folder;
  Session session;
  kube::Client client;  // it repeats its calls
  Plan plan = {};
  std::map<std::string, ArchiveSummary> archives = {};  // that are verified, by claim
  std::vector<std::string> errors = {};
  objects::WorkloadStates workloads = {};
};

/// Verifies the archives, and tries the transfer pods by dry runs.
Task<Result<>> check_claim_data(Run* run);
/// Removes the transfer pods of earlier runs, and starts the image on each board that needs it.
Task<Result<>> try_transfer_image(Run* run);
/// The claim exists, and is held. It is released when it has its files.
Task<Result<>> fill_claim(Run* run, ClaimImport* claim);

/// objects::execute_plan() with the folder as its source.
Task<Result<>> carry_out(Run* run);

/// What the dry run and the question show. Pure.
operations::Plan describe_plan(const Plan& plan, const ExportIndex& index);
Output report(const Run& run);

}  // namespace tripod::operations::importing
