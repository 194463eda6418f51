#pragma once
// Finds out what each part of an expression is, and which functions it calls. Used by
// Program::compile.

#include "firmware/kube/cel/compile/estimate.h"
#include "firmware/kube/cel/compile/parser.h"

namespace tripod::kube::cel {

/// Tells the program what it makes and what it may cost, unless there are mistakes.
void check(Program& program, Node& root, std::span<const Declaration> variables, bool makes_patches,
           Mistakes& mistakes, Budget& budget);

/// What no type forbids, but is always wrong: texts that are no times, lists of this and that.
void review(const Node& root, const NodeTypes& types, Mistakes& mistakes, Budget& budget);

}  // namespace tripod::kube::cel
