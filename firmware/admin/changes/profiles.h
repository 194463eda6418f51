#pragma once
// Makes the profiles of boards out of others: for another name, another address, another machine.

#include "firmware/admin/changes/authorities.h"
#include "firmware/admin/changes/changes.h"

namespace tripod::operations {

/// old -> new
using Renames = std::map<std::string, std::string>;
/// Replaces whole names and addresses, in one pass.
std::string rename_in(std::string_view text, const Renames& renames);

/// Of "192.168.1.11/24", or the first of a range.
std::string ip_of(std::string_view prefix);
/// Whether the setting with this SECTION.KEY has the board's own address.
bool names_own_address(std::string_view key);
/// Sets each value to what `edit` makes of its name and value.
Result<> edit_values(
    Profile& profile,
    const std::function<std::string(const std::string&, const std::string&)>& edit);

/// For `member`, from the profile of another board. It has new keys, and nothing that belongs to
/// the other's hardware.
Result<Profile> derive_profile(const Context& context, Profile other, const Member& member,
                               const Authorities& authorities);
/// The settings of a worker that reaches the API at the URL `server`, with the files that it shares
/// with `model`. reissue() adds its certificate.
Result<Profile> derive_worker_profile(const Profile& model, const Member& worker,
                                      const std::string& server);
/// For the board of an API server while no other one answers: its settings in the context's home,
/// with the CAs that `etcd_board` has now.
Result<Profile> derive_from_folder(const Context& context, Profile etcd_board, const Member& member,
                                   const Authorities& authorities);
/// Whether such a board has the setting of this SECTION.KEY, SECTION.KEY=VALUE or SECTION.KEY-.
bool is_for_role(BoardRole role, std::string_view assignment);
bool is_for_workers(std::string_view assignment);
/// Lists these members in [etcd] initial-cluster, in place of a way to join.
Result<> set_members(Profile& profile, const std::vector<Member>& members, std::string_view state);
/// Moves its files to where the machine of `target` keeps them.
Result<> fit_to(Profile& profile, const Profile& target);

/// `assignment`: SECTION.KEY=VALUE, SECTION.KEY=@LOCAL-FILE, or SECTION.KEY- to remove it.
Result<> assign(const Context& context, Profile& profile, std::string_view assignment);
/// As SECTION.KEY=@FILE, for a file with that content.
Result<> assign_file(Profile& profile, std::string_view name, Bytes content);
/// The settings and pki/ of a board's folder as `tripod init` writes it, or a single tripod.ini.
Result<> load_folder(const Context& context, const std::string& path, Profile& profile);
/// Keeps NAME/tripod.ini in the context's home, where later commands look for addresses.
Result<> record_board(const Context& context, const Profile& profile);

/// All boards of a cluster, and how clients reach it.
struct Site {
  std::vector<Profile> profiles;  // by name
  std::string virtual_ip;
  std::string server;  // of kubeconfigs
};
/// The URL of the virtual IP, else of a balancer, else of an API server. `boards` include a member.
std::string server_for_workers(std::string_view virtual_ip, std::span<const node::Config> boards);

}  // namespace tripod::operations
