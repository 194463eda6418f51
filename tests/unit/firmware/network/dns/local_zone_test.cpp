#include "firmware/network/dns/local_zone.h"

#include <gtest/gtest.h>

namespace tripod::network {
namespace {

kube::LocalHostTable home_hosts() {
  return kube::assign_local_hosts(
      {{.host = "notes.home.arpa", .addresses = {"1.2.3.4"}},
       {.host = "notes.local", .addresses = {"1.2.3.4"}},
       {.host = "*.apps.home.arpa", .addresses = {"1.2.3.4", "fd00::4"}},
       {.host = "new.home.arpa"}},
      {}, {});
}

TEST(LocalZone, answers_as_the_authority_of_home_arpa) {
  using enum dns::Type;
  using enum dns::Rcode;
  const std::tuple<const char*, dns::Type, dns::Rcode, std::size_t> cases[] = {
      {"NoTes.Home.ARPA", a, no_error, 1},
      {"notes.home.arpa", aaaa, no_error, 0},
      {"notes.home.arpa", txt, no_error, 0},
      {"x.apps.home.arpa", aaaa, no_error, 1},
      {"x.apps.home.arpa", any, no_error, 2},
      {"apps.home.arpa", a, no_error, 0},
      {"x.y.apps.home.arpa", a, name_error, 0},
      {"x.notes.home.arpa", a, name_error, 0},
      {"new.home.arpa", a, name_error, 0},
      {"x\\.apps.home.arpa", a, name_error, 0},
      {"home.arpa", soa, no_error, 1},
      {"home.arpa", ns, no_error, 1},
      {"home.arpa", a, no_error, 0},
      {"notes\\.home.arpa", a, refused, 0},
      {"notes.local", a, refused, 0},
      {"", ns, refused, 0}};
  for (const auto& [name, type, rcode, count] : cases) {
    SCOPED_TRACE(name);
    const ZoneAnswer answer = answer_home_arpa(home_hosts(), {name, type});
    EXPECT_EQ(answer.rcode, rcode);
    EXPECT_EQ(answer.answers.size(), count);
    EXPECT_EQ(answer.authorities.size(), count == 0 && rcode != refused ? 1U : 0U);
    for (const dns::Record& record : answer.answers) EXPECT_EQ(record.name, name);
  }
}

TEST(LocalZone, leaves_other_names_of_pods_to_the_router) {
  EXPECT_EQ(answer_local_host(home_hosts(), {"notes.local"})->answers.at(0).data, "\1\2\3\4");
  for (const char* name : {"printer.home.arpa", "new.home.arpa", "home.arpa", "nas.local", ""})
    EXPECT_FALSE(answer_local_host(home_hosts(), {name})) << name;
}

}  // namespace
}  // namespace tripod::network
