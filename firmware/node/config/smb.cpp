#include "firmware/node/config/smb.h"

#include <algorithm>
#include <format>
#include <set>

#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/http/message.h"
#include "platform/https/url.h"

namespace tripod::node {
namespace {

bool is_smb_name(std::string_view name) {
  const auto is_reserved = [](char c) {
    return static_cast<unsigned char>(c) < ' ' || std::string_view(R"("*/:<>?\|)").contains(c);
  };
  return name != "." && name != ".." && is_utf8(name) && std::ranges::none_of(name, is_reserved);
}

/// Returns null for an unknown key.
std::string* smb_login_field(boards::SmbLogin& login, std::string_view key) {
  if (key == "username" || key == "user") return &login.user;
  if (key == "password" || key == "passwd" || key == "pass") return &login.password;
  if (key == "domain" || key == "dom" || key == "workgroup") return &login.domain;
  return nullptr;
}

bool has_quotes_or_comment(std::string_view name) {
  return name.starts_with('\'') || name.contains('"') || name.contains(';') || name.contains(" #");
}

/// Windows shows an account as DOMAIN\USER.
Result<> split_smb_domain(boards::SmbLogin& login) {
  const std::size_t slash = login.user.find_first_of("\\/");
  if (slash == std::string::npos) return {};
  if (!login.domain.empty())
    return fail(ErrorCode::invalid, "expected the domain once, but the username has one, too");
  login.domain = login.user.substr(0, slash);
  login.user.erase(0, slash + 1);
  return {};
}

}  // namespace

Result<boards::SmbFolder> parse_smb_url(std::string_view url) {
  const auto malformed = [](std::string_view detail) {
    return fail(ErrorCode::invalid, std::format("expected smb://SERVER/SHARE/FOLDER{}", detail));
  };
  if (!url.starts_with(smb_scheme)) return malformed("");
  const auto parts = split(url.substr(smb_scheme.size()), '/');
  const std::string_view authority = parts.front();
  if (authority.contains('@'))
    return malformed(" without a user or password; they belong in the smb-credentials-file");
  const bool has_port = authority.contains(':') && !authority.ends_with(']');
  const auto server =
      https::parse_web_url(std::format("http://{}{}/", authority, has_port ? "" : ":445"));
  if (!server || authority.contains('?')) return malformed("");
  boards::SmbFolder folder{.server = server->host, .port = server->port};
  for (const std::string_view part : std::span(parts).subspan(1)) {
    if (part.empty()) continue;
    const auto name = http::percent_decode(part, false);
    if (!name) return malformed(", with %25 for a percent sign");
    if (!is_smb_name(*name)) return malformed(R"(, without "..", and without any of "*:<>?\|)");
    if (folder.share.empty()) {
      folder.share = *name;
    } else {
      folder.path += "/" + *name;
    }
  }
  if (folder.share.empty()) return malformed("; the share is missing");
  if (folder.unc_path().size() > boards::smb_value_bytes_max)
    return malformed(std::format(" of at most {} bytes", boards::smb_value_bytes_max));
  return folder;
}

Result<boards::SmbLogin> parse_smb_login(std::string_view text) {
  if (!is_utf8(text) || text.contains('\0'))
    return fail(ErrorCode::invalid, "expected text in UTF-8");
  boards::SmbLogin login;
  std::set<const std::string*> given;
  int number = 0;
  const auto wrong_line = [&](std::string_view expected) {
    return fail(ErrorCode::invalid, std::format("line {}: expected {}", number, expected));
  };
  for (std::string_view line : split(text, text.contains('\n') ? '\n' : '\r')) {
    ++number;
    while (line.ends_with('\r')) line.remove_suffix(1);
    if (trim(line).empty() || trim(line).starts_with('#')) continue;
    const std::string_view key = line.substr(0, line.find('='));
    std::string* field = smb_login_field(login, lower(trim(key)));
    if (field == nullptr || key == line)
      return wrong_line("username=USER, password=PASSWORD or domain=DOMAIN");
    if (given.contains(field)) return wrong_line("each key only once");
    given.insert(field);
    // mount.cifs keeps the blanks around a password. The files of smbclient have "password = ...".
    const bool is_literal = field == &login.password && !key.ends_with(' ') && !key.ends_with('\t');
    const std::string_view value = line.substr(key.size() + 1);
    *field = is_literal ? value : trim(value);
    if (field != &login.password && has_quotes_or_comment(*field))
      return wrong_line("a name without quotes, and without a comment behind it");
    if (field->size() > boards::smb_value_bytes_max)
      return wrong_line(std::format("a value of at most {} bytes", boards::smb_value_bytes_max));
  }
  TRY(split_smb_domain(login));
  if (login.user.empty() || !given.contains(&login.password))
    return fail(ErrorCode::invalid, "expected the lines username=USER and password=PASSWORD");
  return login;
}

}  // namespace tripod::node
