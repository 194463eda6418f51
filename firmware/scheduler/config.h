#pragma once
// What the scheduler is told at start.

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "firmware/election/config.h"
#include "firmware/kube/client/shared_texts.h"

namespace tripod::kube {
struct Quarantine;
}

namespace tripod::scheduler {

struct Profile;

struct Config {
  election::Config leader_election;  // name and identity are filled in when empty
  /// One per spec.schedulerName; none: default-scheduler, as it is made.
  std::vector<std::shared_ptr<const Profile>> profiles;
  std::chrono::seconds backoff_initial{1};  // of a pod that found no place
  std::chrono::seconds backoff_max{10};
  const kube::SharedTexts* texts = nullptr;  // of an API server in this process; outlives its user
  double requests_per_second = 100;
  int burst = 200;
  std::size_t bindings_max = 64;                 // on their way at once
  const kube::Quarantine* quarantine = nullptr;  // of the board; outlives its user
};

}  // namespace tripod::scheduler
