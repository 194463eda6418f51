#include "firmware/management/releases/channel.h"

#include <format>

#include "platform/async/sync.h"
#include "platform/https/web.h"
#include "platform/os/text_file.h"
#include "platform/pki/signature.h"

namespace tripod::management {
namespace {

constexpr std::size_t release_key_bytes_max = 64 << 10;
// A server that sends a byte now and then must not hold the poller or the cluster's lock for ever.
constexpr std::chrono::seconds download_timeout_min{120};
constexpr std::size_t download_bytes_per_second_min = 10'000;

Task<Result<Bytes>> get_whole_file(https::Web* web, https::Url url, std::size_t bytes_max,
                                   std::function<void(std::size_t)> on_progress) {
  // A rebuild keeps the names of its files.
  https::Web::Answer answer =
      CO_TRY(co_await web->get(std::move(url), {{"cache-control", "no-cache"}}, {}));
  if (answer.head.status != 200)
    co_return fail(ErrorCode::unavailable,
                   std::format("the server answered with {}", answer.head.status));
  Bytes content;
  while (const auto piece = CO_TRY(co_await web->read(answer))) {
    content += *piece;
    if (content.size() > bytes_max)
      co_return fail(ErrorCode::too_large,
                     std::format("it is larger than the {} bytes that it may have", bytes_max));
    if (on_progress) on_progress(content.size());
  }
  co_return content;
}

Result<boards::ReleaseIndex> read_signed_by_all(BytesView text, const std::set<std::string>& keys) {
  CHECK(!keys.empty());
  boards::ReleaseIndex index;
  for (const std::string& key : keys) {
    const auto is_by_key = [&](BytesView message, BytesView signature) {
      return pki::verify(key, message, signature).has_value();
    };
    index = TRY(boards::read_release_index(text, is_by_key));
  }
  return index;
}

}  // namespace

Result<std::string> read_release_key(os::Storage& storage, const std::string& file) {
  return os::read_text_file(storage, file, release_key_bytes_max)
      .and_then(pki::canonical_public_key);
}

Task<Result<Bytes>> download(os::World world, const Channel* channel, std::string url,
                             std::size_t bytes_max, std::function<void(std::size_t)> on_progress) {
  const https::Url parsed = CO_TRY(https::parse_web_url(url));
  https::Web web(world, world.storage_lane, channel->outgoing,
                 "a server without TLS needs http://");
  const Duration timeout =
      download_timeout_min + std::chrono::seconds(bytes_max / download_bytes_per_second_min);
  Result<Bytes> content = co_await async::with_timeout(
      world.clock, timeout, get_whole_file(&web, parsed, bytes_max, std::move(on_progress)));
  co_await web.drain();
  if (!content) co_return wrap(url, content.error());
  co_return content;
}

Task<Result<boards::ReleaseIndex>> fetch_release_index(os::World world, const Channel* channel) {
  const std::string url = std::format("{}/{}", channel->url, boards::release_index_name);
  const Result<Bytes> text =
      co_await download(world, channel, url, boards::release_index_bytes_max);
  if (!text) {
    const ErrorCode code = text.error().code;
    const bool is_reserved = code == ErrorCode::denied || code == ErrorCode::conflict;
    co_return fail(is_reserved ? ErrorCode::unavailable : code, text.error().message);
  }
  auto index = co_await async::run_on(world.crypto_lane,
                                      [&] { return read_signed_by_all(*text, channel->keys); });
  if (!index) co_return wrap(url, index.error());
  const Result<> current =
      boards::check_index_is_current(*index, channel->seen_sequence, world.clock.wall_now());
  if (!current) co_return wrap(url, current.error());
  co_return index;
}

}  // namespace tripod::management
