#include "firmware/controllers/ingress/certificates/controller.h"

#include <format>

#include "firmware/kube/client/pager.h"
#include "firmware/protocol/faults.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/pki/local_authority.h"

namespace tripod::controllers {
namespace {

constexpr const char* all_certificates_key = "all";
constexpr Duration authority_poll_interval = std::chrono::seconds(5);
/// For dates, a clock that was set, and Secrets of other types.
constexpr Duration certificates_resync_interval = std::chrono::minutes(1);
/// A manifest may have its Secret behind its Ingress.
constexpr Duration certificates_batch_delay = std::chrono::seconds(1);
constexpr Duration foreign_secret_grace = std::chrono::minutes(5);

constexpr kube::Resource cert_manager_certificates{"cert-manager.io", "v1", "certificates",
                                                   "Certificate"};

std::unexpected<kube::ApiError> not_issued(std::string why) {
  return std::unexpected(
      kube::ApiError{.code = 500, .reason = "InternalError", .message = std::move(why)});
}

/// A Secret that a Certificate names is cert-manager's before it exists.
Task<kube::ApiResult<>> add_cert_manager_secrets(kube::Client* client, std::string name_space,
                                                 ForeignSecrets* foreign) {
  kube::Pager pager(*client, cert_manager_certificates, name_space);
  while (true) {
    const auto has_page = co_await pager.next();
    if (!has_page && !has_page.error().is_not_found()) co_return std::unexpected(has_page.error());
    if (!has_page.value_or(false)) co_return kube::ApiResult<>{};
    for (const json::Value& each : pager.items())
      foreign->try_emplace(
          kube::make_key(name_space, json::get_string(each, "spec", "secretName")));
  }
}

}  // namespace

LocalCertificateController::ReadAuthority LocalCertificateController::reader_of(
    os::Storage& storage, std::vector<std::string> folders) {
  return [&storage, candidates = std::move(folders)] {
    for (const std::string& folder : candidates) {
      pki::KeyPair pair = pki::read_local_authority(storage, folder);
      if (!pair.key_pem.empty()) return pair;
    }
    return pki::KeyPair();
  };
}

LocalCertificateController::LocalCertificateController(Hub& hub, os::World world,
                                                       ReadAuthority read_authority)
    : Controller(hub, "local_certificates", "local-certificate-controller"),
      world_(world),
      read_authority_(std::move(read_authority)),
      ingresses_(hub.informer(kube::resources::ingresses).store()),
      tables_(
          hub.informer(kube::resources::config_maps,
                       {.ns = std::string(kube::local_hosts_namespace),
                        .field_selector = std::format("metadata.name={}", kube::local_hosts_name)})
              .store()),
      secrets_(hub.informer(kube::resources::secrets,
                            {.field_selector = "type=kubernetes.io/tls", .documents_max = 16})),
      authority_(pki::open_local_authority({}, world.entropy)) {
  for (kube::Store* store : {&ingresses_, &tables_, &secrets_.store()}) {
    store->add_handler([this](const kube::Change&) {
      queue().add_after(all_certificates_key, certificates_batch_delay);
    });
  }
}

LocalCertificateController::~LocalCertificateController() {
  logger().set_fault(protocol::faults::local_certificates, "");
}

Task<void> LocalCertificateController::tick() {
  while (co_await async::sleep_for(hub().clock(), authority_poll_interval)) {
    const pki::KeyPair files = co_await async::run_on(world_.storage_lane, read_authority_);
    if (files != authority_files_) queue().add(all_certificates_key);
  }
}

Task<void> LocalCertificateController::reload_authority() {
  const pki::KeyPair files = co_await async::run_on(world_.storage_lane, read_authority_);
  if (files == authority_files_) co_return;
  authority_ = co_await async::run_on(
      world_.crypto_lane, [&] { return pki::open_local_authority(files, world_.entropy); });
  authority_files_ = files;
  verified_.clear();
}

Task<kube::ApiResult<>> LocalCertificateController::sync(std::string key) {
  co_await reload_authority();
  const kube::ObjectPtr published =
      tables_.get(kube::make_key(kube::local_hosts_namespace, kube::local_hosts_name));
  if (!published) co_return kube::ApiResult<>{};
  const auto table = kube::LocalHostTable::from_config_map(*published);
  if (!table.hosts.empty()) queue().add_after(key, certificates_resync_interval);
  kube::ApiResult<> outcome;
  std::map<std::string, std::string> failures;
  const auto note_failure = [&](const std::string& subject, const kube::ApiResult<>& done) {
    if (done) return;
    outcome = done;
    // A conflict only says that the cache was behind.
    if (!done.error().is_conflict()) failures[subject] = done.error().message;
  };
  std::vector<IngressTls> ingresses = read_ingresses(table);
  ForeignSecrets foreign;
  note_failure("reading Secrets", co_await find_foreign_secrets(&ingresses, &foreign));
  add_recently_foreign(foreign);
  const CertificatePlan plan = plan_certificates(std::move(ingresses), std::move(foreign), table);
  std::erase_if(verified_, [&](const auto& each) { return !plan.secrets.contains(each.first); });
  for (const auto& [secret, hosts] : plan.secrets) {
    const kube::LocalHost* first = table.find(*hosts.begin());
    CHECK(first != nullptr);
    note_failure(first->host, co_await ensure_secret(secret, hosts, first->ingress_reference()));
    if (!outcome && outcome.error().is_cancelled()) co_return outcome;
  }
  note_failure("the Ingress that lists them",
               co_await hub().execute(decide_on_ingresses(plan), component()));
  note_failure("removing Secrets",
               co_await hub().execute(remove_unused_secrets(plan), component()));
  report(std::move(failures), table);
  co_return outcome;
}

std::vector<IngressTls> LocalCertificateController::read_ingresses(
    const kube::LocalHostTable& table) const {
  std::set<std::string_view> owners;
  for (const kube::LocalHost& each : table.hosts) owners.insert(each.name_space);
  std::vector<IngressTls> all;
  for (const std::string_view name_space : owners) {
    std::size_t room = named_secrets_max;
    for (const std::string& key : ingresses_.keys_in_namespace(name_space)) {
      const kube::ObjectPtr ingress = ingresses_.get(key);
      if (is_tls_ingress(*ingress)) continue;
      IngressTls& tls = all.emplace_back(IngressTls::read(*ingress, table));
      tls.entries.resize(std::min(tls.entries.size(), room));
      room -= tls.entries.size();
    }
  }
  return all;
}

Task<kube::ApiResult<>> LocalCertificateController::find_foreign_secrets(
    const std::vector<IngressTls>* ingresses, ForeignSecrets* foreign) {
  kube::Client& client = hub().client();
  kube::ApiResult<> outcome;
  std::map<std::string, kube::ApiResult<>> listed;  // cert-manager's Certificates, by namespace
  for (const IngressTls& ingress : *ingresses) {
    const std::string& name_space = ingress.name_space;
    for (const IngressTls::Entry& entry : ingress.entries) {
      kube::ObjectPtr secret = secrets_.store().get(entry.secret);
      kube::ApiResult<> known;
      if (!secret && !entry.hosts.empty()) {
        auto live = co_await client.get(kube::resources::secrets, name_space,
                                        std::string(kube::split_key(entry.secret).second));
        if (live) {
          secret = std::make_shared<const json::Value>(std::move(*live));
        } else if (!live.error().is_not_found()) {
          known = std::unexpected(live.error());
        } else {
          if (!listed.contains(name_space))
            listed[name_space] = co_await add_cert_manager_secrets(&client, name_space, foreign);
          known = listed[name_space];
        }
      }
      if (!known) {
        outcome = known;
        foreign->try_emplace(entry.secret);
      } else if (secret && !is_issued_secret(*secret)) {
        last_foreign_[entry.secret] = hub().clock().now();
        (*foreign)[entry.secret] = pki::describe(pair_in_secret(*secret).certificate_pem)
                                       .value_or(pki::CertificateFacts())
                                       .names;
      }
    }
  }
  co_return outcome;
}

void LocalCertificateController::add_recently_foreign(ForeignSecrets& foreign) {
  const MonotonicTime now = hub().clock().now();
  std::erase_if(last_foreign_,
                [&](const auto& each) { return now - each.second > foreign_secret_grace; });
  for (const auto& [secret, seen] : last_foreign_) foreign.try_emplace(secret);
}

Task<bool> LocalCertificateController::is_current(kube::ObjectPtr secret, HostSet hosts) {
  const pki::KeyPair pair = pair_in_secret(*secret);
  const std::string& authority = authority_files_.certificate_pem;
  const auto facts = pki::describe(authority);
  CHECK(facts.has_value());
  if (is_host_certificate_due(pair.certificate_pem, hosts, *facts, world_.clock.wall_now()) ||
      json::get_string(*secret, "data", "ca.crt") != to_base64(authority))
    co_return false;
  const std::string key = kube::key_of(*secret);
  if (verified_[key] == kube::resource_version_of(*secret)) co_return true;
  const bool is_good = co_await async::run_on(world_.crypto_lane, [&] {
    return pki::is_signed_by(pair.certificate_pem, authority) &&
           pki::is_matching_pair(pair, world_.entropy);
  });
  if (is_good) verified_[key] = kube::resource_version_of(*secret);
  co_return is_good;
}

Task<kube::ApiResult<>> LocalCertificateController::ensure_secret(std::string key, HostSet hosts,
                                                                  json::Value ingress) {
  if (!authority_) co_return not_issued(authority_.error().message);
  const kube::ObjectPtr old = secrets_.store().get(key);
  if (old && !is_issued_secret(*old))
    co_return not_issued(std::format("the Secret {} is somebody else's; delete it", key));
  if (old && co_await is_current(old, hosts)) co_return kube::ApiResult<>{};
  const auto pair = co_await async::run_on(world_.crypto_lane, [&, now = world_.clock.wall_now()] {
    return issue_host_certificate(*authority_, hosts, now, world_.entropy);
  });
  if (!pair) co_return not_issued(pair.error().message);
  const auto [name_space, name] = kube::split_key(key);
  json::Value secret = old ? *old : kube::make_object({"", "v1", "Secret"}, name_space, name);
  fill_secret(secret, *pair, authority_files_.certificate_pem);
  kube::Client& client = hub().client();
  auto writing =
      old ? client.update(kube::resources::secrets, update(kube::resources::secrets, secret).body)
          : client.create(kube::resources::secrets, std::string(name_space), secret);
  json::Value written = CO_TRY(co_await std::move(writing));
  secrets_.observe_written(std::move(written));
  hub().record(
      note(kube::resources::ingresses, ingress, kube::EventType::normal, "CertificateIssued",
           std::format("The Secret {} has a new certificate for {}", key, join(hosts, ", "))),
      component());
  co_return kube::ApiResult<>{};
}

Decision LocalCertificateController::decide_on_ingresses(const CertificatePlan& plan) const {
  Decision decision;
  std::set<std::string> wanted;
  for (auto [class_name, secrets] : plan.by_class) {
    // Traefik would load none of those that follow a missing one.
    std::erase_if(secrets, [&](const std::string& name) {
      return !secrets_.store().contains(kube::make_key(certificates_namespace, name));
    });
    if (secrets.empty()) continue;
    json::Value next = make_tls_ingress(class_name, secrets);
    wanted.insert(kube::key_of(next));
    const kube::ObjectPtr old = ingresses_.get(kube::key_of(next));
    if (!old || !is_tls_ingress(*old)) {
      decision.writes.push_back(create(kube::resources::ingresses, std::move(next)));
      continue;
    }
    // Admission may have added the default class.
    json::Value merged = *old;
    for (const auto& field : *json::get_object(next, "spec"))
      json::set(merged, {"spec", field.key()}, field.value());
    if (merged != *old)
      decision.writes.push_back(update(kube::resources::ingresses, std::move(merged)));
  }
  for (const std::string& key : ingresses_.keys_in_namespace(certificates_namespace)) {
    const kube::ObjectPtr old = ingresses_.get(key);
    if (is_tls_ingress(*old) && !wanted.contains(key) && !kube::is_deleting(*old))
      decision.writes.push_back(remove(kube::resources::ingresses, *old));
  }
  return decision;
}

Decision LocalCertificateController::remove_unused_secrets(const CertificatePlan& plan) const {
  Decision decision;
  for (const std::string& key : secrets_.store().keys()) {
    if (plan.secrets.contains(key)) continue;
    const kube::ObjectPtr secret = secrets_.store().get(key);
    // A copy belongs to whoever made it.
    if (kube::annotation(*secret, local_certificate_mark) != key || !is_issued_secret(*secret) ||
        kube::is_deleting(*secret))
      continue;
    Write write = remove(kube::resources::secrets, *secret);
    write.options.resource_version = kube::resource_version_of(*secret);
    decision.writes.push_back(std::move(write));
  }
  return decision;
}

void LocalCertificateController::report(std::map<std::string, std::string> failures,
                                        const kube::LocalHostTable& table) {
  std::vector<std::string> lines;
  for (const auto& [subject, why] : failures) {
    lines.push_back(subject + ": " + why);
    const kube::LocalHost* host = table.find(subject);
    if (host == nullptr || reported_.contains(subject)) continue;
    hub().record(note(kube::resources::ingresses, host->ingress_reference(),
                      kube::EventType::warning, "CertificateFailed", lines.back()),
                 component());
  }
  logger().set_fault(protocol::faults::local_certificates, join(lines, "; "));
  reported_ = std::move(failures);
}

}  // namespace tripod::controllers
