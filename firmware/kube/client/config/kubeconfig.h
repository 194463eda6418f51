#pragma once
// Reads kubeconfig files as kubectl does: YAML or JSON, one file or several merged. Only what a
// client with a certificate or a token needs.

#include <span>
#include <string>

#include "platform/base/result.h"
#include "platform/os/storage.h"

namespace tripod::kube {

/// The cluster and the user of one context. Of each pair, the data wins over the path of a file.
struct Kubeconfig {
  std::string server;       // "https://127.0.0.11:6443"
  std::string server_file;  // the kubeconfig that defines the cluster
  std::string host;         // "127.0.0.11", without brackets
  std::uint16_t port = 443;
  std::string tls_server_name;  // empty: the host
  bool insecure_skip_tls_verify = false;
  std::string certificate_authority;       // paths, resolved against the file that names them
  std::string client_certificate;          //
  std::string client_key;                  //
  std::string token_file;                  //
  std::string certificate_authority_data;  // PEM
  std::string client_certificate_data;     //
  std::string client_key_data;             //
  std::string token;

  /// The current context of one document. Reads no file. Errors name the line or the field.
  static Result<Kubeconfig> parse(std::string_view text);

  /// Merges `files`: the first one that has a current-context, or a context, cluster or user of
  /// some name, defines it whole. Files that do not exist are skipped; `not_found` if none does.
  /// `context` replaces current-context unless it is empty. The files that the chosen cluster and
  /// user name are read into the data fields.
  static Result<Kubeconfig> load(os::Storage& storage, std::span<const std::string> files,
                                 std::string_view context = {});
};

inline constexpr std::size_t kubeconfig_bytes_max = 3 << 20;

}  // namespace tripod::kube
