#pragma once
// The local copy of one kind's objects, by "namespace/name", with indexes. Objects are shared and
// immutable.
//
// They are kept as text, where possible the very bytes that an API server in this process has, and
// read when one is asked for. The last ones asked for stay open for a while, limited in number
// and in bytes. What a store gives
// lives as long as the pointer to it, so keep that.
//
// Loop thread only. Handlers are called after the store has changed and must not change it.

#include <functional>
#include <list>
#include <map>
#include <set>
#include <source_location>
#include <string>
#include <vector>

#include "firmware/kube/client/briefs.h"
#include "firmware/kube/client/objects.h"
#include "firmware/kube/match/labels.h"
#include "firmware/kube/match/selector.h"
#include "platform/json/packed.h"

namespace tripod::kube {

/// What changed: `before` is null for a new object, `now` is null for a removed one.
struct Change {
  ObjectPtr before;
  ObjectPtr now;
  const json::Value& latest() const { return now ? *now : *before; }
};

class Store {
 public:
  using Handler = std::function<void(const Change&)>;
  /// The values under which an object is found; usually none or one.
  using Indexer = std::function<void(const json::Value&, std::vector<std::string>&)>;

  /// Shrinks an object to what its readers need, which is never its managedFields. It uses
  /// platform/json/prune.h, and does not change an object that was pruned before.
  using Prune = std::function<void(json::Value&)>;

  /// `documents_max`: how many are open at most. `prune`: for what is opened from a shared text;
  /// `unread`, which outlives this, is some of what it drops (json::without).
  explicit Store(std::size_t documents_max = 1000, Prune prune = {},
                 const json::Value& unread = unread_metadata())
      : documents_max_(documents_max), prune_(std::move(prune)), unread_(unread) {}
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  /// Before the first object: only metadata is kept, in a quarter of the memory (briefs.h).
  /// No document stays open, and there are no indexes.
  void keep_briefly();
  /// Before the first object.
  void add_index(std::string name, Indexer indexer);
  /// Called for every later change, and at once for every object that is there.
  void add_handler(Handler handler, std::source_location where = std::source_location::current());
  /// Each handler that is added later is replaced by `wrap` of it and of the file that added it.
  using WrapHandler = std::function<Handler(std::string_view file, Handler handler)>;
  void wrap_handlers(WrapHandler wrap) { wrap_handler_ = std::move(wrap); }

  ObjectPtr get(std::string_view key) const;
  bool contains(std::string_view key) const { return objects_.contains(key) || briefs_.get(key); }
  /// In key order.
  std::vector<ObjectPtr> list() const;
  /// Those whose labels `selector` matches.
  std::vector<ObjectPtr> list_namespace(std::string_view ns,
                                        const LabelSelector& selector = {}) const;
  std::vector<ObjectPtr> by_index(std::string_view index, std::string_view value,
                                  const LabelSelector& selector = {}) const;
  /// The keys of what list(), list_namespace() and by_index() return. A caller that get()s them one
  /// by one never holds more than one large object.
  std::vector<std::string> keys() const;
  std::vector<std::string> keys_in_namespace(std::string_view ns) const;
  std::vector<std::string> keys_by_index(std::string_view index, std::string_view value,
                                         const LabelSelector& selector = {}) const;
  /// The values of an index, each with the number of its objects.
  std::map<std::string, std::size_t> count_index(std::string_view index) const;
  std::size_t size() const { return objects_.size() + briefs_.size(); }

  /// `text`: the same object before it was pruned, where somebody keeps that anyway.
  void put(json::Value object, SharedBytes text = {});
  void remove(std::string_view key);
  /// An object as a list shows it. What is known to be newer stays.
  void put_listed(json::Value object, SharedBytes text = {});
  /// After all of a list as of `revision`: removes what was not in it, but for newer objects that
  /// this process wrote itself.
  void keep_listed(const std::set<std::string>& keys, std::uint64_t revision);
  /// From now on somebody else keeps the text of the object as it is here.
  void share(std::string_view key, SharedBytes text);
  /// Of what nobody has asked for since the last time, only text is left.
  void close_unused();

 private:
  struct Entry {
    json::Packed text;
    bool is_whole = false;  // as the server has it; otherwise pruned
    Labels labels;
    mutable bool is_used = false;  // since close_unused()
    // While it is open:
    mutable ObjectPtr object;
    mutable std::size_t cost_bytes = 0;  // its share of open_bytes_
    mutable std::list<const Entry*>::iterator place;
  };
  struct Index {
    Indexer indexer;
    std::map<std::string, std::set<std::string_view>, std::less<>> keys;  // those of objects_
  };
  const Index& must_find(std::string_view index) const;
  void hold(const Entry& entry, ObjectPtr object) const;
  void close(const Entry& entry) const;
  ObjectPtr open(const Entry& entry) const;
  ObjectPtr with_markers(ObjectPtr brief) const;
  std::vector<std::string> keys_with_prefix(std::string_view prefix) const;
  static bool selects(const LabelSelector& selector, const Entry& entry);
  void index(std::string_view key, const ObjectPtr& object, bool add);
  void announce(const Change& change);

  std::size_t documents_max_;
  Prune prune_;
  const json::Value& unread_;
  bool is_brief_ = false;  // the objects are in briefs_, not in objects_
  Briefs briefs_;
  std::map<std::string, Entry, std::less<>> objects_;
  std::map<std::string, Index, std::less<>> indexes_;
  std::vector<Handler> handlers_;
  WrapHandler wrap_handler_;
  mutable std::list<const Entry*> open_;  // the one asked for last comes first
  mutable std::size_t open_bytes_ = 0;
};

/// Index by uid of the controlling owner.
void index_by_controller(const json::Value& object, std::vector<std::string>& out);
/// Index by spec.nodeName.
void index_by_node(const json::Value& object, std::vector<std::string>& out);

}  // namespace tripod::kube
