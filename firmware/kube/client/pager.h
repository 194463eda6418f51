#pragma once
// Reads a list in pages that are limited in bytes. The API limits a page only by its number of
// objects, and 250 large ones do not fit in a board's memory once they are parsed.
//
// Loop thread only. The client outlives the pager, and the pager outlives its calls.

#include <span>
#include <string>

#include "firmware/kube/client/client.h"

namespace tripod::kube {

class Pager {
 public:
  /// Of a page as text, unless it has only one object.
  static constexpr std::size_t page_bytes_max = std::size_t{2} << 20U;

  /// `options.limit` is the most objects of a page; 0 means 250.
  Pager(Client& client, Resource resource, std::string ns, ListOptions options = {});

  /// Reads the next page in place of the current one. False after the last page.
  Task<ApiResult<bool>> next();
  /// The objects of the current page. The caller may change or move them.
  std::span<json::Value> items();
  /// The resourceVersion of the list, once a page was read.
  std::uint64_t revision() const { return revision_; }

 private:
  Client& client_;
  Resource resource_;
  std::string ns_;
  ListOptions options_;
  int limit_max_;
  json::Value page_;
  std::uint64_t revision_ = 0;
  int pages_ = 0;
};

}  // namespace tripod::kube
