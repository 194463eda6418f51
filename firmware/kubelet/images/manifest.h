#pragma once
// What registries and archives say of images: manifests, indexes of several manifests, and the
// configurations that they lead to (OCI image specification 1.1; Docker's manifests of version 2).
// Pure; the texts are not to be trusted.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/kubelet/images/image.h"
#include "platform/json/json.h"

namespace tripod::kubelet {

inline constexpr std::size_t document_bytes_max = 1024 * 1024;  // many times what images have
inline constexpr std::size_t layers_max = 127;                  // as Docker

/// A blob, by its content.
struct Blob {
  std::string digest;  // "sha256:..."
  std::uint64_t size_bytes = 0;
};

struct Manifest {
  Blob config;
  std::vector<Blob> layers;  // the lowest first
};

/// What programs a machine runs.
struct Platform {
  std::string_view architecture;  // as Go has it: "arm"
  std::string_view variant;       // "v7"; empty where an image does not say
};
/// This machine's, the best first.
std::span<const Platform> own_platforms();

/// Of an index, whose manifest fits this machine best; nullopt: the document is no index. Fails
/// with not_found when none fits.
Result<std::optional<Blob>> choose_manifest(const json::Value& document);
Result<Manifest> read_manifest(const json::Value& document);

/// An image's configuration.
struct Configuration {
  std::vector<std::string> layers;  // digests of the unpacked layers, the lowest first
  json::Value container;            // its part for read_container()
};
/// Fails with unsupported for another architecture than this machine's.
Result<Configuration> read_configuration(const json::Value& document);
ImageConfig read_container(const json::Value& container);

/// Hashes of contents as manifests write them.
std::string digest_of(BytesView content);

/// The indexes, manifests and the configuration of one image, byte for byte, by their digests.
using Documents = std::map<std::string, Bytes>;
inline constexpr std::size_t documents_bytes_max = 4 * document_bytes_max;  // encoded

std::string encode_documents(const Documents& documents);
/// Computes the digests.
Result<Documents> decode_documents(BytesView text);
Result<json::Value> parse_document(const Documents& documents, const std::string& digest);
/// Fails if the name has a digest that does not lead to the image `id` on this machine.
Result<> verify_name(const Documents& documents, const std::string& name, const std::string& id);

}  // namespace tripod::kubelet
