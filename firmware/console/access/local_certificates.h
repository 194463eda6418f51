#pragma once
// The console's certificates from the local CA. A host that the shared one lacks, such as the
// board's address, gets its own at the first visit. It is stored, because a browser remembers an
// accepted warning for one certificate. Calls block.

#include <map>

#include "firmware/console/local_board.h"
#include "firmware/management/identity.h"
#include "platform/pki/authority.h"

namespace tripod::console {

class LocalCertificates {
 public:
  explicit LocalCertificates(const LocalBoard& board) : board_(board) {}

  /// Without a value where the cluster's CA must sign. That includes other boards as clients, which
  /// ask for the name "tripod".
  std::optional<pki::KeyPair> find(const management::ConsoleCredentials& shared,
                                   const management::Identity& own, const std::string& server_name,
                                   const std::string& local_ip);

 private:
  Result<pki::KeyPair> load_or_issue(const std::string& host, const management::Identity& own,
                                     const pki::KeyPair& local_ca) const;

  const LocalBoard& board_;
  std::map<std::string, std::optional<pki::KeyPair>> chosen_;  // by host
  std::string inputs_;                                         // all that those choices depend on
};

}  // namespace tripod::console
