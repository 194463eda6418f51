#pragma once
// The catalogue of operations. The command line, its help and completion, the manual and the web
// console all read it. firmware/cli adds the commands that work on the local machine.

#include <span>

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/any_request.h"

namespace tripod::operations {

/// The headings of the help, in their order.
enum class Topic : std::uint8_t {
  installing,
  troubleshooting,
  settings,
  boards,
  backups,
  keys,
  images,
  other
};

enum class ConsoleUse : std::uint8_t {
  none,
  query,  // changes nothing, and is answered at once
  job,
  setup_job,  // before the board has a cluster
};

/// Moves the fields out of the request.
using Operation = Command (*)(Context*, protocol::AnyRequest&);

struct CatalogEntry {
  protocol::RequestType type;
  Topic topic;
  Operation operation;
  ConsoleUse console_use;
  std::string_view download;  // the file that the console adds as the last argument
};

/// Only its type is used: that of the request which the function takes.
template <class Returned, class First, class R>
std::remove_cvref_t<R> request_of(Returned (*)(First, R));

template <auto operation>
constexpr CatalogEntry catalog_entry(Topic topic, ConsoleUse console_use = ConsoleUse::none,
                                     std::string_view download = {}) {
  using Request = decltype(request_of(operation));
  const Operation run = [](Context* context, protocol::AnyRequest& request) {
    return operation(context, std::move(request.as<Request>()));
  };
  return {protocol::request_type<Request>(), topic, run, console_use, download};
}

std::span<const CatalogEntry> catalog();
/// Null if no operation has that name.
const CatalogEntry* find_operation(std::string_view command);

}  // namespace tripod::operations
