#pragma once
// Joins texts with one allocation. For keys and paths that every request makes: std::format takes
// ten times as long.

#include <initializer_list>
#include <string>
#include <string_view>

namespace tripod {

std::string concat(std::initializer_list<std::string_view> parts);

}  // namespace tripod
