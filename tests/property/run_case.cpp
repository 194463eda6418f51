#include "tests/property/run_case.h"

#include <format>

#include "tests/property/node.h"

namespace tripod::property {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t message_bytes_max = 300;

class Run {
 public:
  Run(const json::Value& data, const Limits& limits, const Budget::Failure& on_failure)
      : budget_(limits, on_failure), cluster_(budget_, *json::find(data, "setup")) {}

  Outcome run(const Case& subject) {
    create(subject);
    budget_.begin_phase("kubelet");
    outcome_.pods = run_kubelet(cluster_, budget_);
    cluster_.run_for(2s);
    budget_.begin_phase("network");
    run_network(cluster_, budget_);
    for (const CaseObject* object : created_) {
      if (object->invalid_text.empty()) continue;
      read(*object);
      change(*object);
    }
    remove();
    if (!cluster_.has_leaders()) budget_.fail("a leader has lost its lease");
    outcome_.usages = budget_.usages();
    return outcome_;
  }

 private:
  static std::string path_of(const CaseObject& object) {
    return std::format("{}/{}", object.collection, object.name);
  }

  Cluster::Response send(const Cluster::Request& request) {
    Cluster::Response response = cluster_.send(Cluster::Caller::editor, request);
    // As in Kubernetes: an object that etcd refuses, or duplicate keys in an apply.
    const bool is_expected = response.body.contains("request is too large") ||
                             response.body.contains("failed to create typed patch object");
    if (response.status >= 500 && !is_expected) {
      budget_.fail(std::format("{} {}: {}", request.method, request.path,
                               response.body.substr(0, message_bytes_max)));
    }
    return response;
  }

  void create(const Case& subject) {
    budget_.begin_phase("invalid");
    for (const CaseObject& object : subject.objects) {
      if (object.invalid_text.empty() || object.invalid_text == object.text) continue;
      send({.method = "POST",
            .path = object.collection,
            .query = "dryRun=All",
            .body = object.invalid_text});
    }
    budget_.begin_phase("create");
    for (const CaseObject& object : subject.objects) {
      const Cluster::Response response = send({.method = "POST",
                                               .path = object.collection,
                                               .query = "fieldValidation=Strict",
                                               .body = object.text});
      if (response.status == 201) {
        created_.push_back(&object);
      } else {
        outcome_.refusals.push_back(response.body.substr(0, message_bytes_max));
      }
    }
    cluster_.run_for(subject.duration);
  }

  void read(const CaseObject& object) {
    budget_.begin_phase("read");
    for (const char* accept :
         {"application/json;as=Table;v=v1;g=meta.k8s.io", "application/vnd.kubernetes.protobuf"})
      send({.path = path_of(object), .accept = accept});
  }

  void change(const CaseObject& object) {
    const auto patch = [&](std::string phase, std::string_view type, std::string query,
                           std::string_view body) {
      budget_.begin_phase(std::move(phase));
      send({.method = "PATCH",
            .path = path_of(object),
            .query = std::move(query),
            .body = body,
            .content_type = std::format("application/{}", type)});
    };
    patch("invalid-update", "merge-patch+json", "dryRun=All", object.invalid_text);
    patch("strategic-merge", "strategic-merge-patch+json", "", object.text);
    patch("apply", "apply-patch+yaml", "fieldManager=other&force=true&dryRun=All", object.text);
    patch("update", "merge-patch+json", "", R"({"metadata":{"labels":{"changed":"true"}}})");
    cluster_.run_for(2s);
  }

  void remove() {
    budget_.begin_phase("delete");
    for (const CaseObject* object : created_) {
      const Cluster::Response response = send({.method = "DELETE", .path = path_of(*object)});
      // The garbage collector deletes an object whose owners do not exist.
      if (response.status >= 300 && response.status != 404)
        budget_.fail("cannot delete: " + response.body.substr(0, message_bytes_max));
    }
    cluster_.run_for(2s);
    send({.method = "DELETE",
          .path = std::format("/api/v1/namespaces/{}/pods", case_namespace),
          .query = "gracePeriodSeconds=0"});
    cluster_.run_for(2s);
  }

  Budget budget_;
  Cluster cluster_;
  std::vector<const CaseObject*> created_;
  Outcome outcome_;
};

}  // namespace

Outcome run_case(const json::Value& data, const Case& subject, const Limits& limits,
                 const Budget::Failure& on_failure) {
  return Run(data, limits, on_failure).run(subject);
}

}  // namespace tripod::property
