#include "firmware/kubelet/starter.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/devices/cdi.h"
#include "firmware/kubelet/devices/device_plugins.h"
#include "firmware/kubelet/devices/dra.h"
#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/signals.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/resize/allocation.h"
#include "firmware/kubelet/sandbox/pause.h"
#include "firmware/kubelet/sandbox/users.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "firmware/kubelet/volumes/own_folder.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t user_file_bytes_max = 1024 * 1024;
constexpr std::size_t pull_secrets_max = 64;
constexpr std::size_t pull_secrets_bytes_max = 256 * 1024;
constexpr std::string_view usual_path =
    "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
constexpr std::size_t reported_groups_max = 256;
constexpr int code_not_started = 128;
constexpr Duration runtime_patience = std::chrono::seconds(2);  // after a cancellation

PullPolicy policy_of(std::string_view policy) {
  if (policy == "Always") return PullPolicy::always;
  return policy == "Never" ? PullPolicy::never : PullPolicy::if_not_present;
}

std::string_view propagation_of(const json::Value& mount) {
  const std::string_view mode = json::get_string(mount, "mountPropagation");
  if (mode == "Bidirectional") return "rshared";
  return mode == "HostToContainer" ? "rslave" : "private";
}

int stop_signal_of(const json::Value& container, const ImageConfig& image) {
  const std::string_view own = json::get_string(container, "lifecycle", "stopSignal");
  return signal_number(own.empty() ? std::string_view(image.stop_signal) : own);
}

/// /etc/passwd or /etc/group of an image. Empty if it has none.
Result<Bytes> read_user_file(os::PodGround& ground, const std::string& root,
                             const std::string& path) {
  auto text = ground.read_inside(root, path, user_file_bytes_max + 1);
  if (!text && text.error() == ErrorCode::invalid) return wrap("reading the image", text.error());
  if (text && text->size() > user_file_bytes_max) {
    return fail(ErrorCode::too_large, std::format("reading the image: {} is larger than {} bytes",
                                                  path, user_file_bytes_max));
  }
  return std::move(text).value_or("");
}

/// On the lane. They must be in an emptyDir.
Result<EnvFiles> read_env_files(os::PodGround& ground, const PodVolumes& volumes,
                                const json::Value& pod, const json::Value& container) {
  constexpr std::size_t bytes_max = 64 * 1024;  // of all together
  EnvFiles files;
  std::size_t bytes = 0;
  for (const json::Value& variable : json::items_of(container, "env")) {
    const std::string volume(json::get_string(variable, "valueFrom", "fileKeyRef", "volumeName"));
    const std::string path(json::get_string(variable, "valueFrom", "fileKeyRef", "path"));
    if (volume.empty() || files.contains({volume, path})) continue;
    const auto is_it = [&](const json::Value& each) {
      return json::get_string(each, "name") == volume && json::find(each, "emptyDir") != nullptr;
    };
    const auto all = json::items_of(pod, "spec", "volumes");
    const auto source = std::ranges::find_if(all, is_it);
    if (source == all.end())
      return fail(ErrorCode::invalid, std::format("fileKeyRef: {} is no emptyDir volume", volume));
    const bool is_in_memory = json::get_string(*source, "emptyDir", "medium") == "Memory";
    const os::BareFolder own = TRY(open_empty_dir(ground, volumes.path_of(volume), is_in_memory));
    auto text = ground.read_inside(own.path, path, bytes_max + 1);
    if (!text && text.error() == ErrorCode::not_found) continue;
    if (!text) return std::unexpected(text.error());
    if ((bytes += text->size()) > bytes_max)
      return fail(ErrorCode::too_large, "the files of fileKeyRef have more than 64 KiB");
    files[{volume, path}] = std::move(*text);
  }
  return files;
}

/// An empty value would open the folder above the one that is meant.
bool names_empty_variable(std::string_view pattern, const Variables& variables) {
  for (std::size_t at = 0; (at = pattern.find("$(", at)) != pattern.npos; at += 2) {
    const std::string* value =
        variables.find_for_expansion(pattern.substr(at + 2, pattern.find(')', at) - at - 2));
    if (value != nullptr && value->empty()) return true;
  }
  return false;
}

/// What an image declares as VOLUME is writable under a read-only root, too. It is the container's
/// own folder, mounted on itself, and goes with the container.
Result<> add_image_volumes(os::PodGround& ground, BundleFacts& facts) {
  constexpr std::ptrdiff_t components_max = 512;
  std::ptrdiff_t components = 0;
  for (const std::string& path : facts.image.volumes)
    components += std::max<std::ptrdiff_t>(std::ranges::count(path, '/'), 1);
  if (components > components_max)
    return fail(ErrorCode::too_large,
                std::format("the paths of the image's volumes have more than {} components",
                            components_max));
  for (const std::string& declared : facts.image.volumes) {
    if (std::ranges::contains(facts.mounts, declared, &Mount::point)) continue;
    const std::string path = ground.make_folder_inside(facts.root, declared).value_or("");
    const std::string top = path.substr(0, path.find('/', 1));
    if (top.empty() || top == "/proc" || top == "/sys" || top == "/dev") continue;
    facts.mounts.push_back(
        {.source = facts.root + path, .point = path, .mapped = true, .of_image = true});
  }
  return {};
}

/// The runtime hangs while it mounts a volume whose server does not answer. So when the scope is
/// cancelled, this waits only a moment more, and then fails with `cancelled`; the start goes on.
Task<Result<>> run_container(Commons* commons, os::ContainerOrder order) {
  async::Oneshot<void> begun;
  async::Oneshot<void> heard;
  commons->containers.run(std::move(order), [begun, heard](Result<> result) mutable {
    begun.set(std::move(result));
    heard.set();
  });
  std::ignore = co_await heard;
  os::Clock& clock = commons->world.clock;
  const auto timer = clock.call_at(clock.now() + runtime_patience,
                                   [&] { begun.fail({ErrorCode::cancelled, "cancelled"}); });
  co_return co_await begun.uncancellable();
}

}  // namespace

std::string Starter::message_file(const Commons& commons, std::string_view pod_uid,
                                  std::string_view id) {
  return std::format("{}/message-{}", commons.run_folder(pod_uid), id.substr(0, 12));
}

std::string Starter::root_folder(const Commons& commons, std::string_view pod_uid,
                                 std::string_view id) {
  return std::format("{}/containers/{}", commons.disk_folder(pod_uid), id.substr(0, 12));
}

std::string Starter::log_file(const Commons& commons, const json::Value& pod,
                              std::string_view container, int attempt) {
  return std::format("{}/{}/{}.log", commons.log_folder(pod), container, attempt);
}

std::string Starter::log_link(const Commons& commons, const json::Value& pod,
                              std::string_view container, std::string_view id) {
  return std::format("{}/{}_{}_{}-{}.log", commons.log_link_folder(), kube::name_of(pod),
                     kube::namespace_of(pod), container, id);
}

std::string Starter::make_id() {
  std::string id;
  for (int i = 0; i < 4; ++i) id += std::format("{:016x}", commons_.world.entropy.next());
  return id;
}

Task<PullSecrets> Starter::pull_secrets(kube::ObjectPtr pod) {
  PullSecrets secrets;
  std::set<std::string> seen;
  std::size_t bytes = 0;
  for (const json::Value& entry : json::items_of(*pod, "spec", "imagePullSecrets")) {
    const std::string name(json::get_string(entry, "name"));
    if (!seen.insert(name).second) continue;
    Objects wanted;
    wanted.try_emplace({Holder::secret, name});
    const auto read =
        co_await commons_.objects.read(std::string(kube::namespace_of(*pod)), std::move(wanted));
    const kube::ObjectPtr secret = read ? read->objects.begin()->second : nullptr;
    if (!secret) {
      commons_.note(*pod, kube::EventType::warning, "FailedToRetrieveImagePullSecret",
                    std::format("Unable to retrieve some image pull secrets ({}); attempting to "
                                "pull the image may not succeed.",
                                name));
    }
    for (const std::string_view key : {".dockercfg", ".dockerconfigjson"}) {
      const auto value = secret ? value_in(*secret, Holder::secret, key) : std::nullopt;
      bytes += value ? value->size() : 0;
      if (bytes > pull_secrets_bytes_max || seen.size() > pull_secrets_max) {
        commons_.note(*pod, kube::EventType::warning, "FailedToRetrieveImagePullSecret",
                      std::format("The image pull secrets from {} on are not used: a pod may have "
                                  "{} with {} KiB together.",
                                  name, pull_secrets_max, pull_secrets_bytes_max / 1024));
        co_return secrets;
      }
      if (value) std::ignore = secrets.add(*value);
    }
  }
  co_return secrets;
}

Task<std::expected<EnsuredImage, Reason>> Starter::find_image(const Order* order, std::string image,
                                                              std::string_view policy) {
  const kube::ObjectPtr pod = order->pod;
  ImageRequest request{.image = image,
                       .policy = policy_of(policy),
                       .secrets = co_await pull_secrets(pod),
                       .pod_uid = std::string(kube::uid_of(*pod)),
                       .pulling = [this, pod, image, container = order->container] {
                         commons_.note(*pod, container, kube::EventType::normal, "Pulling",
                                       std::format("Pulling image \"{}\"", image));
                       }};
  if (const auto& last = order->view->of(order->container).latest)
    request.last_used = last->image_id;
  const MonotonicTime began = commons_.world.clock.now();
  auto ensured = co_await commons_.images.ensure(std::move(request));
  if (ensured ? ensured->pulled : ensured.error().reason == "ErrImagePull")
    commons_.metrics->runtime_operation("pull_image", began, ensured.has_value());
  if (!ensured) {
    const ImageProblem& problem = ensured.error();
    if (problem.reason == "ImagePullBackOff") {
      commons_.note(*pod, order->container, kube::EventType::normal, "BackOff",
                    std::format("Back-off pulling image \"{}\"", image));
    } else if (problem.reason == "ErrImagePull") {
      commons_.note(*pod, order->container, kube::EventType::warning, "Failed",
                    std::format("Failed to pull image \"{}\": {}", image, problem.message));
    } else {
      commons_.note(*pod, order->container, kube::EventType::warning,
                    problem.reason == "ErrImageNeverPull" ? problem.reason : "InspectFailed",
                    problem.message);
    }
    commons_.note(*pod, order->container, kube::EventType::warning, "Failed",
                  std::format("Error: {}", problem.reason));
    co_return std::unexpected(Reason{std::string(problem.reason), problem.message});
  }
  if (!ensured->registry_error.empty()) {
    commons_.note(
        *pod, order->container, kube::EventType::warning, "RegistryUnreachable",
        std::format("Using the last known image for \"{}\": {}", image, ensured->registry_error));
  }
  if (!ensured->peer.empty()) {
    commons_.note(*pod, order->container, kube::EventType::normal, "Copied",
                  std::format("Copied image \"{}\" from node {}", image, ensured->peer));
  }
  const auto milliseconds = [](Duration time) {
    return std::format("{:.3f}s", std::chrono::duration<double>(time).count());
  };
  commons_.note(
      *pod, order->container, kube::EventType::normal, "Pulled",
      ensured->pulled
          ? std::format(
                "Successfully pulled image \"{}\" in {} ({} including waiting). Image size: "
                "{} bytes.",
                image, milliseconds(ensured->pull_time), milliseconds(ensured->whole_time),
                ensured->image.size_bytes)
          : std::format("Container image \"{}\" already present on machine", image));
  co_return std::move(*ensured);
}

Task<std::expected<void, Reason>> Starter::find_volume_images(Order* order, const Member* member) {
  const json::Array* volumes = json::get_array(*order->pod, "spec", "volumes");
  const json::Array* mounts = json::get_array(member->spec, "volumeMounts");
  for (std::size_t i = 0; volumes != nullptr && mounts != nullptr && i < volumes->size(); ++i) {
    const std::string name(json::get_string((*volumes)[i], "name"));
    const json::Value* source = json::find((*volumes)[i], "image");
    const auto is_it = [&](const json::Value& one) {
      return json::get_string(one, "name") == name;
    };
    if (source == nullptr || std::ranges::none_of(*mounts, is_it)) continue;
    auto found = co_await find_image(order, std::string(json::get_string(*source, "reference")),
                                     json::get_string(*source, "pullPolicy"));
    if (!found) co_return std::unexpected(found.error());
    order->volume_images[name] = found->image.id;
  }
  co_return std::expected<void, Reason>();
}

Task<Result<json::Value>> Starter::device_edits(kube::ObjectPtr pod, const Member* member) {
  json::Value edits = CO_TRY(co_await commons_.device_plugins->allocate(pod, member));
  const json::Value of_claims = CO_TRY(co_await commons_.dra->prepare(pod, &member->spec));
  merge_edits(edits, &of_claims);
  for (const json::Value& device : json::items_of(member->spec, "volumeDevices")) {
    const std::string_view name = json::get_string(device, "name");
    if (!volumes_.is_block(name) || volumes_.path_of(name).empty())
      co_return fail(
          ErrorCode::invalid,
          std::format("volume {} is in volumeDevices, but its volumeMode is not Block", name));
    json::ensure_array(edits, {"deviceNodes"})
        .push_back(json::Object{{"path", json::get_string(device, "devicePath")},
                                {"hostPath", volumes_.path_of(name)},
                                {"permissions", volumes_.is_read_only(name) ? "r" : "rwm"}});
  }
  if (edits.get_object().empty()) co_return edits;
  CO_TRY(co_await commons_.on_lane(
      [&] { return resolve_edits(commons_.ground, commons_.options, edits); }));
  co_return edits;
}

Task<Result<Mount>> Starter::volume(const Order* order, std::string name, std::string id,
                                    std::size_t number) {
  if (volumes_.is_block(name))
    co_return fail(ErrorCode::invalid,
                   std::format("volume {} is in volumeMounts, but its volumeMode is Block", name));
  const auto image = order->volume_images.find(name);
  if (image == order->volume_images.end())
    co_return Mount{.source = volumes_.path_of(name), .read_only = volumes_.is_read_only(name)};
  // It lies beside the container's own files, and goes with them.
  const std::string folder =
      std::format("{}/image-{}", root_folder(commons_, kube::uid_of(*order->pod), id), number);
  CO_TRY(co_await commons_.on_lane([&] { return commons_.ground.make_folder(folder, 0700, {}); }));
  CO_TRY(
      co_await commons_.images.make_root(image->second, folder, users_file(commons_, *order->pod)));
  co_return Mount{.source = folder + "/rootfs", .read_only = true, .mapped = true};
}

Task<Result<>> Starter::add_sandbox(const Order* order, std::string id, BundleFacts* facts) {
  const std::string_view target = json::get_string(facts->container, "targetContainerName");
  if (json::get_bool(facts->pod, "spec", "shareProcessNamespace")) {
    CO_TRY(co_await start_pause(&commons_, order->pod));
    facts->processes =
        CO_TRY(co_await process_namespace_of(&commons_, pause_id(kube::uid_of(facts->pod))));
  } else if (!target.empty()) {
    const std::optional<Run>& run = order->view->of(target).latest;
    facts->processes = CO_TRY(co_await process_namespace_of(&commons_, run ? run->id : "none"));
  }
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    TRY(add_image_volumes(ground, *facts));
    if (is_privileged(facts->container)) facts->devices = ground.devices();
    if (const std::string name(seccomp_file(facts->pod, facts->container)); !name.empty()) {
      const std::string folder = commons_.options.folder + "/seccomp";
      const auto text = ground.read_inside(folder, name, user_file_bytes_max);
      auto profile = text ? json::parse(*text) : std::unexpected(text.error());
      if (profile && !profile->is_object())
        profile = fail(ErrorCode::invalid, "expected an object");
      if (!profile)
        return wrap(std::format("cannot load seccomp profile \"{}/{}\"", folder, name),
                    profile.error());
      facts->seccomp = std::move(*profile);
    }
    return ground.write_file(message_file(commons_, kube::uid_of(facts->pod), id), "", 0666, {});
  }));
  for (const Mount& mount : facts->mounts) {
    if (mount.propagation == "rshared")
      CO_TRY(co_await run_job(&commons_, {JobVerb::share_mounts, mount.source}));
  }
  co_return co_await make_reachable(&commons_, std::move(id), facts);
}

Task<Result<Variables>> Starter::variables(const Order* order, const Member* member,
                                           const Image* image, const User* user,
                                           const std::string* id) {
  const json::Value& pod = *order->pod;
  // First: nothing large is held while it waits.
  EnvFiles env_files = CO_TRY(co_await commons_.on_lane(
      [&] { return read_env_files(commons_.ground, volumes_, pod, member->spec); }));
  Objects wanted;
  add_references(member->spec, wanted);
  const LoadedObjects loaded = CO_TRY(
      co_await commons_.objects.read(std::string(kube::namespace_of(pod)), std::move(wanted)));
  Variables variables;
  variables.inherit(std::format("PATH={}", usual_path));
  variables.inherit("HOSTNAME=" + (json::get_bool(pod, "spec", "hostNetwork")
                                       ? commons_.world.board.hostname()
                                       : full_host_name_of(pod, commons_.options.cluster_domain)));
  if (json::get_bool(member->spec, "tty")) variables.inherit("TERM=xterm");
  for (const std::string& line : image->config.environment) variables.inherit(line);
  for (const json::Value& line : json::items_of(order->device_edits, "env"))
    variables.inherit(json::as_string(line));
  const json::Value* links = json::find(pod, "spec", "enableServiceLinks");
  const bool all = links == nullptr || !links->is_bool() || links->get_bool();
  if (commons_.services) add_services(commons_.services(kube::namespace_of(pod), all), variables);
  const PodFacts facts{.pod = pod,
                       .ips = order->ips,
                       .host_ips = commons_.options.node_ips,
                       .allocatable = &commons_.allocatable,
                       .env_files = std::move(env_files)};
  CO_TRY(add_own(member->spec, facts, loaded.objects, variables));
  if (variables.find("HOME") == nullptr) variables.inherit("HOME=" + user->home);
  CO_TRY(
      commons_.reserve_memory(pod, {MemoryBudget::Use::container, *id}, variables.memory_bytes()));
  co_return variables;
}

Task<Result<std::vector<Mount>>> Starter::mounts(const Order* order, const Member* member,
                                                 const Variables* variables,
                                                 const std::string* id) {
  const json::Value& pod = *order->pod;
  const std::string place = commons_.run_folder(kube::uid_of(pod));
  const bool read_only = json::get_bool(member->spec, "securityContext", "readOnlyRootFilesystem");
  const bool own_ipc = !json::get_bool(pod, "spec", "hostIPC");
  std::vector<Mount> usual{
      {.source = own_ipc ? place + "/shm" : "/dev/shm", .point = "/dev/shm", .data_only = own_ipc},
      {.source = place + "/resolv.conf", .point = "/etc/resolv.conf", .read_only = read_only},
      {.source = place + "/hostname", .point = "/etc/hostname", .read_only = read_only},
      {.source = place + "/hosts", .point = "/etc/hosts"}};
  if (const std::string_view path = json::get_string(member->spec, "terminationMessagePath");
      !path.empty())
    usual.push_back(
        {.source = message_file(commons_, kube::uid_of(pod), *id), .point = std::string(path)});
  std::vector<Mount> mounts;
  const json::Array* wanted = json::get_array(member->spec, "volumeMounts");
  for (std::size_t i = 0; wanted != nullptr && i < wanted->size(); ++i) {
    const json::Value& one = (*wanted)[i];
    const std::string_view name = json::get_string(one, "name");
    Mount mount = CO_TRY(co_await volume(order, std::string(name), *id, i));
    mount.point = json::get_string(one, "mountPath");
    mount.read_only = mount.read_only || json::get_bool(one, "readOnly");
    if (!mount.point.starts_with('/')) mount.point.insert(0, "/");
    mount.recursive = is_recursively_read_only(one);
    mount.propagation = propagation_of(one);
    if (mount.source.empty())
      co_return fail(ErrorCode::not_found, std::format("volume \"{}\" is not there", name));
    std::string part(json::get_string(one, "subPath"));
    if (const std::string_view pattern = json::get_string(one, "subPathExpr"); !pattern.empty())
      part = names_empty_variable(pattern, *variables) ? std::string(pattern)
                                                       : expand(pattern, *variables);
    if (part.starts_with('/') || part.contains("$(")) {
      co_return fail(ErrorCode::invalid,
                     part.starts_with('/')
                         ? std::format("error SubPath `{}` must not be an absolute path", part)
                         : std::format("missing value for a variable of \"{}\"", part));
    }
    if (!part.empty()) {
      const std::string point =
          std::format("{}/parts/{}-{}", place, i, member->name);  // a later run has it again
      auto bound = co_await run_job(
          &commons_,
          {.verb = JobVerb::bind_part, .path = point, .source = mount.source, .detail = part});
      if (!bound) {
        co_return fail(bound.error().code,
                       std::format("failed to prepare subPath for volumeMount \"{}\" of container "
                                   "\"{}\": {}",
                                   name, member->name, bound.error().message));
      }
      mount.source = point;
    }
    std::erase_if(usual, [&](const Mount& other) { return other.point == mount.point; });
    mounts.push_back(std::move(mount));
  }
  mounts.insert(mounts.end(), usual.begin(), usual.end());
  co_return mounts;
}

/// Of what could not be made as a whole, nothing stays.
Task<Result<Starter::Made>> Starter::make(const Order* order, const Member* member,
                                          const Image* image) {
  const std::string id = make_id();
  auto made = co_await fill(order, member, image, &id);
  if (!made) {
    commons_.memory_budget.release(kube::uid_of(*order->pod), {MemoryBudget::Use::container, id});
    const std::string root = root_folder(commons_, kube::uid_of(*order->pod), id);
    std::ignore = co_await commons_.images.remove_root(root);
    std::ignore = co_await commons_.on_lane([&]() -> Result<> {
      TRY(commons_.ground.remove_tree(commons_.container_folder(id)));
      TRY(commons_.ground.remove_tree(reachable_folder(commons_, kube::uid_of(*order->pod), id)));
      TRY(commons_.ground.remove_tree(message_file(commons_, kube::uid_of(*order->pod), id)));
      return commons_.ground.remove_tree(root);
    });
  }
  co_return made;
}

Task<Result<Starter::Made>> Starter::fill(const Order* order, const Member* member,
                                          const Image* image, const std::string* chosen) {
  const json::Value& pod = *order->pod;
  const std::string& id = *chosen;
  const std::string root = root_folder(commons_, kube::uid_of(pod), id);
  const std::string folder = commons_.container_folder(id);
  CO_TRY(co_await commons_.on_lane([&] { return commons_.ground.make_folder(root, 0700, {}); }));
  CO_TRY(co_await commons_.images.make_root(image->id, root, users_file(commons_, pod)));
  const std::string files = root + "/rootfs";
  const Result<User> found = co_await commons_.on_lane([&]() -> Result<User> {
    const Bytes passwd = TRY(read_user_file(commons_.ground, files, "etc/passwd"));
    const Bytes groups = TRY(read_user_file(commons_.ground, files, "etc/group"));
    return find_user(pod, member->spec, image->config.user, {passwd, groups});
  });
  // Of two mistakes, the original reports the one in the variables.
  const User user = found.value_or(User());
  const Variables variables = CO_TRY(co_await this->variables(order, member, image, &user, &id));
  CO_TRY(found);
  BundleFacts facts{.pod = pod,
                    .container = member->spec,
                    .image = image->config,
                    .user = user,
                    .variables = variables,
                    .mounts = CO_TRY(co_await mounts(order, member, &variables, &id)),
                    .root = files,
                    .place = commons_.run_folder(kube::uid_of(pod)),
                    .group = std::format("{}/{}", commons_.group_of(pod), id),
                    .machine = commons_.machine,
                    .device_edits = order->device_edits};
  CO_TRY(co_await add_sandbox(order, id, &facts));
  Made made{.run = {.id = id,
                    .container = order->container,
                    .attempt = order->attempt,
                    .image = std::string(json::get_string(member->spec, "image")),
                    .image_id = image->reference(),
                    .stop_signal = stop_signal_of(member->spec, image->config),
                    .started = commons_.world.clock.wall_now(),
                    .end = {}}};
  made.run.resources = resources_to_apply(pod, member->spec);
  if (user.groups.size() <= reported_groups_max) made.run.user = user;
  const std::string record = json::serialize(to_json(made.run, kube::uid_of(pod)));
  const std::string config = json::serialize(CO_TRY(make_bundle(facts)));
  CO_TRY(commons_.reserve_memory(pod, {MemoryBudget::Use::container, id}, config.size()));
  const std::string log = log_file(commons_, pod, order->container, order->attempt);
  const std::string link = log_link(commons_, pod, order->container, id);
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    TRY(ground.make_folder(folder, 0711, {}));
    TRY(ground.write_file(folder + "/config.json", config, 0600, {}));
    TRY(ground.make_folder(link.substr(0, link.rfind('/')), 0755, {}));
    TRY(ground.link(log, link));
    return ground.write_file(folder + "/record", record, 0600, {});
  }));
  co_return made;
}

Task<std::expected<Run, Reason>> Starter::start(Order order) {
  const std::vector<Member> members = members_of(*order.pod);
  const auto member = std::ranges::find(members, order.container, &Member::name);
  CHECK(member != members.end());
  auto image = co_await find_image(&order, std::string(json::get_string(member->spec, "image")),
                                   json::get_string(member->spec, "imagePullPolicy"));
  if (!image) co_return std::unexpected(image.error());
  if (auto found = co_await find_volume_images(&order, &*member); !found)
    co_return std::unexpected(found.error());
  const auto warn = [&](std::string_view what) {
    commons_.note(*order.pod, order.container, kube::EventType::warning, "Failed",
                  std::format("Error: {}", what));
  };
  auto edits = co_await device_edits(order.pod, &*member);
  if (!edits) {
    warn(edits.error().message);
    co_return std::unexpected(Reason{"CreateContainerError", edits.error().message});
  }
  order.device_edits = std::move(*edits);
  MonotonicTime began = commons_.world.clock.now();
  auto made = co_await make(&order, &*member, &image->image);
  commons_.metrics->runtime_operation("create_container", began, made.has_value());
  if (!made) {
    warn(made.error().message);
    commons_.images.suspect(image->image.id);  // its /etc/passwd may be damaged
    co_return std::unexpected(Reason{"CreateContainerConfigError", made.error().message});
  }
  commons_.note(*order.pod, order.container, kube::EventType::normal, "Created",
                std::format("Created container: {}", order.container));
  began = commons_.world.clock.now();
  const auto runs = co_await run_container(
      &commons_, {.folder = commons_.container_folder(made->run.id),
                  .log = log_file(commons_, *order.pod, order.container, order.attempt),
                  .input = json::get_bool(member->spec, "stdin"),
                  .input_once = json::get_bool(member->spec, "stdinOnce"),
                  .terminal = json::get_bool(member->spec, "tty")});
  commons_.metrics->runtime_operation("start_container", began, runs.has_value());
  made->run.started = commons_.world.clock.wall_now();
  if (runs) {
    commons_.note(*order.pod, order.container, kube::EventType::normal, "Started",
                  std::format("Started container {}", order.container));
  } else if (runs.error() != ErrorCode::cancelled) {  // else it counts as running, to be stopped
    warn(runs.error().message);
    made->run.end = RunEnd{.code = code_not_started,
                           .at = made->run.started,
                           .reason = "StartError",
                           .message = runs.error().message};
  }
  co_return std::move(made->run);
}

}  // namespace tripod::kubelet
