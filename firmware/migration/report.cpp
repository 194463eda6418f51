#include "firmware/migration/report.h"

#include <algorithm>
#include <format>

#include "firmware/migration/checks/ranges.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::migration {
namespace {

constexpr std::size_t line_columns = 100;
constexpr std::size_t listed_uses_max = 12;

/// Names and paths come from outside, and must not control the terminal.
std::string without_controls(std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
  return text;
}

std::string shell_word(const std::string& word) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_=.,:/";
  if (word.find_first_not_of(plain) == std::string::npos) return word;
  return std::format("'{}'", join(split(without_controls(word), '\''), "'\\''"));
}

std::string remark_text(const Remark& remark) {
  std::string text = remark.subject;
  if (!remark.file.empty()) text += std::format(" ({})", remark.file);
  if (!remark.detail.empty()) text += ": " + remark.detail;
  return text;
}

class ReportWriter {
 public:
  explicit ReportWriter(const Report& report) : report_(report) {}

  /// What the owner must act on comes last, where a terminal still shows it.
  std::string write() {
    add_workloads(Verdict::works, "Workloads that work as they are");
    add_workloads(Verdict::replaced, "Workloads that something built in replaces");
    add_workloads(Verdict::not_checked, "Workloads that are not checked");
    add_workloads(Verdict::needs_change, "Workloads that need a change");
    add_findings(Verdict::not_checked, "Not checked");
    for (const Remark& each : report_.not_checked) add_line(2, remark_text(each));
    add_findings(Verdict::works, "What keeps working");
    add_findings(Verdict::replaced, "What is replaced");
    add_room();
    add_findings(Verdict::needs_change, "Changes to make");
    add_unsaved();
    add_setup();
    add_summary();
    return std::move(text_);
  }

 private:
  /// The heading appears only if a line follows it.
  void begin_section(std::string_view heading) { heading_ = heading; }

  void add_line(std::size_t indent, std::string text) {
    if (!heading_.empty()) text_ += std::format("{}{}\n", text_.empty() ? "" : "\n", heading_);
    heading_ = {};
    text = without_controls(std::move(text));
    std::string line(indent - 1, ' ');
    for (const std::string_view word : split(text, ' ')) {
      if (line.size() + word.size() >= line_columns && !trim(line).empty()) {
        text_ += line + '\n';
        line.assign(indent + 1, ' ');
      }
      line += std::format(" {}", word);
    }
    text_ += line + '\n';
  }

  void add_workloads(Verdict verdict, std::string_view heading) {
    begin_section(heading);
    for (const WorkloadVerdict& workload : report_.workloads) {
      if (workload.verdict != verdict) continue;
      std::vector<std::string_view> names;
      for (const Finding& finding : report_.findings) {
        if (std::ranges::contains(workload.findings, finding.id)) names.push_back(finding.name);
      }
      add_line(2, remark_text({workload.subject, join(names, "; "), workload.file}));
    }
  }

  void add_findings(Verdict verdict, std::string_view heading) {
    begin_section(heading);
    for (const Finding& finding : report_.findings) {
      if (finding.verdict != verdict) continue;
      add_line(2, std::format("* {}: {}", finding.name, finding.remedy));
      // The import deals with the parts of a cluster, but a repository's owner must find them.
      if (verdict == Verdict::works || (verdict == Verdict::replaced && !report_.is_of_manifests))
        continue;
      const std::size_t listed =
          std::min(finding.uses.size(), verdict == Verdict::needs_change ? listed_uses_max : 3);
      for (std::size_t i = 0; i < listed; ++i) add_line(6, remark_text(finding.uses[i]));
      if (listed < finding.uses.size())
        add_line(6, std::format("and {} more, which -o json lists", finding.uses.size() - listed));
    }
  }

  void add_unsaved() {
    begin_section("Data that the export does not save");
    for (const Remark& each : report_.not_saved) add_line(2, remark_text(each));
    add_line(2, "Every emptyDir starts empty, and what containers wrote outside volumes is gone.");
    add_line(
        2,
        std::format(
            "Programs and files on the hosts, such as Samba, Tailscale, cron jobs, imported images "
            "or k3s's registries.yaml, cannot be seen {}. Look at each machine before you flash "
            "it.",
            report_.is_of_manifests ? "in manifests" : "through the API"));
  }

  void add_room() {
    if (report_.copied.empty()) return;
    begin_section("Claims that are copied, and the room for them");
    constexpr std::array targets{"its own class", "a local volume", "a replicated volume"};
    bool is_estimated = false;
    for (const CopiedClaim& each : report_.copied) {
      is_estimated = is_estimated || !each.used_bytes;
      add_line(2, std::format("{}: {} {}, into {}", each.claim,
                              human_size(each.used_bytes.value_or(each.capacity_bytes)),
                              each.used_bytes ? "used" : "requested",
                              targets.at(static_cast<std::size_t>(each.target))));
    }
    add_line(
        2, std::format("The folder needs about {}. The boards together need {} for local "
                       "volumes and {} for both copies of replicated ones, beside their images.",
                       human_size(report_.room.folder_bytes), human_size(report_.room.local_bytes),
                       human_size(report_.room.replicated_bytes)));
    if (is_estimated)
      add_line(
          2,
          "A claim whose use is not known counts with its request. Most hold less, but a local "
          "volume can hold more.");
    if (report_.is_of_manifests)
      add_line(2, "The claims of charts and StatefulSets are not counted.");
  }

  void add_setup() {
    begin_section("Set-up of the new cluster");
    const auto lacks = [&](std::string_view name) {
      return !std::ranges::contains(report_.setup, name, &SetupArgument::name);
    };
    if (lacks(service_range_argument))
      add_line(2, std::format("The default range of Services, {}, fits.", default_service_range));
    if (lacks(pod_range_argument))
      add_line(2, std::format("The default range of pods, {}, fits.", default_pod_range));
    if (report_.setup.empty()) return;
    std::string command = "    tripod adopt --dir home";
    for (const SetupArgument& each : report_.setup) {
      add_line(2, std::format("{}: {}", each.name, each.reason));
      command += " \\\n      " + shell_word(std::format("{}={}", each.name, each.value));
    }
    text_ += std::format("\n{}\n", command);
  }

  void add_summary() {
    const auto count = [&](Verdict verdict) {
      return std::ranges::count(report_.workloads, verdict, &WorkloadVerdict::verdict);
    };
    begin_section("Summary");
    add_line(2, std::format("Workloads: {} working, {} replaced, {} to change, {} not checked.",
                            count(Verdict::works), count(Verdict::replaced),
                            count(Verdict::needs_change), count(Verdict::not_checked)));
    add_line(2, std::format(
                    "Changes to make: {}. Places with data that are not saved: {}.",
                    std::ranges::count(report_.findings, Verdict::needs_change, &Finding::verdict),
                    report_.not_saved.size()));
    add_line(2,
             std::format("Objects read: {}. {} not checked: {}.", report_.objects,
                         report_.is_of_manifests ? "Files" : "Kinds", report_.not_checked.size()));
    if (report_.is_of_manifests)
      add_line(2,
               "Charts, templates and kustomizations were not rendered. Check the running cluster, "
               "or the output of `helm template`, to see what they make.");
  }

  const Report& report_;
  std::string text_;
  std::string_view heading_;
};

}  // namespace

std::string report_text(const Report& report) {
  return ReportWriter(report).write();
}

}  // namespace tripod::migration
