// Containers: names, images, ports, environment.

#include <format>
#include <set>

#include "firmware/kube/validation/pods/pods.h"

namespace tripod::kube::validation {

namespace {

void check_ports(const Scope& container) {
  std::set<std::string_view> names;
  container.each("ports", [&](const Scope& port, std::size_t) {
    if (const std::string_view name = port.text("name"); !name.empty()) {
      port.check("name", check_port_name(name));
      if (!names.insert(name).second) port.add(duplicate(port.path.child("name"), name));
    }
    const std::int64_t number = json::get_int(port.value, "containerPort").value_or(0);
    if (number == 0) {
      port.add(required(port.path.child("containerPort")));
    } else {
      port.in_range("containerPort", 1, 65535);
    }
    if (json::get_int(port.value, "hostPort").value_or(0) != 0) port.in_range("hostPort", 1, 65535);
    if (port.require("protocol")) port.one_of("protocol", {"SCTP", "TCP", "UDP"});
  });
}

/// The keys among `sources` that are set; exactly one should be.
std::size_t count_set(const Scope& scope, std::initializer_list<std::string_view> sources) {
  return static_cast<std::size_t>(
      std::ranges::count_if(sources, [&](std::string_view source) { return scope.has(source); }));
}

void check_source_name(const Scope& reference) {
  if (reference.require("name"))
    reference.check("name", check_dns1123_subdomain(reference.text("name")));
}

void check_key_reference(const Scope& source, std::string_view key) {
  source.with(key, [](const Scope& reference) {
    check_source_name(reference);
    if (reference.require("key")) reference.check("key", check_config_key(reference.text("key")));
  });
}

void check_value_from(const Scope& variable) {
  const json::Value* from = variable.find("valueFrom");
  if (!from || !from->is_object()) return;
  const Scope source = variable.at("valueFrom", *from);
  const std::size_t count = count_set(
      source, {"fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef"});
  if (count == 0) {
    source.add(invalid(
        source.path, "",
        "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or "
        "`fileKeyRef`"));
  }
  if (!variable.text("value").empty() && count > 0) {
    source.add(invalid(source.path, "", "may not be specified when `value` is not empty"));
  } else if (count > 1) {
    source.add(invalid(source.path, "", "may not have more than one field specified at a time"));
  }
  source.with("fieldRef", [](const Scope& one) { check_field_reference(one, Downward::variable); });
  source.with("resourceFieldRef",
              [](const Scope& one) { check_resource_reference(one, Downward::variable); });
  check_key_reference(source, "configMapKeyRef");
  check_key_reference(source, "secretKeyRef");
}

void check_environment(const Scope& container) {
  container.each("env", [](const Scope& variable, std::size_t) {
    if (variable.require("name")) variable.check("name", check_env_name(variable.text("name")));
    check_value_from(variable);
  });
  container.each("envFrom", [](const Scope& source, std::size_t) {
    const std::size_t count = count_set(source, {"configMapRef", "secretRef"});
    if (count == 0)
      source.add(invalid(source.path, "", "must specify one of: `configMapRef` or `secretRef`"));
    if (count > 1)
      source.add(invalid(source.path, "", "may not have more than one field specified at a time"));
    if (!source.text("prefix").empty())
      source.check("prefix", check_env_name(source.text("prefix")));
    for (std::string_view key : {"configMapRef", "secretRef"}) source.with(key, check_source_name);
  });
}

/// KEP-5307 and KEP-5532.
void check_restarts(const Scope& container) {
  if (container.has("restartPolicyRules"))
    container.require("restartPolicy", "must specify restartPolicy when restart rules are used");
  container.one_of("restartPolicy", {"Always", "Never", "OnFailure"});
  const auto at_most = [](const Scope& scope, std::string_view key, std::size_t most) {
    const json::Array* list = json::get_array(scope.value, key);
    if (list && list->size() > most) scope.add(too_many(scope.path.child(key), list->size(), most));
  };
  at_most(container, "restartPolicyRules", 20);
  container.each("restartPolicyRules", [&](const Scope& rule, std::size_t) {
    if (rule.require("action")) rule.one_of("action", {"Restart", "RestartAllContainers"});
    rule.require("exitCodes", "must be specified");
    rule.with("exitCodes", [&](const Scope& codes) {
      if (codes.require("operator")) codes.one_of("operator", {"In", "NotIn"});
      at_most(codes, "values", 255);
    });
  });
}

/// What containers of all three lists hold to.
void check_container(const Scope& container, std::set<std::string_view>& names,
                     const json::Value& spec, const Volumes& volumes, const Named& claims) {
  const std::string_view name = container.text("name");
  if (container.require("name")) container.check("name", check_dns1123_label(name));
  if (!name.empty() && !names.insert(name).second)
    container.add(duplicate(container.path.child("name"), name));
  const std::string_view image = container.text("image");
  if (container.require("image") && (image.front() == ' ' || image.back() == ' ')) {
    container.add(invalid(container.path.child("image"), image,
                          "must not have leading or trailing whitespace"));
  }
  check_ports(container);
  check_environment(container);
  check_mounts(container, volumes);
  if (container.require("terminationMessagePolicy", "must be 'File' or 'FallbackToLogsOnError'")) {
    container.one_of("terminationMessagePolicy", {"FallbackToLogsOnError", "File"});
  }
  if (container.require("imagePullPolicy"))
    container.one_of("imagePullPolicy", {"Always", "IfNotPresent", "Never"});
  check_demands(container, spec, claims);
  check_restarts(container);
  check_security(container, spec);
}

/// No port of the host twice among containers that run at the same time.
void check_taken_ports(const Scope& container, std::set<std::string>& taken) {
  container.each("ports", [&](const Scope& port, std::size_t) {
    const auto host = json::get_int(port.value, "hostPort").value_or(0);
    if (host == 0) return;
    const std::string name =
        std::format("{}/{}/{}", port.text("protocol"), port.text("hostIP"), host);
    if (!taken.insert(name).second) port.add(duplicate(port.path.child("hostPort"), name));
  });
}

/// On the host's network, a container's port is the host's port.
void check_host_ports(const Scope& spec, std::string_view list) {
  spec.each(list, [](const Scope& container, std::size_t) {
    container.each("ports", [](const Scope& port, std::size_t) {
      const auto host = json::get_int(port.value, "hostPort").value_or(0);
      const auto own = json::get_int(port.value, "containerPort").value_or(0);
      if (host != 0 && host != own) {  // templates may leave it to the pod's defaults
        port.add(invalid(port.path.child("containerPort"), own,
                         "must match `hostPort` when `hostNetwork` is true"));
      }
    });
  });
}

}  // namespace

Named by_name(const json::Array* list) {
  Named named;
  for (std::size_t i = 0; list && i < list->size(); ++i)
    named.emplace(json::get_string((*list)[i], "name"), &(*list)[i]);
  return named;
}

void check_containers(const Scope& spec, const Volumes& volumes) {
  std::set<std::string_view> names;
  std::set<std::string> taken;
  const Named claims = by_name(json::get_array(spec.value, "resourceClaims"));
  const json::Array* containers = json::get_array(spec.value, "containers");
  if (!containers || containers->empty()) spec.add(required(spec.path.child("containers")));
  spec.each("containers", [&](const Scope& container, std::size_t) {
    check_container(container, names, spec.value, volumes, claims);
    check_probes(container, spec.value, false);
    check_taken_ports(container, taken);
  });
  spec.each("initContainers", [&](const Scope& container, std::size_t) {
    check_container(container, names, spec.value, volumes, claims);
    check_probes(container, spec.value, true);
    taken.clear();
    check_taken_ports(container, taken);
  });
  spec.each("ephemeralContainers", [&](const Scope& container, std::size_t) {
    check_container(container, names, spec.value, volumes, claims);
  });
  if (json::get_bool(spec.value, "hostNetwork")) {
    check_host_ports(spec, "containers");
    check_host_ports(spec, "initContainers");
  }
}

}  // namespace tripod::kube::validation
