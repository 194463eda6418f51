#pragma once
// A pod that has yet to get a node, as the API server would store it. Pure.

#include "firmware/apps/finding.h"
#include "firmware/apps/model/mounts.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/scheduler/profile.h"

namespace tripod::apiserver {
struct Resource;
}

namespace tripod::apps {

/// By the key of a ResourceQuota.
using Charges = std::map<std::string, kube::Amounts>;

struct NewPod {
  struct Image {
    std::string name;
    bool may_pull = true;
  };

  scheduler::PodPtr info;
  const scheduler::Profile* profile = nullptr;  // null: another scheduler places it
  std::vector<Mount> mounts = {};
  std::vector<Image> images = {};
  Charges charges = {};
  bool is_privileged = false;
  Finding obstacle = Finding();  // whichever board fails
};

/// Of a pod that has passed admission.
NewPod read_new_pod(const Snapshot& snapshot, const json::Value& pod);
/// Runs the built-in admission plugins first. Webhooks and policies cannot be asked, so what they
/// have added to `earlier`, a pod of the same template or null, is taken over.
NewPod admit_new_pod(const Snapshot& snapshot, json::Value pod, const json::Value* earlier);

Charges charges_of(const Snapshot& snapshot, const json::Value& pod);
const apiserver::Resource& served_row(const kube::Resource& resource);

}  // namespace tripod::apps
