#pragma once
// The problems of a configuration, each with its setting. Pure.

#include "firmware/node/config/config.h"
#include "platform/ini/problems.h"

namespace tripod::node {

/// "section.key" of a field of `config`.
std::string setting_name(const Config& config, const void* field);
/// Null if there is no such setting.
const ini::Setting* find_setting(std::string_view name);

/// Adds a line that says where the field's value stands. A form shows `for_form` instead of a
/// `what` that names files, lines or commands.
void add_problem(ini::Problems& problems, const Config& config, const void* field,
                 std::string_view what, std::string_view for_form = {});
/// The same for an error in reading or parsing the file that the field names.
void add_file_problem(ini::Problems& problems, const Config& config, const void* field,
                      const Error& error);

/// Why load_config() fails for this text.
ini::Problems find_config_problems(BytesView text);

}  // namespace tripod::node
