#include "firmware/apiserver/watch_cache/documents.h"

#include <algorithm>

#include "platform/base/check.h"

namespace tripod::apiserver {

DocumentRef Documents::open(const ObjectRef& object) {
  if (const auto at = std::ranges::find(kept_, object, &Kept::object); at != kept_.end()) {
    std::rotate(kept_.begin(), at, at + 1);
    return kept_.front().document;
  }
  auto parsed = json::parse(*object->json.read());
  CHECK(parsed.has_value());
  auto document = std::make_shared<const json::Value>(std::move(*parsed));
  if (object->json.size() > text_bytes_max) return document;
  if (kept_.size() == count_max) kept_.pop_back();
  kept_.insert(kept_.begin(), {object, document});
  return document;
}

}  // namespace tripod::apiserver
