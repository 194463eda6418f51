#include "firmware/apiserver/admission/policies/expressions.h"

#include "firmware/kube/cel/rules/policies.h"

namespace tripod::apiserver::admission {

namespace {

constexpr std::size_t known_max = 1000;  // those of policies that are gone are among them

}  // namespace

Expressions::Compiled Expressions::find(std::string_view text, bool makes_patches) {
  std::string key(makes_patches ? "\n" : "");  // no other expression begins so
  key += text;
  if (const auto known = known_.find(key); known != known_.end()) return known->second;
  if (known_.size() >= known_max) known_.clear();
  auto program = kube::cel::compile_for_requests(
      text, makes_patches ? kube::cel::Purpose::patch : kube::cel::Purpose::value);
  Compiled compiled = program ? Compiled(ProgramRef(std::move(*program)))
                              : Compiled(std::unexpected(std::move(program.error())));
  return known_.emplace(std::move(key), std::move(compiled)).first->second;
}

}  // namespace tripod::apiserver::admission
