#include "firmware/apiserver/discovery/neighbours.h"

#include <algorithm>
#include <format>

namespace tripod::apiserver {

namespace {

struct Known {
  kube::GroupVersion group_version;
  Priority priority;
};

/// As kube-apiserver registers them.
constexpr Known known[] = {
    {{"apiregistration.k8s.io", "v1"}, {20000, 1}},  // always listed first, and no APIService
    {{"", "v1"}, {18000, 1}},
    {{"apps", "v1"}, {17800, 15}},
    {{"events.k8s.io", "v1"}, {17750, 15}},
    {{"authentication.k8s.io", "v1"}, {17700, 15}},
    {{"authorization.k8s.io", "v1"}, {17600, 15}},
    {{"autoscaling", "v2"}, {17500, 30}},
    {{"autoscaling", "v1"}, {17500, 15}},
    {{"batch", "v1"}, {17400, 15}},
    {{"certificates.k8s.io", "v1"}, {17300, 15}},
    {{"networking.k8s.io", "v1"}, {17200, 15}},
    {{"policy", "v1"}, {17100, 15}},
    {{"rbac.authorization.k8s.io", "v1"}, {17000, 15}},
    {{"storage.k8s.io", "v1"}, {16800, 15}},
    {{"apiextensions.k8s.io", "v1"}, {16700, 15}},
    {{"admissionregistration.k8s.io", "v1"}, {16700, 15}},
    {{"scheduling.k8s.io", "v1"}, {16600, 15}},
    {{"coordination.k8s.io", "v1"}, {16500, 15}},
    {{"node.k8s.io", "v1"}, {16300, 15}},
    {{"discovery.k8s.io", "v1"}, {16200, 15}},
    {{"resource.k8s.io", "v1"}, {16200, 21}},
    {{"flowcontrol.apiserver.k8s.io", "v1"}, {16100, 21}},
    {{"storagemigration.k8s.io", "v1"}, {15800, 15}},
    {{"storagemigration.k8s.io", "v1beta1"}, {15800, 9}},
    {{"metrics.k8s.io", "v1beta1"}, {100, 100}},  // as a metrics server registers it
};

std::int64_t rank_of(std::string_view group, const Neighbours& neighbours) {
  const auto theirs = std::ranges::find(neighbours, group, &Neighbour::group);
  if (theirs != neighbours.end()) return theirs->priority.group;
  const auto ours =
      std::ranges::find(known, group, [](const Known& one) { return one.group_version.group; });
  return ours == std::end(known) ? Priority().group : ours->priority.group;
}

/// The entry that has the group's name at `path`; a new one, which `make` makes, stands before the
/// groups of lower priority.
template <typename Make>
json::Value& entry_of(json::Array& entries, json::Path path, const Neighbour& one,
                      const Neighbours& neighbours, const Make& make) {
  const auto name = [path](const json::Value& entry) {
    const json::Value* found = json::find(entry, path);
    return found ? json::as_string(*found) : std::string_view();
  };
  auto at = std::ranges::find(entries, std::string_view(one.group), name);
  if (at != entries.end()) return *at;
  at = std::ranges::find_if(entries, [&](const json::Value& entry) {
    return rank_of(name(entry), neighbours) < one.priority.group;
  });
  return *entries.insert(at, make());
}

json::Value response_kind(const Neighbour& one, const json::Value& entry) {
  const std::string_view group = json::get_string(entry, "group");
  const std::string_view version = json::get_string(entry, "version");
  return json::Object{{"group", group.empty() ? std::string_view(one.group) : group},
                      {"version", version.empty() ? std::string_view(one.version) : version},
                      {"kind", json::get_string(entry, "kind")}};
}

void copy(json::Object& to, const json::Value& from, std::string_view key) {
  if (const json::Value* value = json::find(from, key)) to[key] = *value;
}

json::Value aggregated_resource(const Neighbour& one, const json::Value& entry) {
  json::Object resource;
  resource["resource"] = json::get_string(entry, "name");
  resource["responseKind"] = response_kind(one, entry);
  resource["scope"] = json::get_bool(entry, "namespaced") ? "Namespaced" : "Cluster";
  resource["singularResource"] = json::get_string(entry, "singularName");
  for (std::string_view key : {"verbs", "shortNames", "categories"}) copy(resource, entry, key);
  return resource;
}

/// An APIVersionDiscovery, made from the older form, which every server has.
json::Value aggregated_version(const Neighbour& one) {
  json::Array resources;
  const json::Array* entries = json::get_array(one.resources, "resources");
  for (std::size_t i = 0; entries && i < entries->size(); ++i) {
    const json::Value& entry = (*entries)[i];
    const std::string_view name = json::get_string(entry, "name");
    const std::size_t slash = name.find('/');
    if (slash == std::string_view::npos) {
      resources.push_back(aggregated_resource(one, entry));
      continue;
    }
    for (json::Value& resource : resources) {
      if (json::get_string(resource, "resource") != name.substr(0, slash)) continue;
      json::Object subresource{{"subresource", name.substr(slash + 1)},
                               {"responseKind", response_kind(one, entry)}};
      copy(subresource, entry, "verbs");
      json::ensure_array(resource, {"subresources"}).push_back(std::move(subresource));
    }
  }
  return json::Object{{"version", one.version},
                      {"resources", std::move(resources)},
                      {"freshness", one.fresh ? "Current" : "Stale"}};
}

}  // namespace

Priority priority_of(const kube::GroupVersion& group_version) {
  const auto found = std::ranges::find(known, group_version, &Known::group_version);
  return found == std::end(known) ? Priority() : found->priority;
}

void add_groups(json::Array& groups, const Neighbours& neighbours) {
  for (const Neighbour& one : neighbours) {
    const json::Value version = json::Object{
        {"groupVersion", std::format("{}/{}", one.group, one.version)}, {"version", one.version}};
    json::Value& group = entry_of(groups, {"name"}, one, neighbours, [&] {
      return json::Object{
          {"name", one.group}, {"preferredVersion", version}, {"versions", json::Array()}};
    });
    json::ensure_array(group, {"versions"}).push_back(version);
  }
}

void add_aggregated_groups(json::Array& items, const Neighbours& neighbours) {
  for (const Neighbour& one : neighbours) {
    json::Value& item = entry_of(items, {"metadata", "name"}, one, neighbours, [&] {
      return json::Object{{"metadata", json::Object{{"name", one.group}}},
                          {"versions", json::Array()}};
    });
    json::ensure_array(item, {"versions"}).push_back(aggregated_version(one));
  }
}

void add_documents(json::Object& paths, const Neighbours& neighbours) {
  for (const Neighbour& one : neighbours) {
    if (!one.fresh || one.openapi_url.empty()) continue;
    paths[std::format("apis/{}/{}", one.group, one.version)] =
        json::Object{{"serverRelativeURL", one.openapi_url}};
  }
}

}  // namespace tripod::apiserver
