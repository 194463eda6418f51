#include "platform/boards/containers/keeper.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <set>

#include "platform/base/text.h"
#include "platform/boards/containers/console_socket.h"
#include "platform/boards/containers/container_pipes.h"
#include "platform/boards/containers/frames.h"
#include "platform/boards/containers/groups.h"
#include "platform/boards/containers/log_file.h"
#include "platform/boards/containers/log_lines.h"
#include "platform/boards/containers/runtime.h"
#include "platform/boards/supervise/child.h"
#include "platform/linux/child_process.h"
#include "platform/linux/net/tcp_stream.h"
#include "platform/linux/terminal.h"

namespace tripod::boards {
namespace {

constexpr std::size_t queue_bytes_max = 256 * 1024;  // of who is attached
constexpr std::size_t strays_max = 256;
constexpr int last_pieces_max = 64;  // a mebibyte: what pipes may hold
constexpr Duration read_timeout = std::chrono::milliseconds(5);
constexpr Duration pending_read_interval = std::chrono::milliseconds(20);
constexpr Duration last_read_timeout = std::chrono::seconds(2);
constexpr std::string_view unknown = "unknown";
constexpr std::string_view not_started = "128";
constexpr int code_tries_max = 20;
constexpr int beginnings_max = 20;  // of one container whose runtime is killed again and again
constexpr Duration code_pause = std::chrono::milliseconds(20);

int pid_in(const std::string& folder) {
  const auto text = read_text(folder + "/pid", 32);
  return text ? to_number<int>(trim(*text)).value_or(0) : 0;
}

/// The process is that container's, and no later one with its number.
bool is_of(int pid, const std::string& folder) {
  const auto groups = read_text(std::format("/proc/{}/cgroup", pid), 16 * 1024);
  return pid > 0 && groups && groups->contains(id_of(folder));
}

bool exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

/// The process is still the runtime's copy of itself: it has not called exec since it was forked.
bool awaits_start(int pid) {
  constexpr unsigned forked_without_exec = 0x40;  // PF_FORKNOEXEC
  constexpr std::size_t flags_field = 7;          // behind the name; proc_pid_stat(5)
  const Bytes text = read_text(std::format("/proc/{}/stat", pid), 1024).value_or("");
  const auto fields = split(std::string_view(text).substr(text.rfind(')') + 1), ' ');
  return fields.size() > flags_field &&
         (to_number<unsigned>(fields[flags_field]).value_or(0) & forked_without_exec) != 0;
}

/// Kills a container whose program has not begun. False: it has begun, and goes on.
bool call_off(int pid, const std::string& folder) {
  if (!awaits_start(pid)) return false;
  ::kill(pid, SIGSTOP);  // so that it does not begin between the look and the kill
  const bool waits = awaits_start(pid);
  if (waits) ::unlink((folder + "/pid").c_str());
  ::kill(pid, waits ? SIGKILL : SIGCONT);
  return waits;
}

void write_end(const std::string& folder, std::string_view code, WallTime now) {
  const std::string path = folder + "/end";
  std::ignore = write_text(path + ".new", std::format("{} {}\n", code, to_rfc3339_micro(now)));
  ::rename((path + ".new").c_str(), path.c_str());
}

Result<> make_pipe(const std::string& path) {
  if (::mkfifo(path.c_str(), 0600) != 0 && errno != EEXIST) return os_failure("making " + path);
  return {};
}

/// As linux/pidfd.h has it; older headers do not.
struct ProcessInfo {
  std::uint64_t mask = 0;
  std::uint64_t group = 0;
  std::array<std::uint32_t, 11> ids{};
  std::int32_t exit_code = 0;
};

std::optional<int> exit_code_of(int process) {
  constexpr std::uint64_t exit_mask = 1 << 3;
  constexpr unsigned long get_info = _IOWR(0xFF, 11, ProcessInfo);
  ProcessInfo info{.mask = exit_mask};
  if (::ioctl(process, get_info, &info) != 0 || (info.mask & exit_mask) == 0) return std::nullopt;
  const int status = info.exit_code;
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

[[noreturn]] void become(char* const* arguments, const std::array<Descriptor, 3>& ends,
                         const std::string& hidden, int keeper) {
  // The next keeper must not find a runtime at work that it does not know of.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != keeper) ::_exit(1);
  ::setsid();
  for (int i = 0; i < 3; ++i) ::dup2(ends[static_cast<std::size_t>(i)].get(), i);
  ::signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  if (!hidden.empty()) linux_os::hide_mount(hidden.c_str());
  ::execvp(arguments[0], arguments);
  constexpr std::string_view text = "crun is not there; install Debian's package crun\n";
  std::ignore = ::write(STDERR_FILENO, text.data(), text.size());
  ::_exit(127);
}

/// It is nobody's part: what bounds or ends the server has no say here, and what containers leave
/// behind comes to it.
void stand_alone() {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
  std::ignore = write_text("/proc/self/oom_score_adj", "-999");
  join_root_group();
}

}  // namespace

std::string keeper_socket(const std::string& folder) {
  return folder + "/keeper";
}

Result<> write_order(const std::string& folder, std::string_view log, std::string_view flags) {
  const std::string path = folder + "/order";
  TRY(write_text(path + ".new", std::format("{}\t{}\n", log, flags)));
  if (::rename((path + ".new").c_str(), path.c_str()) != 0) return os_failure("writing " + path);
  return {};
}

struct Keeper::Source {
  explicit Source(bool of_errors) : errors(of_errors), lines(of_errors ? "stderr" : "stdout") {}
  bool errors;
  LogLines lines;
  std::optional<OutputReader> file;
  std::unique_ptr<os::Operation> watch;
};

struct Keeper::Kept final : os::StreamObserver {
  Kept(linux_os::Loop& own_loop, std::string own_folder, LogFile own_log, std::string_view given)
      : loop(own_loop), folder(std::move(own_folder)), log(std::move(own_log)), flags(given) {}
  bool has(char flag) const { return flags.contains(flag); }
  void adopt_input(Descriptor file) {
    input = linux_os::adopt_stream(loop, file.release());
    input->start(*this);
    input->set_reading(false);
  }
  void end_input() {
    input_ends = true;
    if (input && input->queued_bytes() == 0) input.reset();
  }

  // Of the input, of which nothing is read.
  void on_data(BytesView) override {}
  void on_drained() override;
  void on_closed(Error) override {}

  linux_os::Loop& loop;
  std::string folder;
  LogFile log;
  std::string flags;
  int runtime = 0;  // while it starts the container
  int process = 0;  // the container's first, once its program runs
  Stage stage = Stage::creating;
  int beginnings = 0;
  int early_signal = 0;  // came before the program ran
  Source output{false};
  Source errors{true};
  std::unique_ptr<ConsoleSocket> console;  // until the terminal has come
  /// Without it, the terminal would end while the container has it closed, as systemd does.
  Descriptor terminal_peer;
  std::unique_ptr<os::Stream> input;
  bool input_ends = false;  // once everything is written
  std::unique_ptr<os::Operation> input_end;
  Connection* asker = nullptr;
  std::set<Connection*> attached;
  Descriptor adopted;
  std::unique_ptr<os::Operation> watch;
};

/// Somebody who gives orders, or who is attached to one container.
class Keeper::Connection final : public os::StreamObserver {
 public:
  Connection(Keeper& keeper, std::unique_ptr<os::Stream> stream)
      : keeper_(keeper), stream_(std::move(stream)) {
    stream_->start(*this);
  }

  void say(std::string line) { stream_->write(std::move(line += '\n')); }
  void send(FrameKind kind, BytesView content) {
    Bytes frame;
    append_frame(frame, kind, content);
    stream_->write(std::move(frame));
  }
  bool is_full() const { return stream_->queued_bytes() > queue_bytes_max; }
  void set_reading(bool enabled) { stream_->set_reading(enabled); }
  /// The folder of the container that it is attached to; empty: none.
  std::string attached;
  bool has_written = false;

 private:
  void on_data(BytesView data) override {
    buffer_ += data;
    BytesView rest = buffer_;
    while (true) {
      if (!attached.empty()) {
        const auto frame = take_frame(rest);
        if (!frame) break;
        take(*frame);
        continue;
      }
      const std::size_t end = rest.find('\n');
      if (end == BytesView::npos) break;
      keeper_.obey(*this, split(rest.substr(0, end), '\t'));
      rest.remove_prefix(end + 1);
    }
    buffer_.erase(0, buffer_.size() - rest.size());
  }

  void take(const Frame& frame) {
    const auto found = keeper_.kept_.find(attached);
    if (found == keeper_.kept_.end()) return;
    Kept& kept = *found->second;
    if (frame.kind == FrameKind::size) {
      const auto words = split(frame.content, ' ');
      if (words.size() != 2 || !kept.has('t') || !kept.output.file) return;
      linux_os::resize_terminal(kept.output.file->descriptor(),
                                to_number<unsigned short>(words[0]).value_or(80),
                                to_number<unsigned short>(words[1]).value_or(24));
    } else if (kept.input && frame.kind == FrameKind::input) {
      has_written = true;
      kept.input->write(Bytes(frame.content));
      if (kept.input->queued_bytes() > queue_bytes_max) set_reading(false);
    } else if (kept.input && frame.kind == FrameKind::end_of_input) {
      // Without stdinOnce the input stays open for the next client, and only this session ends.
      if (!kept.has('o')) return send(FrameKind::ended, "");
      kept.has('t') ? kept.input->write("\x04") : kept.end_input();
    }
  }

  void on_drained() override {
    const auto found = keeper_.kept_.find(attached);
    if (found == keeper_.kept_.end()) return;
    for (Source* source : {&found->second->output, &found->second->errors})
      if (source->file && !source->watch) keeper_.watch(*found->second, *source);
  }
  void on_closed(Error) override {
    keeper_.loop_.post([this] { keeper_.remove(*this); });
  }

  Keeper& keeper_;
  std::unique_ptr<os::Stream> stream_;
  Bytes buffer_;
};

void Keeper::Kept::on_drained() {
  // The stream must not go while it calls.
  if (input_ends) input_end = loop.call_at(loop.now(), [this] { input.reset(); });
  for (Connection* one : attached) one->set_reading(true);
}

Keeper::Keeper(linux_os::Loop& loop, std::string folder, Descriptor lock)
    : loop_(loop),
      folder_(std::move(folder)),
      lock_(std::move(lock)),
      hidden_groups_(hidden_groups()) {}

Keeper::~Keeper() = default;

Result<std::unique_ptr<Keeper>> Keeper::open(linux_os::Loop& loop, std::string folder) {
  TRY(make_folders(folder, 0700));
  Descriptor lock = TRY(open_file(folder + "/lock", O_RDWR | O_CREAT));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::conflict, folder + " already has a container shim");
  std::unique_ptr<Keeper> keeper(new Keeper(loop, std::move(folder), std::move(lock)));
  keeper->socket_store_ = TRY(SocketStore::open(loop, keeper->folder_));
  TRY(keeper->listen());
  stand_alone();
  loop.on_signal(SIGCHLD, [self = keeper.get()] { self->reap(); });
  keeper->look();
  return keeper;
}

Result<> Keeper::listen() {
  const std::string path = keeper_socket(folder_);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path)
    return fail(ErrorCode::invalid, path + ": too long for a socket");
  std::memcpy(address.sun_path, path.data(), path.size());
  ::unlink(path.c_str());
  socket_ = Descriptor(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  if (!socket_ || ::bind(socket_.get(), generic, sizeof address) != 0 ||
      ::chmod(path.c_str(), 0600) != 0 || ::listen(socket_.get(), 64) != 0)
    return os_failure("listening at " + path);
  socket_watch_ = loop_.on_readable(socket_.get(), [this] { accept(); });
  return {};
}

void Keeper::accept() {
  while (true) {
    const int one = ::accept4(socket_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (one < 0) return;
    connections_.push_back(std::make_unique<Connection>(*this, linux_os::adopt_stream(loop_, one)));
  }
}

void Keeper::remove(Connection& connection) {
  if (const auto found = kept_.find(connection.attached); found != kept_.end()) {
    Kept& kept = *found->second;
    kept.attached.erase(&connection);
    if (kept.has('o') && connection.has_written) kept.end_input();
    connection.attached.clear();
    for (Source* source : {&kept.output, &kept.errors})
      if (source->file && !source->watch) watch(kept, *source);
  }
  for (const auto& [folder, kept] : kept_)
    if (kept->asker == &connection) kept->asker = nullptr;
  std::erase_if(connections_, [&](const auto& one) { return one.get() == &connection; });
}

/// What ran on after the keeper before this one, and what a server ordered just before it died.
void Keeper::look() {
  for (const std::string& name : os::empty_on_error(names_in(folder_))) {
    const std::string folder = std::format("{}/{}", folder_, name);
    if (!kept_.contains(folder) && exists(folder + "/order") && !exists(folder + "/end"))
      take(folder, nullptr);
  }
}

/// Goes on with a container from where its folder says that it is.
void Keeper::take(const std::string& folder, Connection* asker) {
  const Bytes order = read_text(folder + "/order", 4096).value_or("");
  const auto words = split(trim(order), '\t');
  const int pid = pid_in(folder);
  const bool lost = words.size() < 2 || (pid > 0 && !is_of(pid, folder));
  auto log = lost ? fail(ErrorCode::not_found, "it is gone") : LogFile::open(std::string(words[0]));
  if (!log) {
    write_end(folder, lost ? unknown : not_started, loop_.wall_now());
    if (asker != nullptr) asker->say(std::format("failed\t{}\t{}", folder, log.error().message));
    return tell_end(folder);
  }
  Kept& kept = *(kept_[folder] = std::make_unique<Kept>(loop_, folder, std::move(*log), words[1]));
  if (pid > 0 && !call_off(pid, folder)) {
    kept.process = pid;
    if (asker != nullptr) asker->say("ran\t" + folder);
    return watch_adopted(kept);
  }
  kept.asker = asker;
  const bool tried = exists(folder + "/tried");
  std::ignore = write_text(folder + "/tried", "");
  enter(kept, tried ? Stage::clearing : Stage::creating);
}

void Keeper::watch_adopted(Kept& kept) {
  for (auto [source, name] : {std::pair(&kept.output, "out"), std::pair(&kept.errors, "err")}) {
    auto file = open_file(std::format("{}/{}", kept.folder, name), O_RDONLY | O_NONBLOCK);
    if (!file) continue;
    source->file.emplace(std::move(*file));
    watch(kept, *source);
  }
  kept.adopted = Descriptor(static_cast<int>(::syscall(SYS_pidfd_open, kept.process, 0)));
  if (kept.adopted) {
    kept.watch = loop_.on_readable(kept.adopted.get(), [this, &kept] { ask_for_code(kept, 0); });
  } else {
    loop_.post([this, &kept] { ended(kept, unknown); });
  }
}

/// Somebody else is told how it ended; the kernel repeats it, from Linux 6.15 on, once that one has
/// heard.
void Keeper::ask_for_code(Kept& kept, int tries) {
  if (const auto code = exit_code_of(kept.adopted.get())) return ended(kept, std::to_string(*code));
  if (tries >= code_tries_max) return ended(kept, unknown);
  kept.watch = loop_.call_at(loop_.now() + code_pause,
                             [this, &kept, tries] { ask_for_code(kept, tries + 1); });
}

void Keeper::obey(Connection& asker, const Words& words) {
  if (words[0] == "rest" && kept_.empty()) return loop_.stop();
  if (words[0] == "look" && words.size() == 1) socket_store_->drop_unused();
  if (words[0] == "look") return look();
  if (words.size() < 2) return;
  const std::string folder(words[1]);
  const auto found = kept_.find(folder);
  if (words[0] == "attach") {
    asker.attached = folder;
    if (found == kept_.end()) return asker.send(FrameKind::ended, "");
    found->second->attached.insert(&asker);
  } else if (words[0] == "signal" && words.size() > 2 && found != kept_.end()) {
    const int number = to_number<int>(words[2]).value_or(SIGTERM);
    if (found->second->process > 0) ::kill(found->second->process, number);
    if (found->second->process == 0) found->second->early_signal = number;
  } else if (words[0] == "run" && words.size() > 3) {
    if (found != kept_.end() && found->second->process == 0) {
      found->second->asker = &asker;
    } else if (found != kept_.end() || exists(folder + "/end")) {
      asker.say("ran\t" + folder);
    } else {
      // Servers of older releases leave that to the keeper.
      if (!exists(folder + "/order")) std::ignore = write_order(folder, words[2], words[3]);
      take(folder, &asker);
    }
  }
}

Result<> Keeper::open_streams(Kept& kept, std::array<Descriptor, 3>& ends) {
  for (auto [source, name, end] :
       {std::tuple(&kept.output, "out", &ends[1]), std::tuple(&kept.errors, "err", &ends[2])}) {
    const std::string path = std::format("{}/{}", kept.folder, name);
    TRY(make_pipe(path));
    source->file.emplace(TRY(open_file(path, O_RDONLY | O_NONBLOCK)));
    // It reads, too: so nothing breaks while there is no keeper.
    *end = TRY(open_file(path, O_RDWR));
  }
  kept.console.reset();
  if (kept.has('t')) {
    kept.console =
        TRY(ConsoleSocket::listen(std::format("{}/console-{:.12}", folder_, id_of(kept.folder))));
  }
  if (kept.has('t') || !kept.has('i')) {
    ends[0] = TRY(open_file("/dev/null", O_RDONLY));
    return {};
  }
  const std::string path = kept.folder + "/in";
  TRY(make_pipe(path));
  const Descriptor both = TRY(open_file(path, O_RDWR));  // so that the next two do not wait
  ends[0] = TRY(open_file(path, O_RDONLY));
  Descriptor ours = TRY(open_file(path, O_WRONLY));
  kept.adopt_input(TRY(relay_input(std::move(ours))));
  return {};
}

/// The runtime has sent it while it created the container.
Result<> Keeper::take_terminal(Kept& kept) {
  Descriptor terminal = TRY(std::exchange(kept.console, nullptr)->take());
  if (!terminal) return fail(ErrorCode::io, "crun has sent no terminal");
  if (kept.has('i')) kept.adopt_input(Descriptor(::fcntl(terminal.get(), F_DUPFD_CLOEXEC, 3)));
  kept.terminal_peer =
      Descriptor(::ioctl(terminal.get(), TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC));
  kept.output.file.emplace(std::move(terminal));
  return {};
}

void Keeper::enter(Kept& kept, Stage stage) {
  kept.stage = stage;
  if (auto called = call_runtime(kept); !called) refuse(kept, called.error().message);
}

/// A container is created first and started then. Whoever is killed in between, the file `pid` and
/// the process itself tell whether its program has begun.
Result<> Keeper::call_runtime(Kept& kept) {
  std::array<Descriptor, 3> ends;
  std::vector<std::string> words{"start"};
  if (kept.stage == Stage::clearing) words = {"delete", "--force"};
  if (kept.stage == Stage::creating) {
    TRY(open_streams(kept, ends));
    words = {"create", "--pid-file=" + kept.folder + "/pid", "--bundle=" + kept.folder};
    if (kept.console) words.push_back(kept.console->option());
  } else {
    for (Descriptor& end : ends) end = TRY(open_file("/dev/null", O_RDWR));
  }
  words.push_back(id_of(kept.folder));
  words = runtime_command(std::move(words));
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const int keeper = ::getpid();
  const int pid = linux_os::fork_without_handlers();
  if (pid < 0) return os_failure("starting crun");
  if (pid == 0) become(arguments.data(), ends, hidden_groups_, keeper);
  kept.runtime = pid;
  return {};
}

/// The runtime was killed before the container's program began.
void Keeper::begin_again(Kept& kept) {
  if (++kept.beginnings > beginnings_max) return refuse(kept, "crun was killed again and again");
  kept.watch.reset();
  enter(kept, Stage::clearing);
}

void Keeper::reap() {
  std::vector<ChildEnd> ends = reap_children();
  // Runtimes go last: runtime_ended() needs the exit code of a container that was reaped with it.
  std::ranges::stable_partition(ends, [&](const ChildEnd& end) {
    return std::ranges::none_of(
        kept_, [&](const auto& entry) { return entry.second->runtime == end.pid; });
  });
  for (const ChildEnd& end : ends) {
    const int code = end.signal != 0 ? 128 + end.signal : end.exit_code;
    const auto found = std::ranges::find_if(kept_, [&](const auto& entry) {
      return entry.second->runtime == end.pid || entry.second->process == end.pid;
    });
    if (found == kept_.end()) {
      if (strays_.size() >= strays_max) strays_.clear();
      strays_[end.pid] = code;
    } else if (found->second->runtime == end.pid) {
      runtime_ended(*found->second, code, end.signal == SIGKILL);
    } else {
      ended(*found->second, std::to_string(code));
    }
  }
  // Numbers are given again: an old end is not that of a later container.
  if (std::ranges::none_of(kept_, [](const auto& entry) { return entry.second->runtime != 0; }))
    strays_.clear();
}

void Keeper::runtime_ended(Kept& kept, int code, bool killed) {
  kept.runtime = 0;
  if (kept.stage == Stage::clearing)
    return killed ? begin_again(kept) : enter(kept, Stage::creating);
  const int pid = pid_in(kept.folder);
  if (kept.stage == Stage::creating && code == 0 && pid > 0) {
    const Result<> taken = kept.console ? take_terminal(kept) : Result<>();
    if (taken) return enter(kept, Stage::starting);
    call_off(pid, kept.folder);
    return refuse(kept, taken.error().message);
  }
  if (pid == 0 || (code != 0 && call_off(pid, kept.folder))) {
    if (killed) return begin_again(kept);
    const auto said = kept.errors.file ? kept.errors.file->read(last_read_timeout) : Bytes();
    return refuse(kept, said && !trim(*said).empty() ? trim(*said) : "crun failed");
  }
  if (kept.process == 0) runs(kept);
  if (const auto stray = strays_.extract(pid)) return ended(kept, std::to_string(stray.mapped()));
  if (::kill(pid, 0) != 0) ended(kept, unknown);  // the runtime has reaped it
}

void Keeper::refuse(Kept& kept, std::string_view why) {
  std::string text(why);
  std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\t' || c == '\r'; }, ' ');
  write_end(kept.folder, not_started, loop_.wall_now());  // whoever asked may be gone
  if (kept.asker != nullptr) {
    kept.asker->say(std::format("failed\t{}\t{}", kept.folder, text));
  } else {
    tell_end(kept.folder);
  }
  kept_.erase(std::string(kept.folder));
}

void Keeper::runs(Kept& kept) {
  kept.process = pid_in(kept.folder);
  if (kept.early_signal != 0) ::kill(kept.process, kept.early_signal);
  for (Source* source : {&kept.output, &kept.errors})
    if (source->file) watch(kept, *source);
  if (kept.asker != nullptr) kept.asker->say("ran\t" + kept.folder);
  kept.asker = nullptr;
}

void Keeper::watch(Kept& kept, Source& source) {
  const bool was_pending = source.file->is_pending();
  const auto read = [this, &kept, &source, was_pending] {
    if (hear(kept, source, was_pending ? Duration() : read_timeout) == Heard::end) {
      source.watch.reset();
      source.file.reset();
    } else if (std::ranges::any_of(kept.attached, &Connection::is_full)) {
      source.watch.reset();  // until it has taken what was sent
    } else if (was_pending || source.file->is_pending()) {
      watch(kept, source);
    }
  };
  source.watch.reset();
  source.watch = was_pending ? loop_.call_at(loop_.now() + pending_read_interval, read)
                             : loop_.on_readable(source.file->descriptor(), read);
}

Keeper::Heard Keeper::hear(Kept& kept, Source& source, Duration timeout) {
  const auto said = source.file->read(timeout);
  if (!said) return Heard::end;
  if (said->empty()) return Heard::nothing;
  Bytes lines;
  const WallTime now = loop_.wall_now();
  source.lines.append(*said, now, lines);
  kept.log.append(lines, now);
  for (Connection* one : kept.attached)
    one->send(source.errors ? FrameKind::errors : FrameKind::output, *said);
  return Heard::something;
}

void Keeper::ended(Kept& kept, std::string_view code) {
  const WallTime now = loop_.wall_now();
  for (Source* source : {&kept.output, &kept.errors}) {
    // No more than a pipe holds: with the machine's processes some may speak on.
    if (source->file && source->file->is_pending()) hear(kept, *source, last_read_timeout);
    for (int i = 0; i < last_pieces_max && source->file; ++i)
      if (hear(kept, *source, last_read_timeout) != Heard::something) break;
    Bytes rest;
    source->lines.end(now, rest);
    kept.log.append(rest, now);
  }
  write_end(kept.folder, code, now);
  for (Connection* one : kept.attached) one->send(FrameKind::ended, code);
  tell_end(kept.folder);
  kept_.erase(std::string(kept.folder));
}

void Keeper::tell_end(const std::string& folder) {
  for (const auto& one : connections_)
    if (one->attached.empty()) one->say("ended\t" + folder);
}

}  // namespace tripod::boards
