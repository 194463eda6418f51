#pragma once
// The text of `tripod apps`. Pure.

#include "firmware/apps/report.h"

namespace tripod::operations {

/// A table, and then the reasons and remedies of the risks that are not accepted.
std::string format_apps(const std::vector<apps::App>& all);
/// With its pods and claims, and every board that matters to it.
std::string format_app(const apps::App& app);

}  // namespace tripod::operations
