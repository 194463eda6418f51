#include "firmware/kubelet/images/manifest.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/images/reference.h"
#include "platform/base/hash/sha256.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

#if defined(__aarch64__)
constexpr Platform platforms[] = {{"arm64", "v8"}, {"arm64", ""}, {"arm", "v8"}, {"arm", "v7"},
                                  {"arm", ""},     {"arm", "v6"}, {"arm", "v5"}};
#elif defined(__arm__)
constexpr Platform platforms[] = {{"arm", "v7"}, {"arm", ""}, {"arm", "v6"}, {"arm", "v5"}};
#else
constexpr Platform platforms[] = {{"amd64", ""}, {"amd64", "v1"}, {"386", ""}};
#endif

std::unexpected<Error> wrong(std::string message) {
  return fail(ErrorCode::invalid, std::move(message));
}

Result<Blob> read_blob(const json::Value* value) {
  const auto size = value ? json::get_int(*value, "size") : std::nullopt;
  const std::string_view digest = value ? json::get_string(*value, "digest") : "";
  if (!is_digest(digest)) {
    return wrong(std::format("a manifest names \"{}\": expected a digest with sha256", digest));
  }
  if (!size || *size < 0) return wrong(std::format("a manifest without the size of {}", digest));
  return Blob{std::string(digest), static_cast<std::uint64_t>(*size)};
}

/// Its place among own_platforms(); nothing where it does not fit.
std::optional<std::size_t> rank_of(std::string_view architecture, std::string_view variant) {
  const auto* found = std::ranges::find_if(platforms, [&](const Platform& own) {
    return own.architecture == architecture && own.variant == variant;
  });
  if (found == std::end(platforms)) return std::nullopt;
  return static_cast<std::size_t>(found - platforms);
}

std::vector<std::string> texts_of(const json::Value& value, std::string_view key) {
  std::vector<std::string> out;
  if (const json::Array* array = json::get_array(value, key)) {
    for (const json::Value& each : *array) out.emplace_back(json::as_string(each));
  }
  return out;
}

/// The fields that read_container() reads. They stay in memory for as long as the image is stored.
Result<json::Value> used_fields(const json::Value& container) {
  constexpr std::size_t bytes_max = 512 * 1024;
  constexpr std::size_t entry_overhead_bytes = 64;
  const ImageConfig config = read_container(container);
  std::size_t bytes =
      config.user.size() + config.working_directory.size() + config.stop_signal.size();
  for (const auto* list :
       {&config.entrypoint, &config.arguments, &config.environment, &config.volumes})
    for (const std::string& entry : *list) bytes += entry.size() + entry_overhead_bytes;
  if (bytes > bytes_max) {
    return fail(ErrorCode::too_large,
                std::format("the image's command, variables and volumes are larger than {} KiB",
                            bytes_max / 1024));
  }
  json::Object used{{"User", config.user},
                    {"WorkingDir", config.working_directory},
                    {"StopSignal", config.stop_signal}};
  for (const auto& [key, list] :
       {std::pair("Entrypoint", &config.entrypoint), std::pair("Cmd", &config.arguments),
        std::pair("Env", &config.environment)}) {
    json::Array& entries = used[key].emplace_array();
    for (const std::string& entry : *list) entries.emplace_back(entry);
  }
  json::Object& volumes = used["Volumes"].emplace_object();
  for (const std::string& path : config.volumes) volumes[path].emplace_object();
  return used;
}

}  // namespace

std::span<const Platform> own_platforms() {
  return platforms;
}

Result<std::optional<Blob>> choose_manifest(const json::Value& document) {
  const json::Array* manifests = json::get_array(document, "manifests");
  if (manifests == nullptr) return std::nullopt;
  const json::Value* best = nullptr;
  std::size_t best_rank = std::size(platforms);
  std::string there;
  for (const json::Value& each : *manifests) {
    const std::string_view architecture = json::get_string(each, "platform", "architecture");
    const std::string_view variant = json::get_string(each, "platform", "variant");
    const std::string_view system = json::get_string(each, "platform", "os");
    if (system != "linux" && !(system.empty() && manifests->size() == 1)) continue;
    // An index of one manifest may leave the platform to the configuration.
    const auto rank = system.empty() ? std::size(platforms) - 1 : rank_of(architecture, variant);
    there += std::format("{}{}{}{}", there.empty() ? "" : ", ", architecture,
                         variant.empty() ? "" : "/", variant);
    if (rank && *rank < best_rank) {
      best = &each;
      best_rank = *rank;
    }
  }
  if (best == nullptr) {
    return fail(ErrorCode::not_found,
                std::format("no match for platform in manifest: it is for {}, this machine is {}",
                            there.empty() ? "no Linux" : there, platforms[0].architecture));
  }
  return TRY(read_blob(best));
}

Result<Manifest> read_manifest(const json::Value& document) {
  if (json::get_int(document, "schemaVersion") == 1) {
    return fail(ErrorCode::unsupported,
                "a manifest of version 1, which registries gave up in 2017");
  }
  Manifest out{.config = TRY(read_blob(json::find(document, "config")))};
  const json::Array* layers = json::get_array(document, "layers");
  if (layers == nullptr || layers->size() > layers_max) {
    return wrong(std::format("a manifest with {} layers: expected 0 to {}",
                             layers == nullptr ? "no" : "too many", layers_max));
  }
  for (const json::Value& each : *layers) out.layers.push_back(TRY(read_blob(&each)));
  return out;
}

Result<Configuration> read_configuration(const json::Value& document) {
  const std::string_view architecture = json::get_string(document, "architecture");
  const std::string_view system = json::get_string(document, "os");
  if (!std::ranges::contains(platforms, architecture, &Platform::architecture) ||
      system != "linux") {
    return fail(ErrorCode::unsupported,
                std::format("the image is for {}/{}, this machine is linux/{}", system,
                            architecture, platforms[0].architecture));
  }
  const json::Value* layers = json::find(document, "rootfs", "diff_ids");
  Configuration out;
  if (layers != nullptr) out.layers = texts_of(*json::find(document, "rootfs"), "diff_ids");
  if (out.layers.size() > layers_max || !std::ranges::all_of(out.layers, is_digest)) {
    return wrong("an image's configuration with layers that have no digests");
  }
  if (const json::Value* container = json::find(document, "config"))
    out.container = TRY(used_fields(*container));
  return out;
}

ImageConfig read_container(const json::Value& container) {
  ImageConfig out{
      .entrypoint = texts_of(container, "Entrypoint"),
      .arguments = texts_of(container, "Cmd"),
      .environment = texts_of(container, "Env"),
      .user = std::string(json::get_string(container, "User")),
      .working_directory = std::string(json::get_string(container, "WorkingDir")),
      .stop_signal = std::string(json::get_string(container, "StopSignal")),
  };
  if (const json::Object* volumes = json::get_object(container, "Volumes")) {
    for (const auto& each : *volumes) out.volumes.emplace_back(each.key());
    std::ranges::sort(out.volumes);
  }
  return out;
}

std::string digest_of(BytesView content) {
  return "sha256:" + to_hex(sha256(content));
}

std::string encode_documents(const Documents& documents) {
  json::Array texts;
  for (const auto& [digest, text] : documents) texts.emplace_back(text);
  return json::serialize(json::Object{{"documents", std::move(texts)}});
}

Result<Documents> decode_documents(BytesView text) {
  const json::Value all = TRY(json::parse(text, {.bytes_max = documents_bytes_max}));
  Documents out;
  for (const json::Value& each : json::items_of(all, "documents"))
    out.emplace(digest_of(json::as_string(each)), json::as_string(each));
  return out;
}

Result<json::Value> parse_document(const Documents& documents, const std::string& digest) {
  const auto found = documents.find(digest);
  if (found == documents.end())
    return fail(ErrorCode::corrupt, std::format("no document has the digest {}", digest));
  return json::parse(found->second, {.bytes_max = document_bytes_max});
}

Result<> verify_name(const Documents& documents, const std::string& name, const std::string& id) {
  const Reference reference = TRY(parse_reference(name));
  if (reference.digest.empty()) return {};
  json::Value document = TRY(parse_document(documents, reference.digest));
  if (const auto chosen = TRY(choose_manifest(document)))
    document = TRY(parse_document(documents, chosen->digest));
  const Manifest manifest = TRY(read_manifest(document));
  if (manifest.config.digest == id) return {};
  return fail(ErrorCode::corrupt, std::format("{} is not the image {}", name, id));
}

}  // namespace tripod::kubelet
