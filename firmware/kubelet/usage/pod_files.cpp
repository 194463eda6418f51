#include "firmware/kubelet/usage/pod_files.h"

#include <format>

#include "firmware/kubelet/starter.h"
#include "firmware/kubelet/volumes/own_folder.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t counted_files_max = 5000;

struct FilesFolder {
  std::string folder;
  kube::PodFiles found;
};

/// An init container writes that file again for the next pod.
bool is_of_init_container(const json::Value& pod, const PodView& view, WallTime changed) {
  return std::ranges::any_of(
      json::items_of(pod, "spec", "initContainers"), [&](const json::Value& container) {
        const std::optional<Run>& run = view.of(json::get_string(container, "name")).latest;
        return run && run->end && json::get_string(container, "restartPolicy") != "Always" &&
               changed >= run->started - std::chrono::seconds(1) && changed <= run->end->at;
      });
}

Task<std::vector<FilesFolder>> image_volumes_of(Commons* commons, kube::ObjectPtr pod,
                                                const PodView* view) {
  std::vector<FilesFolder> folders;
  for (const auto& [name, container] : view->containers) {
    if (!container.runs()) continue;
    const std::optional<Image> image = co_await commons->images.find(container.latest->image_id);
    if (!image) continue;
    const std::string root =
        Starter::root_folder(*commons, kube::uid_of(*pod), container.latest->id);
    for (const std::string& path : image->config.volumes) {
      if (!kube::is_scratch_path(path))
        folders.push_back({root + "/written/upper", {.path = path, .is_image_volume = true}});
    }
  }
  co_return folders;
}

}  // namespace

Task<std::vector<kube::PodFiles>> find_pod_files(Commons* commons, kube::ObjectPtr pod,
                                                 PodView view) {
  std::vector<kube::PodFiles> all;
  // Another pod of the Job would do its work again.
  if (kube::controller_of(*pod).value_or(kube::OwnerReference()).kind == "Job") co_return all;
  std::vector<FilesFolder> folders = co_await image_volumes_of(commons, pod, &view);
  for (const json::Value& volume : json::items_of(*pod, "spec", "volumes")) {
    if (const std::string_view path = kube::data_path_of(*pod, volume); !path.empty())
      folders.push_back({std::format("{}/volumes/{}", commons->disk_folder(kube::uid_of(*pod)),
                                     json::get_string(volume, "name")),
                         {.path = std::string(path)}});
  }
  for (FilesFolder& each : folders) {
    kube::PodFiles& found = each.found;
    const os::FileSample sample = co_await commons->on_lane([&] {
      const Result<os::BareFolder> own = open_own_folder(commons->ground, each.folder);
      if (!own) return os::FileSample();
      return commons->ground.sample_files(own->path, found.is_image_volume ? found.path : "",
                                          kube::is_scratch_name, counted_files_max);
    });
    for (const os::FileSample::File& file : sample.files) {
      if (file.bytes == 0 || is_of_init_container(*pod, view, file.changed)) continue;
      found.bytes += file.bytes;
      ++found.files;
    }
    if (found.files == 0) continue;
    found.pod = kube::key_of(*pod);
    found.board = commons->options.node_name;
    found.has_more = sample.has_more;
    all.push_back(std::move(found));
  }
  co_return all;
}

}  // namespace tripod::kubelet
