#include "platform/linux/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "platform/base/text.h"
#include "platform/linux/descriptor.h"
#include "platform/linux/detached_thread.h"
#include "platform/linux/net/tcp_stream.h"
#include "platform/linux/stream_relay.h"
#include "platform/linux/terminal.h"

namespace tripod::linux_os {
namespace {

/// Both ends of one of the child's streams, or of all three.
struct Ends {
  Descriptor ours;
  Descriptor childs;
};

/// Of a socket, for a program may end its input and listen on. What it says goes through a pipe: it
/// may open /dev/stdout anew, which is no file where a socket is.
Result<Ends> make_pair(bool input) {
  std::array<int, 2> pair{};
  if (!input) {
    if (pipe2(pair.data(), O_CLOEXEC) != 0)
      return std::unexpected(uv_error(-errno, "making a pipe"));
    return Ends{Descriptor(pair[0]), Descriptor(pair[1])};
  }
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair.data()) != 0)
    return std::unexpected(uv_error(-errno, "making a pair of sockets"));
  return Ends{Descriptor(pair[0]), Descriptor(pair[1])};
}

std::unique_ptr<os::Stream> adopt(Loop& loop, Descriptor& descriptor) {
  return adopt_stream(loop, descriptor.release());
}

/// What a relay process gets: three sockets, and then the pipes of the child.
struct Relay {
  std::array<Descriptor, 6> descriptors;
  std::vector<std::string> command;
  std::vector<char*> arguments = {};
};

/// Gives the child a pipe for each stream, and leaves sockets in `ends` for this process.
Result<> insert_relay(std::array<Ends, 3>& ends, Relay& relay) {
  for (std::size_t i = 0; i < ends.size(); ++i) {
    Ends pipe = TRY(make_pair(false));
    if (i == STDIN_FILENO) std::swap(pipe.ours, pipe.childs);
    Ends sockets = TRY(make_pair(true));
    ends[i] = {std::move(sockets.ours), std::move(pipe.childs)};
    relay.descriptors[i] = std::move(sockets.childs);
    relay.descriptors[first_relayed_pipe + i] = std::move(pipe.ours);
  }
  return {};
}

/// In the child. The relay is in its process group, but not its child: crun would wait for it.
void start_relay(const Relay& relay) {
  if (const pid_t between = fork(); between != 0) {
    int status = 1;
    if (between < 0 || waitpid(between, &status, 0) < 0 || status != 0) _exit(127);
    return;
  }
  if (const pid_t id = fork(); id != 0) _exit(id < 0 ? 1 : 0);
  std::array<int, 6> moved{};
  for (std::size_t i = 0; i < moved.size(); ++i)
    moved[i] = fcntl(relay.descriptors[i].get(), F_DUPFD_CLOEXEC, moved.size());
  for (std::size_t i = 0; i < moved.size(); ++i) dup2(moved[i], static_cast<int>(i));
  execv(relay.arguments[0], relay.arguments.data());
  _exit(127);
}

/// In the child: never returns.
[[noreturn]] void become(const ChildProcess::Options& options, std::array<int, 3> streams,
                         char* const* arguments, char* const* environment, const Relay& relay) {
  setsid();
  if (relay.descriptors[0]) start_relay(relay);
  if (options.ends_with_parent) prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (options.terminal) ioctl(streams[0], TIOCSCTTY, 0);
  for (int i = 0; i < 3; ++i) dup2(streams[static_cast<std::size_t>(i)], i);
  signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  if (!options.hidden_mount.empty()) hide_mount(options.hidden_mount.c_str());
  if (options.folder.empty() || chdir(options.folder.c_str()) == 0)
    execvpe(arguments[0], arguments, environment);
  constexpr std::string_view text = ": cannot be run\n";
  std::ignore = write(2, arguments[0], std::string_view(arguments[0]).size());
  std::ignore = write(2, text.data(), text.size());
  _exit(127);
}

/// As exec wants them.
std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

/// For a killed child that may hang while it closes its pipes. If it does, a thread waits for it.
void reap_soon(pid_t id, int exit_descriptor) {
  constexpr int wait_ms = 20;
  pollfd ended{.fd = exit_descriptor, .events = POLLIN, .revents = 0};
  poll(&ended, 1, wait_ms);
  if (waitpid(id, nullptr, WNOHANG) != 0) return;
  std::ignore = start_detached([id] {
    while (waitpid(id, nullptr, 0) < 0 && errno == EINTR) {
    }
  });
}

/// 0: there is none.
int number_in(const std::string& file) {
  std::array<char, 16> text{};
  const Descriptor opened(file.empty() ? -1 : open(file.c_str(), O_RDONLY | O_CLOEXEC));
  const ssize_t size = opened ? read(opened.get(), text.data(), text.size()) : 0;
  return to_number<int>(trim({text.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))}))
      .value_or(0);
}

}  // namespace

int fork_without_handlers() {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t id = fork();
  for (int number = 1; id == 0 && number < NSIG; ++number) {
    struct sigaction present{};
    if (sigaction(number, nullptr, &present) == 0 && present.sa_handler != SIG_IGN)
      signal(number, SIG_DFL);
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return id;
}

void hide_mount(const char* path) {
  if (unshare(CLONE_NEWNS) != 0) return;
  // Only the mount above it stops passing changes on: containers may share others with the machine.
  std::array<char, 256> above{};
  const std::string_view whole = path;
  whole.copy(above.data(), std::min(whole.rfind('/'), above.size() - 1));
  if (mount(nullptr, above.data(), nullptr, MS_REC | MS_SLAVE, nullptr) != 0)
    mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr);
  umount2(path, MNT_DETACH);
}

Result<std::unique_ptr<ChildProcess>> ChildProcess::start(Loop& loop, const Options& options,
                                                          std::function<void(int)> ended) {
  std::array<Ends, 3> ends;
  Relay relay{.descriptors = {}, .command = options.relay};
  relay.arguments = pointers_to(relay.command);
  if (options.terminal) {
    Terminal terminal = TRY(open_terminal());
    ends[0] = {std::move(terminal.ours), std::move(terminal.programs)};
  } else if (!options.relay.empty()) {
    TRY(insert_relay(ends, relay));
  } else {
    for (Ends& each : ends) each = TRY(make_pair(&each == &ends[0]));
  }
  Descriptor nothing(open("/dev/null", O_RDWR | O_CLOEXEC));
  std::array<int, 3> streams{ends[0].childs.get(), ends[1].childs.get(), ends[2].childs.get()};
  if (options.terminal) {
    streams = {streams[0], streams[0], streams[0]};
  } else if (!options.input) {
    streams[0] = nothing.get();
  }
  std::vector<std::string> words = options.arguments;
  std::vector<std::string> variables = options.environment;
  const std::vector<char*> arguments = pointers_to(words);
  const std::vector<char*> environment = pointers_to(variables);
  const pid_t id = fork_without_handlers();
  if (id < 0) return std::unexpected(uv_error(-errno, "starting " + options.arguments.front()));
  if (id == 0)
    become(options, streams, arguments.data(), variables.empty() ? environ : environment.data(),
           relay);
  std::unique_ptr<ChildProcess> child(new ChildProcess);
  child->id_ = id;
  child->has_relay_ = !options.relay.empty();
  child->ended_ = std::move(ended);
  child->companion_file_ = options.companion_file;
  child->exit_descriptor_ = static_cast<int>(syscall(SYS_pidfd_open, id, 0));
  if (child->exit_descriptor_ < 0)
    return std::unexpected(uv_error(-errno, "watching " + options.arguments.front()));
  child->watch_ = loop.on_readable(child->exit_descriptor_, [self = child.get()] { self->reap(); });
  child->terminal_ = options.terminal;
  if (options.terminal) {
    child->terminal_descriptor_ = ends[0].ours.get();
    child->output_ = adopt(loop, ends[0].ours);
    return child;
  }
  if (!options.companion_file.empty() && !options.spares_descendants) {
    child->ancestor_ = {.pid = id, .outputs = {output_name(streams[1]), output_name(streams[2])}};
  }
  if (options.input) child->input_ = adopt(loop, ends[0].ours);
  child->output_ = adopt(loop, ends[1].ours);
  child->errors_ = adopt(loop, ends[2].ours);
  return child;
}

ChildProcess::~ChildProcess() {
  watch_.reset();
  if (id_ > 0) {
    kill_all();
    if (has_relay_) {
      reap_soon(id_, exit_descriptor_);
    } else {
      waitpid(id_, nullptr, abandoned_ ? WNOHANG : 0);
    }
    if (const int companion = number_in(companion_file_); companion > 0) kill(companion, SIGKILL);
  }
  if (!companion_file_.empty()) unlink(companion_file_.c_str());
  if (exit_descriptor_ >= 0) close(exit_descriptor_);
}

void ChildProcess::kill_all() {
  kill(-id_, SIGKILL);
  kill(id_, SIGKILL);  // it may not be the leader of its group yet
}

void ChildProcess::kill_companions() {
  if (ancestor_.pid == 0) return;
  // The program waits for its companion. After its end, another process may have that id.
  const int companion = id_ > 0 ? number_in(companion_file_) : 0;
  const int session = companion > 0 ? getsid(companion) : 0;
  if (session > 1 && session != getsid(0)) ancestor_.session = session;
  kill_descendants(ancestor_);
}

bool ChildProcess::has_had_companion() const {
  return companion_file_.empty() || number_in(companion_file_) > 0;
}

void ChildProcess::abandon() {
  abandoned_ = true;
  if (id_ > 0) kill_all();
}

void ChildProcess::reap() {
  int status = 0;
  if (waitpid(id_, &status, WNOHANG) != id_) return;
  id_ = -1;
  watch_.reset();
  const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  auto ended = std::move(ended_);
  ended(code);
}

void ChildProcess::resize(unsigned short columns, unsigned short rows) {
  if (terminal_descriptor_ < 0) return;
  resize_terminal(terminal_descriptor_, columns, rows);
}

void ChildProcess::send_signal(int number) {
  if (id_ > 0) kill(-id_, number);
}

}  // namespace tripod::linux_os
