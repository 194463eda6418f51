#pragma once
// An error or a warning as the page gets it, and as records keep it. Pure.

#include "firmware/admin/errors.h"

namespace tripod::operations {

struct ErrorReport {
  std::string message = {};  // whole sentences
  std::string field = {};
  std::string override_flag = {};
  json::Value remedies = nullptr;  // as health::to_json() writes them; null if there are none

  static void fields(auto& self, auto visit) {
    visit("message", self.message);
    visit("field", self.field, json::Empty::omitted);
    visit("override", self.override_flag, json::Empty::omitted);
    visit("remedies", self.remedies, json::Empty::omitted);
  }
};

ErrorReport report_of(const Error& error);
ErrorReport report_of(std::string_view phrase, const ErrorDetails& details);

}  // namespace tripod::operations
