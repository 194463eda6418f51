#pragma once
// The parts of a pod's spec (Kubernetes, pkg/apis/core/validation). Paths of complaints are those
// that Kubernetes tells, also where it leaves out an index.

#include <map>

#include "firmware/kube/validation/rules.h"

namespace tripod::kube::validation {

/// The elements of a list, which may be null, by name; of two with one name the first.
using Named = std::map<std::string_view, const json::Value*>;
Named by_name(const json::Array* list);

using Volumes = Named;

Volumes check_volumes(const Scope& spec);
/// What `volume` has under `kind`; persistent volumes have most of these sources, too.
void check_source_of_kind(const Scope& volume, std::string_view kind);
/// All but the paths of their files.
void check_trust_bundle_projection(const Scope& source);
void check_pod_certificate_projection(const Scope& source);
void check_containers(const Scope& spec, const Volumes& volumes);
/// Its mounts and its block devices.
void check_mounts(const Scope& container, const Volumes& volumes);
void check_probes(const Scope& container, const json::Value& spec, bool init);
void check_security(const Scope& container, const json::Value& spec);
/// The pod's own context, and what its operating system does not have.
void check_pod_security(const Scope& spec);
/// Mistakes that Kubernetes refuses and tripod only warns of.
void check_tolerated_mistakes(const Scope& spec);

/// Those that Kubernetes reads; `meta` holds them.
void check_pod_annotations(const Scope& meta, const json::Value& spec);
/// Of a whole pod; some may neither come, nor change, nor go.
void check_annotations_update(const Scope& pod, const json::Value& old);

/// It cannot be overcommitted: its request is its limit.
bool is_exact(std::string_view resource);
/// `resources` and `resizePolicy`; `claims` are the pod's.
void check_demands(const Scope& container, const json::Value& spec, const Named& claims);
/// The pod's own `resources` and its `resourceClaims`.
void check_pod_demands(const Scope& spec);

/// Amounts of a container's kind, that are no part of one: the overhead of a runtime.
void check_amounts(const Scope& amounts);

/// The downward API: `fieldRef` and `resourceFieldRef` of a variable's source, or of a file.
enum class Downward : std::uint8_t { variable, file };
void check_field_reference(const Scope& reference, Downward as);
void check_resource_reference(const Scope& reference, Downward as);

/// Whether a part of the path is "..".
bool steps_up(std::string_view path);
/// The path under `key` leads to somewhere below where it begins.
void check_descending(const Scope& scope, std::string_view key);

}  // namespace tripod::kube::validation
