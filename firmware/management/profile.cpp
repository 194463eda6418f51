#include "firmware/management/profile.h"

#include "firmware/management/protocol.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/encoding/byte_order_mark.h"
#include "platform/ini/edit.h"

namespace tripod::management {

Result<> Profile::set(std::string_view name, std::optional<std::string_view> value) {
  settings = TRY(ini::with_value(settings, name, value));
  return {};
}

std::string Profile::text_of(const std::string& path) const {
  const auto found = files.find(path);
  return found == files.end() ? "" : decode_by_byte_order_mark(found->second).value_or("");
}

// A comment and no key, because boards of release 0.2.0 refuse keys that they do not know, and it
// must change together with force-new-cluster.
constexpr std::string_view recovery_mark = "\n# tripod recover is under way\n";

https::Outgoing Profile::with_ca_content(https::Outgoing outgoing) const {
  for (const std::string& file : std::exchange(outgoing.ca_files, {}))
    outgoing.ca_pem += text_of(file) + "\n";
  for (const std::string& file : std::exchange(outgoing.cluster_ca_files, {}))
    outgoing.cluster_ca_pem += text_of(file) + "\n";
  return outgoing;
}

bool Profile::is_recovering() const {
  return settings.contains(recovery_mark);
}

void Profile::set_recovering(bool recovering) {
  if (const auto mark = settings.find(recovery_mark); mark != Bytes::npos)
    settings.erase(mark, recovery_mark.size() - 1);
  if (recovering) settings += recovery_mark;
}

json::Value Profile::to_json() const {
  json::Object encoded;
  for (const auto& [path, content] : files) encoded[path] = to_base64(content);
  return json::Object{{"settingsFile", settings_file},
                      {"dataDir", data_dir},
                      {"settings", to_base64(settings)},
                      {"files", std::move(encoded)}};
}

Result<Profile> Profile::from_json(const json::Value& value) {
  const auto malformed = fail(ErrorCode::invalid, "expected settings and files in base64");
  const auto text = from_base64(json::get_string(value, "settings"));
  const json::Object* encoded = json::get_object(value, "files");
  if (!text || encoded == nullptr) return malformed;
  Profile profile{.settings_file = std::string(json::get_string(value, "settingsFile")),
                  .data_dir = std::string(json::get_string(value, "dataDir")),
                  .settings = *text};
  for (const auto& [path, content] : *encoded) {
    auto decoded = from_base64(json::as_string(content));
    if (!decoded || !content.is_string()) return malformed;
    profile.files.emplace(path, std::move(*decoded));
  }
  return profile;
}

std::vector<std::string> input_files(const node::Config& config) {
  std::vector<std::string> files = config.apiserver.key_files;
  for (const ini::Setting& setting : node::config_keys()) {
    if (setting.kind != ini::Kind::path || setting.key.ends_with("-dir") ||
        setting.key.ends_with("-path")) {
      continue;
    }
    const std::string& path = ini::text_field(setting, &config);
    if (!path.empty() && path != setting.fallback) files.push_back(path);
  }
  return files;
}

Result<std::vector<std::string>> files_below(os::Storage& storage, const std::string& folder,
                                             int depth) {
  std::vector<std::string> files;
  for (const std::string& name : TRY(os::empty_if_missing(storage.list(folder)))) {
    const std::string path = folder + "/" + name;
    const bool is_folder = storage.list(path) || storage.exists(path + "/");
    if (!is_folder) {
      files.push_back(path);
    } else if (depth > 1) {
      std::ranges::move(TRY(files_below(storage, path, depth - 1)), std::back_inserter(files));
    }
  }
  return files;
}

std::map<std::string, Bytes> read_profile_files(os::Storage& storage, const std::string& data_dir,
                                                const node::Config* config) {
  auto paths = os::empty_on_error(files_below(storage, data_dir + "/pki"));
  if (config != nullptr) std::ranges::move(input_files(*config), std::back_inserter(paths));
  std::map<std::string, Bytes> files;
  for (const std::string& path : paths) {
    if (files.contains(path)) continue;
    if (auto content = storage.read_file(path, profile_file_bytes_max))
      files[path] = std::move(*content);
  }
  return files;
}

Profile read_profile(os::Storage& storage, const Layout& layout) {
  Profile profile{layout.settings_file,
                  layout.data_dir,
                  storage.read_file(layout.settings_file, ini::file_bytes_max).value_or(""),
                  {}};
  const auto config = profile.config();
  profile.files = read_profile_files(storage, layout.data_dir, config ? &*config : nullptr);
  return profile;
}

std::string folder_of(const std::string& path) {
  return path.contains('/') ? path.substr(0, std::max<std::size_t>(path.rfind('/'), 1)) : ".";
}

json::Value read_record(os::Storage& storage, const std::string& path) {
  constexpr std::size_t bytes_max = 4 * message_bytes_max;
  return json::parse(storage.read_file(path, bytes_max).value_or(""), {.bytes_max = bytes_max})
      .value_or(json::Value());
}

Result<> write_private(os::Storage& storage, const std::string& path, BytesView content) {
  if (const auto before = storage.read_file(path, content.size()); before && *before == content)
    return {};
  TRY(storage.make_directories(folder_of(path), 0700));
  return storage.replace_file(path, content, 0600);
}

Result<std::string> back_up(os::Storage& storage, const std::string& path, BytesView next) {
  if (!storage.exists(path)) return std::string();
  const Bytes before = TRY(storage.read_file(path, profile_file_bytes_max));
  if (before == next) return std::string();
  std::string backup = path + ".old";
  for (int n = 2; storage.exists(backup); ++n) backup = std::format("{}.old-{}", path, n);
  TRY(storage.replace_file(backup, before, 0600));
  return backup;
}

}  // namespace tripod::management
