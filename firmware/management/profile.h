#pragma once
// A board's profile: its tripod.ini, its pki/ folder, and the other files that the settings name.

#include <map>

#include "firmware/management/host.h"
#include "platform/json/json.h"
#include "platform/os/listing.h"
#include "platform/os/storage.h"

namespace tripod::management {

inline constexpr const char* data_folder = "/var/lib/tripod";
inline constexpr std::size_t profile_file_bytes_max = 1 << 20;

struct Profile {
  std::string settings_file;
  std::string data_dir;
  Bytes settings;
  std::map<std::string, Bytes> files;  // by absolute path

  Result<node::Config> config() const { return node::load_config(settings, settings_file, {}); }
  /// `name`: "section.key". Without a value the key is removed.
  Result<> set(std::string_view name, std::optional<std::string_view> value);
  /// Empty if it has no such file.
  std::string text_of(const std::string& path) const;
  /// The same with the content of its CA files, for use on another machine.
  https::Outgoing with_ca_content(https::Outgoing outgoing) const;

  /// Of the survivor, while `tripod recover` has boards to bring back.
  bool is_recovering() const;
  void set_recovering(bool recovering);
  json::Value to_json() const;
  static Result<Profile> from_json(const json::Value& value);
};

/// The files that the server reads by these settings.
std::vector<std::string> input_files(const node::Config& config);
/// The paths of the files in a folder and its subfolders, three levels deep. A missing folder has
/// none, and an unreadable one is an error. Blocks.
Result<std::vector<std::string>> files_below(os::Storage& storage, const std::string& folder,
                                             int depth = 3);
/// The content of pki/, and of the files that `config` names if it is not null, as far as they
/// can be read. Blocks.
std::map<std::string, Bytes> read_profile_files(os::Storage& storage, const std::string& data_dir,
                                                const node::Config* config);
/// Blocks. Settings that are missing or wrong are no error.
Profile read_profile(os::Storage& storage, const Layout& layout);

/// "." for a bare name.
std::string folder_of(const std::string& path);

/// Null if the file is missing or damaged. Blocks.
json::Value read_record(os::Storage& storage, const std::string& path);
/// Writes a private file and its folders, unless it has that content. Blocks.
Result<> write_private(os::Storage& storage, const std::string& path, BytesView content);
/// Copies `path` to a free one of PATH.old, PATH.old-2, ... if it exists and differs from `next`.
/// Returns that name, or an empty one. Blocks.
Result<std::string> back_up(os::Storage& storage, const std::string& path, BytesView next);

}  // namespace tripod::management
