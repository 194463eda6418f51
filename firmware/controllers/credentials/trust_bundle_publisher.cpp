#include "firmware/controllers/credentials/trust_bundle_publisher.h"

#include <set>

#include "platform/base/hash/sha256.h"
#include "platform/pki/pem.h"

namespace tripod::controllers {
namespace {

constexpr kube::Resource trust_bundles{"certificates.k8s.io", "v1", "clustertrustbundles",
                                       "ClusterTrustBundle", false};
constexpr std::string_view serving_signer_name = "kubernetes.io/kube-apiserver-serving";

/// Each CA once. A file of CAs may have other things too, which the API would refuse.
std::string trust_anchors_of(std::string_view pem) {
  std::string anchors;
  std::set<Bytes> seen;
  for (const pki::PemBlock& block : pki::read_pem(pem)) {
    const auto certificate = pki::summarize_certificate(block.der);
    if (certificate && certificate->is_authority && seen.insert(block.der).second)
      anchors += pki::write_pem(pki::certificate_label, block.der);
  }
  return anchors;
}

}  // namespace

Decision reconcile_serving_bundle(const std::vector<kube::ObjectPtr>& published,
                                  std::string_view root_ca_pem) {
  Decision decision;
  const std::string anchors = trust_anchors_of(root_ca_pem);
  if (anchors.empty()) return decision;
  const std::string name =
      "kubernetes.io:kube-apiserver-serving:" + to_hex(sha256(anchors).substr(0, 12));
  const json::Value spec =
      json::Object{{"signerName", serving_signer_name}, {"trustBundle", anchors}};
  const auto is_wanted = [&name](const kube::ObjectPtr& each) {
    return kube::name_of(*each) == name;
  };
  if (const auto found = std::ranges::find_if(published, is_wanted); found == published.end()) {
    decision.writes.push_back(create(
        trust_bundles, json::Object{{"metadata", json::Object{{"name", name}}}, {"spec", spec}}));
  } else if (json::get_string(**found, "spec", "trustBundle") != anchors) {
    json::Value bundle = **found;
    json::set(bundle, {"spec"}, spec);
    decision.writes.push_back(update(trust_bundles, std::move(bundle)));
  }
  for (const kube::ObjectPtr& each : published) {
    if (!is_wanted(each) && !kube::is_deleting(*each))
      decision.writes.push_back(remove(trust_bundles, *each));
  }
  return decision;
}

TrustBundlePublisher::TrustBundlePublisher(Hub& hub, std::string root_ca_pem)
    : Controller(hub, "ca_cert_publisher_cluster_trust_bundles",
                 "kube-apiserver-serving-clustertrustbundle-publisher"),
      root_ca_pem_(std::move(root_ca_pem)),
      bundles_(hub.informer(trust_bundles, {.field_selector = std::format("spec.signerName={}",
                                                                          serving_signer_name)})
                   .store()) {
  bundles_.add_handler([this](const kube::Change&) { queue().add("bundle"); });
  queue().add("bundle");
}

Decision TrustBundlePublisher::reconcile(const std::string&, WallTime) {
  return reconcile_serving_bundle(bundles_.list(), root_ca_pem_);
}

}  // namespace tripod::controllers
