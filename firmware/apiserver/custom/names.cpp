#include "firmware/apiserver/custom/names.h"

#include <algorithm>
#include <format>
#include <vector>

#include "firmware/apiserver/webhooks/ca_bundle.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::custom {

namespace {

struct Name {
  std::string_view key;  // in spec.names and status.acceptedNames
  std::set<std::string, std::less<>> TakenNames::* among;
  std::string_view reason;  // why it is not given
};

constexpr Name names[] = {
    {"plural", &TakenNames::resources, "PluralConflict"},
    {"singular", &TakenNames::resources, "SingularConflict"},
    {"shortNames", &TakenNames::resources, "ShortNamesConflict"},
    {"kind", &TakenNames::kinds, "KindConflict"},
    {"listKind", &TakenNames::kinds, "ListKindConflict"},
};

std::vector<std::string_view> texts_of(const json::Value* value) {
  std::vector<std::string_view> texts;
  if (value && value->is_array()) {
    for (const json::Value& text : value->get_array()) texts.push_back(json::as_string(text));
  } else if (value && !json::as_string(*value).empty()) {
    texts.push_back(json::as_string(*value));
  }
  return texts;
}

}  // namespace

void TakenNames::add(const json::Value& accepted) {
  for (const Name& name : names) {
    for (std::string_view text : texts_of(json::find(accepted, name.key)))
      (this->*name.among).emplace(text);
  }
}

void settle_names(json::Value& definition, const TakenNames& taken, WallTime now) {
  const json::Value* spec_names = json::find(definition, "spec", "names");
  if (!spec_names) return;
  const json::Value wanted = *spec_names;
  const json::Value* before = json::find(definition, "status", "acceptedNames");
  json::Value accepted = before ? *before : json::Value(json::Object());
  std::string reason, message;
  for (const Name& name : names) {
    const json::Value* value = json::find(wanted, name.key);
    const std::vector<std::string_view> had = texts_of(json::find(accepted, name.key));
    std::string conflicts;
    for (std::string_view text : texts_of(value)) {
      if (std::ranges::find(had, text) != had.end() || !(taken.*name.among).contains(text))
        continue;
      conflicts += std::format("{}{} is already in use", conflicts.empty() ? "" : ", ",
                               kube::go_quote(text));
    }
    if (!conflicts.empty()) {
      reason = name.reason;
      message = conflicts;
    } else if (value) {
      json::set(accepted, {name.key}, *value);
    } else {
      json::erase(accepted, {name.key});
    }
  }
  if (const json::Value* categories = json::find(wanted, "categories")) {
    json::set(accepted, {"categories"}, *categories);
  } else {
    json::erase(accepted, {"categories"});
  }
  json::set(definition, {"status", "acceptedNames"}, std::move(accepted));
  const bool fits = reason.empty();
  kube::set_condition(definition,
                      {.type = "NamesAccepted",
                       .status = fits ? "True" : "False",
                       .reason = fits ? "NoConflicts" : std::string_view(reason),
                       .message = fits ? "no conflicts found" : std::string_view(message)},
                      now);
  if (kube::condition_status(definition, "Established") == "True") return;
  if (fits && webhooks::has_invalid_ca_bundle(definition)) {
    kube::set_condition(definition,
                        {.type = "Established",
                         .status = "False",
                         .reason = "InvalidCABundle",
                         .message = "The conversion webhook CABundle is invalid"},
                        now);
    return;
  }
  kube::set_condition(
      definition,
      {.type = "Established",
       .status = fits ? "True" : "False",
       .reason = fits ? "InitialNamesAccepted" : "NotAccepted",
       .message = fits ? "the initial names have been accepted" : "not all names are accepted"},
      now);
}

}  // namespace tripod::apiserver::custom
