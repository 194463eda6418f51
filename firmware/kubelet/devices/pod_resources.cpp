#include "firmware/kubelet/devices/pod_resources.h"

#include <format>

#include "firmware/kubelet/devices/device_plugins.h"
#include "firmware/kubelet/devices/dra.h"
#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/plugins/rpc.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// A ContainerDevices for each resource.
void write_plugin_devices(kube::protobuf::Writer& out, std::uint32_t field,
                          const DevicePlugins::IdsByResource& devices) {
  for (const auto& [resource, ids] : devices) {
    const std::size_t entry = out.open(field);
    out.bytes(1, resource);
    for (const std::string& id : ids) out.bytes(2, id);
    out.close(entry);
  }
}

/// The fields of a ClaimResource.
void write_claim_device(kube::protobuf::Writer& out, const json::Value& device) {
  for (const json::Value& name : json::items_of(device, "cdiDevices")) {
    const std::size_t cdi_device = out.open(1);
    out.bytes(1, json::as_string(name));
    out.close(cdi_device);
  }
  out.bytes(2, json::get_string(device, "driver"));
  out.bytes(3, json::get_string(device, "pool"));
  out.bytes(4, json::get_string(device, "device"));
  if (const std::string_view share = json::get_string(device, "shareID"); !share.empty())
    out.bytes(5, share);
}

/// A DynamicResource for each claim.
void write_claims(kube::protobuf::Writer& out, std::string_view name_space,
                  const std::vector<Dra::ClaimUse>& uses) {
  std::map<std::string_view, std::set<const json::Value*>> claims;
  for (const Dra::ClaimUse& use : uses)
    claims[use.claim].insert(use.devices.begin(), use.devices.end());
  for (const auto& [claim, devices] : claims) {
    const std::size_t entry = out.open(5);
    out.bytes(2, claim);
    out.bytes(3, name_space);
    for (const json::Value* device : devices) {
      const std::size_t resource = out.open(4);
      write_claim_device(out, *device);
      out.close(resource);
    }
    out.close(entry);
  }
}

/// A PodResources, as the first field of a response.
void write_pod_resources(kube::protobuf::Writer& out, const Commons& commons,
                         const json::Value& pod) {
  const std::size_t entry = out.open(1);
  out.bytes(1, kube::name_of(pod));
  out.bytes(2, kube::namespace_of(pod));
  for (const Member& member : members_of(pod)) {
    if (member.kind != Member::Kind::regular && member.kind != Member::Kind::sidecar) continue;
    const std::size_t container = out.open(3);
    out.bytes(1, member.name);
    write_plugin_devices(
        out, 2, commons.device_plugins->devices_of(std::string(kube::uid_of(pod)), member.name));
    write_claims(out, kube::namespace_of(pod), commons.dra->devices_of(pod, member.spec));
    out.close(container);
  }
  out.close(entry);
}

Task<grpc::Reply<Bytes>> list_pod_resources(const Commons* commons,
                                            std::vector<kube::ObjectPtr> pods) {
  kube::protobuf::Writer out;
  for (const kube::ObjectPtr& pod : pods) write_pod_resources(out, *commons, *pod);
  co_return std::move(out).take();
}

Task<grpc::Reply<Bytes>> get_pod_resources(const Commons* commons,
                                           std::vector<kube::ObjectPtr> pods, Bytes request) {
  const auto asked = PluginMessage::parse(request);
  if (!asked) co_return grpc::reject(grpc::StatusCode::invalid_argument, asked.error().message);
  const std::string key = kube::make_key(asked->text(2), asked->text(1));
  std::erase_if(pods, [&](const kube::ObjectPtr& pod) { return kube::key_of(*pod) != key; });
  pods.resize(std::min<std::size_t>(pods.size(), 1));  // the one before it may still be ending
  if (!pods.empty()) co_return co_await list_pod_resources(commons, std::move(pods));
  co_return grpc::reject(
      grpc::StatusCode::not_found,
      std::format("pod {} in namespace {} not found", asked->text(1), asked->text(2)));
}

Task<grpc::Reply<Bytes>> get_allocatable_resources(const Commons* commons) {
  kube::protobuf::Writer out;
  write_plugin_devices(out, 1, commons->device_plugins->allocatable());
  co_return std::move(out).take();
}

}  // namespace

Task<void> serve_pod_resources(Commons* commons,
                               std::function<std::vector<kube::ObjectPtr>()> active_pods) {
  metrics::Registry unexposed;
  grpc::Server methods(commons->world.clock, unexposed);
  methods.add_unary("/v1.PodResourcesLister/List", [&](grpc::CallContext, const Bytes&) {
    return list_pod_resources(commons, active_pods());
  });
  methods.add_unary("/v1.PodResourcesLister/Get", [&](grpc::CallContext, Bytes request) {
    return get_pod_resources(commons, active_pods(), std::move(request));
  });
  methods.add_unary(
      "/v1.PodResourcesLister/GetAllocatableResources",
      [&](grpc::CallContext, const Bytes&) { return get_allocatable_resources(commons); });
  co_await serve_in_folder(commons, commons->options.folder + "/pod-resources", &methods);
}

}  // namespace tripod::kubelet
