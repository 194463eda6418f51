#pragma once
// The command line of api-load. Pure.

#include <string>
#include <vector>

#include "platform/base/result.h"
#include "tools/load/target.h"

namespace tripod::load {

/// One kind of request, on the pods of one namespace.
struct Operation {
  std::string_view name;          // as the command line has it
  std::string_view method;        //
  bool on_one = true;             // a pod in turn; else all of them at once
  std::string_view subresource;   // "/status"
  std::string_view query;         //
  std::string_view content_type;  // of the body; without one there is none
  int status = 200;               // of a good answer
};

const Operation* find_operation(std::string_view name);

enum class Shape : std::uint8_t {
  plain,  // one container; an annotation makes it long
  chart,  // two containers with probes, volumes and ports; variables make it long
};

struct Options : Target {
  const Operation* operation = nullptr;
  Shape shape = Shape::plain;
  int clients = 20;  // requests under way at once, each client on a connection of its own
  int pods = 2000;   // named in turn
  int window_bytes = 4 * 1024 * 1024;  // of an HTTP/2 stream; as client-go
  int object_bytes = 4096;             // of a new pod, at least
  int watchers = 0;                    // watches of all these pods, that read while it measures
  int narrow_watchers = 0;             // of one pod each
  int operations = 0;                  // 0: as many as `seconds` hold
  int seconds = 5;
  int rate = 0;  // operations a second, of all clients; 0: as many as are answered
  bool help = false;
};

/// Errors name the flag, the value, and what would be accepted.
Result<Options> parse_options(const std::vector<std::string>& arguments);
std::string_view usage();

}  // namespace tripod::load
