#pragma once
// A Debian machine with the package: at each boot it starts the product's supervisor, which starts
// the product's server.

#include <set>

#include "firmware/node/config/config.h"
#include "tests/sim/operations/machine.h"

namespace tripod::operations::sim {

inline constexpr const char* settings_file = "/etc/tripod/tripod.ini";
inline constexpr std::string_view data_dir = "/var/lib/tripod";

/// Of a file in the data directory.
std::string path_on_board(std::string_view name);

/// The numbers of the client's writes.
using Writes = std::set<int>;
std::string name_of_write(int number);

enum class DataFile : std::uint8_t { log, state };

class BoardMachine final : public Machine {
 public:
  using Machine::Machine;

  /// Another machine takes this address: `tripod install --unclaimed` has run on it, and it starts.
  void start_blank();
  /// It never starts again, and its disk is lost.
  void destroy();
  /// Stops its services, and then its power. That takes some seconds.
  void begin_shutdown();
  /// Flips a bit of what that file has stored. The machine must be off.
  void damage(DataFile file);

  /// Whether a machine is there at all.
  bool exists() const { return exists_; }
  bool answers_discovery() const override { return true; }
  bool is_ready() const;
  /// Damage was put into the etcd data that it has now. It may be harmless, or healed.
  bool was_damaged() const;
  /// Its settings are on trial.
  bool has_open_change() const { return !read(path_on_board("board/change.json")).empty(); }
  int boots() const { return boots_; }
  /// None for a blank machine.
  const std::optional<node::Config>& config() const;
  std::string name() const { return config() ? config()->name : ""; }
  bool has_etcd() const { return config() && config()->has(node::Role::etcd); }
  bool has_api() const { return config() && config()->has(node::Role::apiserver); }
  /// The settings with which the running server has started.
  Bytes settings_in_use() const;
  /// The writes that its synced files hold for sure. A damaged file counts for nothing.
  Writes stored_writes();

 private:
  class System;
  class Server;

  void boot() override;
  void end_shutdown(bool reboots);

  System* system_ = nullptr;
  Server* server_ = nullptr;  // the last one
  bool exists_ = false;
  int boots_ = 0;
  std::set<DataFile> damaged_;
  std::uint64_t damaged_version_ = 0;  // of the etcd folder
  mutable Bytes parsed_settings_;
  mutable std::optional<node::Config> config_;
};

}  // namespace tripod::operations::sim
