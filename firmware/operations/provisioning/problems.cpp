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
Error describe_other_refusal(const Change& change, const Error& error) {
  const std::string& board = change.board.label();
  if (error == ErrorCode::conflict)
    return {
        error.code,
        std::format("another change or an update is under way on {}; try again when it has ended",
                    board)};
  if (error == ErrorCode::no_space)
    return explain({.remedies = {remedy::show_disk(board)}},
                   {error.code, std::format("the disk of {} is full", board)})
        .error();
  if (error != ErrorCode::invalid || !details_of(error).field.empty()) return error;
  return explain({.field = only_changed_setting(change)}, error).error();
}

std::string with_setting(std::string_view setting, std::string_view reason) {
  return std::format("{}{}{}", setting, setting.empty() ? "" : ": ", reason);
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

std::vector<Error> reasons_for_refusal(const Context& context, const Change& change,
                                       const Error& error) {
  const auto find = [&](bool on_trial) {
    return management::find_change_problems(context.world, change.base, change.next,
                                            {change.data == "keep", on_trial});
  };
  const ini::Problems problems =
      error == ErrorCode::invalid ? find(change.on_trial) : ini::Problems();
  if (!problems.any()) return {describe_other_refusal(change, error)};
  const std::string only = only_changed_setting(change);
  if (problems.settings().empty()) {
    if (!change.next.config())
      return {refuse({.field = only}, "the settings cannot be read").error()};
    return {refuse({.field = only},
                   "the board cannot use this certificate or key; each certificate needs its own "
                   "key, both in the PEM format")
                .error()};
  }
  std::vector<Error> reasons;
  for (const auto& [setting, reason] : problems.settings()) {
    const bool needs_no_trial = setting == "board.data-disk" && !find(false).any();
    reasons.push_back(refuse({.field = setting.empty() ? only : setting,
                              .override_flag = needs_no_trial ? "no-rollback" : ""},
                             "{}", reason)
                          .error());
  }
  return reasons;
}

std::unexpected<Error> explain_refusal(const Context& context, const Change& change, Error error) {
  const std::vector<Error> reasons = reasons_for_refusal(context, change, error);
  Error all = reasons.front();
  if (all.message == error.message) return std::unexpected(std::move(all));
  context.progress(error.message);
  if (error != ErrorCode::invalid) return std::unexpected(std::move(all));
  TextList lines;
  for (const Error& each : reasons)
    lines.push_back(with_setting(details_of(each).field, each.message));
  all.message = std::format("{}: {}", change.board.label(), join(lines, "\n"));
  return std::unexpected(std::move(all));
}

Result<node::Config> checked_config(const Profile& profile) {
  auto config = profile.config();
  const ini::Problems problems =
      config ? node::find_implausible(*config) : node::find_config_problems(profile.settings);
  if (config && !problems.any()) return config;
  if (problems.settings().empty())
    return config ? problems.error() : std::unexpected(config.error());
  for (const ini::SettingProblem& problem : problems.settings()) {
    for (const auto& [setting, flag] : flags_by_setting) {
      if (problem.setting == setting)
        return refuse({.field = std::string(flag)}, "{}", problem.reason);
    }
  }
  const ini::SettingProblem& first = problems.settings().front();
  return refuse({.field = first.setting}, "{}", with_setting(first.setting, first.reason));
}

Result<> check_server_names(const Context& context, const TextList& names) {
  for (const std::string& name : names) {
    if (is_server_name(name)) continue;
    TRY(context.doubt(refuse({.field = "names"},
                             "\"{}\" is no DNS name; expected one such as cluster.example.org, "
                             "without https://, a port or a path",
                             name)));
  }
  return {};
}

}  // namespace tripod::operations
