#pragma once
// What the restore of a namespace says before and after its work. Pure.

#include "firmware/backup/namespaces/namespace_plan.h"

namespace tripod::operations {

Plan describe_namespace_plan(const NamespaceRestore& restore);
Output report_namespace_restore(const NamespaceRestore& restore, const Result<>& done);

}  // namespace tripod::operations
