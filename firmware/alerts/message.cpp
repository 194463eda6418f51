#include "firmware/alerts/message.h"

#include <algorithm>
#include <format>

#include "firmware/health/checks.h"
#include "firmware/protocol/app_report.h"
#include "platform/base/check.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/json.h"

namespace tripod::alerts {
namespace {

using protocol::AlertRecord;

constexpr std::size_t title_bytes_max = 200;
constexpr std::size_t text_bytes_max = 1600;

/// Of labels in the order of their names, as Prometheus does it.
std::string fingerprint(const json::Object& labels) {
  std::string all;
  for (const auto& [name, value] : labels) {
    all += std::string(name) + '\xff' + std::string(json::as_string(value)) + '\xff';
  }
  return std::format("{:016x}", fnv1a(all));
}

std::string summary_of(const AlertRecord& alert) {
  const health::Check* check = health::find_check(alert.alert);
  const std::string_view text = check == nullptr ? "can send alerts" : check->summary;
  if (!alert.claim.empty()) return std::format("The volume {} {}", alert.claim, text);
  if (std::islower(text[0]) == 0) return std::string(text);
  if (!alert.app.empty())
    return std::format("The application {} {}", protocol::short_app_name(alert.app), text);
  return std::format("{} {}", alert.board.empty() ? "A board" : alert.board, text);
}

std::string description_of(const AlertRecord& alert, std::string_view separator) {
  std::string subject = alert.claim.empty() ? alert.board : alert.claim;
  if (!alert.app.empty()) subject = protocol::short_app_name(alert.app);
  const std::string detail =
      std::format("{}: {}", subject.empty() ? "cluster" : subject, alert.detail);
  return std::format("{}{}", detail,
                     alert.fix.empty() ? "" : std::format("{}Remedy: {}", separator, alert.fix));
}

bool is_notice(const AlertRecord& alert) {
  const health::Check* check = health::find_check(alert.alert);
  return check != nullptr && check->severity == health::Severity::notice;
}

/// A label identifies the alert, so it stays when a warning turns into an error. The cluster
/// survives the loss of one board, and receivers route by this label.
std::string_view severity_label(const AlertRecord& alert) {
  if (is_notice(alert)) return "info";
  const health::Check* check = health::find_check(alert.alert);
  const bool is_critical = check != nullptr && check->severity == health::Severity::error &&
                           check->id != health::CheckId::board_gone;
  return is_critical ? "critical" : "warning";
}

json::Object form(const AlertRecord& alert) {
  json::Object labels{{"alertname", alert.alert}};
  if (!alert.board.empty()) labels["instance"] = alert.board;
  if (!alert.claim.empty()) {
    const std::size_t slash = alert.claim.find('/');
    labels["namespace"] = alert.claim.substr(0, slash);
    labels["persistentvolumeclaim"] = alert.claim.substr(slash + 1);
  }
  if (const auto parts = split(alert.app, '/'); parts.size() == 3) {
    labels["namespace"] = parts[0];
    labels["owner_kind"] = parts[1];
    labels["owner_name"] = parts[2];
  }
  json::Object annotations{{"description", description_of(alert, ". ")},
                           {"summary", summary_of(alert)}};
  if (alert.is_firing() && !alert.impact.empty()) annotations["impact"] = alert.impact;
  labels["severity"] = severity_label(alert);
  const std::string mark = fingerprint(labels);
  return {{"status", alert.is_firing() ? "firing" : "resolved"},
          {"labels", std::move(labels)},
          {"annotations", std::move(annotations)},
          {"startsAt", alert.began},
          {"endsAt", alert.is_firing() ? "0001-01-01T00:00:00Z" : alert.ended},
          {"generatorURL", ""},
          {"fingerprint", mark}};
}

/// Nothing if `is_detailed` and it is too long.
std::optional<std::string> list_alerts(Alerts alerts, bool is_detailed) {
  std::string text;
  for (const AlertRecord& alert : alerts) {
    if (alert.is_firing() && text.empty() && !alert.impact.empty()) text = alert.impact + "\n\n";
  }
  for (std::size_t i = 0; i < alerts.size(); ++i) {
    const AlertRecord& alert = alerts[i];
    const std::string entry = std::format(
        "[{}] {}", alert.alert, is_detailed ? description_of(alert, "\n") : summary_of(alert));
    if (i > 0) text += is_detailed ? "\n\n" : "\n";
    if (text.size() + entry.size() > text_bytes_max) {
      if (is_detailed) return std::nullopt;
      return std::format("{}{} more; see: tripod status", text, alerts.size() - i);
    }
    text += entry;
  }
  return text;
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

std::string alertmanager_message(Alerts alerts) {
  json::Array all;
  for (const AlertRecord& alert : alerts) all.push_back(form(alert));
  const json::Value status = alerts.front().is_firing() ? "firing" : "resolved";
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

PlainMessage plain_message(Alerts alerts) {
  CHECK(!alerts.empty());
  std::vector<AlertRecord> sorted(alerts.begin(), alerts.end());
  std::ranges::stable_sort(sorted, std::greater(), [](const AlertRecord& each) {
    return std::pair(each.is_error, !is_notice(each));
  });
  const AlertRecord& first = sorted.front();
  PlainMessage message;
  if (first.is_firing())
    message.urgency =
        first.is_error ? PlainMessage::Urgency::error : PlainMessage::Urgency::warning;
  constexpr std::array prefixes = {"Resolved", "Warning", "Error"};
  std::string_view prefix = prefixes.at(std::to_underlying(message.urgency));
  if (first.is_firing() && is_notice(first)) prefix = "Notice";
  message.title = std::format("{}: {}", first.alert == test_alert_name ? "Test" : prefix,
                              summary_of(first).substr(0, title_bytes_max));
  if (sorted.size() > 1) message.title += std::format(", and {} more", sorted.size() - 1);
  message.text = list_alerts(sorted, first.is_firing()).value_or(*list_alerts(sorted, false));
  std::ranges::replace_if(message.title, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  std::ranges::replace_if(message.text, [](unsigned char c) { return c < ' ' && c != '\n'; }, ' ');
  message.text = to_utf8(message.text);
  return message;
}

}  // namespace tripod::alerts
