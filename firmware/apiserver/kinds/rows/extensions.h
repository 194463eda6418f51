#pragma once
// Rows of what adds to the API itself. For rows.cpp.

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/printers/printers.h"

namespace tripod::apiserver::rows {

inline constexpr Column parameter_kind_column{.name = "ParamKind",
                                              .type = "string",
                                              .description = "Of which kind its parameters are.",
                                              .make = printers::parameter_kind};

inline constexpr std::array short_definitions{std::string_view("crd"), std::string_view("crds")};
inline constexpr std::array in_extensions{std::string_view("api-extensions")};

inline constexpr std::array webhook_content{std::string_view("webhooks")};
inline constexpr std::array webhook_columns{
    columns::name,
    Column{"Webhooks", "integer", "", 0, "How many webhooks it has.", "webhooks", Show::count},
    columns::age,
};

inline constexpr std::array policy_columns{
    columns::name,
    Column{"Validations", "integer", "", 0, "How many rules it has.", "spec.validations",
           Show::count},
    parameter_kind_column,
    columns::age,
};
inline constexpr std::array policy_binding_columns{
    columns::name,
    Column{"PolicyName", "string", "", 0, "What it puts in force.", "spec.policyName"},
    Column{.name = "ParamRef",
           .type = "string",
           .description = "The policy's parameters.",
           .make = printers::parameters},
    columns::age,
};

inline constexpr std::array mutation_columns{
    columns::name,
    Column{"Mutations", "integer", "", 0, "How many changes it makes.", "spec.mutations",
           Show::count},
    parameter_kind_column,
    columns::age,
};

inline constexpr std::array definition_columns{
    columns::name,
    Column{"Scope", "string", "", 0, "Cluster or Namespaced.", "spec.scope"},
    Column{.name = "Versions",
           .type = "string",
           .description = "The versions that are served.",
           .make = printers::served_versions},
    columns::plain[1],
    Column{"Group", "string", "", 1, "The API group.", "spec.group"},
    Column{"Kind", "string", "", 1, "The kind of its objects.", "spec.names.kind"},
    Column{"ShortNames", "string", "", 1, "Short names of the resource.", "spec.names.shortNames",
           Show::list},
    Column{.name = "Established",
           .type = "boolean",
           .priority = 1,
           .description = "Whether the resource is served.",
           .make = printers::is_established},
};

inline constexpr std::array admission{
    Resource{.kind = {"admissionregistration.k8s.io", "v1", "MutatingAdmissionPolicy"},
             .plural = "mutatingadmissionpolicies",
             .singular = "mutatingadmissionpolicy",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/mutatingadmissionpolicies/",
             .columns = mutation_columns,
             .has_generation = true,
             .unconditional_update = false},
    Resource{.kind = {"admissionregistration.k8s.io", "v1", "MutatingAdmissionPolicyBinding"},
             .plural = "mutatingadmissionpolicybindings",
             .singular = "mutatingadmissionpolicybinding",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/mutatingadmissionpolicybindings/",
             .columns = policy_binding_columns,
             .has_generation = true,
             .unconditional_update = false},
    Resource{.kind = {"admissionregistration.k8s.io", "v1", "MutatingWebhookConfiguration"},
             .plural = "mutatingwebhookconfigurations",
             .singular = "mutatingwebhookconfiguration",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/mutatingwebhookconfigurations/",
             .columns = webhook_columns,
             .has_generation = true,
             .content = webhook_content,
             .unconditional_update = false},
    Resource{.kind = {"admissionregistration.k8s.io", "v1", "ValidatingAdmissionPolicy"},
             .plural = "validatingadmissionpolicies",
             .singular = "validatingadmissionpolicy",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/validatingadmissionpolicies/",
             .columns = policy_columns,
             .has_status = true,
             .has_generation = true,
             .unconditional_update = false},
    Resource{.kind = {"admissionregistration.k8s.io", "v1", "ValidatingAdmissionPolicyBinding"},
             .plural = "validatingadmissionpolicybindings",
             .singular = "validatingadmissionpolicybinding",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/validatingadmissionpolicybindings/",
             .columns = policy_binding_columns,
             .has_generation = true,
             .unconditional_update = false},
    Resource{.kind = {"admissionregistration.k8s.io", "v1", "ValidatingWebhookConfiguration"},
             .plural = "validatingwebhookconfigurations",
             .singular = "validatingwebhookconfiguration",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/validatingwebhookconfigurations/",
             .columns = webhook_columns,
             .has_generation = true,
             .content = webhook_content,
             .unconditional_update = false},
};

inline constexpr std::array service_columns{
    columns::name,
    Column{.name = "Service",
           .type = "string",
           .format = "",
           .description = "The service that serves this version.",
           .make = kinds::serving_service},
    Column{.name = "Available",
           .type = "string",
           .format = "",
           .description = "Whether it can be asked.",
           .make = kinds::availability},
    columns::age};

inline constexpr std::array extensions{
    Resource{.kind = {"apiextensions.k8s.io", "v1", "CustomResourceDefinition"},
             .plural = "customresourcedefinitions",
             .singular = "customresourcedefinition",
             .short_names = short_definitions,
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/apiextensions.k8s.io/customresourcedefinitions/",
             .columns = definition_columns,
             .has_status = true,
             .has_generation = true,
             .unconditional_update = false,
             .cached_compressed = true,
             .prepare_create = kinds::create_definition,
             .prepare_update = kinds::update_definition,
             .prepare_delete = kinds::delete_definition,
             .warn = kinds::warn_of_definition},
    Resource{.kind = {"apiregistration.k8s.io", "v1", "APIService"},
             .plural = "apiservices",
             .singular = "apiservice",
             .categories = in_extensions,
             .namespaced = false,
             .storage_prefix = "/registry/apiregistration.k8s.io/apiservices/",
             .columns = service_columns,
             .has_status = true,
             .unconditional_update = false,
             .prepare_create = kinds::create_api_service},
};

}  // namespace tripod::apiserver::rows
