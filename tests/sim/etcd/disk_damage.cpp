#include "tests/sim/etcd/disk_damage.h"

#include <format>

#include "platform/sqlite/wal_check.h"
#include "tests/sim/etcd/clients.h"

namespace tripod::etcd::robustness {
namespace {

constexpr std::string_view wal_path = "/data/raft.db-wal";

/// From the frame before the commit frame of the last transaction but one, to the log's end.
std::pair<std::size_t, std::size_t> end_of_log(BytesView wal) {
  auto reader = sqlite::WalReader::open([wal](std::uint64_t offset, std::size_t bytes) {
    return Bytes(wal.substr(std::min<std::size_t>(offset, wal.size()), bytes));
  });
  CHECK(reader && reader->advance(INT_MAX));
  const auto offset_of = [](int frame) { return 32 + static_cast<std::size_t>(frame) * 1048; };
  int frame = reader->committed_frames() - 2;
  while (frame > 0 && wal.substr(offset_of(frame) + 4, 4) == Bytes(4, '\0')) --frame;
  return {offset_of(std::max(frame - 1, 0)), offset_of(reader->committed_frames())};
}

double scrubs_of(Member& member) {
  return member.metrics().counter("tripod_etcd_scrubs_total", "").value();
}

sim::Disk::Image image_of(sim::Disk& disk, sim::Random& random) {
  return disk.image_after_cut(random, static_cast<sim::Loss>(random.below(sim::kinds_of_loss)));
}

}  // namespace

DiskDamage::DiskDamage(World& world, Nemesis& nemesis)
    : world_(world), cluster_(world.cluster), nemesis_(nemesis), earlier_(cluster_.boards()) {}

DiskDamage::~DiskDamage() {
  for (std::size_t node = 0; node < cluster_.boards(); ++node)
    cluster_.board(node).disk().set_observer({});
}

void DiskDamage::act() {
  supervise();
  const std::size_t node = world_.any_node();
  if (victims_.empty() && world_.lucky(8)) {
    damage_the_only_copy_in_a_majority(node);
  } else if (!victims_.contains(node) && 2 * (victims_.size() + 1) < cluster_.boards() &&
             world_.lucky(2)) {
    damage(node);
  }
  const std::size_t other = world_.any_node();
  earlier_[other] =
      cluster_.board(other).disk().image_after_cut(world_.random(), sim::Loss::everything);
}

/// Most bytes of these files are not in use, and a few decide much.
std::size_t DiskDamage::draw_offset(const std::string& path, BytesView content) {
  sim::Random& random = world_.random();
  constexpr std::string_view names[] = {
      "applied_index",    "applied_index", "base_index", "format",
      "compact_revision", "conf_state",    "member",     "SQLite"};
  const std::string_view name = names[random.below(std::size(names))];
  if (path == wal_path) {
    const std::size_t end = std::min(end_of_log(content).second, content.size());
    return world_.lucky(6) ? end - 1 : random.below(end);  // the neighbour of the next write
  }
  if (const std::size_t at = content.find(name); at != BytesView::npos && world_.lucky(3))
    return std::min<std::size_t>(at + name.size() + random.below(at == 0 ? 100 : 2),
                                 content.size() - 1);
  std::size_t at = random.below(content.size());
  for (int tries = 0; tries < 20 && content[at] == '\0'; ++tries) at = random.below(content.size());
  return at;
}

DiskDamage::Defect DiskDamage::draw_defect(std::size_t node) {
  sim::Random& random = world_.random();
  sim::Disk& disk = cluster_.board(node).disk();
  std::vector<std::string> paths = disk.paths();
  for (int weight = 0; weight < 3; ++weight)
    paths.insert(paths.end(), {std::string(wal_path), "/data/raft.db", "/data/state.db"});
  std::erase_if(paths, [&](const std::string& path) {
    return path.contains(".damaged") || !disk.find(path) || disk.find(path)->content().empty();
  });
  Defect defect{.path = paths[random.below(paths.size())]};
  const BytesView content = disk.find(defect.path)->content();
  defect.offset = draw_offset(defect.path, content);
  const std::uint64_t kind = random.below(5);
  if (kind < 2) {
    defect.data = {static_cast<char>(content[defect.offset] ^ (1 << random.below(8)))};
    return defect;
  }
  const std::size_t sector = world_.lucky(2) ? 512 : 4096;
  defect.offset -= defect.offset % sector;
  defect.is_unreadable = kind == 2;
  if (const Bytes& old = earlier_[node][defect.path]; kind == 3 && defect.offset < old.size())
    defect.data = old.substr(defect.offset, sector);
  defect.data.resize(sector);
  return defect;
}

std::uint64_t DiskDamage::note_applied() {
  for (std::size_t each = 0; each < cluster_.boards(); ++each) {
    if (cluster_.running(each))
      applied_max_ = std::max(applied_max_, cluster_.member(each).applied_index());
  }
  return applied_max_;
}

void DiskDamage::damage(std::size_t node) {
  const bool is_cached = cluster_.running(node) && world_.lucky(3);
  if (!is_cached) nemesis_.crash(node);
  const Defect defect = draw_defect(node);
  const auto file = cluster_.board(node).disk().find(defect.path);
  if (defect.path == wal_path) {
    const auto [begin, end] = end_of_log(file->content());
    if (defect.offset < end && defect.offset + defect.data.size() > begin) {
      if (is_cached || !let_others_catch_up(node)) return;
      ++world_.result.damages_at_the_end;
    }
  }
  cluster_.board(node).machine().write(
      LogLevel::error, "disk",
      std::format("{} bytes at {} of {} are {}{}", defect.data.size(), defect.offset, defect.path,
                  defect.is_unreadable ? "unreadable" : "changed",
                  is_cached ? ", but cached" : ""));
  if (defect.is_unreadable) {
    file->make_unreadable(defect.offset, defect.data.size(), is_cached);
  } else {
    file->damage(defect.offset, defect.data, is_cached);
  }
  ++world_.result.damages;
  Victim& victim = victims_[node];
  victim.index = note_applied();
  victim.reports = cluster_.damage_reports().size();
  if (is_cached) victim.scrubs = scrubs_of(cluster_.member(node)) + 2;
  if (world_.lucky(3)) cut_power_in_repair(node);
}

/// A minority lags, and all lose their power. Then it starts with `node`, which alone among them
/// has the latest writes.
void DiskDamage::damage_the_only_copy_in_a_majority(std::size_t node) {
  const std::size_t boards = cluster_.boards();
  nemesis_.make_peace();
  for (std::size_t i = 1; i <= boards / 2; ++i) nemesis_.crash((node + i) % boards);
  attach_loose(world_);
  cluster_.run_for(std::chrono::seconds(3));
  note_applied();
  for (std::size_t each = 0; each < boards; ++each) nemesis_.crash(each);
  damage(node);
  for (std::size_t i = 0; i <= boards / 2; ++i)
    if (!cluster_.running((node + i) % boards)) nemesis_.start((node + i) % boards);
  attach_loose(world_);
  cluster_.run_for(std::chrono::seconds(3));
}

/// Damage at the end of the log may pass for a torn write. The promise for that case is that
/// nothing is lost which a majority has without this member.
bool DiskDamage::let_others_catch_up(std::size_t node) {
  if (!victims_.empty()) return false;
  nemesis_.held_down = node;
  nemesis_.make_peace();
  cluster_.run_for(std::chrono::seconds(1));
  const auto leader = cluster_.find_leader();
  const bool is_written = leader && cluster_.wait(cluster_.member(*leader).lease_grant(
                                        {.ttl = 1}, Credentials::board()));
  nemesis_.held_down.reset();
  return is_written;
}

void DiskDamage::cut_power_in_repair(std::size_t node) {
  sim::Disk& disk = cluster_.board(node).disk();
  disk.set_observer([this, node, &disk, left = world_.random().below(120)]() mutable {
    if (!cluster_.booting(node) || left-- != 0) return;
    // Nothing that the member does in the rest of this instant reaches the others.
    cluster_.after({}, [this, node, &disk, image = image_of(disk, world_.random())] {
      nemesis_.crash(node);
      disk.restore(image);
      ++world_.result.cuts_in_a_repair;
    });
  });
}

void DiskDamage::stop_for_repair(std::size_t node) {
  sim::Disk& disk = cluster_.board(node).disk();
  std::vector<sim::Disk::Image> images;  // while the log is rewritten
  disk.set_observer([&] {
    if (disk.find("/data/raft.db.new-wal") || disk.find("/data/repair.install-log"))
      images.push_back(image_of(disk, world_.random()));
  });
  nemesis_.held_down = node;
  nemesis_.stop(node);
  nemesis_.held_down.reset();
  disk.set_observer({});
  if (images.empty() || cluster_.running(node) || world_.lucky(2)) return;
  disk.restore(images[images.size() - 1 - world_.random().below(std::min(images.size(), 20UZ))]);
  ++world_.result.cuts_in_a_repair;
}

bool DiskDamage::is_whole(std::size_t node, const Victim& victim) {
  if (!cluster_.running(node)) return false;
  Member& member = cluster_.member(node);
  return !member.is_learner() && member.applied_index() > victim.index &&
         scrubs_of(member) >= victim.scrubs && member.restart_reason().empty() &&
         !cluster_.board(node).disk().find("/data/repair.regain-vote");
}

void DiskDamage::supervise() {
  for (std::size_t node = 0; node < cluster_.boards(); ++node) {
    if (const std::string& error = cluster_.boot_error(node); !error.empty())
      world_.result.violations.push_back(std::format("node {} does not start: {}", node, error));
    if (cluster_.running(node) && cluster_.member(node).lost_data()) nemesis_.kill(node);
    if (cluster_.running(node) && !cluster_.member(node).restart_reason().empty())
      stop_for_repair(node);
    const auto victim = victims_.find(node);
    if (victim == victims_.end()) continue;
    if (!cluster_.running(node)) victim->second.scrubs = std::min(victim->second.scrubs, 1.0);
    if (!is_whole(node, victim->second)) continue;
    if (const auto& reports = cluster_.damage_reports(); reports.size() > victim->second.reports) {
      RunResult& result = world_.result;
      ++(reports.back().part == Damage::Part::log ? result.log_repairs : result.state_repairs);
    }
    victims_.erase(victim);
    cluster_.board(node).disk().set_observer({});
  }
}

void DiskDamage::wait_until_healed() {
  const MonotonicTime began = cluster_.now();
  auto& violations = world_.result.violations;
  do {
    nemesis_.make_peace();
    cluster_.run_for(Milliseconds(250));
    attach_loose(world_);
    supervise();
    world_.result.time_to_heal = cluster_.now() - began;
    if (world_.result.time_to_heal > time_to_heal_max) violations.emplace_back("damage stays");
  } while (!victims_.empty() && violations.empty());
  for (std::size_t node = 0; node < cluster_.boards() && violations.empty(); ++node) {
    if (!cluster_.running(node) || cluster_.member(node).is_learner())
      violations.push_back(std::format("node {} is repaired without a damage", node));
  }
}

}  // namespace tripod::etcd::robustness
