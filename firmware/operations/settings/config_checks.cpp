#include "firmware/operations/settings/config_checks.h"

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/changes/profiles.h"
#include "firmware/apiserver/kinds/rows.h"
#include "firmware/backup/targets/target_access.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/management/backups/claim_folders.h"
#include "firmware/management/identity.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/operations/provisioning/steps.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

/// What some boards have together.
struct SharedSettings {
  bool has_controller_manager = false;
  bool has_scheduler = false;
  std::set<std::string> service_ranges;

  void add(const Profile& profile) {
    const auto config = profile.config();
    if (!config) return;
    has_controller_manager = has_controller_manager || config->has(node::Role::controller_manager);
    has_scheduler = has_scheduler || config->has(node::Role::scheduler);
    if (config->has(node::Role::apiserver))
      service_ranges.insert(config->apiserver.options.service_cluster_ip_range);
  }
  friend bool operator==(const SharedSettings&, const SharedSettings&) = default;
};

Result<> check_access(const Context& context, const Change& change) {
  const auto identity = management::identity_in(change.next);
  if (!identity || identity == management::identity_in(change.base) ||
      pki::is_signed_by(context.admin.client_certificate_data, identity->authority_pem))
    return {};
  return refuse(
      {.override_flag = "force"},
      "{} would no longer accept your certificate: these files have the CA of another cluster",
      change.board.label());
}

/// A board may keep the passphrase that it has for its present repository.
Result<> check_passphrases(const Context& context, const std::vector<Change>& changes,
                           Overrides overrides) {
  std::set<std::string> warnings;
  for (const Change& change : changes) {
    const auto next = repository_access_of(change.next);
    if (!next) continue;
    const RepositoryAccess base = repository_access_of(change.base).value_or(RepositoryAccess());
    const bool is_new = next->target != base.target || next->passphrase != base.passphrase;
    const Result<> usable = node::check_new_restic_passphrase(next->passphrase);
    if (is_new && !usable && !overrides.may_apply_unsafe_settings())
      return refuse({.field = "backup.passphrase-file", .override_flag = "force"},
                    "{}. Go on only for a repository that has it already", usable.error().message);
    if (!next->passphrase_warning.empty()) warnings.insert(next->passphrase_warning);
  }
  for (const std::string& warning : warnings) context.warn(warning);
  return {};
}

void warn_of_problem(const Context& context, const health::Problem& problem) {
  context.warn(problem.text(), {.remedies = problem.remedies});
}

/// Names the claims that a new target will not hold.
Task<void> warn_of_unsaved_claims(Context* context, const std::vector<Change>* changes) {
  for (const Change& change : *changes) {
    const auto before = change.base.config();
    const auto after = change.next.config();
    const auto scope = after ? management::backup_scope_of(*after) : std::nullopt;
    if (!scope || (before && before->backup.target == after->backup.target &&
                   scope == management::backup_scope_of(*before)))
      continue;
    const Cluster cluster{.boards = {change.board}};
    const auto listing = co_await list_claims(context, &cluster);
    if (!listing) continue;  // `tripod status` names them, too
    for (const health::Problem& problem : health::diagnose_backup_scope(*listing, *scope))
      warn_of_problem(*context, problem);
    co_return;
  }
}

void warn_of_foreign_pool(const Context& context, const std::vector<Change>& changes) {
  Cluster after;
  for (const Change& change : changes) {
    const auto config = change.next.config();
    if (!config ||
        config->controller_manager.load_balancer_pool == change.board.status.load_balancer_pool)
      continue;
    after.boards.push_back(change.board);
    after.boards.back().status.load_balancer_pool = config->controller_manager.load_balancer_pool;
  }
  if (after.boards.empty()) return;
  for (const health::Problem& problem :
       health::diagnose(facts_of(after), context.world.clock.wall_now())) {
    if (problem.id == health::CheckId::pool_outside_network) warn_of_problem(context, problem);
  }
}

/// Kubernetes accepts any name, because a CRD may bring it later. No CRD joins a built-in group.
bool is_misspelt_resource(std::string_view name) {
  const std::string_view plural = name.substr(0, name.find('.'));
  const std::string_view group = name.substr(std::min(plural.size() + 1, name.size()));
  bool is_built_in = false;
  for (const apiserver::Resource& row : apiserver::kinds::all_rows()) {
    if (row.kind.group != group) continue;
    if (plural == "*" || row.plural == plural) return false;
    is_built_in = true;
  }
  return is_built_in;
}

void warn_of_unencrypted_resources(const Context& context, const std::vector<Change>& changes) {
  const auto file_of = [](const Profile& profile) {
    const auto config = profile.config();
    return config ? profile.text_of(config->apiserver.encryption_file) : "";
  };
  std::set<std::string> names;
  for (const Change& change : changes) {
    const std::string text = file_of(change.next);
    const auto document = yaml::parse(text);
    if (!document || text == file_of(change.base)) continue;
    for (const json::Value& rule : json::items_of(document->value, "resources")) {
      for (const json::Value& name : json::items_of(rule, "resources"))
        names.emplace(json::as_string(name));
    }
  }
  for (const std::string& name : names) {
    if (is_misspelt_resource(name))
      context.warn(printable(std::format(
          "the encryption file names \"{}\", which is no resource, so that entry encrypts nothing; "
          "expected a plural name, for example secrets",
          name)));
  }
}

}  // namespace

Task<Result<>> check_cluster_settings(Context* context, const std::vector<Change>* changes,
                                      Overrides overrides) {
  CO_TRY(check_passphrases(*context, *changes, overrides));
  if (overrides.may_apply_unsafe_settings()) co_return Result<>{};
  SharedSettings before;
  SharedSettings after;
  for (const Change& change : *changes) {
    CO_TRY(check_access(*context, change));
    before.add(change.base);
    after.add(change.next);
  }
  // A file that does not parse is refused by its board, with the line.
  const auto parses = [](const Change& change) { return change.next.config().has_value(); };
  if (before == after || !std::ranges::all_of(*changes, parses)) co_return Result<>{};
  const Cluster cluster = co_await survey(context, Browse::never);
  for (const Board& board : cluster.boards) {
    const auto is_changed = [&](const Change& change) { return change.board.name == board.name; };
    if (!board.answers() || board.is_removed || std::ranges::any_of(*changes, is_changed)) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    before.add(profile);
    after.add(profile);
  }
  const ErrorDetails roles{.field = "node.roles", .override_flag = "force"};
  if (before.has_controller_manager && !after.has_controller_manager)
    co_return refuse(roles, "no board would have the role controller-manager");
  if (before.has_scheduler && !after.has_scheduler)
    co_return refuse(roles, "no board would have the role scheduler");
  if (after.service_ranges.size() > std::max<std::size_t>(before.service_ranges.size(), 1))
    co_return refuse({.field = "apiserver.service-cluster-ip-range", .override_flag = "force"},
                     "apiserver.service-cluster-ip-range must be the same on all boards");
  co_return Result<>{};
}

Task<void> warn_of_consequences(Context* context, const std::vector<Change>* changes) {
  for (const Change& change : *changes)
    warn_of_card_settings(*context, change.board, change.base.settings, change.next.settings);
  warn_of_foreign_pool(*context, *changes);
  warn_of_unencrypted_resources(*context, *changes);
  co_await warn_of_unsaved_claims(context, changes);
}

}  // namespace tripod::operations
