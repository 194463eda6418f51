#include "firmware/apiserver/admission/admission.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/admission/policies/expressions.h"
#include "firmware/apiserver/admission/webhooks/hooks.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::admission {

namespace {

struct Plugin {
  std::string_view name;
  bool by_default = true;
  Judge touch = nullptr;
  Judge mutate = nullptr;
  Judge validate = nullptr;
  Judge order = nullptr;
  std::optional<Hook::Kind> hooks = {};  // it asks these
};

/// In upstream's order.
constexpr Plugin rows[] = {
    {.name = "NamespaceLifecycle", .mutate = enter_namespace, .order = enter_namespace},
    {.name = "LimitRanger", .mutate = set_default_limits, .validate = check_limits},
    {.name = "ServiceAccount", .mutate = attach_account, .validate = check_account},
    {.name = "NodeRestriction",
     .touch = check_node_touches,
     .mutate = check_node_writes,
     .order = check_node_requests},
    {.name = "TaintNodesByCondition", .mutate = taint_new_node},
    {.name = "AlwaysPullImages",
     .by_default = false,
     .mutate = always_pull,
     .validate = check_always_pull},
    {.name = "PodSecurity", .validate = check_pod_security},
    {.name = "Priority",
     .touch = keep_priority_class,
     .mutate = set_priority,
     .validate = check_priority_class},
    {.name = "DefaultTolerationSeconds", .mutate = tolerate_failing_nodes},
    {.name = "EventRateLimit", .by_default = false, .validate = limit_events},
    {.name = "DefaultStorageClass",
     .mutate = set_storage_class,
     .validate = warn_of_replaced_class},
    {.name = "StorageObjectInUseProtection", .mutate = protect_storage},
    {.name = "PersistentVolumeClaimResize", .validate = check_claim_growth},
    {.name = "SharedClaimWarning", .validate = warn_of_shared_claims},
    {.name = "DataSourceWarning", .mutate = warn_of_dropped_source},
    {.name = "RuntimeClass", .mutate = apply_runtime_class, .validate = check_runtime_class},
    {.name = "CertificateApproval", .validate = check_approver},
    {.name = "CertificateSigning", .validate = check_signer},
    {.name = "PodCertificateSigning", .validate = check_pod_certificate_signer},
    {.name = "ClusterTrustBundleAttest", .validate = check_attester},
    {.name = "CertificateSubjectRestriction", .validate = check_subject},
    {.name = "DefaultIngressClass", .mutate = set_ingress_class},
    {.name = "LocalNames", .validate = check_local_names},
    {.name = "PodTopologyLabels", .mutate = label_with_topology},
    {.name = "DeviceAdminAccess", .validate = check_admin_access},
    {.name = "DeviceStatus",
     .mutate = drop_deallocated_devices,
     .validate = check_claim_status_rights},
    {.name = "ConversionCABundle", .validate = check_conversion_ca_bundle},
    {.name = "PodResizeValidator", .mutate = warn_of_resize_mistakes, .validate = check_pod_resize},
    {.name = "NodeDeclaredFeatureValidator", .validate = check_declared_features},
    {.name = "MutatingAdmissionPolicy", .mutate = change_by_policies},
    {.name = "MutatingAdmissionWebhook", .hooks = Hook::Kind::mutating},
    {.name = "ValidatingAdmissionPolicy", .validate = ask_policies, .order = ask_policies},
    {.name = "ValidatingAdmissionWebhook", .hooks = Hook::Kind::validating},
    {.name = "ResourceQuota", .validate = charge_quotas},
};

Judge judge_of(const Plugin& plugin, Moment moment) {
  switch (moment) {
    case Moment::touch: return plugin.touch;
    case Moment::mutate: return plugin.mutate;
    case Moment::validate: return plugin.validate;
    case Moment::order: return plugin.order;
  }
  return nullptr;
}

bool asks(const Plugin& plugin, Hook::Kind kind, Moment moment) {
  const Moment own = kind == Hook::Kind::mutating ? Moment::mutate : Moment::validate;
  return plugin.hooks == kind && (moment == own || moment == Moment::order);
}

/// With what was not known when the judge was asked first.
Task<kube::Outcome<>> ask_again(Judge judge, Known* known, Write* write) {
  while (true) {
    CO_TRY(co_await known->learn());
    auto admitted = judge(*write);
    if (!known->lacks()) co_return admitted;
  }
}

Result<std::bitset<64>> named(const std::vector<std::string>& names, std::string_view option) {
  std::bitset<64> found;
  for (const std::string& name : names) {
    const auto* row = std::ranges::find(rows, name, &Plugin::name);
    if (row == std::end(rows)) {
      std::string known;
      for (const Plugin& one : rows)
        known += std::format("{}{}", known.empty() ? "" : ", ", one.name);
      return fail(
          ErrorCode::invalid,
          std::format("{}: there is no admission plugin {}: expected {}", option, name, known));
    }
    found.set(static_cast<std::size_t>(row - rows));
  }
  return found;
}

}  // namespace

Result<Plugins> Plugins::choose(const Options& options) {
  const auto enabled = TRY(named(options.enable_admission_plugins, "enable-admission-plugins"));
  const auto disabled = TRY(named(options.disable_admission_plugins, "disable-admission-plugins"));
  if ((enabled & disabled).any()) {
    return fail(ErrorCode::invalid,
                "enable-admission-plugins and disable-admission-plugins name the same plugin");
  }
  if (std::ranges::contains(options.disable_admission_plugins, "PodCertificateSigning")) {
    return fail(ErrorCode::invalid,
                "disable-admission-plugins: PodCertificateSigning cannot be disabled");
  }
  if (std::ranges::contains(options.enable_admission_plugins, "EventRateLimit") &&
      options.event_limits.empty()) {
    return fail(ErrorCode::invalid,
                "enable-admission-plugins: EventRateLimit needs its limits in "
                "admission-control-config-file");
  }
  Plugins plugins;
  plugins.event_limits_ = std::make_unique<EventLimits>(options.event_limits);
  for (std::size_t i = 0; i < std::size(rows); ++i) plugins.chosen_.set(i, rows[i].by_default);
  plugins.chosen_ = (plugins.chosen_ | enabled) & ~disabled;
  plugins.exemptions_ = options.pod_security_exemptions;
  plugins.tolerations_ = options.tolerations;
  plugins.has_local_names_ = options.has_local_names;
  plugins.expressions_ = std::make_shared<Expressions>();
  return plugins;
}

Task<kube::Outcome<>> admit(const Plugins* plugins, Known* known, Write* write,
                            const Question* question, Moment moment) {
  write->expressions = plugins->expressions();
  write->tolerations = plugins->tolerations();
  write->has_local_names = plugins->has_local_names();
  write->request = question->request;
  Hooks* hooks = question->hooks;
  const Asked asked{*write, *question};
  Rounds rounds;
  Replays replays;
  write->replays = &replays;
  // What policies and webhooks have changed, everybody who may change it sees once more.
  do {
    replays.is_second = rounds.changed || replays.changed;
    rounds.round = replays.is_second ? 1 : 0;
    for (std::size_t i = 0; i < std::size(rows); ++i) {
      if (!plugins->has(i)) continue;
      if (const Judge judge = judge_of(rows[i], moment)) {
        auto admitted = judge(*write);
        if (known->lacks()) admitted = co_await ask_again(judge, known, write);
        if (!admitted) co_return admitted;
      }
      if (hooks && asks(rows[i], Hook::Kind::mutating, moment))
        CO_TRY(co_await hooks->change(known, &asked, &rounds));
      if (hooks && asks(rows[i], Hook::Kind::validating, moment))
        CO_TRY(co_await hooks->judge(known, &asked));
    }
  } while ((rounds.changed || replays.changed) && rounds.round == 0 && moment == Moment::mutate);
  write->replays = nullptr;
  co_return kube::Outcome<>{};
}

std::string_view name_of(Operation operation) {
  switch (operation) {
    case Operation::create: return "CREATE";
    case Operation::update: return "UPDATE";
    case Operation::remove: return "DELETE";
    case Operation::connect: return "CONNECT";
  }
  return {};
}

std::string_view Write::object_name() const {
  return name.empty() ? kube::name_of(old ? *old : object) : name;
}

std::unexpected<kube::StatusError> Write::refuse(std::string_view why) const {
  std::string_view named = object_name();
  if (named.empty()) named = json::get_string(object, "metadata", "generateName");
  return std::unexpected(
      kube::errors::forbidden(row.group_resource(), named.empty() ? "Unknown" : named, why));
}

}  // namespace tripod::apiserver::admission
