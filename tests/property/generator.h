#pragma once
// Cases of the property test: a few objects of one namespace that refer to each other, with one or
// two fields at their limits. The same seed gives the same case as long as the schema tables, the
// validation and objects.json stay the same.

#include "tests/property/budget.h"
#include "tests/property/inflate.h"

namespace tripod::property {

/// Of all objects of a case.
inline constexpr std::string_view case_namespace = "tenant";

struct CaseObject {
  std::string collection;  // "/api/v1/namespaces/tenant/pods"
  std::string name;
  std::string text;
  std::string invalid_text;  // empty unless one of its fields is inflated
};

struct Case {
  std::string description;          // "Pod:spec.tolerations~2", as Generator::from_text() reads it
  std::vector<CaseObject> objects;  // in the order of their creation
  std::chrono::seconds duration{};  // until controllers have acted on them
  Size size;
};

struct CaseOptions {
  std::size_t bytes_max = 0;  // that the inflated fields add
  std::size_t fields_max = 2;
};

class Generator {
 public:
  /// `path`: of objects.json.
  static Result<Generator> open(const std::string& path);

  Case from_seed(std::uint64_t seed, const CaseOptions& options) const;
  /// Words of the form "OBJECT:PATH[~VARIANT]"; the first one names the subject of the case.
  Result<Case> from_text(std::string_view text, const CaseOptions& options) const;

  const json::Value& data() const { return data_; }
  const kube::schema::Type& type_of(std::string_view object) const;

 private:
  class Draft;
  explicit Generator(json::Value data) : data_(std::move(data)) {}

  json::Value data_;
};

}  // namespace tripod::property
