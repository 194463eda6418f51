#pragma once
// Carries out StorageVersionMigrations. A key is a resource ("widgets.example.com"), and one sync
// rewrites one page of its objects: so migrations take turns, and a deleted one stops soon.

#include "firmware/controllers/migration/decisions.h"
#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

class StorageVersionMigrator final : public Controller {
 public:
  explicit StorageVersionMigrator(Hub& hub);
  /// One request at a time leaves the client's rate to the other controllers.
  int workers() const override { return 1; }

 private:
  /// How far a migration has come in this term of leadership.
  struct Cursor {
    std::string migration_uid;
    std::optional<kube::Resource> resource;
    std::string continue_token;
    std::string last_key;    // of the objects that are done
    bool relisting = false;  // a token has expired: objects up to last_key are listed again
  };
  struct Progress {
    bool ended = false;
    std::string failure;
  };

  Task<kube::ApiResult<>> sync(std::string key) override;
  Task<kube::ApiResult<bool>> awaits_resource(kube::ObjectPtr migration);
  /// Null if the resource is no custom one.
  Task<kube::ApiResult<kube::ObjectPtr>> read_definition(std::string key);
  Task<kube::ApiResult<Progress>> advance(kube::ObjectPtr migration, Cursor* cursor);
  Task<kube::ApiResult<Progress>> find_resource(kube::ObjectPtr migration, Cursor* cursor);
  Task<kube::ApiResult<Progress>> rewrite_page(kube::ObjectPtr migration, json::Value page,
                                               Cursor* cursor);

  kube::Store& migrations_;
  std::map<std::string, Cursor> cursors_;  // by key
};

}  // namespace tripod::controllers
