#pragma once
// Containers of an OCI runtime. They outlive this process, and what they say and how they end is
// kept meanwhile. Each has a folder of its own with the runtime's config.json, whose last part is
// the container's id. Loop thread only; callbacks never come from within the call that asked for
// them.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/base/time.h"
#include "platform/os/network.h"
#include "platform/os/program.h"

namespace tripod::os {

struct ContainerOrder {
  std::string folder;
  /// The file for what it says, in the lines that container runtimes write: time, stream, F or P,
  /// text.
  std::string log;
  bool input = false;       // else it reads nothing
  bool input_once = false;  // its input ends when the first who wrote to it goes
  bool terminal = false;    // as config.json says, too
};

struct ContainerEnd {
  int code = 0;  // 128 and more: a signal
  WallTime at;
  bool known = true;  // false: it ended while nobody looked
  bool ran = true;    // false: an earlier process made its folder, and ended before it called run()
};

class Containers {
 public:
  using Done = std::move_only_function<void(Result<>)>;

  virtual ~Containers() = default;
  /// "crun 1.21"; fails with not_found when there is none.
  virtual void find_runtime(std::move_only_function<void(Result<std::string>)> done) = 0;
  /// Who is told the folder of each container that ends. Perhaps more than once.
  virtual void observe(std::function<void(const std::string& folder)> ended) = 0;

  /// Returns when its program runs. Fails with what the runtime says. Once this was called, the
  /// program is started exactly once, whichever of the helping processes are killed meanwhile.
  virtual void run(ContainerOrder order, Done done) = 0;
  /// Nothing while it runs.
  virtual std::optional<ContainerEnd> end_of(const std::string& folder) = 0;
  /// To its first process.
  virtual void signal(const std::string& folder, int number) = 0;
  /// `resources`: a file with what it may take from now on, as `linux.resources` of config.json.
  virtual void update(const std::string& folder, const std::string& resources, Done done) = 0;
  /// Ends what still runs of it, and forgets it; the folder stays. No error when there is none.
  virtual void remove(const std::string& folder, Done done) = 0;

  /// Another program in a container that runs: `process` is the runtime's description of it.
  /// Destroying it ends the program.
  virtual Result<std::unique_ptr<Program>> execute(const std::string& folder,
                                                   const std::string& process, bool input,
                                                   bool terminal, ProgramObserver& observer) = 0;
  /// The container's own program, from now on. Destroying it only ends the listening.
  virtual Result<std::unique_ptr<Program>> attach(const std::string& folder,
                                                  ProgramObserver& observer) = 0;

  /// The network as it is inside the place of a pod that has one of its own (pod_ground.h), for
  /// connections to 127.0.0.1.
  virtual std::unique_ptr<Network> network_of(const std::string& place) = 0;
  /// A network in which every name and address leads to this Unix socket. Null: there are none.
  virtual std::unique_ptr<Network> network_to(const std::string& socket) = 0;
};

}  // namespace tripod::os
