#include "firmware/operations/provisioning/init.h"

#include <algorithm>
#include <array>
#include <format>
#include <optional>

#include "firmware/admin/errors.h"
#include "firmware/management/profile.h"
#include "firmware/node/config/config.h"
#include "firmware/node/config/plausible.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/operations/provisioning/pki.h"
#include "firmware/operations/provisioning/topology.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"
#include "platform/ini/schema.h"
#include "platform/os/text_file.h"
#include "platform/pki/local_authority.h"

namespace tripod::operations {
namespace {

constexpr std::size_t pem_file_bytes_max = 64 * 1024;
constexpr unsigned public_mode = 0644;
constexpr unsigned private_mode = 0600;
constexpr std::string_view encryption_name = "encryption.yaml";
constexpr std::string_view address_form =
    "expected an address with its prefix, for example 192.168.1.11/24";

bool is_v6(std::string_view ip) {
  return ip.contains(':');
}

/// As a URL and "host:port" write it.
std::string host(std::string_view ip) {
  return is_v6(ip) ? std::format("[{}]", ip) : std::string(ip);
}

Result<PlannedBoard> parse_cidr(std::string_view text) {
  auto prefix = boards::parse_prefix(text);
  if (!prefix) return fail(ErrorCode::invalid, std::format("\"{}\": {}", text, address_form));
  return PlannedBoard{.name = "",
                      .ip = std::string(text.substr(0, text.find('/'))),
                      .prefix_length = static_cast<unsigned>(prefix->bits)};
}

/// 192.168.1.11 and 2 -> 192.168.1.13. The last number must not run over.
Result<std::string> later_address(const std::string& ip, unsigned steps) {
  const std::size_t dot = ip.rfind('.');
  const auto last = to_number<unsigned>(std::string_view(ip).substr(dot + 1));
  if (is_v6(ip) || !last || *last + steps > 254) {
    return fail(ErrorCode::invalid, std::format("\"{}\": {} more cannot be counted from "
                                                "it; give a list, one address for each board",
                                                ip, steps));
  }
  return std::format("{}.{}", ip.substr(0, dot), *last + steps);
}

std::string section_board(const ClusterPlan& plan, const PlannedBoard& board) {
  std::string text = std::format("[board]\nhostname = {}\naddress = {}/{}\n", board.name, board.ip,
                                 board.prefix_length);
  if (!plan.gateway.empty()) text += std::format("gateway = {}\n", plan.gateway);
  if (!plan.nameservers.empty()) text += std::format("nameservers = {}\n", plan.nameservers);
  if (!plan.ntp_servers.empty()) text += std::format("ntp-servers = {}\n", plan.ntp_servers);
  return text + plan.more_board_lines;
}

std::string section_etcd(const ClusterPlan& plan, const PlannedBoard& board) {
  std::string members;
  for (std::size_t i = 0; i < plan.boards.size(); ++i) {
    if (!protocol::votes(plan.role_of(i))) continue;
    const PlannedBoard& other = plan.boards[i];
    members +=
        std::format("{}{}=https://{}:2380", members.empty() ? "" : ",", other.name, host(other.ip));
  }
  const std::string pki = "/var/lib/tripod/pki";
  // Whoever joins hears from the cluster who is in it.
  const std::string cluster = plan.join ? ""
                                        : std::format(
                                              "initial-cluster = {}\ninitial-cluster-state = new\n"
                                              "initial-cluster-token = {}\n",
                                              members, plan.token);
  return std::format(
      "[etcd]\nname = {0}\n"
      "listen-client-urls = https://{1}:2379\nadvertise-client-urls = https://{1}:2379\n"
      "listen-peer-urls = https://{1}:2380\ninitial-advertise-peer-urls = https://{1}:2380\n"
      "{2}"
      "cert-file = {3}/{0}/etcd-server.crt\nkey-file = {3}/{0}/etcd-server.key\n"
      "trusted-ca-file = {3}/etcd-ca.crt\nclient-cert-auth = true\n"
      "peer-cert-file = {3}/{0}/etcd-peer.crt\npeer-key-file = {3}/{0}/etcd-peer.key\n"
      "peer-trusted-ca-file = {3}/etcd-ca.crt\n",
      board.name, host(board.ip), cluster, pki);
}

/// Who signs certificates, or where they come from.
std::string section_node_end(const ClusterPlan& plan, std::size_t index) {
  if (plan.join) return plan.join->text();
  if (index >= plan.signers) return "";
  return "ca-key-file = /var/lib/tripod/pki/ca.key\n"
         "etcd-ca-key-file = /var/lib/tripod/pki/etcd-ca.key\n";
}

std::string section_balancer(const ClusterPlan& plan, const PlannedBoard& board) {
  std::string shared;
  if (!plan.virtual_ip.empty()) shared = std::format("virtual-ip = {}\n", plan.virtual_ip);
  const bool preferred = !plan.join && &board == &plan.boards.front();
  if (!shared.empty() && preferred) shared += "virtual-ip-preferred = true\n";
  return std::format(
      "[balancer]\nlisten = {0}:6443\n{1}"
      "health-check-ca-file = /var/lib/tripod/pki/ca.crt\n"
      "health-check-cert-file = /var/lib/tripod/pki/{2}/balancer.crt\n"
      "health-check-key-file = /var/lib/tripod/pki/{2}/balancer.key\n",
      host(board.ip), shared, board.name);
}

/// An EncryptionConfiguration with a new key. What is there already stays readable.
std::string encryption_file(os::Entropy& entropy) {
  std::array<std::byte, 32> key{};
  entropy.fill(key);
  return std::format(
      "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
      "- resources: [secrets]\n  providers:\n"
      "  - aesgcm:\n      keys:\n      - name: key-1\n        secret: {}\n"
      "  - identity: {{}}\n",
      to_base64(BytesView(reinterpret_cast<const char*>(key.data()), key.size())));
}

/// Reads pairs below the plan's pki/ and writes copies.
class Copies {
 public:
  Copies(os::World world, std::string folder) : world_(world), folder_(std::move(folder)) {}

  Result<std::string> read(const std::string& name) {
    auto text = os::read_text_file(world_.storage, folder_ + "/pki/" + name, pem_file_bytes_max);
    if (!text) return wrap(folder_ + "/pki/" + name, text.error());
    return text;
  }

  Result<> copy(const std::string& name, const std::string& board) {
    auto text = TRY(read(name));
    const bool is_private = name.ends_with(".key") || name == encryption_name;
    return write(std::format("{}/pki/{}", board, name), text,
                 is_private ? private_mode : public_mode);
  }

  Result<> write(const std::string& name, std::string_view text, unsigned mode) {
    return world_.storage.replace_file(folder_ + "/" + name, text, mode);
  }

  /// What stands there and is another is kept beside it: somebody may have edited it.
  Result<> replace(const std::string& name, std::string_view text) {
    const std::string path = folder_ + "/" + name;
    auto before = world_.storage.read_file(path, ini::file_bytes_max);
    if (!before && before.error() != ErrorCode::not_found) {
      return std::unexpected(before.error());
    }
    if (before && *before != text) {
      std::string old = name + ".old";
      for (int n = 2; world_.storage.exists(folder_ + "/" + old); ++n) {
        old = std::format("{}.old-{}", name, n);
      }
      TRY(write(old, *before, public_mode));
      replaced_.push_back(
          std::format("{} was replaced; the old file is {}/{}", path, folder_, old));
    }
    return write(name, text, public_mode);
  }
  /// For people: what was replaced, and where it is.
  const std::vector<std::string>& replaced() const { return replaced_; }

  Result<> make(const std::string& name) {
    return world_.storage.make_directories(folder_ + "/" + name, 0755);
  }

 private:
  os::World world_;
  std::string folder_;
  std::vector<std::string> replaced_;
};

Result<> write_board(Copies& files, const ClusterPlan& plan, std::size_t index) {
  const std::string& name = plan.boards[index].name;
  TRY(files.make(std::format("{0}/pki/{0}", name)));
  std::vector<std::string> pairs = {"ca.crt", "etcd-ca.crt", "update.pub"};
  if (index < plan.signers) pairs.insert(pairs.end(), {"ca.key", "etcd-ca.key"});
  if (index < plan.signers && files.read(pki::local_key_file))
    pairs.insert(pairs.end(), {pki::local_certificate_file, pki::local_key_file});
  if (plan.encrypts && protocol::has_api_server(plan.role_of(index)))
    pairs.emplace_back(encryption_name);
  if (!plan.etcd_files.empty())
    TRY(files.make(std::format("{}/pki/{}", name, foreign_etcd_folder)));
  for (const auto& [path, pem] : plan.etcd_files) pairs.push_back(path);
  for (const node::CertificateUse& use : node::certificate_uses()) {
    for (const char* half : {"crt", "key"}) {
      pairs.push_back(std::format("{}/{}.{}", name, use.name, half));
    }
  }
  for (const std::string& pair : pairs) {
    TRY(files.copy(pair, name));
  }
  return files.replace(name + "/tripod.ini", board_ini(plan, index));
}

/// Where clients find the API: the first of several addresses that the boards share.
std::string api_ip(const ClusterPlan& plan) {
  if (plan.virtual_ip.empty()) return plan.boards[0].ip;
  return plan.virtual_ip.substr(0, plan.virtual_ip.find('/'));
}

Result<> write_kubeconfig(Copies& files, const ClusterPlan& plan) {
  auto authority = TRY(files.read("ca.crt"));
  auto certificate = TRY(files.read("admin.crt"));
  auto key = TRY(files.read("admin.key"));
  return files.write(
      "admin.conf",
      std::format("apiVersion: v1\nkind: Config\nclusters:\n- name: tripod\n"
                  "  cluster:\n    certificate-authority-data: {}\n"
                  "    server: https://{}:6443\n"
                  "contexts:\n- name: admin@tripod\n  context:\n"
                  "    cluster: tripod\n    user: admin\n"
                  "current-context: admin@tripod\nusers:\n- name: admin\n"
                  "  user:\n    client-certificate-data: {}\n"
                  "    client-key-data: {}\n",
                  to_base64(authority), host(api_ip(plan)), to_base64(certificate), to_base64(key)),
      private_mode);
}

Result<ClusterPlan> plan_of(const protocol::InitCluster& request) {
  const protocol::NetworkOptions& network = request.network;
  const std::int64_t count = request.boards.value_or(0);
  const std::size_t count_max = control_plane_max(request.topology);
  if (request.boards && (count < 1 || std::cmp_greater(count, count_max)))
    return refuse({.field = "boards"}, "\"{}\": expected 1 to {}", count, count_max);
  auto boards =
      plan_boards(join(request.addresses, ","), static_cast<std::size_t>(count), count_max);
  if (!boards) return explain({.field = "address"}, boards.error());
  const std::int64_t signers = request.signers.value_or(std::ssize(*boards));
  if (signers > std::ssize(*boards)) {
    return refuse({.field = "signers"},
                  "\"{}\": expected 0 to {}, how many boards hold the CA keys", signers,
                  boards->size());
  }
  if (request.witness && boards->size() < 3)
    return refuse({.field = "witness"},
                  "expected two members beside it, so three boards that vote");
  auto virtual_ip = plan_virtual_ip(network.virtual_ip.value_or(""), boards->front());
  return ClusterPlan{
      .boards = std::move(*boards),
      .virtual_ip = std::move(virtual_ip),
      .gateway = network.gateway.value_or(""),
      .nameservers = protocol::comma_separated(network.nameservers),
      .ntp_servers = protocol::comma_separated(network.ntp_servers),
      .service_cidr = request.service_cidr.value_or(std::string(default_service_cidr)),
      .load_balancer_pool = protocol::comma_separated(network.load_balancer_pool),
      .token = request.token.value_or("tripod"),
      .signers = static_cast<std::size_t>(signers),
      .encrypts = request.encrypt_secrets,
      .runs_pods = request.pods,
      .has_witness = request.witness,
      .join = {}};
}

/// Folders of boards that this run did not plan; said, and left alone.
std::string about_leftovers(os::Storage& storage, const std::string& folder,
                            const ClusterPlan& plan) {
  auto names = storage.list(folder);
  std::string text;
  for (const std::string& name : names ? *names : std::vector<std::string>()) {
    if (!name.starts_with("board-") && !name.starts_with("etcd-")) continue;
    if (std::ranges::contains(plan.boards, name, &PlannedBoard::name)) continue;
    auto files = storage.list(folder + "/" + name);
    if (!files || !std::ranges::contains(*files, "tripod.ini")) continue;
    text +=
        std::format("  {}/{} is from an earlier run, and not part of this cluster\n", folder, name);
  }
  return text;
}

}  // namespace

std::string JoinLines::text() const {
  return std::format("join = {}\njoin-token = {}\njoin-ca-hash = {}\n", url, token, ca_hash);
}

std::string plan_virtual_ip(std::string_view addresses, const PlannedBoard& board) {
  std::vector<std::string> all = ini::split_list(addresses);
  for (std::string& each : all) {
    if (!each.contains('/')) each += std::format("/{}", board.prefix_length);
  }
  return join(all, ", ");
}

Result<std::vector<PlannedBoard>> plan_boards(std::string_view addresses, std::size_t count,
                                              std::size_t count_max) {
  std::vector<PlannedBoard> boards;
  for (const std::string& item : ini::split_list(addresses)) {
    auto board = TRY(parse_cidr(item));
    for (const PlannedBoard& other : boards) {
      if (other.ip == board.ip) {
        return fail(ErrorCode::invalid, std::format("{} is there twice", other.ip));
      }
    }
    boards.push_back(std::move(board));
  }
  if (boards.empty()) return fail(ErrorCode::invalid, std::string(address_form));
  if (boards.size() == 1) {
    for (unsigned step = 1; step < count; ++step) {
      auto ip = TRY(later_address(boards[0].ip, step));
      boards.push_back({.name = "", .ip = ip, .prefix_length = boards[0].prefix_length});
    }
  }
  if ((count != 0 && boards.size() != count) || boards.size() > count_max) {
    return fail(ErrorCode::invalid,
                std::format("{} addresses for {} boards; expected one for each, or the "
                            "first alone",
                            boards.size(), count == 0 ? count_max : count));
  }
  for (std::size_t i = 0; i < boards.size(); ++i) {
    const std::string text = std::format("{}/{}", boards[i].ip, boards[i].prefix_length);
    TRY(boards::check_host(*boards::parse_prefix(text)));
    boards[i].name = std::format("board-{}", i + 1);
  }
  return boards;
}

std::string board_ini(const ClusterPlan& plan, std::size_t index) {
  const PlannedBoard& board = plan.boards[index];
  const bool balances = !plan.virtual_ip.empty() || (index == 0 && !plan.join);
  std::string text = plan.join ? std::format(
                                     "# tripod, {}, which joins a cluster that runs: "
                                     "tripod.ini on its boot partition.\n\n",
                                     board.name)
                               : std::format(
                                     "# tripod, {} of {}: tripod.ini on its boot "
                                     "partition.\n\n",
                                     board.name, plan.boards.size());
  text += section_board(plan, board);
  const protocol::BoardRole role = plan.role_of(index);
  const std::string roles =
      role == protocol::BoardRole::etcd
          ? "etcd"
          : std::format("{}apiserver, controller-manager, scheduler{}{}",
                        protocol::votes(role) ? "etcd, " : "", balances ? ", balancer" : "",
                        plan.runs_pods ? ", kubelet" : "");
  text += std::format(
      "\n[node]\nname = {}\ndata-dir = /var/lib/tripod\n"
      "roles = {}\n"
      "client-cert-file = /var/lib/tripod/pki/{}/board.crt\n"
      "client-key-file = /var/lib/tripod/pki/{}/board.key\n{}\n",
      board.name, roles, board.name, board.name,
      (role == protocol::BoardRole::witness ? "witness = true\n" : "") +
          external_node_lines(plan, index) + section_node_end(plan, index));
  if (protocol::votes(role)) text += section_etcd(plan, board);
  if (role == protocol::BoardRole::etcd) return text;
  text += std::format(
      "\n[apiserver]\nbind-address = {0}\n"
      "tls-cert-file = /var/lib/tripod/pki/{1}/apiserver.crt\n"
      "tls-private-key-file = /var/lib/tripod/pki/{1}/apiserver.key\n"
      "client-ca-file = /var/lib/tripod/pki/ca.crt\n"
      "kubelet-client-certificate = /var/lib/tripod/pki/{1}/apiserver-kubelet-client.crt\n"
      "kubelet-client-key = "
      "/var/lib/tripod/pki/{1}/apiserver-kubelet-client.key\nservice-cluster-ip-range = {2}\n",
      board.ip, board.name, plan.service_cidr);
  text += external_apiserver_lines(plan, index);
  if (plan.encrypts)
    text += std::format("encryption-provider-config = /var/lib/tripod/pki/{}\n", encryption_name);
  if (balances) text += "\n" + section_balancer(plan, board);
  if (plan.runs_pods) text += "\n[kubelet]\nfencing = true\n";
  if (!plan.load_balancer_pool.empty())
    text += std::format("\n[services]\nload-balancer-pool = {}\n", plan.load_balancer_pool);
  return text;
}

Result<> check_plan(const ClusterPlan& plan) {
  for (std::size_t i = 0; i < plan.boards.size(); ++i) {
    const std::string file = std::format("tripod.ini of {}", plan.boards[i].name);
    management::Profile profile{.settings_file = file, .data_dir = management::data_folder};
    profile.settings = board_ini(plan, i);
    const node::Config config = TRY(profile.config());
    TRY(node::find_implausible(config).result());
  }
  return {};
}

Result<ClusterPlan> plan_cluster(os::World world, const protocol::InitCluster& request) {
  auto plan = TRY(plan_of(request));
  TRY(apply_topology(world, request, plan));
  TRY(first_service_address(plan.service_cidr));
  return plan;
}

Result<std::string> init_cluster(os::World world, const protocol::InitCluster& request) {
  if (request.dir.empty()) return refuse({.field = "dir"}, "expected the folder to write to");
  const ClusterPlan plan = TRY(plan_cluster(world, request));
  TRY(check_plan(plan));
  return write_cluster(world, request, plan);
}

Result<std::string> write_cluster(os::World world, const protocol::InitCluster& request,
                                  const ClusterPlan& plan) {
  const std::string& folder = request.dir;
  PkiPlan pki{.folder = folder + "/pki",
              .boards = {},
              .service_cidr = plan.service_cidr,
              .names = request.names};
  for (const PlannedBoard& board : plan.boards) pki.boards.push_back({board.name, board.ip});
  for (const std::string& shared : ini::split_list(plan.virtual_ip)) {
    pki.names.push_back(shared.substr(0, shared.find('/')));
  }
  auto made = TRY(make_pki(world, pki));
  TRY(make_update_key(world, pki.folder));
  Copies files(world, folder);
  if (plan.encrypts && !world.storage.exists(std::format("{}/pki/{}", folder, encryption_name))) {
    TRY(files.write(std::format("pki/{}", encryption_name), encryption_file(world.entropy),
                    private_mode));
  }
  if (!plan.etcd_files.empty()) TRY(files.make(std::format("pki/{}", foreign_etcd_folder)));
  for (const auto& [path, pem] : plan.etcd_files)
    TRY(files.write("pki/" + path, pem, private_mode));
  for (std::size_t i = 0; i < plan.boards.size(); ++i) {
    TRY(write_board(files, plan, i));
  }
  TRY(write_kubeconfig(files, plan));
  std::string text = std::format("{}: {} board{}, {} certificates made\n", folder,
                                 plan.boards.size(), plan.boards.size() == 1 ? "" : "s", made);
  for (const std::string& line : files.replaced()) text += "  " + line + "\n";
  text += std::format(
      "  for a card: flash the image, then copy {0}/board-N onto its partition TRIPOD-BOOT\n"
      "  for a Debian machine: copy {0}/board-N there, and run `tripod install board-N` as root\n",
      folder);
  if (plan.etcd_boards > 0)
    text += std::format("  the same holds for {}/etcd-N, the boards that run only etcd\n", folder);
  if (plan.etcd_boards > 0 && plan.etcd_boards < 3)
    text += "  with fewer than three boards for etcd, the loss of one stops the cluster\n";
  text +=
      "  admin.conf is for kubectl, pki/update.key for `tools/image --update-key`;"
      " keep both, and pki/, off the boards\n";
  text += std::format(
      "  {} of the boards hold the CA keys, and sign for renewals and for boards that join\n",
      plan.signers);
  if (plan.runs_pods && plan.nameservers.empty()) {
    text +=
        "  no name server is named, so boards find no registry: name one by --nameservers, as the "
        "router's address\n";
  }
  if (plan.ntp_servers.empty() && plan.nameservers.empty()) {
    text +=
        "  no time server is named, and the default one needs --nameservers; a board's clock stops "
        "without power: name one by "
        "--ntp-servers, as the router's address\n";
  }
  return text + about_leftovers(world.storage, folder, plan);
}

}  // namespace tripod::operations
