// Probes and lifecycle handlers.

#include <cctype>
#include <format>

#include "firmware/kube/validation/pods/pods.h"

namespace tripod::kube::validation {

namespace {

/// Exactly one of the handlers, and what it needs.
void check_handler(const Scope& handler, std::initializer_list<std::string_view> kinds) {
  bool one = false;
  for (std::string_view kind : kinds) {
    if (!handler.has(kind)) continue;
    if (one)
      handler.add(forbidden(handler.path.child(kind), "may not specify more than 1 handler type"));
    one = true;
  }
  if (!one) handler.add(required(handler.path, "must specify a handler type"));
  handler.with("exec", [](const Scope& action) {
    const json::Array* command = json::get_array(action.value, "command");
    if (!command || command->empty()) action.add(required(action.path.child("command")));
  });
  handler.with("httpGet", [](const Scope& action) {
    action.require("path");
    check_port(action, "port");
    action.one_of("scheme", {"HTTP", "HTTPS"});
    action.each("httpHeaders", [&action](const Scope& header, std::size_t) {
      const std::string_view name = header.text("name");
      const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-'; };
      if (!name.empty() && std::ranges::all_of(name, fits)) return;
      action.add(invalid(action.path.child("httpHeaders"), name,
                         "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. "
                         "'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')"));
    });
  });
  handler.with("tcpSocket", [](const Scope& action) { check_port(action, "port"); });
  handler.with("grpc", [](const Scope& action) { check_port(action, "port"); });
}

void check_probe(const Scope& container, std::string_view key, bool once) {
  container.with(key, [once](const Scope& probe) {
    check_handler(probe, {"exec", "httpGet", "tcpSocket", "grpc"});
    for (std::string_view field : {"initialDelaySeconds", "timeoutSeconds", "periodSeconds",
                                   "successThreshold", "failureThreshold"}) {
      probe.non_negative(field);
    }
    const auto successes = json::get_int(probe.value, "successThreshold").value_or(1);
    if (once && successes != 1)
      probe.add(invalid(probe.path.child("successThreshold"), successes, "must be 1"));
    const auto grace = json::get_int(probe.value, "terminationGracePeriodSeconds");
    if (grace && *grace <= 0) {
      probe.add(invalid(probe.path.child("terminationGracePeriodSeconds"), *grace,
                        "must be greater than 0"));
    }
    if (grace && !once) {
      probe.add(invalid(probe.path.child("terminationGracePeriodSeconds"), *grace,
                        "must not be set for readinessProbes"));
    }
  });
}

void check_hook(const Scope& hook, std::int64_t grace) {
  check_handler(hook, {"exec", "httpGet", "tcpSocket", "sleep"});
  const auto seconds = json::get_int(hook.value, "sleep", "seconds");
  if (!seconds || (*seconds >= 0 && *seconds <= grace)) return;
  hook.add(invalid(
      hook.path.child("sleep"), *seconds,
      std::format("must be non-negative and less than terminationGracePeriodSeconds ({})", grace)));
}

}  // namespace

void check_probes(const Scope& container, const json::Value& spec, bool init) {
  if (init && container.text("restartPolicy") != "Always") {
    for (std::string_view key : {"lifecycle", "livenessProbe", "readinessProbe", "startupProbe"}) {
      if (container.has(key)) {
        container.add(forbidden(container.path.child(key),
                                "may not be set for init containers without restartPolicy=Always"));
      }
    }
    return;
  }
  check_probe(container, "livenessProbe", true);
  check_probe(container, "readinessProbe", false);
  check_probe(container, "startupProbe", true);
  container.with("lifecycle", [&spec](const Scope& lifecycle) {
    const auto grace = json::get_int(spec, "terminationGracePeriodSeconds").value_or(0);
    for (std::string_view key : {"postStart", "preStop"})
      lifecycle.with(key, [grace](const Scope& hook) { check_hook(hook, grace); });
  });
}

}  // namespace tripod::kube::validation
