#include "firmware/alerts/message.h"

#include <algorithm>
#include <format>

#include "platform/json/json.h"

namespace tripod::alerts {
namespace {

/// Of labels in the order of their names, as Prometheus does it.
std::string fingerprint(const json::Object& labels) {
  std::string all;
  for (const auto& [name, value] : labels) {
    all += std::string(name) + '\xff' + std::string(json::as_string(value)) + '\xff';
  }
  return std::format("{:016x}", fnv1a(all));
}

json::Object form(const Alert& alert) {
  const Subject& subject = alert.finding.subject;
  const Check& text = check_of(subject.kind);
  json::Object labels{{"alertname", text.name}};
  std::string summary(text.summary);
  if (!subject.board.empty()) {
    labels["instance"] = subject.board;
    if (subject.claim.empty()) summary = subject.board + " " + summary;
  }
  if (!subject.claim.empty()) {
    const std::size_t slash = subject.claim.find('/');
    labels["namespace"] = subject.claim.substr(0, slash);
    labels["persistentvolumeclaim"] = subject.claim.substr(slash + 1);
    summary = "The volume " + subject.claim + " " + summary;
  }
  labels["severity"] = text.severity;
  std::string description = alert.finding.detail;
  if (!description.empty()) description += ' ';
  description += text.advice;
  const std::string mark = fingerprint(labels);
  return {{"status", alert.ended ? "resolved" : "firing"},
          {"labels", std::move(labels)},
          {"annotations", json::Object{{"description", description}, {"summary", summary}}},
          {"startsAt", to_rfc3339_micro(alert.began)},
          {"endsAt", alert.ended ? to_rfc3339_micro(*alert.ended) : "0001-01-01T00:00:00Z"},
          {"generatorURL", ""},
          {"fingerprint", mark}};
}

/// What all of them have in `part`.
json::Object common(const json::Array& alerts, std::string_view part) {
  json::Object shared = *json::get_object(alerts.front(), part);
  for (const json::Value& alert : alerts) {
    for (const auto& [name, value] : json::Object(shared)) {
      if (json::get_string(alert, part, name) != json::as_string(value)) json::erase(shared, name);
    }
  }
  return shared;
}

}  // namespace

std::string message(std::span<const Alert> alerts) {
  json::Array all;
  for (const Alert& alert : alerts) all.push_back(form(alert));
  const json::Value status = alerts.front().ended ? "resolved" : "firing";
  return json::serialize(json::Object{{"version", "4"},
                                      {"groupKey", "{}:{}"},
                                      {"truncatedAlerts", 0},
                                      {"status", status},
                                      {"receiver", "tripod"},
                                      {"groupLabels", json::Object()},
                                      {"commonLabels", common(all, "labels")},
                                      {"commonAnnotations", common(all, "annotations")},
                                      {"externalURL", ""},
                                      {"alerts", std::move(all)}});
}

std::string name_of(const Subject& subject) {
  const bool has_both = !subject.board.empty() && !subject.claim.empty();
  return std::format("{}/{}{}{}", check_of(subject.kind).name, subject.board, has_both ? "/" : "",
                     subject.claim);
}

std::string note_of(const Alert& alert) {
  const Finding& finding = alert.finding;
  return json::serialize(json::Object{{"alert", check_of(finding.subject.kind).name},
                                      {"board", finding.subject.board},
                                      {"claim", finding.subject.claim},
                                      {"detail", finding.detail},
                                      {"own", finding.own},
                                      {"began", to_rfc3339_micro(alert.began)}});
}

std::optional<Alert> read_note(BytesView text) {
  const auto note = json::parse(text);
  if (!note) return std::nullopt;
  const auto known = std::ranges::find(checks(), json::get_string(*note, "alert"), &Check::name);
  const auto began = parse_rfc3339(json::get_string(*note, "began"));
  if (known == checks().end() || !began) return std::nullopt;
  return Alert{.finding = {.subject = {known->kind, std::string(json::get_string(*note, "board")),
                                       std::string(json::get_string(*note, "claim"))},
                           .detail = std::string(json::get_string(*note, "detail")),
                           .own = json::get_bool(*note, "own")},
               .began = *began};
}

}  // namespace tripod::alerts
