#include "platform/boards/replication/drbd.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/replication/file_system.h"
#include "platform/boards/replication/mapper.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {
namespace {

using Link = os::ReplicaState::Link;

constexpr const char* modules[] = {"drbd", "loop", "dm_multipath", "dm_round_robin", "dm_snapshot"};

Result<> modprobe(const char* flags) {
  std::vector<std::string> command{"/sbin/modprobe", flags};
  for (const char* name : modules)
    if (::access(std::format("/sys/module/{}/initstate", name).c_str(), F_OK) != 0)
      command.emplace_back(name);
  return command.size() == 2 ? Result<>() : run_tool(std::move(command));
}

Result<> check_drbd_version() {
  std::string version(trim(read_text("/sys/module/drbd/version", 64).value_or("")));
  if (version.empty()) {
    const CommandOutcome outcome =
        run_to_completion({"/sbin/modinfo", "-Fversion", "drbd"}, std::chrono::seconds(60));
    if (!outcome.succeeded) return {};  // attach() checks the loaded module
    version = outcome.output;
  }
  if (version.starts_with("8.4.")) return {};
  return fail(
      ErrorCode::unsupported,
      std::format("the module drbd has version {}; expected the kernel's own 8.4", version));
}

/// Of "cs:Connected ro:Primary/Secondary ...".
std::string_view field(std::string_view text, std::string_view name) {
  const std::size_t at = text.find(name);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + name.size());
  return text.substr(0, text.find_first_of(" \n"));
}

os::ReplicaState device_state(const Layout& layout) {
  os::ReplicaState state;
  parse_drbd_status(drbd_status(), layout.marker("minor"), state);
  return state;
}

std::string endpoint(const std::string& ip, std::int64_t port) {
  return ip.contains(':') ? std::format("ipv6:[{}]:{}", ip, port)
                          : std::format("ipv4:{}:{}", ip, port);
}

/// By force: after an orderly disconnect, the primary would go on without its peer.
std::vector<std::string> disconnect_command(const Layout& layout) {
  return {drbdsetup, "disconnect", layout.marker("own-endpoint"), layout.marker("peer-endpoint"),
          "--force"};
}

Result<> disconnect(const Layout& layout) {
  if (device_state(layout).link == Link::none) return {};
  const Result<> done = run_tool(disconnect_command(layout));
  if (device_state(layout).link == Link::none) return {};
  TRY(done);
  return fail(ErrorCode::unavailable, "DRBD has not disconnected");
}

/// A disconnect waits for the queued writes. But they must not fail before the connection is
/// closing: DRBD would go on with the other copy alone.
Result<> abandon_disk(const Layout& layout) {
  const auto is_closing = [&] {
    return device_state(layout).link == Link::none ||
           drbd_status().contains(layout.marker("minor") + ": cs:Disconnecting");
  };
  if (!is_closing()) TRY(start_daemon(disconnect_command(layout)));
  if (!poll_until(std::chrono::seconds(20), is_closing))
    return fail(ErrorCode::timeout, "DRBD has not disconnected");
  fail_queued_writes(layout);
  return {};
}

Result<> demote(const Layout& layout) {
  const std::string minor = layout.marker("minor");
  const auto try_demote = [&] { return run_tool({drbdsetup, "secondary", minor}); };
  if (!is_mounted(layout) && try_demote()) return {};
  TRY(revoke_file_system(layout));
  if (device_state(layout).suspended) TRY(run_tool({drbdsetup, "resume-io", minor}));
  // Killed processes take a moment to close the device.
  Result<> demoted;
  poll_until(std::chrono::seconds(5), [&] {
    demoted = unmount_file_system(layout).and_then(try_demote);
    return demoted.has_value();
  });
  return demoted;
}

}  // namespace

std::string drbd_status() {
  return read_text("/proc/drbd", 128 << 10).value_or("");
}

bool parse_drbd_status(std::string_view status, std::string_view minor, os::ReplicaState& state) {
  const std::size_t at = status.find(std::format("\n{:>2}: cs:", minor));
  if (at == std::string_view::npos) return false;
  status.remove_prefix(at + 1);
  const std::string_view line = status.substr(0, status.find('\n'));
  const std::string_view connection = field(line, "cs:");
  const std::string_view roles = field(line, "ro:");
  const std::string_view disks = field(line, "ds:");
  if (connection == "Unconfigured") return false;
  state.primary = roles.starts_with("Primary/");
  state.consistent = disks.starts_with("UpToDate/");
  state.suspended = line.substr(line.rfind(' ') + 1).starts_with('s');
  state.out_of_sync_bytes = to_number<std::uint64_t>(field(status, "oos:")).value_or(0) << 10;
  state.peer_dropped = disks == "UpToDate/Diskless" || disks == "UpToDate/Failed";
  state.verifying = connection.starts_with("Verify");
  const bool is_settled = connection == "Connected" || state.verifying;
  state.link = connection == "StandAlone"                   ? Link::none
               : roles.ends_with("/Unknown")                ? Link::connecting
               : is_settled && disks == "UpToDate/UpToDate" ? Link::in_sync
                                                            : Link::syncing;
  return !disks.starts_with("Diskless/") && !disks.starts_with("Failed/");
}

std::optional<os::CopyHeader> parse_copy_header(std::string_view text) {
  // The lowest bit of a UUID is the role.
  const auto generation_of = [](std::string_view digits) -> std::optional<std::int64_t> {
    std::uint64_t uuid = 0;
    const char* end = digits.data() + digits.size();
    if (digits.size() != 16 || std::from_chars(digits.data(), end, uuid, 16).ptr != end)
      return std::nullopt;
    return static_cast<std::int64_t>(uuid >> 1);
  };
  for (const std::string_view line : split(text, '\n')) {
    const std::vector<std::string_view> fields = split(line, ':');
    if (fields.size() < 5) continue;
    const auto generation = generation_of(fields[0]);
    const auto base = generation_of(fields[1]);
    if (generation && base) return os::CopyHeader{*generation, *base, fields[4] == "1"};
  }
  return std::nullopt;
}

Result<> probe(const Layout& layout) {
  if (!modprobe("-an"))
    return fail(ErrorCode::unsupported,
                "the kernel lacks one of the modules " + join(modules, ", "));
  TRY(check_drbd_version());
  for (const char* program : {drbdsetup, drbdmeta, dmsetup, mke2fs, e2fsck}) {
    if (::access(program, X_OK) == 0) continue;
    return fail(ErrorCode::unsupported,
                std::format("{} is missing; install drbd-utils, dmsetup and e2fsprogs", program));
  }
  return check_file_system(layout);
}

Result<> attach(const Layout& layout, const os::ReplicaJob& job) {
  TRY(modprobe("-a"));
  if (!drbd_status().starts_with("version: 8.4."))
    return fail(ErrorCode::unsupported, "the module drbd is not the kernel's own, version 8.4");
  // drbdadm, the default, knows nothing of these resources. Its exit code could resume writes.
  TRY(write_text("/sys/module/drbd/parameters/usermode_helper", "/bin/true"));
  for (const char* folder : {"/var/lock", "/var/lib/drbd"}) TRY(make_folders(folder, 0755));
  const std::string file = layout.file(job.copy);
  const std::string minor = std::to_string(job.minor);
  TRY(layout.set_marker("copy", std::to_string(job.copy)));
  TRY(run_tool({drbdsetup, "new-resource", layout.volume}));
  if (::access(("/sys/block/drbd" + minor).c_str(), F_OK) == 0)
    return fail(ErrorCode::conflict, std::format("/dev/drbd{} is in use", minor));
  TRY(run_tool({drbdsetup, "new-minor", layout.volume, minor, "0"}));
  TRY(layout.set_marker("minor", minor));
  TRY(reserve(layout, file, job.bytes));
  TRY(run_tool({drbdmeta, "--force", "-", "v08", file, "0", "apply-al"}));
  TRY(set_synchronous(file));
  TRY(map_copy(layout, job.copy, job.bytes));
  // c-fill-target bounds what a resync queues on the disk, ahead of etcd's syncs.
  TRY(run_tool({drbdsetup, "attach", minor, layout.layer_node("data"), layout.layer_node("meta"),
                "0", "--fencing=dont-care", "--disk-flushes=no", "--al-extents=257",
                "--c-plan-ahead=5", "--c-fill-target=1M", "--c-min-rate=2M", "--resync-rate=2M",
                std::format("--c-max-rate={}M", job.resync_mib_per_second)}));
  const Bytes id = TRY(read_text("/proc/sys/kernel/random/uuid"));
  return layout.set_marker("attachment", std::string(trim(id)));
}

Result<> promote(const Layout& layout, const os::ReplicaJob& job) {
  const std::string minor = layout.marker("minor");
  if (layout.number("session") >= job.session || layout.marker("attachment").empty())
    return fail(ErrorCode::conflict, "writes go on without the peer only in a new session");
  // A primary without its disk has no fencing policy, and would complete what one side has stored.
  TRY(run_tool(
      {drbdsetup, "resource-options", layout.volume, "--on-no-data-accessible=suspend-io"}));
  TRY(disconnect(layout));
  if (!device_state(layout).consistent) return fail(ErrorCode::io, "the copy is not up to date");
  if (layout.marker("promoted").empty()) {
    TRY(run_tool({drbdsetup, "primary", minor}));
    TRY(run_tool({drbdsetup, "disk-options", minor, "--fencing=resource-and-stonith"}));

    TRY(layout.set_marker("promoted", "yes"));
  }
  if (device_state(layout).suspended) TRY(run_tool({drbdsetup, "resume-io", minor}));
  return layout.set_marker("session", std::to_string(job.session));
}

Result<> connect(const Layout& layout, const os::ReplicaJob& job) {
  TRY(disconnect(layout));
  const std::string own = endpoint(job.own_ip, job.port);
  const std::string peer = endpoint(job.peer_ip, job.port);
  TRY(layout.set_marker("own-endpoint", own));
  TRY(layout.set_marker("peer-endpoint", peer));
  TRY(layout.set_marker("session", std::to_string(job.session)));
  // A peer is lost after 6 s of silence, or when it takes 30 s for a write. Timeouts are in tenths.
  return run_tool({drbdsetup, "connect", layout.volume, own, peer, "--protocol=C", "--ping-int=3",
                   "--ping-timeout=30", "--timeout=60", "--ko-count=5", "--connect-int=2",
                   "--socket-check-timeout=5", "--csums-alg=sha256", "--cram-hmac-alg=sha256",
                   std::format("--shared-secret={}-{}", job.secret, job.session),
                   "--after-sb-1pri=discard-secondary", "--always-asbp=yes"});
}

Result<> resize(const Layout& layout) {
  // The new space is zeros on both sides.
  return run_tool({drbdsetup, "resize", layout.marker("minor"), "--assume-clean"});
}

Result<> verify(const Layout& layout) {
  // The peer adopts this. As an option of connect(), it would have to be the same in all releases.
  TRY(run_tool({drbdsetup, "net-options", layout.marker("own-endpoint"),
                layout.marker("peer-endpoint"), "--verify-alg=sha256"}));
  return run_tool({drbdsetup, "verify", layout.marker("minor"), "--start=0"});
}

Result<std::string> inspect(const Layout& layout, std::int64_t copy) {
  const CommandOutcome outcome =
      run_to_completion({drbdmeta, "--force", "-", "v08", layout.file(copy), "0", "get-gi"},
                        std::chrono::seconds(60));
  const auto header = parse_copy_header(outcome.output);
  if (!outcome.succeeded || !header)
    return fail(ErrorCode::io, "drbdmeta get-gi: " + outcome.output);
  return std::format("{} {} {:d}", header->generation, header->base, header->consistent);
}

Result<> release_failed_disk(const Layout& layout) {
  if (!is_queueing(layout)) return {};
  layout.remove_marker("attachment");
  if (is_mounted(layout)) TRY(revoke_file_system(layout));
  return abandon_disk(layout);
}

Result<> stop(const Layout& layout) {
  if (layout.marker("copy").empty()) return {};
  layout.remove_marker("attachment");
  // Before anything that could complete a write.
  if (is_mounted(layout)) TRY(revoke_file_system(layout));
  if (is_queueing(layout)) TRY(abandon_disk(layout));
  TRY(drop_snapshot(layout));
  TRY(disconnect(layout));
  if (device_state(layout).primary) TRY(demote(layout));
  const Result<> down = run_tool({drbdsetup, "down", layout.volume});
  if (!layout.marker("minor").empty() &&
      ::access(("/sys/block/drbd" + layout.marker("minor")).c_str(), F_OK) == 0)
    TRY(down);
  layout.remove_marker("minor");
  TRY(unmap_copy(layout));
  for (const char* name : {"session", "promoted", "formatted", "mapped-bytes", "copy"})
    layout.remove_marker(name);
  return {};
}

}  // namespace tripod::boards::replication
