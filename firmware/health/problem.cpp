#include "firmware/health/problem.h"

#include <format>

#include "firmware/protocol/app_report.h"
#include "platform/json/fields.h"

namespace tripod::health {
namespace {

std::string_view severity_name(const Problem& problem) {
  if (problem.severity == Severity::notice) return "notice";
  return problem.is_error() ? "error" : "warning";
}

json::Object remedy_json(const Remedy& remedy) {
  json::Object shown{
      {"text", remedy.text()}, {"condition", remedy.condition}, {"advice", remedy.advice}};
  if (!remedy.command) return shown;
  json::Object flags;
  for (const auto& [name, value] : remedy.command->flags) flags[name] = value;
  shown["command"] = remedy.command->command;
  shown["arguments"] = json::write_fields(remedy.command->arguments);
  shown["flags"] = std::move(flags);
  shown["needsInput"] = remedy.needs_input;
  return shown;
}

}  // namespace

std::string Subject::text() const {
  if (!claim.empty()) return "volume " + claim;
  if (!app.empty()) return "application " + protocol::short_app_name(app);
  return name.empty() ? "cluster" : name;
}

Remedy Remedy::after(std::string_view when) && {
  condition = when;
  return std::move(*this);
}

std::string Remedy::text() const {
  const std::string action = command                    ? command->text()
                             : external_command.empty() ? advice
                                                        : external_command;
  return condition.empty() ? action : condition + ": " + action;
}

std::string Problem::title() const {
  const std::string_view summary = check_of(id).summary;
  const bool is_sentence = summary.front() >= 'A' && summary.front() <= 'Z';
  if (is_sentence) return std::string(summary);
  const bool is_board =
      subject.claim.empty() && !subject.name.empty() && subject.name != "kubeconfig";
  return std::format("{}{} {}", is_board ? "" : "The ", subject.text(), summary);
}

std::string Problem::text() const {
  return cause.empty() ? message : message + ": " + cause;
}

std::string Problem::fix() const {
  std::string all;
  for (const Remedy& remedy : remedies) {
    // A board's own advice may have the command of a later remedy.
    if (remedy.command && all.ends_with(remedy.text())) continue;
    all += (all.empty() ? "" : "; ") + remedy.text();
  }
  return all;
}

json::Value to_json(const std::vector<Remedy>& remedies) {
  json::Array all;
  for (const Remedy& remedy : remedies) all.push_back(remedy_json(remedy));
  return all;
}

json::Value to_json(const Problems& problems) {
  json::Array all;
  for (const Problem& problem : problems) {
    all.push_back(json::Object{{"id", check_of(problem.id).name},
                               {"severity", severity_name(problem)},
                               {"subject", problem.subject.text()},
                               {"message", problem.text()},
                               {"fix", problem.fix()},
                               {"title", problem.title()},
                               {"detail", problem.message},
                               {"remedies", to_json(problem.remedies)}});
    if (!problem.impact.empty()) json::set(all.back(), {"impact"}, json::Value(problem.impact));
    if (!problem.subject.app.empty())
      json::set(all.back(), {"app"}, json::Value(problem.subject.app));
  }
  return all;
}

std::string to_text(const Problems& problems) {
  std::string text;
  for (const Problem& problem : problems) {
    if (!problem.impact.empty()) text += std::format("\n{}", problem.impact);
    text += std::format("\n{}: {}: {}\n  -> {}\n", severity_name(problem), problem.subject.text(),
                        problem.text(), problem.fix());
  }
  return text;
}

void set_problem_metric(metrics::Registry& registry, const json::Value& problems) {
  registry.remove_families("tripod_problem");
  for (const json::Value& problem : json::items_of(problems)) {
    const auto label = [&](std::string_view key) {
      return std::string(json::get_string(problem, key));
    };
    registry
        .gauge("tripod_problem", "1 for each problem that `tripod status` shows.",
               {{"check", label("id")},
                {"severity", label("severity")},
                {"subject", label("subject")}})
        .set(1);
  }
}

}  // namespace tripod::health
