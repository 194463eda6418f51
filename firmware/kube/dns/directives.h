#pragma once
// The syntax of a Corefile: lines of words, each with an optional block in braces. Pure.

#include <string_view>
#include <vector>

#include "platform/base/result.h"

namespace tripod::kube {

struct Directive {
  int line = 0;
  std::vector<std::string_view> words = {};  // at least one; without their quotes
  std::vector<Directive> block = {};
};

/// The result borrows from `text`.
Result<std::vector<Directive>> parse_directives(std::string_view text);

}  // namespace tripod::kube
