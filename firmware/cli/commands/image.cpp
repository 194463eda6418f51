#include "firmware/cli/commands/image.h"

#include <algorithm>
#include <cstdio>
#include <format>

#include "firmware/cli/dispatch.h"
#include "firmware/cli/error_text.h"
#include "firmware/cli/loop_task.h"
#include "firmware/cli/terminal.h"
#include "firmware/kubelet/images/images.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/linux/files/directory_trees.h"
#include "platform/linux/files/file_reader.h"
#include "platform/os/text_file.h"

namespace tripod::cli {
namespace {

constexpr std::size_t secret_bytes_max = 1024 * 1024;
constexpr std::size_t id_digits = 12;  // enough to tell images apart, as everywhere

/// "docker.io=http://10.0.0.5:5000,http://10.0.0.6:5000"
Result<kubelet::RegistryPlace> read_place(std::string_view text) {
  const std::size_t equals = text.find('=');
  if (equals == text.npos || equals == 0 || equals + 1 == text.size()) {
    return operations::refuse({.field = "registry"}, "expected NAME=URL, not \"{}\"", text);
  }
  kubelet::RegistryPlace place{.registry = std::string(text.substr(0, equals)), .urls = {}};
  for (const std::string_view url : split(text.substr(equals + 1), ','))
    place.urls.emplace_back(url);
  return place;
}

Task<Result<std::string>> import(kubelet::Images* images, std::string file) {
  CO_TRY(co_await images->start());
  std::string said;
  for (const std::string& name : CO_TRY(co_await images->import(file, linux_os::open_file))) {
    said += name + "\n";
  }
  co_return said;
}

Task<Result<std::string>> pull(kubelet::Images* images, kubelet::ImageRequest request) {
  CO_TRY(co_await images->start());
  const auto ensured = co_await images->ensure(std::move(request));
  if (!ensured) co_return fail(ErrorCode::unavailable, ensured.error().message);
  co_return ensured->image.reference() + "\n";
}

Task<Result<std::string>> list(kubelet::Images* images) {
  std::string said = std::format("{:<60} {:<13} {}\n", "NAME", "ID", "SIZE");
  for (const kubelet::Image& image : CO_TRY(co_await images->list())) {
    const std::string id = image.id.substr(image.id.find(':') + 1, id_digits);
    const std::string size = human_size(static_cast<std::int64_t>(image.size_bytes));
    for (const std::string& name : image.tags.empty() ? image.digests : image.tags) {
      said += std::format("{:<60} {:<13} {}\n", name, id, size);
    }
    if (image.tags.empty() && image.digests.empty()) {
      said += std::format("{:<60} {:<13} {}\n", "<none>", id, size);
    }
  }
  co_return said;
}

Task<Result<std::string>> remove(kubelet::Images* images, std::string name) {
  // The beginning of an id will do, as `list` shows it.
  for (const kubelet::Image& image : CO_TRY(co_await images->list())) {
    const std::string_view digits = std::string_view(image.id).substr(image.id.find(':') + 1);
    if (name.size() >= id_digits && digits.starts_with(name)) name = image.id;
  }
  CO_TRY(co_await images->remove(name));
  co_return std::format("removed: {}\n", name);
}

kubelet::ImageOptions image_options(os::World world, const std::optional<std::string>& dir) {
  kubelet::ImageOptions options;
  options.unpack_memory_bytes = std::size_t{1} << archive::ZstdReader::window_bits_max;
  options.folder = dir.value_or(options.folder);
  if (!dir && !world.board.environment("KUBECONFIG").empty()) {
    print_warning(
        std::format("this uses {} on this machine; KUBECONFIG is ignored", options.folder));
    const auto send = protocol::ImportImage{.file = "FILE", .common = {.kubeconfig = "FILE"}};
    put(stderr, advice_lines({.remedies = {health::remedy::with_placeholder(send, "send images")
                                               .after("to send images to a cluster")}},
                             {}));
  }
  return options;
}

struct LocalImages {
  LocalImages(os::World world, kubelet::ImageOptions options)
      : images(world, trees, world.storage_lane, std::move(options)) {}

  linux_os::DirectoryTrees trees;
  kubelet::Images images;
};

}  // namespace

Result<operations::Output> image_import(linux_os::Machine& machine,
                                        const protocol::ImportImage& request) {
  if (request.common.kubeconfig || request.common.context || request.nodes) {
    const auto send = [&](operations::Context* context) {
      return operations::image_send(context, request);
    };
    return run_operation(machine, protocol::request_type<protocol::ImportImage>(), request.common,
                         send);
  }
  LocalImages local(machine.world(), image_options(machine.world(), request.dir));
  return operations::as_output(run_task(machine, import(&local.images, request.file)));
}

Result<std::string> image_pull(linux_os::Machine& machine, const protocol::PullImage& request) {
  const os::World world = machine.world();
  kubelet::ImageOptions options = image_options(world, request.dir);
  options.outgoing = https::outgoing_from_environment(world.board, options.outgoing);
  options.outgoing.trust_only(request.cacert.value_or(""));
  for (const std::string& registry : request.registries)
    options.registries.push_back(TRY(read_place(registry)));
  kubelet::ImageRequest wanted{.image = request.image, .policy = kubelet::PullPolicy::always};
  if (const auto& file = request.pull_secret) {
    auto added =
        wanted.secrets.add(TRY(os::read_text_file(world.storage, *file, secret_bytes_max)));
    if (!added)
      return operations::explain({.field = "pull-secret"}, wrap(*file, added.error()).error());
  }
  LocalImages local(world, std::move(options));
  return run_task(machine, pull(&local.images, std::move(wanted)));
}

Result<std::string> image_list(linux_os::Machine& machine, const protocol::ListImages& request) {
  LocalImages local(machine.world(), image_options(machine.world(), request.dir));
  return run_task(machine, list(&local.images));
}

Result<std::string> image_remove(linux_os::Machine& machine, const protocol::RemoveImage& request) {
  LocalImages local(machine.world(), image_options(machine.world(), request.dir));
  return run_task(machine, remove(&local.images, request.image));
}

}  // namespace tripod::cli
