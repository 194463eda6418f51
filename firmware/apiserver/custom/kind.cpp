#include "firmware/apiserver/custom/kind.h"

#include <algorithm>
#include <format>
#include <list>
#include <tuple>

#include "firmware/apiserver/kinds/columns.h"
#include "firmware/kube/cel/rules/rules.h"
#include "firmware/kube/decode/decode.h"
#include "firmware/kube/object.h"
#include "firmware/kube/structural/schema.h"
#include "platform/base/text.h"

namespace tripod::apiserver::custom {

namespace {

namespace schema = kube::schema;

void create_custom(json::Value& object, const WriteContext&) {
  // The server makes room for a status; here it may be one that the schema does not allow.
  const json::Object* status = json::get_object(object, "status");
  if (status && status->empty()) json::erase(object, {"status"});
}

/// Whatever is no metadata is content, for nobody knows what it means.
void update_custom(json::Value& object, const json::Value& old, const WriteContext&) {
  const auto differs = [](const json::Value& left, const json::Value& right) {
    return std::ranges::any_of(left.get_object(), [&right](const auto& member) {
      const std::string_view key = member.key();
      return key != "metadata" && !json::equal_semantic(&member.value(), json::find(right, key));
    });
  };
  if (differs(object, old) || differs(old, object)) {
    json::set(object, {"metadata", "generation"}, json::Value(kube::generation_of(old) + 1));
  }
}

void update_custom_status(json::Value& object, const json::Value& old, const WriteContext&) {
  const json::Value* wanted = json::find(object, "status");
  json::Value kept = old;
  if (wanted) {
    json::Value status = *wanted;
    json::set(kept, {"status"}, std::move(status));
  } else {
    json::erase(kept, {"status"});
  }
  object = std::move(kept);
}

void from_storage(const Resource& row, json::Value& object) {
  kube::convert(row.type(), object);
}
void to_storage(const Resource& row, json::Value& object) {
  kube::convert(row.stored().type(), object);
}

std::string_view without_dot(std::string_view path) {
  path.remove_prefix(path.starts_with('.') ? 1 : 0);
  return path;
}

/// One version, with the tables that its row points at.
struct Version {
  explicit Version(const json::Value& open_api_schema)
      : tree(open_api_schema), rules(kube::cel::RuleTree::compile(open_api_schema, tree.root())) {}

  kube::structural::Tree tree;
  std::unique_ptr<const kube::cel::RuleTree> rules;
  kube::structural::Structure structure{};
  schema::Package package{};
  std::array<schema::Field, 3> fields{};
  std::array<schema::Field, 4> list_fields{};
  schema::Type type{};
  schema::Type list{};
  std::vector<Column> columns;
  std::vector<SelectableField> selectable;
  ScalePaths scale{};
  Resource row{};
};

class Kind {
 public:
  /// False when it lacks what validation demands.
  bool read(const json::Value& definition, const SharedText& text);
  const std::list<Version>& versions() const { return versions_; }

 private:
  std::string_view keep(std::string text) { return texts_.emplace_back(std::move(text)); }
  std::string_view text_at(const json::Value& value, std::string_view key) {
    return keep(std::string(json::get_string(value, key)));
  }
  std::span<const std::string_view> list_at(const json::Value& value, std::string_view key);
  void make_type(Version& version, const SharedText& definition, std::string_view name);
  void make_columns(Version& version, const json::Value& source);
  void make_row(Version& version, const json::Value& source, const json::Array& versions);
  void make_selectable();

  std::list<std::string> texts_;
  std::list<std::vector<std::string_view>> lists_;
  std::list<Version> versions_;
  std::vector<const schema::Type*> types_;              // of the versions
  std::vector<std::string_view> selectable_;            // paths that any version offers
  std::vector<std::vector<std::string_view>> offered_;  // by each version
  Resource common_{};                                   // what all versions share
  std::string_view list_kind_;
  json::Value conversion_;  // null: versions differ in their schemas alone
};

std::span<const std::string_view> Kind::list_at(const json::Value& value, std::string_view key) {
  std::vector<std::string_view>& list = lists_.emplace_back();
  if (const json::Array* texts = json::get_array(value, key)) {
    for (const json::Value& text : *texts) list.push_back(keep(std::string(json::as_string(text))));
  }
  return list;
}

bool Kind::read(const json::Value& definition, const SharedText& text) {
  const json::Value* spec = json::find(definition, "spec");
  const json::Value* names = json::find(definition, "status", "acceptedNames");
  const json::Array* versions = spec ? json::get_array(*spec, "versions") : nullptr;
  if (!names || !versions) return false;
  common_.kind.group = text_at(*spec, "group");
  common_.kind.kind = text_at(*names, "kind");
  common_.plural = text_at(*names, "plural");
  common_.singular = text_at(*names, "singular");
  common_.short_names = list_at(*names, "shortNames");
  common_.categories = list_at(*names, "categories");
  common_.namespaced = json::get_string(*spec, "scope") == "Namespaced";
  common_.storage_prefix =
      keep(std::format("/registry/{}/{}/", common_.kind.group, common_.plural));
  list_kind_ = text_at(*names, "listKind");
  if (json::get_string(*spec, "conversion", "strategy") == "Webhook") {
    const json::Value* webhook = json::find(*spec, "conversion", "webhook");
    conversion_ = webhook ? *webhook : json::Value(json::Object());
    selectable_.emplace_back("apiVersion");  // tells which objects are to be converted
  }
  if (common_.kind.kind.empty() || common_.plural.empty()) return false;
  const Resource* stored = nullptr;
  for (const json::Value& source : *versions) {
    const json::Value* open_api_schema = json::find(source, "schema", "openAPIV3Schema");
    if (!open_api_schema) return false;
    Version& version = versions_.emplace_back(*open_api_schema);
    make_type(version, text, text_at(source, "name"));
    types_.push_back(&version.type);
    make_columns(version, source);
    make_row(version, source, *versions);
    if (json::get_bool(source, "storage")) stored = &version.row;
  }
  make_selectable();
  for (Version& version : versions_) {
    version.structure.versions = types_;
    if (&version.row == stored) continue;
    version.row.stored_as = stored;
    if (!conversion_.is_null()) continue;  // a webhook does that
    version.row.from_storage = from_storage;
    version.row.to_storage = to_storage;
  }
  return stored != nullptr;
}

void Kind::make_type(Version& version, const SharedText& definition, std::string_view name) {
  const auto meta = [](std::string_view of) {
    return schema::Field{.name = "metadata",
                         .type = &schema::must_find_type("meta.k8s.io", "v1", of),
                         .number = 1,
                         .kind = schema::Kind::object};
  };
  std::string reversed;  // "com.example.v1"
  for (std::string_view rest = common_.kind.group; !rest.empty();) {
    const std::size_t dot = rest.rfind('.');
    const std::size_t begin = dot == rest.npos ? 0 : dot + 1;
    reversed += std::string(rest.substr(begin)) + ".";
    rest = rest.substr(0, dot == rest.npos ? 0 : dot);
  }
  version.package = {
      .name = keep(reversed + std::string(name)), .group = common_.kind.group, .version = name};
  const schema::Field kind{.name = "kind", .omit_empty = true};
  const schema::Field api_version{.name = "apiVersion", .omit_empty = true};
  version.fields = {api_version, kind, meta("ObjectMeta")};
  version.structure = {.root = &version.tree.root(),
                       .list = &version.list,
                       .rules = version.rules.get(),
                       .definition = definition,
                       .conversion = conversion_.is_null() ? nullptr : &conversion_};
  version.type = {.name = common_.kind.kind,
                  .package = &version.package,
                  .fields = version.fields,
                  .is_kind = true,
                  .structure = &version.structure};
  version.list_fields = {api_version, kind, meta("ListMeta"),
                         schema::Field{.name = "items",
                                       .type = &version.type,
                                       .number = 2,
                                       .kind = schema::Kind::object,
                                       .container = schema::Container::list,
                                       .required = true}};
  version.list = {.name = list_kind_,
                  .package = &version.package,
                  .fields = version.list_fields,
                  .is_kind = true};
}

void Kind::make_columns(Version& version, const json::Value& source) {
  version.columns.push_back(columns::name);
  const json::Array* columns = json::get_array(source, "additionalPrinterColumns");
  if (!columns || columns->empty()) {
    version.columns.push_back({.name = "Age",
                               .type = "date",
                               .format = {},
                               .description = columns::age.description,
                               .path = ".metadata.creationTimestamp",
                               .show = Show::found});
    return;
  }
  for (const json::Value& column : *columns) {
    const std::string_view path = text_at(column, "jsonPath");
    std::string_view description = text_at(column, "description");
    if (description.empty()) {
      description =
          keep(std::format("Custom resource definition column (in JSONPath format): {}", path));
    }
    version.columns.push_back(
        {.name = text_at(column, "name"),
         .type = text_at(column, "type"),
         .format = text_at(column, "format"),
         .priority = static_cast<std::int32_t>(json::get_int(column, "priority").value_or(0)),
         .description = description,
         .path = path,
         .show = Show::found});
  }
}

/// What its author says, or which newer version should be used instead.
std::string deprecation_of(const json::Value& source, const json::Array& versions,
                           const Resource& row) {
  if (!json::get_bool(source, "deprecated")) return {};
  if (const std::string_view stated = json::get_string(source, "deprecationWarning");
      !stated.empty())
    return std::string(stated);
  std::string_view newest = row.kind.version;
  for (const json::Value& other : versions) {
    const std::string_view name = json::get_string(other, "name");
    if (json::get_bool(other, "served") && !json::get_bool(other, "deprecated") &&
        compare_versions(newest, name) < 0)
      newest = name;
  }
  std::string text =
      std::format("{} {} is deprecated", row.kind.group_version().to_string(), row.kind.kind);
  if (newest != row.kind.version)
    text += std::format("; use {}/{} {}", row.kind.group, newest, row.kind.kind);
  return text;
}

void Kind::make_row(Version& version, const json::Value& source, const json::Array& versions) {
  Resource& row = version.row;
  row = common_;
  row.kind.version = version.package.version;
  row.schema = &version.type;
  row.served = json::get_bool(source, "served");
  row.deprecated = keep(deprecation_of(source, versions, row));
  row.columns = version.columns;
  row.shows_served = true;
  row.has_status = json::find(source, "subresources", "status") != nullptr;
  row.has_generation = true;
  row.content = {};
  row.unconditional_update = false;
  row.prepare_create = create_custom;
  row.prepare_update = update_custom;
  row.prepare_status = update_custom_status;
  if (const json::Value* scale = json::find(source, "subresources", "scale")) {
    row.has_scale = true;
    version.scale = {.wanted = without_dot(text_at(*scale, "specReplicasPath")),
                     .counted = without_dot(text_at(*scale, "statusReplicasPath")),
                     .selector = without_dot(text_at(*scale, "labelSelectorPath"))};
    row.scale = &version.scale;
    version.structure.wanted = version.scale.wanted;
    version.structure.counted = version.scale.counted;
  }
  std::vector<std::string_view>& offered = offered_.emplace_back();
  if (const json::Array* fields = json::get_array(source, "selectableFields")) {
    for (const json::Value& field : *fields) {
      const std::string_view path = without_dot(text_at(field, "jsonPath"));
      offered.push_back(path);
      if (std::ranges::find(selectable_, path) == selectable_.end()) selectable_.push_back(path);
    }
  }
}

/// All versions have the same fields, for a cache keeps the values of the stored one; each offers
/// its own.
void Kind::make_selectable() {
  auto offered = offered_.begin();
  for (Version& version : versions_) {
    for (std::string_view path : selectable_) {
      const bool offers = std::ranges::contains(*offered, path);
      version.selectable.push_back({.path = path, .hidden = !offers});
    }
    version.row.fields = version.selectable;
    ++offered;
  }
}

/// (is of that form, is stable, is beta, major, minor)
std::tuple<bool, int, int, int> rank_of(std::string_view version) {
  const auto number = [&version] { return std::max(take_number<int>(version).value_or(0), 0); };
  if (!version.starts_with('v')) return {};
  version.remove_prefix(1);
  const int major = number();
  if (major == 0) return {};
  if (version.empty()) return {true, 3, major, 0};
  for (const auto& [word, stability] : {std::pair{std::string_view("beta"), 2}, {"alpha", 1}}) {
    if (!version.starts_with(word)) continue;
    version.remove_prefix(word.size());
    const int minor = number();
    if (minor > 0 && version.empty()) return {true, stability, major, minor};
  }
  return {};
}

}  // namespace

int compare_versions(std::string_view left, std::string_view right) {
  const auto left_rank = rank_of(left), right_rank = rank_of(right);
  if (left_rank != right_rank) return left_rank < right_rank ? -1 : 1;
  return std::get<0>(left_rank) ? 0 : right.compare(left);
}

RowRef as_stored(const RowRef& row) {
  static const json::Value nobody;
  struct Copy {
    RowRef original;
    kube::structural::Structure structure;
    schema::Type type;
    Resource row;
  };
  const schema::Type& type = row->type();
  if (!type.structure->asks_webhook()) return row;
  const auto copy = std::make_shared<Copy>(Copy{row, *type.structure, type, *row});
  copy->structure.conversion = &nobody;
  copy->type.structure = &copy->structure;
  copy->row.schema = &copy->type;
  return {copy, &copy->row};
}

std::vector<RowRef> rows_of(const json::Value& definition, const SharedText& text) {
  const auto kind = std::make_shared<Kind>();
  if (!kind->read(definition, text)) return {};
  std::vector<RowRef> rows;
  for (const Version& version : kind->versions()) rows.emplace_back(kind, &version.row);
  return rows;
}

}  // namespace tripod::apiserver::custom
