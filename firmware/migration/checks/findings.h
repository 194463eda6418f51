#pragma once
// What the checks of one report read, and where they record what they find. Pure.

#include <map>
#include <set>

#include "firmware/migration/check.h"
#include "firmware/migration/checks/ranges.h"
#include "firmware/migration/dependencies.h"
#include "firmware/migration/objects/inventory.h"

namespace tripod::migration {

/// An object, or a file that is none.
struct Subject {
  std::string name;
  std::string file = {};

  Remark remark(std::string_view detail) const { return {name, std::string(detail), file}; }
  friend auto operator<=>(const Subject&, const Subject&) = default;
};

/// The cluster or the repository that is checked.
struct Source {
  Inventory objects;
  std::vector<Classification> classifications;
  StoragePlan storage;
  std::vector<std::string> files = {};  // of each object, if they are manifests
  ClusterRanges ranges = {};
  bool is_of_manifests = false;

  Subject subject(std::size_t index) const;
};

class Findings {
 public:
  /// `detail` is printed, so it must not be a value that could be secret. A null row is ignored.
  void add(const Dependency* row, const Subject& subject, std::string_view detail = {});
  void add(std::string_view id, const Subject& subject, std::string_view detail = {});
  void remove(std::string_view id);

  bool has(std::string_view id) const;
  std::set<std::string> details_of(std::string_view id) const;
  std::vector<const Dependency*> rows_of(const Subject& subject) const;
  /// In the order of the table.
  std::vector<Finding> list() const;

  std::set<Remark> not_saved;
  std::set<Remark> not_checked;

 private:
  std::map<const Dependency*, std::map<Subject, std::set<std::string>>> details_;
};

}  // namespace tripod::migration
