#pragma once
// The expressions that are asked about many writes, each compiled once. Loop thread only.

#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "firmware/kube/cel/rules/policies.h"

namespace tripod::apiserver::admission {

class Expressions {
 public:
  using ProgramRef = std::shared_ptr<const kube::cel::Program>;
  using Compiled = std::expected<ProgramRef, std::string>;

  /// Fails with what is wrong with it.
  Compiled find(std::string_view text, kube::cel::Purpose purpose, kube::cel::Budget& steps);

 private:
  std::map<std::string, Compiled, std::less<>> known_;
  std::size_t text_bytes_ = 0;
};

}  // namespace tripod::apiserver::admission
