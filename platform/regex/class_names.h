#pragma once
// Go accepts more names of Unicode classes than RE2: \p{Letter} for \p{L}, \p{ASCII}, \p{LC}, and
// any case. Used by regex.cpp.

#include <string>
#include <string_view>

namespace tripod::regex {

/// The same pattern with the names that RE2 knows.
std::string with_re2_class_names(std::string_view pattern);

}  // namespace tripod::regex
