#include "firmware/cli/commands/snapshot.h"

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/cli/loop_task.h"
#include "firmware/etcd/backup/import.h"
#include "firmware/etcd/backup/restore.h"
#include "firmware/etcd/backup/snapshot_file.h"
#include "firmware/etcd/remote/remote_client.h"
#include "firmware/node/config/config.h"
#include "platform/async/sync.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/boards/net/ip.h"
#include "platform/ini/schema.h"
#include "platform/linux/files/file_reader.h"
#include "platform/os/text_file.h"
#include "platform/tls/stream.h"

namespace tripod::cli {
namespace {

constexpr std::size_t pem_bytes_max = 64 * 1024;

using operations::explain;
using operations::refuse;

etcd::backup::Files files_of(linux_os::Machine& machine) {
  return {machine.world().storage, linux_os::open_file};
}

// --- the other side ---

Result<std::shared_ptr<const tls::Context>> tls_context(linux_os::Machine& machine,
                                                        const protocol::EtcdClientOptions& files) {
  const os::World world = machine.world();
  tls::Options options{.alpn = {"h2"}};
  for (const auto& [flag, file, out] : {std::tuple("cacert", &files.cacert, &options.authority_pem),
                                        std::tuple("cert", &files.cert, &options.certificate_pem),
                                        std::tuple("key", &files.key, &options.key_pem)}) {
    if (!file->has_value()) continue;
    *out = TRY(explain({.field = flag}, os::read_text_file(world.storage, **file, pem_bytes_max)));
  }
  if (options.authority_pem.empty())
    return refuse({.field = "cacert"}, "expected the CA certificate's file");
  if (options.certificate_pem.empty() != options.key_pem.empty()) {
    return refuse({.field = options.key_pem.empty() ? "key" : "cert"},
                  "expected both a certificate and its key, or none");
  }
  return tls::Context::open(tls::Context::Side::client, std::move(options), world.entropy);
}

Result<etcd::RemoteOptions> remote_options(linux_os::Machine& machine,
                                           const protocol::EtcdClientOptions& files,
                                           const std::string& flag,
                                           const protocol::TextList& urls) {
  etcd::RemoteOptions options;
  bool needs_tls = false;
  for (const std::string& text : urls) {
    auto server = node::parse_endpoint(text);
    if (!server) return explain({.field = flag}, server.error());
    needs_tls = needs_tls || server->tls;
    options.endpoints.push_back({server->host, server->port, server->tls});
  }
  if (options.endpoints.empty()) {
    return refuse({.field = flag},
                  "expected where etcd listens, for example https://192.168.1.21:2379");
  }
  if (!needs_tls) return options;
  auto context = TRY(tls_context(machine, files));
  options.tls = [world = machine.world(), context = context](std::unique_ptr<os::Stream> lower,
                                                             std::string host) {
    return tls::connect(world, context, std::move(lower), std::move(host));
  };
  return options;
}

/// False if none of the endpoints without TLS takes a connection. Host names are not tried.
Task<Result<bool>> may_expect_tls(os::World world, const etcd::RemoteOptions* options) {
  for (const auto& endpoint : options->endpoints) {
    if (endpoint.tls) continue;
    if (!boards::parse_ip(endpoint.host)) co_return true;
    const auto connected =
        co_await async::with_timeout(world.clock, std::chrono::seconds(2),
                                     async::connect(world.network, {endpoint.host, endpoint.port}));
    if (connected) co_return true;
  }
  co_return false;
}

/// A TLS port takes a plain connection, and closes it without an answer.
std::unexpected<Error> not_answered(linux_os::Machine& machine, const etcd::RemoteOptions& options,
                                    Error error) {
  if (error == ErrorCode::unavailable &&
      run_task(machine, may_expect_tls(machine.world(), &options)).value_or(false)) {
    error.message +=
        "; it was asked over http://, and a member with certificates answers https:// only";
  }
  return std::unexpected(std::move(error));
}

template <typename T>
Task<void> ask(etcd::RemoteClient* client, Task<Result<T>> task, Result<T>* out,
               linux_os::Loop* loop) {
  *out = co_await std::move(task);
  co_await client->stop();
  loop->stop();
}

/// Runs the loop until the task has ended.
template <typename T>
Result<T> wait(linux_os::Machine& machine, etcd::RemoteClient& client, Task<Result<T>> task) {
  Result<T> result = fail(ErrorCode::cancelled, "interrupted");
  {
    Scope scope(machine.loop());
    scope.spawn(ask(&client, std::move(task), &result, &machine.loop()));
    machine.loop().run();
  }
  return result;
}

// --- save and import ---

// --- status ---

std::string table_of(const std::vector<std::pair<std::string, std::string>>& columns) {
  std::string line = "+";
  std::string head = "|";
  std::string row = "|";
  for (const auto& [name, value] : columns) {
    const std::size_t width = std::max(name.size(), value.size());
    line += std::string(width + 2, '-') + "+";
    head += std::format(" {:^{}} |", name, width);
    row += std::format(" {:>{}} |", value, width);
  }
  return line + "\n" + head + "\n" + line + "\n" + row + "\n" + line + "\n";
}

}  // namespace

Result<std::string> snapshot_save(linux_os::Machine& machine,
                                  const protocol::SaveSnapshot& request) {
  const std::string& file = request.file;
  auto options =
      TRY(remote_options(machine, request.client, "endpoints", ini::split_list(request.endpoint)));
  if (options.endpoints.size() != 1) {
    return refuse({.field = "endpoints"}, "a snapshot is of one member; expected one endpoint");
  }
  os::Storage& storage = machine.world().storage;
  const std::string part = file + ".part";
  auto writer = TRY(storage.create_file(part, 0600));
  etcd::RemoteClient client(machine.world(), options);
  auto size = wait(machine, client,
                   client.snapshot([&](BytesView piece) { return writer->append(piece); }));
  Result<> done;
  if (!size) done = not_answered(machine, options, size.error());
  if (done) done = writer->sync();
  if (done)
    done = etcd::backup::read_snapshot(files_of(machine), part, etcd::backup::HashCheck::required,
                                       nullptr);
  if (done) done = storage.rename_file(part, file);
  if (!done) {
    (void)storage.remove_file(part);
    return std::unexpected(done.error());
  }
  return std::format("Snapshot saved at {} ({} bytes)\n", file, *size);
}

Result<std::string> snapshot_import(linux_os::Machine& machine,
                                    const protocol::ImportSnapshot& request) {
  const std::string& file = request.file;
  auto options = TRY(remote_options(machine, request.client, "from", request.from));
  etcd::RemoteClient client(machine.world(), options);
  auto report =
      wait(machine, client, etcd::backup::import_snapshot(machine.world(), &client, file));
  if (!report) return not_answered(machine, options, report.error());
  return std::format(
      "{}: {} keys and {} leases at revision {}; `tripod snapshot restore` makes members of it\n",
      file, report->keys, report->leases, report->revision);
}

Result<std::string> snapshot_status(linux_os::Machine& machine,
                                    const protocol::ShowSnapshot& request) {
  const std::string& file = request.file;
  auto found = TRY(etcd::backup::snapshot_status(files_of(machine), file));
  const std::string hash = std::format("{:x}", found.hash);
  const std::string size = human_size(found.total_size);
  if (request.format == protocol::SnapshotFormat::json) {
    return std::format(
        "{{\"hash\":{},\"revision\":{},\"totalKey\":{},\"totalSize\":{},\"version\":\"{}\"}}\n",
        found.hash, found.revision, found.total_keys, found.total_size, found.version);
  }
  if (request.format == protocol::SnapshotFormat::table) {
    return table_of({{"HASH", hash},
                     {"REVISION", std::to_string(found.revision)},
                     {"TOTAL KEYS", std::to_string(found.total_keys)},
                     {"TOTAL SIZE", size},
                     {"VERSION", found.version}});
  }
  return std::format("{}, {}, {}, {}, {}\n", hash, found.revision, found.total_keys, size,
                     found.version);
}

Result<std::string> snapshot_restore(linux_os::Machine& machine,
                                     const protocol::RestoreSnapshot& request) {
  const std::string& file = request.file;
  etcd::backup::RestoreOptions options;
  options.snapshot = file;
  options.name = request.name.value_or(options.name);
  options.data_dir = request.data_dir.value_or(options.name + ".etcd");
  options.initial_cluster = request.initial_cluster ? join(*request.initial_cluster, ",")
                                                    : options.name + "=http://127.0.0.1:2380";
  // As of [etcd] initial-cluster-token.
  options.initial_cluster_token = request.initial_cluster_token.value_or("tripod");
  options.initial_advertise_peer_urls = request.initial_advertise_peer_urls;
  options.skip_hash_check = request.skip_hash_check;
  options.mark_compacted = request.mark_compacted;
  options.bump_revision = request.bump_revision.value_or(0);
  auto report = TRY(etcd::backup::restore_snapshot(files_of(machine), options));
  return std::format("{}: member {:x} ({}) of cluster {:x}, {} members, revision {}\n",
                     options.data_dir, report.member, options.name, report.cluster, report.members,
                     report.revision);
}

}  // namespace tripod::cli
