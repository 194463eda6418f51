#pragma once
// The table of what other clusters depend on, and how its rows are recognized. Pure.

#include <span>
#include <string_view>

#include "firmware/migration/classify.h"
#include "firmware/migration/report.h"

namespace tripod::migration {

/// Patterns with blanks between them, in which "*" stands for any text.
using Patterns = std::string_view;

struct Dependency {
  std::string_view id;
  std::string_view name;
  Verdict verdict;
  Origin origin = Origin::user;  // of its parts
  StorageTarget storage = StorageTarget::kept;

  // These recognize its parts.
  Patterns images = {};   // without the tag, and with any registry or path before them
  Patterns charts = {};   // CHART or NAMESPACE/CHART
  Patterns kinds = {};    // KIND.GROUP; also their definitions
  Patterns objects = {};  // KIND/NAMESPACE/NAME, and perhaps @KEY=VALUE for a label or annotation
  Patterns addons = {};   // MANIFEST/NAME of an object that k3s applies

  // These recognize its use.
  Patterns provisioners = {};
  Patterns fields = {};        // KEY=VALUE at any depth, so also labels and annotations
  Patterns host_paths = {};    // and all below them
  Patterns words = {};         // in shell scripts and playbooks
  std::string_view rule = {};  // describes what the code in checks/ looks for

  std::string_view remedy;
};

/// One of the lists of patterns, such as &Dependency::images.
using Sign = Patterns Dependency::*;

std::span<const Dependency> dependencies();
/// Aborts if there is no such row: for ids in our own code.
const Dependency& dependency(std::string_view id);

bool matches_any(Patterns patterns, std::string_view text);
/// Also true if what follows any slash of `path` matches.
bool matches_path_end(Patterns patterns, std::string_view path);

// Each returns the first row that matches, or null.
const Dependency* recognize(Sign sign, std::string_view text);
/// By `objects`, `kinds` and `addons`.
const Dependency* recognize_object(const json::Value& object);

bool is_replaced_balancer_class(std::string_view name);

}  // namespace tripod::migration
