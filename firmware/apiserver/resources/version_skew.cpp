#include "firmware/apiserver/resources/version_skew.h"

#include <format>

#include "firmware/apiserver/catalog/etcd_errors.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver {
namespace {

/// False for the version of another program than tripod.
bool is_older_release(std::string_view version, int minor) {
  const auto parts = split(version, '.');
  return version.ends_with("+tripod") && parts.size() > 1 && to_number<int>(parts[1]) < minor;
}

/// Also a board that is off. Workers do not count: they run no controllers, and report their
/// versions themselves, whereas they cannot set this label.
std::string find_older_node(const Cache& nodes, int minor) {
  constexpr std::string_view label = "node-role.kubernetes.io/control-plane";
  for (const auto& [name, node] : nodes.objects()) {
    const auto text = node->json.read();
    if (!(*text).contains(label)) continue;
    const auto document = json::parse(*text);
    if (document && json::find(*document, "metadata", "labels", label) &&
        is_older_release(json::get_string(*document, "status", "nodeInfo", "kubeletVersion"),
                         minor))
      return name;
  }
  return {};
}

/// The address of a server. The records of a kube-apiserver are no JSON.
std::string find_older_server(const etcd::RangeResponse& records, int minor) {
  for (const etcd::KeyValue& stored : records.kvs) {
    const auto record = json::parse(stored.value);
    if (!record) continue;
    const std::string_view version = kube::annotation(*record, server_version_annotation);
    if (version.empty() || is_older_release(version, minor))
      return stored.key.substr(server_records_prefix.size());
  }
  return {};
}

}  // namespace

int minor_needed_for(const Resource& row, const json::Value& object, const json::Value* old) {
  if (row.minor_needed != nullptr) {
    const int needed = row.minor_needed(object);
    return old != nullptr && row.minor_needed(*old) >= needed ? 0 : needed;
  }
  const kube::schema::Field* spec = old == nullptr ? row.type().field("spec") : nullptr;
  return spec == nullptr ? 0 : spec->since_minor;
}

Task<kube::Outcome<>> check_version_skew(const Backend* backend, const Resource* row,
                                         std::string name, int minor) {
  const CacheRef nodes = backend->access.sources().of({"", "nodes"});
  CO_TRY(co_await backend->caches.wait_for(nodes, 0));
  std::string board = find_older_node(*nodes, minor);
  if (board.empty()) {
    etcd::RangeRequest request;
    request.key = Bytes(server_records_prefix);
    request.range_end = prefix_end(request.key);
    const auto records = co_await backend->etcd.range(std::move(request));
    if (!records)
      co_return std::unexpected(from_etcd(records.error(), row->group_resource(), "create"));
    board = find_older_server(*records, minor);
  }
  if (board.empty()) co_return kube::Outcome<>{};
  co_return std::unexpected(kube::errors::conflict(
      row->group_resource(), name,
      std::format("this needs Kubernetes 1.{} on every board, and {} has an older release; update "
                  "that board, or remove it from the cluster",
                  minor, board)));
}

}  // namespace tripod::apiserver
