#pragma once
// Asks the cluster for the inventory of its claims (firmware/health/inventory.h).

#include "firmware/claims/volumes/volume.h"
#include "firmware/health/inventory.h"
#include "firmware/node/health/claim_listing.h"

namespace tripod::operations {

using health::Inventory;
using health::InventoryEntry;
using health::Presence;
using protocol::backup_annotation;
using protocol::Claim;
using protocol::ClaimListing;

/// list_objects(), as the "items" of one object.
Task<Result<json::Value>> list_as_document(kube::Client client, kube::Resource resource,
                                           std::string name_space = {});
/// From the Kubernetes API.
Task<Result<ClaimListing>> list_claims(Context* context, const Cluster* cluster);
/// The directories of those claims on that board. It has none if the board runs release 0.3.0.
Task<protocol::FolderReport> list_folders(Context* context, Board board, std::vector<Claim> claims);
/// What that claim's folder takes on the board's disk. None if the board does not tell.
Task<std::optional<std::uint64_t>> measure_folder(Context* context, Board board, std::string path);
/// Asks each board that answers for the folders of the claims that the leader has reported.
Task<void> add_claim_folders(Context* context, Cluster* cluster);
/// As it is now. It fills in the boards' folders.
Task<Result<Inventory>> take_inventory(Context* context, Cluster* cluster);
/// The same, but if the API does not answer, all folders count as orphans.
Task<Inventory> take_inventory_or_folders(Context* context, Cluster* cluster);

/// The board that gets the folders of all those claims, by their `path` and `used_bytes`: the first
/// of `preferred` on which they fit, else the member with the most room, else a worker. It has its
/// `folders`.
Task<Result<Board>> choose_board_by_room(Context* context, const Cluster* cluster,
                                         std::vector<Claim> claims,
                                         std::vector<std::string> preferred = {});

// Parts of the plan of an operation that erases or forgets data. What could not be seen is a note.

/// The claims, the orphaned folders and the files of pods whose only data are on that board.
Task<Plan> losses_on_board(Context* context, Cluster cluster, std::string board);
/// Those with data at that path, which is relative to the board's data directory.
Task<Plan> losses_below(Context* context, Cluster cluster, std::string board, std::string path);

}  // namespace tripod::operations
