#pragma once
// Commands that speak to a cluster's API with an admin's kubeconfig:
//
//   tripod token create|list|delete   bootstrap tokens, by which boards and nodes join
//   tripod token new-key              another key signs the tokens of service accounts

#include <span>
#include <string>

#include "firmware/admin/boards/board.h"
#include "firmware/admin/context.h"
#include "firmware/operations/provisioning/init.h"

namespace tripod::operations {

/// The hash of the CA, by which `board` knows the cluster when it joins with `profile`. During a
/// rotation, it fails for a board of release 0.4.0 or older.
Result<std::string> pin_for_joining(const Session& session, const Board& board,
                                    const Profile& profile);
/// For one board, valid for a day.
Task<Result<JoinLines>> create_join_token(Context* context, Session session,
                                          std::string description, std::string pin);
Task<Result<>> remove_join_token(Session session, JoinLines lines);
/// `not_found` if there is none of that name.
Task<Result<json::Value>> remove_member(Session session, const std::string& name);
/// False if there is none of that name.
Task<Result<bool>> remove_node(Session session, std::string name);

}  // namespace tripod::operations
