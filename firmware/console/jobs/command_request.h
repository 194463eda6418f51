#pragma once
// The commands that the page may ask for, and the parser of such a request. Pure.
//
//   {"command": "update", "arguments": ["a.update"], "flags": {"force": "true"},
//    "files": {"a.update": UPLOAD-ID}}
//
// Wherever the command takes a file, the request can name only one of its own uploads.

#include "firmware/operations/operations.h"

namespace tripod::console {

enum class CommandKind : std::uint8_t {
  query,  // changes nothing, and is answered at once
  job,
  setup_job,  // before the board has a cluster
};

struct CommandRequest {
  operations::Operation operation = nullptr;
  CommandKind kind = CommandKind::query;
  std::string name = {};
  operations::Flags flags = {};
  std::map<std::string, std::string> files = {};  // name -> upload id
  std::string output_file = {};                   // what it writes for a download
  std::string title = {};  // as a command line, without the values of settings
};

inline constexpr std::size_t uploads_max = 32;

Result<CommandRequest> parse_command_request(const json::Value& body);

}  // namespace tripod::console
