// What the language says that expressions are: facts of its published conformance cases.

#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/cel/program.h"

namespace tripod::kube::cel {
namespace {

constexpr std::uint64_t plenty = 1'000'000;

std::string result_of(std::string_view text, std::span<const Declaration> declared = {},
                      std::span<const Variable> variables = {}) {
  const auto program = Program::compile(text, declared);
  if (!program) return program.error();
  Budget steps(5 * plenty);  // a tenth of an object's, which keeps the tests quick
  Run run(plenty, &steps);
  const Value value = evaluate(**program, variables, run);
  if (value.is_error()) return "error: " + to_string(value);
  return json::serialize(to_json(run, value));
}

void expect_all_true(std::initializer_list<std::string_view> expressions) {
  for (std::string_view text : expressions) EXPECT_EQ(result_of(text), "true") << text;
}

struct Case {
  std::string_view expression, result;
};
void expect_results(std::initializer_list<Case> cases) {
  for (const Case& one : cases) EXPECT_EQ(result_of(one.expression), one.result) << one.expression;
}

TEST(Language, has_literals) {
  expect_results({{"42", "42"},
                  {"-9223372036854775808", "-9223372036854775808"},
                  {"0x55555555", "1431655765"},
                  {"42u", "42"},
                  {"-2.3e+1", "-23"},
                  {".5", "0.5"},
                  {"'\\u270c\\x20\\101'", "\"✌ A\""},
                  {"r'a\\n'", "\"a\\\\n\""},
                  {"'''a'b\n'''", "\"a'b\\n\""},
                  {"b'\\303\\277' == bytes('ÿ')", "true"},
                  {"null", "null"},
                  {"[1, 2,]", "[1,2]"},
                  {"{'a': [1], 'b': []}", "{\"a\":[1],\"b\":[]}"},
                  {"1 // the rest\n + 1", "2"}});
  EXPECT_TRUE(result_of("size([1],)").contains("Syntax error")) << "only literals end with a comma";
}

TEST(Language, knows_which_operator_comes_first) {
  expect_results({{"1 + 2 * 3", "7"},
                  {"(1 + 2) * 3", "9"},
                  {"10 - 2 - 3", "5"},
                  {"7 / 2 % 2", "1"},
                  {"-2 * -3", "6"},
                  {"!true || !false && true", "true"},
                  {"1 < 2 == true", "true"},
                  {"false ? 1 : true ? 2 : 3", "2"},
                  {"2 in [1, 2] && 'a' in {'a': 1}", "true"}});
}

TEST(Language, calculates_within_limits) {
  expect_results(
      {{"9223372036854775807 + 1", "error: integer overflow"},
       {"-9223372036854775808 - 1", "error: integer overflow"},
       {"0u - 1u", "error: unsigned integer overflow"},
       {"1 / 0", "error: division by zero"},
       {"1 % 0", "error: modulus by zero"},
       {"-5 / 2", "-2"},
       {"-5 % 2", "-1"},
       {"1.5 * 2.0", "3"},
       {"int(-7.99)", "-7"},
       {"int(1e99)", "instantiation failed: integer overflow"},
       {"uint(-1)", "instantiation failed: unsigned integer overflow"},
       {"int('x')", "instantiation failed: type conversion error from 'string' to 'int'"}});
}

TEST(Language, compares) {
  expect_all_true({"1 == 1", "'a' < 'b'", "1 < 2.5", "dyn(1) == 1.0", "dyn(1u) == 1",
                   "dyn(1) != '1'", "[1, 2] == [1, 2]", "[1, 2] != [2, 1]",
                   "{'a': 1, 'b': 2} == {'b': 2, 'a': 1}", "null == null",
                   "!(0.0 / 0.0 == 0.0 / 0.0)", "false < true", "b'a' < b'b'", "type(1) == int",
                   "type('') == string", "type(type(1)) == type",
                   "type([1]) == list && type({}) == map && type(null) == null_type"});
}

TEST(Language, settles_logic_whatever_else_is_wrong) {
  expect_results({{"false && 1 / 0 == 1", "false"},
                  {"1 / 0 == 1 && false", "false"},
                  {"1 / 0 == 1 || true", "true"},
                  {"1 / 0 == 1 && true", "error: division by zero"},
                  {"[0, 1].exists(x, 1 / x == 1)", "true"},
                  {"[0, 2].exists(x, 1 / x == 1)", "error: division by zero"},
                  {"[0, 2].all(x, 1 / x == 1)", "false"}});
}

TEST(Language, has_macros) {
  expect_results(
      {{"[1, 2, 3].all(x, x > 0)", "true"},
       {"[].all(x, x > 0)", "true"},
       {"[1, 2, 2].exists_one(x, x == 2)", "false"},
       {"[1, 2, 3].map(x, x * 2)", "[2,4,6]"},
       {"[1, 2, 3].map(x, x > 1, x * 2)", "[4,6]"},
       {"[1, 2, 3].filter(x, x != 2)", "[1,3]"},
       {"{'a': 1, 'b': 2}.map(k, k)", "[\"a\",\"b\"]"},
       {"{'a': 1}.all(k, k == 'a')", "true"},
       {"[[1, 2], [3]].map(x, x.map(x, x + 1))", "[[2,3],[4]]"},
       {"has({'a': 1}.a) && !has({'a': 1}.b)", "true"},
       {"[1, 2, 3].all(i, v, i < v)", "true"},
       {"{'a': 'b'}.exists(k, v, k != v)", "true"},
       {"[1, 2, 3].transformList(i, v, i * v + v)", "[1,4,9]"},
       {"[1, 2, 3].transformList(i, v, i % 2 == 0, i * v + v)", "[1,9]"},
       {"{'a': 1}.transformMap(k, v, v + 1)", "{\"a\":2}"},
       {"{'a': 'x', 'b': 'y'}.transformMapEntry(k, v, {v: k})", "{\"x\":\"a\",\"y\":\"b\"}"},
       {"{'a': 'x', 'b': 'x'}.transformMapEntry(k, v, {v: k})",
        "error: insert failed: key x already exists"},
       {"['bb', 'a', 'ccc'].sortBy(s, size(s))", "[\"a\",\"bb\",\"ccc\"]"}});
}

TEST(Language, has_optional_values) {
  expect_results({{"{'a': 1}.?a.orValue(2)", "1"},
                  {"{'a': 1}.?b.orValue(2)", "2"},
                  {"{'a': {'b': 1}}.?a.?b.hasValue()", "true"},
                  {"{'a': {'b': 1}}.?c.b.hasValue()", "false"},
                  {"[1, 2][?5].or(optional.of(7)).value()", "7"},
                  {"optional.none().value()", "error: optional.none() dereference"},
                  {"optional.ofNonZeroValue('').hasValue()", "false"},
                  {"optional.of(3).optMap(x, x * 2).value()", "6"},
                  {"{'a': {'b': 1}}.?a.optFlatMap(x, x.?c).hasValue()", "false"},
                  {"[?optional.none(), ?optional.of(1)]", "[1]"},
                  {"{?'a': optional.none(), ?'b': optional.of(1)}", "{\"b\":1}"},
                  {"optional.of(1).orValue(1 / 0)", "1"},
                  {"optional.unwrap([optional.of(1), optional.none()])", "[1]"}});
}

TEST(Language, has_times) {
  expect_all_true({"timestamp('2009-02-13T23:31:30Z') == timestamp(1234567890)",
                   "int(timestamp('2009-02-13T23:31:30Z')) == 1234567890",
                   "string(timestamp('2009-02-13T23:31:30.5Z')) == '2009-02-13T23:31:30.5Z'",
                   "timestamp('2009-02-13T23:31:30Z') + duration('1h') > timestamp(1234567890)",
                   "timestamp('2009-02-13T23:31:30Z') - timestamp('2009-02-13T23:31:00Z') == "
                   "duration('30s')",
                   "timestamp('2009-02-13T23:31:30Z').getFullYear() == 2009",
                   "timestamp('2009-02-13T23:31:30Z').getMonth() == 1",
                   "timestamp('2009-02-13T23:31:30Z').getDate() == 13",
                   "timestamp('2009-02-13T23:31:30Z').getDayOfWeek() == 5",
                   "timestamp('2009-02-13T23:31:30Z').getDayOfYear() == 43",
                   "timestamp('2009-02-13T23:31:30Z').getDate('+01:00') == 14",
                   "timestamp('2009-02-13T23:31:30Z').getHours('-01:30') == 22",
                   "duration('1h30m').getMinutes() == 90",
                   "string(duration('1h1.5s')) == '3601.5s'",
                   "duration('-1.5h') == duration('-90m')"});
  EXPECT_EQ(result_of("timestamp('9999-12-31T23:59:59Z') + duration('1s')"),
            "error: timestamp overflow");
}

TEST(Language, has_functions_of_texts) {
  expect_all_true({"'tacocat'.charAt(3) == 'o'",
                   "'tacocat'.charAt(7) == ''",
                   "'©αT'.charAt(1) == 'α'",
                   "'tacocat'.indexOf('ac') == 1",
                   "'tacocat'.indexOf('a', 3) == 5",
                   "'ta©o©αT'.indexOf('©', 3) == 4",
                   "'tacocat'.lastIndexOf('a', 3) == 1",
                   "'ta©o©αT'.lastIndexOf('©') == 4",
                   "''.lastIndexOf('@@') == -1",
                   "'bananananana'.lastIndexOf('nana', 7) == 6",
                   "'TacoCÆt Xii'.lowerAscii() == 'tacocÆt xii'",
                   "'tacoCαt'.upperAscii() == 'TACOCαT'",
                   "'{0} days {0} hours'.replace('{0}', '2', 1) == '2 days {0} hours'",
                   "'ab'.replace('', 'x') == 'xaxbx'",
                   "'1 ©αT taco'.replace('αT', 'o©α') == '1 ©o©α taco'",
                   "'hello world events!'.split(' ', 0) == []",
                   "'a b c'.split(' ', 2) == ['a', 'b c']",
                   "'©αT'.split('') == ['©', 'α', 'T']",
                   "'ta©o©αT'.substring(2, 6) == '©o©α'",
                   "'tacocat'.substring(7) == ''",
                   "' \\f\\n\\u00a0text \\u3000'.trim() == 'text'",
                   "['x', 'y'].join('-') == 'x-y'",
                   "[].join() == ''",
                   "size('πέντε') == 5",
                   "'hubba'.matches('hu+b')",
                   "!'hubba'.matches('^ubba')",
                   "'abc 123 def 456'.find('[0-9]+') == '123'",
                   "'123 abc 456'.findAll('[0-9]*') == ['123', '', '', '', '', '456']",
                   "'a1b22'.findAll('[0-9]+', 1) == ['1']",
                   "'<a><b>'.find('<.+?>') == '<a>'",
                   "'ab'.find('a|ab') == 'a'",
                   "strings.quote('a\"b\\n') == '\"a\\\\\"b\\\\n\"'"});
  expect_results(
      {{"'tacocat'.charAt(30)", "error: index out of range: 30"},
       {"'tacocat'.substring(5, 3)", "error: invalid substring range. start: 5, end: 3"}});
}

TEST(Language, formats) {
  expect_all_true({"'%% and %s'.format(['it']) == '% and it'", "'%d %s'.format([1, 'A']) == '1 A'",
                   "'%.3f'.format([1.2345]) == '1.234'", "'%b'.format([5]) == '101'",
                   "'%o'.format([11]) == '13'", "'%x %X'.format([30, 30]) == '1e 1E'",
                   "'%x'.format(['Hello']) == '48656c6c6f'",
                   "'%s'.format([['a', 'b']]) == '[\"a\", \"b\"]'",
                   "'%s'.format([{'b': 2, 'a': 1}]) == '{\"a\":1, \"b\":2}'",
                   "'%s'.format([duration('1h45m47s')]) == '6347s'",
                   "'%.1f %e'.format([-0.0, 1.0 / 0.0]) == '0.0      ∞'"});
  EXPECT_EQ(
      result_of("'%d'.format(dyn(['a']))"),
      "error: error during formatting: decimal clause can only be used on integers, was given "
      "string");
}

TEST(Language, has_functions_of_lists) {
  expect_all_true({"[1, 2, 2].isSorted() && ![2, 1].isSorted()", "[1, 3].sum() == 4",
                   "[1.5, 1.5].sum() == 3.0",
                   "[duration('1m'), duration('1s')].sum() == duration('61s')",
                   "[1, 3].max() == 3 && ['b', 'a'].min() == 'a'", "[1, 2, 2].lastIndexOf(2) == 2",
                   "[1].indexOf(7) == -1", "[1, 2, 3, 4].slice(1, 3) == [2, 3]",
                   "[[1, 2], [3]].flatten() == [1, 2, 3]", "[3, 1, 2].sort() == [1, 2, 3]",
                   "[1, 2].reverse() == [2, 1]", "[1, 2, 1].distinct() == [1, 2]",
                   "lists.range(3) == [0, 1, 2]", "sets.contains([1, 2, 3], [3, 2])",
                   "sets.equivalent([1, 1], [1])", "!sets.intersects([1], [2])",
                   "[1] + [2] == [1, 2]", "size([1, 2]) == 2 && {'a': 1}.size() == 1"});
  expect_results({{"[].max()", "error: max called on empty list"},
                  {"[1][1]", "error: index out of bounds: 1"},
                  {"{'a': 1}['b']", "error: no such key: b"}});
}

TEST(Kubernetes, has_libraries) {
  expect_all_true(
      {"quantity('1.5Gi').isGreaterThan(quantity('1Gi'))",
       "quantity('50k').asInteger() == 50000",
       "quantity('50m').asApproximateFloat() == 0.05",
       "!quantity('50m').isInteger()",
       "quantity('1Mi').add(1).compareTo(quantity('1048577')) == 0",
       "!isQuantity('1x')",
       "quantity('200M') == quantity('0.2G')",
       "sign(quantity('-1')) == -1",
       "url('https://user@example.com:80/path?a=1&b=x%20y&a=2').getHost() == 'example.com:80'",
       "url('https://[::1]:80/').getHostname() == '::1'",
       "url('/path').getScheme() == ''",
       "url('https://a.b/c?a=1&b=x%20y&a=2').getQuery() == {'a': ['1', '2'], 'b': ['x y']}",
       "url('https://a.b/with space').getEscapedPath() == '/with%20space'",
       "isURL('https://a.b:80/c') && !isURL('../relative') && !isURL('https://a:b:c/')",
       "ip('127.0.0.1').isLoopback() && ip('::1').family() == 6",
       "!isIP('127.0.0.256')",
       "ip.isCanonical('2001:db8::1') && !ip.isCanonical('2001:0db8::1')",
       "string(ip('2001:DB8:0:0:1:0:0:1')) == '2001:db8::1:0:0:1'",
       "!isIP('::ffff:1.2.3.4')",
       "ip('8.8.8.8').isGlobalUnicast() && !ip('169.254.1.1').isGlobalUnicast()",
       "cidr('192.168.0.0/24').containsIP('192.168.0.7')",
       "cidr('192.168.0.0/16').containsCIDR(cidr('192.168.10.0/24'))",
       "!cidr('192.168.0.0/24').containsCIDR('192.168.0.0/16')",
       "cidr('192.168.1.7/24').masked() == cidr('192.168.1.0/24')",
       "cidr('10.0.0.1/8').ip() == ip('10.0.0.1') && cidr('10.0.0.0/8').prefixLength() == 8",
       "!format.dns1123Label().validate('my-name').hasValue()",
       "format.dns1123Label().validate('My').value().size() > 0",
       "!format.named('uuid').value().validate('123e4567-e89b-12d3-a456-426614174000').hasValue()",
       "!format.named('unknown').hasValue()",
       "format.dns1123LabelPrefix().validate('a-').hasValue() == false",
       "semver('1.2.3').isLessThan(semver('1.10.0'))",
       "semver('1.0.0-rc.1').compareTo(semver('1.0.0')) == -1",
       "semver('v1.2', true).minor() == 2",
       "semver('001.00.0-a', true) == semver('1.0.0-a')",
       "!isSemver('v1.0') && isSemver('01.01.01', true)"});
  EXPECT_TRUE(result_of("ip('x')").starts_with("error: IP Address \"x\" parse error during"));
}

TEST(Mistakes, are_told_with_their_place) {
  static constexpr structural::Schema text{.type = structural::Type::string};
  static constexpr structural::Schema number{.type = structural::Type::integer};
  static constexpr structural::Property properties[] = {
      {"name", &text}, {"namespace", &text}, {"size", &number}};
  static constexpr structural::Schema schema{.type = structural::Type::object,
                                             .properties = properties};
  static constexpr Declaration variables[] = {{.name = "self", .schema = &schema}};
  const auto mistakes = [&](std::string_view expression) {
    constexpr std::string_view begin = "compilation failed: ";
    const std::string told = result_of(expression, variables);
    EXPECT_TRUE(told.starts_with(begin)) << told;
    return told.substr(std::min(begin.size(), told.size()));
  };
  EXPECT_EQ(mistakes("self.nam == 'a'"),
            "ERROR: <input>:1:5: undefined field 'nam'\n | self.nam == 'a'\n | ....^");
  EXPECT_EQ(mistakes("self.package == 'a'"),
            "ERROR: <input>:1:5: undefined field 'package'\n | self.package == 'a'\n | ....^");
  EXPECT_EQ(
      mistakes("self.size == 'a'"),
      "ERROR: <input>:1:11: found no matching overload for '_==_' applied to '(int, string)'\n"
      " | self.size == 'a'\n | ..........^");
  EXPECT_EQ(mistakes("self.name.startsWith(1)"),
            "ERROR: <input>:1:21: found no matching overload for 'startsWith' applied to "
            "'string.(int)'\n | self.name.startsWith(1)\n | ....................^");
  EXPECT_EQ(mistakes("true &&\n  other"),
            "ERROR: <input>:2:3: undeclared reference to 'other' (in container '')\n |   other\n | "
            "..^");
  EXPECT_TRUE(mistakes("self.size.all(x, true)")
                  .starts_with("ERROR: <input>:1:5: expression of type 'int' cannot be range of a "
                               "comprehension (must be list, map, or dynamic)\n"));
  EXPECT_TRUE(mistakes("[1, 'a']")
                  .starts_with("ERROR: <input>:1:5: expected type 'int' but found 'string'\n"));
  EXPECT_TRUE(
      mistakes("'a'.matches('(')").starts_with("ERROR: <input>:1:13: invalid matches argument\n"));
  for (std::string_view wrong : {"", "1 +", "(1", "[1", "{'a' 1}", "'a", "a.", "f(", "1 2", "@",
                                 "as", "[1].map(1, 2)", "has(1)", "'\\q'", "99999999999999999999"})
    EXPECT_TRUE(mistakes(wrong).starts_with("ERROR: <input>:1:")) << wrong << mistakes(wrong);
}

TEST(Mutations, make_objects_and_patches) {
  const auto made = [](std::string_view text) -> std::string {
    const auto program = Program::compile(text, {}, true);
    if (!program) return program.error();
    cel::Run run(plenty);
    return std::format("{} {}", (*program)->result_name(),
                       json::serialize(to_json(run, evaluate(**program, {}, run))));
  };
  EXPECT_EQ(made("Object{spec: Object.spec{replicas: 1 + 2, ?paused: optional.none()}}"),
            R"(Object {"spec":{"replicas":3}})");
  EXPECT_EQ(made("[JSONPatch{op: 'remove', path: '/a/' + jsonpatch.escapeKey('b/~c')}]"),
            R"(list(JSONPatch) [{"op":"remove","path":"/a/b~1~0c"}])");
  EXPECT_TRUE(made("JSONPatch{op: 1}")
                  .contains("expected type of field 'op' is 'string' but provided type is 'int'"));
  EXPECT_TRUE(made("JSONPatch{name: 'a'}").contains("undefined field 'name'"));
  EXPECT_TRUE(result_of("Object{}").contains("undeclared reference to 'Object'"));
}

TEST(Hostile, values_of_other_types_than_expected_are_errors) {
  constexpr std::string_view no_overload = "error: no such overload";
  expect_results({{"dyn(['a', 'b']).sum()", no_overload},
                  {"dyn(['a']).sum()", no_overload},
                  {"optional.of(dyn('abc'))[0].hasValue()", "false"},
                  {"optional.of(dyn(7))[?'a'].orValue(1)", "1"},
                  {"[1, 2].sortBy(x, 1 / (x - 1))", "error: division by zero"},
                  {"dyn('abc')[0]", "error: no such key: 0"},
                  {"dyn([1])['a']", "error: unsupported index type 'string' in list"}});
  EXPECT_TRUE(result_of("'%s'.format(dyn([{ip('10.0.0.1'): 1}]))").starts_with("error: "));
}

TEST(Hostile, expressions_end_at_their_budget) {
  constexpr std::string_view cancelled = "error: operation cancelled: actual cost limit exceeded";
  std::string nested = "true";
  for (char name = 'a'; name < 'k'; ++name)
    nested = std::format("lists.range(100).all({}, {})", name, nested);
  EXPECT_EQ(result_of(nested), cancelled);
  EXPECT_EQ(result_of("size(lists.range(9223372036854775807)) > 0"),
            "error: lists.range: size 9223372036854775807 exceeds maximum allowed (1000000)");
  std::string doubled = "['x']";
  for (int i = 0; i < 40; ++i) doubled += ".map(x, x + x)";
  EXPECT_EQ(result_of(doubled), cancelled);
  EXPECT_EQ(result_of("lists.range(100000).map(x, 'a').join().replace('a', "
                      "lists.range(100000).map(x, 'b').join())"),
            cancelled);
  EXPECT_EQ(result_of("lists.range(20000).map(x, 'a').join().matches(lists.range(12).map(x, "
                      "'[ab]{1000}').join())"),
            cancelled);
  // Also those that Kubernetes charges little for.
  EXPECT_EQ(result_of("lists.range(200000).distinct()"), cancelled);
  EXPECT_EQ(result_of("[lists.range(20000).map(x, 'aaaaaaaaaaaaaaaaaaaa').join()].map(s, "
                      "lists.range(20000).map(x, s).sort())"),
            cancelled);
  EXPECT_EQ(result_of("url('/?' + lists.range(30000).map(x, string(x)).join('&')).getQuery()"),
            cancelled);
  const std::string deep = std::string(5000, '(') + "1" + std::string(5000, ')');
  EXPECT_TRUE(result_of(deep).contains("recursion limit"));
  std::string long_sum = "1";
  for (int i = 0; i < 20000; ++i) long_sum += "+1";
  EXPECT_TRUE(result_of(long_sum).contains("recursion limit"));
}

}  // namespace
}  // namespace tripod::kube::cel
