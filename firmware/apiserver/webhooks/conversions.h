#pragma once
// Objects of custom kinds in the version that somebody wants, where only a webhook can convert
// them. For other kinds nothing is done here. What a webhook made of a stored object is remembered
// for a moment, for many want the same: the watchers of a change, a list and what follows it.
//
// Loop thread only.

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "firmware/apiserver/webhooks/client.h"

namespace tripod::apiserver::webhooks {

class Conversions {
 public:
  /// All outlive it.
  Conversions(Client& client, os::World world) : client_(client), world_(world) {}

  /// Whether a webhook may have to be asked before objects are served by that row.
  static bool are_needed(const Resource& row);

  /// Brings those that are objects of the row's kind into its version. Null values stay. Errors are
  /// upstream's.
  Task<kube::Outcome<>> bring(const Resource* row, std::vector<json::Value*> objects);
  /// The same for what caches hold.
  Task<kube::Outcome<>> bring(const Resource* row, std::vector<ObjectRef>* objects);

 private:
  using Key = std::tuple<ObjectRef, SharedText, std::string>;  // definition, version
  struct Remembered {
    Key key;
    MonotonicTime until;
  };

  Task<kube::Outcome<std::vector<json::Value>>> convert(const Resource* row,
                                                        std::vector<json::Value> objects);
  Task<kube::Outcome<std::vector<ObjectRef>>> convert(const Resource* row,
                                                      std::vector<ObjectRef> objects);
  Task<kube::Outcome<>> convert_places(const Resource* row, std::vector<ObjectRef*> places);
  void remember(Key key, const ObjectRef& converted);
  void forget_first();

  Client& client_;
  os::World world_;
  std::map<Key, ObjectRef> known_;  // null: it is being asked for
  std::deque<Remembered> order_;    // those that are not null
  std::size_t bytes_ = 0;           // of these
  async::Signal answered_;
};

/// What the steps of one write, which cannot wait, need of its objects in other versions: what is
/// not known yet is noted, and the step is taken again when a webhook has been asked.
class OtherVersions {
 public:
  /// Nothing: it is not known yet, or nobody can say it.
  std::optional<json::Value> find(const Resource& row, const json::Value& object);
  bool lacks() const { return !lacking_.empty(); }
  /// What it cannot learn it does not ask for again.
  Task<kube::Outcome<>> learn(Conversions* conversions);

 private:
  struct Known {
    const Resource* row;
    json::Value object;
    json::Value converted = {};  // null: nobody can
  };
  std::vector<Known> known_;
  std::vector<Known> lacking_;
};

}  // namespace tripod::apiserver::webhooks
