#pragma once
// What an operation is going to do, before it stops, erases or overwrites anything. A pure function
// makes the plan from what was seen. The dry run, the question, the console and the simulation all
// read this one value.

#include <array>
#include <optional>

#include "platform/json/fields.h"

namespace tripod::operations {

enum class LossKind : std::uint8_t {
  writes,         // to the cluster's state, after some position
  cluster_state,  // all of it, or the last copy of it
  board_data,     // a board's settings, keys and copy of the state
  claim_data,
  files,
  objects,      // of the API
  credentials,  // they stop working, or cannot be had again
};
constexpr std::array<std::string_view, 7> names_of(LossKind) {
  return {"writes", "clusterState", "boardData", "claimData", "files", "objects", "credentials"};
}

struct Loss {
  LossKind kind = {};
  std::string subject = {};  // a board, "namespace/claim", a path or an object; empty: the cluster
  std::string board = {};    // that has the data, if they are on one
  std::optional<std::uint64_t> bytes = {};
  /// Of `writes`: those up to this revision of etcd are kept.
  std::optional<std::int64_t> kept_revision = {};
  std::string text = {};  // a phrase: "the files of shop/db (2 GiB) on board-2"

  static void fields(auto& self, auto visit) {
    visit("kind", self.kind);
    visit("subject", self.subject, json::Empty::omitted);
    visit("board", self.board, json::Empty::omitted);
    visit("bytes", self.bytes, json::Empty::omitted);
    visit("keptRevision", self.kept_revision, json::Empty::omitted);
    visit("text", self.text);
  }
};

enum class PauseKind : std::uint8_t {
  board,
  server,  // of a board; its pods keep running
  api,     // of the whole cluster
  application,
};
constexpr std::array<std::string_view, 4> names_of(PauseKind) {
  return {"board", "server", "api", "application"};
}

struct Pause {
  PauseKind kind = {};
  std::string subject = {};  // a board or "namespace/name"; empty: all
  bool is_lasting = false;   // it does not start again by itself
  std::string text = {};     // a phrase: "shop/db, while its pod moves to another board"

  static void fields(auto& self, auto visit) {
    visit("kind", self.kind);
    visit("subject", self.subject, json::Empty::omitted);
    visit("lasting", self.is_lasting);
    visit("text", self.text);
  }
};

struct Plan {
  std::string action = {};  // sentences: "This removes board-2 from the cluster."
  std::vector<Loss> losses = {};
  std::vector<Pause> pauses = {};
  /// Sentences: what could not be seen, and what the owner has to make sure of.
  std::vector<std::string> notes = {};

  /// Adds the losses, pauses and notes of a part.
  void add(const Plan& part);
  bool loses(LossKind kind) const;
  /// Several lines, without a line break at the end.
  std::string text() const;

  static void fields(auto& self, auto visit) {
    visit("action", self.action);
    visit("losses", self.losses);
    visit("pauses", self.pauses);
    visit("notes", self.notes);
  }
};

}  // namespace tripod::operations
