// Functions of texts. Places are counted in characters.

#include <algorithm>
#include <format>

#include "firmware/kube/cel/functions/formatting.h"
#include "firmware/kube/cel/functions/library.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

using Arguments = std::span<const Value>;

/// Where the character with that number begins; the one behind the last begins at the end.
std::optional<std::size_t> byte_at(std::string_view text, std::int64_t index) {
  if (index < 0) return std::nullopt;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (begins_character(text[at]) && index-- == 0) return at;
  }
  return index == 0 ? std::optional(text.size()) : std::nullopt;
}

/// Behind the character at `at`, if there is one.
std::size_t behind(std::string_view text, std::size_t at) {
  if (at == text.size()) return at;
  for (++at; at < text.size() && !begins_character(text[at]);) ++at;
  return at;
}

Value out_of_range(Run& run, std::int64_t index) {
  return run.fail(std::format("index out of range: {}", index));
}

/// A search takes up to the one size times the other.
bool may_search(Run& run, std::string_view text, std::string_view part) {
  constexpr std::size_t compared_at_once = 64;
  return run.take_steps(std::uint64_t{text.size()} * part.size() / compared_at_once);
}

Value contains(Run& run, Arguments a) {
  if (!may_search(run, a[0].text(), a[1].text())) return run.no_overload();
  return of_bool(a[0].text().contains(a[1].text()));
}
Value starts_with(Run&, Arguments a) {
  return of_bool(a[0].text().starts_with(a[1].text()));
}
Value ends_with(Run&, Arguments a) {
  return of_bool(a[0].text().ends_with(a[1].text()));
}

Value char_at(Run& run, Arguments a) {
  const std::string_view text = a[0].text();
  const auto begin = byte_at(text, a[1].integer);
  if (!begin) return out_of_range(run, a[1].integer);
  return of_text(text.substr(*begin, behind(text, *begin) - *begin));
}

Value index_of(Run& run, Arguments a) {
  const std::string_view text = a[0].text(), part = a[1].text();
  const std::int64_t from = a.size() > 2 ? a[2].integer : 0;
  if (from < 0) return out_of_range(run, from);
  if (part.empty()) return of_int(std::min(from, count_characters(text)));
  const auto begin = byte_at(text, from);
  if (!begin || !may_search(run, text, part)) return of_int(-1);
  const std::size_t found = text.find(part, *begin);
  return of_int(found == text.npos ? -1 : count_characters(text.substr(0, found)));
}

Value last_index_of(Run& run, Arguments a) {
  const std::string_view text = a[0].text(), part = a[1].text();
  const std::int64_t size = count_characters(text);
  const std::int64_t from = a.size() > 2 ? a[2].integer : std::max<std::int64_t>(size - 1, 0);
  if (from < 0) return out_of_range(run, from);
  if (part.empty()) return of_int(a.size() > 2 ? std::min(from, size) : size);
  const auto begin = byte_at(text, from);
  if (!begin || from >= size || !may_search(run, text, part)) return of_int(-1);
  const std::size_t found = text.rfind(part, *begin);
  return of_int(found == text.npos ? -1 : count_characters(text.substr(0, found)));
}

template <char first, char last>
Value change_case(Run& run, Arguments a) {
  std::string changed(a[0].text());
  for (char& c : changed) {
    if (c >= first && c <= last) c = static_cast<char>(c ^ 0x20);
  }
  return run.text(changed);
}

Value replace(Run& run, Arguments a) {
  const std::string_view text = a[0].text(), old = a[1].text(), by = a[2].text();
  std::int64_t left = a.size() > 3 && a[3].integer >= 0 ? a[3].integer : INT64_MAX;
  if (!may_search(run, text, old)) return run.no_overload();
  std::string replaced;
  std::size_t at = 0;
  for (; left > 0; --left) {
    const std::size_t found = text.find(old, at);
    if (found == text.npos) break;
    if (!run.take_bytes(by.size() + found - at)) return run.no_overload();
    replaced += text.substr(at, found - at);
    replaced += by;
    at = found + old.size();
    if (!old.empty()) continue;
    // Nothing is found before each character, and at the end.
    const std::size_t next = behind(text, at);
    replaced += text.substr(at, next - at);
    if (at == text.size()) break;
    at = next;
  }
  replaced += text.substr(at);
  return run.text(replaced);
}

Value split_text(Run& run, Arguments a) {
  const std::string_view separator = a[1].text();
  std::string_view text = a[0].text();
  std::int64_t left = a.size() > 2 && a[2].integer >= 0 ? a[2].integer : INT64_MAX;
  if (!may_search(run, text, separator)) return run.no_overload();
  std::vector<Value> parts;
  while (left > 0 && !(separator.empty() && text.empty())) {
    if (!run.take_bytes(sizeof(Value))) return run.no_overload();
    std::size_t end = text.find(separator);
    if (separator.empty()) {
      end = behind(text, 0);
      if (end == text.size()) end = text.npos;
    }
    if (--left == 0) end = text.npos;
    parts.push_back(of_text(text.substr(0, end)));
    if (end == text.npos) break;
    text.remove_prefix(end + separator.size());
  }
  return run.list(parts);
}

Value substring(Run& run, Arguments a) {
  const std::string_view text = a[0].text();
  const std::int64_t first = a[1].integer;
  const std::int64_t last = a.size() > 2 ? a[2].integer : INT64_MAX;
  if (first > last) {
    return run.fail(std::format("invalid substring range. start: {}, end: {}", first, last));
  }
  const auto begin = byte_at(text, first);
  if (!begin) return out_of_range(run, first);
  const auto end = a.size() > 2 ? byte_at(text, last) : text.size();
  if (!end) return out_of_range(run, last);
  return of_text(text.substr(*begin, *end - *begin));
}

Value trimmed(Run& run, Arguments a) {
  constexpr std::string_view blanks[] = {
      " ",      "\t",     "\n",     "\v",     "\f",     "\r",     "\u0085", "\u00a0", "\u1680",
      "\u2000", "\u2001", "\u2002", "\u2003", "\u2004", "\u2005", "\u2006", "\u2007", "\u2008",
      "\u2009", "\u200a", "\u2028", "\u2029", "\u202f", "\u205f", "\u3000"};
  std::string_view text = a[0].text();
  for (bool again = true; again && run.take_steps(4);) {
    again = false;
    for (std::string_view blank : blanks) {
      const bool front = text.starts_with(blank), back = text.ends_with(blank);
      if (front) text.remove_prefix(blank.size());
      if (back && !text.empty()) text.remove_suffix(blank.size());
      again = again || front || back;
    }
  }
  return of_text(text);
}

Value join(Run& run, Arguments a) {
  std::string joined;
  for (std::size_t i = 0; i < size_of(a[0]); ++i) {
    const Value part = element(run, a[0], i);
    if (part.kind != Kind::text)
      return run.fail(std::format("join: invalid input: {}", to_string(part)));
    const std::string_view separator = i > 0 && a.size() > 1 ? a[1].text() : std::string_view();
    if (!run.take_steps(1) || !run.take_bytes(part.size + separator.size()))
      return run.no_overload();
    joined += separator;
    joined += part.text();
  }
  return run.text(joined);
}

constexpr std::string_view illegal = "Illegal regex: ";

Value matches(Run& run, Arguments a) {
  const auto compiled = run.pattern_for(a[1].text(), a[0].text());
  return compiled ? of_bool((*compiled)->matches(a[0].text())) : run.fail(compiled.error().message);
}

Value find_first(Run& run, Arguments a) {
  const std::string_view text = a[0].text();
  const auto compiled = run.pattern_for(a[1].text(), text);
  if (!compiled) return run.fail(std::format("{}{}", illegal, compiled.error().message));
  const auto found = (*compiled)->find(text);
  return of_text(found ? text.substr(found->begin, found->end - found->begin) : std::string_view());
}

Value find_all(Run& run, Arguments a) {
  constexpr std::uint64_t steps_per_match = 8;
  const std::string_view text = a[0].text();
  const std::int64_t count_max = a.size() > 2 && a[2].integer >= 0 ? a[2].integer : INT64_MAX;
  const auto compiled = run.pattern_for(a[1].text(), text);
  if (!compiled) return run.fail(std::format("{}{}", illegal, compiled.error().message));
  std::vector<Value> all;
  std::size_t at = 0;
  std::size_t last_end = text.npos;
  while (at <= text.size() && static_cast<std::int64_t>(all.size()) < count_max) {
    // Each search may go through the whole text again.
    if (!run.take_steps(steps_per_match + (*compiled)->search_steps_max(text.size() - at)))
      return run.no_overload();
    const auto found = (*compiled)->find(text, at);
    if (!found) break;
    const bool is_empty = found->end == at;
    const bool counts = !is_empty || found->begin != last_end;
    at = is_empty ? std::max(behind(text, at), at + 1) : found->end;
    last_end = found->end;
    if (counts) all.push_back(of_text(text.substr(found->begin, found->end - found->begin)));
  }
  return run.list(all);
}

Value quote(Run& run, Arguments a) {
  return run.text(quote_text(a[0].text()));
}

/// As a JSON pointer writes it.
Value escape_key(Run& run, Arguments a) {
  std::string escaped;
  for (char c : a[0].text()) escaped += c == '~' ? "~0" : c == '/' ? "~1" : std::string_view(&c, 1);
  return run.text(escaped);
}

constexpr Function table[] = {
    {"contains", ".ss:b", contains, Cost::part},
    {"startsWith", ".ss:b", starts_with, Cost::begin},
    {"endsWith", ".ss:b", ends_with, Cost::begin},
    {"matches", ".ss:b ss:b", matches, Cost::pattern},
    {"find", ".ss:s", find_first, Cost::pattern},
    {"findAll", ".ss:Ls .ssi:Ls", find_all, Cost::pattern},
    {"charAt", ".si:s", char_at},
    {"indexOf", ".ss:i .ssi:i", index_of, Cost::elements},
    {"lastIndexOf", ".ss:i .ssi:i", last_index_of, Cost::elements},
    {"lowerAscii", ".s:s", change_case<'A', 'Z'>, Cost::text},
    {"upperAscii", ".s:s", change_case<'a', 'z'>, Cost::text},
    {"replace", ".sss:s .sssi:s", replace, Cost::text_twice},
    {"split", ".ss:Ls .ssi:Ls", split_text, Cost::text_twice},
    {"substring", ".si:s .sii:s", substring, Cost::text},
    {"trim", ".s:s", trimmed, Cost::text},
    {"join", ".Ls:s .Lss:s", join, Cost::result_twice},
    {"format", ".sL?:s", format_text, Cost::copy},
    {"strings.quote", "s:s", quote, Cost::copy},
    {"jsonpatch.escapeKey", "s:s", escape_key, Cost::text},
};

}  // namespace

std::span<const Function> texts() {
  return table;
}

}  // namespace tripod::kube::cel
