#include "platform/boards/containers/crun.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>

#include "platform/base/text.h"
#include "platform/boards/backup/snapshot/freezer.h"
#include "platform/boards/containers/frames.h"
#include "platform/boards/containers/keeper.h"
#include "platform/boards/containers/namespaces.h"
#include "platform/boards/containers/runtime.h"
#include "platform/boards/containers/terminal_exec.h"
#include "platform/boards/containers/unix_listener.h"
#include "platform/boards/system/files.h"
#include "platform/linux/child_process.h"
#include "platform/linux/local_program.h"
#include "platform/linux/net/tcp_network.h"
#include "platform/linux/net/tcp_stream.h"

namespace tripod::boards {
namespace {

constexpr int tries_max = 3'000;
constexpr int tries_per_keeper = 50;  // a new one may have been killed before it listened
constexpr int killed_code = 128 + SIGKILL;
constexpr Duration try_again = std::chrono::milliseconds(10);
constexpr Duration pause_check_period = std::chrono::seconds(2);
constexpr std::size_t said_bytes_max = 16 * 1024;
constexpr std::size_t queue_bytes_max = 256 * 1024;

/// Sockets belong to the network in which they were made. Where that is gone nothing is reached:
/// the machine's own network is nobody else's to use.
class PlaceNetwork final : public os::Network {
 public:
  PlaceNetwork(linux_os::Loop& loop, std::string place)
      : loop_(loop), network_(loop), namespace_(place + "/net") {}

  Result<std::unique_ptr<os::Listener>> listen(const os::Address& address, Accept accept) override {
    const Inside inside = TRY(Inside::enter("net", namespace_));
    return network_.listen(address, std::move(accept));
  }
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override {
    auto inside = Inside::enter("net", namespace_);
    if (inside) return network_.connect(address, std::move(done));
    return loop_.call_at(loop_.now(),
                         [why = std::move(inside.error()), done = std::move(done)]() mutable {
                           done(std::unexpected(std::move(why)));
                         });
  }
  std::unique_ptr<os::Operation> resolve(const std::string& host, Resolved done) override {
    return network_.resolve(host, std::move(done));
  }

 private:
  linux_os::Loop& loop_;
  linux_os::TcpNetwork network_;
  std::string namespace_;
};

Result<std::unique_ptr<os::Stream>> connect_to(linux_os::Loop& loop, const std::string& path) {
  // By its descriptor: the path may be longer than the address of a socket.
  const Descriptor file = TRY(open_file(path, O_PATH));
  const std::string near = std::format("/proc/self/fd/{}", file.get());
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, near.data(), near.size());
  Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  if (!socket || ::connect(socket.get(), generic, sizeof address) != 0)
    return os_failure("connecting to " + path);
  return linux_os::adopt_stream(loop, socket.release());
}

class SocketNetwork final : public os::Network {
 public:
  SocketNetwork(linux_os::Loop& loop, std::string path) : loop_(loop), path_(std::move(path)) {}

  Result<std::unique_ptr<os::Listener>> listen(const os::Address&, Accept accept) override {
    return listen_unix(loop_, path_, std::move(accept));
  }
  std::unique_ptr<os::Operation> connect(const os::Address&, Connected done) override {
    return loop_.call_at(
        loop_.now(), [this, done = std::move(done)]() mutable { done(connect_to(loop_, path_)); });
  }
  std::unique_ptr<os::Operation> resolve(const std::string&, Resolved done) override {
    return loop_.call_at(loop_.now(), [done = std::move(done)]() mutable {
      done(std::vector<std::string>{"127.0.0.1"});
    });
  }

 private:
  linux_os::Loop& loop_;
  std::string path_;
};

}  // namespace

/// One that ends by itself.
class Crun::Command final : public os::ProgramObserver {
 public:
  using Ended = std::move_only_function<void(int code, std::string said)>;
  explicit Command(Ended done) : done_(std::move(done)) {}

  Result<> start(linux_os::Loop& loop, const linux_os::ChildProcess::Options& options) {
    program_ = TRY(linux_os::LocalProgram::start(loop, options, *this));
    return {};
  }
  /// It could not be started.
  void give_up(std::string why) {
    said_ = std::move(why);
    on_ended(127);
  }
  std::function<void()> remove;

 private:
  void on_output(bool, BytesView data) override {
    said_ += data.substr(0, said_bytes_max - said_.size());
  }
  void on_taken() override {}
  void on_ended(int code) override {
    auto done = std::move(done_);
    auto after = std::move(remove);
    done(code, std::string(trim(said_)));
    after();
  }

  Ended done_;
  std::string said_;
  std::unique_ptr<linux_os::LocalProgram> program_;
};

/// The connection to the keeper.
class Crun::Control final : public os::StreamObserver {
 public:
  Control(Crun& crun, std::unique_ptr<os::Stream> stream)
      : crun_(crun), stream_(std::move(stream)) {
    stream_->start(*this);
  }
  void say(std::string text) { stream_->write(std::move(text)); }

 private:
  void on_data(BytesView data) override {
    buffer_ += data;
    std::size_t begin = 0;
    for (std::size_t end; (end = buffer_.find('\n', begin)) != Bytes::npos; begin = end + 1)
      crun_.hear(std::string_view(buffer_).substr(begin, end - begin));
    buffer_.erase(0, begin);
  }
  void on_drained() override {}
  void on_closed(Error) override {
    crun_.again_ = crun_.loop_.call_at(crun_.loop_.now(), [this] { crun_.lost_keeper(); });
  }

  Crun& crun_;
  std::unique_ptr<os::Stream> stream_;
  Bytes buffer_;
};

class Crun::Attached final : public os::Program, os::StreamObserver {
 public:
  Attached(std::unique_ptr<os::Stream> stream, const std::string& folder,
           os::ProgramObserver& observer)
      : observer_(observer), stream_(std::move(stream)) {
    stream_->start(*this);
    stream_->write("attach\t" + folder + "\n");
  }

  void write(BytesView data) override { send(FrameKind::input, data); }
  void end_input() override { send(FrameKind::end_of_input, {}); }
  bool is_full() const override { return stream_->queued_bytes() > queue_bytes_max; }
  void set_reading(bool enabled) override { stream_->set_reading(enabled); }
  void resize(unsigned short columns, unsigned short rows) override {
    send(FrameKind::size, std::format("{} {}", columns, rows));
  }

 private:
  void send(FrameKind kind, BytesView content) {
    Bytes frame;
    append_frame(frame, kind, content);
    stream_->write(std::move(frame));
  }
  void on_data(BytesView data) override {
    buffer_ += data;
    BytesView rest = buffer_;
    while (const auto frame = take_frame(rest)) {
      if (frame->kind == FrameKind::ended) {
        end(to_number<int>(frame->content).value_or(0));
      } else if (!ended_) {
        observer_.on_output(frame->kind == FrameKind::errors, frame->content);
      }
    }
    buffer_.erase(0, buffer_.size() - rest.size());
  }
  void on_drained() override { observer_.on_taken(); }
  void on_closed(Error) override { end(0); }
  void end(int code) {
    if (!std::exchange(ended_, true)) observer_.on_ended(code);
  }

  os::ProgramObserver& observer_;
  std::unique_ptr<os::Stream> stream_;
  Bytes buffer_;
  bool ended_ = false;
};

Crun::Crun(linux_os::Loop& loop, Logger log, std::string folder, std::vector<std::string> keeper,
           std::vector<std::string> relay)
    : loop_(loop),
      log_(std::move(log)),
      folder_(std::move(folder)),
      keeper_(std::move(keeper)),
      relay_(std::move(relay)),
      hidden_groups_(hidden_groups()) {
  end_abandoned_pauses();
}

void Crun::end_abandoned_pauses() {
  thaw_abandoned(folder_.substr(0, folder_.rfind('/')));
  pause_check_ =
      loop_.call_at(loop_.now() + pause_check_period, [this] { end_abandoned_pauses(); });
}

Crun::~Crun() {
  again_.reset();
}

void Crun::command(std::vector<std::string> words, Command::Ended done) {
  auto& made = commands_.emplace_back(std::make_unique<Command>(std::move(done)));
  made->remove = [this, command = made.get()] {
    loop_.post([this, command] {
      std::erase_if(commands_, [&](const auto& one) { return one.get() == command; });
    });
  };
  linux_os::ChildProcess::Options options;
  options.arguments = runtime_command(std::move(words));
  options.hidden_mount = hidden_groups_;
  if (auto started = made->start(loop_, options); !started)
    loop_.post([one = made.get(), why = started.error().message] { one->give_up(why); });
}

void Crun::find_runtime(std::move_only_function<void(Result<std::string>)> done) {
  command({"--version"}, [this, done = std::move(done)](int code, const std::string& said) mutable {
    if (code == killed_code) return find_runtime(std::move(done));
    const std::string_view first = std::string_view(said).substr(0, said.find('\n'));
    constexpr std::string_view before = "crun version ";
    if (code != 0 || !first.starts_with(before))
      return done(fail(ErrorCode::not_found, "crun is not there; install Debian's package crun"));
    done(std::format("crun {}", first.substr(before.size())));
  });
}

void Crun::observe(std::function<void(const std::string& folder)> ended) {
  ended_ = std::move(ended);
}

void Crun::run(os::ContainerOrder order, Done done) {
  std::string flags;
  if (order.input) flags += 'i';
  if (order.input_once) flags += 'o';
  if (order.terminal) flags += 't';
  if (flags.empty()) flags = "-";
  if (auto written = write_order(order.folder, order.log, flags); !written) {
    return loop_.post([written, done = std::move(done)]() mutable { done(written); });
  }
  std::string line = std::format("run\t{}\t{}\t{}\n", order.folder, order.log, flags);
  starting_[std::move(order.folder)] = {line, std::move(done)};
  say(std::move(line));
}

std::optional<os::ContainerEnd> Crun::end_of(const std::string& folder) {
  const auto text = read_text(folder + "/end", 256);
  if (!text) {
    if (::access((folder + "/order").c_str(), F_OK) != 0)
      return os::ContainerEnd{.code = 255, .at = loop_.wall_now(), .known = false, .ran = false};
    want_keeper();  // to hear of its end
    return std::nullopt;
  }
  const auto words = split(trim(*text), ' ');
  os::ContainerEnd end;
  if (words.size() > 1) end.at = parse_rfc3339(words[1]).value_or(WallTime());
  const auto code = to_number<int>(words[0]);
  end.known = code.has_value();
  end.code = code.value_or(255);
  return end;
}

void Crun::signal(const std::string& folder, int number) {
  say(signals_[folder] = std::format("signal\t{}\t{}\n", folder, number));
}

void Crun::update(const std::string& folder, const std::string& resources, Done done) {
  command({"update", "--resources=" + resources, id_of(folder)},
          [done = std::move(done)](int code, const std::string& said) mutable {
            if (code == 0) return done({});
            done(fail(ErrorCode::io, said));
          });
}

void Crun::remove(const std::string& folder, Done done) {
  signals_.erase(folder);
  ::unlink((folder + "/order").c_str());  // no keeper starts it from now on
  command({"delete", "--force", id_of(folder)},
          [this, folder, done = std::move(done)](int code, const std::string& said) mutable {
            if (code == killed_code) return remove(folder, std::move(done));
            if (code == 0 || said.contains("does not exist") || said.contains("No such file"))
              return done({});
            done(fail(ErrorCode::io, said));
          });
}

Result<std::unique_ptr<os::Program>> Crun::execute(const std::string& folder,
                                                   const std::string& process, bool input,
                                                   bool terminal, os::ProgramObserver& observer) {
  linux_os::ChildProcess::Options options;
  options.companion_file = process + ".pid";
  options.arguments = runtime_command(
      {"exec", "--process=" + process, "--pid-file=" + options.companion_file, id_of(folder)});
  options.hidden_mount = hidden_groups_;
  if (terminal) {
    std::string socket = std::format("{}/console-{}-{}", folder_, ::getpid(), ++consoles_);
    return exec_on_terminal(loop_, std::move(options), std::move(socket), observer);
  }
  options.relay = relay_;
  options.input = input;
  std::unique_ptr<os::Program> started =
      TRY(linux_os::LocalProgram::start(loop_, options, observer));
  return started;
}

Result<std::unique_ptr<os::Program>> Crun::attach(const std::string& folder,
                                                  os::ProgramObserver& observer) {
  auto stream = TRY(connect());
  std::unique_ptr<os::Program> attached =
      std::make_unique<Attached>(std::move(stream), folder, observer);
  return attached;
}

std::unique_ptr<os::Network> Crun::network_of(const std::string& place) {
  return std::make_unique<PlaceNetwork>(loop_, place);
}

std::unique_ptr<os::Network> Crun::network_to(const std::string& socket) {
  return std::make_unique<SocketNetwork>(loop_, socket);
}

Result<std::unique_ptr<os::Stream>> Crun::connect() {
  return connect_to(loop_, keeper_socket(folder_));
}

void Crun::say(std::string line) {
  if (control_) return control_->say(std::move(line));
  want_keeper();
}

void Crun::want_keeper() {
  if (!control_ && !again_) again_ = loop_.call_at(loop_.now(), [this] { reach_keeper(); });
}

void Crun::reach_keeper() {
  again_.reset();
  auto stream = connect();
  if (stream) {
    tries_ = 0;
    control_ = std::make_unique<Control>(*this, std::move(*stream));
    control_->say("look\tsockets\n");
    for (const auto& [folder, starting] : starting_) control_->say(starting.line);
    for (const auto& [folder, line] : signals_) control_->say(line);
    if (ended_) ended_("");  // nobody has told what ended meanwhile
    return;
  }
  if (tries_++ % tries_per_keeper == 0) {
    if (auto started = start_keeper(); !started)
      log_.error("no container shim", LogField("error", started.error().message));
  }
  again_ = loop_.call_at(loop_.now() + try_again, [this] { reach_keeper(); });
  if (tries_ > tries_max) give_up();
}

/// Not as a child: it is to be nobody's when this process ends.
Result<> Crun::start_keeper() {
  std::vector<std::string> words = keeper_;
  words.push_back(folder_);
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const int pid = linux_os::fork_without_handlers();
  if (pid < 0) return os_failure("starting the container shim");
  if (pid == 0) {
    ::setsid();
    if (::fork() != 0) ::_exit(0);
    const int nothing = ::open("/dev/null", O_RDWR);
    for (int i = 0; i < 3; ++i) ::dup2(nothing, i);
    ::execv(arguments[0], arguments.data());
    ::_exit(127);
  }
  ::waitpid(pid, nullptr, 0);
  return {};
}

void Crun::hear(std::string_view line) {
  const auto words = split(line, '\t');
  if (words.size() < 2) return;
  const std::string folder(words[1]);
  if (words[0] == "ended") {
    if (ended_) ended_(folder);
    return;
  }
  auto done = starting_.extract(folder);
  if (!done) return;
  if (words[0] == "ran") {
    done.mapped().done({});
  } else {
    done.mapped().done(fail(ErrorCode::invalid, std::string(words.size() > 2 ? words[2] : "")));
  }
}

void Crun::lost_keeper() {
  log_.warn("the container shim is gone");
  control_.reset();
  reach_keeper();
}

/// On those who wait for a start. The search for a keeper goes on.
void Crun::give_up() {
  tries_ = 0;
  for (auto& [folder, starting] : std::exchange(starting_, {}))
    starting.done(fail(ErrorCode::unavailable, "the container shim does not start"));
}

}  // namespace tripod::boards
