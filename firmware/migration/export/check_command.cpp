#include "firmware/migration/export/check_command.h"

#include <algorithm>

#include "firmware/migration/check.h"
#include "firmware/migration/export/copy_plan.h"
#include "firmware/migration/export/source_cluster.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"

namespace tripod::operations::exporting {
namespace {

constexpr std::size_t checked_file_bytes_max = 32 << 20;
constexpr std::size_t checked_bytes_max = 512 << 20;

struct ManifestReader {
  os::Storage& storage;
  std::vector<migration::ManifestFile> files = {};
  std::vector<migration::Remark> unread = {};
  std::size_t bytes = 0;

  void read_file(const std::string& path, const std::string& shown) {
    auto text = os::read_text_file(storage, path, checked_file_bytes_max);
    if (!text) return unread.push_back({shown, text.error().message});
    bytes += text->size();
    files.push_back({shown, std::move(*text)});
  }

  /// `root` and `folder` are real paths. `prefix` is how the report shows the folder.
  void read_folder(const std::string& root, const std::string& folder, const std::string& prefix) {
    const auto names = storage.list(folder);
    if (!names) return unread.push_back({prefix, names.error().message});
    for (const std::string& name : *names) {
      if (name == ".git" || name == "node_modules" || bytes > checked_bytes_max) continue;
      const std::string path = std::format("{}/{}", folder, name);
      const std::string shown = prefix + name;
      if (const std::string target = storage.real_path(path).value_or(""); target != path) {
        if (!(target + "/").starts_with(root + "/"))
          unread.push_back({shown, "it is a link to nothing in this folder"});
      } else if (const auto file = storage.open_file(path);
                 !file && file.error() == ErrorCode::denied) {
        unread.push_back({shown, file.error().message});
      } else if (!file) {
        read_folder(root, path, shown + "/");
      } else if (migration::is_checked_file(shown)) {
        read_file(path, shown);
      }
    }
  }
};

/// The folder need not exist yet.
Result<std::uint64_t> free_bytes_for(os::Storage& storage, std::string folder) {
  folder.insert(0, folder.starts_with('/') ? "/." : "./");
  while (!storage.exists(folder) && folder.contains('/')) folder.erase(folder.rfind('/'));
  return storage.free_bytes(folder);
}

}  // namespace

Command check_source_cluster(Context* context, protocol::Export request) {
  const SourceCluster cluster = CO_TRY(co_await connect_to_source(context));
  const SourceObjects source = CO_TRY(co_await read_source(context, cluster.session, &request));
  const migration::ClaimUsage usage = co_await read_claim_usage(cluster.session, &source);
  migration::Report report = migration::check_cluster(source.objects, usage);
  for (const ExportOmission& each : source.left_out)
    report.not_saved.push_back({each.what, each.reason});
  for (const ExportOmission& each : source.unreadable)
    report.not_checked.push_back({each.what, each.reason});
  Output output{migration::report_text(report), json::write_fields(report)};

  TextList obstacles;
  Plan plan{.action =
                "The export would copy the files of the claims, one application after another."};
  for (const ClaimGroup& group : group_claims(source.objects, copied_claims(source.storage), {})) {
    if (const auto copy = plan_copy(source.objects, group)) {
      plan.add(describe_copy(group, *copy));
    } else {
      obstacles.push_back(std::format("{}: {}", group.label(), copy.error().message));
    }
  }
  json::set(output.json, {"plan"}, json::write_fields(plan));
  json::set(output.json, {"exportObstacles"}, json::Array(obstacles.begin(), obstacles.end()));
  if (!obstacles.empty())
    output.text += std::format("\nThe export would refuse these claims now:\n  {}\n{}\n",
                               join(obstacles, "\n  "), as_sentence(obstacle_remedy));
  if (request.paths.empty()) co_return output;

  const auto free_bytes =
      static_cast<std::int64_t>(CO_TRY(free_bytes_for(context->world.storage, request.paths[0])));
  json::set(output.json, {"room", "freeBytes"}, free_bytes);
  output.text += std::format("\n{} has {} free{}.\n", request.paths[0], human_size(free_bytes),
                             free_bytes < report.room.folder_bytes
                                 ? ", which may be too little. The export measures the claims first"
                                 : "");
  co_return output;
}

Result<Output> check_manifest_paths(os::Storage& storage, const TextList& paths) {
  ManifestReader reader{storage};
  for (const std::string& path : paths) {
    const std::string root = storage.real_path(path).value_or("");
    if (root.empty()) return refuse("{}: no such file or folder", path);
    const auto file = storage.open_file(root);
    if (!file && file.error() == ErrorCode::denied) return std::unexpected(file.error());
    if (!file) {
      TRY(storage.list(root));
      const std::string prefix = path.ends_with('/') ? path : path + "/";
      reader.read_folder(root, root, paths.size() > 1 ? prefix : "");
    } else if (migration::is_checked_file(path)) {
      reader.read_file(root, path);
    } else {
      return refuse("{}: expected a folder, or a file whose name ends with .yaml", path);
    }
  }
  if (reader.bytes > checked_bytes_max)
    return refuse("the manifests have more than {} MiB; name fewer folders",
                  checked_bytes_max >> 20);
  if (reader.files.empty() && reader.unread.empty())
    return refuse("found no manifests in {}", join(paths, ", "));
  migration::Report report = migration::check_manifests(reader.files);
  std::ranges::move(reader.unread, std::back_inserter(report.not_checked));
  return Output{migration::report_text(report), json::write_fields(report)};
}

}  // namespace tripod::operations::exporting
