#pragma once
// A problem, and the forms in which people and programs get it. Pure.
//
// What is "for the page" names no command, flag, file or key of a setting.

#include "firmware/health/checks.h"
#include "firmware/protocol/requests/command_line.h"
#include "platform/base/metrics.h"
#include "platform/json/json.h"

namespace tripod::health {

/// Both are empty for the whole cluster.
struct Subject {
  std::string name = {};   // of a board or a Node, or "kubeconfig"
  std::string claim = {};  // of a volume: "namespace/name"

  /// "board-1", "volume shop/db" or "cluster".
  std::string text() const;
};

struct Remedy {
  /// The advice, with the command. Empty if another remedy's text covers this one.
  std::string text;
  std::optional<protocol::CommandLine> command = {};
  bool needs_input = false;    // the command has a placeholder, such as FILE
  std::string condition = {};  // for the page
  std::string advice = {};     // for the page; with a command, the label of its button

  /// The same behind a condition: after("if it is lost").
  Remedy after(std::string_view when) &&;
  Remedy after(std::string_view when, std::string_view for_page) &&;
  Remedy without_text() &&;
};

struct Problem {
  CheckId id;
  Subject subject;
  std::string message;  // without a capital letter and a full stop
  std::vector<Remedy> remedies;
  Severity severity = check_of(id).severity;
  std::string detail = {};  // for the page, unless the message will do

  bool is_error() const { return severity == Severity::error; }
  /// A heading with the subject.
  std::string title() const;
  /// All remedies in one line.
  std::string fix() const;
};
using Problems = std::vector<Problem>;

/// For `tripod status -o json`, the dashboard and the console.
json::Value to_json(const Problems& problems);
/// For `tripod status`.
std::string to_text(const Problems& problems);
/// Replaces the series of tripod_problem. `problems` is from to_json().
void set_problem_metric(metrics::Registry& registry, const json::Value& problems);

}  // namespace tripod::health
