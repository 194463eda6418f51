#pragma once
// What is accepted and yet deserves a word: what is deprecated, and what does not do what it seems
// to. In Kubernetes' words; kubectl prints them. Pure.

#include <string>
#include <vector>

#include "firmware/kube/schema/schema.h"
#include "platform/json/json.h"

namespace tripod::kube {

/// About an object that is valid and about to be stored. `old` is the stored one, null on create:
/// what a change leaves as it was is not told again.
std::vector<std::string> warnings_of(const schema::Type& type, const json::Value& object,
                                     const json::Value* old);

/// Of a claim's spec whose dataSource Kubernetes drops. Otherwise empty.
std::string_view data_source_warning(const json::Value& spec);

}  // namespace tripod::kube
