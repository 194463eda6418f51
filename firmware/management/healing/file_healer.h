#pragma once
// Compares a board's keys, settings and small state with their second copies, heals what is
// damaged, and copies what has changed on purpose (README.md). Calls block, one at a time.

#include "firmware/management/healing/damage_rules.h"
#include "platform/boards/system/host.h"
#include "platform/os/board.h"
#include "platform/os/uncached_file.h"

namespace tripod::management {

inline constexpr std::string_view damaged_files_name = "damaged-files";
inline constexpr std::size_t damaged_files_max = 16;
inline constexpr std::chrono::days damaged_file_age_max{30};

/// What the healer needs besides os::Storage.
struct FileAccess {
  std::function<Result<boards::FileFacts>(const std::string& path)> describe;
  os::OpenUncached open;

  static FileAccess of_linux();
};

enum class CheckReason : std::uint8_t {
  boot,          // heals, but copies nothing: a change may be half installed
  server_start,  // heals and copies
  scrub,         // the same, but it gives a writer time to finish
  poll,          // a scrub, if any file has been written since the last check
};

struct CheckOutcome {
  std::vector<std::string> healed = {};    // paths
  std::vector<std::string> problems = {};  // for the log
  bool needs_recheck = false;              // a file looks damaged, but may be half written
  Duration scrub_interval = {};            // by the settings; zero without any

  void log_to(const Logger& log) const;
};

class FileHealer {
 public:
  /// How long a newly written file must stay as it is before a scrub takes it for damaged.
  static constexpr std::chrono::seconds settle_time{2};

  FileHealer(os::World world, Layout layout, FileAccess access = FileAccess::of_linux())
      : world_(world), layout_(std::move(layout)), access_(std::move(access)) {}

  /// Writes nothing if no file has changed. After a repair of the file system, a missing file is
  /// taken for a lost one, whether or not the settings name it.
  CheckOutcome check(CheckReason reason, WallTime now, bool is_after_repair = false);

 private:
  struct Pass;
  struct Suspect {
    std::string stamp;
    WallTime since;
  };
  using Stamps = std::map<std::string, std::string>;  // by path

  Stamps list_files() const;
  void list_below(const std::string& path, int depth, Stamps& files) const;
  Result<FileCopy> read(const std::string& path, std::size_t bytes_max) const;
  FileKind kind_of(const std::string& path, BytesView content) const;
  bool is_usable(const Pass& pass, const std::string& path, const Bytes& content) const;
  void apply_settings(BytesView text);

  Result<> load_copies(Pass& pass) const;
  void check_settings(Pass& pass);
  void check_file(Pass& pass, const std::string& path);
  bool is_expected(const Pass& pass, const std::string& path) const;
  void check_missing(Pass& pass, const std::string& path);
  bool is_key_on_other_medium(const std::string& path, BytesView content) const;
  Result<> keep_file(const Pass& pass, const std::string& path, BytesView content) const;
  bool has_settled(Pass& pass, const std::string& path, const std::string& stamp) const;
  void heal(Pass& pass, const std::string& path, const FileCopy& found, std::string_view symptom);
  void report(Pass& pass, const std::string& path, std::string_view symptom,
              std::string_view remedy) const;
  void save_copies(Pass& pass) const;
  void close_incidents(const Pass& pass) const;
  void prune_damaged_files(const Pass& pass) const;

  os::World world_;
  Layout layout_;
  FileAccess access_;
  Stamps checked_;  // at the last check that left nothing to do
  std::map<std::string, Suspect> suspects_;
  bool has_copied_ = false;  // since the supervisor has started
  // These come from the last valid settings.
  std::vector<std::string> named_files_;
  std::string encryption_file_;
  bool self_heal_ = true;
  Duration scrub_interval_{};
};

}  // namespace tripod::management
