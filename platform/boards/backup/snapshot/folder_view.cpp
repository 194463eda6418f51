#include "platform/boards/backup/snapshot/folder_view.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/major.h>
#include <poll.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <format>
#include <set>

#include "platform/base/check.h"
#include "platform/boards/system/host.h"

namespace tripod::boards {
namespace {

constexpr unsigned fuse_device_minor = 229;
constexpr std::uint32_t fuse_protocol_minor = 31;
constexpr std::uint64_t view_valid_s = 365 * 86'400ULL;
constexpr int room_check_period_ms = 200;

/// The body of an answer, or an errno.
using FuseReply = std::expected<Bytes, int>;

template <typename Message>
Message fuse_message_in(BytesView bytes) {
  Message message{};
  std::memcpy(&message, bytes.data(), std::min(bytes.size(), sizeof message));
  return message;
}

template <typename Message>
Bytes fuse_bytes_of(const Message& message) {
  return Bytes(reinterpret_cast<const char*>(&message), sizeof message);
}

std::string_view fuse_name_in(BytesView bytes) {
  return bytes.substr(0, bytes.find('\0'));
}

FuseReply fuse_greeting(const fuse_init_in& kernel) {
  fuse_init_out out{};
  out.major = FUSE_KERNEL_VERSION;
  out.minor = fuse_protocol_minor;
  out.max_readahead = kernel.max_readahead;
  out.flags = kernel.flags & (FUSE_DO_READDIRPLUS | FUSE_ASYNC_READ);
  out.max_write = 4096;
  out.time_gran = 1;
  return fuse_bytes_of(out);
}

/// A request with the size 0 asks for the size.
FuseReply sized_fuse_reply(Bytes value, std::uint32_t size) {
  if (size == 0)
    return fuse_bytes_of(fuse_getxattr_out{static_cast<std::uint32_t>(value.size()), 0});
  if (value.size() > size) return std::unexpected(ERANGE);
  return value;
}

FuseReply attribute_reply(const ScannedFile& file, BytesView body) {
  if (!file.details) return std::unexpected(ENODATA);
  const auto& attributes = file.details->attributes;
  const auto found = attributes.find(fuse_name_in(body.substr(sizeof(fuse_getxattr_in))));
  if (found == attributes.end()) return std::unexpected(ENODATA);
  return sized_fuse_reply(found->second, fuse_message_in<fuse_getxattr_in>(body).size);
}

Result<Descriptor> open_fuse_device(const std::string& scratch) {
  constexpr int flags = O_RDWR | O_NONBLOCK;
  Result<Descriptor> device = open_file("/dev/fuse", flags);
  if (device || device.error() != ErrorCode::not_found) return device;
  // devtmpfs has no node until the module is loaded, and opening a node loads it.
  TRY(make_folders(scratch, 0700));
  if (::mount("tmpfs", scratch.c_str(), "tmpfs", MS_NOSUID | MS_NOEXEC, "mode=0700") != 0)
    return os_failure("mounting " + scratch);
  const std::string node = scratch + "/fuse";
  if (::mknod(node.c_str(), S_IFCHR | 0600, makedev(MISC_MAJOR, fuse_device_minor)) == 0)
    device = open_file(node, flags);
  ::umount2(scratch.c_str(), MNT_DETACH);
  return device;
}

Result<> mount_fuse(const Descriptor& device, const std::string& point) {
  TRY(make_folders(point, 0755));
  const std::string data = std::format("fd={},rootmode={:o},user_id={},group_id={}", device.get(),
                                       S_IFDIR, ::getuid(), ::getgid());
  if (::mount("tripod", point.c_str(), "fuse",
              MS_RDONLY | MS_NODEV | MS_NOSUID | MS_NOEXEC | MS_NOSYMFOLLOW, data.c_str()) != 0)
    return os_failure("mounting FUSE on " + point);
  return {};
}

/// A container's policy may allow the device, but not the mount.
Result<> try_fuse_mount(const std::string& scratch) {
  const std::string point = scratch + "-trial";
  Descriptor device = TRY(open_fuse_device(scratch));
  TRY(mount_fuse(device, point));
  device.reset();
  ::umount2(point.c_str(), MNT_DETACH);
  ::rmdir(point.c_str());
  return {};
}

}  // namespace

/// A node's id is the address of its ScannedFile.
class FolderView::Server {
 public:
  Server(Descriptor device, const FolderScan& scan, StagedFiles& staged, Options options)
      : device_(std::move(device)), scan_(scan), staged_(staged), options_(std::move(options)) {}

  void run();

  std::atomic<bool> must_end = false;
  Outcome outcome = Outcome::served;

 private:
  void handle(BytesView request);
  FuseReply answer(const fuse_in_header& header, BytesView body);
  fuse_attr attributes_of(const ScannedFile& file) const;
  fuse_entry_out entry_of(const ScannedFile& file) const;
  FuseReply look_up(const ScannedFile& folder, std::string_view name) const;
  FuseReply list(const ScannedFile& folder, const fuse_read_in& wanted) const;
  FuseReply list_attributes(const ScannedFile& file, std::uint32_t size);
  FuseReply open(const ScannedFile& file);
  FuseReply read(const ScannedFile& file, const fuse_read_in& wanted);
  FuseReply refuse(int error);

  Descriptor device_;
  const FolderScan& scan_;
  StagedFiles& staged_;
  Options options_;
  std::uint64_t unsealed_epoch_ = ::arc4random();
  std::map<std::uint64_t, Descriptor> originals_;  // by handle; a staged file has none
  std::uint64_t handles_ = 0;
  std::set<const ScannedFile*> listed_;  // the reader knows the names of their attributes
  pid_t reader_ = 0;                     // the thread that has made the current request
};

void FolderView::Server::run() {
  Bytes request(FUSE_MIN_READ_BUFFER, '\0');
  while (!must_end) {
    if (staged_.is_in_the_way()) staged_.clear();
    pollfd wanted{device_.get(), POLLIN, 0};
    if (::poll(&wanted, 1, room_check_period_ms) <= 0) continue;
    const ssize_t size = ::read(device_.get(), request.data(), request.size());
    if (size < 0 && (errno == EAGAIN || errno == EINTR || errno == ENOENT)) continue;
    if (size < 0) break;
    handle(BytesView(request).substr(0, static_cast<std::size_t>(size)));
  }
  if (!must_end) outcome = Outcome::failed;
  device_.reset();
}

void FolderView::Server::handle(BytesView request) {
  CHECK(request.size() >= sizeof(fuse_in_header));
  const auto header = fuse_message_in<fuse_in_header>(request);
  if (header.opcode == FUSE_FORGET || header.opcode == FUSE_BATCH_FORGET ||
      header.opcode == FUSE_INTERRUPT)
    return;
  reader_ = static_cast<pid_t>(header.pid);
  FuseReply reply = answer(header, request.substr(sizeof header));
  const iovec body = reply ? iovec{reply->data(), reply->size()} : iovec{};
  fuse_out_header out{static_cast<std::uint32_t>(sizeof out + body.iov_len),
                      reply ? 0 : -reply.error(), header.unique};
  const iovec parts[] = {{&out, sizeof out}, body};
  std::ignore = ::writev(device_.get(), parts, 2);  // it fails if the request was aborted
}

FuseReply FolderView::Server::answer(const fuse_in_header& header, BytesView body) {
  const ScannedFile& file =
      header.nodeid <= FUSE_ROOT_ID
          ? scan_.root()
          : *std::bit_cast<const ScannedFile*>(static_cast<std::uintptr_t>(header.nodeid));
  switch (header.opcode) {
    case FUSE_INIT: return fuse_greeting(fuse_message_in<fuse_init_in>(body));
    case FUSE_LOOKUP: return look_up(file, fuse_name_in(body));
    case FUSE_GETATTR: return fuse_bytes_of(fuse_attr_out{view_valid_s, 0, 0, attributes_of(file)});
    case FUSE_READLINK: return file.details->path;
    case FUSE_READDIRPLUS: return list(file, fuse_message_in<fuse_read_in>(body));
    case FUSE_LISTXATTR: return list_attributes(file, fuse_message_in<fuse_getxattr_in>(body).size);
    case FUSE_GETXATTR: return attribute_reply(file, body);
    case FUSE_OPEN: return open(file);
    case FUSE_READ: return read(file, fuse_message_in<fuse_read_in>(body));
    case FUSE_RELEASE: originals_.erase(fuse_message_in<fuse_release_in>(body).fh); return Bytes();
    case FUSE_STATFS: return fuse_bytes_of(fuse_statfs_out{});
    default: return std::unexpected(ENOSYS);  // the kernel then opens folders by itself
  }
}

fuse_attr FolderView::Server::attributes_of(const ScannedFile& file) const {
  constexpr std::uint64_t second = 1'000'000'000;
  const FileStatus& status = file.status;
  const bool is_device = S_ISCHR(status.mode) || S_ISBLK(status.mode);
  const bool is_reusable = file.is_sealed || !S_ISREG(status.mode);
  const std::uint64_t shift = 1 + (is_reusable ? options_.epoch : unsealed_epoch_) % (second - 1);
  const auto ctime = static_cast<std::uint64_t>(std::max<std::int64_t>(status.ctime_ns, 0));
  fuse_attr out{};
  out.ino = status.inode;
  out.size = is_device ? 0 : status.size;
  out.rdev = is_device ? static_cast<std::uint32_t>(status.size) : 0;
  out.blocks = (out.size + S_BLKSIZE - 1) / S_BLKSIZE;
  out.atime = out.mtime = static_cast<std::uint64_t>(status.mtime_s);
  out.atimensec = out.mtimensec = status.mtime_ns;
  out.ctime = ctime / second;
  out.ctimensec = static_cast<std::uint32_t>((ctime + shift) % second);
  out.mode = status.mode;
  out.nlink = status.links;
  out.uid = status.user;
  out.gid = status.group;
  return out;
}

fuse_entry_out FolderView::Server::entry_of(const ScannedFile& file) const {
  fuse_entry_out out{};
  out.nodeid = std::bit_cast<std::uintptr_t>(&file);
  out.entry_valid = out.attr_valid = view_valid_s;
  out.attr = attributes_of(file);
  return out;
}

FuseReply FolderView::Server::look_up(const ScannedFile& folder, std::string_view name) const {
  CHECK(S_ISDIR(folder.status.mode));
  const std::vector<ScannedFile>& children = folder.details->children;
  const auto found = std::ranges::lower_bound(children, name, std::less(), &ScannedFile::name);
  if (found == children.end() || found->name != name) return std::unexpected(ENOENT);
  return fuse_bytes_of(entry_of(*found));
}

FuseReply FolderView::Server::list(const ScannedFile& folder, const fuse_read_in& wanted) const {
  CHECK(S_ISDIR(folder.status.mode));
  const std::vector<ScannedFile>& children = folder.details->children;
  Bytes out;
  for (std::uint64_t index = wanted.offset; index < children.size(); ++index) {
    const ScannedFile& file = children[static_cast<std::size_t>(index)];
    const std::size_t end =
        out.size() + FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET_DIRENTPLUS + file.name.size());
    if (end > wanted.size) break;
    fuse_direntplus entry{};
    entry.entry_out = entry_of(file);
    entry.dirent.ino = file.status.inode;
    entry.dirent.off = index + 1;
    entry.dirent.namelen = static_cast<std::uint32_t>(file.name.size());
    entry.dirent.type = IFTODT(file.status.mode);
    out.append(fuse_bytes_of(entry)).append(file.name).resize(end);
  }
  return out;
}

FuseReply FolderView::Server::list_attributes(const ScannedFile& file, std::uint32_t size) {
  if (!file.details || file.details->attributes.empty()) {
    // After ENOSYS the kernel asks no more, which spares a request for each remaining file.
    if (listed_.size() == scan_.totals().with_attributes) return std::unexpected(ENOSYS);
    return sized_fuse_reply({}, size);
  }
  Bytes names;
  for (const auto& [name, value] : file.details->attributes) names.append(name).push_back('\0');
  if (names.size() <= size) listed_.insert(&file);
  return sized_fuse_reply(std::move(names), size);
}

FuseReply FolderView::Server::open(const ScannedFile& file) {
  const bool is_exact = options_.content == Content::exact;
  fuse_open_out out{};
  out.fh = ++handles_;
  if (is_exact && staged_.has(file)) return fuse_bytes_of(out);
  Result<Descriptor> original = scan_.open_regular(file);
  if (!original && original.error() != ErrorCode::not_found) return refuse(EIO);
  const bool is_usable = original && (options_.content == Content::live ||
                                      (file.is_sealed && scan_.is_unchanged(file, *original)));
  if (!is_usable) return refuse(ENOENT);
  if (!is_exact) out.open_flags = FOPEN_DIRECT_IO;  // reads then go beyond the scanned size
  originals_[out.fh] = std::move(*original);
  return fuse_bytes_of(out);
}

FuseReply FolderView::Server::read(const ScannedFile& file, const fuse_read_in& wanted) {
  const auto original = originals_.find(wanted.fh);
  const bool is_staged = original == originals_.end();
  if (is_staged && !staged_.has(file)) return refuse(EIO);
  Bytes out(wanted.size, '\0');
  const Result<std::size_t> size = is_staged ? staged_.read(file, wanted.offset, out)
                                             : read_up_to(original->second, wanted.offset, out);
  if (!size) return refuse(EIO);
  // A write sets the ctime before it changes the content.
  if (!is_staged && options_.content == Content::exact &&
      !scan_.is_unchanged(file, original->second))
    return refuse(EIO);
  out.resize(*size);
  return out;
}

FuseReply FolderView::Server::refuse(int error) {
  if (options_.content == Content::exact && outcome == Outcome::served) {
    const bool is_killed = reader_ > 1 && ::kill(reader_, SIGKILL) == 0;
    outcome = is_killed ? Outcome::reader_killed : Outcome::failed;
  }
  return std::unexpected(error);
}

Result<std::vector<Descriptor>> FolderView::open_devices(std::size_t count,
                                                         const std::string& scratch) {
  TRY(try_fuse_mount(scratch));
  std::vector<Descriptor> devices(count);
  for (Descriptor& device : devices) device = TRY(open_fuse_device(scratch));
  const pid_t parent = ::getpid();
  const pid_t holder = ::fork();
  if (holder < 0) return os_failure("starting a process");
  if (holder > 0) return devices;
  end_with_parent();
  while (::getppid() == parent) ::pause();
  ::_exit(0);
}

Result<std::unique_ptr<FolderView>> FolderView::mount(Descriptor device, const FolderScan& scan,
                                                      StagedFiles& staged, Options options) {
  CHECK(S_ISDIR(scan.root().status.mode));
  TRY(mount_fuse(device, options.point));
  std::unique_ptr<FolderView> view(new FolderView());
  view->point_ = options.point;
  view->server_ = std::make_unique<Server>(std::move(device), scan, staged, std::move(options));
  view->thread_ = std::thread([server = view->server_.get()] { server->run(); });
  return view;
}

FolderView::FolderView() = default;

FolderView::~FolderView() {
  close();
}

FolderView::Outcome FolderView::close() {
  if (thread_.joinable()) {
    server_->must_end = true;
    ::umount2(point_.c_str(), MNT_FORCE | MNT_DETACH);
    thread_.join();
  }
  return server_->outcome;
}

}  // namespace tripod::boards
