#include "firmware/apiserver/request/identity.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/request/texts.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"

namespace tripod::apiserver {

namespace {

// What API servers show to kubelets, with every right there. A Node may say that it lives where an
// API server does: whoever comes with this certificate was sent by such a Node.
constexpr std::string_view kubelets_caller = "kube-apiserver-kubelet-client";
constexpr std::string_view account_prefix = "system:serviceaccount:";

void add_extra(Caller& caller, std::string key, std::string_view value) {
  for (auto& [known, values] : caller.extra) {
    if (known != key) continue;
    values.emplace_back(value);
    return;
  }
  caller.extra.emplace_back(std::move(key), std::vector{std::string(value)});
}

/// Values of the headers with these names, without empty ones.
std::vector<std::string> values_of(const http::Headers& headers,
                                   const std::vector<std::string>& names) {
  std::vector<std::string> values;
  for (const std::string& name : names) {
    const std::string wanted = lower(name);
    for (const auto& [found, value] : headers) {
      if (found == wanted && !value.empty()) values.push_back(value);
    }
  }
  return values;
}

/// From Impersonate-User, -Group, -Uid and -Extra-KEY. `more`: there are others than the first.
kube::Outcome<Caller> read_impersonated(const http::Headers& headers, bool& more) {
  constexpr std::string_view prefix = "impersonate-";
  constexpr std::string_view extra = "extra-";
  Caller caller;
  caller.user = headers.get("impersonate-user");  // of several, the first counts
  caller.uid = headers.get("impersonate-uid");
  for (const auto& [name, value] : headers) {
    if (!name.starts_with(prefix)) continue;
    const std::string_view what = std::string_view(name).substr(prefix.size());
    more = more || what != "user";
    if (what == "group") caller.groups.push_back(value);
    if (!what.starts_with(extra)) continue;
    auto key = http::percent_decode(what.substr(extra.size()), false);
    if (!key) return std::unexpected(kube::errors::bad_request(key.error().message));
    add_extra(caller, std::move(*key), value);
  }
  return caller;
}

}  // namespace

Caller server_identity() {
  return {.user = "system:apiserver",
          .groups = {std::string(masters_group), "system:authenticated"},
          .authenticated = true};
}

bool Caller::in_group(std::string_view group) const {
  return std::ranges::find(groups, group) != groups.end();
}

void Caller::join_everybody() {
  const std::string_view everybody =
      authenticated ? "system:authenticated" : "system:unauthenticated";
  if (!in_group(everybody)) groups.emplace_back(everybody);
}

json::Value Caller::to_json() const {
  json::Object info;
  info["username"] = user;
  if (!uid.empty()) info["uid"] = uid;
  if (!groups.empty()) info["groups"] = to_array(groups);
  if (!extra.empty()) {
    json::Object more;
    for (const auto& [key, values] : extra) more[key] = to_array(values);
    info["extra"] = std::move(more);
  }
  return info;
}

kube::Outcome<Caller> identify(const http::Peer& peer, WallTime now) {
  Caller caller;
  if (peer.in_process) {
    caller.user = peer.in_process_user;
    caller.groups = peer.in_process_groups;
  } else if (peer.has_untrusted_certificate) {
    return std::unexpected(kube::errors::unauthorized());
  } else if (peer.certificate) {
    const bool is_ours = peer.certificate->common_name == kubelets_caller;
    if (is_ours || peer.certificate->not_after < now)
      return std::unexpected(kube::errors::unauthorized());
    caller.user = peer.certificate->common_name;
    caller.groups = peer.certificate->organizations;
  }
  caller.authenticated = !caller.user.empty();
  if (!caller.authenticated) caller = {.user = std::string(anonymous_user)};
  caller.join_everybody();
  return caller;
}

kube::Outcome<std::optional<Caller>> impersonated(const http::Headers& headers) {
  bool asks_more = false;
  Caller wanted = TRY(read_impersonated(headers, asks_more));
  if (wanted.user.empty() && !asks_more) return std::nullopt;
  if (wanted.user.empty()) {
    return std::unexpected(
        kube::errors::bad_request("requested groups, uid or extra without impersonating a user"));
  }
  const auto account = parse_service_account_user(wanted.user);
  if (account && wanted.groups.empty()) wanted.groups = service_account_groups(account->name_space);
  wanted.authenticated =
      wanted.user != anonymous_user && !wanted.in_group("system:unauthenticated");
  wanted.join_everybody();
  return wanted;
}

std::optional<Caller> forwarded(const http::Headers& headers, const ProxyOptions& options) {
  std::vector<std::string> users = values_of(headers, options.username_headers);
  if (users.empty()) return std::nullopt;
  Caller caller{.user = std::move(users.front()),
                .groups = values_of(headers, options.group_headers),
                .authenticated = true};
  const std::vector<std::string> uids = values_of(headers, options.uid_headers);
  if (!uids.empty()) caller.uid = uids.front();
  for (const std::string& each : options.extra_headers_prefix) {
    const std::string prefix = lower(each);
    for (const auto& [name, value] : headers) {
      if (!name.starts_with(prefix)) continue;
      std::string key = name.substr(prefix.size());
      if (auto decoded = http::percent_decode(key, false)) key = std::move(*decoded);
      add_extra(caller, std::move(key), value);
    }
  }
  caller.join_everybody();
  return caller;
}

std::string service_account_user(std::string_view name_space, std::string_view name) {
  return std::format("{}{}:{}", account_prefix, name_space, name);
}

std::optional<ServiceAccountName> parse_service_account_user(std::string_view user) {
  if (!user.starts_with(account_prefix)) return std::nullopt;
  user.remove_prefix(account_prefix.size());
  const std::size_t colon = user.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const ServiceAccountName account{user.substr(0, colon), user.substr(colon + 1)};
  // A name that no service account can have is a user's: rights in a namespace do not cover it.
  const bool valid = kube::is_dns1123_label(account.name_space) &&
                     kube::check_dns1123_subdomain(account.name).empty();
  return valid ? std::optional(account) : std::nullopt;
}

std::vector<std::string> service_account_groups(std::string_view name_space) {
  return {"system:serviceaccounts", std::format("system:serviceaccounts:{}", name_space)};
}

}  // namespace tripod::apiserver
