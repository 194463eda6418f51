#include "firmware/migration/checks/manifests.h"

#include <utility>

#include "firmware/kube/object.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::migration {
namespace {

constexpr Patterns document_files = "*.yaml *.yml *.json";
constexpr Patterns template_files = "*.j2 *.jinja *.tmpl *.tpl *.gotmpl *.template *.jsonnet *.cue";
constexpr Patterns script_files = "*.sh";
constexpr yaml::Limits manifest_limits{
    .depth_max = 128, .bytes_max = std::size_t{32} * 1024 * 1024, .values_max = 4'000'000};

class ManifestReader {
 public:
  ManifestReader(const ManifestFile& file, Manifests& manifests, Findings& findings)
      : file_(file), subject_{file.path}, manifests_(manifests), findings_(findings) {}

  void read() {
    const std::string path = lower(file_.path);
    if (matches_any(script_files, path)) return read_words();
    if (path.ends_with(".json") && !file_.text.contains("apiVersion")) return;
    const bool has_actions = file_.text.contains("{{");
    if (matches_any(template_files, path) || (has_actions && matches_path_end("templates/*", path)))
      return read_lines("it is a template");
    auto documents = yaml::parse_all(file_.text, manifest_limits);
    if (!documents) {
      if (has_actions) return read_lines("it is a template");
      // The parser's message may quote a value.
      return read_lines(file_.text.contains("Secret") ? "it is not valid YAML"
                                                      : documents.error().message);
    }
    for (yaml::Document& document : *documents) read_document(std::move(document.value));
  }

 private:
  void read_document(json::Value document) {
    const std::string_view kind = json::get_string(document, "kind");
    if (document.is_array()) {
      read_words();  // it may be a playbook
      for (json::Value& item : document.get_array()) {
        if (json::find(item, "kind") != nullptr) read_document(std::move(item));
      }
    } else if (kind.ends_with("List") && json::get_array(document, "items") != nullptr) {
      // The API's own lists leave the kind out of their items.
      const json::Value type =
          json::Object{{"apiVersion", json::get_string(document, "apiVersion")},
                       {"kind", kind.substr(0, kind.rfind("List"))}};
      for (json::Value item : json::items_of(document, "items")) {
        if (!item.is_object()) continue;
        json::merge_missing(item, type);
        read_document(std::move(item));
      }
    } else if (!kind.empty() && json::get_object(document, "metadata") != nullptr &&
               kube::kind_of(document).group != "kustomize.config.k8s.io") {
      if (json::find(document, "sops") != nullptr)
        findings_.not_checked.insert(subject_.remark("its values are encrypted"));
      manifests_.objects.push_back(std::move(document));
      manifests_.files.push_back(file_.path);
    } else if (document.is_object() && kind != "Secret") {
      if (kind.empty() && json::find(document, "apiVersion") != nullptr &&
          json::find(document, "metadata") != nullptr)
        findings_.not_checked.insert(subject_.remark("it has an object without a kind"));
      read_charts(document);
      read_remote_resources(document);
      // Compose files and CI workflows name images that do not run in the cluster.
      if (!matches_path_end("*compose*.y*ml .github/*", file_.path))
        manifests_.values.emplace_back(subject_, std::move(document));
    } else if (!document.is_null()) {
      findings_.not_checked.insert(subject_.remark("it has a document that is no object"));
    }
  }

  void read_charts(const json::Value& document) {
    const auto add = [&](const json::Value& entry, std::string_view key, bool is_local) {
      const std::string name = chart_name(json::get_string(entry, key));
      if (name.empty()) return;
      manifests_.charts.emplace_back(
          Subject{"chart " + name, file_.path},
          ChartReference{name, std::string(json::get_string(entry, "namespace")), is_local});
    };
    if (matches_path_end("Chart.yaml requirements.yaml", file_.path)) {
      const auto required = json::items_of(document, "dependencies");
      if (required.empty()) add(document, "name", true);
      for (const json::Value& each : required) add(each, "name", false);
    }
    for (const json::Value& each : json::items_of(document, "helmCharts")) add(each, "name", false);
    for (const json::Value& each : json::items_of(document, "releases")) add(each, "chart", false);
  }

  void read_remote_resources(const json::Value& kustomization) {
    for (const std::string_view list : {"resources", "bases", "components"}) {
      for (const json::Value& each : json::items_of(kustomization, list)) {
        const std::string_view url = json::as_string(each);
        if (!matches_any("*://* github.com/* git@*", url)) continue;
        findings_.not_checked.insert(
            subject_.remark("it names resources that are not in the repository"));
        for (const std::string_view word : words_of(url, "-"))
          findings_.add(recognize(&Dependency::charts, word), subject_);
      }
    }
  }

  void read_words() {
    for (const std::string_view line : split(file_.text, '\n')) {
      for (const std::string_view word : words_of(cut(line, '#').first, "-_."))
        findings_.add(recognize(&Dependency::words, word), subject_, word);
    }
  }

  /// Takes what it can from the lines that have the form "KEY: VALUE".
  void read_lines(std::string_view why) {
    findings_.not_checked.insert(subject_.remark(why));
    json::Array fields;
    std::string group;
    std::string parent;  // the key of the line before, if that had no value
    for (const std::string_view line : split(file_.text, '\n')) {
      const auto parsed = yaml::parse(trim(line), {}, yaml::Scalars::text);
      const std::string outer = std::exchange(parent, {});
      if (!parsed) continue;
      const auto items = json::items_of(parsed->value);
      const json::Value& entry = items.empty() ? parsed->value : items.front();
      if (entry.is_object() && entry.get_object().size() == 1 &&
          entry.get_object().begin()->value().is_null())
        parent = entry.get_object().begin()->key();
      if (json::find(entry, "apiVersion") != nullptr) group = kube::kind_of(entry).group;
      if (line.starts_with("kind:")) {
        const std::string kind =
            kube::GroupKind{group, json::get_string(entry, "kind")}.to_string();
        const Dependency* row = recognize(&Dependency::kinds, kind);
        if (row != nullptr && row->origin != Origin::cluster) findings_.add(row, subject_);
      }
      const std::string_view url = json::get_string(entry, "url");
      const ChartReference chart{
          chart_name(url.starts_with("oci://") ? url : json::get_string(entry, "chart"))};
      findings_.add(recognize(&Dependency::charts, chart.sign()), subject_);
      fields.push_back(json::Object{{outer, entry}});
    }
    // Without its structure, a Secret's values cannot be told from the other lines.
    if (!file_.text.contains("stringData"))
      manifests_.values.emplace_back(subject_, std::move(fields));
  }

  const ManifestFile& file_;
  Subject subject_;
  Manifests& manifests_;
  Findings& findings_;
};

}  // namespace

bool is_checked_file(std::string_view path) {
  const std::string name = lower(path);
  return matches_any(document_files, name) || matches_any(template_files, name) ||
         matches_any(script_files, name);
}

Manifests read_manifests(std::span<const ManifestFile> files, Findings& findings) {
  Manifests manifests;
  for (const ManifestFile& file : files) ManifestReader(file, manifests, findings).read();
  return manifests;
}

}  // namespace tripod::migration
