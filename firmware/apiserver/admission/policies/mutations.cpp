// MutatingAdmissionPolicy: policies in CEL that change a write before webhooks hear of it.

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/admission/policies/evaluator.h"
#include "firmware/apiserver/admission/policies/match.h"
#include "firmware/apiserver/admission/webhooks/forms.h"
#include "firmware/kube/fields/places.h"
#include "firmware/kube/object.h"
#include "firmware/kube/patch/patch.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::apiserver::admission {

namespace {

constexpr std::string_view group = "admissionregistration.k8s.io";
constexpr kube::GroupResource policies{group, "mutatingadmissionpolicies"};
constexpr kube::GroupResource policy_bindings{group, "mutatingadmissionpolicybindings"};

using Changed = std::expected<void, std::string>;

/// A policy, as one binding puts it into force, with one parameter.
struct Call {
  const json::Value* policy;
  const json::Value* binding;
  const json::Value* parameter = nullptr;
  std::string problem = {};  // why there is no parameter

  std::string identity() const {
    std::string text = std::format("{}/{}", kube::name_of(*policy), kube::name_of(*binding));
    if (parameter)
      text += std::format("/{}/{}", kube::namespace_of(*parameter), kube::name_of(*parameter));
    return text;
  }
};

/// What a mutation must not touch: Kubernetes could only replace it as a whole.
void find_atomic(const kube::fields::Shape& shape, const json::Value& value,
                 const std::string& path, std::vector<std::string>& found) {
  if (!value.is_object() && !value.is_array()) return;
  if (shape.is_leaf(value)) found.push_back(path);
  if (const json::Object* object = value.if_object()) {
    for (const auto& [key, member] : *object) {
      if (const auto known = shape.member(key); known && known->field)
        find_atomic(known->shape, member, std::format("{}.{}", path, std::string_view(key)), found);
    }
  } else {
    const json::Array& list = value.get_array();
    for (std::size_t i = 0; i < list.size(); ++i)
      find_atomic(shape.element(), list[i], std::format("{}[{}]", path, i), found);
  }
}

std::unexpected<std::string> failed(std::string_view what, std::string_view why) {
  return std::unexpected(std::format("{}: {}", what, why));
}

Changed put(Write& write, const VersionedAttributes& attributes, json::Value changed) {
  // Each mutation may double the object.
  if (kube::structural::text_bytes_min(changed) > json::Limits().bytes_max)
    return failed("error applying patch", "the object becomes larger than a request may be");
  const auto done = put_back(write, attributes, std::move(changed));
  if (!done) return std::unexpected(std::string(done.error().message()));
  return {};
}

/// An object with what is to be set, as server-side apply has them.
Changed apply_configuration(Write& write, const VersionedAttributes& attributes,
                            json::Value wanted) {
  const kube::schema::Type* type = type_of(attributes);
  if (!type) return failed("error applying patch", "the kind has no schema");
  json::set(wanted, {"apiVersion"}, json::String(attributes.kind.group_version().to_string()));
  json::set(wanted, {"kind"}, json::String(attributes.kind.kind));
  const auto shape = kube::fields::Shape::of(*type);
  if (const std::string wrong = kube::fields::complaints(shape, wanted); !wrong.empty()) {
    return failed("error applying patch: failed to convert patch object to typed object", wrong);
  }
  std::vector<std::string> atomic;
  find_atomic(shape, wanted, {}, atomic);
  if (!atomic.empty()) {
    return failed(
        "error applying patch: invalid ApplyConfiguration: may not mutate atomic arrays, maps or "
        "structs",
        join(atomic, ", "));
  }
  return put(write, attributes, kube::fields::merge(shape, attributes.object, wanted));
}

/// The first operation that cannot be applied, of a patch that cannot.
const json::Value& failing_operation(const json::Value& object, const json::Array& operations) {
  const auto applies_up_to = [&](const json::Value& last) {
    return kube::apply_json_patch(object, json::Array(operations.begin(), &last + 1)).has_value();
  };
  const auto found = std::ranges::partition_point(operations, applies_up_to);
  CHECK(found != operations.end());
  return *found;
}

/// As one patch, whose limits on copying hold for all operations together.
Changed apply_patch(Write& write, const VersionedAttributes& attributes,
                    const json::Value& operations) {
  auto patched = kube::apply_json_patch(attributes.object, operations);
  if (patched) return put(write, attributes, std::move(*patched));
  const json::Array& all = operations.get_array();
  const auto is_test = [](const json::Value& one) { return json::get_string(one, "op") == "test"; };
  // A test that does not hold is no mistake: the object stays as it is.
  const bool may_be_test =
      all.size() <= kube::PatchLimits().operations_max && std::ranges::any_of(all, is_test);
  if (may_be_test && is_test(failing_operation(attributes.object, all))) return {};
  return failed("JSON Patch", patched.error().message());
}

class Changer {
 public:
  explicit Changer(Write& write) : write_(write), replays_(*write.replays) {}

  void add(const json::Value& policy, const json::Value& binding) {
    const Parameters parameters = parameters_of(policy, binding, write_);
    if (!parameters) calls_.push_back({&policy, &binding, nullptr, parameters.error()});
    if (!parameters) return;
    for (const json::Value* parameter : *parameters)
      calls_.push_back({&policy, &binding, parameter});
  }

  /// Leaves the write as it was when an access decision is pending: all calls are made again.
  kube::Outcome<> change() {
    if (calls_.empty()) return make_all();
    json::Value object = write_.object;
    Replays replays = replays_;
    auto changed = make_all();
    if (!write_.cluster.lacks()) return changed;
    write_.object = std::move(object);
    replays_ = std::move(replays);
    return {};
  }

 private:
  kube::Outcome<> make_all() {
    if (replays_.is_second && !json::equal_semantic(&replays_.left, &write_.object)) call_again();
    const json::Value* binding = nullptr;
    for (const Call& call : calls_) {
      if (std::exchange(binding, call.binding) != call.binding) steps_ = kube::cel::Budget();
      const auto done = make(call);
      if (write_.cluster.lacks()) return {};
      const bool may_fail = json::get_string(*call.policy, "spec", "failurePolicy") == "Ignore";
      if (!done && !may_fail) return refuse(call, done.error());
    }
    replays_.left = write_.object;
    return {};
  }

  void call_again() { replays_.due.merge(std::exchange(replays_.asked, {})); }

  Changed make(const Call& call) {
    if (!call.problem.empty()) return failed("failed to configure binding", call.problem);
    const json::Value& spec = *json::find(*call.policy, "spec");
    const auto meets = meets_conditions(spec, write_, request_of(write_), call.parameter, &steps_);
    if (!meets) return std::unexpected(meets.error());
    const std::string identity = call.identity();
    if (!*meets || (replays_.is_second && !replays_.due.contains(identity))) return {};
    const json::Value before = write_.object;
    const json::Array* mutations = json::get_array(spec, "mutations");
    Changed done;
    for (std::size_t i = 0; mutations && i < mutations->size(); ++i) {
      if (const auto one = mutate(call, spec, (*mutations)[i]); !one && done) done = one;
      if (steps_.is_spent()) break;
    }
    if (!json::equal_semantic(&before, &write_.object)) {
      call_again();
      replays_.changed = true;
    }
    if (json::get_string(spec, "reinvocationPolicy") == "IfNeeded") replays_.asked.insert(identity);
    return done;
  }

  Changed mutate(const Call& call, const json::Value& spec, const json::Value& mutation) {
    const bool is_patch = json::get_string(mutation, "patchType") == "JSONPatch";
    const std::string_view expression =
        json::get_string(mutation, is_patch ? "jsonPatch" : "applyConfiguration", "expression");
    // The object is copied and compared several times.
    if (!steps_.take(kube::structural::text_bytes_min(write_.object) / 2))
      return std::unexpected(std::string(kube::cel::out_of_budget));
    auto made = make_patch(spec, write_, call.parameter, expression, steps_);
    if (!made) return std::unexpected(made.error());
    const VersionedAttributes attributes = tell(write_, write_.row);
    if (is_patch && made->is_array()) return apply_patch(write_, attributes, *made);
    if (!is_patch && made->is_object())
      return apply_configuration(write_, attributes, std::move(*made));
    return failed("unsupported return type", expression);
  }

  kube::Outcome<> refuse(const Call& call, std::string_view why) const {
    constexpr int code = 422;
    const std::string message =
        std::format("policy '{}' with binding '{}' denied request: {}", kube::name_of(*call.policy),
                    kube::name_of(*call.binding), why);
    auto refused = write_.refuse(message);
    json::Value& status = refused.error().status;
    refused.error().code = code;
    json::set(status, {"message"}, json::String(message));
    json::set(status, {"reason"}, "Invalid");
    json::set(status, {"code"}, code);
    json::set(status, {"details", "causes"}, json::Array{json::Object{{"message", message}}});
    return refused;
  }

  Write& write_;
  Replays& replays_;
  std::vector<Call> calls_;
  kube::cel::Budget steps_;  // of one binding
};

}  // namespace

kube::Outcome<> change_by_policies(Write& write) {
  // Who is locked out can mend it, and no policy keeps a board from starting.
  if (!write.request || write.row.kind.group == group || !write.object.is_object()) return {};
  const auto all = write.cluster.list(policies, {});
  const auto bindings = all.empty() ? all : write.cluster.list(policy_bindings, {});
  if (bindings.empty()) return {};
  Changer changer(write);
  for (const json::Value* policy : all) {
    if (!matches(json::find(*policy, "spec", "matchConstraints"), write)) continue;
    for (const json::Value* binding : bindings) {
      if (json::get_string(*binding, "spec", "policyName") == kube::name_of(*policy) &&
          matches(json::find(*binding, "spec", "matchResources"), write))
        changer.add(*policy, *binding);
    }
  }
  if (!write.name_space.empty()) write.cluster.find(namespaces, {}, write.name_space);
  // What is changed once must not be changed again for want of an answer.
  return write.cluster.lacks() ? kube::Outcome<>() : changer.change();
}

}  // namespace tripod::apiserver::admission
