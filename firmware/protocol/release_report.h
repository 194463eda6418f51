#pragma once
// What a board says of its own build, and of the releases of its update channel.

#include "platform/json/fields.h"

namespace tripod::protocol {

struct ReleaseFolder {
  std::string version = {};
  std::string url = {};

  static void fields(auto& self, auto visit) {
    visit("version", self.version);
    visit("url", self.url);
  }
};

/// The last index that a board has accepted. It also stores this.
struct ChannelRecord {
  std::string channel = {};
  std::string key = {};  // PEM; empty if the board has no release key
  std::int64_t sequence = 0;
  std::string version = {};
  std::int64_t build = 0;
  std::vector<ReleaseFolder> earlier = {};

  static void fields(auto& self, auto visit) {
    visit("channel", self.channel);
    visit("key", self.key);
    visit("sequence", self.sequence);
    visit("version", self.version);
    visit("build", self.build);
    visit("earlier", self.earlier);
  }
};

struct ReleaseReport {
  // The values of `failure_kind`.
  static constexpr std::string_view wrong_signature = "signature";
  static constexpr std::string_view stale_index = "stale";

  std::string built = {};
  ChannelRecord offered = {};
  bool is_newer_offered = false;
  std::string checked = {};       // when the channel was last asked; empty: not yet
  std::string failure = {};       // of that request
  std::string failure_kind = {};  // empty for any other failure
  /// What this board must install before the offered release, if anything. If the channel lacks
  /// that, it has no URL, and its version has only two parts.
  ReleaseFolder required = {};

  static void fields(auto& self, auto visit) {
    visit("built", self.built);
    visit("offered", self.offered);
    visit("newerOffered", self.is_newer_offered);
    visit("checked", self.checked);
    visit("failure", self.failure);
    visit("failureKind", self.failure_kind);
    visit("required", self.required);
  }
};

}  // namespace tripod::protocol
