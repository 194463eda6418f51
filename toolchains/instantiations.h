#pragma once
// Uses the templates that nearly every file uses. The precompiled header then holds their
// instances, and no file has to instantiate them again. Nothing calls these functions.

#include <algorithm>
#include <boost/json/value.hpp>
#include <chrono>
#include <cstdint>
#include <format>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tripod::precompiled {

template <typename T>
void use_containers(T value) {
  std::vector<T> list{value};
  std::vector<T> copy = list;
  list.reserve(2);
  list.push_back(value);
  list.push_back(T(value));
  copy = list;
  copy = std::move(list);
  const std::span<const T> view = copy;
  for (const T& element : view) value = element;
  std::optional<T> maybe = value;
  maybe = std::optional<T>(std::nullopt);
  maybe = std::move(value);
}

inline void use_handles(std::uint64_t number, const std::string& text, std::string_view view) {
  std::ranges::fill(std::as_writable_bytes(std::span(&number, 1)), std::byte{});
  use_containers(std::make_shared<const std::string>(std::string(view)));
  use_containers(std::chrono::sys_time<std::chrono::microseconds>{});
  std::vector<std::move_only_function<void()>> callbacks;
  callbacks.emplace_back();
  std::vector<std::pair<std::string, std::string>> pairs;
  pairs.emplace_back(std::string(text), std::string(text));
  std::vector<std::string> list;
  list.emplace_back(view);
  list.emplace_back(std::string_view(view));
  const std::optional<std::vector<std::string>> maybe = list;
  std::set<std::string>().insert(std::string(text));
  std::map<std::string, boost::json::value>()[text] = text.contains(view);
}

inline std::string use_all(const std::string& text, std::string_view view) {
  use_containers(text);
  use_containers(view);
  use_containers(std::int64_t{});
  use_containers(std::uint64_t{});
  use_containers(std::uint32_t{});
  use_containers(std::uint8_t{});
  use_containers(int{});
  use_containers(double{});
  use_containers(std::chrono::nanoseconds{});
  use_containers(std::pair(text, text));
  use_containers(boost::json::value());
  use_containers(std::make_shared<const boost::json::value>());
  std::set<std::string> set{text};
  std::set<std::string, std::less<>> transparent_set{text};
  std::map<std::string, std::string> map;
  std::map<std::string, std::string, std::less<>> transparent_map;
  map[text] = transparent_map[text];
  std::vector<std::string> list(set.begin(), set.end());
  std::ranges::sort(list);
  const bool found = std::ranges::contains(list, view) || transparent_set.contains(view);
  return std::format("{}", text) + std::format("{}", view) + std::format("{}{}", text, text) +
         std::format("{}{}{}{}{}", found, int{}, std::int64_t{}, std::uint64_t{}, double{});
}

}  // namespace tripod::precompiled
