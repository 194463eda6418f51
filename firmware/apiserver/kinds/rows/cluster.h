#pragma once
// Rows of what rules a cluster: limits and quotas, rights, networks, priorities,
// devices. For rows.cpp.

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/printers/printers.h"

namespace tripod::apiserver::rows {

namespace cluster_columns {

inline constexpr std::array quota{
    columns::name,
    Column{.name = "Request",
           .type = "string",
           .description = "Used and allowed amounts, per resource.",
           .make = printers::quota_requests},
    Column{.name = "Limit",
           .type = "string",
           .description = "Used and allowed sums of limits, per resource.",
           .make = printers::quota_limits},
    columns::age,
};
inline constexpr std::array role_binding{
    columns::name,
    Column{.name = "Role",
           .type = "string",
           .description = "The role that it gives.",
           .make = printers::role_reference},
    columns::age,
    Column{.name = "Users",
           .type = "string",
           .priority = 1,
           .description = "Users who have it.",
           .make = printers::bound_users},
    Column{.name = "Groups",
           .type = "string",
           .priority = 1,
           .description = "Groups that have it.",
           .make = printers::bound_groups},
    Column{.name = "ServiceAccounts",
           .type = "string",
           .priority = 1,
           .description = "Accounts that have it.",
           .make = printers::bound_accounts},
};
inline constexpr std::array ingress{
    columns::name,
    Column{"Class", "string", "", 0, "Class of the controller that serves it.",
           "spec.ingressClassName", Show::value, "<none>"},
    Column{.name = "Hosts",
           .type = "string",
           .description = "Hosts of its rules.",
           .make = printers::ingress_hosts},
    Column{.name = "Address",
           .type = "string",
           .description = "Where it is reached.",
           .make = printers::ingress_address},
    Column{.name = "Ports",
           .type = "string",
           .description = "Ports that it opens.",
           .make = printers::ingress_ports},
    columns::age,
};
inline constexpr std::array ingress_class{
    Column{.name = "Name",
           .type = "string",
           .format = "name",
           .description = columns::name.description,
           .make = printers::ingress_class_name},
    Column{"Controller", "string", "", 0, "Who serves ingresses of the class.", "spec.controller"},
    Column{.name = "Parameters",
           .type = "string",
           .description = "The object with its settings.",
           .make = printers::ingress_class_parameters},
    columns::age,
};
inline constexpr std::array network_policy{
    columns::name,
    Column{"Pod-Selector", "string", "", 0, "Pods that it is for.", "spec.podSelector",
           Show::selector, "<none>"},
    columns::age};
inline constexpr std::array ip_address{columns::name,
                                       Column{.name = "ParentRef",
                                              .type = "string",
                                              .description = "The object that uses the address.",
                                              .make = printers::address_parent}};
inline constexpr std::array service_cidr{
    columns::name, Column{"CIDRs", "string", "", 0, "The ranges.", "spec.cidrs", Show::list},
    columns::age};
inline constexpr std::array priority_class{
    columns::name,
    Column{"Value", "integer", "", 0, "Pods with a higher value are scheduled first.", "value"},
    Column{"Global-Default", "boolean", "", 0, "Whether pods without a class have it.",
           "globalDefault"},
    columns::age,
    Column{"PreemptionPolicy", "string", "", 0, "Whether its pods may preempt others.",
           "preemptionPolicy"},
};
inline constexpr std::array flow_schema{
    columns::name,
    Column{"PriorityLevel", "string", "", 0, "The level of its requests.",
           "spec.priorityLevelConfiguration.name"},
    Column{"MatchingPrecedence", "string", "", 0, "Schemas with a lower number are asked first.",
           "spec.matchingPrecedence"},
    Column{"DistinguisherMethod", "string", "", 0, "What tells its flows from each other.",
           "spec.distinguisherMethod.type", Show::value, "<none>"},
    columns::age,
    Column{.name = "MissingPL",
           .type = "string",
           .description = "Whether its level does not exist.",
           .make = printers::missing_level},
};
inline constexpr std::array priority_level{
    columns::name,
    Column{"Type", "string", "", 0, "Limited or exempt.", "spec.type"},
    Column{"NominalConcurrencyShares", "string", "", 0, "Its part of the server's seats.",
           "spec.limited.nominalConcurrencyShares", Show::value, "<none>"},
    Column{"Queues", "string", "", 0, "How many queues it has.",
           "spec.limited.limitResponse.queuing.queues", Show::value, "<none>"},
    Column{"HandSize", "string", "", 0, "How many of them a flow may use.",
           "spec.limited.limitResponse.queuing.handSize", Show::value, "<none>"},
    Column{"QueueLengthLimit", "string", "", 0, "How many requests wait in a queue.",
           "spec.limited.limitResponse.queuing.queueLengthLimit", Show::value, "<none>"},
    columns::age,
};
inline constexpr std::array runtime_class{
    columns::name,
    Column{"Handler", "string", "", 0, "Name of the handler on the nodes.", "handler"},
    columns::age};
inline constexpr std::array claim{columns::name,
                                  Column{.name = "State",
                                         .type = "string",
                                         .description = "Allocated, reserved, pending.",
                                         .make = printers::device_claim_state},
                                  columns::age};
inline constexpr std::array slice{
    columns::name,
    Column{"Node", "string", "", 0, "Node with the devices.", "spec.nodeName"},
    Column{"Driver", "string", "", 0, "Driver of the devices.", "spec.driver"},
    Column{"Pool", "string", "", 0, "Pool that it is a part of.", "spec.pool.name"},
    columns::age,
};
inline constexpr std::array taint_rule{
    columns::name,
    Column{"Key", "string", "", 0, "The taint's key.", "spec.taint.key"},
    Column{"Value", "string", "", 0, "The taint's value.", "spec.taint.value"},
    Column{"Effect", "string", "", 0, "NoSchedule, NoExecute or None.", "spec.taint.effect"},
    Column{"TimeAdded", "string", "", 0, "Time since the taint got its effect.",
           "spec.taint.timeAdded", Show::since},
    columns::age,
};
inline constexpr std::array named{columns::name, columns::age};

}  // namespace cluster_columns

inline constexpr std::array short_limits{std::string_view("limits")};
inline constexpr std::array short_quotas{std::string_view("quota")};
inline constexpr std::array short_ingresses{std::string_view("ing")};
inline constexpr std::array short_policies{std::string_view("netpol")};
inline constexpr std::array short_addresses{std::string_view("ip")};
inline constexpr std::array short_priorities{std::string_view("pc")};
inline constexpr std::array slice_fields{SelectableField{"spec.nodeName"},
                                         SelectableField{"spec.driver"},
                                         SelectableField{"spec.pool.name"}};

inline constexpr std::array limits{
    Resource{.kind = {"", "v1", "LimitRange"},
             .plural = "limitranges",
             .singular = "limitrange",
             .short_names = short_limits,
             .storage_prefix = "/registry/limitranges/",
             .columns = columns::plain,
             .create_on_update = true},
    Resource{.kind = {"", "v1", "ResourceQuota"},
             .plural = "resourcequotas",
             .singular = "resourcequota",
             .short_names = short_quotas,
             .storage_prefix = "/registry/resourcequotas/",
             .columns = cluster_columns::quota,
             .has_status = true,
             .returns_deleted = true},
};

inline constexpr std::array networking{
    Resource{.kind = {"networking.k8s.io", "v1", "IngressClass"},
             .plural = "ingressclasses",
             .singular = "ingressclass",
             .namespaced = false,
             .storage_prefix = "/registry/ingressclasses/",
             .columns = cluster_columns::ingress_class,
             .has_generation = true},
    Resource{.kind = {"networking.k8s.io", "v1", "Ingress"},
             .plural = "ingresses",
             .singular = "ingress",
             .short_names = short_ingresses,
             .storage_prefix = "/registry/ingress/",
             .columns = cluster_columns::ingress,
             .has_status = true,
             .has_generation = true},
    Resource{.kind = {"networking.k8s.io", "v1", "IPAddress"},
             .plural = "ipaddresses",
             .singular = "ipaddress",
             .short_names = short_addresses,
             .namespaced = false,
             .storage_prefix = "/registry/ipaddresses/",
             .columns = cluster_columns::ip_address},
    Resource{.kind = {"networking.k8s.io", "v1", "NetworkPolicy"},
             .plural = "networkpolicies",
             .singular = "networkpolicy",
             .short_names = short_policies,
             .storage_prefix = "/registry/networkpolicies/",
             .columns = cluster_columns::network_policy,
             .has_generation = true},
    Resource{.kind = {"networking.k8s.io", "v1", "ServiceCIDR"},
             .plural = "servicecidrs",
             .singular = "servicecidr",
             .namespaced = false,
             .storage_prefix = "/registry/servicecidrs/",
             .columns = cluster_columns::service_cidr,
             .has_status = true},
};

inline constexpr std::array rbac{
    Resource{.kind = {"rbac.authorization.k8s.io", "v1", "ClusterRoleBinding"},
             .plural = "clusterrolebindings",
             .singular = "clusterrolebinding",
             .namespaced = false,
             .storage_prefix = "/registry/clusterrolebindings/",
             .columns = cluster_columns::role_binding,
             .create_on_update = true},
    Resource{.kind = {"rbac.authorization.k8s.io", "v1", "ClusterRole"},
             .plural = "clusterroles",
             .singular = "clusterrole",
             .namespaced = false,
             .storage_prefix = "/registry/clusterroles/",
             .columns = columns::plain,
             .create_on_update = true},
    Resource{.kind = {"rbac.authorization.k8s.io", "v1", "RoleBinding"},
             .plural = "rolebindings",
             .singular = "rolebinding",
             .storage_prefix = "/registry/rolebindings/",
             .columns = cluster_columns::role_binding,
             .create_on_update = true},
    Resource{.kind = {"rbac.authorization.k8s.io", "v1", "Role"},
             .plural = "roles",
             .singular = "role",
             .storage_prefix = "/registry/roles/",
             .columns = columns::plain,
             .create_on_update = true},
};

inline constexpr std::array scheduling{
    Resource{.kind = {"scheduling.k8s.io", "v1", "PriorityClass"},
             .plural = "priorityclasses",
             .singular = "priorityclass",
             .short_names = short_priorities,
             .namespaced = false,
             .storage_prefix = "/registry/priorityclasses/",
             .columns = cluster_columns::priority_class,
             .has_generation = true,
             .content = kinds::priority_class_content},
};

inline constexpr std::array flow_control{
    Resource{.kind = {"flowcontrol.apiserver.k8s.io", "v1", "FlowSchema"},
             .plural = "flowschemas",
             .singular = "flowschema",
             .namespaced = false,
             .storage_prefix = "/registry/flowschemas/",
             .columns = cluster_columns::flow_schema,
             .has_status = true,
             .has_generation = true},
    Resource{.kind = {"flowcontrol.apiserver.k8s.io", "v1", "PriorityLevelConfiguration"},
             .plural = "prioritylevelconfigurations",
             .singular = "prioritylevelconfiguration",
             .namespaced = false,
             .storage_prefix = "/registry/prioritylevelconfigurations/",
             .columns = cluster_columns::priority_level,
             .has_status = true,
             .has_generation = true},
};

inline constexpr std::array node{
    Resource{.kind = {"node.k8s.io", "v1", "RuntimeClass"},
             .plural = "runtimeclasses",
             .singular = "runtimeclass",
             .namespaced = false,
             .storage_prefix = "/registry/runtimeclasses/",
             .columns = cluster_columns::runtime_class,
             .create_on_update = true,
             .unconditional_update = false},
};

inline constexpr std::array resource{
    Resource{.kind = {"resource.k8s.io", "v1", "DeviceClass"},
             .plural = "deviceclasses",
             .singular = "deviceclass",
             .namespaced = false,
             .storage_prefix = "/registry/deviceclasses/",
             .columns = cluster_columns::named,
             .has_generation = true,
             .returns_deleted = true},
    Resource{.kind = {"resource.k8s.io", "v1", "DeviceTaintRule"},
             .plural = "devicetaintrules",
             .singular = "devicetaintrule",
             .namespaced = false,
             .storage_prefix = "/registry/devicetaintrules/",
             .columns = cluster_columns::taint_rule,
             .has_status = true,
             .has_generation = true,
             .unconditional_update = false,
             .returns_deleted = true,
             .prepare_create = kinds::create_taint_rule,
             .prepare_update = kinds::update_taint_rule,
             .prepare_status = kinds::keep_metadata_in_status_update},
    Resource{.kind = {"resource.k8s.io", "v1", "ResourceClaim"},
             .plural = "resourceclaims",
             .singular = "resourceclaim",
             .storage_prefix = "/registry/resourceclaims/",
             .columns = cluster_columns::claim,
             .has_status = true,
             .returns_deleted = true},
    Resource{.kind = {"resource.k8s.io", "v1", "ResourceClaimTemplate"},
             .plural = "resourceclaimtemplates",
             .singular = "resourceclaimtemplate",
             .storage_prefix = "/registry/resourceclaimtemplates/",
             .columns = cluster_columns::named,
             .returns_deleted = true},
    Resource{.kind = {"resource.k8s.io", "v1", "ResourceSlice"},
             .plural = "resourceslices",
             .singular = "resourceslice",
             .namespaced = false,
             .storage_prefix = "/registry/resourceslices/",
             .columns = cluster_columns::slice,
             .fields = slice_fields,
             .has_generation = true,
             .returns_deleted = true,
             .prepare_create = kinds::create_slice,
             .prepare_update = kinds::update_slice},
};

}  // namespace tripod::apiserver::rows
