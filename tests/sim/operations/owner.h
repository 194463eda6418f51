#pragma once
// An owner who knows nothing but what `tripod status` and the commands advise.

#include "tests/sim/operations/testbed.h"

namespace tripod::operations::sim {

/// Starts blank machines at exactly these addresses, unless they have a board, and takes all other
/// blank machines away.
void provide_blank_machines(Testbed& testbed, const std::vector<BoardMachine*>& wanted);
/// A machine without a board whose address the cluster does not use. Null if there is none.
BoardMachine* find_free_machine(const Testbed& testbed);

/// Switches all machines on, and follows the remedies until no problem is left. It is a violation
/// if that fails, or loses a write that a board had. `values`: of settings, by their names.
void follow_remedies(Testbed& testbed, const std::map<std::string, std::string>& values);

}  // namespace tripod::operations::sim
