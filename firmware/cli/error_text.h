#pragma once
// Errors and warnings for a terminal: their details become flags and command lines. Pure.

#include "firmware/admin/errors.h"
#include "firmware/protocol/requests/field.h"

namespace tripod::cli {

/// `fields`, here and below, are those of the request. A flag that it lacks is left out.
/// The message, behind the flag or the setting that it is about.
std::string headline(std::string_view message, const ErrorDetails& details,
                     const protocol::RequestFields& fields);
/// One line "  -> ..." for the override and for each remedy.
std::string advice_lines(const ErrorDetails& details, const protocol::RequestFields& fields);
/// For `-o json`.
json::Value error_json(const Error& error, const protocol::RequestFields& fields);

}  // namespace tripod::cli
