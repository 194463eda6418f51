#pragma once
// The result of `tripod export --check`, and its text. It has no value of a Secret. Pure.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firmware/migration/storage.h"
#include "platform/json/json.h"

namespace tripod::migration {

enum class Verdict : std::uint8_t { works, replaced, needs_change, not_checked };
constexpr auto names_of(Verdict) {
  return std::array{"works", "replaced", "needs-change", "not-checked"};
}

/// An object or a file, and what the report says about it.
struct Remark {
  std::string subject;  // "Deployment shop/web"
  std::string detail = {};
  std::string file = {};  // only for manifests

  friend auto operator<=>(const Remark&, const Remark&) = default;
  static void fields(auto& self, auto visit) {
    visit("subject", self.subject);
    visit("detail", self.detail);
    visit("file", self.file);
  }
};

/// A row of the table of dependencies, and where it was found.
struct Finding {
  std::string id;
  std::string name;
  Verdict verdict = Verdict::works;
  std::string remedy;
  std::vector<Remark> uses = {};

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("name", self.name);
    visit("verdict", self.verdict);
    visit("remedy", self.remedy);
    visit("uses", self.uses);
  }
};

struct WorkloadVerdict {
  std::string subject;
  std::string file = {};
  Verdict verdict = Verdict::works;
  std::vector<std::string> findings = {};  // the ids of those that decide the verdict

  static void fields(auto& self, auto visit) {
    visit("subject", self.subject);
    visit("file", self.file);
    visit("verdict", self.verdict);
    visit("findings", self.findings);
  }
};

struct CopiedClaim {
  std::string claim;  // "namespace/name"
  StorageTarget target = StorageTarget::kept;
  std::int64_t capacity_bytes = 0;
  std::optional<std::int64_t> used_bytes = {};

  static void fields(auto& self, auto visit) {
    visit("claim", self.claim);
    visit("target", self.target);
    visit("capacityBytes", self.capacity_bytes);
    visit("usedBytes", self.used_bytes);
  }
};

/// A claim whose use is not known counts with its capacity.
struct Room {
  std::int64_t folder_bytes = 0;
  std::int64_t local_bytes = 0;       // on all boards together
  std::int64_t replicated_bytes = 0;  // the same, for both copies

  static void fields(auto& self, auto visit) {
    visit("folderBytes", self.folder_bytes);
    visit("localBytes", self.local_bytes);
    visit("replicatedBytes", self.replicated_bytes);
  }
};

/// An argument of `tripod adopt`.
struct SetupArgument {
  std::string name;  // "--service-cidr", or a setting such as "ingress.controller"
  std::string value;
  std::string reason;

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("value", self.value);
    visit("reason", self.reason);
  }
};

struct Report {
  bool is_of_manifests = false;
  std::int64_t objects = 0;
  std::vector<WorkloadVerdict> workloads;
  std::vector<Finding> findings;  // in the order of the table
  std::vector<CopiedClaim> copied;
  std::vector<Remark> not_saved;
  std::vector<std::string> with_empty_dir;  // workloads
  Room room;
  std::vector<SetupArgument> setup;
  std::vector<Remark> not_checked;  // the caller may add what it could not read

  static void fields(auto& self, auto visit) {
    visit("ofManifests", self.is_of_manifests);
    visit("objects", self.objects);
    visit("workloads", self.workloads);
    visit("findings", self.findings);
    visit("copied", self.copied);
    visit("notSaved", self.not_saved);
    visit("withEmptyDir", self.with_empty_dir);
    visit("room", self.room);
    visit("setup", self.setup);
    visit("notChecked", self.not_checked);
  }
};

/// Ends with a line end.
std::string report_text(const Report& report);

}  // namespace tripod::migration
