#include "tests/unit/firmware/apps/scene.h"

#include "firmware/kube/volumes/local_volume_jobs.h"
#include "platform/base/check.h"
#include "platform/yaml/yaml.h"
#include "tests/unit/firmware/health/examples.h"

namespace tripod::apps {
namespace {

json::Value mapping(const std::string& fields) {
  const auto document = yaml::parse("{" + fields + "}");
  if (!document) fatal(fields);
  return document->value;
}

}  // namespace

std::string memory(int mib) {
  return "containers: [{name: c, image: 'app:1', resources: {requests: {memory: " +
         std::to_string(mib) + "Mi}}}],";
}

Scene::Scene() {
  snapshot.facts = health::healthy_cluster();
  snapshot.facts.boards.pop_back();
  snapshot.now = health::example_time;
  for (const std::string name : {"board-1", "board-2", "board-3"}) {
    snapshot.facts.boards[0].status.etcd->members.push_back({.name = name, .connected = true});
    set("Node", name, "metadata: {labels: {zone: a, host: " + name + R"(},
        annotations: {tripod.dev/fencing: active, tripod.dev/image-peer: x}},
        status: {allocatable: {memory: 1Gi, pods: '110'},
        conditions: [{type: Ready, status: 'True'}],
        images: [{names: ['docker.io/library/app:1']}]})");
  }
  set("Namespace", "shop", "");
  set("ServiceAccount", "default", "");
  set("PriorityClass", "high", "value: 100");
}

void Scene::set(std::string_view kind, const std::string& name, const std::string& fields) {
  const kube::Resource& resource =
      *std::ranges::find(listed_resources(), kind, &kube::Resource::kind);
  const std::string_view name_space = resource.namespaced ? "shop" : "";
  const kube::ObjectPtr old = snapshot.find(resource, name_space, name);
  json::Value object =
      old ? *old : kube::make_object({resource.group, resource.version, kind}, name_space, name);
  json::set(object, {"metadata", "uid"}, json::Value(name));
  json::merge_over(object, mapping(fields));
  snapshot.add(resource, std::move(object));
}

void Scene::run(std::string_view kind, const std::string& name, const std::vector<int>& boards,
                const std::string& spec) {
  const std::string pod =
      "metadata: {labels: {app: " + name + "}}, spec: {" + memory(0) + spec + "}";
  if (kind != "Pod" && std::ranges::contains(listed_resources(), kind, &kube::Resource::kind))
    set(kind, name, std::format("spec: {{replicas: {}, template: {{{}}}}}", boards.size(), pod));
  for (std::size_t i = 0; i < boards.size(); ++i) {
    const std::string pod_name = kind == "Pod" ? name : std::format("{}-{}", name, i);
    set("Pod", pod_name,
        "spec: {tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: "
        "NoExecute, tolerationSeconds: 300}]}");
    set("Pod", pod_name, pod);
    if (kind != "Pod")
      set("Pod", pod_name,
          std::format("metadata: {{ownerReferences: [{{kind: {0}, name: {1}, uid: {1}, controller: "
                      "true}}]}}",
                      kind, name));
    if (boards[i] == 0) continue;
    set("Pod", pod_name,
        "spec: {nodeName: board-" + std::to_string(boards[i]) +
            "}, status: {phase: Running, conditions: [{type: Ready, status: 'True'}]}");
  }
}

void Scene::fill(int board, int mib) {
  run("Pod", std::format("fill-{}", board), {board}, memory(mib) + "priority: 1000");
}

std::string Scene::claim(const std::string& volume_spec) {
  set("PersistentVolume", "pvc-2", "spec: {" + volume_spec + "}");
  set("PersistentVolumeClaim", "data",
      "metadata: {annotations: {pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: "
      "pvc-2}");
  return "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],";
}

std::string Scene::local_claim() {
  set("PersistentVolume", "pvc-2",
      std::format("metadata: {{annotations: {{pv.kubernetes.io/provisioned-by: {}}}}}",
                  kube::local_volume_jobs::provisioner));
  return claim(
      "local: {path: /data}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: "
      "[{key: host, operator: In, values: [board-1]}]}]}}");
}

std::string Scene::replicated_claim(bool is_healthy) {
  health::set_volume(snapshot.facts, is_healthy ? "Healthy" : "Degraded");
  json::Value& volume = snapshot.facts.boards[0].status.etcd->volumes.at(0);
  json::merge_over(volume, mapping("name: pvc-2, sizeBytes: 1000"));
  json::set(volume.at("copies").at(1), {"current"}, is_healthy);
  set("PersistentVolume", "pvc-2",
      "metadata: {annotations: {tripod.dev/primary: board-1, tripod.dev/replica: board-2}}");
  return claim("csi: {driver: replicated.tripod.dev, volumeHandle: pvc-2}");
}

void Scene::expose(const std::string& name) {
  set("Service", name,
      "spec: {type: LoadBalancer, ports: [{port: 80}], selector: {app: " + name +
          "}}, status: {loadBalancer: {ingress: [{ip: 10.0.0.200}]}}");
}

void Scene::add_ingress(const std::vector<int>& controller_boards) {
  run("DaemonSet", "proxy", controller_boards);
  expose("proxy");
  set("Service", "web", "spec: {selector: {app: web}, ports: [{port: 80}]}");
  set("Ingress", "web",
      "spec: {rules: [{host: web.local, http: {paths: [{path: /, backend: {service: {name: "
      "web, port: {number: 80}}}}]}}]}, status: {loadBalancer: {ingress: [{ip: 10.0.0.200}]}}");
}

void Scene::add_webhook(const std::vector<int>& boards, const std::string& fields) {
  run("ReplicaSet", "hook", boards);
  set("Service", "hook", "spec: {selector: {app: hook}}");
  set("ValidatingWebhookConfiguration", "hook",
      "webhooks: [{name: hook, failurePolicy: Fail, clientConfig: {service: {namespace: shop, "
      "name: hook}}, rules: [{operations: [CREATE], apiGroups: [''], apiVersions: [v1], resources: "
      "[pods]}], " +
          fields + "}]");
}

App Scene::app() const {
  const std::vector<App> all = assess(snapshot);
  const auto found = std::ranges::find(all, "web", &App::name);
  CHECK(found != all.end());
  return *found;
}

std::string Scene::outcome() const {
  const App found = app();
  const std::string verdict(
      names_of(Verdict())[std::to_underlying(found.verdict_without("board-1"))]);
  const auto failure = std::ranges::find(found.failures, "board-1", &Failure::board);
  return failure == found.failures.end() ? verdict : verdict + " " + failure->cause;
}

}  // namespace tripod::apps
