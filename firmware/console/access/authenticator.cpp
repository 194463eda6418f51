#include "firmware/console/access/authenticator.h"

#include "firmware/admin/consoles/console_access.h"
#include "firmware/console/access/session_token.h"
#include "firmware/console/cluster_login.h"
#include "firmware/management/console/shared_facts.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/pki/password_hash.h"

namespace tripod::console {
namespace {

Result<> admit_attempt(LoginThrottle& throttle, const std::string& client, MonotonicTime now,
                       std::string field) {
  const auto wait = std::chrono::ceil<std::chrono::seconds>(throttle.admit(client, now));
  if (wait.count() == 0) return {};
  return explain(
      {.field = std::move(field)},
      {ErrorCode::exhausted,
       std::format("There were too many wrong attempts. Try again in {} s.", wait.count())});
}

/// Editors and clipboards change the line ends of a PEM file, or add a byte order mark.
std::string visible_ascii(std::string text) {
  std::erase_if(text, [](unsigned char byte) { return byte <= ' ' || byte > '~'; });
  return text;
}

std::string explain_wrong_kit(std::string_view cluster_of_kit, std::string_view own_cluster) {
  if (cluster_of_kit.empty() || own_cluster.empty())
    return "This recovery kit belongs to another cluster, or it was saved before this cluster's "
           "keys were replaced.";
  if (cluster_of_kit != own_cluster) return "This recovery kit belongs to another cluster.";
  return "This recovery kit was saved before the cluster's keys were replaced. Use a newer one.";
}

}  // namespace

Task<Result<std::string>> Authenticator::claim(std::string password, std::string time) {
  const auto owned = fail(ErrorCode::conflict, "This board has an owner already.");
  if (is_claiming_ || board_.state().mode != ConsoleMode::unclaimed) co_return owned;
  CO_TRY(operations::check_password(password));
  const WallTime now = CO_TRY(parse_rfc3339(time));
  board_.print(std::string(management::console_clock_prefix) + to_rfc3339(now));
  is_claiming_ = true;
  const auto credentials =
      co_await operations::make_console_credentials(board_.world, std::move(password));
  is_claiming_ = false;
  CHECK(credentials.has_value());
  if (board_.state().mode != ConsoleMode::unclaimed) co_return owned;
  CO_TRY(management::write_private(board_.world.storage, board_.paths.setup_credentials(),
                                   credentials->serialize()));
  co_return new_token(*credentials);
}

Task<Result<std::string>> Authenticator::log_in(std::string password, std::string client) {
  const os::World& world = board_.world;
  CO_TRY(admit_attempt(throttle_, client, world.clock.now(), "password"));
  const management::ConsoleCredentials credentials = board_.state().credentials;
  // Not on the crypto lane, where the handshakes of other clients would wait for it.
  const bool matches = co_await async::run_on(
      world.log_lane, [&] { return pki::password_matches(password, credentials.password_hash); });
  if (!matches) {
    board_.print("a wrong password from " + client);
    co_return explain({.field = "password"}, {ErrorCode::denied, "That is the wrong password."});
  }
  throttle_.on_success(client);
  co_return new_token(credentials);
}

Result<> Authenticator::check_kit(const std::string& key, const std::string& cluster_id,
                                  const std::string& client) {
  if (!key.contains("PRIVATE KEY-----"))
    return refuse({.field = "key"},
                  "This is no recovery kit. Choose the file that the console has saved.");
  TRY(admit_attempt(kit_throttle_, client, board_.world.clock.now(), "key"));
  const management::Profile profile = own_profile(board_);
  const auto config = profile.config();
  const std::string own_key = visible_ascii(config ? profile.text_of(config->ca_key_file) : "");
  if (own_key.empty())
    return fail(ErrorCode::unavailable,
                "This board cannot read the cluster's keys. Open the console of another board.");
  // The texts are compared, so that no parser sees a stranger's key.
  if (equal_in_constant_time(visible_ascii(key), own_key)) {
    kit_throttle_.on_success(client);
    return {};
  }
  board_.print("a wrong recovery kit from " + client);
  const Bytes own_id =
      board_.world.storage.read_file(board_.layout.state("cluster-id"), 64).value_or("");
  return explain({.field = "key"},
                 {ErrorCode::denied, explain_wrong_kit(trim(cluster_id), own_id)});
}

std::string Authenticator::begin_session(const std::string& client) {
  throttle_.on_success(client);
  return new_token(board_.state().credentials);
}

bool Authenticator::is_idle() {
  const MonotonicTime now = board_.world.clock.now();
  return throttle_.is_idle(now) && kit_throttle_.is_idle(now);
}

std::optional<std::string> Authenticator::session_of(const http::RequestHead& request) const {
  constexpr std::string_view scheme = "Bearer ";
  const std::string_view header = request.headers.get("authorization");
  if (!header.starts_with(scheme)) return std::nullopt;
  auto id = verify_token(board_.state().credentials.session_key, header.substr(scheme.size()),
                         board_.world.clock.wall_now());
  if (!id) return std::nullopt;
  if (const auto ended = ended_sessions(); !ended || ended->contains(*id)) return std::nullopt;
  management::SharedFacts learned;
  json::read_fields(management::read_record(board_.world.storage, board_.paths.shared_facts()),
                    learned);
  if (std::ranges::contains(learned.ended_sessions, *id) || ended_elsewhere_.contains(*id))
    return std::nullopt;
  return id;
}

Result<> Authenticator::end_session(const std::string& id) {
  const Bytes before = TRY(ended_sessions());
  std::vector<std::string_view> ids = split(before, '\n');
  std::erase_if(
      ids, [&](std::string_view each) { return has_expired(each, board_.world.clock.wall_now()); });
  ids.push_back(id);
  return management::write_private(board_.world.storage, board_.paths.ended_sessions(),
                                   join(ids, "\n"));
}

Result<Bytes> Authenticator::ended_sessions() const {
  auto ended = board_.world.storage.read_file(board_.paths.ended_sessions(), 16 << 20);
  if (!ended && ended.error() == ErrorCode::not_found) return Bytes();
  return ended;
}

std::string Authenticator::new_token(const management::ConsoleCredentials& credentials) {
  std::string token = issue_token(credentials.session_key, board_.world.clock.wall_now(),
                                  board_.world.entropy.next());
  last_session_ = token.substr(0, token.find('.'));
  return token;
}

}  // namespace tripod::console
