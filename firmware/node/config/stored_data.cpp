#include "firmware/node/config/stored_data.h"

#include <algorithm>
#include <format>

#include "platform/ini/problems.h"
#include "platform/os/listing.h"

namespace tripod::node {
namespace {

/// A directory that cannot be read may have files.
bool has_files(os::Storage& storage, const std::string& directory) {
  const os::Listing names = os::empty_if_missing(storage.list(directory));
  return !names || !names->empty();
}

/// A data directory that is empty, or has certificates only, holds no data.
bool has_board_data(os::Storage& storage, const std::string& directory) {
  constexpr std::string_view parts[] = {"etcd", "kubelet", "images", "snapshots"};
  return std::ranges::any_of(parts, [&](std::string_view part) {
    return has_files(storage, std::format("{}/{}", directory, part));
  });
}

DataFound find_data(os::Storage& storage, const Config& config, const std::string& field) {
  const OtherReadings others = other_readings(config, field);
  const bool of_board = &field == &config.data_dir;
  if (of_board || &field == &config.etcd.options.data_dir) {
    const auto has_data = [&](const std::string& path) {
      return !path.empty() && (of_board ? has_board_data(storage, path) : has_files(storage, path));
    };
    return {has_data(field), has_data(others.verbatim), has_data(others.shorter)};
  }
  // A key, a log, snapshots: what an earlier release wrote there is what the board goes on with.
  const bool verbatim = !others.verbatim.empty() && storage.exists(others.verbatim);
  return {.value = !verbatim && storage.exists(field), .verbatim = verbatim, .shorter = false};
}

/// "#SSD", "/data# SSD", "/data;"
bool looks_commented(std::string_view value) {
  return value.starts_with('#') || value.contains("# ") || value.contains("; ") ||
         value.ends_with('#') || value.ends_with(';');
}

}  // namespace

OtherReadings other_readings(const Config& config, const std::string& field) {
  const ini::Entry* entry = config.sources.entry(&config, &field);
  OtherReadings others;
  if (entry == nullptr) return others;
  if (entry->verbatim != entry->value) others.verbatim = entry->verbatim;
  const std::size_t end = entry->value.find_first_of("#;,\"' \t");
  if (!entry->delimited && end != std::string::npos) others.shorter = entry->value.substr(0, end);
  return others;
}

Result<std::optional<std::string>> choose_reading(const Config& config, const std::string& field,
                                                  DataFound found) {
  const ini::Entry* entry = config.sources.entry(&config, &field);
  if (entry == nullptr) return std::nullopt;
  const auto ambiguous = [&](std::string_view why) {
    return fail(ErrorCode::invalid, std::format("{}: {}", config.where(&field), why));
  };
  if (found.verbatim && found.value) {
    const char quote = entry->verbatim.contains('"') ? '\'' : '"';
    return ambiguous(std::format(
        "data is stored there, and also under {0}{1}{0}, because an earlier release took the "
        "comment or the quotes for a part of the value; expected `{2} = {3}` for the first, or "
        "`{2} = {0}{1}{0}` for the second, with nothing else on the line",
        quote, entry->verbatim, entry->key, field));
  }
  if (found.verbatim) return entry->verbatim;
  if (found.value || entry->delimited) return std::nullopt;
  if (found.shorter) {
    return ambiguous(std::format(
        "no data is stored there, but there is data under \"{}\"; expected \" # \" before a "
        "comment, or quotes around the whole value",
        other_readings(config, field).shorter));
  }
  if (looks_commented(field)) {
    return ambiguous(
        "cannot tell whether this has a comment; expected \" # \" before a comment, or quotes "
        "around the whole value");
  }
  return std::nullopt;
}

std::string verbatim_warning(const Config& config, const std::string& field) {
  const std::string verbatim = other_readings(config, field).verbatim;
  const char quote = verbatim.contains('"') ? '\'' : '"';
  return std::format(
      "{0}: the data is stored under {1}{2}{1}, because an earlier release took the comment or "
      "the quotes for a part of the value. It stays in use. Before you change this line, move the "
      "data, or write the value as {1}{2}{1}",
      config.where(&field), quote, verbatim);
}

Result<ConfigFile> read_config_file(os::Storage& storage, const std::string& file,
                                    std::span<const std::string> arguments) {
  const Bytes text = TRY(storage.read_file(file, ini::file_bytes_max));
  ConfigFile read{.config = TRY(load_config(text, file, arguments)), .warnings = {}};
  std::vector<std::string> overrides;
  ini::Problems problems;
  for (const ini::Setting& setting : config_keys()) {
    if (setting.kind != ini::Kind::path) continue;
    const std::string& field = ini::text_field(setting, &read.config);
    if (!read.config.sources.is_set(&read.config, &field)) continue;
    const auto other = choose_reading(read.config, field, find_data(storage, read.config, field));
    if (!other) {
      problems.add(other.error().message);
    } else if (other->has_value()) {
      overrides.push_back(std::format("--{}.{}={}", setting.section, setting.key, **other));
      read.warnings.push_back(verbatim_warning(read.config, field));
    }
  }
  if (problems.any()) return problems.error();
  if (overrides.empty()) return read;
  // Loaded again, because other settings follow from these.
  overrides.insert(overrides.end(), arguments.begin(), arguments.end());
  read.config = TRY(load_config(text, file, overrides));
  return read;
}

}  // namespace tripod::node
