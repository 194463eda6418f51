#include "firmware/scheduler/devices/shares.h"

#include <format>

#include "platform/base/bytes.h"

namespace tripod::scheduler {
namespace {

std::optional<kube::Quantity> rounded_up(kube::Quantity wanted, const json::Value& policy) {
  if (const json::Array* values = json::get_array(policy, "validValues");
      values && !values->empty()) {
    for (const json::Value& each : *values) {  // in rising order
      if (wanted <= quantity_of(&each)) return quantity_of(&each);
    }
    return std::nullopt;
  }
  const kube::Quantity least = quantity_of(json::find(policy, "validRange", "min"));
  const std::int64_t step = quantity_of(json::find(policy, "validRange", "step")).value();
  wanted = std::max(wanted, least);
  if (step > 0) {
    const std::int64_t beyond = (wanted - least).value() % step;
    if (beyond > 0) wanted += kube::Quantity::from_int(step - beyond);
  }
  const json::Value* most = json::find(policy, "validRange", "max");
  if (most && wanted > quantity_of(most)) return std::nullopt;
  return wanted;
}

}  // namespace

kube::Quantity quantity_of(const json::Value* text) {
  return kube::Quantity::parse(text ? json::as_string(*text) : "").value_or(kube::Quantity());
}

std::optional<json::Value> share_of(const json::Value& device, const json::Value& request) {
  json::Value share = json::Object();
  const json::Object* capacities = json::get_object(device, "capacity");
  if (!capacities) return share;
  for (const auto& [key, capacity] : *capacities) {
    const std::string_view name(key.data(), key.size());
    const json::Value* policy = json::find(capacity, "requestPolicy");
    const json::Value* usual = json::find(capacity, "requestPolicy", "default");
    std::optional amount =
        quantity_of(usual && !usual->is_null() ? usual : json::find(capacity, "value"));
    if (const json::Value* wanted = json::find(request, "capacity", "requests", name))
      amount = policy ? rounded_up(quantity_of(wanted), *policy) : quantity_of(wanted);
    if (!amount || amount->is_negative()) return std::nullopt;
    json::set(share, {name}, json::Value(amount->to_string()));
  }
  return share;
}

std::string share_id(std::string_view text) {
  const std::uint64_t high = fnv1a(text);
  std::string id = std::format("{:016x}{:016x}", high, fnv1a(text, high));
  id[12] = id[16] = '8';  // version and variant of a UUID that is made in one's own way: RFC 9562
  for (const std::size_t place : {20U, 16U, 12U, 8U}) id.insert(place, 1, '-');
  return id;
}

}  // namespace tripod::scheduler
