#include "firmware/migration/checks/findings.h"

#include <format>

#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::migration {

Subject Source::subject(std::size_t index) const {
  const json::Value& object = objects[index];
  return {std::format("{} {}", json::get_string(object, "kind"), kube::key_of(object)),
          is_of_manifests ? files[index] : ""};
}

void Findings::add(const Dependency* row, const Subject& subject, std::string_view detail) {
  if (row == nullptr) return;
  std::set<std::string>& details = details_[row][subject];
  if (!detail.empty()) details.emplace(detail);
}

void Findings::add(std::string_view id, const Subject& subject, std::string_view detail) {
  add(&dependency(id), subject, detail);
}

void Findings::remove(std::string_view id) {
  details_.erase(&dependency(id));
}

bool Findings::has(std::string_view id) const {
  return details_.contains(&dependency(id));
}

std::set<std::string> Findings::details_of(std::string_view id) const {
  std::set<std::string> all;
  if (!has(id)) return all;
  for (const auto& [subject, details] : details_.at(&dependency(id)))
    all.insert(details.begin(), details.end());
  return all;
}

std::vector<const Dependency*> Findings::rows_of(const Subject& subject) const {
  std::vector<const Dependency*> rows;
  for (const auto& [row, subjects] : details_) {
    if (subjects.contains(subject)) rows.push_back(row);
  }
  return rows;
}

std::vector<Finding> Findings::list() const {
  std::vector<Finding> findings;
  for (const auto& [row, subjects] : details_) {
    Finding finding{std::string(row->id), std::string(row->name), row->verdict,
                    std::string(row->remedy)};
    for (const auto& [subject, details] : subjects)
      finding.uses.push_back(subject.remark(join(details, "; ")));
    findings.push_back(std::move(finding));
  }
  return findings;
}

}  // namespace tripod::migration
