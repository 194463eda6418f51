#include "firmware/operations/provisioning/problems.h"

#include <algorithm>

#include "firmware/management/changes/validation.h"
#include "firmware/node/config/plausible.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"

namespace tripod::operations {
namespace {

constexpr std::pair<std::string_view, std::string_view> flags_by_setting[] = {
    {"apiserver.service-cluster-ip-range", "service-cidr"},
    {"balancer.virtual-ip", "virtual-ip"},
    {"board.address", "address"},
    {"board.gateway", "gateway"},
    {"board.nameservers", "nameservers"},
    {"board.ntp-servers", "ntp-servers"},
    {"services.load-balancer-pool", "load-balancer-pool"}};

/// Empty unless exactly one setting changes.
std::string only_changed_setting(const Change& change) {
  const auto names =
      management::changed_names(change.base.settings, {.settings = change.next.settings});
  return names.size() == 1 ? names.front() : "";
}

/// For a refusal that is about the board's state, or that only the board can find.
Explanation describe_other_refusal(const Change& change, const Error& error, Explanation known) {
  const std::string& board = change.board.label();
  if (error == ErrorCode::conflict)
    return {
        .reason = std::format(
            "Another change or an update is under way on {}. Try again when it has ended.", board)};
  if (error == ErrorCode::no_space)
    return {.reason = std::format("The disk of {} is full. Free some space first.", board)};
  if (error == ErrorCode::invalid && known.field.empty())
    known.field = only_changed_setting(change);
  return known;
}

bool is_server_name(std::string_view name) {
  if (boards::parse_ip(name)) return true;
  if (name.starts_with("*.")) name.remove_prefix(2);
  const auto is_label = [](std::string_view label) {
    return !label.empty() && label.size() <= 63 && std::ranges::all_of(label, [](unsigned char c) {
      return std::isalnum(c) != 0 || c == '-' || c == '_';
    });
  };
  return name.size() <= 253 && std::ranges::all_of(split(name, '.'), is_label);
}

}  // namespace

std::vector<Explanation> reasons_for_refusal(const Context& context, const Change& change,
                                             const Error& error, Explanation known) {
  const auto find = [&](bool on_trial) {
    return management::find_change_problems(context.world, change.base, change.next,
                                            {change.data == "keep", on_trial});
  };
  const ini::Problems problems =
      error == ErrorCode::invalid ? find(change.on_trial) : ini::Problems();
  if (!problems.any()) return {describe_other_refusal(change, error, std::move(known))};
  if (problems.settings().empty()) {
    return {
        Explanation{only_changed_setting(change),
                    change.next.config()
                        ? "The board cannot use this certificate or key. Each certificate needs "
                          "its own key, both in the PEM format."
                        : std::format("The settings of {} cannot be read.", change.board.label())}};
  }
  std::vector<Explanation> reasons;
  for (const auto& [setting, reason] : problems.settings()) {
    const bool needs_no_trial = setting == "board.data-disk" && !find(false).any();
    reasons.push_back({setting.empty() ? only_changed_setting(change) : setting,
                       as_sentence(reason), needs_no_trial ? "no-rollback" : ""});
  }
  return reasons;
}

std::unexpected<Error> explain_refusal(const Context& context, const Change& change, Error error) {
  if (!context.console.is_page()) return std::unexpected(std::move(error));
  Explanation first = reasons_for_refusal(context, change, error).front();
  return explain(std::move(first), std::move(error));
}

Result<node::Config> checked_config(const Profile& profile) {
  auto config = profile.config();
  const ini::Problems problems =
      config ? node::find_implausible(*config) : node::find_config_problems(profile.settings);
  if (config && !problems.any()) return config;
  const Error error = config ? problems.error().error() : config.error();
  if (problems.settings().empty())
    return fail_with({.reason = "A value has a quote that is not closed, or is too long."}, error);
  for (const ini::SettingProblem& problem : problems.settings()) {
    for (const auto& [setting, flag] : flags_by_setting) {
      if (problem.setting == setting)
        return fail_with({std::string(flag), as_sentence(problem.reason)}, error);
    }
  }
  const ini::SettingProblem& first = problems.settings().front();
  return fail_with({first.setting, as_sentence(first.reason)}, error);
}

Result<> check_server_names(const Context& context, const TextList& names) {
  for (const std::string& name : names) {
    if (is_server_name(name)) continue;
    const std::string text = std::format(
        "\"{}\" is no DNS name; expected one such as cluster.example.org, without https://, a port "
        "or a path",
        name);
    if (context.console.is_page()) return refuse({"names", as_sentence(text)}, "{}", text);
    context.warn("--names: " + text);
  }
  return {};
}

}  // namespace tripod::operations
