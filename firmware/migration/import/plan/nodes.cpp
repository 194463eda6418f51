// Which board stands for each old node, and which of that node's labels it needs.

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/kube/match/node_fit.h"
#include "firmware/migration/import/plan/planner.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

using Nodes = std::vector<const json::Value*>;

constexpr std::string_view control_plane_label = "node-role.kubernetes.io/control-plane";

/// The order does not depend on which nodes are ready, so a second run maps them alike.
Nodes control_plane_first(Nodes nodes) {
  std::ranges::sort(nodes, {}, [](const json::Value* node) {
    const std::string_view name = kube::name_of(*node);
    const std::string_view stem = name.substr(0, name.find_last_not_of("0123456789") + 1);
    return std::tuple(json::find(*node, "metadata", "labels", control_plane_label) == nullptr, stem,
                      name.size(), name);
  });
  return nodes;
}

Nodes old_nodes_of(const Source& source) {
  Nodes nodes;
  for (const json::Value& object : source.objects) {
    if (objects::kind_name(object) == "Node") nodes.push_back(&object);
  }
  return control_plane_first(std::move(nodes));
}

bool have_same_name(const json::Value& old, const json::Value& board) {
  return kube::name_of(old) == kube::name_of(board);
}

bool have_same_address(const json::Value& old, const json::Value& board) {
  return std::ranges::any_of(
      json::items_of(old, "status", "addresses"), [&](const json::Value& each) {
        return json::get_string(each, "type") == "InternalIP" &&
               std::ranges::contains(json::items_of(board, "status", "addresses"), each);
      });
}

/// Custom objects use the same fields as pods, in places of their own.
void rename_below(json::Value& value, const NameMap& boards, std::set<std::string>& replaced) {
  const auto rename = [&](json::Value& name) {
    const auto found = boards.find(json::as_string(name));
    if (found == boards.end() || found->first == found->second) return;
    replaced.insert(found->first);
    name = found->second;
  };
  if (value.is_array()) {
    for (json::Value& item : value.get_array()) rename_below(item, boards, replaced);
  }
  if (!value.is_object()) return;
  const std::string_view key = json::get_string(value, "key");
  for (auto& member : value.get_object()) {
    const std::string_view field = member.key();
    if (field == "nodeName" || field == hostname_label) rename(member.value());
    if (field == "values" && member.value().is_array() &&
        (key == hostname_label || key == "metadata.name"))
      std::ranges::for_each(member.value().get_array(), rename);
    if (field != "status") rename_below(member.value(), boards, replaced);
  }
}

void add_selected_labels(const json::Value& value, bool is_about_nodes,
                         std::set<std::string>& keys) {
  for (const json::Value& item : json::items_of(value))
    add_selected_labels(item, is_about_nodes, keys);
  if (!value.is_object()) return;
  for (const auto& [field, below] : value.get_object()) {
    if (field == "topologyKey" || (is_about_nodes && field == "key"))
      keys.emplace(json::as_string(below));
    if (is_about_nodes && below.is_string()) keys.emplace(field);
    add_selected_labels(below,
                        is_about_nodes || field == "nodeSelector" || field == "nodeAffinity" ||
                            field == "allowedTopologies",
                        keys);
  }
}

bool is_label_of_kubelet(std::string_view key) {
  return key == hostname_label || key.ends_with("kubernetes.io/os") ||
         key.ends_with("kubernetes.io/arch") || key.starts_with("tripod.dev/");
}

void give_label(Planner& planner, json::Value& board, const std::string& key,
                std::string_view value) {
  const json::Value* present = json::find(board, "metadata", "labels", key);
  if (present != nullptr && json::as_string(*present) == value) return;
  json::Value labelled = board;
  kube::set_label(labelled, key, value);
  const bool excludes_pods =
      std::ranges::any_of(planner.target.workloads, [&](const json::Value& each) {
        const json::Value* pod = migration::pod_of(each);
        return pod != nullptr && kube::selects_node(*pod, board) &&
               !kube::selects_node(*pod, labelled);
      });
  if (excludes_pods || !kube::label(board, key).empty()) {
    planner.plan.warnings.push_back(
        std::format("{} does not get the label {}={}, because {}", kube::name_of(board), key, value,
                    excludes_pods ? "a workload of this cluster could no longer run there"
                                  : "it has another value"));
    return;
  }
  board = std::move(labelled);
  planner.plan.board_labels[std::string(kube::name_of(board))][key] = value;
}

void warn_of_taints(Plan& plan, const json::Value& old, const json::Value& board) {
  for (const json::Value& taint : json::items_of(old, "spec", "taints")) {
    const std::string_view key = json::get_string(taint, "key");
    if (key.starts_with("node.") ||
        std::ranges::contains(json::items_of(board, "spec", "taints"), taint))
      continue;
    plan.warnings.push_back(std::format(
        "{} had a taint that is not imported; to set it: kubectl taint node {} {}={}:{}",
        kube::name_of(old), kube::name_of(board), key, json::get_string(taint, "value"),
        json::get_string(taint, "effect")));
  }
}

}  // namespace

Result<> map_nodes(Planner& planner) {
  const Nodes old_nodes = old_nodes_of(planner.source);
  Nodes boards;
  for (const TargetNode& node : planner.target.nodes) boards.push_back(&node.object);
  boards = control_plane_first(std::move(boards));
  const auto name_of = [](const json::Value* node) { return std::string(kube::name_of(*node)); };
  NameMap& mapping = planner.plan.boards;
  mapping = TRY(parse_mapping("node", planner.request.nodes));
  for (const auto& [old, board] : mapping) {
    if (!old_nodes.empty() && !std::ranges::contains(old_nodes, old, name_of))
      return refuse({.field = "node"}, "{}={}: the old cluster had no node {}", old, board, old);
    if (!std::ranges::contains(boards, board, name_of))
      return refuse({.field = "node"}, "{}={}: {} is no board that runs pods", old, board, board);
  }
  if (boards.empty()) return {};
  for (const auto matches : {have_same_name, have_same_address}) {
    for (const json::Value* old : old_nodes) {
      for (const json::Value* board : boards) {
        if (matches(*old, *board)) mapping.try_emplace(name_of(old), name_of(board));
      }
    }
  }
  const auto load_of = [&](const json::Value* board) {
    return std::ranges::count(mapping, name_of(board), &NameMap::value_type::second);
  };
  for (const json::Value* old : old_nodes)
    mapping.try_emplace(name_of(old), name_of(std::ranges::min(boards, {}, load_of)));
  for (const json::Value* old : old_nodes) {
    if (const std::string_view host = kube::label(*old, hostname_label); !host.empty())
      mapping.try_emplace(std::string(host), mapping.at(name_of(old)));
  }
  return {};
}

std::set<std::string> rename_nodes(json::Value& object, const NameMap& boards) {
  std::set<std::string> replaced;
  for (const char* field : {"spec", "scheduling", "allowedTopologies"}) {
    if (json::Value* part = json::find(object, field)) rename_below(*part, boards, replaced);
  }
  return replaced;
}

void plan_node_labels(Planner& planner, std::span<const json::Value> selected) {
  std::set<std::string> keys;
  for (const json::Value& object : selected) {
    if (objects::kind_name(object) != definition_kind &&
        kube::annotation(object, "pv.kubernetes.io/provisioned-by").empty())
      add_selected_labels(object, false, keys);
  }
  std::erase_if(keys, is_label_of_kubelet);
  for (const json::Value* old : old_nodes_of(planner.source)) {
    for (TargetNode& board : planner.target.nodes) {
      if (kube::name_of(board.object) != planner.plan.boards.at(std::string(kube::name_of(*old))))
        continue;
      warn_of_taints(planner.plan, *old, board.object);
      for (const std::string& key : keys) {
        if (const json::Value* value = json::find(*old, "metadata", "labels", key))
          give_label(planner, board.object, key, json::as_string(*value));
      }
    }
  }
}

}  // namespace tripod::operations::importing
