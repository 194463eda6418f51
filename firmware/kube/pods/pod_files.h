#pragma once
// Files that an application keeps outside all claims, and that go with its pod or container. Pure.

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/fields.h"
#include "platform/json/items.h"

namespace tripod::kube {

/// Of the kubelet's server. The answer has them as its "items".
inline constexpr std::string_view pod_files_path = "/stats/pod-files";

struct PodFiles {
  std::string pod = {};  // "namespace/name"
  std::string board = {};
  std::string path = {};         // in the container
  bool is_image_volume = false;  // else they are in an emptyDir
  std::uint64_t bytes = 0;
  std::uint64_t files = 0;
  bool has_more = false;  // than were counted

  static void fields(auto& self, auto visit) {
    visit("pod", self.pod);
    visit("board", self.board);
    visit("path", self.path);
    visit("imageVolume", self.is_image_volume);
    visit("bytes", self.bytes);
    visit("files", self.files);
    visit("more", self.has_more);
  }
};

struct PodFilesReport {
  std::vector<PodFiles> items = {};
  std::set<std::string, std::less<>> nodes = {};  // that have answered
};

/// Whether a file, folder or volume of that name holds nothing that its owner would miss.
inline bool is_scratch_name(std::string_view name) {
  constexpr std::string_view words[] = {
      "cache", "caches", "lock",    "locks",   "log",  "logs", "pid",       "run",
      "sock",  "socket", "sockets", "scratch", "temp", "tmp",  "transcode", "transcodes"};
  std::string text = lower(name);
  std::ranges::replace_if(text, [](char c) { return c == '.' || c == '_'; }, '-');
  while (text.ends_with('-')) text.pop_back();
  return std::ranges::contains(words, text.substr(text.rfind('-') + 1));
}

inline bool is_scratch_path(std::string_view path) {
  return path.starts_with("/dev/") || std::ranges::any_of(split(path, '/'), is_scratch_name);
}

/// The first path at which a container of the pod may write data to that emptyDir on the disk.
/// Empty if there is none, or if it is another kind of volume.
inline std::string_view data_path_of(const json::Value& pod, const json::Value& volume) {
  const std::string_view name = json::get_string(volume, "name");
  if (json::find(volume, "emptyDir") == nullptr ||
      !json::get_string(volume, "emptyDir", "medium").empty())
    return {};
  for (const char* list : {"containers", "initContainers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      const bool ends = list == std::string_view("initContainers") &&
                        json::get_string(container, "restartPolicy") != "Always";
      for (const json::Value& mount : json::items_of(container, "volumeMounts")) {
        const std::string_view path = json::get_string(mount, "mountPath");
        if (!ends && json::get_string(mount, "name") == name &&
            !json::get_bool(mount, "readOnly") && !is_scratch_name(name) && !is_scratch_path(path))
          return path;
      }
    }
  }
  return {};
}

}  // namespace tripod::kube
