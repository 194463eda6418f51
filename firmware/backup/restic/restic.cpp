#include "firmware/backup/restic/restic.h"

#include <algorithm>

#include "firmware/backup/restic/output.h"
#include "firmware/backup/stores/stores.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/boards/backup/sandbox.h"
#include "platform/boards/system/host.h"
#include "platform/https/connect.h"

namespace tripod::operations {
namespace {

/// From 0.17 on, its exit codes tell a missing repository from other failures.
constexpr int restic_minor_version_min = 17;
/// restic repeats a request for 15 minutes, also at an address that has never answered.
constexpr int retries_before_start_max = 4;
constexpr std::size_t restic_line_bytes_max = 64 << 10;
constexpr std::size_t restic_output_bytes_max = std::size_t{1} << 30;
/// Of the limit on memory, what is not Go's heap: packs before their upload, and this process.
constexpr std::uint32_t mib_beside_heap = 96;
constexpr const char* inherited_variables[] = {"PATH",       "SSL_CERT_FILE", "SSL_CERT_DIR",
                                               "HTTP_PROXY", "HTTPS_PROXY",   "NO_PROXY",
                                               "http_proxy", "https_proxy",   "no_proxy"};

Result<> check_restic_version(std::string_view printed) {
  const auto numbers = split(printed.substr(printed.find(' ') + 1), '.');  // "restic 0.18.0 ..."
  if (printed.starts_with("restic ") && numbers.size() > 2 &&
      (numbers[0] != "0" || to_number<int>(numbers[1]) >= restic_minor_version_min))
    return {};
  Remedy install = remedy::external(
      "on Debian 13, run `apt install restic`; for older systems, download it from "
      "https://github.com/restic/restic/releases into /usr/local/bin",
      "install restic on all boards");
  return explain({.remedies = {std::move(install)}},
                 {ErrorCode::unsupported,
                  std::format("this machine needs restic 0.{} or later in its PATH, and has {:.13}",
                              restic_minor_version_min, printed.empty() ? "none" : printed)});
}

/// The entries by which tripod's client decides about `url` as Go does by this NO_PROXY. For Go,
/// ".home" does not cover "home" itself, and "home:8000" covers "nas.home:8000".
std::vector<std::string> translate_no_proxy(std::string_view variable, const https::Url& url) {
  const std::string host = lower(url.host);
  const std::string address = std::format("{}:{}", host, url.port);
  std::vector<std::string> entries;
  for (const std::string_view entry : split(variable, ',')) {
    const std::size_t start = std::min(entry.find_first_not_of("*."), entry.size());
    const std::string domain = lower(entry.substr(start));
    if (entry.empty() || (start > 0 && (domain == host || domain == address))) continue;
    entries.push_back(address.ends_with("." + domain) ? host : std::string(entry));
  }
  return entries;
}

/// Go reads none of its default CAs if SSL_CERT_FILE and SSL_CERT_DIR both name others. It accepts
/// that the file is missing.
void remove_cas_that_go_skips(const os::World& world, https::Outgoing& outgoing) {
  const std::string folders = world.board.environment("SSL_CERT_DIR");
  if (!outgoing.ca_files.empty() && !folders.empty() && !folders.contains("/etc/ssl/certs"))
    outgoing.system_ca_file.clear();
  std::erase_if(outgoing.ca_files,
                [&](const std::string& file) { return !world.storage.exists(file); });
}

}  // namespace

struct Restic::Outcome {
  int exit_code = 0;
  ResticErrors errors;
};

class Restic::Process final : public os::ProgramObserver {
 public:
  Process(const Context& context, std::string label, std::function<void(BytesView)> on_data)
      : context_(context), label_(std::move(label)), on_data_(std::move(on_data)) {}

  void on_output(bool is_error, BytesView data) override {
    if (!is_error && on_data_) {
      has_started_ = true;
      return on_data_(data);
    }
    Bytes& line = is_error ? error_line_ : output_line_;
    for (const char byte : data) {
      if (byte != '\n' && line.size() < restic_line_bytes_max) line += byte;
      if (byte != '\n') continue;
      is_error ? on_error_line(line) : on_output_line(line);
      line.clear();
    }
  }
  void on_ended(int code) override { ended.set(Outcome{code, errors_}); }
  void on_taken() override {}

  async::Oneshot<Outcome> ended;

 private:
  void on_output_line(std::string_view line) {
    const std::string progress = progress_in_line(line);
    if (progress.empty()) return;
    has_started_ = true;
    if (std::exchange(progress_, progress) != progress) context_.progress(label_ + ": " + progress);
  }
  void on_error_line(std::string_view line) {
    const int before = errors_.retries();
    errors_.add(line);
    if (errors_.retries() == before) return;
    if (has_started_) return context_.progress(label_ + ": " + errors_.last_retry());
    if (errors_.retries() >= retries_before_start_max) on_ended(1);
  }

  const Context& context_;
  std::string label_;
  std::function<void(BytesView)> on_data_;
  Bytes output_line_;
  Bytes error_line_;
  std::string progress_;
  ResticErrors errors_;
  bool has_started_ = false;
};

Result<RepositoryAccess> repository_access_of(const node::BackupSection& settings,
                                              const TextOfFile& text_of) {
  using enum node::BackupTarget::Kind;
  const auto kind = TRY(node::parse_backup_target(settings.target)).kind;
  RepositoryAccess access{.target = settings.target, .region = settings.s3_region};
  const std::string passphrase_text = TRY(text_of(settings.passphrase_file));
  access.passphrase = TRY(node::parse_passphrase(passphrase_text));
  access.passphrase_warning = node::restic_passphrase_warning(passphrase_text);
  if (kind == smb && !settings.smb_credentials_file.empty())
    access.credentials = TRY(text_of(settings.smb_credentials_file));
  if (kind != s3 && kind != rest) return access;
  const std::string& login =
      kind == s3 ? settings.s3_credentials_file : settings.rest_credentials_file;
  const std::string& authority = kind == s3 ? settings.s3_ca_file : settings.rest_ca_file;
  if (!login.empty()) access.credentials = TRY(text_of(login));
  if (!authority.empty()) access.authority_pem = TRY(text_of(authority));
  for (const std::string& file : settings.outgoing.ca_files)
    access.further_ca_pem += TRY(text_of(file)) + "\n";
  access.proxy = settings.outgoing.proxy;
  for (const std::string& entry : settings.outgoing.no_proxy) {
    // For Go, ".home" and "*.home" would not cover "home" itself.
    const std::size_t start = entry.find_first_not_of("*.");
    access.no_proxy += entry.substr(start == std::string::npos ? 0 : start) + ",";
  }
  return access;
}

Result<> Restic::use_access(const RepositoryAccess& access) {
  using enum node::BackupTarget::Kind;
  const node::BackupTarget place = TRY(node::parse_backup_target(access.target));
  const auto set = [&](std::string_view name, std::string_view value) {
    if (value.empty()) return;
    const std::string prefix = std::format("{}=", name);
    std::erase_if(environment_, [&](const std::string& each) { return each.starts_with(prefix); });
    environment_.push_back(prefix + std::string(value));
  };
  for (const char* name : inherited_variables) set(name, context_->world.board.environment(name));
  outgoing_ = https::outgoing_from_environment(context_->world.board);
  std::string no_proxy = join(outgoing_.no_proxy, ",");
  if (!access.proxy.empty() && outgoing_.proxy.empty()) {
    outgoing_.proxy = access.proxy;
    outgoing_.plain_proxy = access.proxy;
    no_proxy.insert(0, access.no_proxy);
    set("HTTP_PROXY", access.proxy);
    set("HTTPS_PROXY", access.proxy);
    set("NO_PROXY", no_proxy);
  }
  if (const auto url = https::parse_web_url(place.url))
    outgoing_.no_proxy = translate_no_proxy(no_proxy, *url);
  // A variable ends at a zero byte. Release 0.3.0 has made repositories with such a part.
  may_create_ = node::check_new_restic_passphrase(access.passphrase);
  if (access.passphrase.starts_with('\0')) return may_create_;
  set("RESTIC_PASSWORD", access.passphrase.substr(0, access.passphrase.find('\0')));
  // Go's signals interrupt calls into the SMB client of older kernels (restic issue 2659).
  if (place.kind == smb) set("GODEBUG", "asyncpreemptoff=1");
  set("RESTIC_PROGRESS_FPS", "0.1");
  set("RESTIC_REPOSITORY", place.kind == s3      ? "s3:" + place.url
                           : place.kind == rest  ? "rest:" + place.url
                           : place.needs_mount() ? share_mount_point
                                                 : place.path);
  // restic would make it, also where a disk is not mounted.
  if (place.kind == folder) {
    const auto listed = context_->world.storage.list(place.path);
    if (!listed && listed.error() == ErrorCode::not_found)
      return fail(ErrorCode::not_found,
                  "there is no such folder; check its name, or create it first");
    TRY(listed);
  }
  if (place.kind == s3) {
    const node::S3Key key = TRY(node::parse_s3_key(access.credentials));
    set("AWS_ACCESS_KEY_ID", key.id);
    set("AWS_SECRET_ACCESS_KEY", key.secret);
    set("AWS_SESSION_TOKEN", key.session_token);
    if (access.region != "us-east-1") set("AWS_DEFAULT_REGION", access.region);  // else it asks
  } else if (place.kind == rest && !access.credentials.empty()) {
    const node::RestLogin login = TRY(node::parse_rest_login(access.credentials));
    set("RESTIC_REST_USERNAME", login.user);
    set("RESTIC_REST_PASSWORD", login.password);
  }
  if (!access.authority_pem.empty()) {
    authority_file_ = TRY(boards::make_memory_file(access.authority_pem));
    flags_.push_back("--cacert=" + boards::path_of_open_file(authority_file_));
  } else if (!access.further_ca_pem.empty()) {
    // Go reads the public CAs in /etc/ssl/certs beside this file.
    authority_file_ = TRY(boards::make_memory_file(access.further_ca_pem));
    set("SSL_CERT_FILE", boards::path_of_open_file(authority_file_));
    outgoing_.ca_files = {boards::path_of_open_file(authority_file_)};
  }
  remove_cas_that_go_skips(context_->world, outgoing_);
  // Each connection has a pack of 16 MiB in memory.
  if (place.kind == s3 || place.kind == rest)
    flags_.emplace_back(place.kind == s3 ? "--option=s3.connections=2"
                                         : "--option=rest.connections=2");
  return {};
}

Task<Result<Restic>> Restic::open(Context* context, RepositoryAccess access) {
  Restic restic(*context);
  CO_TRY(restic.use_access(access));
  CO_TRY(check_restic_version((co_await restic.read({"version"})).value_or("")));
  const node::BackupTarget place = CO_TRY(node::parse_backup_target(access.target));
  if (place.needs_mount()) CO_TRY(co_await mount_share(context->world, place, access.credentials));
  co_return restic;
}

Task<Result<Restic>> Restic::open_on_board(Context* context, RepositoryAccess access,
                                           const node::Config* config) {
  const node::BackupSection& settings = config->backup;
  const Result<> limited = boards::enter_limited_group(
      {std::uint64_t{settings.restic_memory_mib} << 20, config->data_dir,
       std::uint64_t{settings.restic_disk_mib_per_second} << 20});
  if (!limited) context->progress("restic runs without limits: " + limited.error().message);
  // A board that does not run as root has no pods, and does without these two.
  std::ignore = boards::use_host_name_of_boot();
  const bool has_scratch = boards::use_scratch_folder(claims_mount_folder).has_value();
  Restic restic = CO_TRY(co_await open(context, std::move(access)));
  if (has_scratch) restic.environment_.push_back(std::format("TMPDIR={}", claims_mount_folder));
  restic.environment_.insert(
      restic.environment_.end(),
      {"GOMAXPROCS=2",
       std::format("GOMEMLIMIT={}MiB", settings.restic_memory_mib - mib_beside_heap)});
  restic.cache_flag_ = std::format("--cache-dir={}/restic-cache", config->data_dir);
  restic.flags_.emplace_back("--cleanup-cache");
  co_return restic;
}

Task<Result<>> Restic::create() const {
  if (!may_create_) co_return may_create_;
  co_return co_await run("making the repository", {"init"});
}

Task<Result<Restic::Outcome>> Restic::spawn(std::string label, std::vector<std::string> arguments,
                                            Bytes input,
                                            std::function<void(BytesView)> on_data) const {
  arguments.insert(arguments.begin(), flags_.begin(), flags_.end());
  arguments.insert(arguments.begin(), "restic");
  Process process(*context_, std::move(label), std::move(on_data));
  const auto program = CO_TRY(context_->services.start_program(
      {.arguments = std::move(arguments), .environment = environment_, .has_input = !input.empty()},
      process));
  if (!input.empty()) {
    program->write(input);
    program->end_input();
  }
  co_return co_await process.ended;
}

Task<Result<std::string>> Restic::stream(std::vector<std::string> arguments,
                                         std::function<void(BytesView)> on_data) const {
  arguments.insert(arguments.begin(), {"--no-lock", "--no-cache"});
  const Outcome outcome =
      CO_TRY(co_await spawn("restic", std::move(arguments), {}, std::move(on_data)));
  CO_TRY(outcome.errors.result(outcome.exit_code));
  co_return outcome.errors.complaints();
}

Task<Result<Bytes>> Restic::read(std::vector<std::string> arguments,
                                 std::string* complaints) const {
  Bytes output;
  const std::string said = CO_TRY(co_await stream(std::move(arguments), [&](BytesView data) {
    if (output.size() <= restic_output_bytes_max) output += data;
  }));
  if (output.size() > restic_output_bytes_max)
    co_return fail(ErrorCode::too_large, "restic has printed more than 1 GiB");
  if (complaints != nullptr) *complaints = said;
  co_return output;
}

Task<Result<>> Restic::run(std::string label, std::vector<std::string> arguments,
                           Bytes input) const {
  arguments.insert(arguments.begin(), cache_flag_);
  for (bool is_first = true;; is_first = false) {
    const Outcome outcome = CO_TRY(co_await spawn(label, arguments, input, {}));
    const Result<> result = outcome.errors.result(outcome.exit_code);
    if (result || result.error() != ErrorCode::conflict || !is_first) co_return result;
    CO_TRY(co_await spawn(label, {"--no-cache", "unlock"}, {}, {}));
  }
}

}  // namespace tripod::operations
