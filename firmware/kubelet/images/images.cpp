#include "firmware/kubelet/images/images.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/images/archive/import.h"
#include "firmware/kubelet/images/peers/peer_set.h"
#include "firmware/kubelet/images/registry/places.h"
#include "firmware/kubelet/images/registry/puller.h"
#include "platform/os/text_file.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t authorities_bytes_max = 4 * 1024 * 1024;
constexpr int pulls_max = 3;  // of an image that another process removes as soon as it is there
/// So that the containers of a failover do not wait for the same timeout one after the other.
constexpr Duration silent_registry_pause = std::chrono::seconds(15);

std::unexpected<ImageProblem> problem(std::string_view reason, std::string message) {
  return std::unexpected(ImageProblem{reason, std::move(message)});
}

/// Of several registries' names, that of the one which was asked for comes first.
void prefer(Image& image, const Reference& reference) {
  const std::string wanted = reference.with_digest("");
  std::ranges::stable_partition(image.digests,
                                [&](const std::string& each) { return each.starts_with(wanted); });
}

}  // namespace

/// One call of ensure().
struct Images::Attempt {
  ImageRequest request;
  Reference reference;
  std::vector<Repository::Place> places = {};       // empty before prepare()
  std::vector<std::string> credential_hashes = {};  // computed when needed
  Duration waited = {};                             // for other pulls
  std::string peer_error = {};
  EnsuredImage result = {};
  Puller::Stored stored = Puller::Stored::trust;

  void begin_pull() {
    if (!std::exchange(result.pulled, true) && request.pulling) request.pulling();
  }
  /// To try in order; empty ones mean anonymous.
  std::vector<Credentials> credentials() const {
    auto all = request.secrets.matching(reference.name());
    if (all.empty()) all.emplace_back();
    return all;
  }
};

Images::Images(os::World world, os::FileTrees& trees, os::Lane& lane, ImageOptions options)
    : world_(world),
      lane_(lane),
      options_(std::move(options)),
      store_(world.storage, trees, options_.folder, options_.unpack_memory_bytes),
      log_(world.log, "images") {}

Task<Result<>> Images::start() {
  co_return co_await async::run_on(lane_, [this] { return store_.open(); });
}

void Images::use_peers(PeerSet& peers, std::function<void()> on_change) {
  peers_ = &peers;
  on_change_ = std::move(on_change);
}

Task<std::optional<NameRecord>> Images::find_name(std::string name) {
  co_return co_await async::run_on(lane_, [&] { return store_.find_name(name); });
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
  const MonotonicTime asked = world_.clock.now();
  Attempt attempt{.request = std::move(request), .reference = *reference};
  auto ensured = co_await ensure_image(&attempt);
  if (!ensured) suspect(attempt.request.image);  // a damaged record looks like a missing image
  if (ensured && heals_) co_await repair_before_use(&attempt);
  if (ensured && ensured->pulled) {
    ensured->whole_time = world_.clock.now() - asked;
    ensured->pull_time = ensured->whole_time - attempt.waited;
    on_change_();
  }
  co_return ensured;
}

Task<std::expected<EnsuredImage, ImageProblem>> Images::ensure_image(Attempt* attempt) {
  const ImageRequest& request = attempt->request;
  if (request.policy != PullPolicy::always) {
    if (co_await use_stored(attempt)) co_return attempt->result;
    if (co_await use_copy(attempt)) co_return attempt->result;
  }
  if (request.policy == PullPolicy::never) {
    co_return problem(
        "ErrImageNeverPull",
        std::format("Container image \"{}\" is not present with pull policy of Never{}",
                    request.image, attempt->peer_error));
  }
  const std::string key = std::format("{}_{}", request.pod_uid, request.image);
  if (const std::string* why = back_off_.waits_for(key, world_.clock.now())) {
    co_return problem(
        "ImagePullBackOff",
        std::format("Back-off pulling image \"{}\": ErrImagePull: {}", request.image, *why));
  }
  attempt->begin_pull();
  Result<> pulled;
  if (!co_await use_resolved(attempt)) pulled = co_await use_pulled(attempt);
  if (pulled) {
    back_off_.succeeded(key);
    co_return attempt->result;
  }
  const std::string why = std::format("failed to pull image \"{}\": {}{}", attempt->reference.key(),
                                      pulled.error().message, attempt->peer_error);
  if (pulled.error() != ErrorCode::cancelled) back_off_.failed(key, why, world_.clock.now());
  log_.warn(why);
  co_return problem("ErrImagePull", why);
}

Task<bool> Images::use(Attempt* attempt, std::string id) {
  auto image = co_await find(std::move(id));
  if (!image) co_return false;
  prefer(*image, attempt->reference);
  attempt->result.image = std::move(*image);
  co_return true;
}

Task<bool> Images::use_stored(Attempt* attempt) {
  const auto stored = co_await find_name(attempt->reference.key());
  if (!stored) co_return false;
  bool is_checked = stored->is_restricted() || attempt->request.policy == PullPolicy::always;
  if (!is_checked && stored->needs_secret) {
    const std::string& last = attempt->request.last_used;
    const auto image = co_await find(stored->id);
    is_checked = !image || !std::ranges::contains(image->digests, last);
  }
  if (is_checked) {
    if (!co_await is_allowed(attempt, stored->access)) co_return false;
  }
  co_return co_await use(attempt, stored->id);
}

Task<bool> Images::use_copy(Attempt* attempt) {
  if (peers_ == nullptr) co_return false;
  const auto stored = co_await find_name(attempt->reference.key());
  const std::vector<Offer> offers = peers_->offers(attempt->reference.key());
  for (const Offer& offer : offers) {
    if (stored == merge_name(stored, offer.copied_record())) continue;
    if (!co_await is_allowed(attempt, offer.record.access)) continue;
    const auto node = co_await copy_with_room(offer);
    if (!node) {
      attempt->peer_error = "; not copied from " + node.error().message;
      continue;
    }
    attempt->begin_pull();
    attempt->result.peer = *node;
    co_return co_await use(attempt, offer.record.id);
  }
  co_return false;
}

/// For a name that the cluster knows: the registry only tells the digest and checks the
/// credentials. If it is unreachable, the last known image is used.
Task<bool> Images::use_resolved(Attempt* attempt) {
  if (peers_ == nullptr) co_return false;
  const auto stored = co_await find_name(attempt->reference.key());
  if (!stored && peers_->offers(attempt->reference.key()).empty()) co_return false;
  const auto resolution = co_await resolve(attempt);
  if (!resolution) co_return false;
  if (!resolution->is_reachable) {
    bool found = co_await use_copy(attempt);
    if (!found) found = co_await use_stored(attempt);
    if (found) attempt->result.registry_error = resolution->error.message;
    co_return found;
  }
  if (resolution->digest.empty()) co_return false;
  const std::string name = attempt->reference.with_digest(resolution->digest);
  auto image = co_await find_name(name);
  if (const auto offers = peers_->offers(name); !image && !offers.empty()) {
    attempt->result.peer = (co_await copy_with_room(offers.front())).value_or("");
    image = co_await find_name(name);
  }
  if (!image) co_return false;
  const auto id = co_await async::run_on(
      lane_, [&] { return Puller::name_image(store_, resolution->names, image->id); });
  if (!id) co_return false;
  co_return co_await use(attempt, *id);
}

Task<Result<>> Images::use_pulled(Attempt* attempt) {
  const MonotonicTime asked = world_.clock.now();
  const auto lock = CO_TRY(co_await pulling_.lock(""));
  attempt->waited = world_.clock.now() - asked;
  if (attempt->request.policy == PullPolicy::if_not_present) {
    // Another pod may have brought it meanwhile.
    if (co_await use_stored(attempt)) co_return Result<>();
  }
  for (int tries = 0; tries < pulls_max; ++tries) {
    const std::string id = CO_TRY(co_await pull_with_room(attempt));
    if (co_await use(attempt, id)) co_return Result<>();
  }
  co_return fail(ErrorCode::conflict, "the image was removed after each pull");
}

Task<Result<>> Images::prepare(Attempt* attempt) {
  if (!attempt->places.empty()) co_return Result<>();
  if (!options_.auth_file.empty()) {
    CO_TRY(co_await async::run_on(lane_, [&]() -> Result<> {
      return attempt->request.secrets.add(
          TRY(os::read_text_file(world_.storage, options_.auth_file, authorities_bytes_max)));
    }));
  }
  attempt->places = CO_TRY(places_of(attempt->reference, options_.registries));
  co_return Result<>();
}

Task<bool> Images::is_allowed(Attempt* attempt, ImageAccess access) {
  if (access.credentials.empty()) co_return access.is_public;
  if (attempt->credential_hashes.empty()) {
    std::ignore = co_await prepare(attempt);  // the pod's own credentials may do
    const std::string repository = attempt->reference.name();
    std::vector<std::string> scopes{repository};
    for (const Repository::Place& place : attempt->places) {
      if (!place.mirrored.empty())
        scopes.push_back(authority_of(place.url) + "/" + place.repository);
    }
    attempt->credential_hashes = co_await async::run_on(lane_, [&] {
      std::vector<std::string> hashes;
      for (const std::string& scope : scopes) {
        for (const Credentials& each : attempt->request.secrets.matching(scope))
          hashes.push_back(hash_credentials(each, repository));
      }
      return hashes;
    });
  }
  if (access.allows(attempt->credential_hashes)) co_return true;
  attempt->peer_error = "; the copy in the cluster needs the pull secret that it was pulled with";
  co_return false;
}

Web Images::make_web() {
  return {world_, lane_, options_.outgoing,
          "a registry without TLS must be in [registries] plain-http, or for a command in "
          "--registry NAME=http://HOST"};
}

Task<Result<Resolution>> Images::resolve(Attempt* attempt) {
  CO_TRY(co_await prepare(attempt));
  const std::string& registry = attempt->reference.registry;
  const auto lock = CO_TRY(co_await resolving_.lock(registry));
  std::erase_if(silent_until_,
                [this](const auto& each) { return each.second <= world_.clock.now(); });
  Resolution resolution{.error = {ErrorCode::timeout, "timed out"}};
  if (silent_until_.contains(registry)) co_return resolution;
  const MonotonicTime began = world_.clock.now();
  Web web = make_web();
  Puller puller(world_, lane_, store_, web, attempt->request);
  for (const Credentials& credentials : attempt->credentials()) {
    resolution = co_await puller.resolve(attempt->reference, attempt->places, credentials);
    if (!resolution.is_reachable || !resolution.digest.empty()) break;
  }
  co_await web.drain();
  if (resolution.error == ErrorCode::cancelled) co_return std::unexpected(resolution.error);
  const MonotonicTime now = world_.clock.now();
  if (!resolution.is_reachable && now - began > std::chrono::seconds(2))
    silent_until_[registry] = now + silent_registry_pause;
  co_return resolution;
}

Task<Result<std::string>> Images::pull(Attempt* attempt, Throttle throttle) {
  CO_TRY(co_await prepare(attempt));
  Web web = make_web();
  Puller puller(world_, lane_, store_, web, attempt->request, std::move(throttle));
  Result<std::string> id;
  for (const Credentials& credentials : attempt->credentials()) {
    id = co_await puller.pull(attempt->reference, attempt->places, credentials, attempt->stored);
    if (id || id.error() == ErrorCode::cancelled) break;
  }
  co_await web.drain();
  co_return id;
}

Task<Result<>> Images::pull_in_background(std::string name, Throttle throttle) {
  Attempt attempt;
  attempt.reference = CO_TRY(parse_reference(name));
  // Pods must not wait behind a pull from a registry that does not answer.
  const Resolution resolution = CO_TRY(co_await resolve(&attempt));
  if (!resolution.is_reachable) co_return std::unexpected(resolution.error);
  const auto lock = CO_TRY(co_await pulling_.lock(""));
  const Throttle unless_pods_wait = [&](std::uint64_t bytes) {
    return throttle(pulling_.has_waiters() ? 0 : bytes);
  };
  CO_TRY(co_await pull(&attempt, unless_pods_wait));
  co_return Result<>();
}

void Images::suspect(std::string_view image) {
  if (is_digest(image)) {
    suspects_.try_push(std::string(image));
  } else if (const auto reference = parse_reference(image)) {
    suspects_.try_push(reference->key());
  }
}

/// Only a pod may have the secret for the registry. If the repair fails, the container starts all
/// the same, because it may never read the damaged file.
Task<void> Images::repair_before_use(Attempt* attempt) {
  constexpr Duration timeout = std::chrono::minutes(10);
  const std::string id = attempt->result.image.id;
  const std::string key = std::format("{}_{}", attempt->request.pod_uid, id);
  if (back_off_.waits_for(key, world_.clock.now()) != nullptr) co_return;
  const auto repaired =
      co_await async::with_timeout(world_.clock, timeout, repair(id, attempt->request.secrets));
  if (!repaired) back_off_.failed(key, repaired.error().message, world_.clock.now());
}

Task<Result<>> Images::repair(std::string id, PullSecrets secrets) {
  const auto has_damage = [&] { return store_.has_damage(id); };
  if (!co_await async::run_on(lane_, has_damage)) co_return Result<>();
  const auto lock = CO_TRY(co_await repairing_.lock(""));
  if (!co_await async::run_on(lane_, has_damage)) co_return Result<>();
  const auto kept = CO_TRY(co_await repairing_.lock(id));  // from being collected
  const auto names = CO_TRY(co_await async::run_on(
      lane_, [&] { return store_.names_with({StoreItem::Kind::image, id}); }));
  Result<> outcome = fail(ErrorCode::not_found, "no other node has the image; import it again");
  for (const NameRecord& name : names) {
    const auto offers = peers_ != nullptr ? peers_->offers(name.name) : std::vector<Offer>();
    const auto same =
        std::ranges::find(offers, id, [](const Offer& each) { return each.record.id; });
    if (same == offers.end()) continue;
    co_await make_room({.bytes = same->size_bytes, .removes_up_to = ImagePriority::unused});
    const auto copied = co_await peers_->copy(*same, {});
    if (copied) co_return Result<>();
    outcome = std::unexpected(copied.error());
  }
  for (const NameRecord& name : names) {
    if (name.is_imported || !name.name.contains('@')) continue;  // a tag may have moved
    outcome = co_await repair_from_registry(name.name, secrets);
    if (outcome) break;
  }
  co_return outcome;
}

Task<Result<>> Images::repair_from_registry(std::string name, PullSecrets secrets) {
  Attempt attempt;
  attempt.request.secrets = std::move(secrets);
  attempt.reference = CO_TRY(parse_reference(name));
  attempt.stored = Puller::Stored::repair;
  const Resolution resolution = CO_TRY(co_await resolve(&attempt));
  if (!resolution.is_reachable) co_return std::unexpected(resolution.error);
  const auto lock = CO_TRY(co_await pulling_.lock(""));
  CO_TRY(co_await pull_with_room(&attempt));
  co_return Result<>();
}

Task<Result<std::vector<std::string>>> Images::import(std::string file, os::OpenFile open) {
  auto archive = std::make_unique<ArchiveImport>(store_, std::move(open), std::move(file),
                                                 world_.clock.wall_now());
  Result<bool> done = false;
  while (done && !*done) {
    done = co_await async::run_on(lane_, [&] { return archive->step(); });
    co_await keep_room();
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
  on_change_();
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

Task<Result<>> Images::make_root(std::string image_id, std::string folder, std::string users) {
  used_at_[image_id] = world_.clock.now();
  co_return co_await async::run_on(lane_,
                                   [&] { return store_.make_root(image_id, folder, users); });
}

Task<Result<>> Images::remove_root(std::string folder) {
  co_return co_await async::run_on(lane_, [&] { return store_.remove_root(folder); });
}

}  // namespace tripod::kubelet
