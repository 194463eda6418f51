#include "firmware/network/pods/cni.h"

#include <algorithm>
#include <format>

#include "firmware/network/filter/ruleset.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/os/listing.h"
#include "platform/os/text_file.h"

namespace tripod::network {
namespace {

constexpr std::size_t file_bytes_max = 1024 * 1024;
constexpr std::size_t error_bytes_max = 1024;
constexpr Duration plugin_timeout = std::chrono::minutes(2);
constexpr std::string_view program_path =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// One of each family, IPv4 first.
std::vector<kube::Cidr> addresses_in(const json::Value& result) {
  std::vector<kube::Cidr> ips;
  for (const json::Value& entry : items_of(result, "ips")) {
    const std::string_view address = json::get_string(entry, "address");
    const auto ip = kube::parse_ip(address.substr(0, address.find('/')));
    if (ip && !std::ranges::contains(ips, ip->family, &kube::Cidr::family))
      ips.insert(ip->family == 4 ? ips.begin() : ips.end(), *ip);
  }
  return ips;
}

Task<Result<os::PluginAnswer>> run(os::PodLinks* links, os::PluginCall call) {
  async::Oneshot<os::PluginAnswer> answered;
  const auto running = links->call_plugin(
      call,
      [answered](Result<os::PluginAnswer> answer) mutable { answered.set(std::move(answer)); });
  co_return co_await answered;
}

}  // namespace

Result<json::Value> read_cni_network(os::Storage& storage, const std::string& folder) {
  // Earlier releases took a file, such as /dev/null, for a folder without networks.
  if (storage.exists(folder) && !storage.exists(folder + "/")) return json::Value();
  std::vector<std::string> names = TRY(os::empty_if_missing(storage.list(folder)));
  std::erase_if(names, [](const std::string& name) {
    return !name.ends_with(".conflist") && !name.ends_with(".conf") && !name.ends_with(".json");
  });
  if (names.empty()) return json::Value();
  const std::string file = std::format("{}/{}", folder, std::ranges::min(names));
  auto parsed = os::read_text_file(storage, file, file_bytes_max).and_then([](const Bytes& text) {
    return json::parse(text);
  });
  if (!parsed) return wrap(file, parsed.error());
  json::Value network = *parsed;
  if (json::find(network, "type") != nullptr)
    json::ensure_array(network, {"plugins"}) = json::Array({*parsed}, {});
  const auto plugins = items_of(network, "plugins");
  const bool named = std::ranges::all_of(plugins, [](const json::Value& plugin) {
    const std::string_view type = json::get_string(plugin, "type");
    return !type.empty() && !type.contains('/');
  });
  if (plugins.empty() || !named)
    return fail(ErrorCode::invalid,
                file + ": expected \"plugins\", each with a program's name as \"type\"");
  return network;
}

Task<Result<json::Value>> Cni::call(std::string command, json::Value record, json::Value plugin) {
  const std::string type(json::get_string(plugin, "type"));
  const auto text = [&record](std::string_view key) { return json::get_string(record, key); };
  for (const std::string_view key : {"name", "cniVersion"})
    json::set(plugin, {key}, json::Value(json::get_string(record, "network", key)));
  if (const json::Value* before = json::find(record, "result"))
    json::set(plugin, {"prevResult"}, *before);
  const auto [program, has_namespace] = co_await async::run_on(lane_, [&] {
    const auto folder = std::ranges::find_if(options_.cni_bin_dir, [&](const std::string& each) {
      return world_.storage.exists(std::format("{}/{}", each, type));
    });
    return std::pair(
        folder == options_.cni_bin_dir.end() ? std::string() : std::format("{}/{}", *folder, type),
        world_.storage.exists(std::string(text("netns"))));
  });
  if (program.empty()) {
    co_return fail(ErrorCode::not_found, std::format("failed to find plugin \"{}\" in path [{}]",
                                                     type, join(options_.cni_bin_dir, " ")));
  }
  os::PluginCall asked{
      .program = program,
      .environment = {std::string(program_path), "CNI_COMMAND=" + command, "CNI_IFNAME=eth0",
                      std::format("CNI_CONTAINERID={}", text("uid")),
                      std::format("CNI_NETNS={}", has_namespace ? text("netns") : ""),
                      "CNI_PATH=" + join(options_.cni_bin_dir, ":"),
                      std::format("CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE={0};K8S_POD_NAME={1};"
                                  "K8S_POD_INFRA_CONTAINER_ID={2};K8S_POD_UID={2}",
                                  text("namespace"), text("name"), text("uid"))},
      .input = json::serialize(plugin)};
  const std::string doing = std::format("plugin type=\"{}\" failed ({})", type, command);
  const auto answer =
      co_await async::with_timeout(world_.clock, plugin_timeout, run(&links_, std::move(asked)));
  if (!answer) co_return wrap(doing, answer.error());
  json::Value result = json::parse(answer->output).value_or(json::Value());
  if (answer->code == 0) co_return result;
  const std::string_view said =
      result.is_object() ? json::get_string(result, "msg") : trim(answer->output);
  co_return fail(ErrorCode::io, std::format("{}: {}", doing, said.substr(0, error_bytes_max)));
}

Task<Result<>> Cni::write(json::Value record) {
  const std::string file = std::format("{}/{}", options_.folder, json::get_string(record, "uid"));
  const std::string text = json::serialize(record);
  co_return co_await async::run_on(lane_, [&]() -> Result<> {
    TRY(world_.storage.make_directories(options_.folder, 0700));
    return world_.storage.replace_file(file, text, 0600);
  });
}

Task<Result<std::vector<kube::Cidr>>> Cni::add(json::Value network, kube::ObjectPtr pod,
                                               std::string namespace_file) {
  json::Value record = json::Object{{"uid", kube::uid_of(*pod)},
                                    {"namespace", kube::namespace_of(*pod)},
                                    {"name", kube::name_of(*pod)},
                                    {"netns", namespace_file},
                                    {"network", network}};
  CO_TRY(co_await write(record));
  for (const json::Value& plugin : items_of(network, "plugins")) {
    json::Value result = CO_TRY(co_await call("ADD", record, plugin));
    json::set(record, {"result"}, std::move(result));
  }
  CO_TRY(co_await write(record));
  std::vector<kube::Cidr> ips = addresses_in(*json::find(record, "result"));
  if (ips.empty())
    co_return fail(ErrorCode::invalid,
                   "the CNI plugins gave the pod no address; expected \"ips\" as of cniVersion "
                   "0.3.0 or later");
  co_return ips;
}

Task<Result<>> Cni::remove(std::string uid) {
  const std::string file = std::format("{}/{}", options_.folder, uid);
  const auto text =
      co_await async::run_on(lane_, [&] { return world_.storage.read_file(file, file_bytes_max); });
  if (!text && text.error() == ErrorCode::not_found) co_return Result<>();
  const json::Value record = json::parse(CO_TRY(text)).value_or(json::Value());
  const auto plugins = items_of(record, "network", "plugins");
  for (auto plugin = plugins.rbegin(); plugin != plugins.rend(); ++plugin) {
    const auto removed = co_await call("DEL", record, *plugin);
    // A pod must be able to go after its plugin was uninstalled.
    if (!removed && removed.error() != ErrorCode::not_found)
      co_return std::unexpected(removed.error());
  }
  co_return co_await async::run_on(lane_, [&] { return world_.storage.remove_file(file); });
}

Task<Result<std::vector<std::string>>> Cni::uids() {
  co_return co_await async::run_on(
      lane_, [&] { return os::empty_if_missing(world_.storage.list(options_.folder)); });
}

}  // namespace tripod::network
