#include "firmware/operations/updates/notes/findings.h"

#include "firmware/admin/context.h"
#include "firmware/kube/cel/program.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

namespace cel = kube::cel;

constexpr std::uint64_t note_cost_max = 10'000'000;  // for each object
constexpr std::size_t note_names_max = 20;           // in one sentence

struct NoteCheck {
  std::vector<std::string> lists = {};
  std::vector<std::string> related = {};
  std::string match = {};
  std::size_t above = 0;
  std::string unchecked = {};

  static void fields(auto& self, auto visit) {
    visit("lists", self.lists);
    visit("related", self.related);
    visit("match", self.match);
    visit("above", self.above);
    visit("unchecked", self.unchecked);
  }

  std::vector<std::string> all_lists() const {
    std::vector<std::string> all = lists;
    all.insert(all.end(), related.begin(), related.end());
    return all;
  }
};

/// Nothing if the note has no check, or one with a key, a type or a list that is not known here.
std::optional<NoteCheck> check_of_note(const UpgradeNote& note) {
  NoteCheck check;
  json::read_fields(note.check, check);
  json::Value given = note.check;
  const json::Value understood = json::write_fields(check);
  if (check.lists.empty()) return std::nullopt;
  json::merge_missing(given, understood);
  if (!json::equal(given, understood)) return std::nullopt;
  for (const std::string& list : check.all_lists()) {
    if (list != boards_list && !list.starts_with(kube::discovery_path("", "v1")) &&
        !list.starts_with(kube::discovery_path("") + "/"))
      return std::nullopt;
  }
  return check;
}

std::string label_in_note(const json::Value& object) {
  const std::string name_space = text_at(object, "metadata", "namespace");
  return std::format("{} {}{}{}", text_at(object, "kind"), name_space,
                     name_space.empty() ? "" : "/", text_at(object, "metadata", "name"));
}

void match_note(const cel::Program& program, const json::Value& object, const json::Value& related,
                NoteFinding& finding) {
  cel::Run run(note_cost_max);
  const cel::Variable variables[] = {{"object", cel::of_json(run, object, nullptr)},
                                     {"related", cel::of_json(run, related, nullptr)}};
  const json::Value result = cel::to_json(run, cel::evaluate(program, variables, run));
  std::vector<std::string> details;
  json::read_fields(result, details);
  if (run.is_over() || (!result.is_bool() && !result.is_array())) {
    finding.unchecked.insert(
        std::format("The check fails for at least one {}.", text_at(object, "kind")));
  } else if (!details.empty()) {
    finding.found.push_back(std::format("{} ({})", label_in_note(object), join(details, ", ")));
  } else if (result.is_bool() && result.get_bool()) {
    finding.found.push_back(label_in_note(object));
  }
}

std::string describe_finding(const NoteFinding& finding) {
  const UpgradeNote& note = finding.note;
  std::string text = std::format("Upgrade note of {}{}: {}\n", note.version,
                                 finding.unchecked.empty() ? "" : " (unchecked)", note.title);
  if (!note.change.empty()) text += std::format("  {}\n", note.change);
  std::vector<std::string> names = finding.found;
  if (names.size() > note_names_max) {
    names.resize(note_names_max);
    names.push_back(std::format("and {} more", finding.found.size() - note_names_max));
  }
  if (!names.empty()) text += std::format("  Found: {}.\n", join(names, ", "));
  for (const std::string& reason : finding.unchecked) text += std::format("  {}\n", reason);
  return text + "  -> " + note.remedy;
}

}  // namespace

std::vector<std::string> lists_read_by(const UpgradeNote& note) {
  return check_of_note(note).value_or(NoteCheck()).all_lists();
}

NoteFinding evaluate_note(const UpgradeNote& note, const NoteListings& listings) {
  NoteFinding finding{note};
  if (!note.unchecked.empty()) finding.unchecked.insert(note.unchecked);
  if (note.check.is_null() && !note.unchecked.empty()) return finding;
  const std::optional<NoteCheck> check = check_of_note(note);
  const cel::Declaration variables[] = {{.name = "object"}, {.name = "related"}};
  const auto program = cel::Program::compile(check ? check->match : "", variables);
  if (!check || !program) {
    finding.unchecked.insert("This version of tripod cannot run the note's check.");
    return finding;
  }
  for (const std::string& list : check->all_lists()) {
    CHECK(listings.contains(list), list);
    if (!listings.at(list).gap.empty()) finding.unchecked.insert(listings.at(list).gap);
  }
  json::Value related = json::Array();
  for (const std::string& list : check->related) {
    for (const json::Value& object : listings.at(list).items) related.get_array().push_back(object);
  }
  for (const std::string& list : check->lists) {
    for (const json::Value& object : listings.at(list).items)
      match_note(**program, object, related, finding);
  }
  if (finding.found.size() <= check->above) finding.found.clear();
  if (!finding.found.empty() && !check->unchecked.empty())
    finding.unchecked.insert(check->unchecked);
  return finding;
}

std::string describe_findings(std::span<const NoteFinding> findings) {
  if (findings.empty()) return "No upgrade note concerns this cluster.";
  std::vector<std::string> paragraphs;
  std::ranges::transform(findings, std::back_inserter(paragraphs), describe_finding);
  return printable(join(paragraphs, "\n\n"));
}

json::Value findings_as_json(std::span<const NoteFinding> findings) {
  json::Array all;
  for (const auto& [note, found, unchecked] : findings) {
    const std::vector reasons(unchecked.begin(), unchecked.end());
    all.push_back(json::Object{{"version", note.version},
                               {"id", note.id},
                               {"title", note.title},
                               {"change", note.change},
                               {"remedy", note.remedy},
                               {"found", json::write_fields(found)},
                               {"unchecked", json::write_fields(reasons)}});
  }
  return all;
}

}  // namespace tripod::operations
