// What containers are told of their own pod, in variables and in files.

#include <format>

#include "firmware/kube/validation/pods/pods.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

struct Told {
  std::string_view path;
  bool in_variables;
  bool in_files;
};
constexpr Told told[] = {{"metadata.annotations", false, true},
                         {"metadata.labels", false, true},
                         {"metadata.name", true, true},
                         {"metadata.namespace", true, true},
                         {"metadata.uid", true, true},
                         {"spec.nodeName", true, false},
                         {"spec.restartPolicy", false, false},
                         {"spec.schedulerName", false, false},
                         {"spec.serviceAccountName", true, false},
                         {"status.hostIP", true, false},
                         {"status.hostIPs", true, false},
                         {"status.phase", false, false},
                         {"status.podIP", true, false},
                         {"status.podIPs", true, false}};

/// metadata.labels['KEY']
void check_subscript(const Scope& reference, std::string_view path, std::size_t bracket) {
  const std::string_view map = path.substr(0, bracket);
  const std::string_view key = path.substr(bracket + 2, path.size() - bracket - 4);
  if (map != "metadata.labels" && map != "metadata.annotations") {
    return reference.check(
        "fieldPath",
        {std::format("error converting fieldPath: field label does not support subscript: {}",
                     path)});
  }
  for (const std::string& complaint :
       check_qualified_name(map == "metadata.labels" ? std::string(key) : lower(key)))
    reference.add(invalid(reference.path, key, complaint));
}

void check_divisor(const Scope& reference, std::string_view resource) {
  constexpr std::string_view of_bytes = "1, 1k, 1M, 1G, 1T, 1P, 1E, 1Ki, 1Mi, 1Gi, 1Ti, 1Pi, 1Ei";
  const std::string_view divisor = reference.text("divisor");
  if (divisor.empty() || divisor == "0" || divisor == "1") return;
  const bool is_cpu = resource == "cpu";
  if (is_cpu ? divisor == "1m"
             : std::format("{},", of_bytes).contains(std::format(" {},", divisor)))
    return;
  const std::string_view what = resource == "ephemeral-storage"      ? "local ephemeral storage"
                                : resource.starts_with("hugepages-") ? "hugepages"
                                                                     : resource;
  reference.add(invalid(reference.path.child("divisor"), reference.text("resource"),
                        std::format("only divisor's values {} are supported with the {} resource",
                                    is_cpu ? "1m and 1" : of_bytes, what)));
}

}  // namespace

void check_field_reference(const Scope& reference, Downward as) {
  if (!reference.require("apiVersion") || !reference.require("fieldPath")) return;
  const auto refuse = [&](std::string_view why, std::string_view what) {
    reference.check("fieldPath", {std::format("error converting fieldPath: {}: {}", why, what)});
  };
  if (reference.text("apiVersion") != "v1")
    return refuse("unsupported pod version", reference.text("apiVersion"));
  std::string_view path = reference.text("fieldPath");
  if (const std::size_t bracket = path.find("['");
      bracket != path.npos && path.size() >= bracket + 4 && path.ends_with("']"))
    return check_subscript(reference, path, bracket);
  if (path == "spec.host") path = "spec.nodeName";  // its old name
  const Told* found = std::ranges::find(told, path, &Told::path);
  if (found == std::end(told)) return refuse("field label not supported", path);
  const auto fits = as == Downward::file ? &Told::in_files : &Told::in_variables;
  if (found->*fits) return;
  std::vector<std::string_view> supported;
  for (const Told& one : told) {
    if (one.*fits) supported.push_back(one.path);
  }
  reference.add(not_supported(reference.path.child("fieldPath"), path, supported));
}

void check_resource_reference(const Scope& reference, Downward as) {
  if (as == Downward::file && !reference.require("containerName")) return;
  if (!reference.require("resource")) return;
  const std::string_view name = reference.text("resource");
  if (!name.starts_with("limits.hugepages-") && !name.starts_with("requests.hugepages-")) {
    const std::size_t before = reference.errors.size();
    reference.one_of("resource", {"limits.cpu", "limits.ephemeral-storage", "limits.memory",
                                  "requests.cpu", "requests.ephemeral-storage", "requests.memory"});
    if (reference.errors.size() > before) return;
  }
  check_divisor(reference, name.substr(name.find('.') + 1));
}

}  // namespace tripod::kube::validation
