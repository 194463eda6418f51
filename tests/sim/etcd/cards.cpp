#include "tests/sim/etcd/cards.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/backup/restore.h"
#include "firmware/etcd/server/snapshots/snapshots.h"

namespace tripod::etcd {
namespace {

using std::chrono::seconds;

class BytesReader final : public os::FileReader {
 public:
  explicit BytesReader(BytesView bytes) : rest_(bytes), size_(bytes.size()) {}
  std::uint64_t size_bytes() const override { return size_; }
  Result<Bytes> read(std::size_t bytes_max) override {
    Bytes piece(rest_.substr(0, bytes_max));
    rest_.remove_prefix(piece.size());
    return piece;
  }

 private:
  BytesView rest_;
  std::uint64_t size_;
};

}  // namespace

Cards::Cards(std::uint64_t seed, std::size_t boards, SimCluster::Change change)
    : cluster_(seed, {.size = boards, .start = false}), force_(boards, false) {
  cluster_.change_options([this, change = std::move(change)](Options& options) {
    if (change) change(options);
    options.force_new_cluster = force_.at(static_cast<std::size_t>(options.name.back() - '0'));
  });
}

std::string Cards::founders() const {
  std::string text;
  for (std::size_t board = 0; board < cluster_.boards(); ++board) {
    text += std::format("{}node{}={}", board == 0 ? "" : ",", board, cluster_.peer_url(board));
  }
  return text;
}

Result<> Cards::boot(std::size_t board) {
  return cluster_.boot(board, [&](Options& options) {
    options.initial_cluster = founders();
    options.initial_cluster_state = "new";
  });
}

void Cards::shut_down(std::size_t board) {
  if (cluster_.running(board)) cluster_.stop(board);
}

void Cards::reap() {
  for (std::size_t board = 0; board < cluster_.boards(); ++board) {
    if (!cluster_.running(board)) continue;
    if (cluster_.member(board).lost_data() || cluster_.member(board).removed()) {
      cluster_.stop(board);
    }
  }
}

sim::Disk::Image Cards::image(std::size_t board) {
  return cluster_.board(board).disk().image_after_cut(cluster_.random(), sim::Loss::a_tail);
}

void Cards::write_image(std::size_t board, const sim::Disk::Image& image) {
  wipe(board);
  cluster_.board(board).disk().restore(image);
}

Result<> Cards::restore(std::size_t board, const Bytes& snapshot, const std::string& token) {
  wipe(board);
  const backup::Files files{cluster_.board(board).world().storage,
                            [&](const std::string&) -> Result<std::unique_ptr<os::FileReader>> {
                              return std::make_unique<BytesReader>(snapshot);
                            }};
  TRY(backup::restore_snapshot(files, {.snapshot = "snapshot",
                                       .data_dir = "/data",
                                       .name = std::format("node{}", board),
                                       .initial_cluster = founders(),
                                       .initial_cluster_token = token}));
  return {};
}

Bytes Cards::snapshot(std::size_t board) {
  auto stream = cluster_.wait(cluster_.member(board).snapshot());
  Bytes whole;
  while (stream) {
    const auto piece = cluster_.wait((*stream)->read(1U << 20U));
    if (!piece) return {};
    if (piece->empty()) break;
    whole += *piece;
  }
  return whole;
}

bool Cards::write(std::size_t board, std::size_t count) {
  for (; count > 0; --count) {
    const PutRequest request{.key = std::format("key-{}", ++written_), .value = "v"};
    if (!cluster_.wait(cluster_.member(board).put(request, Credentials::board()))) return false;
  }
  return true;
}

Cards::Keys Cards::keys(std::size_t board) {
  RangeRequest request{.key = "key-", .range_end = "key."};
  request.serializable = true;
  auto reply = cluster_.wait(cluster_.member(board).range(request, Credentials::board()));
  CHECK(reply.has_value());
  std::ranges::sort(reply->kvs, {}, &KeyValue::mod_revision);
  Keys found;
  for (const KeyValue& each : reply->kvs) found.push_back(each.key);
  return found;
}

bool Cards::serves(std::size_t board, Duration limit) {
  const MonotonicTime end = cluster_.now() + limit;
  while (cluster_.running(board) && cluster_.now() < end) {
    Member& member = cluster_.member(board);
    if (member.hears_leader() && cluster_.wait(member.read_revision())) return true;
    cluster_.run_for(Milliseconds(200));
  }
  return false;
}

Result<> Cards::replace(std::size_t board, std::size_t ask) {
  shut_down(board);
  wipe(board);
  const std::vector<std::string> urls = {cluster_.peer_url(board)};
  Member& member = cluster_.member(ask);
  cluster_.run_for(
      seconds(10));  // a change is refused until the others have been connected a while
  const auto list = cluster_.wait(member.member_list({}, Credentials::board()));
  if (!list) return fail(ErrorCode::unavailable, list.error().message);
  for (const MemberInfo& old : list->members) {
    if (old.peer_urls != urls) continue;
    const auto removed = cluster_.wait(member.member_remove({.id = old.id}, Credentials::board()));
    if (!removed) return fail(ErrorCode::unavailable, removed.error().message);
  }
  const auto added = cluster_.wait(member.member_add({.peer_urls = urls}, Credentials::board()));
  if (!added) return fail(ErrorCode::unavailable, added.error().message);
  return cluster_.join(board, ask);
}

}  // namespace tripod::etcd
