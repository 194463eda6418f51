#include "firmware/operations/provisioning/pki.h"

#include <algorithm>
#include <format>
#include <vector>

#include "firmware/admin/errors.h"
#include "firmware/node/provisioning/certificates.h"
#include "platform/ini/schema.h"
#include "platform/os/text_file.h"
#include "platform/pki/authority.h"
#include "platform/pki/local_authority.h"
#include "platform/pki/signature.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::days authority_lifetime{3650};
constexpr unsigned public_mode = 0644;
constexpr unsigned private_mode = 0600;
constexpr std::size_t pem_file_bytes_max = 64 * 1024;

/// Each item is like "board-1=192.168.1.11".
Result<std::vector<BoardName>> parse_boards(const protocol::TextList& items) {
  std::vector<BoardName> boards;
  for (const std::string& item : items) {
    std::size_t equals = item.find('=');
    std::string ip = equals == std::string::npos ? "" : item.substr(equals + 1);
    std::string port_form = ip.contains(':') ? std::format("[{}]:1", ip) : ip + ":1";
    if (equals == 0 || !os::parse_address(port_form)) {
      return refuse({.field = "board"},
                    "\"{}\": expected name=IP, for example board-1=192.168.1.11", item);
    }
    boards.push_back({item.substr(0, equals), ip});
  }
  if (boards.empty()) return refuse({.field = "board"}, "expected at least one name=IP");
  return boards;
}

/// Writes pairs below one folder, each only when it is not there yet, lacks a name, or is due.
class Folder {
 public:
  Folder(os::World world, std::string path, std::chrono::seconds lifetime)
      : world_(world), path_(std::move(path)), lifetime_(lifetime) {}

  Result<pki::Authority> authority(const std::string& name, const std::string& common_name) {
    if (has(name)) {
      auto pair = TRY(read(name));
      auto opened = pki::Authority::open(std::move(pair), world_.entropy);
      if (!opened) return wrap(path_ + "/" + name, opened.error());
      return opened;
    }
    // A new CA would replace the certificates by which a running cluster is reached.
    if (const std::string base = path_ + "/" + name; world_.storage.exists(base + ".crt"))
      return refuse({.field = "dir"},
                    "{0}.key is missing; put it back, or remove {0}.crt for a new CA", base);
    auto made = pki::Authority::create(common_name, authority_lifetime, world_.clock.wall_now(),
                                       world_.entropy);
    if (!made) return made;
    TRY(keep(name, made->pair()));
    return made;
  }

  Result<> add_local_authority() {
    if (has("local-ca")) return {};
    const WallTime now = world_.clock.wall_now();
    return keep("local-ca", TRY(pki::create_local_authority(now, now, world_.entropy)).pair());
  }

  Result<> issue(const pki::Authority& authority, const std::string& name,
                 pki::CertificateRequest request) {
    if (has(name)) {
      auto fits = TRY(names_all(name, request.names));
      if (fits && !TRY(is_due(name, authority))) return {};
    }
    request.lifetime = lifetime_;
    request.since_authority = has(name);  // the boards may have been off for long
    auto pair = authority.issue(request, world_.clock.wall_now(), world_.entropy);
    if (!pair) return wrap(name, pair.error());
    return keep(name, *pair);
  }

  Result<> make(const std::string& subfolder) {
    return world_.storage.make_directories(subfolder.empty() ? path_ : path_ + "/" + subfolder,
                                           0755);
  }
  int made() const { return made_; }

 private:
  bool has(const std::string& name) {
    return world_.storage.exists(path_ + "/" + name + ".crt") &&
           world_.storage.exists(path_ + "/" + name + ".key");
  }

  /// Whether the certificate that is there has all these names.
  Result<bool> names_all(const std::string& name, const std::vector<std::string>& wanted) {
    auto pair = TRY(read(name));
    auto facts = pki::describe(pair.certificate_pem);
    if (!facts) return wrap(path_ + "/" + name + ".crt", facts.error());
    std::vector<std::string> there;
    for (const std::string& each : facts->names) there.push_back(pki::comparable(each));
    return std::ranges::all_of(wanted, [&](const std::string& each) {
      return std::ranges::contains(there, pki::comparable(each));
    });
  }

  /// It has expired, or is of an authority that was replaced. One that was made for long is also
  /// due in its last month.
  Result<bool> is_due(const std::string& name, const pki::Authority& authority) {
    const std::string pem = TRY(read(name)).certificate_pem;
    const pki::CertificateFacts facts = TRY(pki::describe(pem));
    const std::chrono::days notice(facts.not_after - facts.not_before > std::chrono::days(90) ? 30
                                                                                              : 0);
    return facts.not_after < world_.clock.wall_now() + notice ||
           !pki::is_signed_by(pem, authority.pair().certificate_pem);
  }

  Result<pki::KeyPair> read(const std::string& name) {
    auto certificate =
        TRY(os::read_text_file(world_.storage, path_ + "/" + name + ".crt", pem_file_bytes_max));
    auto key =
        TRY(os::read_text_file(world_.storage, path_ + "/" + name + ".key", pem_file_bytes_max));
    return pki::KeyPair{std::move(certificate), std::move(key)};
  }

  Result<> keep(const std::string& name, const pki::KeyPair& pair) {
    ++made_;
    // The key first: a certificate without its key would be taken for a whole pair by a person.
    TRY(world_.storage.replace_file(path_ + "/" + name + ".key", pair.key_pem, private_mode));
    return world_.storage.replace_file(path_ + "/" + name + ".crt", pair.certificate_pem,
                                       public_mode);
  }

  os::World world_;
  std::string path_;
  std::chrono::seconds lifetime_;
  int made_ = 0;
};

/// A certificate to issue: file name below the folder, and what it says.
struct Wanted {
  std::string name;
  pki::CertificateRequest request;
};

/// Everything that one authority signs.
std::vector<Wanted> wanted_of(node::Signer signer, const PkiPlan& plan,
                              const std::string& service_ip) {
  std::vector<std::string> api_names = {"localhost",
                                        "127.0.0.1",
                                        service_ip,
                                        "kubernetes",
                                        "kubernetes.default",
                                        "kubernetes.default.svc",
                                        "kubernetes.default.svc.cluster.local"};
  for (const BoardName& board : plan.boards) {
    api_names.push_back(board.name);
    api_names.push_back(board.ip);
  }
  api_names.insert(api_names.end(), plan.names.begin(), plan.names.end());
  std::vector<Wanted> wanted;
  if (signer == node::Signer::etcd) {
    wanted.push_back({"etcd-client", {.common_name = "root", .client = true}});
  } else {
    wanted.push_back(
        {"admin",
         {.common_name = "kubernetes-admin", .organization = "system:masters", .client = true}});
  }
  for (const BoardName& board : plan.boards) {
    std::vector<std::string> names = {board.name, board.ip, "localhost", "127.0.0.1"};
    names.insert(names.end(), plan.names.begin(), plan.names.end());
    for (const node::CertificateUse& use : node::certificate_uses()) {
      if (use.signer != signer) continue;
      wanted.push_back({std::format("{}/{}", board.name, use.name),
                        node::certificate_request(use, board.name,
                                                  use.name == "apiserver" ? api_names : names)});
    }
  }
  return wanted;
}

}  // namespace

Result<std::string> first_service_address(std::string_view cidr) {
  std::size_t slash = cidr.find('/');
  std::string_view ip = cidr.substr(0, slash);
  std::size_t dot = ip.rfind('.');
  if (slash == std::string_view::npos || dot == std::string_view::npos || !ip.ends_with(".0") ||
      !os::parse_address(std::format("{}:1", ip))) {
    return refuse({.field = "service-cidr"},
                  "\"{}\": expected an IPv4 range, for example 10.96.0.0/16", cidr);
  }
  return std::format("{}.1", ip.substr(0, dot));
}

Result<int> make_pki(os::World world, const PkiPlan& plan) {
  auto service_ip = TRY(first_service_address(plan.service_cidr));
  Folder folder(world, plan.folder, plan.lifetime);
  TRY(folder.make(""));
  for (const BoardName& board : plan.boards) {
    TRY(folder.make(board.name));
  }
  if (plan.adds_local_ca || !world.storage.exists(plan.folder + "/ca.crt"))
    TRY(folder.add_local_authority());
  // Firefox blocks a site whose CA has the name of another CA that it knows.
  const std::string suffix = std::format("-{:08x}", world.entropy.next() >> 32);
  auto kubernetes = TRY(folder.authority("ca", "tripod" + suffix));
  auto etcd = TRY(folder.authority("etcd-ca", "tripod-etcd" + suffix));
  for (const auto& [signer, authority] :
       {std::pair(node::Signer::kubernetes, &kubernetes), std::pair(node::Signer::etcd, &etcd)}) {
    for (Wanted& wanted : wanted_of(signer, plan, service_ip)) {
      TRY(folder.issue(*authority, wanted.name, std::move(wanted.request)));
    }
  }
  return folder.made();
}

Result<std::string> pki_init(os::World world, const protocol::InitPki& request) {
  auto boards = TRY(parse_boards(request.boards));
  if (request.dir.empty()) return refuse({.field = "dir"}, "expected the folder to write to");
  const Milliseconds lifetime = request.lifetime.value_or(std::chrono::days(365));
  if (lifetime < std::chrono::seconds(10))
    return refuse({.field = "lifetime"}, "expected a duration of at least 10s, for example 8760h");
  PkiPlan plan{.folder = request.dir,
               .boards = std::move(boards),
               .service_cidr = request.service_cidr.value_or(std::string(default_service_cidr)),
               .names = request.names,
               .lifetime = std::chrono::duration_cast<std::chrono::seconds>(lifetime),
               .adds_local_ca = true};
  const bool lacks_local_ca = world.storage.exists(plan.folder + "/ca.crt") &&
                              !world.storage.exists(plan.folder + "/" + pki::local_key_file);
  auto made = TRY(make_pki(world, plan));
  const char* note =
      "note: local-ca.crt and local-ca.key are new; delete them if the boards have a local CA "
      "already\n";
  return std::format("{}{}: {} certificates made\n", lacks_local_ca ? note : "", plan.folder, made);
}

Result<bool> make_update_key(os::World world, const std::string& folder) {
  const std::string key = folder + "/update.key";
  const std::string pub = folder + "/update.pub";
  const bool half = world.storage.exists(key) != world.storage.exists(pub);
  if (half) {
    return fail(ErrorCode::conflict,
                std::format("{}: update.key and update.pub belong together, and one is missing; "
                            "put it back, or remove the other for a new pair",
                            folder));
  }
  if (world.storage.exists(key)) return false;
  auto keys = TRY(pki::make_signing_keys(world.entropy));
  TRY(world.storage.make_directories(folder, 0755));
  auto kept = world.storage.replace_file(key, keys.private_pem, private_mode);
  if (kept) kept = world.storage.replace_file(pub, keys.public_pem, public_mode);
  if (!kept) return std::unexpected(kept.error());
  return true;
}

Result<std::string> pki_update_key(os::World world, const protocol::MakeUpdateKey& request) {
  if (request.dir.empty()) return refuse({.field = "dir"}, "expected the folder to write to");
  const std::string& folder = request.dir;
  auto made = make_update_key(world, folder);
  if (!made) return std::unexpected(made.error());
  return std::format("{0}/update.key {1}; {0}/update.pub goes into pki/ of each board\n", folder,
                     *made ? "made" : "was there");
}

}  // namespace tripod::operations
