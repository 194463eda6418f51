// The half of ExportFolder that reads and verifies.

#include <format>

#include "firmware/claims/objects/plan.h"
#include "firmware/migration/folder/export_folder.h"
#include "firmware/migration/folder/object_edits.h"
#include "firmware/protocol/requests/export.h"
#include "platform/async/sync.h"
#include "platform/base/encoding/byte_order_mark.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

constexpr std::size_t folder_file_bytes_max = 1 << 30;
constexpr json::Limits source_line_limits{.depth_max = 256, .bytes_max = 32 << 20};
constexpr std::size_t listed_edits_max = 10;

std::unexpected<Error> damaged_export(std::string_view what) {
  return fail(ErrorCode::corrupt,
              std::format("the export is damaged: {}. Use another copy of the folder, or export "
                          "again into a new one",
                          printable(what)));
}

/// Refuses a pipe or a device, which might never end.
Result<Bytes> read_regular_file(os::Storage& storage, const std::string& path) {
  const auto file = TRY(storage.open_file(path));
  if (file->size_bytes() > folder_file_bytes_max)
    return fail(ErrorCode::too_large, path + " is too large");
  return file->read(static_cast<std::size_t>(file->size_bytes()));
}

Result<Bytes> read_required_file(os::Storage& storage, const std::string& path) {
  auto text = read_regular_file(storage, path);
  if (!text && text.error() == ErrorCode::not_found) return damaged_export(path + " is missing");
  return text;
}

/// Undoes what an editor or Windows does to a text that it saves again: a byte order mark, UTF-16,
/// carriage returns, and more or fewer line ends after the last line.
Bytes as_written(BytesView saved) {
  const std::string text = decode_by_byte_order_mark(saved).value_or(std::string(saved));
  Bytes written;
  for (const std::string_view line : split(text, '\n'))
    written.append(line.substr(0, line.find_last_not_of('\r') + 1)).append("\n");
  while (written.ends_with("\n\n")) written.pop_back();
  return written;
}

/// Whether it is the exported text with that checksum, as it was written or as it was saved again.
bool has_checksum(BytesView text, std::string_view digest) {
  return to_hex(sha256(text)) == digest || to_hex(sha256(as_written(text))) == digest;
}

/// Comments, quotes and indentation are no edit either.
bool is_unedited(BytesView text, std::string_view digest) {
  if (has_checksum(text, digest)) return true;
  const auto documents = yaml::parse_all(text, {.bytes_max = text.size()});
  return documents && documents->size() == 1 && documents->front().duplicates.empty() &&
         to_hex(sha256(yaml::serialize(documents->front().value))) == digest;
}

/// The records of source.jsonl, without the blanks and empty lines that an editor may have added.
Bytes compact_records(BytesView text) {
  Bytes records;
  for (const std::string_view line : split(text, '\n')) {
    if (!trim(line).empty()) records.append(trim(line)).append("\n");
  }
  return records;
}

/// Editors and file managers leave hidden files behind.
bool is_hidden_file(std::string_view path) {
  return path.substr(path.rfind('/') + 1).starts_with('.');
}

/// These are the files that `kubectl apply -R` reads.
bool is_object_file(std::string_view path) {
  return !is_hidden_file(path) &&
         (path.ends_with(".yaml") || path.ends_with(".yml") || path.ends_with(".json"));
}

std::unexpected<Error> refuse_edits(const std::string& folder, std::vector<std::string> edits) {
  if (const std::size_t count = edits.size(); count > listed_edits_max) {
    edits.resize(listed_edits_max);
    edits.push_back(std::format("and {} more", count - listed_edits_max));
  }
  return explain(
      {.override_flag = "accept-edits"},
      {ErrorCode::corrupt, std::format("{} differs from what was exported:\n  {}\nUnless you made "
                                       "these changes, use another copy of the folder",
                                       folder, join(edits, "\n  "))});
}

}  // namespace

Result<ExportFolder> ExportFolder::open_for_import(os::Storage& storage, const std::string& path,
                                                   IncompleteExport incomplete) {
  ExportFolder folder(storage, path, TRY(linux_os::LockedFolder::open(path)));
  if (!storage.exists(folder.path_of(export_index_file)))
    return fail(ErrorCode::not_found,
                std::format("{} has no {}; name the folder that an export has written", path,
                            export_index_file));
  TRY(folder.read_index());
  const bool has_objects = !folder.index_.source_sha256.empty();
  if (folder.index_.is_complete || (has_objects && incomplete == IncompleteExport::accepted))
    return folder;
  return refuse(
      {.override_flag = has_objects ? "incomplete" : "",
       .remedies = {remedy::ready_to_run(protocol::Export{.paths = {path}}, "finish the export")
                        .after("if the old cluster still runs")}},
      "the export in {} is not complete", path);
}

Result<> ExportFolder::read_index() {
  const std::string path = path_of(export_index_file);
  auto index = parse_export_index(as_written(TRY(read_regular_file(*storage_, path))));
  if (!index && index.error() == ErrorCode::unsupported) return wrap(path, index.error());
  if (!index) return damaged_export(path + ": " + index.error().message);
  index_ = std::move(*index);
  return {};
}

/// The index has the checksums of the archives and of source.jsonl, and that has all others.
Result<> ExportFolder::verify_index() const {
  constexpr std::size_t digits = 2 * Sha256::digest_bytes;
  const std::string path = path_of(export_checksums_file);
  const Bytes text = compact_records(as_written(TRY(read_required_file(*storage_, path))));
  Checksums checksums;
  for (const std::string_view line : split(trim(text), '\n')) {
    if (line.find_first_of(" \t") != digits)
      return damaged_export(path + " has a line without a checksum");
    std::string_view file = trim(line.substr(digits));
    if (file.starts_with('*')) file.remove_prefix(1);  // sha256sum on Windows
    if (file.starts_with("./")) file.remove_prefix(2);
    checksums.emplace(file, lower(line.substr(0, digits)));
  }
  const std::string index = path_of(export_index_file);
  const std::string& digest = checksums[std::string(export_index_file)];
  // An editor may also have indented it, or sorted its keys.
  const Bytes saved = TRY(read_required_file(*storage_, index));
  const json::Value parsed = json::parse(as_written(saved)).value_or(json::Value());
  const json::Value ordered = json::write_fields(index_);
  const Bytes compact = json::serialize(json::equal(parsed, ordered) ? ordered : parsed);
  if ((!has_checksum(saved, digest) && !has_checksum(compact, digest)) ||
      !checksums.contains(export_source_file))
    return damaged_export(std::format("{} does not match {}", index, export_checksums_file));
  return {};
}

Result<std::vector<std::string>> ExportFolder::unlisted_archives() const {
  std::vector<std::string> files = TRY(lock_.list_files("volumes"));
  for (const ExportedClaim& each : index_.claims)
    std::erase(files, export_archive_file(each.claim));
  std::erase_if(files, [](const std::string& file) {
    return !file.ends_with(".tar") || is_hidden_file(file);
  });
  return files;
}

Result<ExportContents> ExportFolder::read_objects(ExportEdits policy) const {
  Bytes source = TRY(read_required_file(*storage_, path_of(export_source_file)));
  if (to_hex(sha256(source)) != index_.source_sha256) source = compact_records(as_written(source));
  if (to_hex(sha256(source)) != index_.source_sha256)
    return damaged_export(path_of(export_source_file) + " does not match its checksum");
  std::set<std::string> unseen;
  for (const char* folder : {export_objects_folder, export_unportable_folder}) {
    for (const std::string& file : TRY(lock_.list_files(folder))) {
      if (is_object_file(file)) unseen.insert(file);
    }
  }
  ExportContents contents;
  ObjectEdits edits;
  for (const std::string_view line : split(trim(source), '\n')) {
    json::Value record = json::parse(line, source_line_limits).value_or(nullptr);
    json::Value* object = json::find(record, "object");
    if (object == nullptr || kube::name_of(*object).empty() || text_at(*object, "kind").empty() ||
        text_at(*object, "apiVersion").empty())
      return damaged_export(std::format("line {} of {} has no object", contents.objects.size() + 1,
                                        path_of(export_source_file)));
    contents.objects.push_back(std::move(*object));
    const std::string file = text_at(record, "file");
    if (file.empty()) continue;
    // The record's own checksum counts, so that an edit shows even after SHA256SUMS was made anew.
    const bool exists = unseen.erase(file) > 0;
    if (exists) {
      Bytes text = TRY(read_regular_file(*storage_, path_of(file)));
      if (is_unedited(text, text_at(record, "sha256"))) continue;
      edits.texts[path_of(file)] = std::move(text);
    }
    // The plan needs the old nodes and volumes, with or without their files.
    if (!file.starts_with(export_unportable_folder))
      edits.outdated.insert(objects::identity_of(contents.objects.back()));
    contents.edits.push_back(printable(file) + (exists ? " was changed" : " is missing"));
  }
  for (const std::string& file : unseen) {
    edits.texts[path_of(file)] = TRY(read_regular_file(*storage_, path_of(file)));
    contents.edits.push_back(printable(file) + " is new");
  }
  if (contents.edits.empty()) return contents;
  if (policy == ExportEdits::refused) return refuse_edits(path_, std::move(contents.edits));
  for (const auto& [path, text] : edits.texts) {
    if (path.starts_with(path_of(export_unportable_folder)))
      return fail(ErrorCode::invalid,
                  printable(path) +
                      ": import takes no edits from this folder; move the file out of the export, "
                      "and apply it with kubectl afterwards");
  }
  EditedObjects edited = TRY(apply_object_edits(std::move(contents.objects), edits));
  contents.objects = std::move(edited.all);
  contents.edited = std::move(edited.identities);
  return contents;
}

Result<ExportContents> ExportFolder::read_contents(ExportEdits edits) const {
  if (index_.is_complete) TRY(verify_index());
  ExportContents contents = TRY(read_objects(edits));
  if (const auto unlisted = TRY(unlisted_archives()); index_.is_complete && !unlisted.empty())
    return fail(ErrorCode::invalid,
                std::format("{} is not an archive of this export, and would not be unpacked; give "
                            "it its old name, or move it out of the folder",
                            path_of(printable(unlisted.front()))));
  std::set<std::string> claims;
  for (const json::Value& object : contents.objects) {
    if (objects::kind_name(object) == "PersistentVolumeClaim") claims.insert(kube::key_of(object));
  }
  for (const ExportedClaim& each : index_.claims) {
    if (!claims.contains(each.claim))
      return fail(ErrorCode::invalid,
                  std::format("{} has the data of the claim {}, but no longer the claim; put its "
                              "file back, and skip it if you do not want it",
                              path_, each.claim));
  }
  return contents;
}

Task<Result<ArchiveSummary>> ExportFolder::verify_archive(Context* context,
                                                          ExportedClaim claim) const {
  const std::string path = archive_path(claim.claim);
  auto found = co_await async::run_on(context->world.storage_lane,
                                      [&] { return inspect_archive(*storage_, path); });
  if (!found && found.error() == ErrorCode::not_found)
    co_return damaged_export(path + " is missing");
  if (!found && found.error() == ErrorCode::invalid)
    co_return damaged_export(path + ": " + found.error().message);
  if (found && found->sha256 != claim.sha256)
    co_return damaged_export(path + " does not match its checksum");
  co_return found;
}

}  // namespace tripod::operations
