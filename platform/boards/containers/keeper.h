#pragma once
// The parent of all containers of a node: a process of its own, so that they outlive the server. It
// starts them, writes what they say into their logs, and how they end into their folders.
//
// It listens at `folder`/keeper. A connection carries lines whose words are separated by tabs:
//   run FOLDER LOG FLAGS    answered by "ran FOLDER" or "failed FOLDER WHY"; FLAGS: i input, o only
//                           once, t a terminal, - none of them
//                           May be said again: a container is started once
//   look sockets            starts what was ordered (a folder with a file `order`) and never said
//                           Without `sockets`, the server is of 0.4.0, and needs the stored
//                           sockets' addresses
//   signal FOLDER NUMBER
//   attach FOLDER           from then on both sides speak in frames (frames.h)
//   rest                    ends the keeper if it keeps nothing
// Whoever is connected hears "ended FOLDER". Words may come to stand behind these: a keeper of an
// older release goes on with a newer server.
//
// Loop thread only.

#include <list>
#include <map>
#include <memory>
#include <string>

#include "platform/boards/containers/socket_store.h"
#include "platform/boards/system/files.h"
#include "platform/linux/loop.h"

namespace tripod::boards {

std::string keeper_socket(const std::string& folder);
/// Writes down in a container's folder that it is to run: whole or not at all.
Result<> write_order(const std::string& folder, std::string_view log, std::string_view flags);

class Keeper {
 public:
  /// Takes over the containers in `folder` that have run on without a keeper. Fails with `conflict`
  /// while there is another one for it.
  static Result<std::unique_ptr<Keeper>> open(linux_os::Loop& loop, std::string folder);
  ~Keeper();

 private:
  struct Kept;
  struct Source;
  class Connection;
  using Words = std::vector<std::string_view>;

  Keeper(linux_os::Loop& loop, std::string folder, Descriptor lock);
  Result<> listen();
  void accept();
  void look();
  void take(const std::string& folder, Connection* asker);
  void watch_adopted(Kept& kept);
  void ask_for_code(Kept& kept, int tries);

  void obey(Connection& asker, const Words& words);
  /// Which command of the runtime is at work for a container.
  enum class Stage : std::uint8_t { clearing, creating, starting };
  void enter(Kept& kept, Stage stage);
  Result<> call_runtime(Kept& kept);
  void begin_again(Kept& kept);
  Result<> open_streams(Kept& kept, std::array<Descriptor, 3>& ends);
  Result<> take_terminal(Kept& kept);
  void reap();
  void runtime_ended(Kept& kept, int code, bool killed);
  void runs(Kept& kept);
  void ended(Kept& kept, std::string_view code);
  void refuse(Kept& kept, std::string_view why);
  void tell_end(const std::string& folder);
  void remove(Connection& connection);

  void watch(Kept& kept, Source& source);
  enum class Heard : std::uint8_t { something, nothing, end };
  Heard hear(Kept& kept, Source& source, Duration timeout);

  linux_os::Loop& loop_;
  std::string folder_;
  Descriptor lock_;
  std::string hidden_groups_;
  std::map<std::string, std::unique_ptr<Kept>, std::less<>> kept_;  // by folder
  std::map<int, int> strays_;  // exit codes by pid: perhaps of a container that begins just now
  Descriptor socket_;
  std::unique_ptr<os::Operation> socket_watch_;
  std::list<std::unique_ptr<Connection>> connections_;
  std::unique_ptr<SocketStore> socket_store_;
};

}  // namespace tripod::boards
