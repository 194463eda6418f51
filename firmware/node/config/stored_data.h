#pragma once
// Keeps a comment or quotes in tripod.ini from separating a board from its data. Earlier releases
// took both for a part of the value: `data-dir = /data # SSD` made a directory "/data # SSD".
// So a value that says where data is stored is compared with what is there.

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "firmware/node/config/config.h"
#include "platform/os/storage.h"

namespace tripod::node {

/// The other ways to read a value. Each is empty if there is none.
struct OtherReadings {
  std::string verbatim;  // with its quotes and its comment
  std::string shorter;   // up to what may be meant as a comment: "/data" of "/data#SSD"

  bool any() const { return !verbatim.empty() || !shorter.empty(); }
};
OtherReadings other_readings(const Config& config, const std::string& field);

/// Under which readings of a value data is stored.
struct DataFound {
  bool value = false;
  bool verbatim = false;
  bool shorter = false;
};

/// The reading to use in place of the field's value; none if the value is right. Fails when that is
/// ambiguous, and says how to write the line.
Result<std::optional<std::string>> choose_reading(const Config& config, const std::string& field,
                                                  DataFound found);

/// Tells the operator that the field's verbatim reading stays in use.
std::string verbatim_warning(const Config& config, const std::string& field);

struct ConfigFile {
  Config config;
  std::vector<std::string> warnings;
};

/// load_config() of `file`, with each path in the reading under which its data is stored.
Result<ConfigFile> read_config_file(os::Storage& storage, const std::string& file,
                                    std::span<const std::string> arguments);

}  // namespace tripod::node
