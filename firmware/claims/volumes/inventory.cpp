#include "firmware/claims/volumes/inventory.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/claims/volumes/losses.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/claims/volumes/volume_api.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

Task<void> ask_for_folders(Context* context, Cluster* cluster, std::vector<Claim> claims) {
  for (Board& board : cluster->boards) {
    if (board.answers()) board.folders = co_await list_folders(context, board, claims);
  }
}

/// Of all that only `board` has, or else of all that it has `below` its data directory.
Task<Plan> observe_losses(Context* context, Cluster* cluster, std::string board,
                          std::optional<std::string> below) {
  const Result<ClaimListing> listing = co_await list_claims(context, cluster);
  const ClaimListing known = listing.value_or(ClaimListing());
  co_await ask_for_folders(context, cluster, known.claims);
  const Inventory inventory =
      health::inventory_of(facts_of(*cluster), known, context->world.clock.wall_now());
  const Result<Board> holder = cluster->find(board);
  const std::string data_dir = holder ? holder->folders.data_dir : "";
  BoardData data = below ? data_below(inventory, board, absolute_path(data_dir, *below))
                         : data_only_on(inventory, board);
  if (!listing) data.claims_error = listing.error().message;
  data.folders_error = holder ? holder->folders.error : "it does not answer";
  for (StoredData& stored : data.stored) {
    if (holder && !stored.path.empty())
      stored.bytes = co_await measure_folder(context, *holder, stored.path);
  }
  co_return plan_losses(data);
}

/// What is left on that board with those claims.
std::int64_t room_left(const Board& board, const std::vector<Claim>& claims) {
  std::int64_t left = room_for_files(board, claims.front().path);
  for (const Claim& claim : claims) {
    if (health::find_folder(board.folders, claim.path) == nullptr) left -= claim.used_bytes;
  }
  return left;
}

}  // namespace

Task<Result<json::Value>> list_as_document(kube::Client client, kube::Resource resource,
                                           std::string name_space) {
  json::Array items = CO_TRY(co_await list_objects(client, resource, std::move(name_space)));
  co_return json::Object{{"items", std::move(items)}};
}

Task<Result<ClaimListing>> list_claims(Context* context, const Cluster* cluster) {
  const Session session = CO_TRY(cluster->api(*context));
  const kube::Client client = session.client();
  const VolumeListing replicated = CO_TRY(co_await list_volumes(context, cluster));
  const json::Value volumes = CO_TRY(co_await list_as_document(client, resources::volumes));
  const json::Value claims = CO_TRY(co_await list_as_document(client, resources::claims));
  ClaimListing listing = node::parse_claims(claims, volumes, replicated.volumes);
  if (std::ranges::contains(listing.claims, Claim::Kind::local, &Claim::kind))
    node::note_absent_nodes(listing, CO_TRY(co_await list_as_document(client, resources::nodes)));
  co_return listing;
}

Task<protocol::FolderReport> list_folders(Context* context, Board board,
                                          std::vector<Claim> claims) {
  if (!board.status.has(protocol::Capability::claim_folders)) co_return protocol::FolderReport();
  std::set<std::string> directories;
  for (const Claim& claim : claims) {
    if (claim.kind == Claim::Kind::local)
      directories.insert(protocol::directory_of_folder(claim.path));
  }
  const auto answer = co_await call(
      context, std::move(board),
      "GET /v1/claim-folders?directories=" + http::percent_encode(join(directories, "\n")), nullptr,
      status_timeout);
  protocol::FolderReport report;
  if (answer) json::read_fields(*answer, report);
  if (!answer && answer.error() != ErrorCode::denied) report.error = answer.error().message;
  co_return report;
}

Task<std::optional<std::uint64_t>> measure_folder(Context* context, Board board, std::string path) {
  const auto size = co_await call(context, std::move(board),
                                  "GET /v1/claim-folders/size?path=" + http::percent_encode(path),
                                  nullptr, status_timeout);
  if (!size) co_return std::nullopt;
  co_return static_cast<std::uint64_t>(json::get_int(*size, "bytes").value_or(0));
}

Task<void> add_claim_folders(Context* context, Cluster* cluster) {
  const health::ClusterFacts facts = facts_of(*cluster);
  if (const ClaimListing* listing = facts.claims())
    co_await ask_for_folders(context, cluster, listing->claims);
}

Task<Result<Inventory>> take_inventory(Context* context, Cluster* cluster) {
  const ClaimListing listing = CO_TRY(co_await list_claims(context, cluster));
  co_await ask_for_folders(context, cluster, listing.claims);
  co_return health::inventory_of(facts_of(*cluster), listing, context->world.clock.wall_now());
}

Task<Inventory> take_inventory_or_folders(Context* context, Cluster* cluster) {
  if (auto inventory = co_await take_inventory(context, cluster)) co_return std::move(*inventory);
  co_await ask_for_folders(context, cluster, {});
  co_return health::inventory_of(facts_of(*cluster), {}, context->world.clock.wall_now());
}

Task<Result<Board>> choose_board_by_room(Context* context, const Cluster* cluster,
                                         std::vector<Claim> claims,
                                         std::vector<std::string> preferred) {
  CHECK(!claims.empty());
  Cluster able = *cluster;
  std::erase_if(able.boards, [](const Board& board) {
    return !board.is_ready() || board.is_removed || !protocol::may_run_pods(board.role);
  });
  if (able.boards.empty()) co_return refuse("no board that runs pods is ready");
  co_await ask_for_folders(context, &able, claims);
  for (const std::string& name : preferred) {
    if (auto board = able.find(name); board && room_left(*board, claims) >= 0) co_return board;
  }
  const auto best = std::ranges::max_element(able.boards, {}, [&](const Board& board) {
    // Its pod may also mount a replicated claim, which no worker can.
    const std::int64_t room = room_left(board, claims);
    return std::pair(room >= 0 && !board.is_worker(), room);
  });
  const std::int64_t left = room_left(*best, claims);
  if (left >= 0) co_return *best;
  co_return refuse("no board has room{}; {} comes nearest, and lacks {}",
                   claims.size() > 1 ? " for all its namespace's claims" : "", best->name,
                   human_size(-left));
}

Task<Plan> losses_on_board(Context* context, Cluster cluster, std::string board) {
  Plan plan = co_await observe_losses(context, &cluster, board, std::nullopt);
  plan.add(co_await losses_of_pods_on(context, &cluster, std::move(board)));
  co_return plan;
}

Task<Plan> losses_below(Context* context, Cluster cluster, std::string board, std::string path) {
  if (!path.starts_with("volumes/") && !path.starts_with("host/")) co_return Plan();
  co_return co_await observe_losses(context, &cluster, std::move(board), std::move(path));
}

}  // namespace tripod::operations
