#include "tests/sim/failover/faults.h"

#include <algorithm>
#include <format>

#include "platform/json/items.h"
#include "tests/sim/failover/owner.h"

namespace tripod::storage::sim {
namespace {

using std::chrono::seconds;

constexpr int faults_per_seed = 30;
constexpr Duration verify_interval = seconds(90);
constexpr Duration recovery_timeout = seconds(400);

enum class Fault : std::uint8_t {
  power_cut,
  reboot,
  orderly_shutdown,
  power_cut_of_all,
  freeze,
  pulled_cable,
  broken_link,
  server_crash,
  clock,
  blocking_disk,
  bad_sector,
  dropped_disk,
  dead_disk,  // it is dropped, and ends the server
  rot,
  lost_card,
  old_card_image,
  etcd_restore,
  move,
  growth,
  backup,
  restore,
  heal,
};
constexpr std::uint64_t fault_draws = std::to_underlying(Fault::heal) + 7;

class Run {
 public:
  Run(std::uint64_t seed, Bug bug)
      : cluster_(*new Cluster(seed, {bug, seed % 2 == 0 ? verify_interval : Duration()})),
        // A restored etcd cannot know what only a lost card knew.
        restores_etcd_(seed % 3 == 0) {
    cluster_.stalls = seed % 4 != 0;
  }

  Outcome play() {
    tripod::sim::Random& random = cluster_.random();
    cluster_.run(seconds(random.chance(0.1) ? 3 : 20));
    for (int faults = 0; faults < faults_per_seed; ++faults) {
      cluster_.run(random.between(Milliseconds(100), seconds(faults % 2 == 0 ? 30 : 4)));
      inject(draw_fault());
    }
    recover();
    const Checker& checker = cluster_.checker();
    return {.violation = checker.violation(),
            .trace_hash = cluster_.simulation().trace_hash(),
            .failovers = cluster_.failovers,
            .dropped_disks = dropped_disks_,
            .lost_cards = cluster_.lost_cards,
            .rescues = rescues_,
            .survivors = static_cast<int>(checker.survivors().size()),
            .unprotected_writes = checker.unprotected_writes()};
  }

 private:
  Fault draw_fault() {
    const std::uint64_t drawn = cluster_.random().below(fault_draws);
    return static_cast<Fault>(std::min<std::uint64_t>(drawn, std::to_underlying(Fault::heal)));
  }

  Board& draw_board() {
    Board* primary = cluster_.find(cluster_.record().primary.board);
    if (primary != nullptr && cluster_.random().chance(0.4)) return *primary;
    return cluster_.board(cluster_.random().below(3));
  }

  void inject(Fault fault) {
    if (!cluster_.checker().violation().empty()) return;
    Board& board = draw_board();
    cluster_.note(std::format("fault {} on {}", std::to_underlying(fault), board.name));
    if (fault <= Fault::clock) return hit_board(fault, board);
    if (fault <= Fault::rot) return hit_disk(fault, board.kernel);
    if (fault == Fault::lost_card && !restores_etcd_) cluster_.lose_card(board);
    if (fault == Fault::old_card_image) use_card_image(board);
    if (fault == Fault::etcd_restore && restores_etcd_) restore_etcd();
    if (fault == Fault::move) cluster_.place_pod(&board);
    if (fault == Fault::growth) cluster_.request_size(size_bytes_ += 1 << 20);
    if (fault == Fault::backup) std::ignore = owner_.back_up([this] { hit_at_random(); });
    if (fault == Fault::restore) restore_volume(board);
    if (fault != Fault::heal) return;
    cluster_.heal();
    if (cluster_.state() == "Lost") rescue_if_needed();
  }

  void hit_at_random() {
    const Fault fault = draw_fault();
    if (fault <= Fault::lost_card) inject(fault);
  }

  void hit_board(Fault fault, Board& board) {
    tripod::sim::Random& random = cluster_.random();
    if (fault == Fault::power_cut || fault == Fault::reboot) cluster_.cut_power(board);
    if (fault == Fault::reboot) cluster_.power_on(board);
    if (fault == Fault::orderly_shutdown && board.server != nullptr && board.runs())
      board.server->shut_down();
    if (fault == Fault::freeze) cluster_.set_frozen(board, true);
    if (fault == Fault::pulled_cable) board.reaches.fill(false);
    if (fault == Fault::broken_link) board.reaches[random.below(3)] = false;
    if (fault == Fault::clock) cluster_.set_clock_rate(board, random.chance(0.5) ? 0.1 : 10);
    if (fault == Fault::server_crash) cluster_.kill_server(board);
    if (fault == Fault::server_crash && random.chance(0.5)) cluster_.start_server(board);
    if (fault != Fault::power_cut_of_all) return;
    for (Board* each : cluster_.boards()) {
      cluster_.cut_power(*each);
      if (random.chance(0.7)) cluster_.power_on(*each);
    }
  }

  void hit_disk(Fault fault, Kernel& kernel) {
    Kernel::Device& device = kernel.device;
    if (!device.state.active) return;
    // A bad sector fails each attempt to read it.
    disk_faults_ += fault == Fault::bad_sector ? 3 : 1;
    if (fault == Fault::blocking_disk && !device.dropped) device.queueing = true;
    if (fault == Fault::bad_sector)
      device.file->unreadable.set(cluster_.random().below(block_count));
    if (fault == Fault::rot && cluster_.settings().verify_interval > Duration())
      device.file->blocks.back() = rotten;
    if (fault != Fault::dropped_disk && fault != Fault::dead_disk) return;
    kernel.drops_disk = true;
    kernel.disk_is_dead = fault == Fault::dead_disk;
    ++dropped_disks_;
    // What follows within the second that the agents need to record it.
    cluster_.run(cluster_.random().between(Duration(), seconds(2)));
    if (cluster_.random().chance(0.5)) hit_at_random();
  }

  /// Takes an image, or puts it back. That is safe only while the other copy is current.
  void use_card_image(Board& board) {
    const Record& record = cluster_.record();
    os::Storage& storage = board.hardware.world().storage;
    if (restores_etcd_ || !board.runs()) return;
    if (!image_ || image_->board != &board) {
      image_ = {&board, record.session, {}, storage.read_file("/volume/record.json", 1 << 16)};
      for (const auto& [id, file] : board.kernel.card.files)
        image_->files[id] = std::make_shared<File>(*file);
      return;
    }
    cluster_.heal();
    const bool stalls = std::exchange(cluster_.stalls, false);
    cluster_.run(seconds(40));
    if (cluster_.state() == "Healthy" && record.session > image_->session && image_->record &&
        board.runs()) {
      CHECK(storage.replace_file("/volume/record.json", *image_->record, 0600).has_value());
      cluster_.cut_power(board);
      cluster_.checker().on_card_lost(board.kernel);
      board.kernel.card = {.files = std::move(image_->files)};
      for (const auto& [id, file] : board.kernel.card.files)
        file->was_current = file->owner_chose_it = false;
      cluster_.heal();
      cluster_.run(seconds(40));
    }
    image_.reset();
    cluster_.stalls = stalls;
  }

  /// Takes a backup of etcd, or restores it.
  void restore_etcd() {
    KeyStore& etcd = cluster_.etcd();
    if (cluster_.record().volume_uid.empty()) return;
    if (!etcd_backup_ || cluster_.random().chance(0.3)) {
      etcd_backup_ = etcd.keys;
      return;
    }
    std::vector<Board*> serving;
    std::ranges::copy_if(cluster_.boards(), std::back_inserter(serving), &Board::server);
    for (Board* board : serving) cluster_.kill_server(*board);
    etcd.keys = *etcd_backup_;
    ++etcd.history;
    etcd.on_commit();
    for (Board* board : serving) cluster_.start_server(*board);
  }

  void restore_volume(Board& board) {
    if (restores_etcd_) return;
    cluster_.place_pod(nullptr);
    if (cluster_.run_until([this] { return !cluster_.record().mounted; }, seconds(20)))
      std::ignore = owner_.restore(board, [this] { hit_at_random(); });
    cluster_.place_pod(&draw_board());
  }

  bool is_offline() const {
    return cluster_.state() == "Lost" || cluster_.state() == "Unavailable";
  }

  void rescue_if_needed() {
    const bool stalls = std::exchange(cluster_.stalls, false);
    cluster_.run(seconds(20));
    cluster_.heal();  // a board may have been shutting down
    cluster_.run_until([this] { return !cluster_.state().empty(); }, recovery_timeout);
    // An import that was given up holds its board for two minutes.
    if (!cluster_.run_until([this] { return !is_offline(); }, seconds(150))) {
      cluster_.checker().require(cluster_.lost_cards > 0 || dropped_disks_ > 1,
                                 "the volume is offline although one disk at most has failed");
      ++rescues_;
      owner_.rescue();
      cluster_.run(seconds(10));
    }
    cluster_.stalls = stalls;
  }

  bool is_settled() {
    const Board* host = cluster_.find(cluster_.pod().board);
    const Record& record = cluster_.record();
    return record.replica_current && record.size_bytes == size_bytes_ &&
           cluster_.state() == "Healthy" && host->kernel.device.pod == cluster_.pod().uid;
  }

  void recover() {
    Checker& checker = cluster_.checker();
    cluster_.note("all faults end");
    cluster_.heal();
    cluster_.stalls = false;
    for (int rounds = 0; rounds < 2; ++rounds) rescue_if_needed();
    // After three errors of its disk, a board takes no copy for an hour.
    if (disk_faults_ >= 3 && !cluster_.run_until([this] { return is_settled(); }, seconds(150)))
      cluster_.place_pod(cluster_.find(cluster_.record().primary.board));
    checker.require(cluster_.run_until([this] { return is_settled(); }, recovery_timeout),
                    "the volume does not become healthy again");
    const int writes = checker.writes();
    cluster_.run(seconds(130));
    if (cluster_.settings().verify_interval > Duration()) await_comparison();
    checker.require(checker.writes() > writes, "the pod does not write");
    cluster_.pod_writes = false;
    cluster_.run(seconds(20));
    checker.require(is_settled(), "the volume does not stay healthy");
    if (checker.violation().empty()) check_idle_state();
  }

  void await_comparison() {
    const Record& record = cluster_.record();
    const auto is_compared = [&, before = record.verified_at] {
      return record.verified_at != before && is_settled();
    };
    cluster_.checker().require(cluster_.run_until(is_compared, recovery_timeout),
                               "the copies are not compared");
  }

  void check_idle_state() {
    Checker& checker = cluster_.checker();
    const Record& record = cluster_.record();
    checker.check_copies(*cluster_.file_of(record.primary), *cluster_.file_of(record.replica));
    std::size_t files = 0;
    for (const Board* board : cluster_.boards()) {
      files += board->kernel.card.files.size();
      const json::Value volume = board->server->describe_volume();
      checker.require(json::items_of(volume, "warnings").size() >= board->kernel.card.kept.size(),
                      "a kept copy is not reported");
    }
    checker.require(files == 2, "a copy that is not needed is left");
    if (cluster_.settings().verify_interval > Duration()) return;
    const etcd::Revision revision = cluster_.etcd().revision;
    cluster_.run(seconds(35));
    checker.require(cluster_.etcd().revision == revision, "an idle volume writes to etcd");
  }

  struct Image {
    const Board* board = nullptr;
    std::int64_t session = 0;
    Files files;
    Result<Bytes> record;
  };

  Cluster& cluster_;
  Owner owner_{cluster_};
  bool restores_etcd_;
  std::uint64_t size_bytes_ = first_size_bytes;
  std::optional<Image> image_;
  std::optional<std::map<Bytes, etcd::KeyValue>> etcd_backup_;
  int disk_faults_ = 0;
  int dropped_disks_ = 0;
  int rescues_ = 0;
};

}  // namespace

Outcome run_with_faults(std::uint64_t seed, Bug bug) {
  return Run(seed, bug).play();
}

}  // namespace tripod::storage::sim
