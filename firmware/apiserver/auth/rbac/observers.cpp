#include "firmware/apiserver/auth/rbac/observers.h"

#include "platform/base/check.h"

namespace tripod::apiserver::rbac {

void GrantsObserver::put(const StoredObject& object) {
  const auto document = json::parse(*object.json.read());
  CHECK(document.has_value());
  if (binds()) {
    grants_.put_binding(object.name_space, object.name, *document);
  } else {
    grants_.put_role(object.name_space, object.name, read_rules(*document));
  }
}

void GrantsObserver::on_load(const Cache::Objects& objects) {
  if (binds()) {
    grants_.clear_bindings(!kind_.namespaced);
  } else {
    grants_.clear_roles(!kind_.namespaced);
  }
  for (const auto& [key, object] : objects) put(*object);
  changed_();
}

void GrantsObserver::on_change(const StoredObject* now, const StoredObject* before) {
  if (now != nullptr) {
    put(*now);
  } else if (binds()) {
    grants_.remove_binding(before->name_space, before->name);
  } else {
    grants_.remove_role(before->name_space, before->name);
  }
  changed_();
}

}  // namespace tripod::apiserver::rbac
