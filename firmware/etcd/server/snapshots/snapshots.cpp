#include "firmware/etcd/server/snapshots/snapshots.h"

#include "platform/async/sync.h"

namespace tripod::etcd {

SnapshotStream::SnapshotStream(os::World world, SnapshotReader reader,
                               std::function<void()> on_damage)
    : world_(world),
      on_damage_(std::move(on_damage)),
      facts_(reader.facts()),
      size_bytes_(reader.size_bytes()) {
  reader_ = std::make_shared<std::optional<SnapshotReader>>(std::move(reader));
}

async::Oneshot<void> SnapshotStream::begin_read(std::size_t bytes_max) {
  CHECK(!next_, "one piece at a time");
  async::Oneshot<void> done;
  world_.storage_lane.run(
      [this, bytes_max] {
        next_ = *reader_ ? (*reader_)->read(bytes_max)
                         : fail(ErrorCode::closed, "the state is being replaced");
      },
      [done]() mutable { done.set(); });
  world_.storage_lane.begin_now();
  return done;
}

Task<Result<Bytes>> SnapshotStream::read(std::size_t bytes_max) {
  if (!next_) co_await begin_read(bytes_max).uncancellable();
  Result<Bytes> piece = *std::exchange(next_, std::nullopt);
  if (!piece && piece.error() == ErrorCode::corrupt) on_damage_();
  co_return piece;
}

Snapshots::Snapshots(const os::World& world, std::string path, Commit commit,
                     std::function<void()> on_damage)
    : world_(world),
      path_(std::move(path)),
      commit_(std::move(commit)),
      on_damage_(std::move(on_damage)) {}

Task<Result<std::shared_ptr<SnapshotStream>>> Snapshots::open() {
  auto scratch = CO_TRY(co_await commit_());
  if (open_streams().size() >= streams_max) {
    co_return fail(ErrorCode::exhausted, "too many snapshots are being read");
  }
  if (held_) co_return fail(ErrorCode::unavailable, "the state is being replaced");
  auto reader = co_await async::run_on(
      world_.storage_lane,
      [path = path_, scratch = std::move(scratch)] { return SnapshotReader::open(path, scratch); });
  if (!reader && reader.error() == ErrorCode::corrupt) on_damage_();
  if (!reader) co_return std::unexpected(reader.error());
  if (held_) co_return fail(ErrorCode::unavailable, "the state is being replaced");
  auto stream = std::make_shared<SnapshotStream>(world_, std::move(*reader), on_damage_);
  streams_.push_back(stream);
  co_return stream;
}

Task<void> Snapshots::hold() {
  held_ = true;
  // Opening is a job of the lane, too: one that was under way is done, and dropped, before this
  // one.
  const auto streams = open_streams();
  co_await async::run_on(world_.storage_lane, [&streams] {
    for (const auto& stream : streams) stream->close();
    return true;
  });
}

std::vector<std::shared_ptr<SnapshotStream>> Snapshots::open_streams() {
  std::erase_if(streams_, [](const auto& stream) { return stream.expired(); });
  std::vector<std::shared_ptr<SnapshotStream>> open;
  for (const auto& stream : streams_) open.push_back(stream.lock());
  return open;
}

}  // namespace tripod::etcd
