#pragma once
// The rules of validation that several kinds share, and the function of each kind. Used by
// validation/*.cpp.

#include <set>
#include <span>
#include <string_view>

#include "firmware/kube/field_error.h"
#include "firmware/kube/schema/schema.h"
#include "firmware/kube/validation/validation.h"
#include "firmware/kube/values/syntax.h"
#include "platform/json/json.h"

namespace tripod::kube::validation {

constexpr std::string_view immutable_wording = "field is immutable";
constexpr std::string_view non_negative_wording = "must be greater than or equal to 0";

/// More complaints than a reader has use for are dropped: an object of megabytes may hold a hundred
/// thousand mistakes.
constexpr std::size_t errors_max = 256;
inline void add_error(FieldErrors& errors, FieldError error) {
  if (errors.size() < errors_max) errors.push_back(std::move(error));
}

/// One object under validation: where it is, and where complaints go.
struct Scope {
  const json::Value& value;
  FieldPath path;
  FieldErrors& errors;

  const json::Value* find(std::string_view key) const { return json::find(value, key); }
  std::string_view text(std::string_view key) const { return json::get_string(value, key); }
  bool has(std::string_view key) const;  // there, and no null
  Scope at(std::string_view key, const json::Value& child) const {
    return {child, path.child(key), errors};
  }

  /// visit(Scope of the element, index) for each element of the list `key`.
  template <typename Visit>
  void each(std::string_view key, const Visit& visit) const {
    const json::Array* list = json::get_array(value, key);
    if (!list) return;
    const FieldPath list_path = path.child(key);
    for (std::size_t i = 0; i < list->size(); ++i)
      visit(Scope{(*list)[i], list_path.index(i), errors}, i);
  }
  /// visit(Scope of the object) when `key` is an object.
  template <typename Visit>
  void with(std::string_view key, const Visit& visit) const {
    const json::Value* child = find(key);
    if (child && child->is_object()) visit(at(key, *child));
  }

  void add(FieldError error) const { add_error(errors, std::move(error)); }
  /// One error per complaint about the text under `key`.
  void check(std::string_view key, const Complaints& complaints) const;
  /// The same about the value itself.
  void check_own(const Complaints& complaints) const;
  /// Required, then the check. True if it is there.
  bool require(std::string_view key, std::string_view detail = {}) const;
  /// The text under `key`, when there, is one of `supported`.
  void one_of(std::string_view key, std::initializer_list<std::string_view> supported) const;
  void non_negative(std::string_view key) const;
  void in_range(std::string_view key, std::int64_t low, std::int64_t high) const;
};

/// The complaints of `check` but those that it has of `old` (null on create), too: what an earlier
/// release took must not keep an object from being scaled, mended bit by bit, or let go.
void check_what_is_new(const Scope& object, const json::Value* old, void (*check)(const Scope&));

/// A number from 1 to 65535 or a port name, under `key`.
void check_port(const Scope& scope, std::string_view key);
/// A whole number of zero or more, or a percentage, of at most 100 if `is_share`.
void check_count_or_percent(const Scope& scope, std::string_view key, bool is_share = false);
/// A count or the number of a percentage is zero, or nothing is said.
bool is_none(const json::Value* count_or_percent);
/// A quantity of zero or more.
void check_quantity(const Scope& scope, std::string_view key);
/// `key` must be what it was in `old`; absent, empty and null are the same.
void check_immutable(const Scope& scope, const json::Value& old, std::string_view key);
/// The list `conditions`, whose elements are of the type metav1.Condition.
void check_conditions(const Scope& owner);
void check_labels_of(const Scope& scope, std::string_view key);
void check_annotations(const Scope& meta);
/// One of Kubernetes' own finalizers, or one with a domain.
void check_finalizer_name(const Scope& finalizer, const FieldPath& path);
/// "*" means everything: a list under `key` that has it must have nothing else. `what` names the
/// elements.
void check_lone_wildcard(const Scope& scope, std::string_view key, std::string_view what);

/// The parts of an object that one request may change.
enum class Part : std::uint8_t { all, status, all_but_status };

/// What the tables demand of an object's fields, and of those below. `old` is the stored one, null
/// on create.
void check_fields(const schema::Type& type, const Scope& scope, const json::Value* old,
                  Part part = Part::all);

/// An https URL, or a service of the cluster, under `key`.
void check_client(const Scope& owner, std::string_view key);
/// The versions of reviews that a webhook speaks, under `key`; `lacking` is said when there are
/// none.
void check_review_versions(const Scope& webhook, std::string_view key, std::string_view lacking);

// Parts of pods.
void check_scheduling(const Scope& spec);
/// metadata labels, annotations and the spec of a template.
void check_pod_template(const Scope& pod_template);
/// Of a PersistentVolumeClaim and of what makes one.
void check_claim_spec(const Scope& spec);

/// What one kind demands beyond its metadata.
struct KindRules {
  std::string_view group;
  std::string_view kind;
  Complaints (*name)(std::string_view);
  void (*check)(const Scope& object);                                 // create and update
  void (*check_update)(const Scope& object, const json::Value& old);  // update only; may be null
  void (*check_create)(const Scope& object) = nullptr;                // create only; may be null
};

std::span<const KindRules> core_rules();
std::span<const KindRules> network_rules();
std::span<const KindRules> workload_rules();
std::span<const KindRules> pod_rules();
// groups/
std::span<const KindRules> autoscaling_rules();
std::span<const KindRules> batch_rules();
std::span<const KindRules> certificate_rules();
std::span<const KindRules> cluster_rules();
std::span<const KindRules> definition_rules();
std::span<const KindRules> event_rules();
std::span<const KindRules> extension_rules();
std::span<const KindRules> networking_rules();
std::span<const KindRules> quota_rules();
std::span<const KindRules> rbac_rules();
std::span<const KindRules> storage_rules();
std::span<const KindRules> volume_rules();

}  // namespace tripod::kube::validation
