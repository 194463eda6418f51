#include "firmware/admin/boards/identity.h"

#include <algorithm>

#include "platform/base/text.h"
#include "platform/os/text_file.h"
#include "platform/pki/authority.h"

namespace tripod::operations {
namespace {

constexpr std::size_t cluster_id_digits = 16;

std::set<std::string> ids_of(const std::vector<Board>& boards) {
  std::set<std::string> ids;
  for (const Board& board : boards) ids.insert(board.status.cluster_id);
  ids.erase("");
  return ids;
}

/// Whether `witness` knows a board of that name at another address.
bool has_namesake(const Board& witness, const Board& board) {
  if (witness.name == board.name) return witness.address != board.address;
  return std::ranges::any_of(witness.member().members, [&](const protocol::PeerReport& member) {
    const auto peer = node::parse_endpoint(member.peer_url);
    return member.name == board.name && peer && peer->host != board.address &&
           board.prefix_of(peer->host).empty();
  });
}

/// Nothing if the folder has no CA.
std::optional<bool> has_own_authority(const Context& context, const std::string& folder) {
  const auto certificate = os::read_text_file(context.world.storage, folder + "/pki/ca.crt",
                                              management::profile_file_bytes_max);
  if (!certificate) return std::nullopt;
  return pki::is_signed_by(*certificate, context.admin.certificate_authority_data);
}

std::set<std::string> recorded_ids(const Context& context, const std::string& folder) {
  if (!has_own_authority(context, folder).value_or(false)) return {};
  const Bytes text = context.world.storage.read_file(identity_file(folder), 4096).value_or("");
  std::set<std::string> ids;
  for (const std::string_view line : split(text, '\n')) ids.emplace(trim(line));
  ids.erase("");
  return ids;
}

}  // namespace

Result<> check_id_readable(const Context& context) {
  const std::string file = identity_file(context.home());
  const auto text = context.world.storage.read_file(file, 4096);
  if (text || !context.world.storage.exists(file)) return {};
  return wrap("a restored copy of the cluster cannot be told from it", text.error());
}

Identification identify(std::vector<Board> boards, const Expectation& expected) {
  std::vector<Board> anchors;
  bool has_copy_at_address = false;
  for (const Board& board : boards) {
    const std::string& id = board.status.cluster_id;
    const bool is_named = expected.runs.contains(board.status.run);
    const bool is_anchor =
        expected.ids.empty() || id.empty() ? is_named : expected.ids.contains(id);
    if (is_anchor) anchors.push_back(board);
    has_copy_at_address = has_copy_at_address || (is_named && !is_anchor);
  }
  const std::set<std::string> ids = expected.ids.empty() ? ids_of(anchors) : expected.ids;
  Identification result;
  for (Board& board : boards) {
    // Boards of release 0.2.0 report no id.
    const auto contradicts = [&](const Board& anchor) { return has_namesake(anchor, board); };
    const bool is_own = !board.status.cluster_id.empty() && !ids.empty()
                            ? ids.contains(board.status.cluster_id)
                            : expected.runs.contains(board.status.run) ||
                                  std::ranges::none_of(anchors, contradicts);
    (is_own ? result.own : result.copies).push_back(std::move(board));
  }
  const std::set<std::string> found = ids_of(result.own);
  if (found.size() == 1) result.id = *found.begin();
  const auto is_named = [&](const Board& board) {
    return expected.runs.contains(board.status.run);
  };
  if (has_copy_at_address && std::ranges::none_of(result.own, is_named)) {
    result.doubt = Doubt::other_id;
  } else if (expected.ids.empty() && found.size() > 1) {
    result.doubt = Doubt::several;
  } else if (anchors.empty() && !result.own.empty()) {
    result.doubt = Doubt::elsewhere;
  }
  return result;
}

Result<> expect_recorded_cluster(Context& context) {
  const std::string& file = context.admin.server_file;
  const std::string home = context.home();
  if (context.options.dir && !has_own_authority(context, home).value_or(true)) {
    return refuse(
        "{}/pki has no keys of this cluster's CAs: it belongs to another cluster than {}, or is "
        "older than the last rotation of the CAs",
        home, file);
  }
  if (const Result<> readable = check_id_readable(context); !readable)
    TRY(context.doubt(std::unexpected(readable.error())));
  const auto of_kubeconfig = recorded_ids(context, management::folder_of(file));
  context.expected_ids = recorded_ids(context, home);
  const auto is_id = [](const std::string& id) {
    return id.size() == cluster_id_digits &&
           id.find_first_not_of("0123456789abcdef") == std::string::npos;
  };
  if (!std::ranges::all_of(context.expected_ids, is_id))
    return refuse("{} is damaged; delete it, and the next command writes it again",
                  identity_file(home));
  if (context.expected_ids.empty()) context.expected_ids = of_kubeconfig;
  if (of_kubeconfig.empty() || of_kubeconfig == context.expected_ids) return {};
  return refuse("{} and {} belong to two clusters, of which one is a restored copy of the other",
                home, file);
}

Result<> record_cluster(const Context& context, const std::set<std::string>& ids) {
  CHECK(!ids.empty() && !ids.contains(""));
  if (context.admin.server_file.empty() ||
      !has_own_authority(context, context.home()).value_or(false))
    return {};
  return management::write_private(context.world.storage, identity_file(context.home()),
                                   join(ids, "\n") + "\n");
}

bool has_recorded_id(const Context& context) {
  return !recorded_ids(context, context.home()).empty();
}

std::string identity_file(const std::string& folder) {
  return folder + "/cluster-id";
}

}  // namespace tripod::operations
