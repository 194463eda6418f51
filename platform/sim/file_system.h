#pragma once
// SimStorage with folders as Linux has them: they must be made, may be empty, and can be renamed.
// Changes of folders and names survive a power cut at once.

#include <map>
#include <set>

#include "platform/sim/board.h"

namespace tripod::sim {

class SimFileSystem final : public os::Storage {
 public:
  explicit SimFileSystem(Disk& disk) : disk_(disk), files_(disk) {}

  std::string vfs_name() const override { return disk_.vfs_name(); }
  Result<Bytes> read_file(const std::string& path, std::size_t bytes_max) override;
  Result<> replace_file(const std::string& path, BytesView content, unsigned mode) override;
  Result<std::unique_ptr<os::FileWriter>> create_file(const std::string& path,
                                                      unsigned mode) override;
  Result<> rename_file(const std::string& from, const std::string& to) override;
  Result<> make_directories(const std::string& path, unsigned mode) override;
  Result<> remove_file(const std::string& path) override;
  bool exists(const std::string& path) override { return files_.exists(path) || is_folder(path); }
  Result<std::vector<std::string>> list(const std::string& path) override;
  Result<std::uint64_t> free_bytes(const std::string& path) override;
  Result<std::uint64_t> append_file(const std::string& path, BytesView content) override;
  Result<> remove_tree(const std::string& path) override;
  Result<std::string> real_path(const std::string& path) override;
  void sync_file_system(const std::string& path) override;

  /// Stands for a file's inode and time: each write through this class changes it.
  std::uint64_t version_of(const std::string& path) const;
  /// Called before each change of a name or a whole file. It may cut the disk's power.
  void set_observer(std::function<void(const std::string& path)> observer) {
    observer_ = std::move(observer);
  }
  /// Removes everything.
  void format();

 private:
  bool is_folder(std::string_view path) const;
  Result<> begin_change(const std::string& path);

  Disk& disk_;
  SimStorage files_;
  std::set<std::string, std::less<>> folders_;  // without the root
  std::map<std::string, std::uint64_t> versions_;
  std::uint64_t changes_ = 0;
  std::function<void(const std::string&)> observer_;
};

}  // namespace tripod::sim
