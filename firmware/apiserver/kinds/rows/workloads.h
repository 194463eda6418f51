#pragma once
// Rows of what runs pods beyond core's and apps' first kinds: apps, batch, autoscaling, policy. For
// rows.cpp.

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/printers/printers.h"

namespace tripod::apiserver::rows {

namespace workload_columns {

inline constexpr Column containers{
    "Containers",         "string",   "", 1, "Names of the containers of the template.",
    "spec.template.spec", Show::names};
inline constexpr Column images{
    "Images",    "string", "", 1, "Images of the containers of the template.", "spec.template.spec",
    Show::images};
inline constexpr Column selector{
    "Selector",      "string",       "",      1, "Labels of the pods that belong to it.",
    "spec.selector", Show::selector, "<none>"};

inline constexpr std::array controller_revision{
    columns::name,
    Column{.name = "Controller",
           .type = "string",
           .description = "The object whose history it is part of.",
           .make = printers::controller},
    Column{"Revision", "string", "", 0, "Its number.", "revision"},
    columns::age,
};
inline constexpr std::array daemon_set{
    columns::name,
    Column{"Desired", "integer", "", 0, "Nodes that should run its pod.",
           "status.desiredNumberScheduled"},
    Column{"Current", "integer", "", 0, "Nodes that have its pod.",
           "status.currentNumberScheduled"},
    Column{"Ready", "integer", "", 0, "Pods that are ready.", "status.numberReady"},
    Column{"Up-to-date", "integer", "", 0, "Pods made from the current template.",
           "status.updatedNumberScheduled"},
    Column{"Available", "integer", "", 0, "Pods ready for long enough.", "status.numberAvailable"},
    Column{"Node Selector", "string", "", 0, "Labels of the nodes that it is for.",
           "spec.template.spec.nodeSelector", Show::labels, "<none>"},
    columns::age,
    containers,
    images,
    selector,
};
inline constexpr std::array stateful_set{
    columns::name,
    Column{.name = "Ready",
           .type = "string",
           .description = "Ready pods of those wanted.",
           .make = printers::ready_of_wanted},
    columns::age,
    containers,
    images,
};
inline constexpr std::array job{
    columns::name,
    Column{.name = "Status",
           .type = "string",
           .description = "State of the job.",
           .make = printers::job_status},
    Column{.name = "Completions",
           .type = "string",
           .description = "Pods that succeeded of those needed.",
           .make = printers::job_completions},
    Column{.name = "Duration",
           .type = "string",
           .description = "Time from its start to its end.",
           .make = printers::job_duration},
    columns::age,
    containers,
    images,
    selector,
};
inline constexpr std::array cron_job{
    columns::name,
    Column{"Schedule", "string", "", 0, "When jobs are made, as cron writes it.", "spec.schedule"},
    Column{"Timezone", "string", "", 0, "Time zone of the schedule.", "spec.timeZone", Show::value,
           "<none>"},
    Column{.name = "Suspend",
           .type = "boolean",
           .description = "Whether it makes no jobs for now.",
           .make = printers::cron_job_suspend},
    Column{"Active", "integer", "", 0, "Jobs that run.", "status.active", Show::count},
    Column{"Last Schedule", "string", "", 0, "Time since it last made a job.",
           "status.lastScheduleTime", Show::since, "<none>"},
    columns::age,
    Column{"Containers", "string", "", 1, containers.description,
           "spec.jobTemplate.spec.template.spec", Show::names},
    Column{"Images", "string", "", 1, images.description, "spec.jobTemplate.spec.template.spec",
           Show::images},
    Column{"Selector", "string", "", 1, selector.description, "spec.jobTemplate.spec.selector",
           Show::selector, "<none>"},
};
inline constexpr std::array autoscaler{
    columns::name,
    Column{.name = "Reference",
           .type = "string",
           .description = "What it scales.",
           .make = printers::scale_target},
    Column{.name = "Targets",
           .type = "string",
           .description = "Metrics now, and as they should be.",
           .make = printers::autoscaler_targets},
    Column{"MinPods", "string", "", 0, "Fewest pods.", "spec.minReplicas", Show::value, "<unset>"},
    Column{"MaxPods", "string", "", 0, "Most pods.", "spec.maxReplicas"},
    Column{"Replicas", "string", "", 0, "Pods now.", "status.currentReplicas", Show::value, "0"},
    columns::age,
};
inline constexpr std::array disruption_budget{
    columns::name,
    Column{"Min Available", "string", "", 0, "Pods that must stay.", "spec.minAvailable",
           Show::value, "N/A"},
    Column{"Max Unavailable", "string", "", 0, "Pods that may be gone.", "spec.maxUnavailable",
           Show::value, "N/A"},
    Column{"Allowed Disruptions", "integer", "", 0, "Pods that may be evicted now.",
           "status.disruptionsAllowed"},
    columns::age,
};
inline constexpr std::array pod_template{
    columns::name,
    Column{"Containers", "string", "", 0, containers.description, "template.spec", Show::names},
    Column{"Images", "string", "", 0, images.description, "template.spec", Show::images},
    Column{"Pod Labels", "string", "", 0, "Labels of pods made from it.",
           "template.metadata.labels", Show::labels, "<none>"},
};

}  // namespace workload_columns

inline constexpr std::array all_category{std::string_view("all")};
inline constexpr std::array short_daemon_sets{std::string_view("ds")};
inline constexpr std::array short_stateful_sets{std::string_view("sts")};
inline constexpr std::array short_cron_jobs{std::string_view("cj")};
inline constexpr std::array short_autoscalers{std::string_view("hpa")};
inline constexpr std::array short_budgets{std::string_view("pdb")};
/// That version has a part of the spec in annotations.
inline constexpr std::array autoscaler_v1_content{std::string_view("spec"),
                                                  std::string_view("metadata.annotations")};
inline constexpr std::array job_fields{
    SelectableField{"status.successful", SelectableField::Type::number, "status.succeeded"}};

inline constexpr std::array pod_templates{
    Resource{.kind = {"", "v1", "PodTemplate"},
             .plural = "podtemplates",
             .singular = "podtemplate",
             .storage_prefix = "/registry/podtemplates/",
             .columns = workload_columns::pod_template,
             .has_generation = true,
             .content = kinds::pod_template_content,
             .returns_deleted = true},
};

inline constexpr std::array apps{
    Resource{.kind = {"apps", "v1", "ControllerRevision"},
             .plural = "controllerrevisions",
             .singular = "controllerrevision",
             .storage_prefix = "/registry/controllerrevisions/",
             .columns = workload_columns::controller_revision},
    Resource{.kind = {"apps", "v1", "DaemonSet"},
             .plural = "daemonsets",
             .singular = "daemonset",
             .short_names = short_daemon_sets,
             .categories = all_category,
             .storage_prefix = "/registry/daemonsets/",
             .columns = workload_columns::daemon_set,
             .has_status = true,
             .has_generation = true},
    Resource{.kind = {"apps", "v1", "StatefulSet"},
             .plural = "statefulsets",
             .singular = "statefulset",
             .short_names = short_stateful_sets,
             .categories = all_category,
             .storage_prefix = "/registry/statefulsets/",
             .columns = workload_columns::stateful_set,
             .has_status = true,
             .has_scale = true,
             .has_generation = true,
             .prepare_create = kinds::create_stateful_set,
             .prepare_update = kinds::update_stateful_set},
};

inline constexpr std::array batch{
    Resource{.kind = {"batch", "v1", "CronJob"},
             .plural = "cronjobs",
             .singular = "cronjob",
             .short_names = short_cron_jobs,
             .categories = all_category,
             .storage_prefix = "/registry/cronjobs/",
             .columns = workload_columns::cron_job,
             .has_status = true,
             .has_generation = true},
    Resource{.kind = {"batch", "v1", "Job"},
             .plural = "jobs",
             .singular = "job",
             .categories = all_category,
             .storage_prefix = "/registry/jobs/",
             .columns = workload_columns::job,
             .fields = job_fields,
             .has_status = true,
             .has_generation = true,
             .orphans = true,
             .prepare_create = kinds::create_job},
};

inline constexpr Resource autoscaler{.kind = {"autoscaling", "v2", "HorizontalPodAutoscaler"},
                                     .plural = "horizontalpodautoscalers",
                                     .singular = "horizontalpodautoscaler",
                                     .short_names = short_autoscalers,
                                     .categories = all_category,
                                     .storage_prefix = "/registry/horizontalpodautoscalers/",
                                     .columns = workload_columns::autoscaler,
                                     .has_status = true,
                                     .has_generation = true,
                                     .minor_needed = kinds::minor_needed_by_autoscaler};
inline constexpr std::array autoscaling{
    autoscaler,
    Resource{.kind = {"autoscaling", "v1", "HorizontalPodAutoscaler"},
             .plural = "horizontalpodautoscalers",
             .singular = "horizontalpodautoscaler",
             .short_names = short_autoscalers,
             .categories = all_category,
             .storage_prefix = "/registry/horizontalpodautoscalers/",
             .stored_as = &autoscaler,
             .columns = workload_columns::autoscaler,
             .has_status = true,
             .has_generation = true,
             .content = autoscaler_v1_content,
             .minor_needed = kinds::minor_needed_by_autoscaler,
             .from_storage = kinds::autoscaler_to_v1,
             .to_storage = kinds::autoscaler_from_v1},
};

inline constexpr std::array policy{
    Resource{.kind = {"policy", "v1", "PodDisruptionBudget"},
             .plural = "poddisruptionbudgets",
             .singular = "poddisruptionbudget",
             .short_names = short_budgets,
             .storage_prefix = "/registry/poddisruptionbudgets/",
             .columns = workload_columns::disruption_budget,
             .has_status = true,
             .has_generation = true,
             .unconditional_update = false},
};

}  // namespace tripod::apiserver::rows
