#include "firmware/cli/manage/backup/targets.h"

#include <algorithm>

#include "firmware/kubelet/volumes/nfs.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/host.h"
#include "platform/http/network_transport.h"
#include "platform/https/s3_signature.h"
#include "platform/https/url.h"
#include "platform/os/text_file.h"
#include "platform/tls/stream.h"

namespace tripod::cli::manage {
namespace {

constexpr const char* nfs_mount_point = "/run/tripod-backup/";
constexpr const char* system_authorities = "/etc/ssl/certs/ca-certificates.crt";
constexpr std::size_t s3_text_bytes_max = 1 << 20;

struct Upload {
  node::BackupSection settings;
  node::BackupTarget target;
  std::string prefix;
  std::string name;
  Bytes content;

  std::vector<std::string> surplus(std::vector<std::string> names) const {
    return surplus_backups(std::move(names), prefix, name, settings.retention);
  }
};

Result<> store_in_folder(os::Storage& storage, const std::string& folder, const Upload& upload) {
  // Under one name, so that failed attempts do not pile up.
  const std::string partial = folder + upload.prefix + "partial";
  TRY(storage.replace_file(partial, upload.content, 0600));
  TRY(storage.rename_file(partial, folder + upload.name));
  const auto names = TRY(storage.list(folder));
  for (const std::string& name : upload.surplus(names)) TRY(storage.remove_file(folder + name));
  return {};
}

Task<Result<>> store_on_nfs(os::World world, const Upload* upload) {
  const auto addresses = CO_TRY(co_await async::resolve(world.network, upload->target.host));
  const kubelet::NfsShare share{upload->target.host, upload->target.path, false, {"soft"}};
  CO_TRY(co_await async::with_timeout(
      world.clock, std::chrono::seconds(15),
      async::connect(world.network, {addresses.front(), share.port()})));
  CO_TRY(boards::use_private_mounts());
  Result<> mounted;
  for (const os::FileSystem& version : kubelet::nfs_mounts(share, addresses.front())) {
    mounted = boards::PodGround().mount(version, nfs_mount_point);
    if (mounted) co_return store_in_folder(world.storage, nfs_mount_point, *upload);
  }
  co_return mounted;
}

/// The texts of all elements of that name. Entities stay: the names of backups have none.
std::vector<std::string> xml_texts(std::string_view xml, const std::string& element) {
  std::vector<std::string> texts;
  for (const std::string_view part : split(xml, '<')) {
    if (part.starts_with(element + ">")) texts.emplace_back(part.substr(element.size() + 1));
  }
  return texts;
}

/// Addresses the bucket by path, which every server of the protocol understands.
struct S3Client {
  os::World world;
  http::Transport& transport;
  https::S3Credentials credentials;
  std::string authority;

  Task<Result<Bytes>> request(std::string method, std::string path, std::string query, Bytes body) {
    http::RequestHead head{
        .method = std::move(method), .query = std::move(query), .authority = authority};
    for (const std::string_view part : split(path, '/'))
      head.path += "/" + http::percent_encode(part);
    https::sign_s3_request(head, body, credentials, world.clock.wall_now());
    auto response =
        CO_TRY(co_await http::fetch(transport, head, std::move(body), s3_text_bytes_max));
    if (response.head.status / 100 == 2) co_return std::move(response.body);
    co_return refuse("{} {}: {} {}", head.method, head.path, response.head.status,
                     join(xml_texts(response.body, "Code"), " "));
  }

  Task<Result<>> store(Upload* upload) {
    const std::string folder = upload->target.host + upload->target.path;
    CO_TRY(co_await request("PUT", folder + upload->name, "", std::move(upload->content)));
    const Bytes listing = CO_TRY(
        co_await request("GET", upload->target.host,
                         "list-type=2&prefix=" +
                             http::percent_encode(upload->target.path.substr(1) + upload->prefix),
                         {}));
    std::vector<std::string> names = xml_texts(listing, "Key");
    for (std::string& name : names) name.erase(0, name.rfind('/') + 1);
    names = upload->surplus(names);
    for (const std::string& name : names) CO_TRY(co_await request("DELETE", folder + name, "", {}));
    co_return Result<>{};
  }
};

Task<Result<>> store_on_s3(os::World world, Upload* upload) {
  const node::BackupSection& settings = upload->settings;
  const https::Url url = CO_TRY(https::parse_web_url(settings.s3_endpoint));
  const node::S3Key key =
      CO_TRY(os::read_text_file(world.storage, settings.s3_credentials_file, s3_text_bytes_max)
                 .and_then(node::parse_s3_key));
  http::NetworkOptions options{.host = url.host, .port = url.port};
  if (url.tls) {
    const std::string trusted = CO_TRY(os::read_text_file(
        world.storage, settings.s3_ca_file.empty() ? system_authorities : settings.s3_ca_file,
        s3_text_bytes_max));
    const auto context =
        CO_TRY(tls::Context::open(tls::Context::Side::client,
                                  {.authority_pem = trusted, .alpn = {"http/1.1"}}, world.entropy));
    options.tls = [world, context, &url](std::unique_ptr<os::Stream> lower) {
      return tls::connect(world, context, std::move(lower), url.host);
    };
  }
  http::NetworkTransport transport(world.executor, world.clock, world.network, options);
  S3Client client{world,
                  transport,
                  {key.id, key.secret, settings.s3_region},
                  std::string(split(settings.s3_endpoint, '/')[2])};
  Result<> stored = co_await client.store(upload);
  co_await transport.drain();
  co_return stored;
}

}  // namespace

std::vector<std::string> surplus_backups(std::vector<std::string> names, const std::string& prefix,
                                         const std::string& newest, std::size_t retention) {
  std::erase_if(names, [&](const std::string& name) {
    return name == newest || name.size() != newest.size() || !name.starts_with(prefix) ||
           !name.ends_with("Z.backup");
  });
  std::ranges::sort(names);
  names.resize(names.size() - std::min(names.size(), retention - 1));
  return names;
}

Task<Result<>> store_backup(os::World world, node::BackupSection settings, std::string prefix,
                            Bytes content) {
  using enum node::BackupTarget::Kind;
  const node::BackupTarget target = CO_TRY(node::parse_backup_target(settings.target));
  Upload upload{settings, target, prefix,
                prefix + https::compact_time(world.clock.wall_now()) + ".backup",
                std::move(content)};
  if (target.kind == s3) co_return co_await store_on_s3(world, &upload);
  if (target.kind == nfs) co_return co_await store_on_nfs(world, &upload);
  co_return store_in_folder(world.storage, target.path, upload);
}

}  // namespace tripod::cli::manage
