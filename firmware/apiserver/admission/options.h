#pragma once
// Which admission plugins there are, and what an AdmissionConfiguration says to them.

#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::os {
class Storage;
}

namespace tripod::apiserver::admission {

/// Whom PodSecurity leaves alone, and what it takes for granted of others.
struct Exemptions {
  std::vector<std::string> namespaces;
  std::vector<std::string> usernames;
  std::vector<std::string> runtime_classes;
  /// Where a namespace has no label: {"enforce": "baseline", "enforce-version": "v1.30", ...}
  json::Value defaults = {};
};

/// EventRateLimit: so many events a second, and so many at once.
struct EventLimit {
  std::string type;  // Server, Namespace, User, SourceAndObject: of what each has so many
  std::int64_t qps = 0;
  std::int64_t burst = 0;
  std::size_t cache_size = 4096;  // how many of them are known at a time
};

/// What DefaultTolerationSeconds gives to pods.
struct DefaultTolerations {
  int not_ready_seconds = 300;
  int unreachable_seconds = 300;
};

/// Named as kube-apiserver's flags.
struct Options {
  std::vector<std::string> enable_admission_plugins;
  std::vector<std::string> disable_admission_plugins;
  Exemptions pod_security_exemptions = {};
  std::vector<EventLimit> event_limits = {};
  DefaultTolerations tolerations = {};
  bool has_local_names = false;  // [ingress] local-names
};

/// Reads the file that admission-control-config-file names, and those that it names. Errors say
/// where.
Result<> read_configuration(os::Storage& storage, const std::string& path, Options& options);

}  // namespace tripod::apiserver::admission
