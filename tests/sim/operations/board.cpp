#include "tests/sim/operations/board.h"

#include <format>

#include "firmware/appliance/supervisor.h"
#include "firmware/etcd/raft/log_store/log_store.h"
#include "firmware/etcd/raft/packing.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/pod_role.h"
#include "firmware/node/server_process.h"
#include "platform/base/text.h"
#include "platform/sim/containers.h"
#include "platform/sim/datagrams.h"
#include "platform/sim/file_trees.h"
#include "platform/sim/packet_filter.h"
#include "platform/sim/pod_links.h"
#include "platform/sim/relay.h"
#include "platform/sqlite/database.h"
#include "platform/sqlite/scratch_wal.h"
#include "platform/sqlite/wal_check.h"

namespace tripod::operations::sim {
namespace {

namespace twins = tripod::sim;
using management::Layout;

constexpr std::uint64_t memory_bytes = std::uint64_t{1} << 30U;
constexpr std::uint64_t disk_bytes = std::uint64_t{16} << 30U;
constexpr int signal_shut_down = 10;
constexpr std::string_view write_key = "/configmaps/default/write-";

std::string etcd_folder() {
  return std::format("{}/etcd", data_dir);
}

template <typename T>
T must(Result<T> result) {
  CHECK(result.has_value(), result ? "" : result.error().to_string());
  return std::move(*result);
}

std::unexpected<Error> not_simulated() {
  return fail(ErrorCode::unsupported, "this machine cannot do that");
}

std::string value_of_flag(const std::vector<std::string>& arguments, std::string_view flag) {
  const auto found = std::ranges::find(arguments, flag);
  CHECK(found != arguments.end(), flag);
  return *std::next(found);
}

/// No browser comes.
class IdleConsolePorts final : public management::ConsolePorts {
 public:
  Result<> open(bool) override { return {}; }
  void start_child() override {}
  void claim_name(std::optional<management::LocalName::Claim>) override {}
  std::optional<std::string> held_name() const override { return std::nullopt; }
  void close() override {}
};

/// No pod asks the DNS server, so its sockets only have to open.
class UnusedDatagrams final : public os::Datagrams {
 public:
  explicit UnusedDatagrams(Process& process)
      : ip_(process.machine.ip()),
        fabric_(process.machine.lan().simulation, process.machine.lan().links),
        sockets_(fabric_, process.queue, ip_) {}

  Result<std::unique_ptr<os::DatagramSocket>> listen(const os::Address& address,
                                                     Received received) override {
    return sockets_.listen({ip_, address.port}, std::move(received));
  }
  Result<std::unique_ptr<os::DatagramSocket>> connect(const os::Address& peer,
                                                      Answered answered) override {
    return sockets_.connect(peer, std::move(answered));
  }

 private:
  std::string ip_;
  twins::DatagramFabric fabric_;
  twins::SimDatagrams sockets_;
};

/// What a kubelet needs of its machine.
struct PodTwins {
  PodTwins(Process& process, os::Addresses& addresses)
      : pods(process.clock),
        containers(pods, process.queue, process.clock),
        helper(pods, ground, process.clock),
        links(process.clock),
        filter(process.clock),
        datagrams(process),
        machine{containers,
                ground,
                helper,
                process.storage_lane,
                trees,
                process.storage_lane,
                {links, filter, process.storage_lane, datagrams, addresses},
                std::bind_front(&os::Storage::open_file, &process.machine.files())} {}

  twins::PodMachine pods;
  twins::SimContainers containers;
  twins::SimPodGround ground{pods, containers};
  twins::SimVolumeHelper helper;
  twins::SimFileTrees trees;
  twins::SimPodLinks links;
  twins::SimPacketFilter filter;
  UnusedDatagrams datagrams;
  node::PodMachine machine;
};

void find_writes(BytesView text, Writes& writes) {
  for (auto at = text.find(write_key); at != BytesView::npos; at = text.find(write_key, at + 1)) {
    if (const auto number = to_number<int>(text.substr(at + write_key.size(), 5)))
      writes.insert(*number);
  }
}

Result<> read_state(const twins::Disk& disk, Writes& writes) {
  const std::string path = etcd_folder() + "/state.db";
  sqlite::Options options{.vfs = disk.vfs_name(), .create = false};
  options.scratch = TRY(sqlite::ScratchWal::open(path, disk.vfs_name()));
  auto database = TRY(sqlite::Database::open(path, options));
  auto keys = TRY(database.prepare("SELECT key FROM kv"));
  while (TRY(keys.step())) find_writes(keys.column_blob(0), writes);
  return {};
}

Result<> read_log(const twins::Disk& disk, Writes& writes) {
  using etcd::raft::LogStore;
  const std::string path = etcd_folder() + "/raft.db";
  const auto owner = TRY(LogStore::owner(path, disk.vfs_name()));
  if (!owner) return {};
  auto log = TRY(LogStore::open(path, disk.vfs_name(), *owner, {}));
  const etcd::raft::Recovered& extent = log.recovered();
  if (extent.last <= extent.base.index) return {};
  for (const auto& entry : TRY(log.read(extent.base.index.next(), extent.last, SIZE_MAX)))
    find_writes(etcd::raft::unpacked(entry).view(), writes);
  return {};
}

/// Damage at the end of the log looks like a torn write, and is beyond the product's promise.
std::size_t bytes_before_last_commits(BytesView wal) {
  auto reader = sqlite::WalReader::open([wal](std::uint64_t offset, std::size_t bytes) {
    return Bytes(wal.substr(std::min<std::size_t>(offset, wal.size()), bytes));
  });
  if (!reader || !reader->advance(INT_MAX)) return 0;
  constexpr std::size_t frame_bytes = 1048;
  constexpr int last_frames = 40;
  return static_cast<std::size_t>(std::max(reader->committed_frames() - last_frames, 0)) *
         frame_bytes;
}

}  // namespace

std::string path_on_board(std::string_view name) {
  return std::format("{}/{}", data_dir, name);
}

std::string name_of_write(int number) {
  return std::format("write-{:05}", number);
}

/// `tripod run`, as the child of the supervisor.
class BoardMachine::Server {
 public:
  Server(BoardMachine& board, Process& parent, std::weak_ptr<boards::ChildEvents> events)
      : board_(board),
        parent_(parent),
        events_(std::move(events)),
        process_(board.start_process("server")),
        addresses_(board.lan().segment, process_.clock, board.ip()),
        relay_(process_.network, process_.queue, process_.clock) {
    process_.on_fatal = [this](int code, std::string_view message) {
      print(std::format("fatal: {}\n", message));
      crash({.exit_code = code, .text = std::format("exit code {}", code)});
    };
  }

  void start(std::vector<std::string> arguments) {
    process_.queue.at(board_.lan().now() + Milliseconds(20),
                      [this, arguments] { process_.scope.spawn(run(arguments)); });
  }

  void signal(int number) {
    if (!process_.is_alive) return;
    if (number == boards::signal_kill || !server_)
      return crash({.signal = number, .text = std::format("signal {}", number)});
    process_.queue.post([this, number] {
      if (server_) server_->stop(number == signal_shut_down);
    });
  }

  bool is_ready() const { return process_.is_alive && health_ == boards::Health::ready; }
  Bytes settings() const { return process_.is_alive ? settings_ : Bytes(); }

 private:
  Task<void> run(std::vector<std::string> arguments) {
    const std::string file = value_of_flag(arguments, "--config");
    settings_ = board_.read(file);
    auto read = node::read_config_file(board_.files(), file, {});
    int code = 0;
    if (read) {
      read->config.supervisor_token = value_of_flag(arguments, "--supervisor-token");
      read->config.etcd.options.healing.hooks = std::make_shared<etcd::HealingHooks>(
          std::bind_front(&twins::Disk::open_uncached, &board_.disk()));
      server_.emplace(dependencies());
      code = co_await server_->run(std::move(read->config));
    } else {
      code = complain(read.error().message);
    }
    process_.queue.post([this, code] {
      server_.reset();
      end({.exit_code = code, .text = std::format("exit code {}", code)});
    });
  }

  node::ServerProcess::Dependencies dependencies() {
    const auto equip = [this](node::Node& node, const node::Config& config) {
      node.use_addresses(addresses_);
      node.use_relay(relay_);
      if (config.has(node::Role::kubelet))
        node.use_pods(pods_.emplace(process_, addresses_).machine);
    };
    const auto send_heartbeat = [this](const boards::Heartbeat& heartbeat) {
      health_ = heartbeat.health;
      tell_parent([line = boards::encode_heartbeat(heartbeat)](const boards::ChildEvents& events) {
        events.on_heartbeat(line);
      });
      return true;
    };
    return {.world = process_.world(),
            .memory_bytes = memory_bytes,
            .equip = equip,
            .complain = [this](std::string_view message) { return complain(message); },
            .send_heartbeat = send_heartbeat};
  }

  int complain(std::string_view message) {
    print(std::format("tripod: {}\n", message));
    return 1;
  }

  void print(std::string text) {
    tell_parent([text](const boards::ChildEvents& events) { events.on_output(text); });
  }

  void tell_parent(std::function<void(const boards::ChildEvents&)> tell) {
    parent_.queue.post([events = events_, tell = std::move(tell)] {
      if (const auto wanted = events.lock()) tell(*wanted);
    });
  }

  void crash(boards::ChildEnd how) {
    end(std::move(how));
    board_.disk().reopen();  // its locks go with it
  }

  void end(boards::ChildEnd how) {
    process_.kill();
    addresses_.end(false);
    tell_parent([how = std::move(how)](const boards::ChildEvents& events) { events.on_end(how); });
  }

  BoardMachine& board_;
  Process& parent_;
  std::weak_ptr<boards::ChildEvents> events_;
  Process& process_;
  twins::SimAddresses addresses_;
  twins::CopyingRelay relay_;
  std::optional<PodTwins> pods_;
  std::optional<node::ServerProcess> server_;
  boards::Health health_ = boards::Health::starting;
  Bytes settings_;
};

/// The operating system of one boot, and the supervisor on it.
class BoardMachine::System final : public management::OperatingSystem, public boards::Launcher {
 public:
  explicit System(BoardMachine& board)
      : board_(board), process_(board.start_process("supervisor")) {}

  void start() {
    const auto power = [this](management::PowerAction action) -> Result<> {
      begin_shutdown(action != management::PowerAction::shutdown);
      return {};
    };
    supervisor_ = must(appliance::Supervisor::open(
        {.program = "tripod", .version = "0.5.0", .settings_file = settings_file}, {},
        {.world = process_.world(),
         .system = *this,
         .print = [](std::string_view) {},
         .power = power,
         .kill_pods = [](const std::string&) { return Result<>(); }}));
    supervisor_->start();
  }

  Process& process() { return process_; }
  void begin_shutdown(bool reboots) { process_.scope.spawn(shut_down(reboots)); }

  Result<std::unique_ptr<boards::ChildHandle>> start(const boards::ChildSpec& spec,
                                                     boards::ChildEvents events) override {
    if (spec.arguments.front() != "run") return not_simulated();
    auto handle = std::make_unique<Handle>(std::move(events), ++last_pid_);
    auto server = std::make_shared<Server>(board_, process_, handle->events);
    board_.server_ = handle->server = server.get();
    server->start(spec.arguments);
    test::leak(std::move(server));
    return handle;
  }

  boards::Launcher& launcher() override { return *this; }
  os::Lane& disk_lane() override { return process_.log_lane; }
  management::FileAccess file_access() override {
    const auto describe = [this](const std::string& path) -> Result<boards::FileFacts> {
      const auto file = board_.disk().find(path);
      if (!file) return fail(ErrorCode::not_found, path);
      const std::size_t bytes = file->content().size();
      return boards::FileFacts{std::format("{} {}", bytes, board_.files().version_of(path)), bytes,
                               0600, path};
    };
    return {describe, std::bind_front(&twins::Disk::open_uncached, &board_.disk())};
  }
  std::unique_ptr<management::ConsolePorts> make_console_ports(
      os::World, management::ConsolePorts::Options) override {
    return std::make_unique<IdleConsolePorts>();
  }
  void answer_discovery() override {}

  void add_statistics(protocol::Status& status, const Layout&, int) const override {
    status.uptime_s = (board_.lan().now() - booted_at_) / std::chrono::seconds(1);
    status.network.addresses = {board_.ip() + "/24"};
    if (board_.lan().machine_at(virtual_ip) == &board_)
      status.network.addresses.emplace_back(virtual_prefix);
    status.memory = {memory_bytes, memory_bytes / 2};
    status.disk = {disk_bytes, disk_bytes / 2};
  }
  std::vector<management::WriteCounter> sample_writes(const Layout&, int) const override {
    return {};
  }
  Result<boards::KernelLog> read_kernel_log(std::uint64_t) const override {
    return boards::KernelLog();
  }
  Result<protocol::SelftestReport> selftest(const Layout&, bool) const override {
    return not_simulated();
  }
  Result<json::Value> disk_usage(const Layout&, const std::string&) const override {
    return not_simulated();
  }
  Result<> remove_from_disk(const Layout&, const std::string&) const override {
    return not_simulated();
  }
  Result<protocol::FolderReport> list_claim_folders(const Layout& layout,
                                                    std::string_view) const override {
    return protocol::FolderReport{layout.data_dir,
                                  {{layout.data_dir + "/volumes", disk_bytes, disk_bytes / 2}}};
  }
  Result<json::Value> measure_claim_folder(const Layout&, const std::string&) const override {
    return not_simulated();
  }
  Result<std::string> set_claim_folder_aside(const std::string&, std::uint32_t) const override {
    return not_simulated();
  }

 private:
  struct Handle final : boards::ChildHandle {
    Handle(boards::ChildEvents given, int process_id)
        : events(std::make_shared<boards::ChildEvents>(std::move(given))), id(process_id) {}
    int pid() const override { return id; }
    void signal(int number) override { server->signal(number); }

    std::shared_ptr<boards::ChildEvents> events;
    int id;
    Server* server = nullptr;
  };

  /// As systemd does.
  Task<void> shut_down(bool reboots) {
    if (std::exchange(is_going_down_, true)) co_return;
    std::ignore = co_await async::sleep_for(process_.clock, Milliseconds(200));
    co_await supervisor_->stop(false);
    board_.end_shutdown(reboots);
  }

  BoardMachine& board_;
  Process& process_;
  MonotonicTime booted_at_ = board_.lan().now();
  std::unique_ptr<appliance::Supervisor> supervisor_;
  int last_pid_ = 1;
  bool is_going_down_ = false;
};

void BoardMachine::boot() {
  CHECK(exists_);
  ++boots_;
  auto system = std::make_shared<System>(*this);
  system_ = system.get();
  system_->process().queue.post([started = system_] { started->start(); });
  test::leak(std::move(system));
}

void BoardMachine::begin_shutdown() {
  if (is_on()) system_->begin_shutdown(false);
}

void BoardMachine::end_shutdown(bool reboots) {
  files().sync_file_system("/");
  cut_power();
  if (!reboots) return;
  lan().simulation.at(lan().now() + std::chrono::seconds(2), [this, boots = boots_] {
    if (exists_ && boots == boots_) power_on();
  });
}

void BoardMachine::start_blank() {
  destroy();
  lan().run_for(Milliseconds(1));
  lan().trace(std::format("== a blank machine comes to {}", ip()));
  exists_ = true;
  power_on();
  CHECK(files().make_directories(management::folder_of(settings_file), 0755).has_value());
  must(management::make_unclaimed(system_->process().world(),
                                  {settings_file, std::string(data_dir)}));
  CHECK(files().replace_file(settings_file, "", 0600).has_value());
}

void BoardMachine::destroy() {
  cut_power();
  if (std::exchange(exists_, false)) lan().trace(std::format("== {} is lost for good", ip()));
  files().format();
  damaged_.clear();
}

void BoardMachine::damage(DataFile kind) {
  CHECK(!is_on());
  disk().crash();
  std::string path = etcd_folder() + (kind == DataFile::log ? "/raft.db" : "/state.db");
  std::size_t bytes = read(path).size();
  if (const std::size_t in_wal = bytes_before_last_commits(read(path + "-wal")); in_wal > 0) {
    path += "-wal";
    bytes = in_wal;
  }
  if (bytes == 0) return;
  const Bytes content = read(path);
  std::size_t at = lan().random().below(bytes);
  for (int tries = 0; tries < 20 && content[at] == '\0'; ++tries) at = lan().random().below(bytes);
  lan().trace(std::format("== a bit flips at {} of {} on {}", at, path, ip()));
  const auto flipped = static_cast<char>(content[at] ^ (1 << lan().random().below(8)));
  disk().find(path)->damage(at, BytesView(&flipped, 1), false);
  if (!was_damaged()) damaged_.clear();
  damaged_.insert(kind);
  damaged_version_ = files().version_of(etcd_folder());
}

bool BoardMachine::is_ready() const {
  return server_ != nullptr && server_->is_ready();
}

bool BoardMachine::was_damaged() const {
  return !damaged_.empty() && damaged_version_ == files().version_of(etcd_folder());
}

const std::optional<node::Config>& BoardMachine::config() const {
  const Bytes text = read(settings_file);
  if (text == parsed_settings_) return config_;
  parsed_settings_ = text;
  config_.reset();
  if (auto config = node::load_config(text, settings_file, {}); config && !text.empty())
    config_ = std::move(*config);
  return config_;
}

Bytes BoardMachine::settings_in_use() const {
  return server_ != nullptr ? server_->settings() : Bytes();
}

Writes BoardMachine::stored_writes() {
  const auto is_damaged = [this](DataFile file) {
    return was_damaged() && damaged_.contains(file);
  };
  Writes writes;
  if (!has_etcd() || is_damaged(DataFile::state)) return writes;
  Random unused(0);
  twins::Disk copy("copy", unused);
  copy.restore(disk().image_after_cut(unused, twins::Loss::everything));
  // A new member has no files yet.
  if (read_state(copy, writes) && !is_damaged(DataFile::log)) std::ignore = read_log(copy, writes);
  return writes;
}

}  // namespace tripod::operations::sim
