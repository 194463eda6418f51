#include "firmware/migration/check.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/checks/checks.h"
#include "firmware/migration/checks/manifests.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/encoding/byte_order_mark.h"
#include "platform/json/items.h"

namespace tripod::migration {
namespace {

/// The objects whose findings are also those of the workload.
std::vector<std::size_t> parts_of_workload(std::size_t index, const Inventory& objects) {
  const json::Value& workload = objects[index];
  std::vector<std::string> ids = required_ids(workload);
  for (const json::Value& claim : json::items_of(workload, "spec", "volumeClaimTemplates"))
    ids.push_back(object_id("PersistentVolumeClaim", kube::namespace_of(workload),
                            std::format("{}-{}-0", kube::name_of(claim), kube::name_of(workload))));
  std::vector parts{index};
  for (const std::string& id : ids) {
    if (const auto part = objects.index_of(id)) parts.push_back(*part);
  }
  for (const std::size_t service : objects.of_kind("Service")) {
    if (kube::namespace_of(objects[service]) == kube::namespace_of(workload) &&
        selects(json::get_object(objects[service], "spec", "selector"), workload))
      parts.push_back(service);
  }
  return parts;
}

/// `otherwise` holds unless one of the rows has a worse verdict.
WorkloadVerdict verdict_by(const std::set<const Dependency*>& rows, const Subject& subject,
                           Verdict otherwise) {
  WorkloadVerdict result{subject.name, subject.file};
  for (const Verdict verdict : {Verdict::needs_change, Verdict::not_checked, otherwise}) {
    result.verdict = verdict;
    for (const Dependency* row : rows) {
      if (row->verdict == verdict && verdict != Verdict::works)
        result.findings.emplace_back(row->id);
    }
    if (!result.findings.empty()) break;
  }
  return result;
}

void add_workloads(const Source& source, const Findings& findings, Report& report) {
  for (std::size_t i = 0; i < source.objects.size(); ++i) {
    const json::Value& object = source.objects[i];
    const json::Value* pod = pod_of(object);
    const bool is_unrendered = source.is_of_manifests && !installed_charts(object).empty();
    if (!is_unrendered && (pod == nullptr || is_made_by_workload(object))) continue;
    const Subject subject = source.subject(i);
    const bool is_left_out = source.classifications[i].is_left_out();
    std::set<const Dependency*> rows;
    for (const std::size_t part :
         is_left_out ? std::vector{i} : parts_of_workload(i, source.objects)) {
      for (const Dependency* row : findings.rows_of(source.subject(part))) rows.insert(row);
    }
    // A workload without an image is a patch for another.
    const Verdict unaffected = images_of(object).empty() ? Verdict::not_checked : Verdict::works;
    report.workloads.push_back(
        verdict_by(rows, subject, is_left_out ? Verdict::replaced : unaffected));

    const auto is_empty_dir = [](const json::Value& volume) {
      return json::find(volume, "emptyDir") != nullptr;
    };
    if (!is_left_out && pod != nullptr &&
        std::ranges::any_of(json::items_of(*pod, "spec", "volumes"), is_empty_dir))
      report.with_empty_dir.push_back(subject.name);
  }
}

Report make_report(const Source& source, const ClaimUsage& usage, Findings& findings) {
  Report report;
  report.is_of_manifests = source.is_of_manifests;
  report.objects = static_cast<std::int64_t>(source.objects.size());
  check_objects(source, findings);
  check_claims(source, usage, findings, report);
  report.setup = check_setup(source, findings);
  add_workloads(source, findings, report);
  report.findings = findings.list();
  report.not_saved.assign(findings.not_saved.begin(), findings.not_saved.end());
  report.not_checked.assign(findings.not_checked.begin(), findings.not_checked.end());
  return report;
}

}  // namespace

Report check_cluster(std::span<const json::Value> objects, const ClaimUsage& usage) {
  Source source{Inventory(objects), classify(objects), plan_storage(objects)};
  source.ranges = ranges_of_cluster(source.objects);
  Findings findings;
  return make_report(source, usage, findings);
}

Report check_manifests(std::span<const ManifestFile> files) {
  std::vector<ManifestFile> decoded;
  for (const ManifestFile& file : files)
    decoded.push_back({file.path, decode_by_byte_order_mark(file.text).value_or(file.text)});
  Findings findings;
  const Manifests manifests = read_manifests(decoded, findings);
  const Source source{.objects = Inventory(manifests.objects),
                      .classifications = classify(manifests.objects),
                      .storage = plan_storage(manifests.objects),
                      .files = manifests.files,
                      .ranges = ranges_of_manifests(decoded),
                      .is_of_manifests = true};
  for (const auto& [subject, values] : manifests.values)
    check_field({}, values, subject, source, findings);
  std::vector<WorkloadVerdict> charts;
  for (const auto& [subject, chart] : manifests.charts) {
    const Dependency* row = recognize(&Dependency::charts, chart.sign());
    findings.add(row, subject);
    if (row == nullptr || row->verdict == Verdict::works) {
      charts.push_back({subject.name, subject.file, Verdict::not_checked});
    } else {
      charts.push_back({subject.name, subject.file, row->verdict, {std::string(row->id)}});
    }
  }
  Report report = make_report(source, {}, findings);
  report.workloads.insert(report.workloads.end(), charts.begin(), charts.end());
  return report;
}

}  // namespace tripod::migration
