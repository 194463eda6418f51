#include "firmware/management/healing/file_healer.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/management/changes/validation.h"
#include "firmware/node/damage/damage_record.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/linux/files/uncached_file.h"

namespace tripod::management {
namespace {

/// The files of the data directory that tripod writes and decides by. Logs, the saved time and the
/// random seed are left out, because they are written again and again.
constexpr std::pair<std::string_view, FileKind> own_files[] = {
    {"/board/change.json", FileKind::state},
    {"/board/cluster-id", FileKind::state},
    {"/board/console/ended-sessions", FileKind::state},
    {"/board/console/setup/console.json", FileKind::state},
    {"/board/dropped-in", FileKind::state},
    {"/board/identity.json", FileKind::state},
    {"/board/machine-id", FileKind::state},
    {"/pki/console.json", FileKind::state},
    {"/board/last-backup.json", FileKind::record},
    {"/board/last-change.json", FileKind::record},
    {"/board/last-good.ini", FileKind::record},
    {"/board/last-scheduled-backup.json", FileKind::record},
    {"/board/restored-at", FileKind::record},
    {"/board/transmit-stalls.json", FileKind::record},
    {"/board/update", FileKind::record},
    {"/data-disk-owner", FileKind::record}};

constexpr int key_folder_depth = 4;
constexpr std::string_view is_unreadable = "the disk cannot read it";
constexpr std::string_view is_missing = "it is missing";
constexpr std::string_view replace_remedy =
    "put the file back from a backup, or: tripod board replace BOARD";
constexpr std::string_view write_remedy =
    "if the disk is full: tripod disk usage BOARD; otherwise replace this card";

}  // namespace

struct FileHealer::Pass {
  CheckReason reason;
  WallTime now;
  bool is_after_repair = false;
  DecodedCopies stored = {};
  FileCopies next = {};
  std::set<std::string> unresolved = {};  // damaged, or not known to be whole
  std::map<std::string, Suspect> suspects = {};
  bool must_repeat = false;
  CheckOutcome outcome = {};
};

FileAccess FileAccess::of_linux() {
  return {boards::describe_file, linux_os::open_uncached};
}

void CheckOutcome::log_to(const Logger& log) const {
  for (const std::string& problem : problems) log.error(problem);
  for (const std::string& path : healed) log.warn("healed a damaged file", LogField("file", path));
}

CheckOutcome FileHealer::check(CheckReason reason, WallTime now, bool is_after_repair) {
  if (reason == CheckReason::poll && !checked_.empty() && list_files() == checked_)
    return {.scrub_interval = scrub_interval_};
  checked_ = list_files();
  Pass pass{reason, now, is_after_repair};
  if (const auto loaded = load_copies(pass); !loaded) {
    checked_.clear();
    return {.problems = {loaded.error().message}, .scrub_interval = scrub_interval_};
  }
  check_settings(pass);
  Stamps files = list_files();
  // A folder that cannot be listed is not an empty one.
  for (const auto& [path, copy] : pass.stored.intact) {
    if (path.starts_with(layout_.data_dir + "/pki/") || is_expected(pass, path))
      files.try_emplace(path);
  }
  files.erase(layout_.settings_file);
  files.erase(layout_.state(second_copies_name));
  // Keys come first, because is_usable() needs them whole.
  for (const bool wants_pem : {true, false}) {
    for (const auto& [path, stamp] : files) {
      const auto copy = pass.stored.intact.find(path);
      const bool is_pem =
          copy != pass.stored.intact.end() && kind_of(path, copy->second.content) == FileKind::pem;
      if (is_pem == wants_pem) check_file(pass, path);
    }
  }
  save_copies(pass);
  close_incidents(pass);
  if (reason != CheckReason::boot) {
    prune_damaged_files(pass);
    has_copied_ = has_copied_ || !pass.must_repeat;
  }
  suspects_ = std::move(pass.suspects);
  pass.outcome.scrub_interval = scrub_interval_;
  if (pass.must_repeat || pass.outcome.needs_recheck || reason == CheckReason::boot)
    checked_.clear();
  return std::move(pass.outcome);
}

FileHealer::Stamps FileHealer::list_files() const {
  Stamps files;
  list_below(layout_.settings_file, 0, files);
  list_below(layout_.state(second_copies_name), 0, files);
  for (const auto& [name, kind] : own_files)
    list_below(layout_.data_dir + std::string(name), 0, files);
  for (const std::string& path : named_files_) list_below(path, 0, files);
  list_below(layout_.data_dir + "/pki", key_folder_depth, files);
  if (!layout_.drop_in_folder.empty()) list_below(layout_.drop_in_folder, key_folder_depth, files);
  return files;
}

void FileHealer::list_below(const std::string& path, int depth, Stamps& files) const {
  if (files.size() >= copied_files_max) return;
  const auto facts = access_.describe(path);
  if (facts || facts.error() != ErrorCode::not_found) {
    files[path] = facts ? facts->stamp : "";
  } else if (depth > 0) {
    for (const std::string& name : os::empty_on_error(world_.storage.list(path))) {
      // replace_file() writes such a file first.
      if (!name.ends_with(".new")) list_below(std::format("{}/{}", path, name), depth - 1, files);
    }
  }
}

Result<FileCopy> FileHealer::read(const std::string& path, std::size_t bytes_max) const {
  const boards::FileFacts before = TRY(access_.describe(path));
  if (before.bytes > bytes_max) return fail(ErrorCode::too_large, path + " is too large");
  const auto file = TRY(access_.open(path));
  Bytes content = TRY(file->read(0, static_cast<std::size_t>(before.bytes)));
  const boards::FileFacts after = TRY(access_.describe(path));
  if (after.stamp != before.stamp) return fail(ErrorCode::conflict, path + " is being written");
  return FileCopy{before.stamp, std::move(content)};
}

FileKind FileHealer::kind_of(const std::string& path, BytesView content) const {
  if (path == layout_.settings_file) return FileKind::settings;
  if (path == encryption_file_) return FileKind::encryption_keys;
  if (path.starts_with(layout_.data_dir + "/pki/replaced/")) return FileKind::state;
  for (const auto& [name, kind] : own_files) {
    if (path == layout_.data_dir + std::string(name)) return kind;
  }
  const bool is_pem = content.starts_with("-----BEGIN ") || content.contains("\n-----BEGIN ");
  return is_pem ? FileKind::pem : FileKind::input;
}

bool FileHealer::is_usable(const Pass& pass, const std::string& path, const Bytes& content) const {
  const auto settings = pass.next.find(layout_.settings_file);
  if (settings == pass.next.end()) return false;
  const Bytes& text = path == layout_.settings_file ? content : settings->second.content;
  return check_profile(world_, {layout_.settings_file, layout_.data_dir, text, {{path, content}}})
      .has_value();
}

void FileHealer::apply_settings(BytesView text) {
  const auto config = node::load_config(text, layout_.settings_file, {});
  if (!config) return;
  named_files_ = input_files(*config);
  std::erase(named_files_, config->kubelet.options.resolv_conf);  // the system writes it
  encryption_file_ = config->apiserver.encryption_file;
  self_heal_ = config->self_heal;
  scrub_interval_ = config->scrub_interval;
}

Result<> FileHealer::load_copies(Pass& pass) const {
  const auto file = read(layout_.state(second_copies_name), second_copies_bytes_max);
  if (file) {
    pass.stored = decode_copies(file->content);
  } else if (file.error() == ErrorCode::corrupt || file.error() == ErrorCode::too_large) {
    pass.stored.is_damaged = true;
  } else if (file.error() != ErrorCode::not_found) {
    return std::unexpected(file.error());
  }
  return {};
}

/// Damaged settings have no say in whether they are healed, so their copy is applied first.
void FileHealer::check_settings(Pass& pass) {
  const std::string& path = layout_.settings_file;
  const std::string last_good = layout_.state("last-good.ini");
  // A reset, by any release, removes last-good.ini and then empties the settings.
  const auto facts = access_.describe(path);
  if (facts && facts->bytes == 0 && !world_.storage.exists(last_good)) {
    named_files_.clear();
    return;
  }
  for (const std::string& each : {last_good, path}) {
    if (const auto copy = pass.stored.intact.find(each); copy != pass.stored.intact.end())
      apply_settings(copy->second.content);
  }
  check_file(pass, path);
  if (const auto copy = pass.next.find(path); copy != pass.next.end())
    apply_settings(copy->second.content);
}

void FileHealer::check_file(Pass& pass, const std::string& path) {
  auto found = read(path, profile_file_bytes_max);
  if (!found && found.error() == ErrorCode::not_found) return check_missing(pass, path);
  if (!found && found.error() == ErrorCode::too_large) return;
  const auto stored = pass.stored.intact.find(path);
  const FileCopy* copy = stored == pass.stored.intact.end() ? nullptr : &stored->second;
  if (copy != nullptr) pass.next[path] = *copy;
  if (!found && found.error() != ErrorCode::corrupt) {
    pass.unresolved.insert(path);
    pass.must_repeat = true;
    return;
  }
  if (!found) {
    const auto facts = access_.describe(path);
    if (copy == nullptr || !facts || facts->stamp != copy->stamp)
      return report(pass, path, "the disk cannot read it, and it has no current copy",
                    replace_remedy);
    return heal(pass, path, {facts->stamp, {}}, is_unreadable);
  }
  std::optional<std::string_view> symptom;
  if (copy != nullptr && copy->content != found->content) {
    symptom =
        diagnose_difference({kind_of(path, copy->content), *copy, *found, pass.stored.intact,
                             [&](const Bytes& content) { return is_usable(pass, path, content); }},
                            world_.entropy);
  }
  if (!symptom && is_key_on_other_medium(path, found->content)) {
    pass.next.erase(path);
  } else if (!symptom) {
    pass.next[path] = std::move(*found);
  } else if (found->stamp == copy->stamp || has_settled(pass, path, found->stamp)) {
    heal(pass, path, *found, *symptom);
  }
}

bool FileHealer::is_expected(const Pass& pass, const std::string& path) const {
  if (path == layout_.settings_file) return world_.storage.exists(layout_.state("last-good.ini"));
  // A change that has ended must not be taken up again, and a reset leaves no named files.
  if (pass.is_after_repair && !named_files_.empty() && path.starts_with(layout_.data_dir + "/"))
    return path != layout_.state("change.json");
  return std::ranges::contains(named_files_, path);
}

/// A check of the file system removes the name of a file whose inode is lost. So a file may be
/// missing without anybody's intent.
void FileHealer::check_missing(Pass& pass, const std::string& path) {
  const auto stored = pass.stored.intact.find(path);
  if (stored == pass.stored.intact.end()) return;
  if (!is_expected(pass, path)) {
    if (has_copied_ || pass.reason == CheckReason::boot ||
        !path.starts_with(layout_.data_dir + "/pki/") ||
        keep_file(pass, path, stored->second.content))
      return;
    pass.next[path] = stored->second;
    pass.must_repeat = true;
    return;
  }
  pass.next[path] = stored->second;
  if (!has_settled(pass, path, "")) return;
  // Any other folder may be the mount point of a medium that is not there.
  const bool is_own_folder = path.starts_with(layout_.data_dir + "/") ||
                             path.starts_with(folder_of(layout_.settings_file) + "/");
  // While the server runs, the owner may be about to remove the setting, too.
  const bool is_start =
      pass.reason == CheckReason::boot || pass.reason == CheckReason::server_start;
  if (is_own_folder && is_start) return heal(pass, path, {}, is_missing);
  report(pass, path, is_missing,
         is_own_folder ? "remove the setting that names it, or: tripod reboot BOARD"
                       : "put the file back, or remove the setting that names it");
}

/// The owner keeps it there so that the data alone do not reveal it.
bool FileHealer::is_key_on_other_medium(const std::string& path, BytesView content) const {
  if (path != encryption_file_ && !content.contains("PRIVATE KEY-----")) return false;
  // The card copies these into pki/ anyway.
  if (!layout_.drop_in_folder.empty() && path.starts_with(layout_.drop_in_folder + "/"))
    return false;
  const auto key = access_.describe(path);
  const auto copies = access_.describe(layout_.state(second_copies_name));
  if (key && copies) return key->device != copies->device;
  return !key || !key->target.starts_with(layout_.data_dir + "/");
}

/// `cp` and many editors empty a file before they write it.
bool FileHealer::has_settled(Pass& pass, const std::string& path, const std::string& stamp) const {
  if (pass.reason == CheckReason::boot || pass.reason == CheckReason::server_start) return true;
  Suspect suspect{stamp, pass.now};
  if (const auto known = suspects_.find(path);
      known != suspects_.end() && known->second.stamp == stamp)
    suspect = known->second;
  pass.suspects[path] = suspect;
  if (std::chrono::abs(pass.now - suspect.since) >= settle_time) return true;
  pass.outcome.needs_recheck = true;
  pass.unresolved.insert(path);
  return false;
}

void FileHealer::heal(Pass& pass, const std::string& path, const FileCopy& found,
                      std::string_view symptom) {
  CHECK(pass.next.contains(path));
  if (!self_heal_)
    return report(pass, path, symptom, std::format("[node] self-heal is off; {}", replace_remedy));
  report(pass, path, symptom, write_remedy);
  FileCopy& copy = pass.next.at(path);
  const Layout::Write write = [&]() -> Result<> {
    const auto facts = access_.describe(path);
    if (!facts && facts.error() == ErrorCode::not_found && found.stamp.empty())
      return write_private(world_.storage, path, copy.content);
    if (TRY(facts).stamp != found.stamp) return fail(ErrorCode::conflict, "it is being written");
    return world_.storage.replace_file(facts->target, copy.content, facts->mode);
  };
  const Result<> written =
      path.starts_with(layout_.data_dir + "/") ? write() : layout_.unlock(write);
  const auto after = written.and_then([&] { return read(path, profile_file_bytes_max); });
  if (!after || after->content != copy.content) {
    // A worn card may store something else. The next check must not take that for an edit.
    if (const auto facts = access_.describe(path); written && facts) copy.stamp = facts->stamp;
    pass.outcome.problems.push_back(std::format(
        "cannot heal {}: {}", path, after ? "the disk does not store it" : after.error().message));
    pass.must_repeat = true;
    return;
  }
  copy.stamp = after->stamp;
  pass.unresolved.erase(path);
  pass.outcome.healed.push_back(path);
  if (!found.content.empty()) std::ignore = keep_file(pass, path, found.content);
}

Result<> FileHealer::keep_file(const Pass& pass, const std::string& path, BytesView content) const {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(pass.now.time_since_epoch());
  const std::string keys = layout_.data_dir + "/pki/";
  std::string name = path.substr(path.starts_with(keys) ? keys.size() : path.rfind('/') + 1);
  std::ranges::replace(name, '/', '-');
  return write_private(
      world_.storage,
      std::format("{}/{:011}-{}", layout_.state(damaged_files_name), seconds.count(), name),
      content);
}

void FileHealer::report(Pass& pass, const std::string& path, std::string_view symptom,
                        std::string_view remedy) const {
  pass.unresolved.insert(path);
  pass.outcome.problems.push_back(std::format("{} is damaged: {}", path, symptom));
  const Result<> recorded =
      node::record_damage_of(node::DamageSource::supervisor, world_.storage, layout_.data_dir,
                             {path, std::string(symptom), std::string(remedy)}, pass.now);
  if (!recorded) pass.must_repeat = true;
}

void FileHealer::save_copies(Pass& pass) const {
  const std::string file = layout_.state(second_copies_name);
  if (pass.reason == CheckReason::boot) {
    if (pass.stored.is_damaged) pass.unresolved.insert(file);
    return;
  }
  std::size_t total_bytes = 0;
  std::erase_if(pass.next, [&](const auto& each) {
    const std::size_t bytes = each.second.content.size();
    if (total_bytes + bytes > copied_bytes_max) return true;
    total_bytes += bytes;
    return false;
  });
  if (!pass.stored.is_damaged && pass.next == pass.stored.intact) return;
  if (pass.stored.is_damaged) report(pass, file, "it does not match its checksums", write_remedy);
  // write_private() would believe the page cache, which may still have the right content.
  const Bytes text = encode_copies(pass.next);
  const auto after = world_.storage.make_directories(folder_of(file), 0700)
                         .and_then([&] { return world_.storage.replace_file(file, text, 0600); })
                         .and_then([&] { return read(file, second_copies_bytes_max); });
  if (!after || after->content != text) {
    std::ignore = world_.storage.remove_file(file + ".new");  // it takes the last free blocks
    pass.must_repeat = true;
    return;
  }
  pass.unresolved.erase(file);
  if (pass.stored.is_damaged) pass.outcome.healed.push_back(file);
}

/// Also those of files that the owner has replaced or removed.
void FileHealer::close_incidents(const Pass& pass) const {
  constexpr auto source = node::DamageSource::supervisor;
  const protocol::DamageReport record =
      node::read_damage_of(source, world_.storage, layout_.data_dir);
  for (const protocol::DamageIncident& each : record.incidents) {
    if (!each.is_open() || pass.unresolved.contains(each.subject)) continue;
    std::ignore = node::record_damage_of(source, world_.storage, layout_.data_dir,
                                         {.subject = each.subject, .is_healed = true}, pass.now);
  }
}

/// A damaged key is nearly the key, so it must not outlast a reset or stay for ever.
void FileHealer::prune_damaged_files(const Pass& pass) const {
  const std::string folder = layout_.state(damaged_files_name);
  const auto names = os::empty_on_error(world_.storage.list(folder));
  const bool has_settings = pass.next.contains(layout_.settings_file);
  const auto now = std::chrono::floor<std::chrono::seconds>(pass.now.time_since_epoch());
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::string_view digits = names[i];
    const std::chrono::seconds kept_at(take_number<std::int64_t>(digits).value_or(0));
    if (!has_settings || i + damaged_files_max < names.size() ||
        kept_at < now - damaged_file_age_max)
      std::ignore = world_.storage.remove_file(std::format("{}/{}", folder, names[i]));
  }
}

}  // namespace tripod::management
