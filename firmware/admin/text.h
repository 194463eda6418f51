#pragma once
// Text for people. Pure.

#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::operations {

/// Gives a phrase its capital and its full stop.
std::string as_sentence(std::string_view phrase);

/// Without the control characters by which a text could command a terminal.
std::string printable(std::string_view text);

using Table = std::vector<std::vector<std::string>>;
std::string format_table(const Table& rows);

template <typename... Keys>
std::string text_at(const json::Value& root, const Keys&... keys) {
  return std::string(json::get_string(root, keys...));
}

}  // namespace tripod::operations
