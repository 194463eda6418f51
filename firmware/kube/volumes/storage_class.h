#pragma once
// The StorageClass of a PersistentVolumeClaim or a PersistentVolume. Quotas, the binder, the
// provisioner and the scheduler must agree on it: otherwise a claim is charged to one class and
// gets a volume of another.

#include <string_view>

#include "firmware/kube/object.h"

namespace tripod::kube {

/// The deprecated annotation takes precedence over spec.storageClassName.
inline std::string_view storage_class_of(const json::Value& object) {
  const std::string_view annotated = annotation(object, "volume.beta.kubernetes.io/storage-class");
  return annotated.empty() ? json::get_string(object, "spec", "storageClassName") : annotated;
}

}  // namespace tripod::kube
