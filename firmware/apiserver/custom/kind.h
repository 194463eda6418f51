#pragma once
// The rows of one custom kind, made from its definition: one for each version, over one storage.
// Pure.

#include <vector>

#include "firmware/apiserver/catalog/catalog.h"
#include "platform/zlib/compressible_text.h"

namespace tripod::apiserver::custom {

/// `definition` is a CustomResourceDefinition that was validated; empty when it is not. `text` is
/// its JSON. The rows keep each other, that text and all that they point at alive.
std::vector<RowRef> rows_of(const json::Value& definition, const SharedText& text);

/// The same row, by which objects stay in the versions that they lie in: a kind that goes must not
/// wait for the webhook that converted it, which may be gone.
RowRef as_stored(const RowRef& row);

/// Negative when `left` is older than `right`, as Kubernetes orders versions: v1alpha1, v1beta1,
/// v1, v2; other names before all of these.
int compare_versions(std::string_view left, std::string_view right);

}  // namespace tripod::apiserver::custom
