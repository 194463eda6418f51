#pragma once
// A model of the kubelet. It registers its Node, renews its Lease, and runs each pod that is bound
// to it, once the pod's image, device and volumes are there. It admits every pod.

#include <map>

#include "firmware/kube/client/informer.h"
#include "firmware/storage/agent.h"
#include "platform/sim/random.h"
#include "tests/sim/apps/scenario.h"

namespace tripod::apps_sim {

struct Mount {
  std::string source;  // the name of a replicated volume, or a directory of the board
  bool is_replicated = false;
  bool holds_data = false;
};

struct Container {
  std::string app;
  std::vector<Mount> mounts;
  std::string backend = {};
  std::vector<std::int64_t> host_ports = {};
};

class Kubelet {
 public:
  struct Dependencies {
    kube::Client& api;
    sim::Random& random;
    std::optional<storage::Agent>& storage;
    std::function<bool(const std::string& image)> any_board_has;
  };

  Kubelet(BoardSpec spec, Dependencies dependencies, os::World world);

  Task<void> run();
  storage::PodHooks hooks();
  bool has_image(const std::string& image) const { return spec_.images.contains(image); }
  /// Those that run, by the uid of their pod.
  const std::map<std::string, Container>& containers() const { return containers_; }

 private:
  struct Worker {
    kube::ObjectPtr pod;  // null: it is deleted
    bool is_evicted = false;
    async::Signal changed;
  };

  void on_pod(const kube::Change& change);
  json::Value node() const;
  Task<void> run_worker(std::string uid);
  // These return false if they have to be repeated.
  Task<bool> sync(kube::ObjectPtr pod, bool is_evicted);
  Task<bool> start(kube::ObjectPtr pod);
  Task<bool> pull(std::string image);
  Task<bool> mount(kube::ObjectPtr pod, const json::Value* volume, Container* container);
  Task<bool> report(kube::ObjectPtr pod, std::string phase, std::string reason);
  void stop(const std::string& uid);

  BoardSpec spec_;
  Dependencies dependencies_;
  kube::Client& api_;
  kube::Informer pods_;
  std::map<std::string, Worker> workers_;
  std::map<std::string, Container> containers_;
  Scope scope_;
};

}  // namespace tripod::apps_sim
