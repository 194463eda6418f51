#pragma once
// Parses a request of the page. The catalogue says which commands and fields it may use. Pure.
//
//   {"command": "update", "arguments": ["a.update"], "flags": {"force": "true"},
//    "files": {"a.update": UPLOAD-ID}}
//
// Wherever the command takes a file, the request can name only one of its own uploads.

#include "firmware/operations/catalog.h"
#include "firmware/operations/operations.h"

namespace tripod::console {

using operations::ConsoleUse;

struct CommandRequest {
  const operations::CatalogEntry* entry;
  protocol::AnyRequest typed;
  protocol::CommandLine line;                     // from which `typed` was read
  std::map<std::string, std::string> files = {};  // name -> upload id
  std::string output_file = {};                   // what it writes for a download
  std::string title = {};  // as a command line, without the values of settings
  std::vector<std::string> shown_arguments = {};  // these and the flags have no secret values
  json::Object shown_flags = {};
  std::set<std::string> reusable_files = {};  // backups and updates, which outlive a failure

  /// `restore` sets up a cluster, unless it brings back one namespace.
  ConsoleUse use() const;
  /// An error may quote a secret setting, one with a misspelt name, or the login in a URL.
  std::string without_secrets(std::string text) const;
};

inline constexpr std::size_t uploads_max = 32;

Result<CommandRequest> parse_command_request(const json::Value& body);

}  // namespace tripod::console
