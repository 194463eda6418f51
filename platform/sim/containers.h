#pragma once
// A machine that runs containers, without any: os::Containers, os::PodGround and os::VolumeHelper
// in memory. The machine outlives the servers on it; each has a SimContainers and a SimPodGround of
// its own, which do nothing any more once it was killed.
//
// One thread.

#include <functional>
#include <map>
#include <set>

#include "platform/os/clock.h"
#include "platform/os/containers.h"
#include "platform/os/volume_helper.h"

namespace tripod::sim {

class PodMachine {
 public:
  explicit PodMachine(os::Clock& clock) : clock_(clock) {}

  /// What becomes of a container.
  struct Fate {
    std::optional<Duration> lives = {};  // none: until somebody ends it
    int code = 0;
    std::string refusal = {};  // of the runtime; empty: it starts
    bool stubborn = false;     // only SIGKILL ends it
  };
  std::function<Fate(const os::ContainerOrder& order)> fate;

  struct Container {
    os::ContainerOrder order;
    Fate fate;
    std::optional<os::ContainerEnd> end;
    std::unique_ptr<os::Operation> dies;
  };
  std::map<std::string, Container> containers;  // by folder
  std::map<std::string, Bytes> files;           // folders end with "/"
  std::set<std::string> unreadable;             // folders whose listing fails
  std::set<std::string> places;
  std::set<std::string> groups;
  std::map<std::string, os::FileSystem> mounts;  // by point
  bool groups_busy = false;                      // something is left in them that cannot be killed
  std::uint64_t memory_free_bytes = 512 * 1024 * 1024;
  os::DiskFacts disk;
  std::map<std::string, os::GroupUse> group_uses;     // by group
  std::map<std::string, std::uint64_t> write_limits;  // by group, in bytes per second
  std::set<std::string> silent_servers;               // of NFS: "nas", for mounts of "nas:/path"
  /// The paths of calls that would have blocked a lane, because they met a silent server.
  std::vector<std::string> blocking_calls;
  int started = 0;
  Duration startup = std::chrono::milliseconds(40);

  /// Those that run, by the folders of their logs: one of a pod's containers has one.
  std::map<std::string, int> running() const;
  void end(const std::string& folder, int code);
  /// It is a share of a silent server, or lies in a mount of one.
  bool is_silent(const std::string& path) const;

 private:
  friend class SimContainers;
  os::Clock& clock_;
  std::set<class SimContainers*> servers_;
};

/// What a server has of the machine until it is killed.
class SimContainers final : public os::Containers {
 public:
  SimContainers(PodMachine& machine, os::Executor& executor, os::Clock& clock);
  ~SimContainers() override;
  /// The server is dead, and only its remains are still being cleared away.
  void kill() { dead_ = true; }
  bool dead() const { return dead_; }

  void find_runtime(std::move_only_function<void(Result<std::string>)> done) override;
  void observe(std::function<void(const std::string&)> ended) override {
    ended_ = std::move(ended);
  }
  void run(os::ContainerOrder order, Done done) override;
  std::optional<os::ContainerEnd> end_of(const std::string& folder) override;
  void signal(const std::string& folder, int number) override;
  void update(const std::string& folder, const std::string& resources, Done done) override;
  void remove(const std::string& folder, Done done) override;
  Result<std::unique_ptr<os::Program>> execute(const std::string&, const std::string&, bool, bool,
                                               os::ProgramObserver&) override {
    return fail(ErrorCode::unsupported, "nothing can be executed here");
  }
  Result<std::unique_ptr<os::Program>> attach(const std::string&, os::ProgramObserver&) override {
    return fail(ErrorCode::unsupported, "nobody speaks here");
  }
  std::unique_ptr<os::Network> network_of(const std::string&) override { return nullptr; }
  std::unique_ptr<os::Network> network_to(const std::string&) override { return nullptr; }

 private:
  friend class PodMachine;
  PodMachine& machine_;
  os::Executor& executor_;
  os::Clock& clock_;
  std::function<void(const std::string&)> ended_;
  std::map<std::string, std::unique_ptr<os::Operation>> starting_;
  bool dead_ = false;
};

class SimPodGround final : public os::PodGround {
 public:
  /// Both outlive it; of `server` it asks whether it lives.
  SimPodGround(PodMachine& machine, const SimContainers& server)
      : machine_(machine), server_(server) {}

  Result<> make_place(const os::PodPlace& place) override;
  Result<> remove_place(const std::string& folder) override;
  Result<> make_folder(const std::string& path, unsigned mode, os::FileOwner owner) override;
  Result<std::string> make_folder_inside(const std::string&, const std::string& path) override {
    return path;
  }
  Result<> create_volume(const std::string& path) override { return make_folder(path, 0777, {}); }
  Result<> clone_volume(const std::string& source, const std::string& path) override {
    if (kind_of(source).empty()) return fail(ErrorCode::not_found, source);
    return create_volume(path);
  }
  Result<> delete_volume(const std::string& path) override { return remove_tree(path); }
  Result<> set_volume_group(const std::string& path, std::uint32_t, bool) override {
    enter(path);
    return {};
  }
  Result<bool> persist_host_path(const std::string&, const std::string&,
                                 std::string_view) override {
    return true;
  }
  Result<os::DeviceFile> device_at(const std::string& path) override {
    return fail(ErrorCode::not_found, path + " does not exist");
  }
  Result<> mount_memory(const std::string&, std::uint64_t) override { return {}; }
  Result<> bind_part(const std::string& folder, const std::string&,
                     const std::string& point) override {
    return bind(folder, point, {});
  }
  Result<> mount(const os::FileSystem& what, const std::string& point) override;
  std::vector<std::string> mounts_below(const std::string& folder) override;
  std::vector<os::RemoteMount> remote_mounts() override;
  Result<os::BareFolder> without_mounts(const std::string& folder) override {
    if (machine_.is_silent(folder))
      return fail(ErrorCode::unavailable, folder + " is mounted over");
    return os::BareFolder{folder};
  }
  Result<> bind(const std::string& source, const std::string& point, const std::string&) override {
    return mount({.type = "bind", .source = source}, point);
  }
  Result<> share_mounts(const std::string& path) override;
  std::uint64_t stamp_of(const std::string& path) override;
  Result<> write_file(const std::string& path, BytesView content, unsigned mode,
                      os::FileOwner owner) override;
  Result<> link(const std::string& target, const std::string& path) override;
  os::Listing names_in(const std::string& folder) override;
  Result<> remove_tree(const std::string& path) override;
  Result<Bytes> read_inside(const std::string& root, const std::string& path,
                            std::size_t bytes_max) override;
  Result<os::FilePiece> read_piece(const std::string& path, std::uint64_t offset,
                                   std::size_t bytes_max) override;
  std::string kind_of(const std::string& path) override;
  Result<> bound_group(const std::string& group, const os::GroupLimits& limits) override;
  Result<os::GroupUse> group_use(const std::string& group) override {
    return machine_.group_uses[group];
  }
  Result<> limit_writes(const std::string& group, const std::string&,
                        std::uint64_t bytes_per_second) override {
    machine_.write_limits[group] = bytes_per_second;
    return {};
  }
  Result<> remove_group(const std::string& group) override;
  os::MachineFacts machine() override;
  std::vector<os::DeviceFile> devices() override { return {}; }
  std::uint64_t memory_free_bytes() override { return machine_.memory_free_bytes; }
  Result<os::PodTraffic> traffic(const std::string&) override { return os::PodTraffic(); }
  os::FolderUse folder_use(const std::string& folder) override;
  os::FileSample sample_files(const std::string& root, const std::string& path,
                              bool (*is_skipped)(std::string_view),
                              std::size_t entries_max) override;
  os::DiskFacts disk(const std::string& path) override {
    enter(path);
    return machine_.disk;
  }

 private:
  void enter(const std::string& path);

  PodMachine& machine_;
  const SimContainers& server_;
};

/// A job that meets a silent server waits until that answers. As with Linux, an unmount takes
/// effect first and waits then.
class SimVolumeHelper final : public os::VolumeHelper {
 public:
  /// All outlive it.
  SimVolumeHelper(PodMachine& machine, SimPodGround& ground, os::Clock& clock)
      : machine_(machine), ground_(ground), clock_(clock) {}
  std::unique_ptr<os::Operation> run(os::VolumeJob job, Done done) override;

 private:
  struct Running;
  void advance(Running& running);

  PodMachine& machine_;
  SimPodGround& ground_;
  os::Clock& clock_;
};

}  // namespace tripod::sim
