#include "platform/tls/common_name.h"

#include <algorithm>

namespace tripod::tls {

void report_common_name(LogSink& log, const std::string& server, bool is_by_common_name) {
  constexpr std::ptrdiff_t servers_max = 16;  // one wildcard stands for any number of them
  const Logger logger(log, "tls");
  if (!is_by_common_name) return logger.set_fault(common_name_fault, "", server);
  const auto open = std::ranges::count(log.faults(), common_name_fault.name,
                                       [](const auto& fault) { return fault.first.first; });
  if (open >= servers_max || log.faults().contains({common_name_fault.name, server})) return;
  constexpr std::string_view why = "its certificate has no subject alternative name";
  logger.warn("server accepted by its common name", LogField("server", server),
              LogField("why", why));
  logger.set_fault(common_name_fault, why, server);
}

}  // namespace tripod::tls
