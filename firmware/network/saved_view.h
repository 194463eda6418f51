#pragma once
// What a node needs to answer its pods' DNS and to hold their addresses, in a file that lasts as
// long as the pods do. A server that restarts serves from it until the API answers, which may
// never be. The file has a line for the Header, and then one for each object: "STORE JSON".
//
// Loop thread only. Outlives the scope that run() runs in.

#include "firmware/kube/client/store.h"
#include "firmware/kube/values/cidr.h"
#include "platform/async/sync.h"
#include "platform/base/log.h"
#include "platform/os/board.h"

namespace tripod::network {

class SavedView {
 public:
  struct Header {
    std::vector<std::string> dns_addresses = {};
    std::uint16_t dns_port = 0;
    std::vector<kube::Cidr> dns_clients = {};
    bool may_hold_addresses = false;
    json::Value local_hosts = {};  // their ConfigMap, or null
  };
  struct Stores {
    kube::Store& services;
    kube::Store& slices;
    kube::Store& namespaces;
  };

  /// `path` is in memory. With an empty one nothing is saved.
  SavedView(std::string path, Stores stores, os::World world, Logger log);

  /// Fills the stores, if there is a file. The informers' first lists replace them. Blocks.
  std::optional<Header> load();
  /// Nothing is saved before the first call, which says that the stores are current.
  void set_header(const Header& header);
  Task<void> run();

 private:
  bool is_needed(const json::Value& slice) const;
  Task<Result<>> save();

  std::string path_;
  Stores stores_;
  os::World world_;
  Logger log_;
  std::string header_;
  async::Signal changed_;
};

}  // namespace tripod::network
