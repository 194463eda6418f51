#pragma once
// Rows of what nodes and containers use (metrics.k8s.io), with the columns of a metrics server. For
// rows.cpp.

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/printers/printers.h"

namespace tripod::apiserver::rows {

namespace usage_columns {

inline constexpr Column window{
    "Window", "string", "duration", 0, "The time that the CPU is a mean of.", "window"};
inline constexpr std::array node{
    columns::name,
    Column{"cpu", "string", "quantity", 0, "Cores in use.", "usage.cpu"},
    Column{"memory", "string", "quantity", 0, "Memory in use.", "usage.memory"},
    window,
};
inline constexpr std::array pod{
    columns::name,
    Column{.name = "cpu",
           .type = "string",
           .format = "quantity",
           .description = "Cores that its containers use.",
           .make = printers::used_cpu},
    Column{.name = "memory",
           .type = "string",
           .format = "quantity",
           .description = "Memory that its containers use.",
           .make = printers::used_memory},
    window,
};

}  // namespace usage_columns

constexpr Resource node_metrics(std::string_view version) {
  return {.kind = {"metrics.k8s.io", version, "NodeMetrics"},
          .plural = "nodes",
          .singular = "nodemetrics",
          .namespaced = false,
          .columns = usage_columns::node,
          .shows_components = true};
}

constexpr Resource pod_metrics(std::string_view version) {
  return {.kind = {"metrics.k8s.io", version, "PodMetrics"},
          .plural = "pods",
          .singular = "podmetrics",
          .columns = usage_columns::pod,
          .shows_components = true};
}

inline constexpr std::array usage{node_metrics("v1"), pod_metrics("v1"), node_metrics("v1beta1"),
                                  pod_metrics("v1beta1")};

}  // namespace tripod::apiserver::rows
