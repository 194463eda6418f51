#pragma once
// From the text of an expression to its parts. Used by Program::compile.

#include <vector>

#include "firmware/kube/cel/program.h"

namespace tripod::kube::cel {

struct Mistake {
  std::uint32_t position;
  std::string text;
};
using Mistakes = std::vector<Mistake>;
/// Keeps the texts of the first ones; the others are only counted.
void add_mistake(Mistakes& mistakes, std::uint32_t position, std::string text);

struct Token {
  enum class Kind : std::uint8_t {
    end,
    name,
    symbol,
    integer,
    uinteger,
    real,
    text,
    bytes,
    bad,  // `text` says why
  };
  Kind kind = Kind::end;
  std::uint32_t position = 0;
  std::string text;  // of a text: what it means
};

/// The token that begins at `at`, which is moved behind it.
Token next_token(std::string_view text, std::size_t& at);

/// Null when there are mistakes.
Node* parse(Program& program, std::string_view text, Mistakes& mistakes);

/// ERROR: <input>:1:5: undefined field 'x'
///  | self.x
///  | ....^
std::string describe(std::string_view text, Mistakes mistakes);

}  // namespace tripod::kube::cel
