#include "firmware/kubelet/images/registry/puller.h"

#include <algorithm>
#include <format>

namespace tripod::kubelet {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t batch_bytes = 256 * 1024;  // for the lane at a time
constexpr Duration pause_min = 1s;               // after a download broke; doubles

Result<json::Value> parse(BytesView text) {
  return json::parse(text, {.bytes_max = document_bytes_max});
}

}  // namespace

/// What a manifest and its configuration led to.
struct Puller::Wanted {
  std::vector<Blob> packed;
  std::vector<std::string> digests;  // of the same layers, unpacked
  std::vector<std::unique_ptr<os::TreeHold>> holds;
  ImageRecord record;
};

Task<Result<std::string>> Puller::pull(Reference reference, std::vector<Repository::Place> places,
                                       Credentials credentials) {
  Error last{ErrorCode::not_found, "no place to pull from"};
  std::string of_mirrors;
  for (const Repository::Place& place : places) {
    Repository repository(web_, place, credentials, secrets_);
    auto id = co_await pull_from(&repository, reference);
    if (id || id.error() == ErrorCode::cancelled) co_return id;
    last = std::move(id.error());
    if (&place != &places.back())
      of_mirrors += std::format("; {}: {}", origin_of(place.url), last.message);
  }
  co_return fail(last.code, last.message + of_mirrors);
}

Task<Result<std::string>> Puller::pull_from(Repository* repository, Reference reference) {
  const std::string asked = reference.digest.empty() ? reference.tag : reference.digest;
  if (const auto stored =
          co_await async::run_on(lane_, [&] { return store_.find(reference.key()); })) {
    // After other failures, GET either works or has the registry's reason in its body.
    const auto digest = co_await repository->digest(asked);
    if (!digest && digest.error() == ErrorCode::timeout) co_return digest;
    if (digest && std::ranges::contains(stored->digests, reference.with_digest(*digest)))
      co_return stored->id;
  }
  Bytes manifest_text = CO_TRY(co_await repository->manifest(asked));
  std::vector<std::string> names{reference.with_digest(digest_of(manifest_text))};
  if (!reference.tag.empty()) names.push_back(reference.tagged());
  const auto known = co_await async::run_on(lane_, [&] { return store_.find(names.front()); });
  if (known && (reference.tag.empty() || std::ranges::contains(known->tags, names.back()))) {
    co_return known->id;
  }

  json::Value document = CO_TRY(parse(manifest_text));
  if (const auto chosen = CO_TRY(choose_manifest(document))) {
    manifest_text = CO_TRY(co_await repository->manifest(chosen->digest));
    document = CO_TRY(parse(manifest_text));
  }
  Manifest manifest = CO_TRY(read_manifest(document));
  const Bytes config = CO_TRY(co_await repository->document(manifest.config));
  const auto parsed = CO_TRY(parse(config));
  Configuration found = CO_TRY(read_configuration(parsed));
  if (found.layers.size() != manifest.layers.size()) {
    co_return fail(ErrorCode::invalid,
                   "the image's manifest and configuration have different layers");
  }
  Wanted wanted{.packed = std::move(manifest.layers), .digests = std::move(found.layers)};
  wanted.record = {.id = manifest.config.digest, .container = std::move(found.container)};
  CO_TRY(co_await bring_layers(repository, &wanted));
  CO_TRY(co_await async::run_on(lane_, [&] { return store_.put(wanted.record, names); }));
  co_return wanted.record.id;
}

Task<Result<>> Puller::bring_layers(Repository* repository, Wanted* wanted) {
  for (std::size_t at = 0; at < wanted->digests.size(); ++at) {
    const std::string& digest = wanted->digests[at];
    std::uint64_t size = 0;
    std::unique_ptr<Layer> layer;
    auto hold =
        CO_TRY(co_await async::run_on(lane_, [&]() -> Result<std::unique_ptr<os::TreeHold>> {
          auto there = store_.hold_layer(digest);
          if (there) {
            size = store_.size_of_layer(digest);
          } else {
            layer = TRY(store_.begin_layer(digest));
          }
          return there;
        }));
    if (layer) {
      auto done = co_await download(repository, wanted->packed[at], layer.get());
      done = co_await async::run_on(lane_, [&]() -> Result<> {
        if (done) done = layer->finish(digest, wanted->packed[at].digest);
        size = layer->content_bytes();
        if (done) hold = std::move(*layer).hold();
        layer.reset();  // removes what is not finished
        return done;
      });
      CO_TRY(std::move(done));
    }
    wanted->holds.push_back(std::move(hold));
    wanted->record.layers.push_back({digest, size});
  }
  co_return Result<>();
}

Task<Result<>> Puller::download(Repository* repository, Blob blob, Layer* layer) {
  int tries = 0;
  while (true) {
    const std::uint64_t before = layer->packed_bytes();
    Result<> unpacked;
    auto received = co_await receive(repository, blob, layer, &unpacked);
    CO_TRY(std::move(unpacked));
    if (received && layer->packed_bytes() == blob.size_bytes) co_return Result<>();
    if (received) received = fail(ErrorCode::closed, "the layer ended too early");
    tries = layer->packed_bytes() > before ? 1 : tries + 1;
    const ErrorCode code = received.error().code;
    const bool hopeless = code == ErrorCode::cancelled || code == ErrorCode::not_found ||
                          code == ErrorCode::denied || code == ErrorCode::too_large;
    if (hopeless || tries == tries_max) co_return received;
    CO_TRY(co_await async::sleep_for(world_.clock, pause_min * (1 << tries)));
  }
}

/// From where the layer stands to the end, or as far as it goes.
Task<Result<>> Puller::receive(Repository* repository, Blob blob, Layer* layer,
                               Result<>* unpacked) {
  const std::uint64_t have = layer->packed_bytes();
  Web::Answer answer = CO_TRY(co_await repository->blob(blob.digest, have));
  std::uint64_t skip = answer.head.status == 200 ? have : 0;
  std::uint64_t received = have - skip;
  Bytes batch;
  while (true) {
    auto piece = co_await web_.read(answer);
    const bool more = piece && *piece;
    if (more) {
      received += (*piece)->size();
      if (received > blob.size_bytes) {
        co_return fail(ErrorCode::too_large, "a layer is longer than its manifest says");
      }
      const auto known = std::min<std::uint64_t>(skip, (*piece)->size());
      skip -= known;
      batch += BytesView(**piece).substr(static_cast<std::size_t>(known));
    }
    if (!batch.empty() && (!more || batch.size() >= batch_bytes)) {
      *unpacked =
          co_await async::run_on(lane_, [&] { return layer->add(std::exchange(batch, {})); });
      if (!*unpacked) co_return Result<>();
    }
    if (!piece) co_return std::unexpected(std::move(piece.error()));
    if (!more) co_return Result<>();
  }
}

}  // namespace tripod::kubelet
