#include "firmware/node/check_files.h"

#include <format>

#include "firmware/apiserver/admission/admission.h"
#include "firmware/apiserver/auth/tokens/static_tokens.h"
#include "firmware/kubelet/images/registry/credentials.h"
#include "firmware/kubelet/static/manifest.h"
#include "firmware/network/pods/cni.h"
#include "firmware/node/config/smb.h"
#include "firmware/node/credentials.h"
#include "firmware/node/pod_role.h"
#include "firmware/node/provisioning/authorities.h"
#include "firmware/node/settings.h"
#include "platform/boards/containers/host_paths.h"
#include "platform/https/connect.h"
#include "platform/ini/problems.h"
#include "platform/os/listing.h"
#include "platform/os/text_file.h"
#include "platform/pki/signature.h"
#include "platform/pki/web_signature.h"

namespace tripod::node {
namespace {

constexpr std::size_t file_bytes_max = 256 * 1024;
constexpr std::size_t manifest_bytes_max = 1 << 20;

class FileCheck {
 public:
  FileCheck(const Config& config, os::World world) : config_(config), world_(world) {}

  ini::Problems run() {
    note(load_credentials(config_, world_));
    note(Authorities::load(config_, world_));
    check_own_certificate();
    if (const std::string& file = config_.update.key_file; !file.empty())
      note(&file, read(file).and_then(pki::canonical_public_key));
    if (config_.has(Role::apiserver)) check_apiserver();
    if (config_.has(Role::scheduler)) note(scheduler_options(config_, world_, &problems_));
    if (config_.has(Role::kubelet)) check_kubelet();
    check_backup();
    check_authorities(config_.outgoing_ca_file);
    check_authorities(config_.etcd_ca_file);
    if (config_.alerts.webhook.starts_with("https://") ||
        config_.alerts.heartbeat_url.starts_with("https://"))
      check_authorities(config_.alerts.webhook_ca_file);
    return std::move(problems_);
  }

 private:
  template <typename T>
  void note(const Result<T>& result) {
    if (!result) problems_.add(result.error().message);
  }

  template <typename T>
  void note(const void* field, const Result<T>& result) {
    if (!result) add_file_problem(problems_, config_, field, result.error());
  }

  /// A form has fields for these secrets, so its user never sees the file's syntax.
  void check_secret(const std::string& file, auto parse, std::string_view for_form) {
    if (file.empty()) return;
    if (const auto parsed = read(file).and_then(parse); !parsed)
      add_problem(problems_, config_, &file, parsed.error().message, for_form);
  }

  Result<std::string> read(const std::string& file) {
    return os::read_text_file(world_.storage, file, file_bytes_max);
  }

  void check_authorities(const std::string& file) {
    if (file.empty()) return;
    const auto pem = os::read_text_file(world_.storage, file, https::ca_file_bytes_max);
    if (!pem) return note(&file, pem);
    // Release 0.3.0 took all that mbedTLS parses. If that is unusable, it is a problem instead.
    if (pki::describe(*pem)) return;
    if (const auto bundle = pki::describe_bundle(*pem, file); !bundle)
      add_problem(problems_, config_, &file, bundle.error().message,
                  "expected a certificate in the PEM format, which begins with BEGIN CERTIFICATE");
  }

  /// Whether a TLS client can be made of these. Each may be empty.
  Result<> open_client(std::string authority, std::string certificate, std::string key) {
    TRY(tls::Context::open(tls::Context::Side::client,
                           {.certificate_pem = std::move(certificate),
                            .key_pem = std::move(key),
                            .authority_pem = std::move(authority),
                            .peers = tls::PeerCertificates::none},
                           world_.entropy));
    return {};
  }

  /// A board that joins gets it from the cluster.
  void check_own_certificate() {
    const TlsFiles& files = config_.own_files;
    if (files.certificate.empty()) return;
    const auto certificate = read(files.certificate);
    const auto key = read(files.key);
    for (const auto& [file, pem] :
         {std::pair(&files.certificate, &certificate), std::pair(&files.key, &key)}) {
      if (pem->has_value() || (config_.joins() && pem->error() == ErrorCode::not_found)) continue;
      problems_.add(std::format("{}: {}; expected a readable PEM file", config_.where(file),
                                pem->error().message));
    }
    if (!certificate || !key) return;
    if (const auto opened = open_client({}, *certificate, *key); !opened) {
      problems_.add(std::format("{}: {} ({}); expected a certificate and its own key in PEM",
                                config_.where(&files.certificate), opened.error().message,
                                config_.where(&files.key)));
    }
  }

  void check_apiserver() {
    const ApiserverSection& section = config_.apiserver;
    const auto options = apiserver_options(config_, world_, {}, &problems_);
    if (!options) return note(options);
    if (const auto chosen = apiserver::admission::Plugins::choose(options->admission); !chosen)
      problems_.add(chosen.error().message, {.setting = {}, .reason = chosen.error().message});
    note(&section.token_auth_file, apiserver::tokens::StaticTokens::parse(options->token_auth_csv));
    if (!section.signing_key_file.empty()) {
      note(&section.signing_key_file,
           pki::public_half(options->service_account_signing_key, world_.entropy)
               .and_then(pki::describe_web_key));
    }
    for (const std::string& key : options->service_account_keys) {
      note(&section.key_files,
           pki::describe_web_key(pki::public_half(key, world_.entropy).value_or(key)));
    }
    check_authorities(section.oidc_ca_file);
    for (const auto& [file, service] :
         {std::pair(&section.token_webhook_file, &options->token_webhook.server.service),
          std::pair(&section.access_webhook_file, &options->access_webhook.server.service)}) {
      if (file->empty()) continue;
      note(file, open_client(service->authority_pem, service->certificate_pem, service->key_pem));
    }
  }

  void check_backup() {
    const BackupSection& backup = config_.backup;
    check_secret(backup.passphrase_file, parse_passphrase, "enter a passphrase");
    check_secret(backup.s3_credentials_file, parse_s3_key,
                 "enter both the access key and the secret key");
    check_secret(backup.rest_credentials_file, parse_rest_login,
                 "enter both the user name and the password");
    check_secret(backup.smb_credentials_file, parse_smb_login,
                 "enter the user name, without quotes, and its password");
    check_authorities(backup.s3_ca_file);
    check_authorities(backup.rest_ca_file);
  }

  void check_kubelet() {
    check_authorities(config_.registries.ca_file);
    if (const std::string& file = config_.registries.auth_file; !file.empty())
      note(&file, read(file).and_then(
                      [](const std::string& text) { return kubelet::PullSecrets().add(text); }));
    if (!config_.has(Role::apiserver) && !config_.is_worker())
      note(kubelet_connection(config_, world_));
    const std::string& cni_directory = config_.network.cni_conf_dir;
    note(&cni_directory, network::read_cni_network(
                             world_.storage, cni_folder(config_, boards::is_root_in_memory())));
    const std::string& directory = config_.kubelet.options.pod_manifest_path;
    if (directory.empty()) return;
    // Earlier releases took a file here. The kubelet reports it as a problem.
    if (world_.storage.exists(directory) && !world_.storage.exists(directory + "/")) return;
    // The directory may be made later.
    const os::Listing names = os::empty_if_missing(world_.storage.list(directory));
    if (!names) return note(&directory, names);
    for (const std::string& name : *names) {
      const std::string path = std::format("{}/{}", directory, name);
      if (name.starts_with('.') || world_.storage.list(path)) continue;
      const auto pod =
          world_.storage.read_file(path, manifest_bytes_max).and_then([&](const Bytes& text) {
            return kubelet::read_static_pod(text, config_.name);
          });
      if (!pod) note(&directory, Result<>(wrap(name, pod.error())));
    }
  }

  const Config& config_;
  os::World world_;
  ini::Problems problems_;
};

}  // namespace

Result<> check_files(const Config& config, os::World world) {
  return find_file_problems(config, world).result();
}

ini::Problems find_file_problems(const Config& config, os::World world) {
  return FileCheck(config, world).run();
}

}  // namespace tripod::node
