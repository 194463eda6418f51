#include "firmware/apps/model/dependencies.h"

#include "platform/base/text.h"

namespace tripod::apps {
namespace {

std::set<std::string> words_of_pod(const Snapshot& snapshot, const json::Value& pod) {
  std::set<std::string> words;
  const auto add = [&words](const json::Value& list) {
    for (const json::Value& word : json::items_of(list)) words.emplace(json::as_string(word));
  };
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      if (const json::Value* own = json::find(container, "args")) add(*own);
    }
  }
  for (const EnvironmentSource& source : environment_sources(pod)) {
    const kube::ObjectPtr object =
        snapshot.find(source.resource, kube::namespace_of(pod), source.name);
    const json::Object* data = object ? json::get_object(*object, "data") : nullptr;
    if (data == nullptr) continue;
    for (const auto& [key, list] : *data) {
      if (source.key.empty() || source.key == std::string_view(key)) add(list);
    }
  }
  return words;
}

/// The key of a Service, and the host name of one of its pods or nothing.
using ServiceName = std::pair<std::string, std::string>;

/// What the cluster's DNS may find under that name.
std::vector<ServiceName> service_names_of(std::string_view name, std::string_view name_space) {
  std::vector<std::string_view> labels = split(name, '.');
  const auto svc = std::ranges::find(labels, "svc");
  const bool is_qualified = svc != labels.end() && svc - labels.begin() >= 2;
  if (is_qualified) labels.erase(svc, labels.end());
  const std::string first(labels[0]);
  if (labels.size() == 1) return {{kube::make_key(name_space, first), ""}};
  if (labels.size() == 3) return {{kube::make_key(labels[2], labels[1]), first}};
  if (labels.size() > 3) return {};
  std::vector<ServiceName> names{{kube::make_key(labels[1], first), ""}};
  if (!is_qualified) names.emplace_back(kube::make_key(name_space, labels[1]), first);
  return names;
}

const Pod* pod_named(const Service& service, std::string_view name) {
  const auto found = std::ranges::find(
      service.pods, name, [](const Pod* pod) { return kube::split_key(pod->info->key).second; });
  return name.empty() || found == service.pods.end() ? nullptr : *found;
}

using ServicesByIp = std::multimap<std::string, std::string>;

std::set<ServiceName> named_services(const Snapshot& snapshot, const ServicesByIp& by_ip,
                                     const Workload& workload) {
  const App& app = workload.summary;
  std::set<ServiceName> keys;
  for (const PodSummary& summary : app.pods) {
    const kube::ObjectPtr pod = snapshot.find(kube::resources::pods, app.name_space, summary.name);
    if (!pod || !summary.is_ready) continue;
    for (const std::string& word : words_of_pod(snapshot, *pod)) {
      for (ServiceName& key : service_names_of(word, app.name_space)) keys.insert(std::move(key));
      for (auto [each, end] = by_ip.equal_range(word); each != end; ++each)
        keys.emplace(each->second, "");
    }
  }
  return keys;
}

}  // namespace

Dependencies infer_dependencies(const Snapshot& snapshot, const std::vector<Workload>& workloads,
                                const Services& services) {
  ServicesByIp by_ip;
  for (const auto& [key, service] : services) {
    for (const std::string& ip : service.balancer_ips) by_ip.emplace(ip, key);
    by_ip.emplace(service.cluster_ip, key);
  }
  Dependencies direct;
  for (const Workload& workload : workloads) {
    std::vector<Dependency>& needed = direct[&workload];
    for (const auto& [key, pod] : named_services(snapshot, by_ip, workload)) {
      const auto found = services.find(key);
      if (found != services.end() && found->second.has_selector &&
          !found->second.workloads.contains(&workload))
        needed.push_back({&found->second, pod_named(found->second, pod)});
    }
  }
  Dependencies all = direct;
  for (auto& [workload, needed] : all) {
    for (std::size_t next = 0; next < needed.size(); ++next) {
      for (const Workload* provider : needed[next].service->workloads) {
        for (const Dependency& further : direct.at(provider)) {
          if (!further.service->workloads.contains(workload) &&
              !std::ranges::contains(needed, further))
            needed.push_back(further);
        }
      }
    }
  }
  return all;
}

}  // namespace tripod::apps
