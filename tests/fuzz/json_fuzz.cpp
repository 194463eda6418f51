// A document that was read is written in a form that reads back the same; pointers into it are
// found or not, without harm; what is cut out of its text is what goes from the document.

#include "platform/base/check.h"
#include "platform/json/json.h"
#include "platform/json/skim.h"

namespace {

using namespace tripod;

/// As json::without() does, with documents.
void drop(json::Value& value, const json::Value& unwanted, bool in_list = false) {
  if (json::Array* list = value.if_array(); list && !in_list) {
    for (json::Value& element : *list) drop(element, unwanted, true);
  }
  if (!value.is_object()) return;
  for (const auto& [key, below] : unwanted.get_object()) {
    if (below.is_null()) json::erase(value.get_object(), key);
    if (json::Value* member = json::find(value, key)) drop(*member, below);
  }
}

/// Every other member of the document, at any depth, whose key needs no escape.
json::Value some_of(const json::Value& value) {
  if (const json::Array* list = value.if_array(); list && !list->empty())
    return some_of(list->front());
  json::Object some;
  if (!value.is_object()) return some;
  for (const auto& [key, member] : value.get_object()) {
    if (!json::serialize(json::Value(key)).contains('\\'))
      some[key] = some.size() % 2 == 0 ? some_of(member) : json::Value();
  }
  return some;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView text(reinterpret_cast<const char*>(data), size);
  (void)json::find_text(text, {"metadata", "name"});
  if (json::Skimmer skimmer(text); skimmer.any() && skimmer.at_end()) {
    const auto skimmed = json::parse(text, {.bytes_max = size});
    CHECK(skimmed && json::serialize(*skimmed) == text, text);
  }
  auto document = json::parse(text, {.depth_max = 20, .bytes_max = 8192});
  if (!document) return 0;
  (void)json::find_duplicates(text);
  const std::string written = json::serialize(*document);
  auto again = json::parse(written, {.depth_max = 20, .bytes_max = 8 * 8192});
  CHECK(again.has_value(), written);
  CHECK(json::serialize(*again) == written, written);
  CHECK(json::equal(*again, *document), written);
  for (std::size_t at = text.find('/'); at != BytesView::npos; at = text.find('/', at + 1)) {
    (void)json::find_pointer(*document, text.substr(at, 20));
  }
  if (document->is_object()) {
    const json::Value unwanted = some_of(*document);
    for (std::size_t end = text.size() % 16; end <= text.size(); end += 16)
      (void)json::without(text.substr(0, end), unwanted);
    json::Value left = *document;
    drop(left, unwanted);
    CHECK(json::without(written, unwanted) == json::serialize(left), written);
    for (const auto& [key, below] : unwanted.get_object())
      CHECK(json::find_text(written, {key}) == json::serialize(document->at(key)), written);
  }
  json::Value merged = *document;
  json::merge_over(merged, *again);
  CHECK(json::equal(merged, *document), written);
  return 0;
}
