#include "tests/property/generator.h"

#include <format>
#include <fstream>
#include <ranges>
#include <sstream>

#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/sim/random.h"

namespace tripod::property {
namespace {

constexpr std::size_t variants = 24;
constexpr int attempts_max = 40;

std::int64_t count_values(const json::Value& value) {
  std::int64_t count = 1;
  for (const json::Value& element : json::items_of(value)) count += count_values(element);
  if (const json::Object* members = value.if_object()) {
    for (const auto& member : *members) count += count_values(member.value());
  }
  return count;
}

std::string pick_weighted(sim::Random& random,
                          const std::vector<std::pair<std::string, std::uint64_t>>& choices) {
  std::uint64_t total = 0;
  for (const auto& choice : choices) total += choice.second;
  std::uint64_t drawn = random.below(total);
  for (const auto& [name, weight] : choices) {
    if (drawn < weight) return name;
    drawn -= weight;
  }
  std::unreachable();
}

/// Prefers lists and maps, short paths, and paths that have a long prefix in common with `near`.
std::string pick_path(sim::Random& random, const json::Value& data, const kube::schema::Type& type,
                      std::string_view near) {
  std::vector<std::pair<std::string, std::uint64_t>> choices;
  for (std::string& path : field_paths(data, type)) {
    // A pod template counts from its own spec, wherever it is.
    const std::size_t start = path.rfind("template.");
    const auto depth = static_cast<std::uint64_t>(
        1 + std::ranges::count(path.substr(start == std::string::npos ? 0 : start + 9), '.'));
    const auto shared = static_cast<std::uint64_t>(
        std::count(path.begin(), std::ranges::mismatch(path, near).in1, '.'));
    std::uint64_t weight = is_collection(type, path) ? 24 : is_magnitude(type, path) ? 8 : 2;
    weight = weight * 100 * (1 + shared * shared) / (depth * depth);
    choices.emplace_back(std::move(path), weight);
  }
  return pick_weighted(random, choices);
}

}  // namespace

/// A case while its fields are inflated.
class Generator::Draft {
 public:
  Draft(const Generator& generator, std::string_view subject, std::size_t variant)
      : generator_(generator), subject_(subject) {
    for (const json::Value& name : json::items_of(entry(subject), "related"))
      add(json::as_string(name), variant);
    add(subject, variant);
  }

  std::string pick_object(sim::Random& random) const {
    return objects_[random.below(objects_.size())].name;
  }

  Result<> inflate_field(std::string_view name, const FieldChoice& field, std::size_t bytes_max) {
    const auto object = std::ranges::find(objects_, name, &Object::name);
    if (object == objects_.end())
      return fail(ErrorCode::not_found, std::format("{} is not related to {}", name, subject_));
    if (description_.contains(std::format("{}:{}~", name, field.path)))
      return fail(ErrorCode::invalid, "the field is named twice");
    Inflated inflated =
        TRY(inflate(generator_.data(), generator_.type_of(name), object->valid, field, bytes_max));
    object->valid = std::move(inflated.valid);
    object->invalid = std::move(inflated.invalid);
    description_ +=
        std::format("{}{}:{}~{}", description_.empty() ? "" : " ", name, field.path, field.variant);
    return {};
  }

  Case finish() const {
    Case made{
        .description = description_,
        .duration = std::chrono::seconds(json::get_int(entry(subject_), "seconds").value_or(2))};
    for (const Object& object : objects_) {
      const json::Value& its = entry(object.name);
      const std::string_view version = json::get_string(object.valid, "apiVersion");
      made.objects.push_back(
          {.collection = std::format("/{}/{}/namespaces/{}/{}", version == "v1" ? "api" : "apis",
                                     version, case_namespace, json::get_string(its, "resource")),
           .name = std::string(kube::name_of(object.valid)),
           .text = json::serialize(object.valid),
           .invalid_text = object.invalid.is_null() ? "" : json::serialize(object.invalid)});
      const CaseObject& last = made.objects.back();
      made.size.bytes += std::max(std::ssize(last.text), std::ssize(last.invalid_text));
      made.size.values += std::max(count_values(object.valid), count_values(object.invalid));
    }
    return made;
  }

 private:
  struct Object {
    std::string name;  // in objects.json
    json::Value valid;
    json::Value invalid = {};
  };

  const json::Value& entry(std::string_view name) const {
    const json::Value* found = json::find(generator_.data(), "objects", name);
    CHECK(found != nullptr, name);
    return *found;
  }

  void add(std::string_view name, std::size_t variant) {
    json::Value object =
        instantiate(generator_.data(), *json::find(entry(name), "object"), variant);
    if (kube::name_of(object).empty()) json::set(object, {"metadata", "name"}, "x");
    json::set(object, {"metadata", "namespace"}, json::Value(case_namespace));
    objects_.push_back({.name = std::string(name), .valid = std::move(object)});
  }

  const Generator& generator_;
  std::string subject_;
  std::vector<Object> objects_;
  std::string description_;
};

Result<Generator> Generator::open(const std::string& path) {
  const std::ifstream file(path);
  if (!file) return fail(ErrorCode::not_found, std::format("cannot read {}", path));
  std::ostringstream text;
  text << file.rdbuf();
  return Generator(TRY(json::parse(text.str())));
}

const kube::schema::Type& Generator::type_of(std::string_view object) const {
  const kube::GroupVersionKind kind =
      kube::kind_of(*json::find(data_, "objects", object, "object"));
  return kube::schema::must_find_type(kind.group, kind.version, kind.kind);
}

Case Generator::from_seed(std::uint64_t seed, const CaseOptions& options) const {
  sim::Random random(seed);
  std::vector<std::pair<std::string, std::uint64_t>> subjects;
  for (const auto& [name, entry] : *json::get_object(data_, "objects"))
    subjects.emplace_back(name, json::get_int(entry, "weight").value_or(1));
  const std::string subject = pick_weighted(random, subjects);
  const std::size_t fields = random.chance(0.2) ? 1 : options.fields_max;
  const std::size_t bytes_max = options.bytes_max / fields;

  std::optional<Draft> draft;
  FieldChoice last;
  for (std::size_t done = 0; done < fields; ++done) {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      const std::size_t variant = random.below(variants);
      if (done == 0) draft.emplace(*this, subject, variant);
      const std::string name =
          done > 0 && random.chance(0.4) ? draft->pick_object(random) : subject;
      FieldChoice field{.path = pick_path(random, data_, type_of(name), last.path),
                        .variant = variant};
      if (!draft->inflate_field(name, field, bytes_max)) continue;
      last = std::move(field);
      break;
    }
  }
  CHECK(!last.path.empty(), std::format("no valid {} for seed {}", subject, seed));
  return draft->finish();
}

Result<Case> Generator::from_text(std::string_view text, const CaseOptions& options) const {
  const auto fields = static_cast<std::size_t>(1 + std::ranges::count(text, ' '));
  std::optional<Draft> draft;
  for (const auto range : std::views::split(text, ' ')) {
    const std::string_view word(range);
    const std::size_t colon = word.find(':');
    const std::size_t tilde = word.find('~');
    const std::string_view name = word.substr(0, colon);
    const auto variant =
        to_number<std::size_t>(tilde == std::string_view::npos ? "0" : word.substr(tilde + 1));
    if (colon == std::string_view::npos || !variant || !json::find(data_, "objects", name))
      return fail(ErrorCode::invalid, std::format("expected OBJECT:PATH[~VARIANT], got {}", word));
    if (!draft) draft.emplace(*this, name, *variant);
    const FieldChoice field{.path = std::string(word.substr(colon + 1, tilde - colon - 1)),
                            .variant = *variant};
    if (auto done = draft->inflate_field(name, field, options.bytes_max / fields); !done)
      return fail(done.error().code, std::format("{}: {}", word, done.error().message));
  }
  if (!draft) return fail(ErrorCode::invalid, "expected OBJECT:PATH[~VARIANT]");
  return draft->finish();
}

}  // namespace tripod::property
