#include "firmware/backup/namespaces/namespace_plan.h"

#include <algorithm>

#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/claims/objects/executor.h"
#include "firmware/claims/objects/rename.h"
#include "firmware/claims/objects/shared_data.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/kube/match/node_fit.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

using objects::Action;
using objects::PlannedObject;

Result<> check_skipped(NamespaceRestore& restore, const TextList& skipped) {
  const SavedNamespace& saved = restore.backup.saved;
  std::vector<std::string> labels;
  for (const json::Value& object : saved.objects) {
    if (!kube::namespace_of(object).empty()) labels.push_back(objects::label_of(object));
  }
  for (const auto& [label, why] : saved.unreadable) {
    labels.push_back(label);
    const bool is_skipped = std::ranges::any_of(skipped, [&](const std::string& each) {
      return objects::matches_label(each, labels.back());
    });
    (is_skipped ? restore.plan.warnings : restore.plan.obstacles)
        .push_back(std::format("{}: it cannot be read: {}", label, why));
  }
  for (const std::string& pattern : skipped) {
    if (objects::matches_label(pattern, "Namespace/" + restore.to) ||
        std::ranges::none_of(
            labels, [&](const std::string& each) { return objects::matches_label(pattern, each); }))
      return refuse({.field = "skip"},
                    "{}: the saved namespace has no such object; expected a kind or an object, for "
                    "example Job/migrate",
                    pattern);
  }
  return {};
}

/// Returns what the cluster has.
Task<Result<objects::Destination>> plan_namespace_objects(NamespaceRestore* restore,
                                                          const node::Config* config) {
  const TextList skipped = restore->request->skip.value_or(TextList());
  CO_TRY(check_skipped(*restore, skipped));
  std::vector<json::Value> saved = restore->backup.saved.objects;
  std::map<std::string, Result<>> renamed;
  if (restore->from != restore->to) {
    const objects::NamespaceRename rename{restore->from, restore->to,
                                          namespaced_kinds(restore->backup.saved)};
    for (json::Value& object : saved) {
      const Result<> done = objects::rename_namespace(object, rename);
      renamed[objects::label_of(object)] = done;
    }
  }
  objects::Destination destination =
      CO_TRY(co_await objects::read_destination(restore->client(), &saved));
  destination.addresses.pool =
      CO_TRY(controllers::AddressPool::parse(config->controller_manager.load_balancer_pool));
  restore->plan.objects = objects::plan_objects(saved, destination, skipped);
  CHECK(objects::label_of(restore->plan.objects.front().saved) == "Namespace/" + restore->to);
  for (PlannedObject& object : restore->plan.objects) {
    if (renamed.empty() || !object.is_wanted()) continue;
    std::ranges::move(objects::ties_to_original(object.object, restore->from),
                      std::back_inserter(object.notes));
    if (objects::manages_namespace(object.object, restore->from))
      object.decide(Action::refuse, "its copy would manage the objects of " + restore->from);
    if (const Result<>& done = renamed[objects::label_of(object.saved)]; !done)
      object.decide(Action::refuse, done.error().message);
  }
  restore->plan.is_copy = restore->from != restore->to;
  if (restore->plan.is_copy) objects::stop_writers_of_shared_data(restore->plan, restore->from);
  co_return destination;
}

std::string random_volume_name(os::Entropy& entropy) {
  const std::array<std::uint64_t, 2> random = {entropy.next(), entropy.next()};
  return "pvc-" + apiserver::make_uuid(std::as_bytes(std::span(random)));
}

Task<Result<>> plan_namespace_claims(NamespaceRestore* restore,
                                     const objects::Destination* destination,
                                     const node::Config* config) {
  ClaimFacts facts{
      .backup = &restore->backup,
      .is_renamed = restore->from != restore->to,
      .skips_data = restore->request->no_volumes,
      .is_backup_named = restore->request->backup || restore->backup.source.backups.empty(),

      .local_volume_dir = config->controller_manager.local_volume_dir};
  if (!restore->backup.source.repository && !facts.skips_data) {
    restore->context->progress("checking " + restore->backup.source.label);
    auto images = restore->backup.reader->check_volumes();
    if (!images)
      co_return refuse({.override_flag = "no-volumes"},
                       "{}; the objects can be restored without the data of their claims",
                       images.error().message);
    facts.images = std::move(*images);
  }
  facts.inventory = CO_TRY(co_await take_inventory(restore->context, restore->cluster));
  facts.volumes = CO_TRY(co_await objects::list_all(restore->client(), resources::volumes));
  facts.classes = CO_TRY(co_await objects::list_all(restore->client(), resources::storage_classes));
  facts.pods = CO_TRY(co_await objects::list_all(restore->client(), resources::pods, restore->to));
  for (PlannedObject& object : restore->plan.objects) {
    if (object.stage != objects::Stage::claims) continue;
    if (const json::Value* existing = destination->find(object.saved);
        object.action == Action::omit && existing != nullptr &&
        !kube::annotation(*existing, restoring_annotation).empty())
      object.decide(Action::refuse,
                    "it exists without its data, and its pods would start on it; to skip it, "
                    "delete it first");
    if (!object.is_wanted_or_kept()) continue;
    auto claim = plan_claim(object, destination->find(object.saved), facts,
                            random_volume_name(restore->context->world.entropy));
    if (claim) {
      restore->claims.push_back(std::move(*claim));
    } else {
      object.decide(Action::refuse, claim.error().message);
    }
  }
  co_return Result<>{};
}

/// The claims that were on one board stay together, because a pod may mount several. `others`: the
/// boards to which they may move.
Task<Result<>> place_folders_of(NamespaceRestore* restore, std::string old_board,
                                std::set<std::string> others) {
  std::vector<PlannedClaim*> group;
  std::vector<std::string> preferred;
  for (PlannedClaim& claim : restore->claims) {
    if (claim.saved.node != old_board) continue;
    if (!claim.target.node.empty()) preferred.push_back(claim.target.node);
    if (claim.target.node.empty() && claim.restores(Claim::Kind::local)) group.push_back(&claim);
  }
  if (group.empty()) co_return Result<>{};
  preferred.push_back(old_board);
  Cluster able = *restore->cluster;
  std::erase_if(able.boards, [&](const Board& board) {
    return !others.contains(board.name) && !std::ranges::contains(preferred, board.name);
  });
  std::vector<Claim> folders;
  folders.reserve(group.size());
  for (const PlannedClaim* claim : group) folders.push_back(claim->target);
  Board board = CO_TRY(co_await choose_board_by_room(restore->context, &able, folders, preferred));
  // The board must also have room for what this plan has given it before.
  while (true) {
    std::vector<Claim> all = folders;
    for (const PlannedClaim& claim : restore->claims) {
      if (claim.restores(Claim::Kind::local) && claim.target.node == board.name)
        all.push_back(claim.target);
    }
    if (all.size() == folders.size()) break;
    const Cluster alone{.boards = {board}};
    const Result<Board> fits = co_await choose_board_by_room(restore->context, &alone, all);
    if (fits) break;
    std::erase_if(able.boards, [&](const Board& each) { return each.name == board.name; });
    if (able.boards.empty()) co_return std::unexpected(fits.error());
    board = CO_TRY(co_await choose_board_by_room(restore->context, &able, folders, preferred));
  }
  CO_TRY(restore->backup.source.repository->access_for(board));
  for (PlannedClaim* claim : group) {
    claim->target.node = board.name;
    if (board.name != preferred.front())
      claim->detail += std::format(
          "; {} is away or has no room, and pods that are tied to it cannot mount the claim",
          preferred.front());
  }
  co_return Result<>{};
}

/// Takes the room for both copies from the two of `boards` that have the most.
Result<> reserve_copies(const NamespaceRestore& restore, const PlannedClaim& claim,
                        std::vector<Board>& boards) {
  const std::size_t needed = claim.has_volume ? 1 : 2;
  if (boards.size() < needed)
    return refuse("it needs {} ready boards that can hold replicated volumes, and there are {}",
                  needed, boards.size());
  std::ranges::sort(boards, std::greater(), room_for_copies);
  for (Board& board : std::span(boards).first(needed)) {
    if (restore.backup.source.repository) TRY(restore.backup.source.repository->access_for(board));
    if (!claim.has_volume && room_for_copies(board) < claim.size_bytes)
      return refuse("too few boards have room for a copy of {}", human_size(claim.size_bytes));
    take_room(board, claim.size_bytes);
  }
  return {};
}

Task<Result<>> place_claims(NamespaceRestore* restore) {
  std::vector<Board> holders =
      CO_TRY(co_await list_volumes(restore->context, restore->cluster)).supported;
  const auto nodes = CO_TRY(co_await list_objects(restore->client(), resources::nodes));
  const bool has_replicated = std::ranges::any_of(restore->claims, [](const PlannedClaim& claim) {
    return claim.saved.kind == Claim::Kind::replicated;
  });
  std::set<std::string> others;
  for (const Board& board : has_replicated ? holders : restore->cluster->boards) {
    const auto own = std::ranges::find(nodes, board.name, kube::name_of);
    if (nodes.empty() ||
        (own != nodes.end() &&
         kube::untolerated_taint(*own, json::Object(), {"NoSchedule", "NoExecute"}) == nullptr))
      others.insert(board.name);
  }
  for (PlannedClaim& claim : restore->claims) {
    if (!claim.restores(Claim::Kind::local)) continue;
    const Result<> placed = co_await place_folders_of(restore, claim.saved.node, others);
    if (!placed) claim.object->decide(Action::refuse, placed.error().message);
    if (const auto holder = std::ranges::find(holders, claim.target.node, &Board::name);
        holder != holders.end() && !claim.has_volume)
      take_room(*holder, claim.target.used_bytes);
  }
  for (PlannedClaim& claim : restore->claims) {
    if (!claim.restores(Claim::Kind::replicated)) continue;
    if (const Result<> placed = reserve_copies(*restore, claim, holders); !placed)
      claim.object->decide(Action::refuse, placed.error().message);
  }
  co_return Result<>{};
}

Task<Result<>> warn_of_referrers(NamespaceRestore* restore) {
  objects::ServedKinds kinds(restore->client());
  for (const json::Value& object : restore->backup.saved.referrers) {
    const auto kind = CO_TRY(co_await kinds.find(object));
    json::Value existing;
    if (kind) existing = CO_TRY(co_await objects::find_stored(restore->client(), *kind, &object));
    if (existing.is_null()) {
      restore->plan.warnings.push_back(std::format(
          "{} referred to {} and is gone; it is outside the namespace, and is not restored",
          objects::identity_of(object), restore->from));
    } else if (restore->from != restore->to) {
      restore->plan.warnings.push_back(std::format("{} was made for {}, and is not changed for {}",
                                                   objects::identity_of(object), restore->from,
                                                   restore->to));
    }
  }
  co_return Result<>{};
}

}  // namespace

Task<Result<>> plan_namespace(NamespaceRestore* restore) {
  const Board* board = restore->cluster->ready_board();
  CHECK(board != nullptr);
  const Profile profile = CO_TRY(co_await fetch_profile(restore->context, *board));
  const node::Config config = CO_TRY(profile.config());
  const objects::Destination destination =
      CO_TRY(co_await plan_namespace_objects(restore, &config));
  CO_TRY(co_await plan_namespace_claims(restore, &destination, &config));
  CO_TRY(co_await place_claims(restore));
  CO_TRY(co_await objects::check_plan(restore->context, restore->session, &destination,
                                      &restore->plan, objects::NotedWarnings::of_extensions));
  co_return co_await warn_of_referrers(restore);
}

}  // namespace tripod::operations
