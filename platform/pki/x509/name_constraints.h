#pragma once
// The names for which a CA may issue certificates (RFC 5280, 4.2.1.10). Where the RFC leaves room,
// the rules are those of Go's crypto/x509. Pure.

#include "platform/pki/x509/general_name.h"

namespace tripod::x509 {

class NameConstraints {
 public:
  /// Parses the extension's value. Fails with `invalid` if it is malformed.
  static Result<NameConstraints> parse(BytesView extension);

  /// False if it also constrains a kind of name that GeneralName does not have. Such a CA must not
  /// be trusted.
  bool is_enforceable() const { return is_enforceable_; }
  std::size_t size() const { return permitted_.size() + excluded_.size(); }

  /// A name that cannot be parsed is not permitted, whichever kinds are constrained.
  bool permits(const GeneralName& name) const;

  friend bool operator==(const NameConstraints&, const NameConstraints&) = default;

 private:
  /// False if they are malformed.
  bool read_subtrees(BytesView subtrees, std::vector<GeneralName>& out);

  // Domains are in lower case. An address is followed by its mask.
  std::vector<GeneralName> permitted_;
  std::vector<GeneralName> excluded_;
  bool is_enforceable_ = true;
};

}  // namespace tripod::x509
