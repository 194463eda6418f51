#pragma once
// What a board tells the others about its alerts, so that one of them sends each alert once.

#include "platform/json/fields.h"

namespace tripod::protocol {

/// The last message about one problem. It is also a line of the file alerts-told.
struct AlertRecord {
  std::string alert = {};  // the check's name
  std::string board = {};
  std::string claim = {};
  std::string detail = {};
  std::string fix = {};
  bool is_error = false;
  std::string began = {};
  std::string ended = {};     // empty while it fires
  std::string sent = {};      // empty from release 0.3.0
  std::string receiver = {};  // a short hash of the webhook that has got it
  std::int64_t episodes = 1;  // how often it has fired, with less than a day in between
  std::int64_t sequence = 0;  // of two records of one problem, the higher one counts
  std::string app = {};
  std::string impact = {};

  bool is_firing() const { return ended.empty(); }
  /// "BoardGone/board-3"
  std::string key() const {
    return alert + "/" + board + (board.empty() || claim.empty() ? "" : "/") + claim + app;
  }

  static void fields(auto& self, auto visit) {
    visit("alert", self.alert);
    visit("board", self.board);
    visit("claim", self.claim);
    visit("detail", self.detail);
    visit("fix", self.fix);
    visit("error", self.is_error);
    visit("began", self.began);
    visit("ended", self.ended, json::Empty::omitted);
    visit("sent", self.sent);
    visit("receiver", self.receiver);
    visit("episodes", self.episodes);
    visit("sequence", self.sequence);
    visit("app", self.app, json::Empty::omitted);
    visit("impact", self.impact, json::Empty::omitted);
  }
};

struct AlertsReport {
  bool has_webhook = false;
  bool has_heartbeat = false;
  std::int64_t failures = 0;  // since any board's last delivery
  std::string failure = {};
  std::string heartbeat_failure = {};
  std::vector<AlertRecord> records = {};

  static void fields(auto& self, auto visit) {
    visit("webhook", self.has_webhook);
    visit("heartbeat", self.has_heartbeat);
    visit("failures", self.failures);
    visit("failure", self.failure, json::Empty::omitted);
    visit("heartbeatFailure", self.heartbeat_failure, json::Empty::omitted);
    visit("records", self.records);
  }
};

}  // namespace tripod::protocol
