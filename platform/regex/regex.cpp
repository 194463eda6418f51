#include "platform/regex/regex.h"

#include <absl/synchronization/mutex.h>
#include <re2/re2.h>

#include <algorithm>
#include <format>

#include "platform/regex/class_names.h"
#include "platform/regex/survey.h"

namespace tripod::regex {

namespace {

using re2::RE2;

// RE2 fills what the program leaves of max_mem with cached states. Only the patterns whose program
// needs the large limit get it.
constexpr std::int64_t small_bytes_max = std::int64_t{256} * 1024;
constexpr std::int64_t large_bytes_max = std::int64_t{8} * 1024 * 1024;

constexpr std::uint64_t steps_per_compilation = 500;
constexpr std::uint64_t steps_per_instruction = 16;
constexpr std::uint64_t bytes_per_instruction = 12;  // of max_mem
constexpr std::uint64_t transitions_per_step = 4;
// Compiling takes up to the number of instructions times the number of branches.
constexpr std::uint64_t pairs_max = 200'000'000;
constexpr std::uint64_t pairs_per_step = 32;

/// Go's text for the same mistake.
std::string_view text_of(RE2::ErrorCode code) {
  switch (code) {
    case RE2::ErrorBadEscape: return "invalid escape sequence";
    case RE2::ErrorBadCharClass: return "invalid character class";
    case RE2::ErrorBadCharRange: return "invalid character class range";
    case RE2::ErrorMissingBracket: return "missing closing ]";
    case RE2::ErrorMissingParen: return "missing closing )";
    case RE2::ErrorUnexpectedParen: return "unexpected )";
    case RE2::ErrorTrailingBackslash: return "trailing backslash at end of expression";
    case RE2::ErrorRepeatArgument: return "missing argument to repetition operator";
    case RE2::ErrorRepeatSize: return "invalid repeat count";
    case RE2::ErrorRepeatOp: return "invalid nested repetition operator";
    case RE2::ErrorBadPerlOp: return "invalid or unsupported Perl syntax";
    case RE2::ErrorBadUTF8: return "invalid UTF-8";
    case RE2::ErrorBadNamedCapture: return "invalid named capture";
    case RE2::NoError:
    case RE2::ErrorInternal:
    case RE2::ErrorPatternTooLarge: break;
  }
  return "internal error";
}

std::unique_ptr<const RE2> compile(std::string_view pattern, const Survey& found,
                                   RE2::Options::Encoding encoding, std::int64_t bytes_max,
                                   std::uint64_t& steps) {
  const std::uint64_t instructions_max = pairs_max / (found.branches + 1);
  bytes_max =
      std::min(bytes_max, static_cast<std::int64_t>(instructions_max * bytes_per_instruction));
  // Debian's Abseil is built with its debugging aids, which walk the stack when RE2 takes a lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_encoding(encoding);
  options.set_max_mem(bytes_max);
  auto compiled =
      std::make_unique<const RE2>(absl::string_view(pattern.data(), pattern.size()), options);
  std::uint64_t instructions = 0;
  if (compiled->ok()) instructions = static_cast<std::uint64_t>(compiled->ProgramSize());
  steps += found.parse_steps + instructions * found.branches / pairs_per_step;
  if (compiled->error_code() == RE2::ErrorPatternTooLarge)
    instructions = static_cast<std::uint64_t>(bytes_max) / bytes_per_instruction;
  steps += steps_per_compilation + instructions * steps_per_instruction;
  return compiled;
}

/// How many instructions a search may follow at once. Usually all; but "^[a-z]{1,500}$", the form
/// of most large programs, is in one repetition at a time.
std::uint32_t width_of(const RE2& compiled) {
  constexpr int class_width = 64;
  if (compiled.ProgramSize() <= 4 * class_width)
    return static_cast<std::uint32_t>(compiled.ProgramSize());
  static const RE2 one_repeated_class(
      R"(^\^\(?(\.|\\[dDsSwW]|\\[pP](\w|\{\w+\})|\[([^\]\\]|\\.)+\])\{\d+(,\d*)?\}\)?\$$)",
      RE2::Quiet);
  const bool is_narrow = RE2::PartialMatch(compiled.pattern(), one_repeated_class);
  return static_cast<std::uint32_t>(is_narrow ? class_width : compiled.ProgramSize());
}

}  // namespace

Alphabet alphabet_of(std::string_view text) {
  const bool is_ascii = std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
  return is_ascii ? Alphabet::ascii : Alphabet::utf8;
}

Regex::Regex(std::unique_ptr<const RE2> compiled)
    : compiled_(std::move(compiled)), width_(width_of(*compiled_)) {}
Regex::Regex(Regex&& other) noexcept = default;
Regex& Regex::operator=(Regex&& other) noexcept = default;
Regex::~Regex() = default;

Result<Regex> Regex::parse(std::string_view pattern, Alphabet alphabet, std::uint64_t& steps) {
  Survey found = TRY(survey(pattern));
  const std::string rewritten = with_re2_class_names(pattern);
  if (rewritten != pattern) found = TRY(survey(rewritten));
  // Latin-1 and UTF-8 agree on ASCII, and in Latin-1 every class is one instruction or a few.
  const auto encoding = alphabet == Alphabet::ascii && found.suits_latin1
                            ? RE2::Options::EncodingLatin1
                            : RE2::Options::EncodingUTF8;
  for (const std::int64_t bytes_max : {small_bytes_max, large_bytes_max}) {
    auto compiled = compile(rewritten, found, encoding, bytes_max, steps);
    if (compiled->ok()) return Regex(std::move(compiled));
    if (compiled->error_code() != RE2::ErrorPatternTooLarge)
      return syntax_error(text_of(compiled->error_code()), compiled->error_arg());
  }
  return too_large();
}

Result<Regex> Regex::parse(std::string_view pattern) {
  std::uint64_t steps = 0;
  return parse(pattern, Alphabet::utf8, steps);
}

bool Regex::matches(std::string_view text) const {
  return compiled_->Match({text.data(), text.size()}, 0, text.size(), RE2::UNANCHORED, nullptr, 0);
}

std::optional<Regex::Match> Regex::find(std::string_view text, std::size_t from) const {
  absl::string_view found;
  if (!compiled_->Match({text.data(), text.size()}, from, text.size(), RE2::UNANCHORED, &found, 1))
    return std::nullopt;
  const auto begin = text.empty() ? 0 : static_cast<std::size_t>(found.data() - text.data());
  return Match{begin, begin + found.size()};
}

std::uint64_t Regex::search_steps_max(std::size_t text_bytes) const {
  return (std::uint64_t{text_bytes} + 1) * width_ / transitions_per_step;
}

std::size_t Regex::bytes_max() const {
  return static_cast<std::size_t>(compiled_->options().max_mem());
}

}  // namespace tripod::regex
