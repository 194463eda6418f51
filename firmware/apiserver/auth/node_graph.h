#pragma once
// Which objects a kubelet may see: those that the pods of its node use, as in Kubernetes' node
// authorizer. An index from each object to the nodes that need it, kept up to date pod by pod, so
// that a question costs a few look-ups however many pods there are. Pure.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::apiserver {

class NodeGraph {
 public:
  /// The pod as it is now, in place of what was known under its name. Without spec.nodeName it
  /// counts for nobody.
  void put(const json::Value& pod);
  void remove(std::string_view name_space, std::string_view name);
  void clear();  // of pods
  /// A PersistentVolume, and with it the secrets by which it is mounted, belongs to its claim.
  void put_volume(const json::Value& volume);
  void remove_volume(std::string_view name) { volumes_.erase(std::string(name)); }
  void clear_volumes() { volumes_.clear(); }
  /// An object that names its node, such as one of "volumeattachments". With an empty `node` it is
  /// forgotten.
  void assign(std::string_view resource, std::string_view name_space, std::string_view name,
              std::string_view node);
  void clear_assigned(std::string_view resource);

  /// A pod of `node` uses that object, or ("pods") is it, or the object is assigned to the node.
  bool relates(std::string_view node, std::string_view resource, std::string_view name_space,
               std::string_view name) const;

  std::size_t pods() const { return pods_.size(); }
  std::size_t objects() const { return objects_.size(); }

 private:
  using Nodes = std::map<std::string, std::uint32_t, std::less<>>;  // name -> pods
  /// A node and how many of its pods use the object.
  struct User {
    const Nodes::value_type* node;
    std::uint32_t pods;
  };
  using Objects = std::map<std::string, std::vector<User>, std::less<>>;  // "secrets/default/token"
  struct Pod {
    Nodes::value_type* node;
    std::vector<Objects::value_type*> uses;
  };

  struct Volume {
    std::string claim;  // as in objects_
    std::vector<std::string> secrets;
  };

  void use(Pod& pod, const std::string& key);
  bool is_used(std::string_view node, std::string_view key) const;
  static std::vector<User>::iterator find_user(std::vector<User>& users,
                                               const Nodes::value_type* node);

  Nodes nodes_;
  Objects objects_;
  std::map<std::string, Pod, std::less<>> pods_;  // "default/web-1"
  std::map<std::string, Volume, std::less<>> volumes_;
  std::map<std::string, std::string, std::less<>> assigned_;  // key as in objects_ -> node
};

}  // namespace tripod::apiserver
