#include "firmware/admin/error_report.h"

#include "firmware/admin/text.h"

namespace tripod::operations {

ErrorReport report_of(const Error& error) {
  return report_of(error.message, details_of(error));
}

ErrorReport report_of(std::string_view phrase, const ErrorDetails& details) {
  return {.message = as_sentence(phrase),
          .field = details.field,
          .override_flag = details.override_flag,
          .remedies = details.remedies.empty() ? json::Value() : health::to_json(details.remedies)};
}

}  // namespace tripod::operations
