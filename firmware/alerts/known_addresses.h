#pragma once
// A network that remembers the last good addresses of the names that it looks up, and uses them
// while the name server fails. That server may be what an alert is about. Loop thread only.

#include <map>

#include "platform/async/task.h"
#include "platform/os/board.h"

namespace tripod::alerts {

class KnownAddresses final : public os::Network {
 public:
  using Addresses = std::vector<std::string>;

  /// Reads `file`, if there is one.
  explicit KnownAddresses(os::World world, std::string file = {});

  /// The same world with this network. This outlives its use.
  os::World world();
  /// Looks the name up unless that was done lately. Empty if no address is known.
  Task<Addresses> refresh(std::string host);
  /// For a name of the cluster's own. They are also used if the name server denies the name.
  void set_local(const std::string& host, Addresses addresses);
  /// Forgets all other names, and writes the file if it has changed.
  Task<void> save(std::vector<std::string> hosts);

  Result<std::unique_ptr<os::Listener>> listen(const os::Address& address, Accept accept) override;
  std::unique_ptr<os::Operation> connect(const os::Address& address, Connected done) override;
  std::unique_ptr<os::Operation> resolve(const std::string& host, Resolved done) override;

 private:
  class Lookup;
  struct Entry {
    Addresses addresses = {};
    bool is_local = false;
    MonotonicTime refresh_at = {};
  };

  Result<Addresses> on_answer(const std::string& host, Result<Addresses> answer);

  os::World inner_;
  std::string file_;
  std::string saved_;
  std::map<std::string, Entry> entries_;
};

}  // namespace tripod::alerts
