// What a browser sends to the web console: ClientHello, Host, Origin, token, password and command.

#include "firmware/admin/consoles/console_access.h"
#include "firmware/console/access/client_hello.h"
#include "firmware/console/access/request_origin.h"
#include "firmware/console/access/session_token.h"
#include "firmware/console/jobs/command_request.h"
#include "platform/base/text.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod;
  const std::string text(reinterpret_cast<const char*>(data), size);
  const auto hello = console::parse_client_hello(text);
  CHECK(hello ? text.contains(hello->server_name) : size < 5 + (1 << 14));
  const std::string hosts[] = {"tripod.local"};
  if (console::check_origin({.method = "GET", .authority = text}, "https", hosts))
    CHECK(lower(text).starts_with(hosts[0]) &&
          text.find_first_not_of(".:0123456789", hosts[0].size()) == std::string::npos);
  const WallTime now(std::chrono::seconds(1'800'000'000));
  CHECK(!console::verify_token("key", text, now));
  CHECK(console::has_expired(text, now) || text.size() >= 10);
  CHECK(!operations::check_password(text) || !text.contains('\n'));
  if (const auto stored = management::ConsoleCredentials::parse(text))
    CHECK(management::ConsoleCredentials::parse(stored->serialize())->id() == stored->id());
  const auto request = json::parse(text).and_then(console::parse_command_request);
  if (!request) return 0;
  CHECK(request->without_secrets(text).size() <= text.size());
  CHECK(request->entry != nullptr && !request->title.contains('\n'));
  CHECK(!request->typed.common().dir && !request->typed.common().yes);
  for (const auto& [name, value] : request->line.flags)
    CHECK(!name.ends_with("-file") || !value.contains('/'));
  for (const std::string& name : request->reusable_files) CHECK(request->files.contains(name));
  for (const auto& [name, id] : request->files)
    CHECK(!(name + id).contains('/') && name[0] != '.' && id[0] != '.');
  return 0;
}
