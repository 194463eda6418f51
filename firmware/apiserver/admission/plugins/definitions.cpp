// ConversionCABundle: an update cannot break the conversions of a kind that is being served.

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/webhooks/ca_bundle.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::admission {

kube::Outcome<> check_conversion_ca_bundle(Write& write) {
  if (!write.old || !write.is_of({"apiextensions.k8s.io", "customresourcedefinitions"}) ||
      kube::condition_status(*write.old, "Established") != "True" ||
      !webhooks::has_invalid_ca_bundle(write.object) || webhooks::has_invalid_ca_bundle(*write.old))
    return {};
  const kube::FieldErrors errors{kube::invalid(
      "spec.conversion.webhookClientConfig.caBundle",
      json::get_string(write.object, "spec", "conversion", "webhook", "clientConfig", "caBundle"),
      "unable to load root certificates: unable to parse bytes as PEM block")};
  return std::unexpected(
      kube::errors::invalid(write.row.kind.group_kind(), kube::name_of(write.object), errors));
}

}  // namespace tripod::apiserver::admission
