#include "firmware/apiserver/admission/policies/expressions.h"

namespace tripod::apiserver::admission {

namespace {

constexpr std::size_t known_max = 1000;  // those of policies that are gone are among them
constexpr std::size_t text_bytes_max = std::size_t{512} * 1024;  // a program is many times its text

}  // namespace

Expressions::Compiled Expressions::find(std::string_view text, kube::cel::Purpose purpose,
                                        kube::cel::Budget& steps) {
  std::string key(1, static_cast<char>(purpose));
  key += text;
  if (const auto known = known_.find(key); known != known_.end()) return known->second;
  if (known_.size() >= known_max || text_bytes_ >= text_bytes_max) {
    known_.clear();
    text_bytes_ = 0;
  }
  text_bytes_ += text.size();
  auto program = kube::cel::compile_for_requests(text, purpose, &steps);
  if (steps.is_spent()) return std::unexpected(std::string(kube::cel::out_of_budget));  // this time
  Compiled compiled = program ? Compiled(ProgramRef(std::move(*program)))
                              : Compiled(std::unexpected(std::move(program.error())));
  return known_.emplace(std::move(key), std::move(compiled)).first->second;
}

}  // namespace tripod::apiserver::admission
