#include "firmware/operations/updates/notes/preflight.h"

#include "firmware/admin/api/requests.h"
#include "firmware/operations/settings/listing.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

Task<Result<json::Value>> board_for_notes(Context* context, const Board* board) {
  if (!board->answers()) co_return fail(ErrorCode::unavailable, board->error);
  const Profile profile = CO_TRY(co_await async::with_timeout(context->world.clock, status_timeout,
                                                              fetch_profile(context, *board)));
  const auto values = CO_TRY(written_values(profile));
  json::Object settings;
  for (const auto& [name, value] : values) {
    if (!value.empty()) settings[name] = value;
  }
  co_return json::Object{{"kind", "Board"},
                         {"metadata", json::Object{{"name", board->label()}}},
                         {"role", protocol::name_of_role(board->role)},
                         {"address", board->address},
                         {"status", json::write_fields(board->status)},
                         {"settings", std::move(settings)}};
}

Task<NoteListing> list_boards_for_notes(Context* context, const Cluster* cluster) {
  if (cluster->boards.empty()) co_return NoteListing{.gap = "No board tells its settings."};
  NoteListing listing;
  std::vector<std::string> absent;
  for (const Board& board : cluster->boards) {
    if (board.is_removed) continue;
    if (auto object = co_await board_for_notes(context, &board)) {
      listing.items.push_back(std::move(*object));
    } else {
      absent.push_back(board.label());
    }
  }
  if (!absent.empty()) listing.gap = std::format("No answer came from {}.", join(absent, ", "));
  co_return listing;
}

/// `path`: /api/v1/pods, /apis/apps/v1/deployments, or one with namespaces/NAME before its end.
Task<Result<json::Array>> list_at_path(Context* context, const Cluster* cluster, std::string path) {
  const Session session =
      CO_TRY(cluster->ready_board() != nullptr ? cluster->api(*context) : context->server());
  const auto parts = split(path, '/');
  const std::size_t version = parts.at(1) == "api" ? 2 : 3;
  const bool has_namespace = parts.size() == version + 4 && parts[version + 1] == "namespaces";
  if (parts.size() != version + 2 && !has_namespace) co_return refuse("that is no list");
  const std::string ns(has_namespace ? parts[version + 2] : "");
  kube::Resource resource{version == 2 ? "" : parts[2], parts[version], parts.back(), ""};
  kube::Client client = session.client();
  // Only a list tells the kind of its items.
  kube::ListOptions first;
  first.limit = 1;
  std::string kind = text_at(CO_TRY(co_await client.list(resource, ns, first)), "kind");
  if (kind.ends_with("List")) kind.erase(kind.rfind("List"));
  resource.kind = kind;
  co_return co_await list_objects(client, resource, ns);
}

Task<NoteListing> list_for_notes(Context* context, const Cluster* cluster, std::string list) {
  if (list == boards_list) co_return co_await list_boards_for_notes(context, cluster);
  auto items = co_await list_at_path(context, cluster, list);
  if (items) co_return NoteListing{std::vector<json::Value>(items->begin(), items->end())};
  if (items.error() == ErrorCode::not_found) co_return NoteListing{};  // the kind is not served
  co_return NoteListing{.gap =
                            std::format("The API does not list {}: {}.",
                                        list.substr(list.rfind('/') + 1), items.error().message)};
}

}  // namespace

Task<std::vector<NoteFinding>> check_upgrade_notes(Context* context, const Cluster* cluster,
                                                   std::vector<UpgradeNote> notes) {
  NoteListings listings;
  std::vector<NoteFinding> findings;
  for (const UpgradeNote& note : notes) {
    for (const std::string& list : lists_read_by(note)) {
      if (!listings.contains(list))
        listings.emplace(list, co_await list_for_notes(context, cluster, list));
    }
    NoteFinding finding = co_await async::run_on(context->world.storage_lane,
                                                 [&] { return evaluate_note(note, listings); });
    if (!finding.is_clear()) findings.push_back(std::move(finding));
  }
  co_return findings;
}

}  // namespace tripod::operations
