#pragma once
// os::Containers by crun and a keeper of containers, which is started when there is none. Loop
// thread only.

#include <list>
#include <map>

#include "platform/base/log.h"
#include "platform/linux/loop.h"
#include "platform/os/containers.h"
#include "platform/os/network.h"

namespace tripod::boards {

class Crun final : public os::Containers {
 public:
  /// `folder`: the keeper's, with the folders of all containers. `keeper`: the command that runs
  /// one, before its folder. `relay`: as in ChildProcess::Options.
  Crun(linux_os::Loop& loop, Logger log, std::string folder, std::vector<std::string> keeper,
       std::vector<std::string> relay);
  ~Crun() override;

  void find_runtime(std::move_only_function<void(Result<std::string>)> done) override;
  void observe(std::function<void(const std::string& folder)> ended) override;
  void run(os::ContainerOrder order, Done done) override;
  std::optional<os::ContainerEnd> end_of(const std::string& folder) override;
  void signal(const std::string& folder, int number) override;
  void update(const std::string& folder, const std::string& resources, Done done) override;
  void remove(const std::string& folder, Done done) override;
  Result<std::unique_ptr<os::Program>> execute(const std::string& folder,
                                               const std::string& process, bool input,
                                               bool terminal,
                                               os::ProgramObserver& observer) override;
  Result<std::unique_ptr<os::Program>> attach(const std::string& folder,
                                              os::ProgramObserver& observer) override;
  std::unique_ptr<os::Network> network_of(const std::string& place) override;
  std::unique_ptr<os::Network> network_to(const std::string& socket) override;

 private:
  class Command;
  class Attached;
  class Control;

  void command(std::vector<std::string> words,
               std::move_only_function<void(int code, std::string said)> done);
  Result<std::unique_ptr<os::Stream>> connect();
  /// Tells the keeper, if there is one; the next one is told all that is not settled yet.
  void say(std::string line);
  void want_keeper();
  void reach_keeper();
  Result<> start_keeper();
  void hear(std::string_view line);
  void lost_keeper();
  void give_up();
  /// From now on, thaws the containers that a killed backup has left frozen.
  void end_abandoned_pauses();

  linux_os::Loop& loop_;
  Logger log_;
  std::string folder_;
  std::vector<std::string> keeper_;
  std::vector<std::string> relay_;
  std::string hidden_groups_;
  std::function<void(const std::string&)> ended_;
  struct Starting {
    std::string line;  // for the keeper
    Done done;
  };
  std::map<std::string, Starting, std::less<>> starting_;    // by folder
  std::map<std::string, std::string, std::less<>> signals_;  // the last line, by folder
  std::unique_ptr<Control> control_;
  std::unique_ptr<os::Operation> again_;
  std::unique_ptr<os::Operation> pause_check_;
  int tries_ = 0;
  std::uint64_t consoles_ = 0;
  std::list<std::unique_ptr<Command>> commands_;
};

}  // namespace tripod::boards
