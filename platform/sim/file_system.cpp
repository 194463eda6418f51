#include "platform/sim/file_system.h"

#include <algorithm>

namespace tripod::sim {
namespace {

std::string_view without_last_slashes(std::string_view path) {
  while (path.ends_with('/')) path.remove_suffix(1);
  return path;
}

std::string_view parent_of(std::string_view path) {
  return path.substr(0, path.rfind('/'));
}

bool is_within(std::string_view path, std::string_view folder) {
  return path.starts_with(folder) && (path.size() == folder.size() || path[folder.size()] == '/');
}

std::unexpected<Error> missing(const std::string& path) {
  return fail(ErrorCode::not_found, path + ": no such file or directory");
}

}  // namespace

bool SimFileSystem::is_folder(std::string_view path) const {
  return path == "/" || folders_.contains(without_last_slashes(path));
}

Result<> SimFileSystem::begin_change(const std::string& path) {
  const std::string_view parent = parent_of(path);
  if (!parent.empty() && !is_folder(parent)) return missing(path);
  if (observer_) observer_(path);
  if (disk_.tripped()) return fail(ErrorCode::io, path + ": the power is off");
  versions_[path] = ++changes_;
  return {};
}

Result<Bytes> SimFileSystem::read_file(const std::string& path, std::size_t bytes_max) {
  if (is_folder(path)) return fail(ErrorCode::io, path + " is a directory");
  return files_.exists(path) ? files_.read_file(path, bytes_max) : missing(path);
}

Result<> SimFileSystem::replace_file(const std::string& path, BytesView content, unsigned mode) {
  TRY(begin_change(path));
  return files_.replace_file(path, content, mode);
}

Result<std::unique_ptr<os::FileWriter>> SimFileSystem::create_file(const std::string& path,
                                                                   unsigned mode) {
  TRY(begin_change(path));
  return files_.create_file(path, mode);
}

Result<std::uint64_t> SimFileSystem::append_file(const std::string& path, BytesView content) {
  TRY(begin_change(path));
  const std::shared_ptr<DiskFile> file = disk_.create(path);
  file->write(file->content().size(), content);
  file->sync();
  return file->content().size();
}

Result<> SimFileSystem::rename_file(const std::string& from, const std::string& to) {
  if (!exists(from)) return missing(from);
  TRY(begin_change(to));
  if (!is_folder(from)) return files_.rename_file(from, to);
  if (exists(to) && !TRY(list(to)).empty()) return fail(ErrorCode::io, to + " is not empty");
  for (const std::string& path : disk_.paths()) {
    if (is_within(path, from)) disk_.rename(path, to + path.substr(from.size()));
  }
  for (const std::string& folder : std::exchange(folders_, {}))
    folders_.insert(is_within(folder, from) ? to + folder.substr(from.size()) : folder);
  return {};
}

Result<> SimFileSystem::make_directories(const std::string& path, unsigned) {
  if (files_.exists(path)) return fail(ErrorCode::exists, path + " is a file");
  if (!path.starts_with('/')) return missing(path);
  if (disk_.tripped()) return fail(ErrorCode::io, path + ": the power is off");
  for (std::string_view rest = without_last_slashes(path); !rest.empty(); rest = parent_of(rest))
    folders_.emplace(rest);
  return {};
}

Result<> SimFileSystem::remove_file(const std::string& path) {
  if (is_folder(path)) return fail(ErrorCode::io, path + " is a directory");
  if (!files_.exists(path)) return missing(path);
  TRY(begin_change(path));
  return files_.remove_file(path);
}

Result<> SimFileSystem::remove_tree(const std::string& path) {
  for (const std::string& file : disk_.paths()) {
    if (is_within(file, path)) TRY(remove_file(file));
  }
  if (disk_.tripped()) return fail(ErrorCode::io, path + ": the power is off");
  std::erase_if(folders_, [&](const std::string& folder) { return is_within(folder, path); });
  return {};
}

Result<std::vector<std::string>> SimFileSystem::list(const std::string& path) {
  if (!exists(path)) return missing(path);
  std::vector<std::string> names = TRY(files_.list(path));
  const std::string_view own = without_last_slashes(path);
  for (const std::string& folder : folders_) {
    if (parent_of(folder) == own) names.push_back(folder.substr(own.size() + 1));
  }
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  return names;
}

Result<std::uint64_t> SimFileSystem::free_bytes(const std::string& path) {
  constexpr std::uint64_t plenty_bytes = std::uint64_t{16} << 30U;
  return std::min(TRY(files_.free_bytes(path)), plenty_bytes);
}

Result<std::string> SimFileSystem::real_path(const std::string& path) {
  if (!exists(path)) return missing(path);
  return std::string(without_last_slashes(path));
}

void SimFileSystem::sync_file_system(const std::string&) {
  if (disk_.tripped()) return;
  for (const std::string& path : disk_.paths()) disk_.find(path)->sync();
}

std::uint64_t SimFileSystem::version_of(const std::string& path) const {
  const auto found = versions_.find(path);
  return found == versions_.end() ? 0 : found->second;
}

void SimFileSystem::format() {
  disk_.restore({});
  folders_.clear();
}

}  // namespace tripod::sim
