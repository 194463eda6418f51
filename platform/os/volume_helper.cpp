#include "platform/os/volume_helper.h"

#include <format>
#include <utility>

#include "platform/base/text.h"

namespace tripod::os {
namespace {

using Verb = VolumeJob::Verb;

constexpr std::size_t fixed_arguments = 7;  // the options follow

}  // namespace

Result<std::string> perform(PodGround& ground, const VolumeJob& job) {
  switch (job.verb) {
    case Verb::kind_of: return ground.kind_of(job.path);
    case Verb::make_folder: TRY(ground.make_folder(job.path, job.mode, job.owner)); break;
    case Verb::make_file: TRY(ground.write_file(job.path, "", job.mode, job.owner)); break;
    case Verb::mount: TRY(ground.mount({job.detail, job.source, job.options}, job.path)); break;
    case Verb::bind: TRY(ground.bind(job.source, job.path, job.detail)); break;
    case Verb::bind_part: TRY(ground.bind_part(job.source, job.detail, job.path)); break;
    case Verb::share_mounts: TRY(ground.share_mounts(job.path)); break;
    case Verb::remove_tree: TRY(ground.remove_tree(job.path)); break;
    case Verb::create_volume: TRY(ground.create_volume(job.path)); break;
    case Verb::clone_volume: TRY(ground.clone_volume(job.source, job.path)); break;
    case Verb::delete_volume: TRY(ground.delete_volume(job.path)); break;
    case Verb::set_volume_group:
      TRY(ground.set_volume_group(job.path, job.owner.group, job.detail == "OnRootMismatch"));
      break;
    case Verb::persist_host_path:
      return TRY(ground.persist_host_path(job.path, job.source, job.detail)) ? "" : "memory";
    case Verb::folder_use: return std::to_string(ground.folder_use(job.path).bytes);
    case Verb::disk: {
      const DiskFacts disk = ground.disk(job.path);
      return std::format("{} {} {} {} {}", disk.total_bytes, disk.free_bytes, disk.used_bytes,
                         disk.total_inodes, disk.free_inodes);
    }
  }
  return std::string();
}

std::vector<std::string> to_arguments(const VolumeJob& job) {
  std::vector<std::string> arguments{std::to_string(std::to_underlying(job.verb)),
                                     std::to_string(job.mode),
                                     std::to_string(job.owner.user),
                                     std::to_string(job.owner.group),
                                     job.path,
                                     job.source,
                                     job.detail};
  arguments.insert(arguments.end(), job.options.begin(), job.options.end());
  return arguments;
}

std::optional<VolumeJob> from_arguments(std::span<const std::string> arguments) {
  if (arguments.size() < fixed_arguments) return std::nullopt;
  const auto number = [&](std::size_t at) { return to_number<std::uint32_t>(arguments[at]); };
  const auto verb = number(0), mode = number(1), user = number(2), group = number(3);
  if (!verb || !mode || !user || !group || *verb > std::to_underlying(Verb::folder_use))
    return std::nullopt;
  const auto options = arguments.subspan(fixed_arguments);
  return VolumeJob{.verb = static_cast<Verb>(*verb),
                   .path = arguments[4],
                   .source = arguments[5],
                   .detail = arguments[6],
                   .mode = *mode,
                   .owner = {*user, *group},
                   .options = {options.begin(), options.end()}};
}

}  // namespace tripod::os
