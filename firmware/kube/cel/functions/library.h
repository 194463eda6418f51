#pragma once
// The functions that expressions may call: found by their name and by what they are called with.
// Operators are functions, too: "_+_".
//
// A signature has a letter for each argument, and the result behind a colon. One that is called on
// its first argument begins with a dot. ".ss:b" is string.(string) -> bool. A row may have several,
// with blanks between them; the first that fits is meant.
//
//   n null  b bool  i int  u uint  d double  s string  y bytes  t timestamp  D duration
//   ? anything  U URL  I IP  C CIDR  Q quantity  F format  V version
//   Z authorizer  P path check  G group check  R resource check  E decision
//   L, M, O, T: a list, a map, an optional, a type; what is in it follows: "Ls", "Msi"
//   A, B: the same type wherever the letter stands

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "firmware/kube/cel/compile/type.h"
#include "firmware/kube/cel/program.h"
#include "firmware/kube/cel/value.h"

namespace tripod::kube::cel {

/// What a call costs, in the units by which Kubernetes limits expressions.
enum class Cost : std::uint8_t {
  one,
  lazy,          // the second argument is only asked for when it is needed; costs nothing
  text,          // the first argument is read once
  text_twice,    // and once more, to write the result
  result_twice,  //
  pattern,       // the first by the second, a regular expression
  elements,      // all that is in the first
  address,       // two addresses are compared, the second may be a text
  range,         // and their lengths
  format,        // the second by the regular expression of the first
  equality,
  check,     // the authorizer is asked
  selector,  // the second is parsed as a selector
  // Those below cost one when it is not known before which signature is meant.
  copy,       // the first argument is read once
  begin,      // the second
  smaller,    // the smaller argument is read
  both,       //
  part,       // the first times the second
  search,     // the elements of the second
  list,       // a list is made
  nested,     // the first, as deep as the second says
  pairs,      // each element with each other
  product,    // each element with each of the second
  both_ways,  // and the other way round
};

using Call = Value (*)(Run& run, std::span<const Value> arguments);

struct Function {
  std::string_view name;
  std::string_view signatures;
  Call call;
  Cost cost = Cost::one;
};

/// `meant` are the signatures that the types of the arguments left.
std::uint64_t cost_of(Run& run, std::span<const Overload> meant, std::span<const Value> arguments,
                      const Value& result);

/// All of that name.
std::vector<Overload> find_functions(std::string_view name);

inline bool is_member(const Overload& overload) {
  return overload.signature.starts_with('.');
}
/// While running: do these go with it?
bool takes(Run& run, const Overload& overload, std::span<const Value> arguments);
/// While compiling: its result with arguments of these types, null when they do not go with it.
const Type* result_of(const Overload& overload, std::span<const Type* const> arguments,
                      Types& types);

/// The length of the regular expression by which Kubernetes charges for a named format.
std::uint32_t pattern_size(const Value& format);

/// Of Cost::check: an expression may make two.
inline constexpr std::uint64_t check_cost = 350'000;
/// Of Cost::selector.
std::uint64_t selector_cost(std::uint64_t characters);

// The tables, by what they are about.
std::span<const Function> operators();
std::span<const Function> conversions();
std::span<const Function> texts();
std::span<const Function> lists();
std::span<const Function> times();
std::span<const Function> optionals();
std::span<const Function> networks();
std::span<const Function> quantities();
std::span<const Function> authorization();

}  // namespace tripod::kube::cel
