// Verbs of the stories about pods on a node; see README.md.

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/pods/status.h"
#include "firmware/kubelet/resize/allocation.h"
#include "platform/base/text.h"
#include "tests/scenario/runner.h"

namespace tripod::kubelet {
namespace {

constexpr WallTime beginning{std::chrono::seconds(1'800'000'000)};

class PodStory final : public scenario::Story {
 public:
  Result<> play(const scenario::Words& words, scenario::Lines& out) override {
    const std::string& verb = words[0];
    const std::string name = words.size() > 1 ? words[1] : "";
    if (verb == "pod") return make(words);
    if (verb == "steps") return steps(out);
    if (verb == "status") return status(out);
    if (verb == "conditions") return conditions(out);
    for (auto [kind, list] :
         {std::pair("init", "initContainers"), std::pair("sidecar", "initContainers"),
          std::pair("container", "containers"), std::pair("debug", "ephemeralContainers")}) {
      if (verb == kind) return add(list, words);
    }
    if (verb == "wait") {
      now_ += std::chrono::seconds(to_number<int>(name).value_or(0));
      return {};
    }
    if (verb == "power-cut") {
      told();
      view_ = view_of_status(pod_);
      return {};
    }
    if (verb == "run") {
      for (std::size_t i = 1; i < words.size(); ++i) run(words[i]);
      return {};
    }
    return about(verb, words, view_.containers[name], out);
  }

 private:
  Result<> make(const scenario::Words& words) {
    pod_ = json::parse(R"({"metadata":{"name":"web","namespace":"default","uid":"1",
                           "generation":1},"spec":{"restartPolicy":"Always"}})")
               .value();
    view_ = {};
    for (std::size_t i = 1; i + 1 < words.size(); i += 2) {
      if (words[i] == "restart")
        json::set(pod_, {"spec", "restartPolicy"}, json::Value(words[i + 1]));
      if (words[i] == "gate")
        json::ensure_array(pod_, {"spec", "readinessGates"})
            .push_back(json::Object{{"conditionType", words[i + 1]}});
    }
    view_.placed = true;
    view_.ips = {"10.244.1.5"};
    return {};
  }

  Result<> add(std::string_view list, const scenario::Words& words) {
    json::Object container{{"name", words.at(1)}, {"image", "image"}};
    if (words[0] == "sidecar") container["restartPolicy"] = "Always";
    if (words.size() > 2 && words[2] == "probed") {
      container["startupProbe"] = json::Object();
      container["readinessProbe"] = json::Object();
    }
    json::ensure_array(pod_, {"spec", list}).push_back(std::move(container));
    return {};
  }

  bool is_probed(std::string_view name) const {
    return std::ranges::any_of(members_of(pod_), [&](const Member& member) {
      return member.name == name && json::find(member.spec, "startupProbe") != nullptr;
    });
  }

  void run(const std::string& name) {
    ContainerView& own = view_.containers[name];
    const int attempt = own.latest ? own.latest->attempt + 1 : 0;
    if (own.latest) own.before = own.latest->end;
    own.latest = Run{.id = std::format("{}-{}", name, attempt),
                     .container = name,
                     .attempt = attempt,
                     .image = "image",
                     .started = now_};
    own.earlier = false;
    own.waiting.reset();
    own.unhealthy.reset();
    own.started = own.ready = !is_probed(name);
  }

  Result<> about(const std::string& verb, const scenario::Words& words, ContainerView& own,
                 scenario::Lines& out) {
    if (verb == "end" && words.size() == 3) {
      const int code = to_number<int>(words[2]).value_or(0);
      own.latest->end = RunEnd{code, now_, code == 0 ? "Completed" : "Error", ""};
      own.started = own.ready = false;
      own.unhealthy.reset();
    } else if (verb == "started") {
      own.started = true;
    } else if (verb == "ready") {
      own.ready = true;
    } else if (verb == "unhealthy") {
      own.unhealthy = Reason{"", std::format("Container {} failed liveness probe", words[1])};
    } else if (verb == "waits" && words.size() == 3) {
      own.waiting = Reason{words[2], ""};
    } else if (verb == "restart") {
      RestartPause& pause = pauses_[words[1]];
      const auto wait = pause.take(own.latest->end->at, now_);
      out.push_back(
          wait ? std::format("waits {} of {}", duration_text(*wait), duration_text(pause.pause()))
               : "starts");
    } else {
      return fail(ErrorCode::invalid, "no such verb: " + verb);
    }
    return {};
  }

  Result<> steps(scenario::Lines& out) {
    const Steps steps = next_steps(pod_, view_);
    for (const Steps::Stop& stop : steps.stop)
      out.push_back(std::format("stop {}: {}", stop.container, stop.why));
    if (!steps.start.empty()) out.push_back("start " + join(steps.start, ", "));
    if (steps.over) out.emplace_back("it is over");
    if (out.empty()) out.emplace_back("nothing");
    return {};
  }

  json::Value told() {
    const StatusFacts facts{.host_ips = {"192.168.1.11"}, .since = beginning, .now = now_};
    // A worker gives the cgroups their resources when it makes them.
    view_.resources = pod_resources(pod_);
    for (const Member& member : members_of(pod_)) {
      if (const auto own = view_.containers.find(member.name);
          own != view_.containers.end() && own->second.latest)
        own->second.latest->resources = resources_to_apply(pod_, member.spec);
    }
    json::Value status = make_status(pod_, view_, facts);
    pod_.as_object()["status"] = status;
    return status;
  }

  Result<> status(scenario::Lines& out) {
    const json::Value status = told();
    out.push_back(std::string(json::get_string(status, "phase")));
    for (std::string_view list :
         {"initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"}) {
      const json::Array* all = json::get_array(status, list);
      for (std::size_t i = 0; all != nullptr && i < all->size(); ++i)
        out.push_back(line((*all)[i]));
    }
    return {};
  }

  static std::string line(const json::Value& one) {
    std::string text(json::get_string(one, "name"));
    for (std::string_view state : {"waiting", "running", "terminated"}) {
      if (json::find(one, "state", state) == nullptr) continue;
      text += std::format(" {}", state);
      if (const auto reason = json::get_string(one, "state", state, "reason"); !reason.empty())
        text += std::format(" {}", reason);
    }
    if (const auto last = json::get_int(one, "lastState", "terminated", "exitCode"))
      text += std::format(", before that it ended with {}", *last);
    if (json::get_bool(one, "ready")) text += ", ready";
    if (const auto count = json::get_int(one, "restartCount"); count > 0)
      text += std::format(", restarts {}", *count);
    return text;
  }

  Result<> conditions(scenario::Lines& out) {
    const json::Value status = told();
    for (const json::Value& one : *json::get_array(status, "conditions")) {
      std::string text =
          std::format("{} {}", json::get_string(one, "type"), json::get_string(one, "status"));
      for (std::string_view field : {"reason", "message"}) {
        if (const auto word = json::get_string(one, field); !word.empty())
          text += std::format(" {}{}", field == "message" ? "- " : "", word);
      }
      out.push_back(std::move(text));
    }
    return {};
  }

  json::Value pod_;
  PodView view_;
  std::map<std::string, RestartPause> pauses_;
  WallTime now_ = beginning;
};

}  // namespace
}  // namespace tripod::kubelet

int main(int argc, char** argv) {
  return tripod::scenario::play_all(argc, argv, "tests/scenario/pods",
                                    [] { return std::make_unique<tripod::kubelet::PodStory>(); });
}
