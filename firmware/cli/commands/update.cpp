#include "firmware/cli/commands/update.h"

#include <cstdio>
#include <format>

#include "firmware/cli/arguments.h"
#include "firmware/cli/connections.h"
#include "firmware/cli/version.h"
#include "firmware/update/rollout.h"
#include "platform/async/sync.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/ini/schema.h"
#include "platform/json/json.h"
#include "platform/os/text_file.h"
#include "platform/pki/signature.h"

namespace tripod::cli {
namespace {

constexpr std::size_t pem_bytes_max = 64 * 1024;
constexpr std::size_t answer_bytes_max = 1 << 20;
constexpr std::uint16_t board_port = 6444;
constexpr std::size_t sector_bytes = 512;
constexpr std::size_t file_bytes_max =
    boards::update_image_bytes_max + boards::update_head_bytes_max;
constexpr std::string_view endpoints_path = "/api/v1/namespaces/default/endpoints/kubernetes";

std::unexpected<Error> wrong(std::string message) {
  return fail(ErrorCode::invalid, std::move(message));
}

// --- the cluster ---

/// "192.168.1.11", "192.168.1.11:6444", "[fd00::1]:6444".
Result<os::Address> parse_board(const std::string& text) {
  for (const std::string& form :
       {text, std::format("{}:{}", text, board_port), std::format("[{}]:{}", text, board_port)}) {
    if (auto address = os::parse_address(form)) return *address;
  }
  return wrong(
      std::format("--boards \"{}\": expected an IP address, for example 192.168.1.11 or "
                  "192.168.1.11:6444",
                  text));
}

/// Every API server that the cluster publishes.
Task<Result<std::vector<os::Address>>> discover(http::Transport* server, std::string whom,
                                                os::Clock* clock) {
  http::RequestHead head{.method = "GET", .path = std::string(endpoints_path)};
  auto answer = co_await async::with_timeout(
      *clock, ask_timeout, http::fetch(*server, std::move(head), {}, answer_bytes_max));
  if (!answer) {
    co_return fail(answer.error().code,
                   std::format("asking {} which boards there are: {}; name them by --boards", whom,
                               answer.error().message));
  }
  auto document = json::parse(answer->body);
  std::vector<os::Address> found;
  const json::Array* subsets = document ? json::get_array(*document, "subsets") : nullptr;
  for (std::size_t i = 0; subsets != nullptr && i < subsets->size(); ++i) {
    const json::Array* ports = json::get_array((*subsets)[i], "ports");
    const json::Array* addresses = json::get_array((*subsets)[i], "addresses");
    if (ports == nullptr || addresses == nullptr || ports->empty()) continue;
    const auto port = json::get_int((*ports)[0], "port").value_or(board_port);
    for (const json::Value& each : *addresses) {
      found.push_back(
          {std::string(json::get_string(each, "ip")), static_cast<std::uint16_t>(port)});
    }
  }
  if (found.empty()) {
    const std::string reason(document ? json::get_string(*document, "message") : "");
    co_return fail(
        ErrorCode::not_found,
        std::format("{} names no boards (status {}{}{}); name them by --boards", endpoints_path,
                    answer->head.status, reason.empty() ? "" : ": ", reason));
  }
  co_return found;
}

Task<Result<std::vector<os::Address>>> choose_boards(linux_os::Machine* machine,
                                                     Connections* connections, std::string given) {
  if (given.empty()) {
    co_return co_await discover(&connections->to_server(), connections->server(), &machine->loop());
  }
  std::vector<os::Address> boards;
  for (const std::string& text : ini::split_list(given)) {
    auto address = CO_TRY(parse_board(text));
    boards.push_back(std::move(address));
  }
  co_return boards;
}

void say(std::string_view line) {
  std::fwrite(line.data(), 1, line.size(), stdout);
  std::fwrite("\n", 1, 1, stdout);
  std::fflush(stdout);
}

Task<Result<std::string>> work(linux_os::Machine* machine, Connections* connections, Flags flags,
                               Bytes file) {
  auto boards = CO_TRY(co_await choose_boards(machine, connections, flags.get("boards")));
  const bool only_status = file.empty();
  update::RolloutOptions options{.boards = {}, .file = std::move(file), .say = say};
  options.waits_for_resyncs = !flags.on("force");
  for (const os::Address& address : boards) {
    options.boards.push_back(
        {address.to_string(), &connections->to(address.ip, address.port, address.ip)});
  }
  update::Rollout rollout(std::move(options), machine->loop());
  if (!only_status) {
    CO_TRY(co_await rollout.run());
    co_return "";
  }
  const auto found = co_await rollout.statuses();
  std::size_t unknown = 0;
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (!found[i]) ++unknown;
    say(found[i] ? update::describe(*found[i])
                 : std::format("{}: {}", boards[i].to_string(), found[i].error().message));
  }
  if (unknown == 0) co_return "";
  co_return fail(ErrorCode::unavailable,
                 std::format("{} of {} boards did not say how they are", unknown, found.size()));
}

Task<void> work_and_stop(linux_os::Machine* machine, Connections* connections, Flags flags,
                         Bytes file, Result<std::string>* out) {
  *out = co_await work(machine, connections, std::move(flags), std::move(file));
  co_await connections->drain();
  machine->loop().stop();
}

// --- files ---

Result<std::string> pack(linux_os::Machine& machine, std::span<const std::string> arguments) {
  auto flags = parse_flags(arguments, {"board", "build", "image", "key", "output", "version"});
  if (!flags) return std::unexpected(flags.error());
  std::string missing;
  for (std::string_view needed : {"board", "build", "image", "key", "output"}) {
    if (!flags->has(needed)) missing += std::format("{}--{}", missing.empty() ? "" : ", ", needed);
  }
  if (!missing.empty()) return wrong(std::format("{}: missing; expected with a value", missing));
  const os::World world = machine.world();
  auto key = os::read_text_file(world.storage, flags->get("key"), pem_bytes_max);
  if (!key) return wrap("--key", key.error());
  auto image = world.storage.read_file(flags->get("image"), file_bytes_max);
  if (!image) return wrap("--image", image.error());
  if (image->empty() || image->size() % sector_bytes != 0) {
    return wrong(
        std::format("--image {}: {} bytes; expected the file system of a boot slot, in "
                    "whole sectors of {} bytes",
                    flags->get("image"), image->size(), sector_bytes));
  }
  boards::UpdateManifest manifest{
      .board = flags->get("board"),
      .version = flags->has("version") ? flags->get("version") : std::string(version),
      .image_bytes = image->size()};
  const auto build = to_number<std::int64_t>(flags->get("build"));
  if (!build) {
    return wrong(std::format("--build {}: expected seconds since 1970", flags->get("build")));
  }
  manifest.build = *build;
  if (auto fine = boards::check_update_fits(manifest, manifest.board, manifest.version); !fine) {
    return wrong("--version: " + fine.error().message);
  }
  Sha256 hash;
  hash.update(*image);
  manifest.image_sha256 = to_hex(hash.finish());
  auto signature = pki::sign(*key, boards::signed_text(manifest), world.entropy);
  if (!signature) {
    return wrong(std::format("--key {}: {}; expected update.key of `tripod init`, in PEM",
                             flags->get("key"), signature.error().message));
  }
  Bytes file = boards::encode_update_head(manifest, *signature) + *image;
  if (auto whole = update::check_update_file(file); !whole) return wrong(whole.error().message);
  TRY(world.storage.replace_file(flags->get("output"), file, 0644));
  return std::format("{}: tripod {} for {}, {} bytes\n", flags->get("output"), manifest.version,
                     manifest.board, file.size());
}

Result<std::string> show(linux_os::Machine& machine, std::span<const std::string> arguments) {
  auto flags = parse_arguments(arguments, {"key"}, {});
  if (!flags) return std::unexpected(flags.error());
  if (flags->plain().size() != 1) return wrong("expected one FILE");
  os::Storage& storage = machine.world().storage;
  auto file = TRY(storage.read_file(flags->plain()[0], file_bytes_max));
  auto head = TRY(update::check_update_file(file));
  std::string text = std::format("board {}\nversion {}\nbuild {}\nbytes {}\nsha256 {}\n",
                                 head.manifest.board, head.manifest.version, head.manifest.build,
                                 head.manifest.image_bytes, head.manifest.image_sha256);
  if (!flags->has("key")) return text + "signature not checked; name the public key by --key\n";
  auto key = os::read_text_file(storage, flags->get("key"), pem_bytes_max);
  if (!key) return wrap("--key", key.error());
  auto ours = pki::verify(*key, head.signed_text, head.signature);
  if (!ours) {
    return wrong(
        std::format("--key {}: {}; expected the update.pub beside the update.key that signed",
                    flags->get("key"), ours.error().message));
  }
  return text + "signature by this key\n";
}

}  // namespace

Result<std::string> update_command(linux_os::Machine& machine,
                                   std::span<const std::string> arguments) {
  auto flags = TRY(parse_arguments(arguments, {"kubeconfig", "context", "boards"}, {"force"}));
  if (flags.plain().size() != 1) return wrong("expected one FILE, or \"status\"");
  if (flags.plain()[0] == "status" && flags.has("force"))
    return wrong("--force: only for an update with a FILE");
  const os::World world = machine.world();
  Bytes file;
  if (flags.plain()[0] != "status") {
    auto read = TRY(world.storage.read_file(flags.plain()[0], file_bytes_max));
    // What is no update file is said before anybody is asked.
    if (auto whole = update::check_update_file(read); !whole) {
      return fail(whole.error().code,
                  std::format("{}: {}", flags.plain()[0], whole.error().message));
    }
    file = std::move(read);
  }
  auto access = TRY(open_access(world, flags));
  Result<std::string> result = fail(ErrorCode::cancelled, "interrupted");
  Connections connections(machine, std::move(access));
  {
    Scope scope(machine.loop());
    scope.spawn(work_and_stop(&machine, &connections, flags, std::move(file), &result));
    machine.loop().run();
  }
  return result;
}

Result<std::string> update_file_command(linux_os::Machine& machine,
                                        std::span<const std::string> arguments) {
  if (!arguments.empty() && arguments[0] == "pack") return pack(machine, arguments.subspan(1));
  if (!arguments.empty() && arguments[0] == "show") return show(machine, arguments.subspan(1));
  return wrong("expected pack or show");
}

}  // namespace tripod::cli
