#include "firmware/kube/cel/compile/parser.h"

#include <algorithm>
#include <format>
#include <optional>

#include "firmware/kube/cel/compile/macros.h"
#include "firmware/kube/cel/names.h"
#include "platform/base/text.h"

namespace tripod::kube::cel {

namespace {

constexpr std::uint16_t depth_max = 250;
constexpr std::size_t length_max = 100'000;
constexpr std::size_t type_name_bytes_max = 1024;

struct Operator {
  std::string_view symbol;
  int precedence;
  std::string_view function;
};
constexpr Operator binary_operators[] = {{"<", 1, "_<_"},  {"<=", 1, "_<=_"}, {">=", 1, "_>=_"},
                                         {">", 1, "_>_"},  {"==", 1, "_==_"}, {"!=", 1, "_!=_"},
                                         {"in", 1, "@in"}, {"+", 2, "_+_"},   {"-", 2, "_-_"},
                                         {"*", 3, "_*_"},  {"/", 3, "_/_"},   {"%", 3, "_%_"}};

using Op = Node::Op;

}  // namespace

class Parser {
 public:
  Parser(Program& program, std::string_view text, Mistakes& mistakes)
      : program_(program), text_(text), mistakes_(mistakes) {}

  Node* parse() {
    if (text_.size() > length_max) {
      mistakes_.push_back({0, std::format("expression code point size exceeds limit: size: {}, "
                                          "limit {}",
                                          text_.size(), length_max)});
      return nullptr;
    }
    advance();
    Node* root = expression();
    if (mistakes_.empty() && token_.kind != Token::Kind::end) unexpected("<EOF>");
    return mistakes_.empty() ? root : nullptr;
  }

 private:
  using Nodes = std::vector<Node*>;

  void advance() {
    token_ = next_token(text_, at_);
    if (token_.kind == Token::Kind::bad) refuse(token_.position, token_.text);
  }
  bool is(std::string_view symbol) const {
    return token_.kind == Token::Kind::symbol && token_.text == symbol;
  }
  bool skip(std::string_view symbol) {
    if (!is(symbol)) return false;
    advance();
    return true;
  }
  void expect(std::string_view symbol) {
    if (!skip(symbol)) unexpected(std::format("'{}'", symbol));
  }

  /// Only the first mistake of the grammar tells something.
  Node* refuse(std::uint32_t position, std::string text) {
    if (mistakes_.empty()) mistakes_.push_back({position, std::move(text)});
    token_ = {.position = static_cast<std::uint32_t>(text_.size())};
    at_ = text_.size();
    return program_.make(Op::constant, position);
  }
  Node* too_deep(std::uint32_t position) {
    return refuse(position, std::format("expression recursion limit exceeded: {}", depth_max));
  }
  Node* unexpected(std::string_view wanted) {
    const std::string found = token_.kind == Token::Kind::end ? "<EOF>" : token_.text;
    return refuse(token_.position,
                  std::format("Syntax error: mismatched input '{}' expecting {}", found, wanted));
  }

  Node* make(Op op, std::uint32_t position, const Nodes& parts, std::string_view text = {}) {
    Node* node = program_.make(op, position);
    program_.set_parts(*node, parts);
    node->text = program_.keep(text);
    return node->depth > depth_max ? too_deep(position) : node;
  }
  Node* call(std::string_view function, std::uint32_t position, const Nodes& arguments) {
    return make(Op::call, position, arguments, function);
  }

  Node* expression() {
    if (++depth_ > depth_max) return too_deep(token_.position);
    Node* node = junction(Op::either, "||");
    const std::uint32_t position = token_.position;
    if (skip("?")) {
      Node* yes = junction(Op::either, "||");
      expect(":");
      node = make(Op::choice, position, {node, yes, expression()}, "_?_:_");
    }
    --depth_;
    return node;
  }

  Node* junction(Op op, std::string_view symbol) {
    const auto part = [&] { return op == Op::either ? junction(Op::both, "&&") : binary(1); };
    Nodes parts = {part()};
    const std::uint32_t position = token_.position;
    while (skip(symbol)) parts.push_back(part());
    return parts.size() == 1 ? parts[0] : make(op, position, parts);
  }

  Node* binary(int precedence) {
    Node* left = unary();
    while (true) {
      const auto found = std::ranges::find(binary_operators, token_.text, &Operator::symbol);
      const bool is_operator =
          token_.kind == Token::Kind::symbol || (token_.kind == Token::Kind::name && is_word("in"));
      if (!is_operator || found == std::end(binary_operators) || found->precedence < precedence)
        return left;
      const std::uint32_t position = token_.position;
      advance();
      left = call(found->function, position, {left, binary(found->precedence + 1)});
    }
  }
  bool is_word(std::string_view word) const {
    return token_.kind == Token::Kind::name && token_.text == word;
  }

  Node* unary() {
    for (std::string_view symbol : {"!", "-"}) {
      if (!is(symbol)) continue;
      const std::uint32_t position = token_.position;
      std::size_t count = 0;
      for (; skip(symbol); ++count) {
      }
      if (symbol == "-" && count == 1 &&
          (token_.kind == Token::Kind::integer || token_.kind == Token::Kind::real))
        return member(number(position, true));
      Node* operand = member(primary());
      if (count % 2 == 0) return operand;
      return call(symbol == "!" ? "!_" : "-_", position, {operand});
    }
    return member(primary());
  }

  Node* number(std::uint32_t position, bool negative) {
    std::string digits = (negative ? "-" : "") + token_.text;
    const Token::Kind kind = token_.kind;
    Node* node = program_.make(Op::constant, position);
    if (kind == Token::Kind::real) {
      const auto value = to_number<double>(digits);
      if (!value) return refuse(position, "invalid double literal");
      node->value = of_real(*value);
    } else {
      int base = 10;
      if (const std::size_t prefix = digits.find("0x"); prefix != digits.npos) {
        digits.erase(prefix, 2);
        base = 16;
      }
      const auto whole = to_number<std::int64_t>(digits, base);
      const auto natural = to_number<std::uint64_t>(digits, base);
      if (kind == Token::Kind::uinteger && natural) {
        node->value = of_uint(*natural);
      } else if (kind == Token::Kind::integer && whole) {
        node->value = of_int(*whole);
      } else {
        return refuse(position, kind == Token::Kind::integer ? "invalid int literal"
                                                             : "invalid uint literal");
      }
    }
    advance();
    return node;
  }

  Node* member(Node* node) {
    while (mistakes_.empty()) {
      const std::uint32_t position = token_.position;
      if (skip(".")) {
        const bool optional = skip("?");
        constexpr std::string_view words[] = {"in", "true", "false", "null"};
        if (token_.kind != Token::Kind::name || std::ranges::contains(words, token_.text))
          return unexpected("IDENTIFIER");
        const std::string name = token_.text;
        advance();
        if (is("(") && !optional) {
          const std::uint32_t here = token_.position;
          advance();
          node = member_call(node, name, here, arguments(")"));
        } else {
          node = make(optional ? Op::optional_select : Op::select, position, {node}, name);
        }
      } else if (skip("[")) {
        const bool optional = skip("?");
        Node* index = expression();
        expect("]");
        node = call(optional ? "_[?_]" : "_[_]", position, {node, index});
      } else if (is("{") && may_be_type(*node)) {
        advance();
        const std::string name = type_name(*node);
        if (name.size() > type_name_bytes_max) return refuse(position, "type name is too long");
        node = make(Op::object, position, fields(), name);
      } else {
        break;
      }
    }
    return node;
  }

  /// "Object.spec" before its fields.
  static bool may_be_type(const Node& node) {
    return node.op == Op::name || (node.op == Op::select && may_be_type(*node.parts[0]));
  }
  static std::string type_name(const Node& node) {
    const std::string name(node.text);
    return node.op == Op::name ? name : std::format("{}.{}", type_name(*node.parts[0]), name);
  }

  /// Names and values, up to the bracket that closes them.
  Nodes fields() {
    Nodes nodes;
    while (mistakes_.empty() && !is("}")) {
      const bool optional = skip("?");
      if (token_.kind != Token::Kind::name) {
        unexpected("IDENTIFIER");
        return nodes;
      }
      Node* name = program_.make(Op::constant, token_.position);
      name->value = of_text(program_.keep(token_.text));
      advance();
      name->position = token_.position;
      expect(":");
      nodes.push_back(name);
      nodes.push_back(element(optional));
      if (!skip(",")) break;
    }
    expect("}");
    return nodes;
  }

  Node* element(bool optional) {
    Node* node = expression();
    return optional ? make(Op::if_there, node->position, {node}) : node;
  }

  /// Up to the bracket that closes them.
  Nodes arguments(std::string_view end) {
    Nodes nodes;
    // Lists and maps may end with a comma; the arguments of a call may not.
    while (mistakes_.empty() && (!is(end) || (end == ")" && !nodes.empty()))) {
      const bool optional = end != ")" && skip("?");
      if (end == "}") {
        nodes.push_back(expression());
        expect(":");
      }
      nodes.push_back(element(optional));
      if (!skip(",")) break;
    }
    expect(end);
    return nodes;
  }

  Node* member_call(Node* target, const std::string& name, std::uint32_t position,
                    const Nodes& given) {
    if (!mistakes_.empty()) return target;
    if (Node* macro = expand(program_, target, name, position, given, mistakes_))
      return macro->depth > depth_max ? too_deep(position) : macro;
    Nodes parts = {target};
    parts.insert(parts.end(), given.begin(), given.end());
    Node* node = call(name, position, parts);
    node->is_member = true;
    return node;
  }

  Node* primary() {
    const std::uint32_t position = token_.position;
    if (token_.kind == Token::Kind::integer || token_.kind == Token::Kind::uinteger ||
        token_.kind == Token::Kind::real)
      return number(position, false);
    if (token_.kind == Token::Kind::text || token_.kind == Token::Kind::bytes) {
      const Kind kind = token_.kind == Token::Kind::text ? Kind::text : Kind::bytes;
      Node* node = program_.make(Op::constant, position);
      node->value = of_text(program_.keep(token_.text), kind);
      advance();
      return node;
    }
    if (skip("(")) {
      Node* node = expression();
      expect(")");
      return node;
    }
    if (skip("[")) return make(Op::list, position, arguments("]"));
    if (skip("{")) return make(Op::map, position, arguments("}"));
    skip(".");
    if (token_.kind != Token::Kind::name || is_word("in")) return unexpected("an expression");
    return named(position);
  }

  Node* named(std::uint32_t position) {
    const std::string name = token_.text;
    advance();
    if (name == "true" || name == "false" || name == "null") {
      Node* node = program_.make(Op::constant, position);
      if (name != "null") node->value = of_bool(name == "true");
      return node;
    }
    if (is_reserved(name)) return refuse(position, std::format("reserved identifier: {}", name));
    const std::uint32_t open = token_.position;
    if (!skip("(")) return make(Op::name, position, {}, name);
    const Nodes given = arguments(")");
    if (name != "has" || given.size() != 1) return call(name, open, given);
    if (!mistakes_.empty()) return given[0];
    if (given[0]->op != Op::select)
      return refuse(given[0]->position, "invalid argument to has() macro");
    return make(Op::has, open, {given[0]->parts[0]}, given[0]->text);
  }

  Program& program_;
  std::string_view text_;
  Mistakes& mistakes_;
  std::size_t at_ = 0;
  Token token_;
  std::uint16_t depth_ = 0;
};

Node* parse(Program& program, std::string_view text, Mistakes& mistakes) {
  return Parser(program, text, mistakes).parse();
}

}  // namespace tripod::kube::cel
