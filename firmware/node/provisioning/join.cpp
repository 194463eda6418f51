#include "firmware/node/provisioning/join.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/join.h"
#include "firmware/kube/client/config/cluster_info.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/node/provisioning/renewal.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/async/sync.h"
#include "platform/os/text_file.h"

namespace tripod::node {
namespace {

constexpr std::size_t pem_file_bytes_max = 64 * 1024;
constexpr unsigned public_mode = 0644;
constexpr unsigned private_mode = 0600;
constexpr Duration pause_min = std::chrono::seconds(1);
constexpr Duration pause_max = std::chrono::seconds(15);
constexpr Duration look_interval = std::chrono::seconds(2);
constexpr Duration reminder_interval = std::chrono::seconds(60);

bool only_a_person_helps(const Error& error) {
  return error == ErrorCode::denied || error == ErrorCode::exists || error == ErrorCode::invalid ||
         error == ErrorCode::not_found || error == ErrorCode::io || error == ErrorCode::no_space;
}

class Preparation {
 public:
  Preparation(os::World world, Config& config, std::function<void(std::string)> tell)
      : world_(world),
        config_(config),
        tell_(std::move(tell)),
        log_(world.log, "join"),
        files_(certificate_files(config)) {}

  Task<Result<>> join();
  Task<Result<>> wait_for_certificates();
  /// Not one of the files that others give to a board.
  bool has_nothing() const;

 private:
  using Step = Task<Result<>> (Preparation::*)();

  bool exists(const std::string& path) const { return world_.storage.exists(path); }
  Result<> write(const std::string& path, std::string_view text, unsigned mode);
  Result<> make_keys();
  bool complete() const;
  Result<Caller> own_caller();
  Task<Result<Caller>> token_caller();
  Task<Result<Caller>> caller();
  Task<Result<>> fetch_certificates();
  Result<> keep(const SignedCertificates& got);
  Result<> keep_encryption(std::string_view text);
  Task<Result<>> fetch_place();
  /// Until it is done, or only a person can help.
  Task<Result<>> repeat(Step step, std::string_view doing);
  void say(std::string text);
  EtcdServer server() const;
  Error explained(Error error) const;

  os::World world_;
  Config& config_;
  std::function<void(std::string)> tell_;
  Logger log_;
  std::vector<CertificateFiles> files_;
  std::string said_;
  bool placed_ = false;  // its data are those of a member
};

void Preparation::say(std::string text) {
  if (text == said_) return;
  said_ = text;
  log_.warn(said_);
  tell_(std::move(text));
}

EtcdServer Preparation::server() const {
  auto parsed = parse_api_url(config_.join);
  CHECK(parsed.has_value(), "load_config() has read it");
  return std::move(*parsed);
}

Result<> Preparation::write(const std::string& path, std::string_view text, unsigned mode) {
  TRY(world_.storage.make_directories(path.substr(0, path.rfind('/')), 0700));
  return world_.storage.replace_file(path, text, mode);
}

Result<> Preparation::make_keys() {
  for (const CertificateFiles& pair : files_) {
    if (exists(pair.key)) continue;
    auto key = TRY(pki::make_key(world_.entropy));
    TRY(write(pair.key, key, private_mode));
    log_.info("made a key", LogField("file", pair.key));
  }
  return {};
}

bool Preparation::complete() const {
  for (const Signer signer : {Signer::kubernetes, Signer::etcd}) {
    for (const std::string& file : authority_files(config_, signer)) {
      if (!exists(file)) return false;
    }
  }
  return std::ranges::all_of(
      files_, [&](const CertificateFiles& pair) { return exists(pair.certificate); });
}

bool Preparation::has_nothing() const {
  for (const Signer signer : {Signer::kubernetes, Signer::etcd}) {
    for (const std::string& file : authority_files(config_, signer)) {
      if (exists(file)) return false;
    }
  }
  return !files_.empty() && std::ranges::none_of(files_, [&](const CertificateFiles& pair) {
    return exists(pair.certificate);
  });
}

// --- who this board is to the others ---

/// By its own certificate; `not_found` when it has none yet.
Result<Caller> Preparation::own_caller() {
  const auto own = std::ranges::find_if(
      files_, [](const CertificateFiles& pair) { return pair.use->name == "board"; });
  CHECK(own != files_.end(), "load_config() wants it");
  const std::vector<std::string> authorities = authority_files(config_, Signer::kubernetes);
  std::string pems[3];
  const std::string* paths[] = {&authorities.front(), &own->certificate, &own->key};
  for (std::size_t i = 0; i < 3; ++i) {
    if (!exists(*paths[i])) return fail(ErrorCode::not_found, *paths[i]);
    pems[i] = TRY(os::read_text_file(world_.storage, *paths[i], pem_file_bytes_max));
  }
  auto context = calling_context(world_, pems[0], pems[1], pems[2]);
  if (!context) return wrap(own->certificate, context.error());
  return Caller{.world = world_, .context = std::move(*context), .token = {}};
}

/// By the token, to a cluster that has proven to be the right one.
Task<Result<Caller>> Preparation::token_caller() {
  auto token = kube::parse_token(config_.join_token);
  CHECK(token.has_value(), "load_config() has read it");
  auto anybody = CO_TRY(calling_context(world_, {}));
  auto answer =
      co_await call_api({.world = world_, .context = anybody, .token = {}}, server(), "GET",
                        "/api/v1/namespaces/kube-public/configmaps/cluster-info", {});
  if (!answer) co_return std::unexpected(answer.error());
  if (!answer->ok()) {
    co_return fail(ErrorCode::unavailable,
                   std::format("the cluster shows no cluster-info ({}); `tripod token create` "
                               "makes it",
                               json::get_string(answer->document, "message")));
  }
  auto info = CO_TRY(kube::read_cluster_info(answer->document, *token));
  auto pin = pki::public_key_pin(info.authority_pem);
  // One pin cannot prove the two CAs of a rotation. The board's own file needs no proof.
  if (const std::string file = authority_files(config_, Signer::kubernetes).front();
      !pin && exists(file)) {
    info.authority_pem = CO_TRY(os::read_text_file(world_.storage, file, pem_file_bytes_max));
    pin = pin_of_own_authorities(info.authority_pem);
  }
  if (!pin) co_return wrap("cluster-info", pin.error());
  if (*pin != config_.join_ca_hash) {
    co_return fail(ErrorCode::denied,
                   std::format("{}: the authority of {} has {}: this is another cluster, or "
                               "a man-in-the-middle attack",
                               config_.where(&config_.join_ca_hash), config_.join, *pin));
  }
  auto proven = CO_TRY(calling_context(world_, info.authority_pem));
  co_return Caller{.world = world_, .context = std::move(proven), .token = token->text()};
}

/// By the token until this board is a member, however often the power is cut before; from then on
/// by its own certificate, for the token's name is taken.
Task<Result<Caller>> Preparation::caller() {
  if (placed_) {
    auto own = own_caller();
    if (own || own.error() != ErrorCode::not_found) co_return own;
  }
  co_return co_await token_caller();
}

/// What a person can do about a token that is nobody's.
Error Preparation::explained(Error error) const {
  const bool token = error == ErrorCode::denied && error.message.contains(": 401 ");
  if (!token) return error;
  return {ErrorCode::denied, std::format("{}: the cluster does not know this token, or it has "
                                         "expired; expected a new one of `tripod token create`",
                                         config_.where(&config_.join_token))};
}

// --- the steps ---

Task<Result<>> Preparation::fetch_certificates() {
  auto asking = CO_TRY(co_await caller());
  std::map<std::string, std::string> requests;
  for (const CertificateFiles& pair : files_) {
    if (exists(pair.certificate)) continue;
    auto key = CO_TRY(os::read_text_file(world_.storage, pair.key, pem_file_bytes_max));
    auto request = pki::make_request(key, config_.name, world_.entropy);
    if (!request) co_return wrap(pair.key, request.error());
    requests.emplace(pair.use->name, std::move(*request));
  }
  auto got = co_await ask_for_certificates(std::move(asking), {server()}, config_.name,
                                           board_names(config_), std::move(requests));
  if (!got) co_return std::unexpected(explained(got.error()));
  co_return keep(*got);
}

Result<> Preparation::keep(const SignedCertificates& got) {
  for (const auto& [signer, pem] : {std::pair(Signer::kubernetes, &got.authority_pem),
                                    std::pair(Signer::etcd, &got.etcd_authority_pem)}) {
    for (const std::string& file : authority_files(config_, signer)) {
      if (exists(file)) continue;
      TRY(write(file, *pem, public_mode));
    }
  }
  for (const CertificateFiles& pair : files_) {
    const auto found = got.certificates.find(std::string(pair.use->name));
    if (found == got.certificates.end()) continue;
    TRY(write(pair.certificate, found->second, public_mode));
  }
  log_.info("has its certificates", LogField("board", config_.name));
  return {};
}

/// The keys by which the API servers encrypt what etcd keeps; empty: they do not.
Result<> Preparation::keep_encryption(std::string_view text) {
  const std::string& file = config_.apiserver.encryption_file;
  if (!config_.has(Role::apiserver) || exists(file) || (text.empty() && file.empty())) return {};
  if (text.empty()) {
    return fail(ErrorCode::invalid,
                std::format("{}: this cluster does not encrypt its Secrets; expected no such line",
                            config_.where(&file)));
  }
  if (file.empty()) {
    return fail(ErrorCode::invalid,
                std::format("{}: this cluster encrypts its Secrets; expected where to keep the "
                            "keys, for example /var/lib/tripod/pki/encryption.yaml",
                            config_.where(&file)));
  }
  return write(file, text, private_mode);
}

Task<Result<>> Preparation::fetch_place() {
  auto asking = CO_TRY(co_await caller());
  json::Array urls;
  for (const std::string& url : config_.etcd.options.initial_advertise_peer_urls) {
    urls.emplace_back(json::String(url));
  }
  json::Object body;
  body["peerURLs"] = std::move(urls);
  auto answer = co_await ask_boards(std::move(asking), {server()}, kube::board_services::add_member,
                                    config_.name, json::Value(std::move(body)));
  if (!answer) co_return std::unexpected(explained(answer.error()));
  CO_TRY(keep_encryption(json::get_string(*answer, "encryption")));
  config_.joined_cluster = json::get_string(*answer, "initialCluster");
  log_.info("has a place as a learner", LogField("member", json::get_string(*answer, "id")),
            LogField("initial-cluster", config_.joined_cluster));
  co_return Result<>{};
}

Task<Result<>> Preparation::repeat(Step step, std::string_view doing) {
  Duration pause = pause_min;
  for (;;) {
    auto done = co_await (this->*step)();
    if (done || done.error() == ErrorCode::cancelled) co_return done;
    if (only_a_person_helps(done.error())) {
      co_return fail(done.error().code,
                     std::format("cannot join, {}: {}", doing, done.error().message));
    }
    say(std::format("joining, {}: {}", doing, done.error().message));
    CO_TRY(co_await async::sleep_for(world_.clock, pause));
    pause = std::min(2 * pause, pause_max);
  }
}

Task<Result<>> Preparation::join() {
  CO_TRY(make_keys());
  placed_ = CO_TRY(etcd::knows_its_place(world_, config_.etcd.options.data_dir));
  if (!complete()) {
    tell_("joining: asks for its certificates");
    CO_TRY(co_await repeat(&Preparation::fetch_certificates, "asking for certificates"));
  }
  if (placed_) co_return Result<>{};
  tell_("joining: asks for its place in the cluster");
  co_return co_await repeat(&Preparation::fetch_place, "asking for a place in the cluster");
}

Task<Result<>> Preparation::wait_for_certificates() {
  CO_TRY(make_keys());
  MonotonicTime reminded = world_.clock.now() - reminder_interval;
  while (!complete()) {
    if (world_.clock.now() - reminded >= reminder_interval) {
      reminded = world_.clock.now();
      said_.clear();
      say(
          std::format("waits for certificates: there is no {}, and none of the others. Put pki/ "
                      "beside tripod.ini, as `tripod init` makes it, or join a cluster that runs "
                      "by the [node] lines that `tripod token create` prints",
                      files_.front().certificate));
    }
    CO_TRY(co_await async::sleep_for(world_.clock, look_interval));
  }
  co_return Result<>{};
}

}  // namespace

Result<std::string> pin_of_own_authorities(std::string_view bundle) {
  constexpr std::string_view header = "-----BEGIN CERTIFICATE-----";
  const std::size_t second = bundle.find(header, bundle.find(header) + 1);
  return pki::public_key_pin(std::string(bundle.substr(0, second)));
}

Task<Result<>> prepare(os::World world, Config* config, std::function<void(std::string)> tell) {
  Preparation preparation(world, *config, std::move(tell));
  Result<> ready;
  if (config->joins()) {
    ready = co_await preparation.join();
  } else if (preparation.has_nothing()) {
    ready = co_await preparation.wait_for_certificates();
  }
  if (!ready) co_return ready;
  co_return renew_ended(*config, world);
}

}  // namespace tripod::node
