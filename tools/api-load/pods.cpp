#include "tools/api-load/pods.h"

#include <format>

namespace tripod::load {
namespace {

constexpr std::string_view gap = "<fill>";

constexpr std::string_view plain_rest =
    R"("annotations":{"fill":"<fill>"}},"spec":{"schedulerName":"nobody","containers":[)"
    R"({"name":"main","image":"registry.example/load:1",)"
    R"("resources":{"requests":{"cpu":"10m","memory":"16Mi"}}}]}})";

constexpr std::string_view chart_rest =
    R"("annotations":{"prometheus.io/scrape":"true","prometheus.io/port":"9102","checksum/config":)"
    R"("5f2b8c1e9a7d4036b1c8e2f7a9d0345c6b7e8f1a2d3c4b5a69788796a5b4c3d2"}},)"
    R"("spec":{"schedulerName":"nobody","terminationGracePeriodSeconds":45,)"
    R"("securityContext":{"runAsNonRoot":true,"runAsUser":1001,"fsGroup":1001,)"
    R"("seccompProfile":{"type":"RuntimeDefault"}},"nodeSelector":{"kubernetes.io/os":"linux"},)"
    R"("affinity":{"podAntiAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[)"
    R"({"weight":100,"podAffinityTerm":{"labelSelector":{"matchLabels":{"app":"load"}},)"
    R"("topologyKey":"kubernetes.io/hostname"}}]}},)"
    R"("volumes":[{"name":"config","configMap":{"name":"shop-config"}},)"
    R"({"name":"certificates","secret":{"secretName":"shop-tls"}},)"
    R"({"name":"scratch","emptyDir":{"sizeLimit":"64Mi"}}],)"
    R"("containers":[{"name":"main","image":"registry.example/shop/server:2.14.1",)"
    R"("args":["serve","--listen=:8080","--config=/etc/shop/server.yaml","--log-format=json"],)"
    R"("ports":[{"name":"http","containerPort":8080},{"name":"admin","containerPort":8081}],)"
    R"("env":[<fill>{"name":"POD_NAME","valueFrom":{"fieldRef":{"fieldPath":"metadata.name"}}},)"
    R"({"name":"PASSWORD","valueFrom":{"secretKeyRef":{"name":"shop-db","key":"password"}}}],)"
    R"("resources":{"requests":{"cpu":"10m","memory":"16Mi"},"limits":{"memory":"256Mi"}},)"
    R"("livenessProbe":{"httpGet":{"path":"/healthz","port":"admin"},"initialDelaySeconds":10},)"
    R"("readinessProbe":{"httpGet":{"path":"/readyz","port":"admin"},"periodSeconds":5},)"
    R"("securityContext":{"allowPrivilegeEscalation":false,"readOnlyRootFilesystem":true,)"
    R"("capabilities":{"drop":["ALL"]}},)"
    R"("volumeMounts":[{"name":"config","mountPath":"/etc/shop"},)"
    R"({"name":"certificates","mountPath":"/etc/tls","readOnly":true},)"
    R"({"name":"scratch","mountPath":"/tmp"}]},)"
    R"({"name":"metrics","image":"registry.example/exporter:0.26.0",)"
    R"("args":["--source=http://localhost:8081/stats"],)"
    R"("ports":[{"name":"metrics","containerPort":9102}],)"
    R"("resources":{"requests":{"cpu":"5m","memory":"8Mi"},"limits":{"memory":"32Mi"}}}]}})";

/// No two are alike, but each pod has the same.
Bytes variables(std::size_t bytes) {
  Bytes text;
  for (int i = 0; text.size() < bytes; ++i) {
    const std::uint64_t hash = fnv1a(text);
    text += std::format(R"({{"name":"SHOP_{}_{:X}","value":"{:x}{:x}"}},)", i, hash >> 32U, hash,
                        hash * hash);
  }
  return text;
}

}  // namespace

Bytes pod(Shape shape, int number, std::size_t bytes) {
  Bytes text = std::format(R"({{"apiVersion":"v1","kind":"Pod","metadata":{{"name":"pod-{}",)"
                           R"("labels":{{"app":"load","tenth":"{}"}},{})",
                           number, number % 10, shape == Shape::plain ? plain_rest : chart_rest);
  const std::size_t missing = bytes - std::min(bytes, text.size() - gap.size());
  return text.replace(text.find(gap), gap.size(),
                      shape == Shape::plain ? Bytes(missing, 'x') : variables(missing));
}

}  // namespace tripod::load
