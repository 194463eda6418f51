#include "firmware/kubelet/images/images.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/images/archive/import.h"
#include "firmware/kubelet/images/registry/places.h"
#include "firmware/kubelet/images/registry/puller.h"
#include "platform/os/text_file.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t authorities_bytes_max = 4 * 1024 * 1024;
constexpr int pulls_max = 3;  // of an image that another process removes as soon as it is there

std::unexpected<ImageProblem> problem(std::string_view reason, std::string message) {
  return std::unexpected(ImageProblem{reason, std::move(message)});
}

unsigned used_percent(const os::DiskSpace& disk) {
  if (disk.total_bytes == 0) return 0;
  return static_cast<unsigned>(100 - disk.free_bytes * 100 / disk.total_bytes);
}

/// Of several registries' names, that of the one which was asked for comes first.
void prefer(Image& image, const Reference& reference) {
  const std::string wanted = reference.with_digest("");
  std::ranges::stable_partition(image.digests,
                                [&](const std::string& each) { return each.starts_with(wanted); });
}

Result<Web::Context> open_context(os::World world, const ImageOptions& options) {
  auto pem = os::read_text_file(world.storage, options.authorities_file, authorities_bytes_max);
  if (!options.ca_file.empty()) {
    pem = TRY(os::read_text_file(world.storage, options.ca_file, authorities_bytes_max)) + "\n" +
          pem.value_or("");
  }
  return tls::Context::open(tls::Context::Side::client,
                            {.authority_pem = TRY(std::move(pem)),
                             .alpn = {"http/1.1"},
                             .prefer_chacha20 = options.prefer_chacha20},
                            world.entropy);
}

}  // namespace

Images::Images(os::World world, os::FileTrees& trees, os::Lane& lane, ImageOptions options)
    : world_(world),
      lane_(lane),
      options_(std::move(options)),
      store_(world.storage, trees, options_.folder, options_.unpack_memory_bytes),
      log_(world.log, "images") {}

Task<Result<>> Images::start() {
  co_return co_await async::run_on(lane_, [this] { return store_.open(); });
}

Task<std::optional<Image>> Images::find(std::string key) {
  auto found = co_await async::run_on(lane_, [&] { return store_.find(key); });
  if (found) used_at_[found->id] = world_.clock.now();
  co_return found;
}

Task<std::expected<EnsuredImage, ImageProblem>> Images::ensure(ImageRequest request) {
  const auto reference = parse_reference(request.image);
  if (!reference) {
    co_return problem("InvalidImageName",
                      std::format("Failed to apply default image tag \"{0}\": couldn't parse image "
                                  "name \"{0}\": {1}",
                                  request.image, reference.error().message));
  }
  if (request.policy != PullPolicy::always) {
    if (auto image = co_await find(reference->key())) {
      prefer(*image, *reference);
      co_return EnsuredImage{.image = std::move(*image)};
    }
  }
  if (request.policy == PullPolicy::never) {
    co_return problem("ErrImageNeverPull",
                      std::format("Container image \"{}\" is not present with pull policy of Never",
                                  request.image));
  }
  co_return co_await pull_for(std::move(request), *reference);
}

Task<std::expected<EnsuredImage, ImageProblem>> Images::pull_for(ImageRequest request,
                                                                 Reference reference) {
  const std::string key = std::format("{}_{}", request.pod_uid, request.image);
  const MonotonicTime asked = world_.clock.now();
  if (const std::string* why = back_off_.waits_for(key, asked)) {
    co_return problem(
        "ImagePullBackOff",
        std::format("Back-off pulling image \"{}\": ErrImagePull: {}", request.image, *why));
  }
  if (request.pulling) request.pulling();
  while (pulling_) {
    if (!co_await pulled_.wait()) co_return problem("ErrImagePull", "cancelled");
  }
  pulling_ = true;
  const MonotonicTime began = world_.clock.now();
  std::optional<Image> image;
  // Another pod may have brought it meanwhile.
  if (request.policy == PullPolicy::if_not_present) image = co_await find(reference.key());
  Error why_not{ErrorCode::conflict, "somebody removes it whenever it has come"};
  for (int tries = 0; !image && tries < pulls_max; ++tries) {
    auto id = co_await pull(reference, request.secrets);
    if (!id) {
      why_not = std::move(id.error());
      break;
    }
    image = co_await find(*id);
  }
  pulling_ = false;
  pulled_.notify();
  const MonotonicTime now = world_.clock.now();
  if (!image) {
    const std::string why =
        std::format("failed to pull image \"{}\": {}", reference.key(), why_not.message);
    if (why_not != ErrorCode::cancelled) back_off_.failed(key, why, now);
    log_.warn(why);
    co_return problem("ErrImagePull", why);
  }
  back_off_.succeeded(key);
  prefer(*image, reference);
  co_return EnsuredImage{.image = std::move(*image),
                         .pulled = true,
                         .pull_time = now - began,
                         .whole_time = now - asked};
}

Task<Result<std::string>> Images::pull(Reference reference, PullSecrets secrets) {
  auto places = CO_TRY(places_of(reference, options_.registries));
  if (!options_.auth_file.empty()) {
    CO_TRY(co_await async::run_on(lane_, [&]() -> Result<> {
      return secrets.add(
          TRY(os::read_text_file(world_.storage, options_.auth_file, authorities_bytes_max)));
    }));
  }
  // A hundred authorities and more: too long for the loop.
  const auto load_context = [this] {
    return async::run_on(lane_, [this] { return open_context(world_, options_); });
  };
  Web web(world_, load_context, options_.proxy);
  Puller puller(world_, lane_, store_, web, secrets);
  auto all_credentials = secrets.matching(reference.name());
  if (all_credentials.empty()) all_credentials.emplace_back();
  Result<std::string> id;
  for (Credentials& credentials : all_credentials) {
    id = co_await puller.pull(reference, places, std::move(credentials));
    if (id || id.error() == ErrorCode::cancelled) break;
  }
  co_await web.drain();
  co_return id;
}

Task<Result<std::vector<std::string>>> Images::import(std::string file, os::OpenFile open) {
  auto archive = std::make_unique<ArchiveImport>(store_, std::move(open), std::move(file));
  Result<bool> done = false;
  while (done && !*done) {
    done = co_await async::run_on(lane_, [&] { return archive->step(); });
    if ((co_await async::current_scope()).cancelled()) {
      done = fail(ErrorCode::cancelled, "the import was given up");
    }
  }
  Result<std::vector<std::string>> names = archive->names();
  co_await async::run_on(lane_, [&] {
    archive.reset();  // removes what is not finished
    return true;
  });
  if (!done) names = std::unexpected(std::move(done.error()));
  co_return names;
}

Task<Result<std::vector<Image>>> Images::list() {
  co_return co_await async::run_on(lane_, [this] { return store_.list(); });
}

Task<Result<>> Images::remove(std::string image) {
  if (!is_digest(image)) image = CO_TRY(parse_reference(image)).key();
  co_return co_await async::run_on(lane_, [&]() -> Result<> {
    TRY(store_.remove(image));
    return store_.sweep();
  });
}

Task<Result<std::uint64_t>> Images::collect(Collection collection) {
  struct Facts {
    os::DiskSpace disk;
    std::vector<Image> images;
    std::vector<std::string> in_use;
  };
  std::optional<os::DiskSpace> before;
  while (true) {
    const Facts facts = CO_TRY(co_await async::run_on(lane_, [&]() -> Result<Facts> {
      Facts out{.disk = TRY(store_.disk_space())};
      if (used_percent(out.disk) < (before ? collection.low_percent : collection.high_percent)) {
        return out;
      }
      if (!before) {
        TRY(store_.remove_unused_layers());
        TRY(store_.sweep());
      }
      out.images = TRY(store_.list());
      out.in_use = TRY(store_.in_use());
      return out;
    }));
    if (!before) before = facts.disk;
    const MonotonicTime now = world_.clock.now();
    const Image* victim = nullptr;
    for (const Image& each : facts.images) {
      MonotonicTime& used = used_at_.try_emplace(each.id, now).first->second;
      if (std::ranges::contains(facts.in_use, each.id)) used = now;
      if (now - used < collection.age_min || used == now) continue;
      if (victim == nullptr || used < used_at_[victim->id]) victim = &each;
    }
    if (victim == nullptr) {
      co_return std::max(facts.disk.free_bytes, before->free_bytes) - before->free_bytes;
    }
    log_.info("removing an unused image", LogField("image", victim->reference()),
              LogField("disk_used_percent", used_percent(facts.disk)));
    used_at_.erase(victim->id);
    CO_TRY(co_await remove(victim->id));
  }
}

Task<Result<>> Images::make_root(std::string image_id, std::string folder, std::string users) {
  used_at_[image_id] = world_.clock.now();
  co_return co_await async::run_on(lane_,
                                   [&] { return store_.make_root(image_id, folder, users); });
}

Task<Result<>> Images::remove_root(std::string folder) {
  co_return co_await async::run_on(lane_, [&] { return store_.remove_root(folder); });
}

}  // namespace tripod::kubelet
