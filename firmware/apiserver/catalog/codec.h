#pragma once
// Between the value in etcd and the object: one pair for everything that reads or writes
// /registry/. What etcd holds is input as any other, for others can write there, too: a value that
// does not open is no object, and whoever reads behind this point may rely on what it checked.

#include "firmware/apiserver/catalog/encryption.h"
#include "firmware/apiserver/catalog/resource.h"
#include "firmware/kube/decode/outline.h"

namespace tripod::apiserver {

class Codec {
 public:
  Codec(Encryption encryption, os::Entropy& entropy)
      : encryption_(std::move(encryption)), entropy_(entropy) {}

  struct Opened {
    json::Value object;
    bool stale = false;  // in an older storage version, or seal() would encrypt it otherwise
  };
  /// The object as it is stored (a view's row: its storage's), without resourceVersion; JSON, or
  /// the protobuf of a real kube-apiserver. Fails on what is neither, cannot be decrypted, is of
  /// another kind or shape than the row's, without uid, or under another key than its name says.
  /// Fields that this release does not know stay.
  Result<Opened> open(const Resource& resource, BytesView key, BytesView value,
                      json::Storage storage = {}) const;
  /// Of a value that is the very text of what open() would give. Nothing: ask open().
  std::optional<kube::Outline> outline(const Resource& resource, BytesView key,
                                       BytesView value) const;
  /// The storage version, without what only answers carry.
  Bytes seal(const Resource& resource, const json::Value& object) const;

  /// Whether there are rules for these objects: only then a value may have an old key.
  bool encrypts(const Resource& resource) const {
    return encryption_.covers(resource.stored().group_resource());
  }

  /// What is no object, and as confidential as a Secret.
  Result<Encryption::Opened> open_secret(BytesView key, BytesView value) const;
  Bytes seal_secret(BytesView key, Bytes text) const;

 private:
  Encryption encryption_;
  os::Entropy& entropy_;
};

/// 500, as upstream words it.
kube::StatusError corrupt_object(BytesView key, const Error& why);
/// 500, for a list that would lack the object at `key`.
kube::StatusError unreadable_list(const Resource& resource, BytesView key);

}  // namespace tripod::apiserver
