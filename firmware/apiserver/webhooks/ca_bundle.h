#pragma once
// The caBundle of the conversion webhook of a CustomResourceDefinition. Pure.

#include "platform/json/json.h"

namespace tripod::apiserver::webhooks {

/// False if the definition has none.
bool has_invalid_ca_bundle(const json::Value& definition);

}  // namespace tripod::apiserver::webhooks
