#pragma once
// The built-in kinds that are served only on request.

#include "firmware/apiserver/catalog/catalog.h"
#include "firmware/apiserver/kinds/rows.h"
#include "firmware/apiserver/options.h"

namespace tripod::apiserver {

/// The built-in rows that runtime-config turns on, then `others`.
inline std::vector<RowRef> with_optional_rows(const Options& options, std::vector<RowRef> others) {
  for (const Resource& row : kinds::optional_rows()) {
    if (options.turns_on(row.kind.group_version().to_string()))
      others.emplace(others.begin(), RowRef(), &row);  // a constant, owned by nobody
  }
  return others;
}

}  // namespace tripod::apiserver
