#pragma once
// What is said about an application. `tripod apps -o json` prints these names.

#include <array>

#include "firmware/kube/pods/pod_files.h"
#include "platform/json/fields.h"

namespace tripod::apps {

/// On a workload: the worst verdict that its owner accepts.
inline constexpr std::string_view accept_annotation = "tripod.dev/accept-risk";

/// A stopped workload has its former replicas in this annotation. A stopped DaemonSet has this key
/// in its nodeSelector, and no Node has that label.
inline constexpr std::string_view stopped_mark = "tripod.dev/stopped";

/// From the best to the worst (docs/concepts/applications.md).
enum class Verdict : std::uint8_t {
  idle,
  keeps_serving,
  restarts_elsewhere,
  unknown,
  stops,
  loses_data
};
constexpr std::array<std::string_view, 6> names_of(Verdict) {
  return {"idle", "keeps-serving", "restarts-elsewhere", "unknown", "stops", "loses-data"};
}
constexpr bool is_risk(Verdict verdict) {
  return verdict >= Verdict::unknown;
}
/// Nothing unless `name` is that of a risk.
std::optional<Verdict> parse_risk(std::string_view name);

/// What happens to an application if one board dies.
struct Failure {
  std::string board = {};
  Verdict verdict = {};
  std::string cause = {};    // a constant of finding.cpp
  std::string reason = {};   // for the command line and the page
  std::string remedy = {};   // for the command line
  std::string advice = {};   // for the page
  std::string claim = {};    // "namespace/name"
  std::int64_t delay_s = 0;  // for which its pod tolerates the dead node

  static void fields(auto& self, auto visit) {
    visit("board", self.board);
    visit("verdict", self.verdict);
    visit("cause", self.cause);
    visit("reason", self.reason);
    visit("remedy", self.remedy);
    visit("advice", self.advice);
    visit("claim", self.claim, json::Empty::omitted);
    visit("delaySeconds", self.delay_s);
  }
};

/// A published port, or a URL of an Ingress.
struct Port {
  struct Loss {
    std::string board = {};
    Verdict verdict = {};

    static void fields(auto& self, auto visit) {
      visit("board", self.board);
      visit("verdict", self.verdict);
    }
  };

  std::string address = {};
  Verdict verdict = Verdict::keeps_serving;  // the worst of all boards; it says nothing of data
  std::vector<Loss> losses = {};             // of the boards without which it does not keep serving

  Verdict verdict_without(std::string_view board) const {
    const auto found = std::ranges::find(losses, board, &Loss::board);
    return found == losses.end() ? Verdict::keeps_serving : found->verdict;
  }
  static void fields(auto& self, auto visit) {
    visit("address", self.address);
    visit("verdict", self.verdict);
    visit("failures", self.losses);
  }
};

struct ContainerImage {
  std::string container = {};
  std::string image = {};

  static void fields(auto& self, auto visit) {
    visit("container", self.container);
    visit("image", self.image);
  }
};

struct Backup {
  /// Of several claims, the last of these counts. `outdated`: it is old, or a newer one has failed.
  enum class State : std::uint8_t { no_data, excluded, good, outdated, unknown, missing };

  State state = {};
  std::string time = {};

  static void fields(auto& self, auto visit) {
    visit("state", self.state);
    visit("time", self.time, json::Empty::omitted);
  }
};
constexpr std::array<std::string_view, 6> names_of(Backup::State) {
  return {"no-data", "excluded", "good", "outdated", "unknown", "missing"};
}

struct PodSummary {
  std::string name = {};
  std::string board = {};
  bool is_ready = false;
  std::string status = {};

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("board", self.board);
    visit("ready", self.is_ready);
    visit("status", self.status);
  }
};

struct ClaimSummary {
  std::string name = {};
  std::string storage_class = {};
  std::vector<std::string> boards = {};  // with its current data
  Backup backup = {};

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("class", self.storage_class);
    visit("boards", self.boards);
    visit("backup", self.backup);
  }
};

/// "/config (an emptyDir, 12 kB)"
std::string describe_files(const kube::PodFiles& files);

struct App {
  std::string name_space = {};
  std::string kind = {};
  std::string name = {};
  std::int64_t ready = 0;
  std::int64_t wanted = 0;
  std::vector<std::string> addresses = {};
  std::vector<PodSummary> pods = {};
  std::vector<ClaimSummary> claims = {};
  std::vector<kube::PodFiles> files = {};  // outside its claims
  Backup backup = {};                      // the worst of its data
  Verdict verdict = {};                    // the worst of all boards
  bool is_accepted = false;
  std::optional<Verdict> accepted_risk = {};
  std::string warning = {};            // what is wrong with it already
  std::vector<Failure> failures = {};  // of the boards that matter to it, the worst first
  std::vector<Port> ports = {};
  std::vector<std::string> dependencies = {};  // the Services that it is inferred to need
  std::vector<ContainerImage> images = {};     // of its template
  bool is_stopped = false;

  std::string id() const { return name_space + "/" + kind + "/" + name; }
  Verdict verdict_without(std::string_view board) const {
    const auto found = std::ranges::find(failures, board, &Failure::board);
    if (found != failures.end()) return found->verdict;
    return ready == 0 ? Verdict::idle : Verdict::keeps_serving;
  }
  static void fields(auto& self, auto visit) {
    visit("namespace", self.name_space);
    visit("kind", self.kind);
    visit("name", self.name);
    visit("ready", self.ready);
    visit("wanted", self.wanted);
    visit("addresses", self.addresses);
    visit("pods", self.pods);
    visit("claims", self.claims);
    visit("files", self.files, json::Empty::omitted);
    visit("backup", self.backup);
    visit("verdict", self.verdict);
    visit("accepted", self.is_accepted);
    visit("acceptedRisk", self.accepted_risk, json::Empty::omitted);
    visit("warning", self.warning, json::Empty::omitted);
    visit("failures", self.failures);
    visit("ports", self.ports);
    visit("dependencies", self.dependencies);
    visit("images", self.images);
    visit("stopped", self.is_stopped);
  }
};

/// An application that does not serve throughout a planned restart.
struct Pause {
  /// `stranded`: it moves away from its host path or device.
  enum class Length : std::uint8_t { possible, until_moved, until_back, stranded, blocks_drain };

  std::string name_space = {};
  std::string kind = {};
  std::string name = {};
  Length length = {};

  static void fields(auto& self, auto visit) {
    visit("namespace", self.name_space);
    visit("kind", self.kind);
    visit("name", self.name);
    visit("pause", self.length);
  }
};
constexpr std::array<std::string_view, 5> names_of(Pause::Length) {
  return {"possible", "until-moved", "until-back", "stranded", "blocks-drain"};
}

}  // namespace tripod::apps
