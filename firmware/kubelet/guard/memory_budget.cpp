#include "firmware/kubelet/guard/memory_budget.h"

#include <algorithm>
#include <format>
#include <numeric>

#include "firmware/kube/object.h"

namespace tripod::kubelet {
namespace {

constexpr std::uint64_t mebibyte = 1024 * 1024;

using ByUse = std::array<std::uint64_t, 3>;
constexpr ByUse guaranteed_bytes{32 * 1024, 64 * 1024, 128 * 1024};

std::uint64_t total(const ByUse& bytes) {
  return std::accumulate(bytes.begin(), bytes.end(), std::uint64_t{0});
}

std::uint64_t shared_part(ByUse bytes) {
  for (std::size_t use = 0; use < bytes.size(); ++use)
    bytes[use] -= std::min(bytes[use], guaranteed_bytes[use]);
  return total(bytes);
}

std::unexpected<Error> exceeded(std::string_view whose, std::uint64_t limit_bytes) {
  return fail(ErrorCode::too_large,
              std::format("the in-memory files (Secret, projected and downward API volumes, "
                          "variables) of {} would exceed {} KiB",
                          whose, limit_bytes / 1024));
}

}  // namespace

MemoryBudget::MemoryBudget(std::uint64_t machine_bytes)
    : shared_bytes_max_(std::clamp(machine_bytes / 16, 16 * mebibyte, 128 * mebibyte)) {}

Result<> MemoryBudget::reserve(const json::Value& pod, const Item& item, std::uint64_t bytes,
                               std::uint64_t pod_limit_bytes) {
  const std::string_view uid = kube::uid_of(pod);
  ByUse wanted{};
  std::uint64_t before = 0;
  std::uint64_t of_node = 0;  // by other pods
  std::uint64_t of_namespace = 0;
  for (const auto& [other, account] : accounts_) {
    if (other == uid) {
      wanted = account.bytes;
      if (const auto found = account.items.find(item); found != account.items.end())
        before = found->second;
      continue;
    }
    of_node += shared_part(account.bytes);
    if (account.name_space == kube::namespace_of(pod)) of_namespace += shared_part(account.bytes);
  }
  const std::size_t use = std::to_underlying(item.use);
  wanted[use] = wanted[use] - before + bytes;
  if (bytes > before && wanted[use] > guaranteed_bytes[use]) {
    const std::uint64_t most =
        pod_limit_bytes == 0 ? pod_bytes_max : std::min(pod_limit_bytes, pod_bytes_max);
    if (total(wanted) > most) return exceeded("the pod", most);
    if (of_namespace + shared_part(wanted) > shared_bytes_max_ / 2)
      return exceeded("the namespace's pods on this node", shared_bytes_max_ / 2);
    if (of_node + shared_part(wanted) > shared_bytes_max_)
      return exceeded("all pods on this node", shared_bytes_max_);
  }
  record(pod, item, bytes);
  return {};
}

void MemoryBudget::record(const json::Value& pod, const Item& item, std::uint64_t bytes) {
  Account& account = accounts_[std::string(kube::uid_of(pod))];
  account.name_space = kube::namespace_of(pod);
  std::uint64_t& of_use = account.bytes[std::to_underlying(item.use)];
  of_use = of_use - std::exchange(account.items[item], bytes) + bytes;
}

void MemoryBudget::release(std::string_view pod_uid, const Item& item) {
  const auto account = accounts_.find(pod_uid);
  if (account == accounts_.end()) return;
  if (const auto node = account->second.items.extract(item))
    account->second.bytes[std::to_underlying(item.use)] -= node.mapped();
}

void MemoryBudget::release_pod(std::string_view pod_uid) {
  if (const auto account = accounts_.find(pod_uid); account != accounts_.end())
    accounts_.erase(account);
}

std::uint64_t MemoryBudget::used_by(std::string_view pod_uid) const {
  const auto account = accounts_.find(pod_uid);
  return account == accounts_.end() ? 0 : total(account->second.bytes);
}

}  // namespace tripod::kubelet
