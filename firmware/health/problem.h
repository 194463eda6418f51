#pragma once
// A problem, and the forms in which people and programs get it. Pure.
//
// Messages, conditions and advice are written once, for all readers. They name no command or flag.

#include "firmware/health/checks.h"
#include "firmware/protocol/requests/command_line.h"
#include "platform/base/metrics.h"
#include "platform/json/json.h"

namespace tripod::health {

/// All are empty for the whole cluster.
struct Subject {
  std::string name = {};   // of a board or a Node, or "kubeconfig"
  std::string claim = {};  // of a volume: "namespace/name"
  std::string app = {};    // "namespace/Kind/name"

  /// "board-1", "volume shop/db", "application shop/web" or "cluster".
  std::string text() const;
};

struct Remedy {
  std::string advice;  // with a command, the label of its button
  std::optional<protocol::CommandLine> command = {};
  bool needs_input = false;  // the command has a placeholder, such as FILE
  std::string condition = {};
  std::string external_command = {};  // see remedy::external()

  /// The same behind a condition: after("if it is lost").
  Remedy after(std::string_view when) &&;
  /// For a terminal: the condition, and then the command line or else the advice.
  std::string text() const;
};

struct Problem {
  CheckId id;
  Subject subject;
  std::string message;  // without a capital letter and a full stop
  std::vector<Remedy> remedies;
  Severity severity = check_of(id).severity;
  /// What a board has reported, word for word. It may name files and commands, so the page shows it
  /// only among the technical details.
  std::string cause = {};
  /// Of a dead board: a line on the applications that are down, and one on those that have moved.
  std::string impact = {};

  bool is_error() const { return severity == Severity::error; }
  /// A heading with the subject.
  std::string title() const;
  /// The message with its cause.
  std::string text() const;
  /// All remedies in one line.
  std::string fix() const;
};
using Problems = std::vector<Problem>;

json::Value to_json(const std::vector<Remedy>& remedies);
/// For `tripod status -o json`, the dashboard and the console.
json::Value to_json(const Problems& problems);
/// For `tripod status`.
std::string to_text(const Problems& problems);
/// Replaces the series of tripod_problem. `problems` is from to_json().
void set_problem_metric(metrics::Registry& registry, const json::Value& problems);

}  // namespace tripod::health
