#pragma once
// Names in .local for addresses that several machines take turns with (addresses.h), answered by
// multicast DNS. Loop thread only.

#include <map>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::os {

class MulticastNames {
 public:
  struct Entry {
    std::vector<std::string> addresses;  // at least one
    /// This machine holds the first address, and answers on its interface. Otherwise another does.
    bool is_held = false;
  };
  using Entries = std::map<std::string, Entry>;  // by name: "notes.local"

  virtual ~MulticastNames() = default;
  /// Replaces all entries. Caches are told to drop a name that is gone or has other addresses, but
  /// not one that has only moved to another machine. The next call retries what has failed.
  virtual Result<> publish(const Entries& entries) = 0;
  /// Whether this machine leaves the name unanswered because another has other addresses for it.
  virtual bool is_taken(const std::string& name) const = 0;
};

}  // namespace tripod::os
