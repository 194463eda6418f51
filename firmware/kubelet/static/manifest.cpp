#include "firmware/kubelet/static/manifest.h"

#include <format>

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_references.h"
#include "firmware/kube/validation/validation.h"
#include "platform/base/hash/sha256.h"
#include "platform/yaml/yaml.h"

namespace tripod::kubelet {
namespace {

constexpr std::string_view mirror_annotation = "kubernetes.io/config.mirror";
constexpr std::size_t uid_size = 32;

}  // namespace

Result<json::Value> read_static_pod(BytesView text, std::string_view node_name) {
  const kube::schema::Type& type = kube::schema::must_find_type("", "v1", "Pod");
  const yaml::Document document = TRY(yaml::parse(text));
  if (!document.value.is_object()) return fail(ErrorCode::invalid, "expected a Pod");
  const std::string plain = json::serialize(document.value);
  auto decoded = kube::decode(type, plain, kube::FieldValidation::strict);
  if (!decoded) return fail(ErrorCode::invalid, std::string(decoded.error().message()));
  json::Value pod = std::move(decoded->object);
  if (kube::name_of(pod).empty()) return fail(ErrorCode::invalid, "metadata.name: Required value");
  const std::string uid = to_hex(sha256(plain + std::string(node_name))).substr(0, uid_size);
  const std::string name = std::format("{}-{}", kube::name_of(pod), node_name);
  json::set(pod, {"metadata", "name"}, json::Value(name));
  if (kube::namespace_of(pod).empty())
    json::set(pod, {"metadata", "namespace"}, json::Value("default"));
  json::set(pod, {"metadata", "uid"}, json::Value(uid));
  json::set(pod, {"spec", "nodeName"}, json::Value(node_name));
  kube::set_annotation(pod, "kubernetes.io/config.source", "file");
  kube::set_annotation(pod, "kubernetes.io/config.hash", uid);
  // Nobody evicts it for a taint.
  json::ensure_array(pod, {"spec", "tolerations"})
      .push_back(json::Object{{"operator", "Exists"}, {"effect", "NoExecute"}});
  json::erase(pod, {"status"});
  kube::apply_defaults(type, pod);
  if (const auto errors = kube::validate({.type = type, .object = pod}); !errors.empty())
    return fail(ErrorCode::invalid, errors.front().to_string());
  if (const std::string_view used = kube::first_api_reference(pod); !used.empty())
    return fail(
        ErrorCode::invalid,
        std::format("static pods may not reference {}; use a DaemonSet or an ordinary pod", used));
  json::set(pod, {"status", "qosClass"}, json::Value(kube::qos_class(pod)));
  return pod;
}

json::Value make_mirror(const json::Value& pod, std::string_view node_uid) {
  json::Value mirror = pod;
  json::erase(mirror, {"metadata", "uid"});
  json::erase(mirror, {"status"});
  kube::set_annotation(mirror, mirror_annotation, kube::uid_of(pod));
  const kube::OwnerReference node{.api_version = "v1",
                                  .kind = "Node",
                                  .name = std::string(json::get_string(pod, "spec", "nodeName")),
                                  .uid = std::string(node_uid),
                                  .controller = true};
  json::Array& owners = json::ensure_array(mirror, {"metadata", "ownerReferences"});
  owners.clear();
  owners.push_back(node.to_json());
  return mirror;
}

std::string_view mirrored_uid(const json::Value& pod) {
  return kube::annotation(pod, mirror_annotation);
}

}  // namespace tripod::kubelet
