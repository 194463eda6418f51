#include "platform/boards/containers/pod_ground.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "platform/base/text.h"
#include "platform/boards/containers/groups.h"
#include "platform/boards/containers/host_paths.h"
#include "platform/boards/containers/namespaces.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/boards/net/route/route_socket.h"
#include "platform/boards/system/machine_state.h"
#include "platform/linux/files/openat2.h"
#include "platform/linux/files/tree_folder.h"

namespace tripod::boards {
namespace {

constexpr std::uint64_t shared_memory_bytes = 64 * 1024 * 1024;
/// Below /dev: terminals, and what the runtime makes by itself.
constexpr std::string_view not_shared[] = {"console", "fd",   "full",    "mqueue",
                                           "null",    "ptmx", "pts",     "random",
                                           "shm",     "tty",  "urandom", "zero"};

Result<> own(const std::string& path, unsigned mode, os::FileOwner owner) {
  if (::chown(path.c_str(), owner.user, owner.group) != 0 || ::chmod(path.c_str(), mode) != 0)
    return os_failure("giving away " + path);
  return {};
}

os::DeviceFile to_device_file(const std::string& path, const struct stat& facts) {
  return {.path = path,
          .block = S_ISBLK(facts.st_mode),
          .major = major(facts.st_rdev),
          .minor = minor(facts.st_rdev),
          .mode = facts.st_mode & 0777,
          .owner = {facts.st_uid, facts.st_gid}};
}

void add_devices(const std::string& folder, std::vector<os::DeviceFile>& all) {
  for (const std::string& name : os::empty_on_error(names_in(folder))) {
    if (std::ranges::contains(not_shared, name)) continue;
    const std::string path = std::format("{}/{}", folder, name);
    struct stat facts{};
    if (::lstat(path.c_str(), &facts) != 0) continue;
    if (S_ISDIR(facts.st_mode)) add_devices(path, all);
    if (!S_ISCHR(facts.st_mode) && !S_ISBLK(facts.st_mode)) continue;
    all.push_back(to_device_file(path, facts));
  }
}

Result<> name_host(const os::PodPlace& place) {
  Inside inside = TRY(Inside::enter("uts", place.folder + "/uts"));
  if (::sethostname(place.hostname.data(), place.hostname.size()) != 0)
    return os_failure("naming the pod's host");
  return {};
}

Result<> switch_loopback_on(const os::PodPlace& place) {
  Inside inside = TRY(Inside::enter("net", place.folder + "/net"));
  auto kernel = TRY(RouteSocket::open());
  const int link = TRY(link_index("lo"));
  return kernel->set_up(link);
}

/// As containerd 2 does by default. A user namespace does not have all the groups of that range.
Result<> allow_low_ports_and_ping(const os::PodPlace& place) {
  Inside inside = TRY(Inside::enter("net", place.folder + "/net"));
  std::ignore = write_text("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
  if (place.first_user == 0)
    std::ignore = write_text("/proc/sys/net/ipv4/ping_group_range", "0 2147483647");
  return {};
}

Result<std::string> resolved_path(const Descriptor& file) {
  std::array<char, 4097> path{};
  const std::string link = std::format("/proc/self/fd/{}", file.get());
  if (::readlink(link.c_str(), path.data(), path.size() - 1) < 0)
    return os_failure("reading " + link);
  return path.data();
}

/// Where `path` leads when `folder` is all there is; links that lead out of it fail.
Result<Descriptor> open_below(int folder, const std::string& path, std::uint64_t flags,
                              std::uint64_t resolve) {
  open_how how{};
  how.flags = flags | O_CLOEXEC;
  how.resolve = resolve | RESOLVE_NO_MAGICLINKS;
  Descriptor file(linux_os::openat2(folder, path.c_str(), how));
  if (!file) return os_failure("opening " + path);
  return file;
}

/// Opens for reading what `found`, an O_PATH descriptor, stands for. Only a regular file: opening
/// a FIFO blocks, and opening a device can act on it.
Result<Descriptor> reopen_regular(const Descriptor& found, const std::string& path) {
  struct stat facts{};
  if (::fstat(found.get(), &facts) != 0) return os_failure("looking at " + path);
  if (!S_ISREG(facts.st_mode)) return fail(ErrorCode::invalid, path + " is not a regular file");
  // O_NONBLOCK: a process that holds a lease on the file must not delay this one.
  return open_file(std::format("/proc/self/fd/{}", found.get()), O_RDONLY | O_NONBLOCK);
}

/// A name beside `path` that nothing has. It is short, because that of `path` may be as long as
/// names can be. Kubernetes allows no key or item of a volume to begin with "..", but a deeper
/// component may.
std::string free_temporary_name(const std::string& path) {
  const std::string folder = path.substr(0, path.rfind('/') + 1);
  for (std::uint64_t number = fnv1a(path);; ++number) {
    std::string name = std::format("{}..tmp-{:016x}", folder, number);
    struct stat facts{};
    if (::lstat(name.c_str(), &facts) != 0) return name;
  }
}

bool links_to(const std::string& path, const std::string& target) {
  std::string found(target.size() + 1, '\0');
  return ::readlink(path.c_str(), found.data(), found.size()) == std::ssize(target) &&
         found.starts_with(target);
}

/// Makes the folders of `path` that are missing. `resolve` says where links may lead.
Result<> make_below(int folder, const std::string& path, mode_t mode, std::uint64_t resolve) {
  for (std::size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    const std::string part = path.substr(0, end);
    if (open_below(folder, part, O_PATH, resolve)) continue;
    const std::size_t slash = part.rfind('/');
    const std::string above = slash == std::string::npos ? "." : part.substr(0, slash);
    Descriptor parent = TRY(open_below(folder, above, O_PATH | O_DIRECTORY, resolve));
    const std::string name = part.substr(slash + 1);
    if (::mkdirat(parent.get(), name.c_str(), mode) != 0) {
      if (errno == EEXIST) continue;  // another pod was quicker
      return os_failure("making " + part);
    }
    const Descriptor made =
        TRY(open_below(parent.get(), name, O_RDONLY | O_DIRECTORY, RESOLVE_NO_SYMLINKS));
    ::fchmod(made.get(), mode);  // whatever the umask is; some file systems have no modes
  }
  return {};
}

}  // namespace

Result<> PodGround::make_place(const os::PodPlace& place) {
  TRY(make_folders(place.folder, 0711));
  // With users of its own, all namespaces of a pod are made together.
  if (place.first_user != 0)
    TRY(make_user_namespaces(place.folder, place.first_user, os::PodPlace::users));
  const auto make = [&](const char* kind) {
    if (place.first_user != 0) return Result<>();
    return make_namespace(kind, std::format("{}/{}", place.folder, kind));
  };
  if (place.own_ipc) TRY(make("ipc"));
  const std::string memory = place.folder + "/shm";
  TRY(make_folders(memory, 0711));
  TRY(mount_memory(memory, shared_memory_bytes));
  if (!place.own_network) return {};
  TRY(make("uts"));
  TRY(name_host(place));
  TRY(make("net"));
  TRY(allow_low_ports_and_ping(place));
  return switch_loopback_on(place);
}

Result<> PodGround::remove_place(const std::string& folder) {
  for (const char* kind : {"net", "uts", "ipc", "user"})
    drop_namespace(std::format("{}/{}", folder, kind));
  return remove_tree(folder + "/shm");
}

Result<> PodGround::make_folder(const std::string& path, unsigned mode, os::FileOwner owner) {
  TRY(make_folders(path, 0755));
  return own(path, mode, owner);
}

Result<std::string> PodGround::make_folder_inside(const std::string& root,
                                                  const std::string& path) {
  const Descriptor top = TRY(open_file(root, O_PATH | O_DIRECTORY));
  TRY(make_below(top.get(), "./" + path, 0755, RESOLVE_IN_ROOT));
  const Descriptor found = TRY(open_below(top.get(), path, O_PATH, RESOLVE_IN_ROOT));
  const std::string prefix = TRY(resolved_path(top));
  const std::string whole = TRY(resolved_path(found));
  if (!whole.starts_with(prefix)) return fail(ErrorCode::invalid, path + " leads out of the root");
  return whole.substr(prefix.size());
}

Result<> PodGround::mount_memory(const std::string& path, std::uint64_t bytes_max) {
  struct stat own_facts{};
  struct stat above{};
  if (::stat(path.c_str(), &own_facts) == 0 && ::stat((path + "/..").c_str(), &above) == 0 &&
      own_facts.st_dev != above.st_dev)
    return {};
  const std::string options =
      bytes_max == 0 ? "mode=1777" : std::format("mode=1777,size={}", bytes_max);
  if (::mount("tmpfs", path.c_str(), "tmpfs", MS_NOSUID | MS_NODEV, options.c_str()) != 0)
    return os_failure("mounting memory at " + path);
  return {};
}

Result<> PodGround::bind_part(const std::string& folder, const std::string& part,
                              const std::string& point) {
  if (part.starts_with('/') || std::ranges::contains(split(part, '/'), ".."))
    return fail(ErrorCode::invalid, part + ": expected a path inside the volume");
  TRY(remove_tree(point));
  Descriptor whole = TRY(open_file(folder, O_PATH));
  struct stat top{};
  if (::fstat(whole.get(), &top) != 0) return os_failure("looking at " + folder);
  TRY(make_below(whole.get(), part, top.st_mode & 07777, RESOLVE_BENEATH));
  Descriptor found = TRY(open_below(whole.get(), part, O_PATH, RESOLVE_BENEATH));
  const std::string source = std::format("/proc/self/fd/{}", found.get());
  if (kind_of(source) == "directory") {
    TRY(make_folders(point, 0755));
  } else {
    TRY(make_folders(point.substr(0, point.rfind('/')), 0755));
    TRY(open_file(point, O_RDONLY | O_CREAT));
  }
  if (::mount(source.c_str(), point.c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0)
    return os_failure("binding " + part);
  return {};
}

Result<> PodGround::write_file(const std::string& path, BytesView content, unsigned mode,
                               os::FileOwner owner) {
  const std::string temporary = free_temporary_name(path);
  // O_EXCL: neither a link nor a FIFO that has appeared there since is opened.
  const Descriptor file = TRY(open_file(temporary, O_WRONLY | O_CREAT | O_EXCL, 0600));
  Result<> done = write_at(file.get(), 0, content);
  if (done && (::fchown(file.get(), owner.user, owner.group) != 0 ||
               ::fchmod(file.get(), mode) != 0 || ::rename(temporary.c_str(), path.c_str()) != 0))
    done = os_failure("writing " + path);
  if (!done) ::unlink(temporary.c_str());
  return done;
}

Result<> PodGround::link(const std::string& target, const std::string& path) {
  // Only a replacement needs a temporary name, which a crash would leave behind.
  if (::symlink(target.c_str(), path.c_str()) == 0 || links_to(path, target)) return {};
  const std::string temporary = free_temporary_name(path);
  if (::symlink(target.c_str(), temporary.c_str()) == 0 &&
      ::rename(temporary.c_str(), path.c_str()) == 0)
    return {};
  const Result<> failure = os_failure("linking " + path);
  ::unlink(temporary.c_str());
  return failure;
}

os::Listing PodGround::names_in(const std::string& folder) {
  return boards::names_in(folder);
}

Result<> PodGround::remove_tree(const std::string& path) {
  return linux_os::remove_tree(AT_FDCWD, path);
}

Result<Bytes> PodGround::read_inside(const std::string& root, const std::string& path,
                                     std::size_t bytes_max) {
  Descriptor folder = TRY(open_file(root, O_PATH | O_DIRECTORY));
  const Descriptor found = TRY(open_below(folder.get(), path, O_PATH, RESOLVE_IN_ROOT));
  const Descriptor file = TRY(reopen_regular(found, path));
  struct stat facts{};
  if (::fstat(file.get(), &facts) != 0) return os_failure("looking at " + path);
  const auto size = std::min<std::uint64_t>(bytes_max, static_cast<std::uint64_t>(facts.st_size));
  return read_at(file.get(), 0, static_cast<std::size_t>(size));
}

Result<os::FilePiece> PodGround::read_piece(const std::string& path, std::uint64_t offset,
                                            std::size_t bytes_max) {
  const Descriptor found = TRY(open_file(path, O_PATH));
  const Descriptor file = TRY(reopen_regular(found, path));
  struct stat facts{};
  if (::fstat(file.get(), &facts) != 0) return os_failure("looking at " + path);
  os::FilePiece piece;
  piece.size = static_cast<std::uint64_t>(facts.st_size);
  piece.number = facts.st_ino;
  if (offset >= piece.size) return piece;
  const auto size = std::min<std::uint64_t>(bytes_max, piece.size - offset);
  piece.bytes = TRY(read_at(file.get(), offset, static_cast<std::size_t>(size)));
  return piece;
}

std::string PodGround::kind_of(const std::string& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) != 0) return "";
  switch (facts.st_mode & S_IFMT) {
    case S_IFDIR: return "directory";
    case S_IFREG: return "file";
    case S_IFSOCK: return "socket";
    case S_IFCHR: return "character";
    case S_IFBLK: return "block";
    default: return "other";
  }
}

std::uint64_t PodGround::stamp_of(const std::string& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) != 0) return 0;
  return fnv1a(std::format("{} {} {} {}", facts.st_ino, facts.st_size, facts.st_ctim.tv_sec,
                           facts.st_ctim.tv_nsec));
}

Result<> PodGround::bound_group(const std::string& group, const os::GroupLimits& limits) {
  return boards::bound_group(group, limits);
}

Result<os::GroupUse> PodGround::group_use(const std::string& group) {
  return use_of_group(group);
}

Result<> PodGround::limit_writes(const std::string& group, const std::string& device,
                                 std::uint64_t bytes_per_second) {
  return limit_writes_of_group(group, device, bytes_per_second);
}

Result<> PodGround::remove_group(const std::string& group) {
  return boards::remove_group(group);
}

std::vector<os::DeviceFile> PodGround::devices() {
  std::vector<os::DeviceFile> all;
  add_devices("/dev", all);
  return all;
}

Result<os::DeviceFile> PodGround::device_at(const std::string& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) != 0) return os_failure("looking at " + path);
  if (!S_ISCHR(facts.st_mode) && !S_ISBLK(facts.st_mode))
    return fail(ErrorCode::invalid, path + " is not a device");
  return to_device_file(path, facts);
}

os::MachineFacts PodGround::machine() {
  os::MachineFacts facts;
  facts.root_in_memory = is_root_in_memory();
  facts.processors = static_cast<unsigned>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
  const Bytes memory = read_text("/proc/meminfo").value_or("");
  facts.memory_bytes = kib_in(memory, "MemTotal:") * 1024;
  facts.memory_free_bytes = kib_in(memory, "MemAvailable:") * 1024;
  utsname names{};
  if (::uname(&names) == 0) {
    facts.kernel = names.release;
    const std::string_view machine = names.machine;
    facts.architecture = machine == "x86_64" ? "amd64" : machine == "aarch64" ? "arm64" : "arm";
  }
  const Bytes system = read_text("/etc/os-release").value_or("");
  for (std::string_view line : split(system, '\n')) {
    constexpr std::string_view key = "PRETTY_NAME=\"";
    if (line.starts_with(key) && line.ends_with('"'))
      facts.system = line.substr(key.size(), line.size() - key.size() - 1);
  }
  const auto setting = [](const char* file) {
    return to_number<std::uint64_t>(trim(read_text(file).value_or(""))).value_or(0);
  };
  facts.threads_max =
      std::min(setting("/proc/sys/kernel/threads-max"), setting("/proc/sys/kernel/pid_max"));
  // Some programs close every possible descriptor, so a billion would stall them.
  constexpr rlim_t open_files_max = 1 << 20;
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0)
    facts.open_files_max = std::min(files.rlim_max, open_files_max);
  facts.one_group_tree = is_second_version();
  facts.has_apparmor =
      ::access("/sys/kernel/security/apparmor", F_OK) == 0 &&
      read_text("/sys/module/apparmor/parameters/enabled").value_or("").starts_with('Y');
  // Bit 24 is CAP_SYS_RESOURCE.
  const Bytes own_status = read_text("/proc/self/status").value_or("");
  constexpr std::string_view capability_key = "CapEff:\t";
  const std::size_t at = own_status.find(capability_key);
  std::string_view digits =
      std::string_view(own_status).substr(at == Bytes::npos ? 0 : at + capability_key.size());
  const auto capabilities = take_number<std::uint64_t>(digits, 16).value_or(0);
  facts.capabilities = capabilities;
  if ((capabilities >> 24 & 1) == 0) {
    facts.out_of_memory_score_min =
        to_number<int>(trim(read_text("/proc/self/oom_score_adj").value_or("0"))).value_or(0);
  }
  std::array<char, 4096> program{};
  if (::readlink("/proc/self/exe", program.data(), program.size() - 1) > 0)
    facts.program = program.data();
  facts.machine_id = trim(read_text("/etc/machine-id").value_or(""));
  facts.boot_id = trim(read_text("/proc/sys/kernel/random/boot_id").value_or(""));
  return facts;
}

}  // namespace tripod::boards
