#pragma once
// A cluster's objects, indexed by what refers to them. Pure.

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::migration {

/// Borrows the objects. An index is a position among them.
class Inventory {
 public:
  explicit Inventory(std::span<const json::Value> objects);

  std::size_t size() const { return objects_.size(); }
  const json::Value& operator[](std::size_t index) const { return objects_[index]; }

  /// By object_id().
  std::optional<std::size_t> index_of(std::string_view id) const;
  std::optional<std::size_t> index_of_uid(std::string_view uid) const;
  /// JSON's null if there is none.
  const json::Value& get(std::string_view group_kind, std::string_view name_space,
                         std::string_view name) const;
  std::span<const std::size_t> of_kind(std::string_view group_kind) const;
  /// The objects of Flux and Argo CD that apply this one.
  const std::set<std::size_t>& appliers_of(std::size_t index) const { return appliers_[index]; }

  /// Whether it is the name or an address of a node.
  bool is_node(std::string_view host) const { return node_hosts_.contains(host); }
  /// The same, or of a Service that leads to pods.
  bool is_in_cluster(std::string_view host) const;

 private:
  void index_hosts();
  void index_appliers();

  std::span<const json::Value> objects_;
  json::Value absent_;
  std::map<std::string, std::size_t, std::less<>> by_id_;
  std::map<std::string_view, std::size_t> by_uid_;
  std::map<std::string, std::vector<std::size_t>, std::less<>> by_kind_;
  std::vector<std::set<std::size_t>> appliers_;
  std::set<std::string_view> node_hosts_;
  std::set<std::string_view> service_addresses_;
};

}  // namespace tripod::migration
