#include "firmware/apiserver/doors/target.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/webhooks/places.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/http/message.h"

namespace tripod::apiserver {

namespace {

constexpr std::uint16_t kubelet_port = 10250;

void add(std::string& query, std::string_view name, std::string_view value) {
  if (!query.empty()) query += '&';
  query += name;
  query += '=';
  query += http::percent_encode(value);
}

/// All names, in the order in which upstream lists them.
std::vector<std::string_view> containers_of(const json::Value& pod) {
  std::vector<std::string_view> names;
  for (std::string_view list : {"initContainers", "containers", "ephemeralContainers"}) {
    const json::Array* containers = json::get_array(pod, "spec", list);
    for (std::size_t i = 0; containers && i < containers->size(); ++i) {
      names.push_back(json::get_string((*containers)[i], "name"));
    }
  }
  return names;
}

kube::Outcome<std::uint16_t> port_of(const PlaceName& place, std::string_view text) {
  if (auto port = to_number<std::uint16_t>(text)) return *port;
  return std::unexpected(kube::errors::bad_request(
      std::format("invalid port {} of {}", kube::go_quote(text), kube::go_quote(place.name))));
}

kube::StatusError not_allowed() {
  return kube::errors::bad_request("address not allowed");
}

}  // namespace

std::string Target::url() const {
  return std::format("{}://{}{}{}{}", security == Security::none ? "http" : "https",
                     os::Address{host, port}.to_string(), path, query.empty() ? "" : "?", query);
}

kube::Outcome<Target> kubelet_of(const json::Value& node) {
  const json::Array* addresses = json::get_array(node, "status", "addresses");
  Target target{.security = Target::Security::kubelet};
  for (std::string_view type : {"InternalIP", "ExternalIP", "Hostname"}) {
    for (std::size_t i = 0; addresses && target.host.empty() && i < addresses->size(); ++i) {
      const json::Value& address = (*addresses)[i];
      if (json::get_string(address, "type") == type)
        target.host = json::get_string(address, "address");
    }
  }
  if (target.host.empty()) {
    return std::unexpected(
        kube::errors::generic(500, "",
                              "no preferred addresses found; known addresses: " +
                                  (addresses ? json::serialize(*addresses) : std::string("[]"))));
  }
  const auto port =
      json::get_int(node, "status", "daemonEndpoints", "kubeletEndpoint", "Port").value_or(0);
  target.port = port > 0 && port <= 65535 ? static_cast<std::uint16_t>(port) : kubelet_port;
  return target;
}

kube::Outcome<std::string> container_of(const json::Value& pod, std::string_view wanted) {
  const std::string_view name = kube::name_of(pod);
  const std::vector<std::string_view> names = containers_of(pod);
  if (!wanted.empty()) {
    if (std::ranges::find(names, wanted) != names.end()) return std::string(wanted);
    return std::unexpected(kube::errors::bad_request(
        std::format("container {} is not valid for pod {}", wanted, name)));
  }
  const json::Array* containers = json::get_array(pod, "spec", "containers");
  if (containers && containers->size() == 1)
    return std::string(json::get_string(containers->front(), "name"));
  std::string text = std::format("a container name must be specified for pod {}", name);
  if (containers && !containers->empty()) {
    text += ", choose one of: [";
    for (std::string_view each : names) text += std::format("{} ", each);
    text.back() = ']';
  }
  return std::unexpected(kube::errors::bad_request(text));
}

namespace {

/// Passes a number on that is at least `least`.
kube::Outcome<> add_number(std::string& query, const Query& asked, std::string_view name,
                           std::int64_t least, kube::FieldErrors& errors) {
  const std::string_view text = asked.get(name);
  if (text.empty()) return {};
  const auto value = to_number<std::int64_t>(text);
  if (!value) {
    return std::unexpected(kube::errors::bad_request(
        std::format("strconv.ParseInt: parsing {}: invalid syntax", kube::go_quote(text))));
  }
  if (*value < least) {
    errors.push_back(kube::invalid(
        name, *value,
        least == 0 ? "must be greater than or equal to 0" : "must be greater than 0"));
  }
  add(query, name, text);
  return {};
}

}  // namespace

kube::Outcome<std::string> log_query(const Query& asked, std::string_view pod) {
  std::string query;
  kube::FieldErrors errors;
  for (std::string_view name : {"follow", "previous", "timestamps"}) {
    if (asked.flag(name)) add(query, name, "true");
  }
  TRY(add_number(query, asked, "tailLines", 0, errors));
  TRY(add_number(query, asked, "limitBytes", 1, errors));
  if (!asked.get("sinceSeconds").empty() && !asked.get("sinceTime").empty()) {
    errors.push_back(
        kube::forbidden("", "at most one of `sinceTime` or `sinceSeconds` may be specified"));
  }
  TRY(add_number(query, asked, "sinceSeconds", 1, errors));
  for (std::string_view name : {"sinceTime", "stream"}) {
    if (!asked.get(name).empty()) add(query, name, asked.get(name));
  }
  if (!errors.empty())
    return std::unexpected(kube::errors::invalid({"", "PodLogOptions"}, pod, errors));
  return query;
}

std::string stream_query(const Query& asked) {
  constexpr std::pair<std::string_view, std::string_view> flags[] = {
      {"stdin", "input"}, {"stdout", "output"}, {"stderr", "error"}, {"tty", "tty"}};
  std::string query;
  for (const auto& [ours, kubelets] : flags) {
    if (asked.flag(ours)) add(query, kubelets, "1");
  }
  for (std::string_view word : asked.all("command")) add(query, "command", word);
  std::string ports;
  for (std::string_view port : asked.all("ports")) {
    if (!ports.empty()) ports += ',';
    ports += port;
  }
  if (!ports.empty()) add(query, "port", ports);
  return query;
}

kube::Outcome<PlaceName> parse_place(std::string_view text, std::string_view what) {
  std::vector<std::string> parts(1);
  for (const char c : text) {
    if (c == ':') {
      parts.emplace_back();
    } else {
      parts.back() += c;
    }
  }
  PlaceName place;
  if (parts.size() == 3) place.scheme = parts[0];
  if (parts.size() > 1) place.port = parts.back();
  if (parts.size() <= 3) place.name = parts[parts.size() == 3 ? 1 : 0];
  const bool known = place.scheme.empty() || place.scheme == "http" || place.scheme == "https";
  if (!place.name.empty() && known) return place;
  return std::unexpected(
      kube::errors::bad_request(std::format("invalid {} request {}", what, kube::go_quote(text))));
}

kube::Outcome<Target> pod_target(const PlaceName& place, const json::Value& pod) {
  Target target;
  if (place.scheme == "https") target.security = Target::Security::tls;
  target.port = place.scheme == "https" ? 443 : 80;
  const json::Array* containers = json::get_array(pod, "spec", "containers");
  for (std::size_t i = 0; place.port.empty() && containers && i < containers->size(); ++i) {
    const json::Array* ports = json::get_array((*containers)[i], "ports");
    if (!ports || ports->empty()) continue;
    target.port = static_cast<std::uint16_t>(
        json::get_int(ports->front(), "containerPort").value_or(target.port));
    break;
  }
  if (!place.port.empty()) target.port = TRY(port_of(place, place.port));
  target.host = pod_ip_of(pod);
  if (!may_be_reached(target.host)) return std::unexpected(not_allowed());
  return target;
}

kube::Outcome<Target> node_target(const PlaceName& place, const json::Value& node) {
  Target target = TRY(kubelet_of(node));
  if (place.port.empty() || place.port == std::to_string(target.port)) return target;
  target.port = TRY(port_of(place, place.port));
  target.security = place.scheme == "https" ? Target::Security::tls : Target::Security::none;
  if (!may_be_reached(target.host)) return std::unexpected(not_allowed());
  return target;
}

bool is_number(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

kube::Outcome<std::string> name_of_port(const PlaceName& place, const json::Value& service) {
  const json::Array* ports = json::get_array(service, "spec", "ports");
  for (std::size_t i = 0; ports && i < ports->size(); ++i) {
    const json::Value& port = (*ports)[i];
    if (std::to_string(json::get_int(port, "port").value_or(0)) == place.port)
      return std::string(json::get_string(port, "name"));
  }
  return std::unexpected(kube::errors::service_unavailable(std::format(
      "no service port {} found for service {}", place.port, kube::go_quote(place.name))));
}

std::vector<PodAddress> pods_behind(const json::Value& endpoints, std::string_view port_name) {
  std::vector<PodAddress> pods;
  const json::Array* subsets = json::get_array(endpoints, "subsets");
  for (std::size_t s = 0; subsets && s < subsets->size(); ++s) {
    const json::Array* ports = json::get_array((*subsets)[s], "ports");
    const json::Array* addresses = json::get_array((*subsets)[s], "addresses");
    for (std::size_t p = 0; ports && addresses && p < ports->size(); ++p) {
      if (json::get_string((*ports)[p], "name") != port_name) continue;
      const auto port = static_cast<std::uint16_t>(json::get_int((*ports)[p], "port").value_or(0));
      for (const json::Value& address : *addresses) {
        if (json::get_string(address, "targetRef", "kind") != "Pod") continue;
        pods.push_back({std::string(json::get_string(address, "targetRef", "name")),
                        std::string(json::get_string(address, "ip")), port});
      }
    }
  }
  return pods;
}

std::string_view pod_ip_of(const json::Value& pod) {
  const json::Array* ips = json::get_array(pod, "status", "podIPs");
  return ips && !ips->empty() ? json::get_string(ips->front(), "ip") : std::string_view();
}

}  // namespace tripod::apiserver
