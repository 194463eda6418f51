#pragma once
// What all requests to servers outside the cluster share: trust and proxy. connect.h makes
// connections by it.

#include <optional>
#include <string>
#include <vector>

namespace tripod::https {

inline constexpr const char* public_ca_file = "/etc/ssl/certs/ca-certificates.crt";

struct Outgoing {
  std::string system_ca_file = public_ca_file;
  std::vector<std::string> ca_files = {};       // trusted beside those
  std::string ca_pem = {};                      // the same, for a file of another machine
  std::string proxy = {};                       // as parse_proxy() takes it; empty: none
  std::optional<std::string> plain_proxy = {};  // replaces it for http URLs
  std::vector<std::string> no_proxy = {};       // as bypasses_proxy() takes it
  /// The cluster's own CAs, which this does not make trusted: see tls::Options::cluster_ca_pem.
  std::vector<std::string> cluster_ca_files = {};  // they need not exist
  std::string cluster_ca_pem = {};

  /// Trusts the CAs of that file, too. An empty path changes nothing.
  void trust_also(const std::string& file) {
    if (!file.empty()) ca_files.push_back(file);
  }
  /// Trusts no CAs but those of that file. An empty path changes nothing.
  void trust_only(const std::string& file) {
    if (file.empty()) return;
    system_ca_file.clear();
    ca_pem.clear();
    ca_files = {file};
  }

  friend bool operator==(const Outgoing&, const Outgoing&) = default;
};

}  // namespace tripod::https
