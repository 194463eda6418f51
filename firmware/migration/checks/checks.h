#pragma once
// The checks that make up a report. Each group has a source file of its name. Pure.

#include "firmware/migration/checks/findings.h"

namespace tripod::migration {

// fields.cpp: these need no schema, so they serve workloads, custom objects and charts' values.

/// Checks the value of `key`, and everything in it.
void check_field(std::string_view key, const json::Value& value, const Subject& subject,
                 const Source& source, Findings& findings);
/// Looks for the old cluster's ranges and nodes. It records nothing of the text itself.
void check_addresses(std::string_view text, const Subject& subject, const Source& source,
                     Findings& findings);

// objects.cpp

void check_objects(const Source& source, Findings& findings);

// claims.cpp

/// Sets `copied` and `room`.
void check_claims(const Source& source, const ClaimUsage& usage, Findings& findings,
                  Report& report);

// setup.cpp

/// Runs last, because the arguments depend on what the other checks have found.
std::vector<SetupArgument> check_setup(const Source& source, Findings& findings);

}  // namespace tripod::migration
