#include "firmware/claims/volumes/losses.h"

#include <format>

#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/http/message.h"

namespace tripod::operations {
namespace {

StoredData stored_data_of(const health::InventoryEntry& entry) {
  StoredData stored{entry.claim.claim, entry.claim.path, entry.last_good_backup()};
  if (entry.claim.used_bytes > 0) stored.bytes = static_cast<std::uint64_t>(entry.claim.used_bytes);
  return stored;
}

bool is_at_or_below(const std::string& path, const std::string& folder) {
  return (path + "/").starts_with(folder.ends_with('/') ? folder : folder + "/");
}

std::vector<health::OrphanedFolder> without_claim(const health::Inventory& inventory) {
  std::vector<health::OrphanedFolder> all = inventory.orphans;
  all.insert(all.end(), inventory.replaced.begin(), inventory.replaced.end());
  return all;
}

Loss loss_of(const StoredData& stored, const std::string& board) {
  const std::string size =
      stored.bytes ? " (" + human_size(static_cast<std::int64_t>(*stored.bytes)) + ")" : "";
  Loss loss{LossKind::claim_data, stored.claim, board, stored.bytes};
  if (stored.claim.empty()) {
    loss.subject = stored.path;
    loss.text = std::format("the folder {}{} on {}", printable(stored.path), size, board);
    return loss;
  }
  loss.text = std::format("the files of {}{} on {}: {}", stored.claim, size, board,
                          stored.last_good_backup.empty()
                              ? "no good backup of it is known"
                              : "its last good backup is " + stored.last_good_backup);
  return loss;
}

}  // namespace

BoardData data_only_on(const health::Inventory& inventory, const std::string& board) {
  BoardData data{board};
  for (const health::InventoryEntry& entry : inventory.entries) {
    if (entry.boards == std::vector{board} && entry.presence != health::Presence::missing)
      data.stored.push_back(stored_data_of(entry));
  }
  for (const health::OrphanedFolder& orphan : without_claim(inventory)) {
    if (orphan.board == board) data.stored.push_back({.path = orphan.path});
  }
  return data;
}

BoardData data_below(const health::Inventory& inventory, const std::string& board,
                     const std::string& removed) {
  const auto is_touched = [&](const std::string& folder) {
    return is_at_or_below(folder, removed) || is_at_or_below(removed, folder);
  };
  BoardData data{board};
  for (const health::InventoryEntry& entry : inventory.entries) {
    if (entry.claim.node == board && is_touched(entry.claim.path))
      data.stored.push_back(stored_data_of(entry));
  }
  for (const health::OrphanedFolder& orphan : without_claim(inventory)) {
    if (orphan.board == board && is_touched(orphan.path))
      data.stored.push_back({.path = orphan.path});
  }
  return data;
}

std::string absolute_path(const std::string& data_dir, const std::string& path) {
  if (!path.starts_with("host/")) return data_dir + "/" + path;
  // On a card, host/mnt holds /mnt, and host/var%2Flib%2Fapp holds /var/lib/app.
  return http::percent_decode(path.substr(4), false).value_or(path);
}

Plan plan_losses(const BoardData& data) {
  Plan plan;
  for (const StoredData& stored : data.stored) plan.losses.push_back(loss_of(stored, data.board));
  if (!data.claims_error.empty())
    plan.notes.push_back(std::format(
        "It is not known which claims have data on {}, because they cannot be listed: {}.",
        data.board, data.claims_error));
  if (!data.folders_error.empty())
    plan.notes.push_back(std::format("{} may have further folders that no claim uses: {}.",
                                     data.board, data.folders_error));
  return plan;
}

}  // namespace tripod::operations
