#pragma once
// What the plugins of one write ask of the cluster, answered by this server's caches. What those
// lack is noted, and read from etcd by learn(), which also asks what the caller may.

#include <map>
#include <optional>

#include "firmware/apiserver/admission/policies/access_checks.h"
#include "firmware/apiserver/admission/write.h"
#include "firmware/apiserver/auth/access.h"
#include "firmware/apiserver/registry/store.h"
#include "firmware/apiserver/watch_cache/caches.h"

namespace tripod::apiserver::admission {

class Known final : public Cluster {
 public:
  struct Parts {
    Store& store;
    os::World world;
    Caches& caches;
    CatalogRef catalog;
    Access& access;
  };

  /// All of them outlive it.
  Known(Parts parts, const Caller& caller) : parts_(std::move(parts)), caller_(caller) {}

  const Catalog& catalog() const { return *parts_.catalog; }
  /// Returns when the cache holds all its objects.
  Task<kube::Outcome<>> complete(CacheRef cache) {
    return parts_.caches.wait_for(std::move(cache), 0);
  }
  /// For one more attempt of the write, whose claims these are.
  void begin(Claims& claims) { claims_ = &claims; }

  /// Something was asked for that only etcd knows, or whoever judges rights.
  bool lacks() const override {
    return !lacking_.empty() || !open_rights_.empty() || access_checks_.has_pending();
  }
  /// Asks them. What was to be written along is forgotten, for the plugin is asked again.
  Task<kube::Outcome<>> learn();

  const json::Value* find(const kube::GroupResource& resource, std::string_view name_space,
                          std::string_view name) override;
  const json::Value* expect(const kube::GroupResource& resource, std::string_view name_space,
                            std::string_view name) override;
  std::vector<const json::Value*> list(const kube::GroupResource& resource,
                                       std::string_view name_space, std::size_t count_max) override;
  std::size_t count(const kube::GroupResource& resource, std::string_view name_space) override;
  const Resource* find_kind(const kube::GroupVersionKind& kind) override {
    return parts_.catalog->find_kind(kind);
  }
  bool is_confirmed(const kube::GroupResource& resource, const json::Value& object) override;
  void write_along(const kube::GroupResource& resource, json::Value object) override;
  bool may_in(std::string_view name_space, std::string_view verb,
              const kube::GroupResource& resource, std::string_view name) override;
  AccessChecks& access_checks() override { return access_checks_; }
  std::string generate_name(std::string_view prefix) override;

 private:
  struct Entry {
    DocumentRef object;  // null: there is none
    bool confirmed = false;
  };
  struct Lacking {
    const Resource* row;
    std::string name_space;
    std::string name;  // empty: the whole cache, which is still being filled
    int attempts;
  };

  /// In version v1, if there is one.
  const Resource& row_of(const kube::GroupResource& resource) const;
  CacheRef cache_of(const Resource& row) { return parts_.caches.use(*parts_.catalog, row); }
  const json::Value* look(const kube::GroupResource& resource, std::string_view name_space,
                          std::string_view name, int attempts);
  /// What is known of the object of a cache, which may be less than what others have told since.
  const json::Value* entry_of(const Resource& row, const ObjectRef& object);

  Parts parts_;
  const Caller& caller_;
  Claims* claims_ = nullptr;
  std::map<Bytes, Entry> entries_;  // by key
  std::vector<Lacking> lacking_;
  std::map<std::string, bool> rights_;  // of the caller, by what they are for
  std::map<std::string, RequestInfo> open_rights_;
  AccessChecks access_checks_;
};

}  // namespace tripod::apiserver::admission
