#include "firmware/kubelet/static/static_pods.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/static/manifest.h"
#include "firmware/protocol/faults.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t file_bytes_max = 1024 * 1024;

}  // namespace

StaticPods::StaticPods(Commons& commons, kube::Informer& pods) : commons_(commons), pods_(pods) {
  pods_.store().add_index("mirror", [](const json::Value& pod, std::vector<std::string>& out) {
    if (!mirrored_uid(pod).empty()) out.emplace_back("true");
  });
}

Task<std::vector<kube::ObjectPtr>> StaticPods::read() {
  const std::string& folder = commons_.options.pod_manifest_path;
  std::vector<kube::ObjectPtr> pods;
  if (folder.empty()) co_return pods;
  std::vector<std::pair<std::string, std::string>> problems;
  auto listed = co_await commons_.on_lane([&]() -> Result<std::map<std::string, File>> {
    os::PodGround& ground = commons_.ground;
    std::map<std::string, File> found;
    for (const std::string& name : TRY(os::empty_if_missing(ground.names_in(folder)))) {
      const std::string path = std::format("{}/{}", folder, name);
      if (name.starts_with('.') || ground.kind_of(path) != "file") continue;
      const auto before = files_.find(name);
      File& file = found[name] = before == files_.end() ? File() : before->second;
      const std::uint64_t stamp = ground.stamp_of(path);
      if (std::exchange(file.stamp, stamp) == stamp) continue;
      const auto read = [&]() -> Result<json::Value> {
        const os::FilePiece piece = TRY(ground.read_piece(path, 0, file_bytes_max));
        if (piece.size > file_bytes_max) return fail(ErrorCode::too_large, "larger than 1 MiB");
        return read_static_pod(piece.bytes, commons_.options.node_name);
      };
      file.problem.clear();
      if (auto pod = read()) {
        file.pod = std::make_shared<const json::Value>(std::move(*pod));
      } else {
        problems.emplace_back(path, pod.error().message);
        file.problem = path + ": " + pod.error().message;
      }
    }
    return found;
  });
  // While the folder cannot be read, its pods stay as they are.
  if (listed) files_ = std::move(*listed);
  commons_.log.set_fault(protocol::faults::static_pod, listed ? "" : listed.error().message,
                         folder);
  for (const auto& [file, why] : problems)
    commons_.log.error("a static pod is not valid", LogField("file", file), LogField("why", why));
  const auto invalid =
      std::ranges::find_if(files_, [](const auto& each) { return !each.second.problem.empty(); });
  commons_.log.set_fault(protocol::faults::static_pod,
                         invalid == files_.end() ? "" : invalid->second.problem);
  // Of two files with one pod's name the first counts.
  std::set<std::string> keys;
  for (const auto& [name, file] : files_)
    if (file.pod && keys.insert(kube::key_of(*file.pod)).second) pods.push_back(file.pod);
  co_return pods;
}

Task<void> StaticPods::mirror(std::vector<kube::ObjectPtr> running) {
  if (!pods_.has_synced()) co_return;
  for (const kube::ObjectPtr& pod : pods_.store().by_index("mirror", "true")) {
    const std::string_view uid = mirrored_uid(*pod);
    const bool wanted =
        std::ranges::any_of(running, [&](const auto& one) { return kube::uid_of(*one) == uid; });
    if (wanted && !kube::is_deleting(*pod)) continue;
    kube::DeleteOptions options;
    options.grace_period_seconds = 0;
    options.uid = kube::uid_of(*pod);
    std::ignore =
        co_await commons_.api.remove(kube::resources::pods, std::string(kube::namespace_of(*pod)),
                                     std::string(kube::name_of(*pod)), std::move(options));
  }
  for (const kube::ObjectPtr& pod : running) {
    if (pods_.store().contains(kube::key_of(*pod))) continue;
    const auto node =
        co_await commons_.api.get(kube::resources::nodes, {}, commons_.options.node_name);
    if (!node) co_return;
    auto made =
        co_await commons_.api.create(kube::resources::pods, std::string(kube::namespace_of(*pod)),
                                     make_mirror(*pod, kube::uid_of(*node)));
    if (made) {
      pods_.observe_written(std::move(*made));
    } else if (refused_.emplace(kube::uid_of(*pod)).second) {
      commons_.log.warn("a static pod has no mirror pod", LogField("pod", kube::key_of(*pod)),
                        LogField("why", made.error().message));
    }
  }
}

}  // namespace tripod::kubelet
