#include "platform/ini/redact.h"

namespace tripod::ini {

std::string redact_passwords(std::string_view text) {
  const std::size_t at = text.rfind('@');
  if (at == std::string_view::npos) return std::string(text);
  const std::size_t scheme = text.substr(0, at).find("://");
  const std::size_t colon = text.find(':', scheme == std::string_view::npos ? 0 : scheme + 1);
  if (colon > at) return std::string(text);
  return std::string(text.substr(0, colon)).append(":***").append(text.substr(at));
}

}  // namespace tripod::ini
