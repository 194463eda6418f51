#pragma once
// Runs a short operation inside a request, in the server's process. Loop thread only.

#include "firmware/console/local_board.h"
#include "firmware/operations/catalog.h"

namespace tripod::console {

/// Returns {"text": its log and its output, "json": its JSON output, "warnings": ErrorReports}.
Task<Result<json::Value>> run_in_request(const Context* login, const LocalBoard* board,
                                         const operations::CatalogEntry* entry,
                                         protocol::AnyRequest request);

}  // namespace tripod::console
