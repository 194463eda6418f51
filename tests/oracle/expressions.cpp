// Rules of custom kinds: an expression out of chance about a value with a schema. What makes up
// expressions are the functions that we know, each with its signatures (functions/library.h).

#include <algorithm>
#include <bit>
#include <format>
#include <map>
#include <vector>

#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/cel/program.h"
#include "firmware/kube/values/semver.h"
#include "platform/base/encoding/utf8.h"
#include "tests/oracle/topics.h"

namespace tripod::oracle {

namespace {

using namespace tripod::kube;

/// A field of the value. Bounds, where there are any, stand in the place of a $.
struct Field {
  std::string_view name;
  std::string_view path;
  std::string_view type;  // as signatures have it; R: an object with the members k and v
  std::string_view schema;
  std::vector<std::string_view> values;
};

constexpr std::string_view record =
    R"({"type":"object","required":["k"],"properties":{"k":{"type":"string"$},"v":{"type":"integer"}}})";

const std::vector<Field>& fields() {
  static const std::string records = std::format(R"({{"type":"array"#,"items":{}}})", record);
  static const std::string keyed = std::format(
      R"({{"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["k"]#,"items":{}}})",
      record);
  static const std::vector<Field> all = {
      {"b", "b", "b", R"({"type":"boolean"})", {"true", "false"}},
      {"i", "i", "i", R"({"type":"integer"})", {"0", "1", "-7", "5", "9007199254740993"}},
      {"n", "n", "d", R"({"type":"number"})", {"0", "1", "2.5", "-10000000000.5"}},
      {"s",
       "s",
       "s",
       R"({"type":"string"$})",
       {R"("")", R"("a")", R"("a b äö€")", R"("10.0.0.1")"}},
      {"e", "e", "s", R"({"type":"string","enum":["Pending","Bound"]})", {R"("Bound")"}},
      {"y", "y", "y", R"({"type":"string","format":"byte"$})", {R"("YWJj")", R"("")"}},
      {"D", "D", "D", R"({"type":"string","format":"duration"})", {R"("1h30m")", R"("5s")"}},
      {"t",
       "t",
       "t",
       R"({"type":"string","format":"date-time"})",
       {R"("2020-02-29T23:59:59Z")", R"("2021-06-01T12:00:00.25+02:00")"}},
      {"day", "day", "t", R"({"type":"string","format":"date"})", {R"("2020-02-29")"}},
      {"li",
       "li",
       "Li",
       R"({"type":"array"#,"items":{"type":"integer"}})",
       {"[]", "[1]", "[3,1,2,3]"}},
      {"ld", "ld", "Ld", R"({"type":"array"#,"items":{"type":"number"}})", {"[]", "[1,2.5]"}},
      {"ls",
       "ls",
       "Ls",
       R"({"type":"array"#,"items":{"type":"string"$}})",
       {"[]", R"(["a","b","a"])", R"(["a longer text than the others","x"])"}},
      {"set",
       "set",
       "Ls",
       R"({"type":"array","x-kubernetes-list-type":"set"#,"items":{"type":"string"$}})",
       {"[]", R"(["a","b"])", R"(["b","a"])"}},
      {"lo", "lo", "LR", records, {"[]", R"([{"k":"a","v":1}])", R"([{"k":"a"},{"k":"b","v":2}])"}},
      {"ml", "ml", "LR", keyed, {"[]", R"([{"k":"a","v":1}])", R"([{"k":"b"},{"k":"a","v":1}])"}},
      {"ll",
       "ll",
       "LLi",
       R"({"type":"array"#,"items":{"type":"array","items":{"type":"integer"}}})",
       {"[]", "[[1,2],[]]", "[[1],[2,3]]"}},
      {"m",
       "m",
       "Msi",
       R"({"type":"object"%,"additionalProperties":{"type":"integer"}})",
       {"{}", R"({"a":1})", R"({"a":1,"b":2})"}},
      {"ms",
       "ms",
       "Mss",
       R"({"type":"object"%,"additionalProperties":{"type":"string"$}})",
       {"{}", R"({"a":"x"})", R"({"a-b":"x"})"}},
      {"o", "o", "R", record, {R"({"k":"a","v":1})", R"({"k":"b"})"}},
      {"x", "x", "?", R"({"x-kubernetes-int-or-string":true})", {"1", R"("25%")"}},
      {"nul", "nul", "s", R"({"type":"string","nullable":true})", {"null", R"("a")"}},
      {"a-b", "a__dash__b", "i", R"({"type":"integer"})", {"1"}},
      {"if", "__if__", "i", R"({"type":"integer"})", {"1"}},
      {"namespace", "__namespace__", "s", R"({"type":"string"})", {R"("a")"}},
  };
  return all;
}

/// There are few schemas, so that the oracle can keep what it makes of them.
std::string random_schema(Random& random) {
  constexpr std::uint64_t variants = 48;
  Random bounds(random.below(variants));
  const auto bound = [&](std::string_view name, std::string_view values) {
    const std::size_t which = bounds.below(4);
    if (which == 3) return std::string();
    return std::format(",\"{}\":{}", name, values.substr(which * 3, 3));
  };
  std::string text = R"({"type":"object","properties":{)";
  for (const Field& field : fields()) {
    if (text.back() != '{') text += ',';
    text += std::format("\"{}\":", field.name);
    for (char c : field.schema) {
      text += c == '$'   ? bound("maxLength", "  5 64999")
              : c == '#' ? bound("maxItems", "  3 10200")
              : c == '%' ? bound("maxProperties", "  3 10200")
                         : std::string(1, c);
    }
  }
  return text + "}}";
}

json::Value random_self(Random& random) {
  json::Object self;
  for (const Field& field : fields()) {
    if (random.chance(0.85)) self[field.name] = *json::parse(pick(random, std::span(field.values)));
  }
  return self;
}

/// What stands in expressions of a type: {T} is a part of that type, #T names a variable for the
/// parts that follow. {s:p} is rather a pattern; see texts_for().
struct Form {
  std::string type;
  std::string text;
};

constexpr std::pair<std::string_view, std::string_view> macros[] = {
    {"b", "{LA}.all(#A, {b})"},
    {"b", "{LA}.exists(#A, {b})"},
    {"b", "{LA}.exists_one(#A, {b})"},
    {"b", "{MAB}.all(#A, {b})"},
    {"b", "{MAB}.exists(#A, #B, {b})"},
    {"b", "{LA}.all(#i, #A, {b})"},
    {"b", "{LA}.existsOne(#i, #A, {b})"},
    {"LB", "{LA}.map(#A, {B})"},
    {"LB", "{LA}.map(#A, {b}, {B})"},
    {"LA", "{MAB}.map(#A, {A})"},
    {"LA", "{LA}.filter(#A, {b})"},
    {"LA", "{MAB}.filter(#A, {b})"},
    {"LA", "{LA}.sortBy(#A, {i})"},
    {"LA", "{LA}.sortBy(#A, {s})"},
    {"LB", "{LA}.transformList(#i, #A, {B})"},
    {"LB", "{LA}.transformList(#i, #A, {b}, {B})"},
    {"MiB", "{LA}.transformMap(#i, #A, {B})"},
    {"MAi", "{MAB}.transformMap(#A, #B, {b}, {i})"},
    {"Msi", "{LA}.transformMapEntry(#i, #A, {Msi})"},
    {"OB", "{OA}.optMap(#A, {B})"},
    {"OB", "{OA}.optFlatMap(#A, {OB})"},
    {"A", "({b} ? {A} : {A})"},
    {"b", "({b} && {b})"},
    {"b", "({b} || {b} || {b})"},
    {"b", "has(self.s)"},
    {"b", "has(self.lo)"},
    {"b", "has(self.o.v)"},
    {"b", "has({R}.v)"},
    {"b", "has({MsA}.a)"},
    {"A", "{MsA}.a"},
    {"OA", "{MsA}.?a"},
    {"OA", "{OMsA}.a"},
    {"Os", "self.?s"},
    {"Oi", "self.?o.v"},
    {"s", "{R}.k"},
    {"i", "{R}.v"},
    {"LA", "[{A}, {A}]"},
    {"LA", "[?{OA}, {A}]"},
    {"MsA", "{'a': {A}}"},
    {"MsA", "{?'a': {OA}}"},
    {"MAB", "{{A}: {B}}"},
    {"s", "'%s, %s'.format([{A}, {B}])"},
    {"s", "'%d%%%x'.format([{i}, {s}])"},
    {"s", "'%.2f|%e'.format([{d}, {d}])"},
    {"s", "'%.3e|%.20e|%.0f'.format([{d}, {d}, {d}])"},
    {"s", "'%X %o %b %s'.format([{i}, {u}, {b}, {LA}])"},
    {"s", "'%s'.format([{A}, {i}])"},
};

/// Which texts a function rather gets: most others would only be refused.
char hint_for(std::string_view function) {
  constexpr std::pair<std::string_view, char> hints[] = {
      {"matches", 'p'},   {"find", 'p'},           {"findAll", 'p'},    {"semver", 'v'},
      {"isSemver", 'v'},  {"quantity", 'q'},       {"isQuantity", 'q'}, {"ip", 'a'},
      {"isIP", 'a'},      {"ip.isCanonical", 'a'}, {"containsIP", 'a'}, {"cidr", 'c'},
      {"isCIDR", 'c'},    {"containsCIDR", 'c'},   {"url", 'u'},        {"isURL", 'u'},
      {"timestamp", 't'}, {"duration", 'd'},       {"int", 'n'},        {"uint", 'n'},
      {"double", 'n'},    {"format.named", 'f'},   {"validate", 'w'},   {"bool", 'b'}};
  const auto found =
      std::ranges::find(hints, function, [](const auto& hint) { return hint.first; });
  return found != std::end(hints) ? found->second : function.starts_with("get") ? 'z' : ' ';
}

std::initializer_list<std::string_view> texts_for(char hint) {
  static constexpr std::initializer_list<std::string_view> plain = {
      "", "a", "b", "a b", "abc", "a,b,c", "äö€", "A-b.C", "1", "%s", "true", "a/b~c", "aXbXc"};
  static constexpr std::initializer_list<std::string_view> patterns = {
      "a", "^a.*c$", "[0-9]+", "(a|b)+", "", "b*", "\\\\w{2,3}", "(", "[a", "(?i)B"};
  static constexpr std::initializer_list<std::string_view> versions = {
      "1.2.3", "1.10.0-rc.1", "v1.2.3", "1.2", "01.2.3", "1.0.0+b", "v01", "1.2.3-", "1.2.3.4"};
  static constexpr std::initializer_list<std::string_view> quantities = {
      "1", "3Gi", "100m", "0", "-3k", "1e3", "1x", "", "200M", "0.2G", "5n"};
  static constexpr std::initializer_list<std::string_view> addresses = {
      "10.0.0.1",     "::1",       "2001:0db8::1", "10.0.0",  "::ffff:1.2.3.4",
      "fe80::1%eth0", "224.0.0.1", "0.0.0.0",      "1.2.3.04"};
  static constexpr std::initializer_list<std::string_view> ranges = {
      "10.0.0.0/8", "10.0.0.7/24", "2001:db8::/32", "::/0", "10.0.0.0/33", "10.0.0.0", "0.0.0.0/0"};
  static constexpr std::initializer_list<std::string_view> urls = {
      "https://a.b:80/c?d=e&d=f&g", "/a/b c",     "http://[::1]:8/x", "a",     "",
      "https://u@h/%41?x=%20",      "mailto:a@b", "http://a b/",      "//x/y", "https://h:x/"};
  static constexpr std::initializer_list<std::string_view> times = {"2020-02-29T23:59:59Z",
                                                                    "2021-06-01T12:00:00.25+02:00",
                                                                    "2020-13-01T00:00:00Z",
                                                                    "2020-01-01",
                                                                    "0001-01-01T00:00:00Z",
                                                                    "9999-12-31T23:59:59Z",
                                                                    "x"};
  static constexpr std::initializer_list<std::string_view> durations = {
      "1h", "90s", "-1.5h", "1h30m5.25s", "x", "", "100ns", "1d", "2562047h"};
  static constexpr std::initializer_list<std::string_view> numbers = {
      "1", "-5", "+7", "2.5", "1e3", "x", "", "99999999999999999999", "0x10", "NaN"};
  static constexpr std::initializer_list<std::string_view> formats = {
      "dns1123Label", "uuid", "byte", "date", "datetime", "uri", "labelValue", "x"};
  static constexpr std::initializer_list<std::string_view> words = {
      "a-b",        "A b",  "a.b", "a-",  "",
      "2020-01-01", "YWJj", "/x",  "a_b", "123e4567-e89b-12d3-a456-426614174000"};
  static constexpr std::initializer_list<std::string_view> truths = {"true", "false", "t", "x"};
  static constexpr std::initializer_list<std::string_view> zones = {
      "UTC", "Europe/Berlin", "America/New_York", "+02:00", "-08:30", "x", "", "24:00", "2:5"};
  switch (hint) {
    case 'p': return patterns;
    case 'v': return versions;
    case 'q': return quantities;
    case 'a': return addresses;
    case 'c': return ranges;
    case 'u': return urls;
    case 't': return times;
    case 'd': return durations;
    case 'n': return numbers;
    case 'f': return formats;
    case 'w': return words;
    case 'b': return truths;
    case 'z': return zones;
    default: return plain;
  }
}

/// Takes the type at the begin: "Lsi" -> "Ls".
std::string_view take_type(std::string_view& rest) {
  const std::string_view whole = rest;
  int parts = 1;
  while (parts > 0 && !rest.empty()) {
    const char letter = rest[0];
    rest.remove_prefix(1);
    parts += letter == 'M' ? 1 : letter == 'L' || letter == 'O' || letter == 'T' ? 0 : -1;
  }
  return whole.substr(0, whole.size() - rest.size());
}

Form form_of(const cel::Overload& overload) {
  const std::string_view name = overload.function->name;
  std::string_view rest = overload.signature;
  const bool is_member = rest.starts_with('.');
  rest.remove_prefix(is_member ? 1 : 0);
  std::vector<std::string> parts;
  while (!rest.starts_with(':')) {
    const std::string_view type = take_type(rest);
    const char hint = type == "s" && (!is_member || !parts.empty()) ? hint_for(name) : ' ';
    parts.push_back(hint == ' ' ? std::format("{{{}}}", type) : std::format("{{s:{}}}", hint));
  }
  Form form{.type = std::string(rest.substr(1)), .text = {}};
  if (name == "_[_]" || name == "_[?_]") {
    form.text = std::format("{}[{}{}]", parts[0], name == "_[_]" ? "" : "?", parts[1]);
  } else if (name == "@in") {
    form.text = std::format("({} in {})", parts[0], parts[1]);
  } else if (name.starts_with('_')) {
    form.text = std::format("({} {} {})", parts[0], name.substr(1, name.size() - 2), parts[1]);
  } else if (name == "-_" || name == "!_") {
    form.text = std::format("({}{})", name[0], parts[0]);
  } else {
    form.text = (is_member ? parts[0] + "." : std::string()) + std::string(name) + "(";
    for (std::size_t i = is_member ? 1 : 0; i < parts.size(); ++i)
      form.text += (form.text.back() == '(' ? "" : ", ") + parts[i];
    form.text += ')';
  }
  return form;
}

const std::vector<Form>& forms() {
  static const std::vector<Form> all = [] {
    std::vector<Form> made;
    for (const auto table : {cel::operators, cel::conversions, cel::lists, cel::texts, cel::times,
                             cel::optionals, cel::networks, cel::quantities}) {
      std::string_view before;
      for (const cel::Function& function : table()) {
        const std::string_view name = function.name;
        if (std::exchange(before, name) == name || name.starts_with("jsonpatch.")) continue;
        if (name.contains('@') && name != "@in") continue;
        for (const cel::Overload& one : cel::find_functions(name)) made.push_back(form_of(one));
      }
    }
    // As often as functions, which are many.
    for (int i = 0; i < 4; ++i) {
      for (const auto& [type, text] : macros)
        made.push_back({std::string(type), std::string(text)});
    }
    return made;
  }();
  return all;
}

class Author {
 public:
  explicit Author(Random& random) : random_(random) {}

  std::string write(std::string_view wanted, int depth) {
    std::string type(wanted);
    if (random_.chance(0.01)) type = random_type();
    if (type == "?") {
      const std::string inner = write(random_type(), depth);
      return random_.chance(0.5) ? std::format("dyn({})", inner) : inner;
    }
    if (random_.chance(0.02)) return std::format("dyn({})", write(type, depth));
    if (depth <= 0 || random_.chance(0.2)) return leaf(type);
    for (int tries = 0; tries < 60; ++tries) {
      const Form& form = pick(random_, std::span<const Form>(forms()));
      std::string bound[2];
      if (fits(form.type, type, bound)) return fill(form.text, bound, depth - 1);
    }
    return leaf(type);
  }

 private:
  struct Name {
    std::string type;
    std::string name;
  };

  std::string random_type() {
    return std::string(
        pick(random_, {"b",   "i",   "u",  "d",  "s", "s",  "y", "t", "D", "n", "Li", "Ls", "LLi",
                       "Msi", "Mss", "Os", "Oi", "R", "LR", "Q", "I", "C", "V", "U",  "F",  "Ti"}));
  }

  /// Whether the form's type can be the wanted one; what A and B are then.
  static bool fits(std::string_view pattern, std::string_view type, std::string (&bound)[2]) {
    while (!pattern.empty() && !type.empty()) {
      const char letter = pattern[0];
      if (letter == 'A' || letter == 'B') {
        pattern.remove_prefix(1);
        const std::string_view part = take_type(type);
        std::string& known = bound[letter - 'A'];
        if (!known.empty() && known != part) return false;
        known = part;
      } else if (letter == type[0]) {
        pattern.remove_prefix(1);
        type.remove_prefix(1);
      } else {
        return false;
      }
    }
    return pattern.empty() && type.empty();
  }

  std::string fill(std::string_view form, std::string (&bound)[2], int depth) {
    for (std::string& type : bound) {
      if (type.empty())
        type = random_.chance(0.8) ? pick(random_, {"i", "s", "s", "d", "b", "u"})
                                   : std::string_view(random_type());
    }
    const auto known = [&bound](std::string_view pattern) {
      std::string type;
      for (char c : pattern) type += c == 'A' || c == 'B' ? bound[c - 'A'] : std::string(1, c);
      return type;
    };
    const std::size_t outside = names_.size();
    std::string text;
    while (!form.empty()) {
      const char c = form[0];
      const bool is_part =
          c == '{' &&
          (form.starts_with("{?}") || std::string_view("ABLMORTbiudsytDnQICVUF").contains(form[1]));
      if (is_part) {
        const std::size_t end = form.find('}');
        const std::string_view part = form.substr(1, end - 1);
        form.remove_prefix(end + 1);
        const bool has_hint = part.starts_with("s:") && random_.chance(0.8);
        text += has_hint ? quoted(texts_for(part[2]))
                         : write(known(part.substr(0, part.find(':'))), depth);
      } else if (c == '#') {
        const std::size_t end = form.find(',');
        names_.push_back({known(form.substr(1, end - 1)), std::format("v{}", names_.size())});
        text += names_.back().name;
        form.remove_prefix(end);
      } else {
        text += c;
        form.remove_prefix(1);
      }
    }
    names_.resize(outside);
    return text;
  }

  std::string quoted(std::initializer_list<std::string_view> texts) {
    return std::format("'{}'", pick(random_, texts));
  }

  std::string leaf(std::string_view type) {
    std::vector<std::string> known;
    for (const Name& name : names_) {
      if (name.type == type) known.insert(known.end(), 3, name.name);
    }
    for (const Field& field : fields()) {
      if (field.type == type) known.push_back(std::format("self.{}", field.path));
    }
    if (!known.empty() && random_.chance(0.6))
      return pick(random_, std::span<const std::string>(known));
    return literal(type);
  }

  std::string literal(std::string_view type) {
    std::string_view inner = type.substr(1);
    switch (type[0]) {
      case 'b': return std::string(pick(random_, {"true", "false"}));
      case 'i':
        return std::string(pick(
            random_, {"0", "1", "2", "3", "(-1)", "10", "0x1F", "100", "9223372036854775807"}));
      case 'u': return std::string(pick(random_, {"0u", "1u", "2u", "18446744073709551615u"}));
      case 'd': return std::string(pick(random_, {"0.0", "1.0", "2.5", "(-0.5)", "1e100", "0.1"}));
      case 's': return quoted(texts_for(random_.chance(0.8) ? ' ' : 'w'));
      case 'y': return std::string(pick(random_, {"b''", "b'abc'", "b'\\xff'", "b'ä'"}));
      case 't':
        return std::string(pick(random_, {"timestamp('2020-02-29T23:59:59Z')", "timestamp(0)",
                                          "timestamp('2021-06-01T12:00:00.25+02:00')"}));
      case 'D': return std::string(pick(random_, {"duration('90s')", "duration('-1.5h')"}));
      case 'n': return "null";
      case 'T':
        return std::string(pick(random_, {"int", "string", "list", "map", "type(1)", "net.IP",
                                          "google.protobuf.Timestamp", "null_type"}));
      case 'U': return "url('https://a.b:80/c?d=e')";
      case 'I': return std::string(pick(random_, {"ip('10.0.0.1')", "ip('::1')"}));
      case 'C': return std::string(pick(random_, {"cidr('10.0.0.0/8')", "cidr('::/64')"}));
      case 'Q': return std::string(pick(random_, {"quantity('1')", "quantity('2Gi')"}));
      case 'F': return std::string(pick(random_, {"format.dns1123Label()", "format.uuid()"}));
      case 'V': return std::string(pick(random_, {"semver('1.2.3')", "semver('1.10.0-a')"}));
      case 'R': return "self.o";
      case 'L': {
        std::string list = "[";
        for (std::uint64_t count = random_.between(0, 3); count > 0; --count)
          list += leaf(inner) + (count > 1 ? ", " : "");
        return list + "]";
      }
      case 'M': {
        const std::string_view key = take_type(inner);
        return random_.chance(0.2) ? "{}" : std::format("{{{}: {}}}", leaf(key), leaf(inner));
      }
      case 'O':
        return random_.chance(0.3) ? "optional.none()"
                                   : std::format("optional.of({})", leaf(inner));
      default: return write(random_type(), 0);
    }
  }

  Random& random_;
  std::vector<Name> names_;
};

/// Quantities of 2^63 and more, and sums of quantities that are compared: see README.md.
bool is_justified(std::string_view text) {
  const auto has_any = [text](std::initializer_list<std::string_view> parts) {
    return std::ranges::any_of(parts,
                               [text](std::string_view part) { return text.contains(part); });
  };
  const bool compares = has_any({"==", "!=", " in ", "sets.", "distinct", "ndexOf"});
  return text.contains("quantity(") && (has_any({"9223372036854775807", "18446744073709551615"}) ||
                                        (compares && has_any({".add(", ".sub("})));
}

json::Value ask_expression(Random& random) {
  std::string text;
  do {
    Author author(random);
    text = author.write(random.chance(0.5) ? "b" : "?", static_cast<int>(random.between(1, 4)));
  } while (is_justified(text));
  // This may break a character, and no server takes a document that is no UTF-8.
  if (random.chance(0.01)) text.erase(random.below(text.size()), 1);
  return {
      {"schema", random_schema(random)}, {"self", random_self(random)}, {"text", to_utf8(text)}};
}

std::string hex(std::string_view bytes) {
  std::string text;
  for (char c : bytes)
    text += std::format("{:02x}", static_cast<unsigned>(static_cast<unsigned char>(c)));
  return text;
}

/// As expressions.go shows a value.
std::string shown(cel::Run& run, const cel::Value& value) {
  using cel::Kind;
  const std::string text = cel::to_string(value);
  constexpr std::pair<Kind, std::string_view> names[] = {
      {Kind::timestamp, "t:"}, {Kind::type, "T:"}, {Kind::url, "U:"},
      {Kind::ip, "I:"},        {Kind::cidr, "C:"}, {Kind::quantity, "Q:"}};
  for (const auto& [kind, name] : names) {
    if (value.kind == kind) return std::string(name) + text;
  }
  if (value.kind == Kind::uinteger) return text + "u";
  if (value.kind == Kind::real)
    return text == "NaN" ? "d:nan"
                         : std::format("d:{:x}", std::bit_cast<std::uint64_t>(value.real));
  if (value.kind == Kind::text) return "s:" + hex(value.text());
  if (value.kind == Kind::bytes) return "b:" + hex(value.text());
  if (value.kind == Kind::duration) return std::format("D:{}", value.integer);
  if (value.kind == Kind::format) return "F";
  if (value.kind == Kind::error) return "error in it";
  if (value.kind == Kind::optional)
    return value.elements ? std::format("some({})", shown(run, *value.elements)) : "none";
  if (value.kind == Kind::semver) {
    const auto& version = value.as<Semver>();
    return std::format("V:{}.{}.{}", version.major, version.minor, version.patch);
  }
  if (value.kind != Kind::list && value.kind != Kind::map) return text;
  std::vector<std::string> parts;
  for (std::size_t i = 0; i < cel::size_of(value); ++i) {
    if (value.kind == Kind::list) {
      parts.push_back(shown(run, cel::element(run, value, i)));
    } else {
      const cel::Entry one = cel::entry(run, value, i);
      parts.push_back(std::format("{}={}", shown(run, one.key), shown(run, one.value)));
    }
  }
  if (value.kind == Kind::map) std::ranges::sort(parts);
  std::string joined;
  for (const std::string& part : parts) joined += (joined.empty() ? "" : ",") + part;
  return value.kind == Kind::map ? std::format("{{{}}}", joined) : std::format("[{}]", joined);
}

/// Nothing that follows a mistake of the grammar, or in a macro, is told; upstream goes on.
std::string_view without_others(std::string_view text) {
  const std::size_t next = text.find("\nERROR: ");
  const bool goes_on = next != text.npos && (text.contains("Syntax error") ||
                                             text.contains("sortBy can only be applied"));
  return goes_on ? text.substr(0, next) : text;
}

/// Where only the words differ, by the table in README.md.
std::string simplified(std::string text) {
  for (std::size_t at = 0; (at = text.find("_var", at)) != text.npos;) {
    at += 4;  // types that are not known have numbers
    text.erase(at, std::min(text.find_first_not_of("0123456789", at), text.size()) - at);
  }
  if (text.contains("Syntax error") || text.contains("unable to unescape")) return "syntax";
  if (text.contains("operation cancelled")) return "cancelled";  // at any cost beyond the limit
  constexpr std::string_view whole[] = {"no such overload", "invalid qualifier type",
                                        "parse error during conversion from string"};
  for (std::string_view begin : whole) {
    const std::size_t at = text.find(begin);
    if (at != text.npos) text.resize(at + begin.size());
  }
  for (std::string_view version :
       {"No Major.", "Invalid character(s)", "Invalid Semantic Version",
        " must not contain leading ", " cannot be ", "short version", " is not a valid",
        "Prerelease is empty", "Build meta data is empty", "Version string empty",
        "strconv.ParseUint"}) {
    const std::size_t at = text.find("error: ");
    if (at != text.npos && text.contains(version)) return text.substr(0, at) + "no version";
  }
  for (std::string_view other : {"got '", "unsupported comprehension range type"}) {
    const std::size_t at = text.find(std::format("error: {}", other));
    if (at != text.npos) text = text.substr(0, at) + "error: no such overload";
  }
  return text;
}

const structural::Tree& tree_of(std::string_view text) {
  static std::map<std::string, structural::Tree, std::less<>> known;
  const auto found = known.find(text);
  return found != known.end()
             ? found->second
             : known.try_emplace(std::string(text), *json::parse(text)).first->second;
}

json::Value answer_expression(const json::Value& question, const json::Value& theirs) {
  if (json::find(theirs, "stumbled")) return theirs;
  const structural::Schema& schema = tree_of(json::get_string(question, "schema")).root();
  const cel::Declaration declared[] = {{.name = "self", .schema = &schema}};
  const auto program = cel::Program::compile(json::get_string(question, "text"), declared);
  if (!program) {
    std::string_view why = program.error();
    constexpr std::string_view begin = "compilation failed: ";
    if (why.starts_with(begin)) why.remove_prefix(begin.size());
    const std::string_view their_why = json::get_string(theirs, "refused");
    const std::string text = simplified(std::string(why));
    const bool is_same = text == simplified(std::string(their_why)) ||
                         text == simplified(std::string(without_others(their_why)));
    return is_same ? theirs : json::Value(json::Object{{"refused", why}});
  }
  constexpr std::uint64_t cost_max = 1'000'000;
  cel::Run run(cost_max);
  const cel::Variable variables[] = {
      {"self", cel::of_json(run, *json::find(question, "self"), &schema)}};
  const cel::Value value = cel::evaluate(**program, variables, run);
  const std::string result =
      std::format("{} {}", run.cost(),
                  value.is_error() ? "error: " + cel::to_string(value) : shown(run, value));
  json::Value answer = {{"type", (*program)->result_name()},
                        {"estimate", std::to_string((*program)->cost_max())}};
  const json::Array* results = json::get_array(theirs, "results");
  const bool is_known =
      results && std::ranges::any_of(*results, [&](const json::Value& one) {
        const std::string known(json::as_string(one));
        return known.contains("error: internal error") || simplified(known) == simplified(result);
      });
  answer.get_object()["results"] = is_known ? json::Value(*results) : json::Array{result};
  return answer;
}

constexpr Topic topics[] = {{"expression", ask_expression, answer_expression}};

}  // namespace

std::span<const Topic> expression_topics() {
  return topics;
}

}  // namespace tripod::oracle
