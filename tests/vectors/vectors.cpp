// vectors FOLDER...: reads each vector of upstream in its three forms and writes the three forms
// from each. Prints what differs, and how many kinds are the same in all nine ways. Versions that
// are not served are left out. So are the fields that the tables lack; the importer reports those.

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "firmware/kube/decode/decode.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "platform/yaml/yaml.h"

namespace {

using namespace tripod;
using namespace tripod::kube;

std::string contents_of(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

/// One kind in one version; what is there of it is the same in all forms.
class Vector {
 public:
  explicit Vector(const std::filesystem::path& json_file)
      : name_(json_file.stem().string()),
        json_(contents_of(json_file)),
        yaml_(contents_of(std::filesystem::path(json_file).replace_extension("yaml"))),
        protobuf_(contents_of(std::filesystem::path(json_file).replace_extension("pb"))) {}

  /// Nullopt: the tables lack its kind.
  std::optional<bool> passes() {
    auto wanted = json::parse(json_);
    if (!wanted) return says("JSON", wanted.error().message);
    wanted_ = std::move(*wanted);
    const std::string_view kind = json::get_string(wanted_, "kind");
    const GroupVersion version = parse_group_version(json::get_string(wanted_, "apiVersion"));
    type_ = schema::find_type(version.group, version.version, kind);
    if (!type_) type_ = schema::find_type("meta.k8s.io", "v1", kind);
    // The one kind that travels without a name of its own.
    if (!type_ && kind.empty()) type_ = schema::find_type("meta.k8s.io", "v1", "WatchEvent");
    if (!type_) return std::nullopt;
    std::vector<std::string> unknown;
    if (const auto fits = conform(*type_, wanted_, unknown); !fits)
      return says("JSON", fits.error().message);
    has_unknown_fields_ = !unknown.empty();
    if (!has_unknown_fields_) wanted_ = *json::parse(json_);

    bool good = writes_all("JSON", conformed(wanted_));
    auto from_yaml = yaml::parse(yaml_);
    if (!from_yaml) return says("YAML", from_yaml.error().message);
    good &= from_yaml->duplicates.empty() && writes_all("YAML", conformed(from_yaml->value));
    return writes_all("protobuf", protobuf::decode(protobuf_, type_)) && good;
  }

  bool has_unknown_fields() const { return has_unknown_fields_; }

 private:
  Result<json::Value> conformed(json::Value document) const {
    std::vector<std::string> unknown;
    TRY(conform(*type_, document, unknown));
    return document;
  }

  bool writes_all(std::string_view form, const Result<json::Value>& read) const {
    if (!read) return says(form, read.error().message);
    if (!json::equal(*read, wanted_)) return says(form, "read as " + json::serialize(*read));
    auto again = yaml::parse(yaml::serialize(*read));
    if (!again || !json::equal(again->value, wanted_)) return says(form, "YAML written otherwise");
    auto bytes = protobuf::encode(*type_, *read);
    if (!bytes) return says(form, "as protobuf: " + bytes.error().message);
    if (*bytes == protobuf_) return true;
    if (has_unknown_fields_) {
      const auto decoded = protobuf::decode(*bytes, type_);
      return (decoded && json::equal(*decoded, wanted_)) ||
             says(form, "protobuf written otherwise");
    }
    const auto at = std::ranges::mismatch(*bytes, protobuf_).in1 - bytes->begin();
    return says(form, std::format("{} bytes of protobuf, expected {}; they differ at {}",
                                  bytes->size(), protobuf_.size(), at));
  }

  bool says(std::string_view form, std::string_view what) const {
    std::printf("%s\n", std::format("{} from {}: {}", name_, form, what).c_str());
    return false;
  }

  std::string name_;
  std::string json_;
  std::string yaml_;
  std::string protobuf_;
  json::Value wanted_;
  const schema::Type* type_ = nullptr;
  bool has_unknown_fields_ = false;
};

}  // namespace

int main(int count, char** words) {
  int passed = 0;
  int failed = 0;
  int partial = 0;
  for (int i = 1; i < count; ++i) {
    for (const auto& entry : std::filesystem::directory_iterator(words[i])) {
      if (entry.path().extension() != ".json") continue;
      Vector vector(entry.path());
      const std::optional<bool> passes = vector.passes();
      if (passes) ++(!*passes ? failed : vector.has_unknown_fields() ? partial : passed);
    }
  }
  std::printf("%d kinds the same in all forms, %d in the fields that are known, %d not\n", passed,
              partial, failed);
  return failed == 0 && passed > partial ? 0 : 1;
}
