#include "firmware/kubelet/making/user.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kube/object.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// The largest id that Kubernetes and its runtimes accept. To setuid(2) and its relatives 2^32 - 1
/// means "leave it", so the container would stay root.
constexpr std::int64_t id_max = INT32_MAX;

/// Takes the text before the first `separator` off `text`, and the separator, too.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

/// A line of /etc/passwd or /etc/group.
struct Entry {
  std::string_view name;
  std::string_view id;
  std::string_view fourth;  // a user's group, a group's members
  std::string_view home;
};

/// Takes lines off `text` up to the next entry. It allocates nothing: the image decides the text.
std::optional<Entry> take_entry(std::string_view& text) {
  while (!text.empty()) {
    std::string_view line = take_until(text, '\n');
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (std::ranges::count(line, ':') < 3) continue;
    std::array<std::string_view, 6> fields;
    for (std::string_view& field : fields) field = take_until(line, ':');
    return Entry{.name = fields[0], .id = fields[2], .fourth = fields[3], .home = fields[5]};
  }
  return std::nullopt;
}

std::optional<Entry> find_entry(std::string_view text, std::string_view Entry::* field,
                                std::string_view value) {
  while (const auto entry = take_entry(text))
    if ((*entry).*field == value) return entry;
  return std::nullopt;
}

/// Also one that is negative or too large: it must not be taken for a name.
bool is_numeric(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

Result<std::uint32_t> parse_id(std::string_view text, std::string_view what) {
  const auto id = to_number<std::int64_t>(trim(text));
  if (id && *id >= 0 && *id <= id_max) return static_cast<std::uint32_t>(*id);
  constexpr std::size_t shown_bytes_max = 32;
  return fail(ErrorCode::invalid,
              std::format("invalid {} ({}): expected a number from 0 to {}", what,
                          to_utf8(text.substr(0, shown_bytes_max)), id_max));
}

/// Nullopt: the field is not set.
Result<std::optional<std::uint32_t>> id_in(const json::Value* value, std::string_view what) {
  if (value == nullptr || value->is_null()) return std::nullopt;
  return TRY(parse_id(json::serialize(*value), what));
}

/// `wanted`: the group in the image's USER, a name or a number.
Result<std::uint32_t> find_group(std::string_view wanted, std::string_view text) {
  if (is_numeric(wanted)) return parse_id(wanted, "group id of the image");
  if (const auto entry = find_entry(text, &Entry::name, wanted))
    return parse_id(entry->id, "group id in the image's /etc/group");
  return fail(ErrorCode::invalid,
              std::format("unable to find group {}: no matching entries in group file", wanted));
}

/// Groups that list the user as a member.
Result<> add_memberships(std::string_view name, std::string_view text, User& user) {
  if (name.empty()) return {};
  while (auto entry = take_entry(text)) {
    bool is_member = false;
    while (!is_member && !entry->fourth.empty()) is_member = take_until(entry->fourth, ',') == name;
    if (is_member)
      user.groups.push_back(TRY(parse_id(entry->id, "group id in the image's /etc/group")));
  }
  return {};
}

Result<> add_groups_of_pod(const json::Value& pod, User& user) {
  for (const json::Value& given :
       json::items_of(pod, "spec", "securityContext", "supplementalGroups"))
    if (const auto id = TRY(id_in(&given, "supplementalGroups entry"))) user.groups.push_back(*id);
  if (const auto id = TRY(id_in(json::find(pod, "spec", "securityContext", "fsGroup"), "fsGroup")))
    user.groups.push_back(*id);
  return {};
}

}  // namespace

const json::Value* security(const json::Value& pod, const json::Value& container,
                            std::string_view field) {
  const json::Value* own = json::find(container, "securityContext", field);
  return own != nullptr ? own : json::find(pod, "spec", "securityContext", field);
}

json::Object user_status(const User& user) {
  std::set<std::uint32_t> groups(user.groups.begin(), user.groups.end());
  groups.insert(user.group);
  return {{"uid", user.id},
          {"gid", user.group},
          {"supplementalGroups", json::Array(groups.begin(), groups.end())}};
}

Result<User> find_user(const json::Value& pod, const json::Value& container,
                       std::string_view image_user, const UserFiles& files) {
  User user;
  const std::size_t colon = image_user.find(':');
  const std::string_view wanted_group =
      colon == std::string_view::npos ? "" : image_user.substr(colon + 1);
  std::string name(image_user.substr(0, colon));
  const auto chosen = TRY(id_in(security(pod, container, "runAsUser"), "runAsUser"));
  if (chosen) name = std::to_string(*chosen);
  if (name.empty()) name = "0";
  const bool is_name = !is_numeric(name);
  const json::Value* never_root = security(pod, container, "runAsNonRoot");
  const bool refuses_root =
      never_root != nullptr && never_root->is_bool() && never_root->get_bool();
  if (refuses_root && is_name) {
    return fail(
        ErrorCode::invalid,
        std::format("container has runAsNonRoot and image has non-numeric user ({}), cannot "
                    "verify user is non-root",
                    name));
  }
  if (!is_name) user.id = TRY(parse_id(name, "user id of the image"));
  const auto entry = is_name ? find_entry(files.passwd, &Entry::name, name)
                             : find_entry(files.passwd, &Entry::id, std::to_string(user.id));
  if (is_name && !entry) {
    return fail(ErrorCode::invalid,
                std::format("unable to find user {}: no matching entries in passwd file", name));
  }
  if (is_name) user.id = TRY(parse_id(entry->id, "user id in the image's /etc/passwd"));
  if (refuses_root && user.id == 0) {
    return fail(ErrorCode::invalid, chosen
                                        ? "container's runAsUser breaks non-root policy"
                                        : "container has runAsNonRoot and image will run as root");
  }
  if (entry && !entry->home.empty()) user.home = entry->home;
  if (const auto group = TRY(id_in(security(pod, container, "runAsGroup"), "runAsGroup"))) {
    user.group = *group;
  } else if (!chosen && !wanted_group.empty()) {
    user.group = TRY(find_group(wanted_group, files.group));
  } else if (entry && !entry->fourth.empty()) {
    user.group = TRY(parse_id(entry->fourth, "group id in the image's /etc/passwd"));
  }
  const bool strict =
      json::get_string(pod, "spec", "securityContext", "supplementalGroupsPolicy") == "Strict";
  if (!strict && entry) TRY(add_memberships(entry->name, files.group, user));
  TRY(add_groups_of_pod(pod, user));
  std::ranges::sort(user.groups);
  const auto twice = std::ranges::unique(user.groups);
  user.groups.erase(twice.begin(), twice.end());
  return user;
}

}  // namespace tripod::kubelet
