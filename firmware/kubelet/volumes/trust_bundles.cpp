#include "firmware/kubelet/volumes/trust_bundles.h"

#include <format>
#include <set>

#include "firmware/kube/client/pager.h"
#include "firmware/kube/match/selector.h"
#include "platform/pki/pem.h"

namespace tripod::kubelet {
namespace {

constexpr kube::Resource trust_bundles{"certificates.k8s.io", "v1", "clustertrustbundles",
                                       "ClusterTrustBundle", false};
constexpr std::size_t anchors_bytes_max = 2 * 1024 * 1024;

}  // namespace

// A query is a field selector, a line end and a label selector. An empty one matches nothing.
std::string trust_bundle_query(const json::Value& source) {
  if (json::find(source, "name"))
    return std::format("metadata.name={}\n", json::get_string(source, "name"));
  const json::Value* labels = json::find(source, "labelSelector");
  const auto selector = kube::LabelSelector::from_object(labels);
  if (labels == nullptr || !selector) return {};
  return std::format("spec.signerName={}\n{}", json::get_string(source, "signerName"),
                     selector->to_string());
}

Task<Result<std::optional<std::string>>> read_trust_anchors(kube::Client* api, std::string query) {
  if (query.empty()) co_return std::nullopt;
  const std::size_t end = query.find('\n');
  kube::Pager pager(
      *api, trust_bundles, {},
      {.label_selector = query.substr(end + 1), .field_selector = query.substr(0, end)});
  std::optional<std::string> pem;
  std::set<Bytes> seen;
  while (true) {
    const auto has_page = co_await pager.next();
    if (!has_page)
      co_return fail(ErrorCode::unavailable, "ClusterTrustBundles: " + has_page.error().message);
    if (!*has_page) co_return pem;
    for (const json::Value& bundle : pager.items()) {
      std::string& text = pem ? *pem : pem.emplace();
      for (const pki::PemBlock& block :
           pki::read_pem(json::get_string(bundle, "spec", "trustBundle")))
        if (seen.insert(block.der).second) text += pki::write_pem(block.label, block.der);
      if (text.size() <= anchors_bytes_max) continue;
      co_return fail(
          ErrorCode::too_large,
          std::format("the ClusterTrustBundles of one file have more than {} MiB together",
                      anchors_bytes_max / 1024 / 1024));
    }
  }
}

}  // namespace tripod::kubelet
