#include "platform/sim/containers.h"

#include <algorithm>

#include "platform/base/text.h"

namespace tripod::sim {
namespace {

constexpr int signal_kill = 9;
constexpr Duration job_time = std::chrono::milliseconds(5);
constexpr Duration silence_pause = std::chrono::seconds(1);

}  // namespace

std::map<std::string, int> PodMachine::running() const {
  std::map<std::string, int> all;
  for (const auto& [folder, container] : containers) {
    const std::string& log = container.order.log;
    if (!container.end) ++all[log.substr(0, log.rfind('/'))];
  }
  return all;
}

void PodMachine::end(const std::string& folder, int code) {
  const auto found = containers.find(folder);
  if (found == containers.end() || found->second.end) return;
  found->second.end = os::ContainerEnd{.code = code, .at = clock_.wall_now()};
  for (SimContainers* server : servers_)
    if (!server->dead_ && server->ended_) server->ended_(folder);
}

bool PodMachine::is_silent(const std::string& path) const {
  if (silent_servers.contains(path.substr(0, path.find(':')))) return true;
  return std::ranges::any_of(mounts, [&](const auto& mount) {
    return (path + "/").starts_with(mount.first + "/") && is_silent(mount.second.source);
  });
}

SimContainers::SimContainers(PodMachine& machine, os::Executor& executor, os::Clock& clock)
    : machine_(machine), executor_(executor), clock_(clock) {
  machine_.servers_.insert(this);
}

SimContainers::~SimContainers() {
  machine_.servers_.erase(this);
}

void SimContainers::find_runtime(std::move_only_function<void(Result<std::string>)> done) {
  executor_.post([done = std::move(done)]() mutable { done(std::string("crun 1.0")); });
}

void SimContainers::run(os::ContainerOrder order, Done done) {
  const std::string folder = order.folder;
  if (!dead_) {
    // The keeper has heard of it: it goes on whatever becomes of the server.
    PodMachine::Container& made = machine_.containers[folder];
    made.fate = machine_.fate ? machine_.fate(order) : PodMachine::Fate();
    made.order = std::move(order);
    if (!made.fate.refusal.empty()) {
      made.end = os::ContainerEnd{.code = 128, .at = clock_.wall_now()};
    } else {
      ++machine_.started;
      if (made.fate.lives) {
        made.dies = clock_.call_at(clock_.now() + machine_.startup + *made.fate.lives,
                                   [this_machine = &machine_, folder, code = made.fate.code] {
                                     this_machine->end(folder, code);
                                   });
      }
    }
  }
  starting_[folder] = clock_.call_at(
      clock_.now() + machine_.startup, [this, folder, done = std::move(done)]() mutable {
        const auto found = machine_.containers.find(folder);
        const std::string refusal =
            found == machine_.containers.end() ? "killed" : found->second.fate.refusal;
        if (refusal.empty()) return done({});
        done(fail(ErrorCode::invalid, refusal));
      });
}

std::optional<os::ContainerEnd> SimContainers::end_of(const std::string& folder) {
  const auto found = machine_.containers.find(folder);
  if (found != machine_.containers.end()) return found->second.end;
  return os::ContainerEnd{.code = 255, .at = clock_.wall_now(), .known = false, .ran = false};
}

void SimContainers::signal(const std::string& folder, int number) {
  const auto found = machine_.containers.find(folder);
  if (dead_ || found == machine_.containers.end()) return;
  if (found->second.fate.stubborn && number != signal_kill) return;
  executor_.post([machine = &machine_, folder, number] { machine->end(folder, 128 + number); });
}

void SimContainers::update(const std::string&, const std::string&, Done done) {
  executor_.post([done = std::move(done)]() mutable { done({}); });
}

void SimContainers::remove(const std::string& folder, Done done) {
  if (!dead_) machine_.end(folder, 128 + signal_kill);
  executor_.post([done = std::move(done)]() mutable { done({}); });
}

void SimPodGround::enter(const std::string& path) {
  if (machine_.is_silent(path)) machine_.blocking_calls.push_back(path);
}

Result<> SimPodGround::mount(const os::FileSystem& what, const std::string& point) {
  enter(what.source);
  if (!server_.dead()) machine_.mounts[point] = what;
  return {};
}

std::vector<os::RemoteMount> SimPodGround::remote_mounts() {
  std::vector<os::RemoteMount> found;
  for (const auto& [point, what] : machine_.mounts)
    if (what.type == "nfs") found.push_back({point, what.type, what.source});
  return found;
}

std::vector<std::string> SimPodGround::mounts_below(const std::string& folder) {
  std::vector<std::string> points;
  for (const auto& [point, what] : machine_.mounts)
    if (!server_.dead() && point.starts_with(folder + "/")) points.push_back(point);
  return points;
}

Result<> SimPodGround::share_mounts(const std::string& path) {
  enter(path);
  return {};
}

Result<> SimPodGround::make_place(const os::PodPlace& place) {
  if (!server_.dead()) machine_.places.insert(place.folder);
  return {};
}

Result<> SimPodGround::remove_place(const std::string& folder) {
  if (!server_.dead()) machine_.places.erase(folder);
  return {};
}

Result<> SimPodGround::make_folder(const std::string& path, unsigned, os::FileOwner) {
  enter(path);
  if (!server_.dead()) machine_.files.try_emplace(path + "/");
  return {};
}

Result<> SimPodGround::write_file(const std::string& path, BytesView content, unsigned,
                                  os::FileOwner) {
  if (!server_.dead()) machine_.files[path] = content;
  return {};
}

Result<> SimPodGround::link(const std::string& target, const std::string& path) {
  return write_file(path, "-> " + target, 0, {});
}

os::Listing SimPodGround::names_in(const std::string& folder) {
  if (machine_.unreadable.contains(folder))
    return fail(ErrorCode::io, "listing " + folder + ": i/o error");
  std::set<std::string> names;
  const std::string prefix = folder + "/";
  for (auto at = machine_.files.lower_bound(prefix);
       at != machine_.files.end() && at->first.starts_with(prefix); ++at) {
    const std::string rest = at->first.substr(prefix.size());
    if (!rest.empty()) names.insert(rest.substr(0, rest.find('/')));
  }
  if (names.empty() && !machine_.files.contains(prefix)) return fail(ErrorCode::not_found, folder);
  return std::vector<std::string>(names.begin(), names.end());
}

Result<> SimPodGround::remove_tree(const std::string& path) {
  if (server_.dead()) return {};
  const auto is_below = [&](const auto& entry) {
    return entry.first == path || entry.first.starts_with(path + "/");
  };
  for (const auto& mount : machine_.mounts)
    if (is_below(mount)) enter(mount.second.source);
  std::erase_if(machine_.files, is_below);
  std::erase_if(machine_.mounts, is_below);
  return {};
}

Result<Bytes> SimPodGround::read_inside(const std::string&, const std::string& path, std::size_t) {
  return fail(ErrorCode::not_found, path);
}

Result<os::FilePiece> SimPodGround::read_piece(const std::string& path, std::uint64_t offset,
                                               std::size_t bytes_max) {
  const auto found = machine_.files.find(path);
  if (found == machine_.files.end()) return fail(ErrorCode::not_found, path);
  const Bytes& whole = found->second;
  const std::size_t from = std::min<std::size_t>(static_cast<std::size_t>(offset), whole.size());
  return os::FilePiece{.bytes = whole.substr(from, bytes_max), .size = whole.size(), .number = 1};
}

std::string SimPodGround::kind_of(const std::string& path) {
  enter(path);
  if (machine_.files.contains(path)) return "file";
  const os::Listing names = names_in(path);
  return !names && names.error() == ErrorCode::not_found ? "" : "directory";
}

std::uint64_t SimPodGround::stamp_of(const std::string& path) {
  const auto found = machine_.files.find(path);
  return found == machine_.files.end() ? 0 : fnv1a(found->second);
}

Result<> SimPodGround::bound_group(const std::string& group, const os::GroupLimits&) {
  if (!server_.dead()) machine_.groups.insert(group);
  return {};
}

Result<> SimPodGround::remove_group(const std::string& group) {
  if (machine_.groups_busy) return fail(ErrorCode::conflict, group + " is in use");
  if (!server_.dead()) machine_.groups.erase(group);
  return {};
}

os::FolderUse SimPodGround::folder_use(const std::string& folder) {
  enter(folder);
  os::FolderUse use;
  const std::string prefix = folder + "/";
  for (auto at = machine_.files.lower_bound(prefix);
       at != machine_.files.end() && at->first.starts_with(prefix); ++at) {
    use.bytes += at->second.size();
    ++use.inodes;
  }
  return use;
}

os::FileSample SimPodGround::sample_files(const std::string& root, const std::string& path,
                                          bool (*is_skipped)(std::string_view),
                                          std::size_t entries_max) {
  enter(root);
  os::FileSample sample;
  const std::string prefix = root + path + "/";
  for (auto at = machine_.files.lower_bound(prefix);
       at != machine_.files.end() && at->first.starts_with(prefix); ++at) {
    sample.has_more = sample.files.size() == entries_max;
    const auto names = split(std::string_view(at->first).substr(prefix.size()), '/');
    if (!sample.has_more && std::ranges::none_of(names, is_skipped))
      sample.files.push_back({at->second.size()});
  }
  return sample;
}

os::MachineFacts SimPodGround::machine() {
  constexpr std::uint64_t gibibyte = 1024 * 1024 * 1024;
  return {.processors = 4,
          .memory_bytes = gibibyte,
          .memory_free_bytes = machine_.memory_free_bytes,
          .kernel = "6.12",
          .system = "simulated",
          .architecture = "arm64",
          .threads_max = 8000,
          .one_group_tree = true,
          .has_apparmor = true};
}

struct SimVolumeHelper::Running final : os::Operation {
  os::VolumeJob job;
  Done done;
  std::vector<std::string> needs;  // paths that must answer before it goes on
  std::optional<Result<std::string>> result;
  std::unique_ptr<os::Operation> timer;
};

std::unique_ptr<os::Operation> SimVolumeHelper::run(os::VolumeJob job, Done done) {
  auto running = std::make_unique<Running>();
  if (job.verb != os::VolumeJob::Verb::remove_tree)
    running->needs = {job.source.empty() ? job.path : job.source};
  running->job = std::move(job);
  running->done = std::move(done);
  running->timer =
      clock_.call_at(clock_.now() + job_time, [this, own = running.get()] { advance(*own); });
  return running;
}

void SimVolumeHelper::advance(Running& running) {
  const auto waits = [&] {
    return std::ranges::any_of(running.needs, [&](auto& path) { return machine_.is_silent(path); });
  };
  if (!running.result && !waits()) {
    auto of_lanes = std::exchange(machine_.blocking_calls, {});
    running.result = os::perform(ground_, running.job);
    running.needs = std::exchange(machine_.blocking_calls, std::move(of_lanes));
  }
  if (!waits()) return running.done(std::move(*running.result));
  running.timer =
      clock_.call_at(clock_.now() + silence_pause, [this, &running] { advance(running); });
}

}  // namespace tripod::sim
