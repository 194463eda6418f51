#pragma once
// Which cluster an operation is about. A restored copy has the CAs and the board names of its
// original, so those do not tell. The id of the etcd cluster does: it outlives a rotation of the
// CAs, a recovery and every change of members, and each restore makes a new one. The owner's folder
// keeps it in the file `cluster-id`.

#include "firmware/admin/boards/board.h"

namespace tripod::operations {

/// Why it is not certain that the boards are the cluster that the user means.
enum class Doubt : std::uint8_t {
  none,
  other_id,      // boards with another id than the folder's are at its addresses
  elsewhere,     // the boards were found at other addresses, and no id shows that they are meant
  several,       // no id is recorded, and boards of several clusters qualify
  other_folder,  // --dir has no id, and the addresses of other boards
};

struct Expectation {
  std::set<std::string> ids;   // empty: none is recorded
  std::set<std::string> runs;  // Status::run of the boards at the addresses that the user has named
};

struct Identification {
  std::vector<Board> own;
  std::vector<Board> copies;
  std::string id;  // of `own`; empty unless they report one and the same
  Doubt doubt = Doubt::none;
};

/// Sorts boards that all have the cluster's CA. Pure.
Identification identify(std::vector<Board> boards, const Expectation& expected);

/// Sets the context's expected ids from its folder. Fails if --dir belongs to another cluster than
/// the kubeconfig.
Result<> expect_recorded_cluster(Context& context);
/// Does nothing for a folder without this cluster's CA, such as ~/.kube. There are several ids
/// while a restore replaces one by another.
Result<> record_cluster(const Context& context, const std::set<std::string>& ids);
bool has_recorded_id(const Context& context);
/// Fails if the folder has an id that cannot be read.
Result<> check_id_readable(const Context& context);
std::string identity_file(const std::string& folder);

}  // namespace tripod::operations
