#pragma once
// The variables of a container, as Kubernetes makes them: the image's, services, what the pod says,
// with references to other objects and to the pod itself. Pure.

#include <string>
#include <vector>

#include "firmware/kubelet/making/references.h"
#include "platform/base/result.h"

namespace tripod::kubelet {

/// More than the kernel starts any program with (execve(2)). References multiply what little text
/// says: it must not become more than this in the server.
inline constexpr std::size_t words_bytes_max = 4 * 1024 * 1024;

/// In order; a name comes once.
class Variables {
 public:
  void set(std::string_view name, std::string value);
  const std::string* find(std::string_view name) const;
  /// "NAME=value" of the image or the runtime. expand() does not see it, unless set() replaces it.
  void inherit(std::string_view line);
  const std::string* find_for_expansion(std::string_view name) const;
  /// "NAME=value"
  std::vector<std::string> lines() const;
  /// Fails with `too_large` above words_bytes_max or count_max, and when so much was set and
  /// replaced again that it took several times the work of these.
  Result<> check_size() const;
  /// About what they take of this program's memory.
  std::size_t memory_bytes() const;

  static constexpr std::size_t count_max = 65'536;

 private:
  std::vector<std::pair<std::string, std::string>> entries_;
  std::map<std::string, std::size_t, std::less<>> places_;  // in `entries_`, by name
  std::vector<bool> inherited_;                             // beside `entries_`
  std::size_t bytes_ = 0;
  std::uint64_t work_bytes_ = 0;  // of all that was ever set
};

/// The files of `fileKeyRef` that exist, by volume and path.
using EnvFiles = std::map<std::pair<std::string, std::string>, Bytes>;

/// What fields of a pod may be asked for, beside what stands in it.
struct PodFacts {
  const json::Value& pod;
  std::vector<std::string> ips;
  std::vector<std::string> host_ips;
  const json::Value* allocatable = nullptr;  // of the node, for limits that a container lacks
  EnvFiles env_files = {};
};

/// `fieldRef`: "metadata.name", "metadata.labels['app']", "status.podIP", and so on. Fails with
/// `invalid` on another one.
Result<std::string> field_of(const PodFacts& facts, std::string_view path);
/// `resourceFieldRef` of that container.
Result<std::string> resource_of(const PodFacts& facts, const json::Value& container,
                                const json::Value& reference);

/// "$(NAME)" is replaced by a variable that is there; "$$" is "$". What is too long for a program
/// is cut, but stays too long.
std::string expand(std::string_view text, const Variables& variables);

/// For each service with an address that the pod may know of: WEB_SERVICE_HOST, WEB_SERVICE_PORT
/// and the names that Docker had. `services`: those of the pod's namespace, and `kubernetes`.
/// Stops when check_size() fails.
void add_services(const std::vector<kube::ObjectPtr>& services, Variables& variables);

/// What `container` says, added to `variables`. Fails with `not_found` on an object or a key that
/// is missing and not optional, in the words of kubelets; as check_size() when they are too many.
Result<> add_own(const json::Value& container, const PodFacts& facts, const Objects& objects,
                 Variables& variables);

}  // namespace tripod::kubelet
