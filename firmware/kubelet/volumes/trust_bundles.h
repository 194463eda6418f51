#pragma once
// Reads the ClusterTrustBundles that a projected volume names. Loop thread only.

#include "firmware/kube/client/client.h"

namespace tripod::kubelet {

/// Which bundles a source `clusterTrustBundle` wants, as a text that equal sources share.
std::string trust_bundle_query(const json::Value& source);

/// The certificates of those bundles as PEM, each once. Nullopt: no bundle matches.
Task<Result<std::optional<std::string>>> read_trust_anchors(kube::Client* api, std::string query);

}  // namespace tripod::kubelet
