#include "firmware/operations/explanation.h"

#include "platform/base/check.h"

namespace tripod::operations {
namespace {

/// An operation that polls handles many errors, but fails with one of its last.
constexpr std::size_t explanations_max = 64;

std::vector<ExplanationScope*>& open_scopes() {
  static std::vector<ExplanationScope*> scopes;
  return scopes;
}

bool is_same_or_wrapped(const Error& error, const Error& cause) {
  return error.code == cause.code && (error.message == cause.message ||
                                      error.message.ends_with(wrap("", cause).error().message));
}

}  // namespace

ExplanationScope::ExplanationScope() {
  open_scopes().push_back(this);
}

ExplanationScope::~ExplanationScope() {
  const std::size_t closed = std::erase(open_scopes(), this);
  CHECK(closed == 1);
}

Explanation ExplanationScope::find(const Error& error) const {
  Explanation found = given_for(error);
  if (found.reason.empty()) found.reason = error.message;
  return found;
}

Explanation ExplanationScope::given_for(const Error& error) const {
  for (const auto& [cause, explanation] : newest_first_) {
    if (is_same_or_wrapped(error, cause)) return explanation;
  }
  return {};
}

void ExplanationScope::add(const Error& error, Explanation explanation) {
  if (newest_first_.size() == explanations_max) newest_first_.pop_back();
  newest_first_.emplace_front(error, std::move(explanation));
}

std::unexpected<Error> fail_with(Explanation explanation, Error error) {
  for (ExplanationScope* scope : open_scopes()) scope->add(error, explanation);
  return std::unexpected(std::move(error));
}

std::unexpected<Error> explain(Explanation explanation, Error error) {
  for (ExplanationScope* scope : open_scopes()) {
    Explanation merged = scope->given_for(error);
    for (const auto part :
         {&Explanation::field, &Explanation::reason, &Explanation::override_flag}) {
      if (!(explanation.*part).empty()) merged.*part = explanation.*part;
    }
    scope->add(error, std::move(merged));
  }
  return std::unexpected(std::move(error));
}

}  // namespace tripod::operations
