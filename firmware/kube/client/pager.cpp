#include "firmware/kube/client/pager.h"

#include "platform/json/memory.h"

namespace tripod::kube {
namespace {

constexpr int limit_default = 250;
constexpr int pages_max = 1'000'000;  // a server that never ends its list

bool is_too_large(const ApiError& error) {
  return error.no_answer() && error.reason == tripod::name_of(ErrorCode::too_large);
}

}  // namespace

Pager::Pager(Client& client, Resource resource, std::string ns, ListOptions options)
    : client_(client),
      resource_(resource),
      ns_(std::move(ns)),
      options_(std::move(options)),
      limit_max_(options_.limit > 0 ? options_.limit : limit_default) {
  options_.limit = limit_max_;
}

Task<ApiResult<bool>> Pager::next() {
  page_ = nullptr;
  if (pages_ > 0 && options_.continue_token.empty()) co_return false;
  if (++pages_ > pages_max)
    co_return std::unexpected(from_transport({ErrorCode::too_large, "the list does not end"}));
  bool was_cut = false;
  while (true) {
    options_.bytes_max = options_.limit > 1 ? page_bytes_max : 0;
    auto page = co_await client_.list(resource_, ns_, options_);
    if (page) {
      page_ = std::move(*page);
      break;
    }
    if (!is_too_large(page.error()) || options_.limit == 1) co_return std::unexpected(page.error());
    options_.limit = std::max(1, options_.limit / 4);
    was_cut = true;
  }
  revision_ = revision_of(page_);
  options_.continue_token = json::get_string(page_, "metadata", "continue");
  if (!was_cut && options_.limit < limit_max_ && json::memory_bytes(page_) < page_bytes_max)
    options_.limit = std::min(2 * options_.limit, limit_max_);
  co_return true;
}

std::span<json::Value> Pager::items() {
  json::Value* all = json::find(page_, "items");
  if (all == nullptr || !all->is_array()) return {};
  return {all->get_array().data(), all->get_array().size()};
}

}  // namespace tripod::kube
