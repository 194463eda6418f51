#pragma once
// Which images an archive has, and where in it their layers are: what `docker save` writes
// (manifest.json), OCI image layouts (index.json), and archives that are both. Pure.

#include <map>
#include <string>
#include <vector>

#include "firmware/kubelet/images/manifest.h"
#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::kubelet {

/// What was found in an archive, by paths without "./" in front.
struct ArchiveContents {
  std::map<std::string, Bytes, std::less<>> documents;    // files that look like JSON
  std::map<std::string, std::string, std::less<>> links;  // to what they lead
};

struct ArchivedImage {
  struct Layer {
    std::string path;    // in the archive
    std::string digest;  // unpacked
  };
  std::string id;
  std::vector<std::string> names;  // with tags and digests
  std::vector<Layer> layers;
  json::Value container;
  Documents documents = {};
};

/// At least one; fails with what is wrong with the last that was looked at.
Result<std::vector<ArchivedImage>> read_archive_index(const ArchiveContents& contents);

/// Where a link of an archive leads to.
std::string link_target(std::string_view link, std::string_view target);

}  // namespace tripod::kubelet
