#include "firmware/node/provisioning/renewal.h"

#include <algorithm>
#include <format>

#include "firmware/node/provisioning/worker_services.h"
#include "platform/base/hash/sha256.h"
#include "platform/os/text_file.h"
#include "platform/pki/validity.h"

namespace tripod::node {
namespace {

using std::chrono::seconds;

constexpr std::size_t pem_file_bytes_max = 64 * 1024;
constexpr unsigned public_mode = 0644;
constexpr seconds interval_max{60};
constexpr seconds clock_poll_interval{5};
// A signer of an earlier release answers with another certificate that is too long.
constexpr std::chrono::hours replacement_retry_interval{1};
constexpr int looks_per_lifetime = 60;
constexpr double jitter_share = 0.1;

Result<pki::CertificateFacts> authority_facts(const Config& config, os::World world, Signer signer,
                                              std::string& pem) {
  const std::vector<std::string> files = authority_files(config, signer);
  if (files.empty()) return fail(ErrorCode::not_found, "no authority");
  pem = TRY(os::read_text_file(world.storage, files.front(), pem_file_bytes_max));
  return pki::describe(pem);
}

/// By the authority that this board holds the key of.
Result<> renew_here(const Config& config, os::World world, const Authorities& authorities,
                    const CertificateFiles& files, const pki::CertificateFacts& facts) {
  auto key = TRY(os::read_text_file(world.storage, files.key, pem_file_bytes_max));
  auto asked = pki::make_request(key, config.name, world.entropy);
  if (!asked) return wrap(files.key, asked.error());
  auto request = certificate_request(*files.use, config.name, facts.names);
  request.lifetime = lifetime_for(*files.use, config.certificate_lifetime);
  request.since_authority = true;
  request.any_key = true;  // a person may have made this board's keys
  auto certificate = authorities.get(files.use->signer)
                         ->sign(*asked, request, world.clock.wall_now(), world.entropy);
  if (!certificate) return wrap(files.certificate, certificate.error());
  return world.storage.replace_file(files.certificate, *certificate, public_mode);
}

/// By use, each signed with its key: for another board to sign.
Result<std::map<std::string, std::string>> make_requests(const Config& config, os::World world,
                                                         const std::vector<CertificateFiles>& all) {
  std::map<std::string, std::string> requests;
  for (const CertificateFiles& files : all) {
    auto key = TRY(os::read_text_file(world.storage, files.key, pem_file_bytes_max));
    auto request = pki::make_request(key, config.name, world.entropy);
    if (!request) return wrap(files.key, request.error());
    requests.emplace(files.use->name, std::move(*request));
  }
  return requests;
}

bool is_valid_at(const pki::KeyPair& pair, WallTime now) {
  const auto facts = pki::describe(pair.certificate_pem);
  return facts && facts->not_before <= now && now < facts->not_after;
}

/// True when the certificate did not have them all.
bool add_shared_names(const Config& config, pki::CertificateFacts& facts) {
  bool added = false;
  for (const std::string& name : shared_names(config)) {
    const auto same = [&](const std::string& other) {
      return pki::comparable(other) == pki::comparable(name);
    };
    if (std::ranges::any_of(facts.names, same)) continue;
    facts.names.push_back(name);
    added = true;
  }
  return added;
}

}  // namespace

Due is_due(const pki::CertificateFacts& certificate, const pki::CertificateFacts& authority,
           seconds lifetime, double jitter, WallTime now) {
  if (now < authority.not_before || now < certificate.not_before) return Due::clock_is_wrong;
  const auto whole =
      std::min<std::chrono::microseconds>(lifetime, certificate.not_after - certificate.not_before);
  const auto threshold = std::chrono::duration_cast<std::chrono::microseconds>(
      whole * (1.0 / 3 - jitter_share * jitter));
  if (certificate.not_after - now > threshold) return Due::no;
  // Whole seconds are what certificates know.
  if (authority.not_after <= certificate.not_after + seconds(1)) return Due::authority_ends;
  return Due::yes;
}

bool is_refused_by_browsers(const pki::CertificateFacts& certificate,
                            const pki::CertificateFacts& authority, WallTime now) {
  if (now < authority.not_before || now >= authority.not_after) return false;
  if (now < certificate.not_before)
    return pki::has_limited_backdating(certificate.not_before, certificate.not_after);
  return certificate.not_after - certificate.not_before > pki::server_validity_max;
}

Renewal::Renewal(const Config& config, const Authorities& authorities, kube::Client* api,
                 os::World world, metrics::Registry& metrics, std::function<void()> changed)
    : config_(config),
      authorities_(authorities),
      api_(api),
      world_(world),
      metrics_(metrics),
      changed_(std::move(changed)),
      log_(world.log, "certificates"),
      jitter_(static_cast<double>(world.entropy.next() % 1000) / 1000),
      fingerprint_(fingerprint()) {}

void Renewal::say_once(std::string text) {
  if (text == said_) return;
  said_ = std::move(text);
  log_.warn(said_);
}

/// Of all files that connections are made with.
std::string Renewal::fingerprint() {
  Sha256 hash;
  const auto add = [&](const std::string& path) {
    auto text = os::read_text_file(world_.storage, path, pem_file_bytes_max);
    hash.update(path);
    if (text) hash.update(*text);
  };
  for (const CertificateFiles& pair : certificate_files(config_)) {
    add(pair.certificate);
    add(pair.key);
  }
  for (const Signer signer : {Signer::kubernetes, Signer::etcd}) {
    for (const std::string& file : authority_files(config_, signer)) add(file);
  }
  return hash.finish();
}

/// Checks a signature for each certificate: 65 million instructions, too many for every look.
void Renewal::read_own() {
  own_.clear();
  for (const CertificateFiles& files : certificate_files(config_)) {
    auto pem = os::read_text_file(world_.storage, files.certificate, pem_file_bytes_max);
    if (!pem) continue;
    auto facts = pki::describe(*pem);
    std::string authority_pem;
    auto authority = authority_facts(config_, world_, files.use->signer, authority_pem);
    if (!facts || !authority || !pki::is_signed_by(*pem, authority_pem)) continue;
    metrics_
        .gauge("tripod_certificate_not_after_timestamp_seconds",
               "When a certificate of this board ends", {{"use", std::string(files.use->name)}})
        .set(static_cast<double>(
            std::chrono::floor<seconds>(facts->not_after.time_since_epoch()).count()));
    metrics_
        .gauge("tripod_certificate_not_before_timestamp_seconds",
               "When a certificate of this board begins", {{"use", std::string(files.use->name)}})
        .set(static_cast<double>(
            std::chrono::floor<seconds>(facts->not_before.time_since_epoch()).count()));
    own_.push_back({files, std::move(*facts), std::move(*authority)});
  }
}

std::vector<protocol::CertificateStatus> Renewal::certificates() const {
  std::vector<protocol::CertificateStatus> all;
  for (const Own& each : own_) {
    all.push_back({std::string(each.files.use->name), false, to_rfc3339(each.facts.not_after),
                   to_rfc3339(each.facts.not_before)});
  }
  return all;
}

void Renewal::notice_changes() {
  std::string now = fingerprint();
  if (now == fingerprint_) return;
  fingerprint_ = std::move(now);
  read_own();
  changed_();
  if (!kubelet_) return;
  if (kubelet_->pair && !is_trusted(*kubelet_->pair)) kubelet_->pair.reset();
  kubelet_->show(kubelet_->pair ? &*kubelet_->pair : nullptr);
}

std::vector<Renewal::Wanted> Renewal::wanted() {
  std::vector<Wanted> out;
  for (auto [files, facts, authority] : own_) {
    const WallTime now = world_.clock.wall_now();
    Due due = is_due(facts, authority, config_.certificate_lifetime, jitter_, now);
    if (files.use->name == "apiserver" && world_.clock.now() >= next_replacement_ &&
        is_refused_by_browsers(facts, authority, now)) {
      due = Due::yes;
      if (!authorities_.holds_all())
        next_replacement_ = world_.clock.now() + replacement_retry_interval;
    }
    const bool lacks_names = files.use->name == "apiserver" && add_shared_names(config_, facts);
    switch (lacks_names && due == Due::no ? Due::yes : due) {
      case Due::no: break;
      case Due::yes: out.push_back({files, std::move(facts)}); break;
      case Due::clock_is_wrong:
        say_once("the clock is before the certificates began; nothing is renewed until it is set");
        break;
      case Due::authority_ends:
        say_once(std::format("the authority \"{}\" ends on {}, and {} with it: make another one",
                             authority.common_name, to_rfc3339(authority.not_after),
                             files.certificate));
        break;
    }
  }
  return out;
}

// --- by other boards ---

Result<Caller> Renewal::own_caller() {
  std::string authority_pem;
  auto authority = TRY(authority_facts(config_, world_, Signer::kubernetes, authority_pem));
  for (const CertificateFiles& files : certificate_files(config_)) {
    if (files.use->name != "board" && files.use != &worker_use()) continue;
    auto certificate =
        TRY(os::read_text_file(world_.storage, files.certificate, pem_file_bytes_max));
    auto key = TRY(os::read_text_file(world_.storage, files.key, pem_file_bytes_max));
    auto context = calling_context(world_, authority_pem, certificate, key);
    if (!context) return wrap(files.certificate, context.error());
    return Caller{.world = world_, .context = std::move(*context), .token = {}};
  }
  return fail(ErrorCode::not_found,
              "this board holds no authority's key ([node] ca-key-file, etcd-ca-key-file), and no "
              "certificate to ask other boards with ([node] client-cert-file)");
}

/// This board's own server among them: it names the others.
Task<std::vector<EtcdServer>> Renewal::others() {
  std::vector<EtcdServer> servers;
  if (api_ != nullptr) servers = co_await living_api_servers(api_);
  if (auto joined =
          parse_api_url(config_.is_worker() ? config_.kubelet.api_server : config_.join)) {
    servers.push_back(std::move(*joined));
  }
  co_return servers;
}

Task<Result<SignedCertificates>> Renewal::ask_others(std::vector<std::string> names,
                                                     std::map<std::string, std::string> requests) {
  auto caller = CO_TRY(own_caller());
  std::vector<EtcdServer> servers = co_await others();
  co_return co_await ask_for_certificates(
      std::move(caller), std::move(servers), config_.name, std::move(names), std::move(requests),
      config_.is_worker() ? worker_services::sign : kube::board_services::sign);
}

Task<Result<>> Renewal::renew_elsewhere(std::vector<Wanted> wanted) {
  std::vector<CertificateFiles> files;
  std::vector<std::string> names = board_names(config_);
  for (const Wanted& one : wanted) {
    files.push_back(one.files);
    for (const std::string& name : one.facts.names) {
      if (std::ranges::find(names, name) == names.end()) names.push_back(name);
    }
  }
  auto requests = co_await async::run_on(world_.crypto_lane,
                                         [&] { return make_requests(config_, world_, files); });
  if (!requests) co_return std::unexpected(requests.error());
  auto got = CO_TRY(co_await ask_others(std::move(names), std::move(*requests)));
  for (const Wanted& one : wanted) {
    CO_TRY(world_.storage.replace_file(
        one.files.certificate, got.certificates.at(std::string(one.files.use->name)), public_mode));
  }
  co_return Result<>{};
}

Task<void> Renewal::look() {
  notice_changes();
  std::vector<Wanted> due = wanted();
  if (!due.empty()) {
    std::string uses;
    for (const Wanted& one : due)
      uses += std::format("{}{}", uses.empty() ? "" : ", ", one.files.use->name);
    Result<> renewed;
    if (authorities_.holds_all()) {
      for (const Wanted& one : due) {
        if (!renewed) break;
        renewed = co_await async::run_on(world_.crypto_lane, [&] {
          return renew_here(config_, world_, authorities_, one.files, one.facts);
        });
      }
    } else {
      renewed = co_await renew_elsewhere(std::move(due));
    }
    if (renewed) {
      log_.info("renewed", LogField("certificates", uses));
      said_.clear();
    } else {
      say_once(std::format("not renewed yet, {}: {}", uses, renewed.error().message));
    }
    notice_changes();
  }
}

void Renewal::serve_kubelet(std::vector<std::string> names,
                            std::function<void(const pki::KeyPair*)> show) {
  kubelet_ = Kubelet{std::move(names), std::move(show)};
}

bool Renewal::is_trusted(const pki::KeyPair& pair) const {
  std::string pem;
  return authority_facts(config_, world_, Signer::kubernetes, pem) &&
         pki::is_signed_by(pair.certificate_pem, pem);
}

Task<Result<pki::KeyPair>> Renewal::issue_for_kubelet() {
  const CertificateUse& use = kubelet_use();
  if (const pki::Authority* authority = authorities_.get(use.signer)) {
    auto request = certificate_request(use, config_.name, kubelet_->names);
    request.lifetime = config_.certificate_lifetime;
    request.since_authority = true;
    const WallTime now = world_.clock.wall_now();
    co_return co_await async::run_on(
        world_.crypto_lane, [&] { return authority->issue(request, now, world_.entropy); });
  }
  std::string key;
  auto request = co_await async::run_on(world_.crypto_lane, [&]() -> Result<std::string> {
    key = TRY(pki::make_key(world_.entropy));
    return pki::make_request(key, config_.name, world_.entropy);
  });
  if (!request) co_return std::unexpected(request.error());
  const std::string name(use.name);
  std::map<std::string, std::string> requests = {{name, std::move(*request)}};
  const auto got = CO_TRY(co_await ask_others(kubelet_->names, std::move(requests)));
  co_return pki::KeyPair{got.certificates.at(name), std::move(key)};
}

Task<void> Renewal::renew_kubelet() {
  Kubelet& kubelet = *kubelet_;
  const WallTime now = world_.clock.wall_now();
  if (kubelet.pair && !is_valid_at(*kubelet.pair, now)) {
    kubelet.pair.reset();
    kubelet.show(nullptr);
  }
  std::string pem;
  const auto authority = authority_facts(config_, world_, Signer::kubernetes, pem);
  if (!authority || now < authority->not_before || now >= authority->not_after ||
      world_.clock.now() < kubelet.next_attempt)
    co_return;
  if (kubelet.pair && is_due(*pki::describe(kubelet.pair->certificate_pem), *authority,
                             config_.certificate_lifetime, jitter_, now) != Due::yes)
    co_return;
  auto fresh = co_await issue_for_kubelet();
  if (fresh && (!is_valid_at(*fresh, world_.clock.wall_now()) || !is_trusted(*fresh)))
    fresh = fail(ErrorCode::invalid, "its signer has another time or another CA than this board");
  if (fresh) {
    kubelet.pair = std::move(*fresh);
    kubelet.retry_delay = {};
    co_return kubelet.show(&*kubelet.pair);
  }
  if (kubelet.retry_delay == seconds(0) || kubelet.failure != fresh.error().code)
    log_.warn("the kubelet has no new certificate yet", LogField("why", fresh.error().message));
  kubelet.failure = fresh.error().code;
  // A member can wait: its stored certificate has its name, and its cluster may have no signer.
  kubelet.retry_delay =
      std::clamp<seconds>(2 * kubelet.retry_delay, seconds(1),
                          config_.is_worker() ? interval_max : seconds(replacement_retry_interval));
  kubelet.next_attempt = world_.clock.now() + kubelet.retry_delay;
}

Task<bool> Renewal::wait(seconds pause) {
  const WallTime began = world_.clock.wall_now();
  for (seconds left = pause; left > seconds(0); left -= clock_poll_interval) {
    const Result<> woken = co_await async::with_timeout(
        world_.clock, std::min(left, clock_poll_interval), soon_.wait());
    if (woken || woken.error() != ErrorCode::timeout) co_return woken.has_value();
    if (std::chrono::abs(world_.clock.wall_now() - began) > pause) break;
  }
  co_return true;
}

Task<void> Renewal::run() {
  const seconds pause =
      std::clamp(config_.certificate_lifetime / looks_per_lifetime, seconds(1), interval_max);
  read_own();
  while (true) {
    co_await look();
    if (kubelet_) co_await renew_kubelet();
    const bool retries = kubelet_ && kubelet_->next_attempt > world_.clock.now();
    if (!co_await wait(retries ? std::min(pause, kubelet_->retry_delay) : pause)) co_return;
  }
}

Result<> renew_ended(const Config& config, os::World world) {
  auto authorities = Authorities::load(config, world);
  if (!authorities) return std::unexpected(authorities.error());
  if (!authorities->holds_all()) return {};
  for (const CertificateFiles& files : certificate_files(config)) {
    auto pem = os::read_text_file(world.storage, files.certificate, pem_file_bytes_max);
    if (!pem) continue;  // load_credentials() says what is wrong with it
    auto facts = pki::describe(*pem);
    std::string authority_pem;
    auto authority = authority_facts(config, world, files.use->signer, authority_pem);
    if (!facts || !authority || !pki::is_signed_by(*pem, authority_pem)) continue;
    const WallTime now = world.clock.wall_now();
    if (facts->not_after > now ||
        is_due(*facts, *authority, config.certificate_lifetime, 0, now) != Due::yes) {
      continue;
    }
    TRY(renew_here(config, world, *authorities, files, *facts));
    Logger(world.log, "certificates")
        .info("renewed one that had ended", LogField("file", files.certificate));
  }
  return {};
}

}  // namespace tripod::node
