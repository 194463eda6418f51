#include "firmware/operations/updates/signed_release.h"

#include "firmware/node/config/update_channel.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/human_size.h"
#include "platform/https/connect.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds index_retry_delay{10};

/// The cluster's CAs and proxy, so that the command reaches what the boards have told of.
Task<https::Outgoing> outgoing_of_cluster(Context* context, const Cluster* cluster) {
  for (const Board& board : cluster->boards) {
    if (!board.answers() || board.is_worker() || board.is_removed) continue;
    const Result<Profile> profile = co_await fetch_profile(context, board);
    if (const auto config = profile.and_then(&Profile::config))
      co_return profile->with_ca_content(config->outgoing);
  }
  co_return https::Outgoing();
}

std::string describe_release(const boards::IndexedRelease& release) {
  return std::format("tripod {} (build {})", release.version, release.build);
}

/// An operation of the console comes here again after its own board's reboot, when a name server in
/// the cluster may not be back yet.
Task<Result<boards::ReleaseIndex>> fetch_index_of_update(Context* context,
                                                         const management::Channel* channel) {
  const std::string begun = text_at(context->checkpoint.recall("release"));
  auto index = co_await management::fetch_release_index(context->world, channel);
  for (Wait wait(*context, context->timeout, index_retry_delay); !index && !begun.empty();) {
    if (!CO_TRY(co_await wait.next())) break;
    index = co_await management::fetch_release_index(context->world, channel);
  }
  if (!index && index.error() == ErrorCode::denied && channel->keys.size() > 1)
    co_return refuse({.field = "key"},
                     "{}; the boards have different release keys, so name the right one",
                     index.error().message);
  if (!index) co_return explain({.field = update_source_field}, index.error());
  context->progress(
      std::format("{} has {}, with a valid signature", channel->url, describe_release(*index)));
  co_return index;
}

/// A card's status adds the time of its build: "0.5.0 (2027-01-08T10:00:00Z)".
std::string running_version(const Board& board) {
  return board.status.version.substr(0, board.status.version.find(' '));
}

/// Null if no board that `counts` has told its version.
const Board* oldest_board(const Cluster& cluster, const std::function<bool(const Board&)>& counts) {
  const Board* oldest = nullptr;
  for (const Board& board : cluster.boards) {
    const auto version = boards::version_of(running_version(board));
    if (!board.is_removed && version && counts(board) &&
        (oldest == nullptr || version < boards::version_of(running_version(*oldest))))
      oldest = &board;
  }
  return oldest;
}

/// "0.6" if the cards must install a release of 0.6 before the index's own. Otherwise it is empty.
Result<std::string> minor_version_for(const boards::ReleaseIndex& index, const Cluster& cluster,
                                      const std::vector<os::Address>& targets) {
  const Board* card = oldest_board(cluster, [&](const Board& board) {
    return board.is_card() && (std::ranges::contains(targets, board.address, &os::Address::ip) ||
                               std::ranges::contains(targets, board.host, &os::Address::ip));
  });
  // Behind forwarded ports, it is not known which boards are meant.
  if (card == nullptr) card = oldest_board(cluster, &Board::is_card);
  if (card == nullptr) return "";
  std::string minor = boards::required_minor_version(running_version(*card), index.version);
  const Board* machine = oldest_board(cluster, [](const Board& board) { return !board.is_card(); });
  if (machine == nullptr ||
      boards::version_of(running_version(*card)) <= boards::version_of(running_version(*machine)))
    return minor;
  const std::string lacking =
      boards::required_minor_version(running_version(*machine), index.version);
  for (const boards::IndexedRelease& each : index.earlier) {
    if (lacking != minor && each.version.starts_with(lacking + "."))
      return refuse(
          "{} runs tripod {}, and would be two minor versions behind the cards; "
          "first install the package of {} there",
          machine->name, running_version(*machine), each.url);
  }
  return minor;
}

/// A resumed operation goes on only with the release that it began with.
Result<boards::IndexedRelease> choose_release(const boards::ReleaseIndex& index,
                                              const std::string& minor, const std::string& begun) {
  for (const boards::IndexedRelease& each : index.earlier) {
    if (begun.empty() ? each.version.starts_with(minor + ".") : describe_release(each) == begun)
      return each;
  }
  if (begun.empty() || begun == describe_release(index))
    return static_cast<const boards::IndexedRelease&>(index);
  return refuse("the channel has changed to {} meanwhile; start the update again",
                describe_release(index));
}

}  // namespace

Task<Result<SignedRelease>> SignedRelease::open(Context* context, const Cluster* cluster,
                                                const protocol::Update* request,
                                                std::vector<os::Address> targets) {
  SignedRelease release;
  management::Channel& channel = release.channel_;
  channel.url = CO_TRY(node::parse_channel_url(request->path));
  channel.outgoing = https::outgoing_from_environment(
      context->world.board, co_await outgoing_of_cluster(context, cluster));
  if (request->key) {
    const auto key = management::read_release_key(context->world.storage, *request->key);
    if (!key) co_return explain({.field = "key"}, wrap(*request->key, key.error()).error());
    channel.keys.insert(*key);
  }
  for (const Board& board : cluster->boards) {
    const protocol::ChannelRecord& seen = board.status.release.offered;
    if (board.is_worker() || board.is_removed || seen.key.empty()) continue;
    if (!request->key) channel.keys.insert(seen.key);
    if (seen.channel == channel.url && channel.keys.contains(seen.key))
      channel.seen_sequence = std::max(channel.seen_sequence, seen.sequence);
  }
  if (channel.keys.empty())
    co_return refuse(
        {.field = "key", .remedies = {remedy::update().after("if you have the release's files")}},
        "no board has named a release key, so a download cannot be verified; get that key from the "
        "publisher");
  const boards::ReleaseIndex index = CO_TRY(co_await fetch_index_of_update(context, &channel));
  boards::IndexedRelease& chosen = release.release_;
  const std::string begun = text_at(context->checkpoint.recall("release"));
  std::string minor;
  if (begun.empty()) minor = CO_TRY(minor_version_for(index, *cluster, targets));
  chosen = CO_TRY(choose_release(index, minor, begun));
  CO_TRY(context->checkpoint.save("release", json::Value(describe_release(chosen))));
  chosen.url = CO_TRY(node::parse_channel_url(chosen.url.empty() ? channel.url : chosen.url));
  if (chosen.version != index.version) {
    release.later_version_ = index.version;
    context->progress(std::format("updates go one minor version at a time, so {} comes first",
                                  describe_release(chosen)));
  }
  co_return release;
}

std::vector<ReleaseImage> SignedRelease::images() const {
  std::vector<ReleaseImage> all;
  all.reserve(release_.images.size());
  for (const auto& [kind, image] : release_.images) {
    all.push_back(
        {.path = std::format("{}/tripod-{}-{}.img.xz", release_.url, release_.version, kind),
         .manifest = {kind, release_.version, release_.build},
         .packed_sha256 = image.sha256});
  }
  return all;
}

Result<bool> SignedRelease::is_needed_by(const std::vector<update::BoardStatus>& cards) const {
  bool is_needed = false;
  for (const update::BoardStatus& card : cards) {
    if (std::is_lt(
            boards::compare_releases(release_.version, release_.build, card.version, card.build))) {
      if (!later_version_.empty())
        return refuse({.field = "boards"},
                      "another card needs tripod {} first, but {} runs {} already; name only the "
                      "cards that are behind",
                      release_.version, card.name, card.version);
      return refuse({.field = update_source_field},
                    "that release is older than tripod {} (build {}), which {} runs; to go back to "
                    "it, download its files and update from those",
                    card.version, card.build, card.name);
    }
    const Result<> fits =
        boards::check_update_fits({card.board, release_.version}, card.board, card.version);
    if (!fits) return wrap(card.name, fits.error());
    is_needed |= card.version != release_.version || card.build != release_.build ||
                 card.update_phase == "trying";
  }
  return is_needed;
}

Task<Result<Bytes>> SignedRelease::download_boot_slot(Context* context,
                                                      const ReleaseImage* image) const {
  const std::uint64_t size = release_.images.at(image->manifest.board).bytes;
  context->progress(
      std::format("downloading {} ({})", image->path, human_size(static_cast<std::int64_t>(size))));
  context->begin_step("Downloading the image for " + image->manifest.board);
  const Bytes packed = CO_TRY(co_await management::download(
      context->world, &channel_, image->path, static_cast<std::size_t>(size),
      [context, size](std::size_t bytes) {
        context->console.advance_step(bytes, size, ProgressUnit::bytes);
      }));
  context->begin_step("Checking the image for " + image->manifest.board);
  co_return co_await async::run_on(context->world.storage_lane, [&]() -> Result<Bytes> {
    if (to_hex(sha256(packed)) == image->packed_sha256) return unpack_boot_slot(packed);
    return refuse("{} is not the file that was signed; no board was changed", image->path);
  });
}

}  // namespace tripod::operations
