#include <gtest/gtest.h>

#include <format>

#include "platform/ini/document.h"
#include "platform/ini/redact.h"
#include "platform/ini/schema.h"

namespace tripod::ini {
namespace {

enum class Lock : std::uint8_t { leases, endpoints };

struct Options {
  std::string name;
  std::chrono::milliseconds heartbeat_interval{};
  std::vector<std::string> listen_client_urls;
  std::string cidr;
  std::vector<std::string> roles;
  bool leader_elect = false;
  struct {
    std::chrono::seconds duration{};
    Lock lock = Lock::endpoints;
  } lease;
  double rate = 0;
  std::uint16_t port = 0;
  std::vector<os::Address> backends;
  Sources sources;

  std::string where(const void* field) const { return sources.where(this, field); }
};

constexpr Setting settings[] = {
    {"etcd", "name", INI_FIELD(Options, name), Kind::name, "default"},
    {"etcd", "heartbeat-interval", INI_FIELD(Options, heartbeat_interval), Kind::integer, "100", 10,
     10000},
    {"etcd", "listen-client-urls", INI_FIELD(Options, listen_client_urls), Kind::urls,
     "http://127.0.0.1:2379"},
    {"node", "cidr", INI_FIELD(Options, cidr), Kind::cidr, "10.96.0.0/16"},
    {"node", "roles", INI_FIELD(Options, roles), Kind::list, "etcd,apiserver", 0, 0,
     "etcd|apiserver|balancer"},
    {"node", "eviction-rate", INI_FIELD(Options, rate), Kind::decimal, "0.1", 0, 100},
    {"node", "port", INI_FIELD(Options, port), Kind::integer, "6444", 1, 65'535},
    {"node", "backends", INI_FIELD(Options, backends), Kind::addresses, ""},
    {"scheduler", "leader-elect", INI_FIELD(Options, leader_elect), Kind::boolean, "true"},
    {"scheduler", "leader-elect-lease-duration", INI_FIELD(Options, lease.duration), Kind::duration,
     "15s", 1000, 3'600'000},
    {"scheduler", "leader-elect-resource-lock", INI_FIELD(Options, lease.lock), Kind::text,
     "leases", 0, 0, "leases|endpoints"},
};
static_assert(fits(settings));

constexpr Setting wrong_type[] = {{"a", "b", INI_FIELD(Options, name), Kind::integer, "1"}};
static_assert(!fits(wrong_type), "a text cannot hold a number");
constexpr Setting same_field[] = {{"a", "b", INI_FIELD(Options, name), Kind::text, ""},
                                  {"a", "c", INI_FIELD(Options, name), Kind::text, ""}};
static_assert(!fits(same_field), "the second would undo the first");

Result<Options> read_entries(std::span<const Entry> entries) {
  Options options;
  options.sources = TRY(read(settings, entries, &options));
  return options;
}

Result<Options> read_text(BytesView text) {
  auto entries = TRY(parse(text, "t.ini"));
  return read_entries(entries);
}

TEST(Ini, fills_in_defaults_and_keeps_what_is_set) {
  auto values = read_text(
      "# comment\n[etcd]\nname = board-1\nlisten-client-urls = https://127.0.0.1:1, "
      "https://[::1]:2\n[node]\ncidr = fd00:10:96::/112\n");
  ASSERT_TRUE(values.has_value()) << values.error().message;
  EXPECT_EQ(values->name, "board-1");
  EXPECT_EQ(values->heartbeat_interval.count(), 100);
  EXPECT_EQ(values->lease.duration, std::chrono::milliseconds(15000));
  auto urls = parse_urls(values->listen_client_urls);
  ASSERT_EQ(urls.size(), 2U);
  EXPECT_EQ(urls[1].to_string(), "https://[::1]:2");
  EXPECT_EQ(values->cidr, "fd00:10:96::/112");
  EXPECT_TRUE(values->sources.is_set(&*values, &values->name));
  EXPECT_FALSE(values->sources.is_set(&*values, &values->leader_elect));
}

TEST(Ini, names_file_line_key_value_and_what_is_accepted) {
  struct Case {
    const char* text;
    const char* message;
  } cases[] = {
      {"[etcd]\n\nheartbeat-interval = soon\n",
       "t.ini:3: [etcd] heartbeat-interval = \"soon\": expected a whole number from 10 to 10000"},
      {"[etcd]\nheartbeat-interval = 1\n",
       "t.ini:2: [etcd] heartbeat-interval = \"1\": expected a whole number from 10 to 10000"},
      {"[etcd]\nhartbeat-interval = 1\n",
       "t.ini:2: [etcd] hartbeat-interval = \"1\": unknown key; did you mean "
       "\"heartbeat-interval\"?"},
      {"[ectd]\nname = x\n",
       "t.ini:2: [ectd] name = \"x\": unknown section; did you mean \"etcd\"?"},
      {"[node]\nroles = etcd, king\n",
       "t.ini:2: [node] roles = \"etcd, king\": expected a list of any of etcd, apiserver, "
       "balancer"},
      {"[etcd]\nname = a\nname = b\n",
       "t.ini:3: [etcd] name = \"b\": given twice, first at t.ini:2"},
      {"[scheduler]\nleader-elect = maybe\n",
       "t.ini:2: [scheduler] leader-elect = \"maybe\": expected true or false"},
      {"[node]\ncidr = 10.96.0.0\n",
       "t.ini:2: [node] cidr = \"10.96.0.0\": expected an IP address and a prefix length, for "
       "example 10.96.0.0/16"},
      {"[node]\ncidr = 10.96.0.0/33\n",
       "t.ini:2: [node] cidr = \"10.96.0.0/33\": expected an IP address and a prefix length, for "
       "example 10.96.0.0/16"},
      {"[etcd]\nwhat is this\n", "t.ini:2: expected \"[section]\", \"key = value\" or a comment"},
  };
  for (const Case& c : cases) {
    auto values = read_text(c.text);
    ASSERT_FALSE(values.has_value()) << c.text;
    EXPECT_EQ(values.error().message, c.message);
  }
}

TEST(Ini, puts_each_type_into_its_field) {
  auto values = read_text(
      "[node]\neviction-rate = 0.25\nport = 65535\nbackends = 10.0.0.1:1, [::1]:2\n"
      "[scheduler]\nleader-elect = false\nleader-elect-resource-lock = endpoints\n");
  ASSERT_TRUE(values.has_value()) << values.error().message;
  EXPECT_EQ(values->rate, 0.25);
  EXPECT_EQ(values->port, 65'535);
  ASSERT_EQ(values->backends.size(), 2U);
  EXPECT_EQ(values->backends[1].to_string(), "[::1]:2");
  EXPECT_FALSE(values->leader_elect);
  EXPECT_EQ(values->lease.lock, Lock::endpoints);
  EXPECT_EQ(read_text("")->lease.lock, Lock::leases);
  for (const char* bad : {"eviction-rate = 101", "eviction-rate = .", "eviction-rate = 1e3",
                          "eviction-rate = 0.1.2", "port = 0", "backends = 10.0.0.1"}) {
    EXPECT_FALSE(read_text(std::string("[node]\n") + bad + "\n").has_value()) << bad;
  }
}

TEST(Ini, names_where_the_value_of_a_field_stands) {
  auto values = read_text("[etcd]\n\nname = a\n");
  ASSERT_TRUE(values.has_value()) << values.error().message;
  EXPECT_EQ(values->where(&values->name), "t.ini:3: [etcd] name = \"a\"");
  EXPECT_EQ(values->where(&values->port), "default: [node] port = \"6444\"");
  EXPECT_TRUE(values->sources.has_section("etcd"));
  EXPECT_FALSE(values->sources.has_section("node"));
}

TEST(Ini, reports_every_problem_at_once) {
  auto values = read_text("[etcd]\nname = a b\nheartbeat-interval = x\n");
  ASSERT_FALSE(values.has_value());
  EXPECT_EQ(std::ranges::count(values.error().message, '\n'), 1);
}

TEST(Ini, takes_long_lines_up_to_the_limit) {
  std::string urls = "https://127.0.0.1:2379";
  while (urls.size() < 3000) urls += ",https://127.0.0.1:2379";
  auto values = read_text("[etcd]\nlisten-client-urls = " + urls + "\n");
  ASSERT_TRUE(values.has_value()) << values.error().message;
  EXPECT_GT(parse_urls(values->listen_client_urls).size(), 100U);
  auto too_long = read_text("[etcd]\nname = " + std::string(5000, 'x') + "\n");
  ASSERT_FALSE(too_long.has_value());
  EXPECT_TRUE(too_long.error() == ErrorCode::too_large);
}

TEST(Ini, addresses_are_whole) {
  for (const char* good :
       {"1.2.3.4:5", "0.0.0.0:0", "255.255.255.255:65535", "[::]:1", "[::1]:1", "[fd00::1:2]:1",
        "[1:2:3:4:5:6:7:8]:1", "[::ffff:10.0.0.1]:1", "[1:2:3:4:5:6:10.0.0.1]:1", "[1::]:1"}) {
    EXPECT_TRUE(os::parse_address(good).has_value()) << good;
  }
  for (const char* bad : {"1.2.3:5", "1.2.3.4.5:5", "1.2.3.256:5", "1.2.3.:5", "1..3.4:5",
                          "01.2.3.4:5", "a.b.c.d:5", "[1.2.3.4]:5", "[:]:1", "[:::]:1", "[1:2]:1",
                          "[1::2::3]:1", "[12345::]:1", "[1:2:3:4:5:6:7:8:9]:1",
                          "[1:2:3:4:5:6:7::8]:1", "[::1.2.3]:1", "[g::]:1", "1.2.3.4:65536"}) {
    EXPECT_FALSE(os::parse_address(bad).has_value()) << bad;
  }
}

TEST(Ini, arguments_replace_the_file) {
  auto entries = parse("[etcd]\nname = a\n", "t.ini");
  ASSERT_TRUE(entries.has_value());
  auto argument = parse_argument("--etcd.name=b");
  ASSERT_TRUE(argument.has_value());
  entries->push_back(*argument);
  auto values = read_entries(*entries);
  ASSERT_TRUE(values.has_value()) << values.error().message;
  EXPECT_EQ(values->name, "b");
  EXPECT_FALSE(parse_argument("--name=b").has_value());
  EXPECT_FALSE(parse_argument("etcd.name=b").has_value());
}

std::string value_of(std::string_view written) {
  const auto entries = parse(std::format("[a]\nb = {}\n", written), "t.ini");
  return entries ? entries->front().value : entries.error().message;
}

TEST(Ini, comments_and_quotes_are_no_part_of_a_value) {
  for (const char* written : {"/x # c", "/x #c", "/x\t; c", "\"/x\"", "'/x' # it's", "\"/x\"# c",
                              "\u201C/x\u201D", "\u00A0/x\u00A0", "/x\u00A0# c, d"}) {
    EXPECT_EQ(value_of(written), "/x") << written;
  }
  EXPECT_EQ(value_of("# none"), "");
  EXPECT_EQ(value_of("\"a\", 'b' ,c # d"), "a,b,c");
  EXPECT_EQ(value_of("\"a # b ; c\""), "a # b ; c");
  for (const char* kept : {"https://a/#b", "a;b", "#abc", "#", "it's", "a\\b", "a, b"}) {
    EXPECT_EQ(value_of(kept), kept);
  }
  EXPECT_EQ(value_of("\"/x"),
            "t.ini:2: [a] b = \"/x: the quote is not closed; expected \" at the end");
  EXPECT_TRUE(value_of("\"/x\"/y").contains("text follows the closing quote"));
  EXPECT_EQ(parse("[a]\nb = \"x\" # c ; d\r\n", "t.ini")->front().verbatim, "\"x\" # c");
}

TEST(Ini, words_are_read_in_any_case) {
  const auto values = read_text(
      "[ Node ] # c\nRoles = ETCD, Balancer\n[scheduler]\nleader-elect-resource-lock = "
      "Endpoints\n");
  ASSERT_TRUE(values.has_value()) << values.error().message;
  EXPECT_EQ(values->roles, (std::vector<std::string>{"etcd", "balancer"}));
  EXPECT_EQ(values->lease.lock, Lock::endpoints);
  for (const auto& [word, meant] : {std::pair("True", true),
                                    {"YES", true},
                                    {"on", true},
                                    {"FALSE", false},
                                    {"No", false},
                                    {"0", false}}) {
    const auto read = read_text(std::format("[scheduler]\nleader-elect = {}", word));
    ASSERT_TRUE(read.has_value()) << word;
    EXPECT_EQ(read->leader_elect, meant) << word;
  }
}

TEST(Ini, reads_what_editors_save) {
  const auto utf16 = [](std::u16string_view text, bool big_endian) {
    std::string out;
    for (const char16_t unit : text) {
      out += static_cast<char>(big_endian ? unit >> 8 : unit);
      out += static_cast<char>(big_endian ? unit : unit >> 8);
    }
    return out;
  };
  constexpr std::u16string_view wide = u"\uFEFF[a]\r\nb = \u00E4\u20AC\U0001F600\r\n";
  const std::string value = "\u00E4\u20AC\U0001F600";
  for (const std::string& text : {utf16(wide, false), utf16(wide, true),
                                  "\uFEFF[a]\r\nb = " + value, "[a]\rb = " + value + "\r"}) {
    const auto entries = parse(text, "t.ini");
    ASSERT_TRUE(entries.has_value()) << entries.error().message;
    ASSERT_EQ(entries->size(), 1U);
    EXPECT_EQ(entries->front().value, value);
    EXPECT_EQ(entries->front().origin.line, 2);
  }
  const auto cut = parse(utf16(wide.substr(0, wide.size() - 3), false), "t.ini");
  ASSERT_FALSE(cut.has_value());
  EXPECT_EQ(cut.error().message, "t.ini: invalid UTF-16: unpaired surrogate");
  EXPECT_FALSE(parse(utf16(wide, false) + "x", "t.ini").has_value());
}

TEST(Ini, errors_do_not_repeat_the_password_of_a_url) {
  for (const std::string_view url :
       {"http://me:s3cret@host", "me:s3cret@host", "x://me:a@s3cret@host"}) {
    const auto misspelt = read_text(std::format("[node]\nproxi = {}\n", url));
    ASSERT_FALSE(misspelt.has_value());
    EXPECT_TRUE(misspelt.error().message.contains("me:***@host")) << misspelt.error().message;
    EXPECT_FALSE(misspelt.error().message.contains("s3cret"));
  }
  EXPECT_EQ(redact_passwords("http://me@host:80"), "http://me@host:80");
}

TEST(Ini, reads_durations_as_go_writes_them) {
  EXPECT_EQ(parse_duration("1m30s")->count(), 90'000);
  EXPECT_EQ(parse_duration("250ms")->count(), 250);
  EXPECT_FALSE(parse_duration("10").has_value());
  EXPECT_FALSE(parse_duration("s").has_value());
  EXPECT_FALSE(parse_duration("").has_value());
}

}  // namespace
}  // namespace tripod::ini
