// Any file and any objects get a report that is safe to print, and no claim is ever left out.

#include "firmware/migration/check.h"
#include "firmware/migration/classify.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/check.h"
#include "platform/yaml/yaml.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod;
  using namespace tripod::migration;
  const std::string input(reinterpret_cast<const char*>(data), size);
  const std::vector<ManifestFile> files{{"Chart.yaml", input}, {"a.j2", input}};
  CHECK(!report_text(check_manifests(files)).contains('\033'));

  const auto documents = yaml::parse_all(input);
  if (!documents) return 0;
  std::vector<json::Value> objects;
  for (const yaml::Document& document : *documents) objects.push_back(document.value);
  CHECK(!report_text(check_cluster(objects)).contains('\033'));
  const auto classifications = classify(objects);
  for (std::size_t i = 0; i < objects.size(); ++i)
    CHECK(!classifications[i].is_left_out() ||
          group_kind_of(objects[i]) != "PersistentVolumeClaim");
  return 0;
}
