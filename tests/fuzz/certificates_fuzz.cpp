// Certificates and requests for them, as clients and joining boards send them: the bytes inside the
// PEM, and the PEM.

#include "platform/base/bytes.h"
#include "platform/base/check.h"
#include "platform/pki/authority.h"

namespace {

using namespace tripod;

std::string as_pem(std::string_view what, BytesView der) {
  std::string text = std::format("-----BEGIN {}-----\n", what);
  const std::string body = to_base64(Bytes(der));
  for (std::size_t at = 0; at < body.size(); at += 64) text += body.substr(at, 64) + "\n";
  return text + std::format("-----END {}-----\n", what);
}

void describe_both(const std::string& request, const std::string& certificate) {
  if (const auto facts = pki::describe_request(request)) {
    const auto organizations = pki::requested_organizations(request);
    CHECK(organizations && *organizations == facts->organizations);
  }
  if (const auto facts = pki::describe(certificate)) {
    for (const std::string& name : facts->names) (void)pki::comparable(name);
  }
  (void)pki::public_key_pin(certificate);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  describe_both(std::string(input), std::string(input));
  describe_both(as_pem("CERTIFICATE REQUEST", input), as_pem("CERTIFICATE", input));
  return 0;
}
