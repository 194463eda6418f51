#include "firmware/kubelet/making/bundle.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kubelet/devices/cdi.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/making/seccomp.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// What containers may do without being told, as Docker and containerd have it.
constexpr std::string_view usual_capabilities =
    "CHOWN DAC_OVERRIDE FSETID FOWNER MKNOD NET_RAW SETGID SETUID SETFCAP SETPCAP NET_BIND_SERVICE "
    "SYS_CHROOT KILL AUDIT_WRITE";
/// In the order of their numbers (linux/capability.h).
constexpr std::string_view all_capabilities =
    "CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE "
    "NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO "
    "SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME "
    "SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG "
    "WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE";

constexpr int pause_score = -998;  // when it goes for lack of memory, all of its pod go

struct KernelMount {
  std::string_view point;
  std::string_view type;
  std::string_view source;
  std::string_view options;  // with commas between
};
constexpr KernelMount kernel_mounts[] = {
    {"/proc", "proc", "proc", "nosuid,noexec,nodev"},
    {"/dev", "tmpfs", "tmpfs", "nosuid,strictatime,mode=755,size=65536k"},
    {"/dev/pts", "devpts", "devpts", "nosuid,noexec,newinstance,ptmxmode=0666,mode=0620,gid=5"},
    {"/dev/mqueue", "mqueue", "mqueue", "nosuid,noexec,nodev"},
    {"/sys", "sysfs", "sysfs", "nosuid,noexec,nodev,ro"},
    {"/sys/fs/cgroup", "cgroup", "cgroup", "nosuid,noexec,nodev,relatime,ro"},
};
constexpr std::string_view hidden_paths[] = {
    "/proc/acpi",       "/proc/asound",      "/proc/interrupts",
    "/proc/kcore",      "/proc/keys",        "/proc/latency_stats",
    "/proc/timer_list", "/proc/timer_stats", "/proc/sched_debug",
    "/proc/scsi",       "/sys/firmware",     "/sys/devices/virtual/powercap"};
constexpr std::string_view read_only_paths[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                                "/proc/sysrq-trigger"};

template <typename Texts>
json::Array texts(const Texts& texts) {
  json::Array out;
  for (const auto& text : texts) out.emplace_back(std::string_view(text));
  return out;
}

std::vector<std::string> words(const json::Value& container, std::string_view list,
                               const Variables& variables) {
  std::vector<std::string> out;
  const json::Array* given = json::get_array(container, list);
  std::size_t bytes = 0;
  for (std::size_t i = 0; given != nullptr && i < given->size() && bytes <= words_bytes_max; ++i)
    bytes += out.emplace_back(expand(json::as_string((*given)[i]), variables)).size();
  return out;
}

std::vector<std::string> command_of(const BundleFacts& facts) {
  std::vector<std::string> command = words(facts.container, "command", facts.variables);
  std::vector<std::string> arguments = words(facts.container, "args", facts.variables);
  if (command.empty()) {
    command = facts.image.entrypoint;
    if (arguments.empty()) arguments = facts.image.arguments;
  }
  command.insert(command.end(), arguments.begin(), arguments.end());
  return command;
}

/// In upper case, with the prefix that the kernel's names have.
std::string full_name(std::string_view capability) {
  std::string name(capability);
  for (char& c : name)
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  return name.starts_with("CAP_") ? name : "CAP_" + name;
}

/// As containerd reads `add` and `drop`: names in any case; first ALL, then single names, and in
/// each of the two steps `drop` after `add`. A privileged container has all, whatever it drops.
/// Unknown names give nothing, so the runtime sees only names that Pod Security knows, too.
std::vector<std::string> capabilities_of(const BundleFacts& facts) {
  const bool privileged = is_privileged(facts.container);
  const auto listed = [&](std::string_view list) {
    std::set<std::string> names;
    for (const json::Value& name :
         json::items_of(facts.container, "securityContext", "capabilities", list))
      names.insert(full_name(json::as_string(name)));
    return names;
  };
  const auto added = listed("add");
  const auto dropped = listed("drop");
  const auto usual = split(usual_capabilities, ' ');
  std::vector<std::string> allowed;
  int number = 0;
  for (const std::string_view each : split(all_capabilities, ' ')) {
    std::string name = full_name(each);
    // "All" is what the node has: it may be a container itself.
    const bool of_node = (facts.machine.capabilities >> number++ & 1) != 0;
    bool has = std::ranges::contains(usual, each) ||
               (of_node && (privileged || added.contains("CAP_ALL")));
    if (!privileged)
      has = ((has && !dropped.contains("CAP_ALL")) || added.contains(name)) &&
            !dropped.contains(name);
    if (has) allowed.push_back(std::move(name));
  }
  std::ranges::sort(allowed);
  return allowed;
}

/// Only x86 has the throttle counters, which are a side channel. The runtime skips missing paths.
json::Array masked_paths(const os::MachineFacts& machine) {
  json::Array paths = texts(hidden_paths);
  if (machine.architecture != "amd64") return paths;
  for (unsigned cpu = 0; cpu < machine.processors; ++cpu)
    paths.emplace_back(std::format("/sys/devices/system/cpu/cpu{}/thermal_throttle", cpu));
  return paths;
}

json::Object make_own_process(const BundleFacts& facts) {
  json::Object process;
  process["terminal"] = json::get_bool(facts.container, "tty");
  json::Object user{{"uid", facts.user.id}, {"gid", facts.user.group}};
  user["additionalGids"] = user_status(facts.user)["supplementalGroups"];
  process["user"] = std::move(user);
  process["args"] = texts(command_of(facts));
  process["env"] = texts(facts.variables.lines());
  std::string_view folder = json::get_string(facts.container, "workingDir");
  if (folder.empty()) folder = facts.image.working_directory;
  process["cwd"] = folder.empty() ? "/" : folder;
  const json::Array capabilities = texts(capabilities_of(facts));
  // execve(2) takes them from who is not root, but for those of the program's file. Under
  // no_new_privs it gives no more than was permitted before.
  process["capabilities"] = json::Object{
      {"bounding", capabilities}, {"effective", capabilities}, {"permitted", capabilities}};
  const json::Value* escalation =
      json::find(facts.container, "securityContext", "allowPrivilegeEscalation");
  process["noNewPrivileges"] =
      escalation != nullptr && escalation->is_bool() && !escalation->get_bool();
  if (const json::Value* profile = security(facts.pod, facts.container, "appArmorProfile");
      profile != nullptr && json::get_string(*profile, "type") == "Localhost")
    process["apparmorProfile"] = json::get_string(*profile, "localhostProfile");
  if (const std::uint64_t files = facts.machine.open_files_max; files > 0) {
    process["rlimits"].emplace_array().push_back(
        json::Object{{"type", "RLIMIT_NOFILE"}, {"soft", files}, {"hard", files}});
  }
  process["oomScoreAdj"] =
      std::max(out_of_memory_score(facts.pod, facts.container, facts.machine.memory_bytes),
               facts.machine.out_of_memory_score_min);
  return process;
}

json::Array make_mounts(const BundleFacts& facts) {
  json::Array mounts;
  const bool privileged = is_privileged(facts.container);
  for (const KernelMount& each : kernel_mounts) {
    std::vector<std::string_view> options = split(each.options, ',');
    if (privileged) std::ranges::replace(options, "ro", "rw");
    mounts.push_back(json::Object{{"destination", each.point},
                                  {"type", each.type},
                                  {"source", each.source},
                                  {"options", texts(options)}});
  }
  std::vector<Mount> own = facts.mounts;
  // What is below another one comes after it.
  std::ranges::stable_sort(
      own, {}, [](const Mount& mount) { return std::pair(!mount.of_image, mount.point.size()); });
  for (const Mount& mount : own) {
    json::Array options{"rbind", mount.propagation == "private" ? "rprivate" : mount.propagation,
                        mount.read_only ? "ro" : "rw"};
    if (mount.data_only) options.insert(options.end(), {"nosuid", "nodev", "noexec"});
    if (mount.recursive) options.emplace_back("rro");
    mounts.push_back(json::Object{{"destination", mount.point},
                                  {"type", "bind"},
                                  {"source", mount.source},
                                  {"options", std::move(options)}});
  }
  return mounts;
}

void add_users(json::Object& linux_part, const std::string& place, std::uint32_t first_user) {
  if (first_user == 0) return;
  linux_part["namespaces"].as_array().push_back(
      json::Object{{"type", "user"}, {"path", place + "/user"}});
  for (const char* name : {"uidMappings", "gidMappings"}) {
    linux_part[name].emplace_array().push_back(
        json::Object{{"containerID", 0}, {"hostID", first_user}, {"size", os::PodPlace::users}});
  }
}

json::Array make_namespaces(const BundleFacts& facts) {
  json::Array list{json::Object{{"type", "mount"}}};
  const auto field = [&](std::string_view name) { return json::get_bool(facts.pod, "spec", name); };
  if (!field("hostPID")) {
    json::Object processes{{"type", "pid"}};
    if (!facts.processes.empty()) processes["path"] = facts.processes;
    list.push_back(std::move(processes));
  }
  if (facts.machine.one_group_tree && !is_privileged(facts.container))
    list.push_back(json::Object{{"type", "cgroup"}});
  const auto join_place = [&](std::string_view type, std::string_view file) {
    list.push_back(json::Object{{"type", type}, {"path", std::format("{}/{}", facts.place, file)}});
  };
  if (!field("hostIPC")) join_place("ipc", "ipc");
  if (!field("hostNetwork")) {
    join_place("network", "net");
    join_place("uts", "uts");
  }
  return list;
}

json::Object make_linux(const BundleFacts& facts) {
  json::Object out;
  out["namespaces"] = make_namespaces(facts);
  add_users(out, facts.place, facts.first_user);
  // Without it the runtime cuts all mounts off from the machine's.
  for (const char* wanted : {"rslave", "rshared"}) {
    if (std::ranges::contains(facts.mounts, std::string_view(wanted), &Mount::propagation))
      out["rootfsPropagation"] = wanted;
  }
  out["cgroupsPath"] = facts.group;
  json::Object resources = make_resources(facts.pod, facts.container);
  // A container that has lost one of its processes for lack of memory ends, and is restarted.
  if (facts.machine.one_group_tree) resources["unified"].emplace_object()["memory.oom.group"] = "1";
  // /dev/net/tun, as in runc. It is of no use without CAP_NET_ADMIN.
  resources["devices"] = json::Array{
      json::Object{{"allow", is_privileged(facts.container)}, {"access", "rwm"}},
      json::Object{
          {"allow", true}, {"type", "c"}, {"major", 10}, {"minor", 200}, {"access", "rwm"}}};
  out["resources"] = std::move(resources);
  json::Array devices;
  for (const os::DeviceFile& each : facts.devices) {
    devices.push_back(json::Object{{"path", each.path},
                                   {"type", each.block ? "b" : "c"},
                                   {"major", each.major},
                                   {"minor", each.minor},
                                   {"fileMode", each.mode},
                                   {"uid", each.owner.user},
                                   {"gid", each.owner.group}});
  }
  if (!devices.empty()) out["devices"] = std::move(devices);
  if (!is_privileged(facts.container) &&
      json::get_string(facts.container, "securityContext", "procMount") != "Unmasked") {
    out["maskedPaths"] = masked_paths(facts.machine);
    out["readonlyPaths"] = texts(read_only_paths);
  }
  if (const json::Value* profile = security(facts.pod, facts.container, "seccompProfile");
      profile != nullptr && json::get_string(*profile, "type") == "RuntimeDefault" &&
      !is_privileged(facts.container))
    out["seccomp"] = seccomp_profile(capabilities_of(facts), facts.machine.architecture);
  if (facts.seccomp.is_object()) out["seccomp"] = facts.seccomp;
  json::Object controls;
  const json::Array* given = json::get_array(facts.pod, "spec", "securityContext", "sysctls");
  for (std::size_t i = 0; given != nullptr && i < given->size(); ++i) {
    std::string name(json::get_string((*given)[i], "name"));
    std::ranges::replace(name, '/', '.');  // as it was admitted
    controls[name] = json::get_string((*given)[i], "value");
  }
  if (!controls.empty()) out["sysctl"] = std::move(controls);
  return out;
}

/// What is not done here is refused, not passed over.
Result<> check_supported(const BundleFacts& facts) {
  const auto refuse = [](std::string_view what) {
    return fail(ErrorCode::unsupported, std::format("{} is not supported by this node", what));
  };
  const json::Value* profile = security(facts.pod, facts.container, "appArmorProfile");
  const std::string_view type = profile == nullptr ? "" : json::get_string(*profile, "type");
  if (type == "RuntimeDefault") return refuse("the AppArmor profile RuntimeDefault");
  if (type == "Localhost" && !facts.machine.has_apparmor) {
    return fail(ErrorCode::unsupported,
                "Cannot enforce AppArmor: AppArmor is not enabled on the host");
  }
  return {};
}

}  // namespace

bool is_privileged(const json::Value& container) {
  return json::get_bool(container, "securityContext", "privileged");
}

bool is_recursively_read_only(const json::Value& mount) {
  const std::string_view mode = json::get_string(mount, "recursiveReadOnly");
  return mode == "Enabled" || mode == "IfPossible";
}

bool has_own_users(const json::Value& pod) {
  const json::Value* users = json::find(pod, "spec", "hostUsers");
  return users != nullptr && users->is_bool() && !users->get_bool();
}

std::string_view seccomp_file(const json::Value& pod, const json::Value& container) {
  const json::Value* profile = security(pod, container, "seccompProfile");
  if (profile == nullptr || is_privileged(container)) return {};
  return json::get_string(*profile, "localhostProfile");
}

json::Value make_pause_bundle(const PauseFacts& facts) {
  // Other containers see this process, so it has nothing that they could take from it.
  constexpr std::string_view fixed = R"({"ociVersion":"1.0.2",
    "process":{"user":{"uid":65535,"gid":65535},"args":["/pause","pause"],"cwd":"/",
               "capabilities":{},"noNewPrivileges":true},
    "root":{"readonly":true},
    "mounts":[{"destination":"/dev","type":"tmpfs","source":"tmpfs","options":["nosuid","size=64k"]},
              {"destination":"/proc","type":"proc","source":"proc","options":["nosuid","noexec"]},
              {"destination":"/pause","type":"bind","options":["bind","ro","nosuid"]}],
    "linux":{"namespaces":[{"type":"mount"},{"type":"pid"},{"type":"network"},{"type":"ipc"}],
             "resources":{"devices":[{"allow":false,"access":"rwm"}]}}})";
  json::Value bundle = json::parse(fixed).value();
  json::set(bundle, {"process", "oomScoreAdj"},
            json::Value(std::max(pause_score, facts.machine.out_of_memory_score_min)));
  json::set(bundle, {"root", "path"}, json::Value(facts.root));
  json::ensure_array(bundle, {"mounts"}).back().as_object()["source"] = facts.program;
  json::Object& out = json::ensure_object(bundle, {"linux"});
  out["cgroupsPath"] = facts.group;
  out["maskedPaths"] = masked_paths(facts.machine);
  out["readonlyPaths"] = texts(read_only_paths);
  add_users(out, facts.place, facts.first_user);
  return bundle;
}

Result<json::Value> make_bundle(const BundleFacts& facts) {
  TRY(check_supported(facts));
  const std::vector<std::string> command = command_of(facts);
  if (command.empty()) return fail(ErrorCode::invalid, "no command specified");
  std::size_t bytes = 0;
  for (const std::string& word : command) bytes += word.size();
  if (bytes > words_bytes_max) return fail(ErrorCode::too_large, "argument list too long");
  json::Value bundle = json::Object();
  json::Object& out = bundle.as_object();
  out["ociVersion"] = "1.0.2";
  out["process"] = make_own_process(facts);
  out["root"] = json::Object{
      {"path", facts.root},
      {"readonly", json::get_bool(facts.container, "securityContext", "readOnlyRootFilesystem")}};
  out["mounts"] = make_mounts(facts);
  out["linux"] = make_linux(facts);
  apply_edits(facts.device_edits, bundle);
  return bundle;
}

json::Value make_process(const json::Value& bundle, std::vector<std::string> command,
                         bool terminal) {
  json::Value process = json::Object();
  if (const json::Value* own = json::find(bundle, "process")) process = *own;
  process.as_object()["args"] = texts(command);
  process.as_object()["terminal"] = terminal;
  if (!terminal) return process;
  // As in containerd, also where the container has a TERM of its own.
  json::Array& variables = json::ensure_array(process, {"env"});
  const auto own = std::ranges::find_if(variables, [](const json::Value& line) {
    return json::as_string(line).starts_with("TERM=");
  });
  (own == variables.end() ? variables.emplace_back(nullptr) : *own) = "TERM=xterm";
  return process;
}

}  // namespace tripod::kubelet
