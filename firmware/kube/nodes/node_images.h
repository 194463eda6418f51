#pragma once
// What a Node says about its images.

#include "firmware/kube/object.h"

namespace tripod::kube {

/// On a Node that offers its images to the others, and copies theirs.
inline constexpr std::string_view image_peer_annotation = "tripod.dev/image-peer";
/// status.images has only the largest ones.
inline constexpr std::size_t node_images_max = 50;

inline bool share_images(const json::Value& one, const json::Value& other) {
  return !annotation(one, image_peer_annotation).empty() &&
         !annotation(other, image_peer_annotation).empty() &&
         json::get_string(one, "status", "nodeInfo", "architecture") ==
             json::get_string(other, "status", "nodeInfo", "architecture");
}

}  // namespace tripod::kube
