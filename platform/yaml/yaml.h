#pragma once
// YAML documents as JSON values, with the meaning that Kubernetes' tools give them: that of Go's
// yaml.v2, which is YAML 1.1 without times and numbers of base 60, and of sigs.k8s.io/yaml, which
// makes texts of keys.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::yaml {

struct Limits {
  std::size_t depth_max = 64;
  std::size_t bytes_max = 3 * 1024 * 1024;
  std::size_t values_max = 500'000;  // keys, too, and whatever aliases repeat
};

struct Document {
  json::Value value;
  /// What a strict reader refuses: keys that are said twice, of which the last one counts.
  /// "yaml: unmarshal errors:\n  line 3: key \"a\" already set in map". Empty if there are none.
  std::string duplicates;
};

/// What plain scalars other than null become.
enum class Scalars : std::uint8_t {
  typed,  // 0777 is a number, `no` is false
  text,   // all are strings, as written
};

/// The first document; null when there is none. The text is UTF-8, or UTF-16 with a byte order
/// mark. Errors: too_large, exhausted (a limit), invalid
/// ("yaml: line 3: mapping values are not allowed in this context").
Result<Document> parse(BytesView text, const Limits& limits = {}, Scalars scalars = Scalars::typed);

/// All documents, also the empty ones. The limits hold for them together.
Result<std::vector<Document>> parse_all(BytesView text, const Limits& limits = {});

/// Block style with sorted keys and a line end behind it, as `kubectl get -o yaml` prints.
std::string serialize(const json::Value& value);

}  // namespace tripod::yaml
