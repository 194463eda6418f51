#include "firmware/operations/app_control/commands.h"

#include "firmware/admin/boards/inventory.h"
#include "firmware/apps/model/workloads.h"
#include "firmware/health/apps/app_id.h"
#include "firmware/health/apps/pod_trouble.h"
#include "firmware/health/diagnose.h"
#include "firmware/kubelet/images/reference.h"
#include "firmware/operations/app_control/app_plans.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/apps/snapshot_reader.h"

namespace tripod::operations {
namespace {

/// A container without probes is ready for a moment before it crashes.
constexpr int ready_polls_min = 5;
/// So many polls have seen a pod that crashes or gets no image.
constexpr int failing_polls_max = 20;

/// The pods of an application at one moment, without those on boards that are down.
struct PodCensus {
  std::int64_t ready = 0;  // of the new ones
  std::int64_t old = 0;    // that were there at the start, and have not ended
  std::int64_t unreachable = 0;
  std::set<std::string> uids = {};
  std::optional<health::PodTrouble> trouble = {};  // the worst of a new one
};

std::string image_in_pod(const json::Value& pod, const std::string& container) {
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (const json::Value& each : json::items_of(pod, "spec", list)) {
      if (text_at(each, "name") == container) return text_at(each, "image");
    }
  }
  return {};
}

/// The template's tag may itself be a mistake. Empty if no pod is ready.
std::string tag_of_ready_pod(const AppFacts& facts, const ImageChange& change) {
  const std::vector<kube::ObjectPtr> pods = facts.pods();
  if (pods.empty() || !kube::is_pod_ready(*pods.back())) return {};
  const auto image = kubelet::parse_reference(image_in_pod(*pods.back(), change.container));
  return image ? image->tag : "";
}

class AppControl {
 public:
  AppControl(Context& context, const protocol::AppTarget& target)
      : context_(context), target_(target) {}

  Task<Result<>> observe() {
    context_.begin_step("Looking at the application");
    const Cluster cluster = CO_TRY(co_await find_cluster(&context_));
    if (target_.dry_run) context_.confirmed_id.clear();
    session_.emplace(CO_TRY(cluster.api(context_)));
    snapshot_.emplace(CO_TRY(co_await read_app_snapshot(&context_, &cluster)));
    std::vector<apps::App> all = co_await assess_apps(&context_, &*snapshot_);
    const std::vector<apps::App> of_all_namespaces = all;
    std::erase_if(all, [this](const apps::App& app) {
      return target_.name_space && app.name_space != target_.name_space;
    });
    facts_ = {CO_TRY(choose_app(std::move(all), target_.app)), of_all_namespaces, &*snapshot_};
    const apps::App& app = facts_.app;
    for (const kube::Resource& resource : apps::workload_resources) {
      if (resource.kind == app.kind && snapshot_->find(resource, app.name_space, app.name))
        facts_.resource = &resource;
    }
    if (app.kind == resources::pods.kind) facts_.resource = &resources::pods;
    for (const kube::ObjectPtr& pod : facts_.pods()) old_uids_.emplace(kube::uid_of(*pod));
    if (facts_.resource == nullptr) co_return Result<>{};
    facts_.object = CO_TRY(co_await read_object());
    if (facts_.object.is_null()) co_return refuse({.field = "APP"}, "{} is gone", facts_.name());
    co_return Result<>{};
  }

  Command restart() {
    const Plan plan = CO_TRY(plan_app_restart(facts_));
    const std::string now = to_rfc3339_micro(context_.world.clock.wall_now());
    // A Deployment knows whether a new pod may start before the old one has ended.
    const bool rolls = facts_.is_a(resources::deployments);
    const ObjectEdit edit = [&now](json::Value& object) { return restart_deployment(object, now); };
    if (rolls) CO_TRY(co_await try_edit(edit));
    if (target_.dry_run) co_return dry_run_output(plan);
    CO_TRY(co_await context_.confirm(plan));
    context_.begin_step("Replacing its pods");
    CO_TRY(rolls ? co_await apply_edit(edit) : co_await delete_old_pods(true));
    CO_TRY(co_await await_new_pods());
    co_return output("{} is restarted, and ready.");
  }

  Command stop() {
    const Plan plan = CO_TRY(plan_app_stop(facts_));
    CO_TRY(co_await try_edit(stop_workload));
    if (facts_.app.is_stopped && old_uids_.empty()) co_return output("{} is stopped already.");
    if (target_.dry_run) co_return dry_run_output(plan);
    CO_TRY(co_await context_.confirm(plan));
    context_.begin_step("Stopping its pods");
    CO_TRY(co_await apply_edit(stop_workload));
    if (facts_.is_a(resources::cron_jobs)) co_return output("{} starts no further run.");
    for (Wait wait(context_);;) {
      const PodCensus census = CO_TRY(co_await count_pods());
      if (census.uids.empty() && census.unreachable > 0)
        co_return output("{} is stopped, except for a pod on a board that is down.");
      if (census.uids.empty()) co_return output("{} is stopped.");
      CO_TRY(co_await wait.or_fail(with_advice(refuse("{} still has a pod", facts_.name()))));
    }
  }

  Command start() {
    const Plan plan = CO_TRY(plan_app_start(facts_));
    if (!facts_.app.is_stopped) co_return co_await confirm_state("{} is not stopped.");
    CO_TRY(co_await try_edit(start_workload));
    if (target_.dry_run) co_return dry_run_output(plan);
    context_.announce(plan);
    context_.begin_step("Starting it");
    CO_TRY(co_await apply_edit(start_workload));
    if (facts_.is_batch()) co_return output("{} is no longer suspended.");
    CO_TRY(co_await await_new_pods());
    co_return output("{} is ready.");
  }

  Command change_tag(const protocol::ChangeTag* request) {
    CO_TRY(need_template(facts_));
    const ImageChange change =
        CO_TRY(choose_image(facts_.object, request->tag, request->container));
    const std::string working_tag = tag_of_ready_pod(facts_, change);
    if (!working_tag.empty() && working_tag != request->tag)
      way_back_ = remedy::change_tag(facts_.app.id(), working_tag, request->container.value_or(""));
    if (change.from == change.to) co_return co_await confirm_state("{} has that tag already.");
    const Plan plan = CO_TRY(plan_tag_change(facts_, change));
    // On the way back from a wrong tag, the pods from before it stay.
    for (const kube::ObjectPtr& pod : facts_.pods()) {
      if (image_in_pod(*pod, change.container) == change.to)
        old_uids_.erase(std::string(kube::uid_of(*pod)));
    }
    const ObjectEdit edit = [&change](json::Value& object) { return set_image(object, change); };
    CO_TRY(co_await try_edit(edit));
    if (target_.dry_run) co_return dry_run_output(plan);
    CO_TRY(co_await context_.confirm(plan));
    context_.begin_step("Starting it with the new image");
    CO_TRY(co_await apply_edit(edit));
    if (facts_.is_batch() || facts_.app.is_stopped)
      co_return output("{} uses the new image from its next start on.");
    // A StatefulSet never replaces a pod that is not ready.
    const bool rolls = text_at(facts_.object, "spec", "updateStrategy", "type") == "RollingUpdate";
    if (!facts_.is_a(resources::deployments)) CO_TRY(co_await delete_old_pods(!rolls));
    CO_TRY(co_await await_new_pods());
    co_return output("{} is ready with the new image.");
  }

  Command remove() {
    const Plan plan = CO_TRY(plan_app_removal(facts_));
    std::vector<Companion> all = companions_of(facts_);
    // The workload goes last, so that an interrupted command can be repeated.
    std::ranges::reverse(all);
    all.push_back({*facts_.resource, std::make_shared<const json::Value>(facts_.object)});
    for (const Companion& each : all) CO_TRY(co_await delete_object(each, true));
    if (target_.dry_run) co_return dry_run_output(plan);
    CO_TRY(co_await context_.confirm(plan));
    context_.begin_step("Deleting its objects");
    for (const Companion& each : all) CO_TRY(co_await delete_object(each, false));
    for (Wait wait(context_);;) {
      const PodCensus census = CO_TRY(co_await count_pods());
      const json::Value left = CO_TRY(co_await read_object());
      if (census.old == 0 && kube::uid_of(left) != kube::uid_of(facts_.object)) break;
      CO_TRY(co_await wait.or_fail(refuse("{} is deleted, but has not ended yet", facts_.name())));
    }
    Output done = output("{} is removed.");
    for (const apps::ClaimSummary& claim : facts_.app.claims) {
      const std::string key = kube::make_key(facts_.app.name_space, claim.name);
      if ((*snapshot_)[resources::claims].contains(key))
        done.remedies.push_back(remedy::delete_claim(key).after("if you do not need its data"));
    }
    co_return done;
  }

 private:
  kube::Client client() const { return session_->client(Retry::until_timeout); }

  Task<Result<json::Value>> read_object() const {
    return find_object(client(), *facts_.resource, facts_.app.name_space, facts_.app.name);
  }

  Output output(std::format_string<std::string> sentence) const {
    return {std::format(sentence, facts_.name()) + "\n"};
  }

  /// For a command that finds nothing to change. An earlier one may have failed.
  Command confirm_state(std::format_string<std::string> sentence) {
    old_uids_.clear();
    if (!target_.dry_run && !facts_.is_batch() && !facts_.app.is_stopped)
      CO_TRY(co_await await_new_pods());
    co_return output(sentence);
  }

  std::unexpected<Error> with_advice(std::unexpected<Error> failure) const {
    ErrorDetails details{.remedies = {remedy::show_app(facts_.app.id())}};
    if (way_back_) details.remedies.push_back(Remedy(*way_back_).after("if the tag is the cause"));
    return explain(std::move(details), std::move(failure).error());
  }

  Task<Result<>> try_edit(ObjectEdit edit) const {
    CO_TRY(co_await modify_object(session_->client().with({.dry_run = true}), *facts_.resource,
                                  facts_.app.name_space, facts_.app.name, std::move(edit)));
    co_return Result<>{};
  }

  /// Returns when its controller has seen the change.
  Task<Result<>> apply_edit(ObjectEdit edit) {
    const json::Value stored = CO_TRY(co_await modify_object(
        client(), *facts_.resource, facts_.app.name_space, facts_.app.name, edit));
    for (Wait wait(context_);;) {
      json::Value now = CO_TRY(co_await read_object());
      if (now.is_null()) co_return refuse("{} is gone", facts_.name());
      facts_.object = now;
      if (!edit(now) || !json::equal(now, facts_.object))
        co_return refuse("something that manages {} has undone the change", facts_.name());
      if (facts_.is_batch() ||
          json::get_int(now, "status", "observedGeneration") >= kube::generation_of(stored))
        co_return Result<>{};
      CO_TRY(co_await wait.or_fail(refuse("the change is stored, but no controller has seen it")));
    }
  }

  Task<Result<>> delete_object(Companion each, bool is_dry_run) const {
    const auto deleted =
        co_await client()
            .with({.dry_run = is_dry_run})
            .remove(each.resource, facts_.app.name_space, std::string(kube::name_of(*each.object)),
                    {.propagation_policy = "Background",
                     .uid = std::string(kube::uid_of(*each.object))});
    if (deleted || deleted.error().is_not_found() || deleted.error().is_conflict())
      co_return Result<>{};
    co_return std::unexpected(Error(deleted.error()));
  }

  Task<Result<PodCensus>> count_pods() const {
    const json::Array pods =
        CO_TRY(co_await list_objects(client(), resources::pods, facts_.app.name_space));
    PodCensus census;
    for (const json::Value& pod : pods) {
      const std::string uid(kube::uid_of(pod));
      const bool is_old = old_uids_.contains(uid);
      if (kube::is_pod_finished(pod) || (!is_old && health::app_of_pod(pod) != facts_.app.id()))
        continue;
      if (snapshot_->facts.is_down(text_at(pod, "spec", "nodeName"))) {
        ++census.unreachable;
        continue;
      }
      census.uids.insert(uid);
      census.old += is_old ? 1 : 0;
      if (is_old || kube::is_deleting(pod)) continue;
      auto trouble = health::trouble_of_pod(pod);
      census.ready += trouble ? 0 : 1;
      if (trouble && (!census.trouble || trouble->trouble > census.trouble->trouble))
        census.trouble = std::move(trouble);
    }
    co_return census;
  }

  /// Polls until `is_done` has held for a few seconds. It gives up early on a pod that fails.
  Task<Result<>> await_pods(std::function<bool(const PodCensus&)> is_done) {
    int good_polls = 0;
    int failing_polls = 0;
    for (Wait wait(context_);;) {
      const PodCensus census = CO_TRY(co_await count_pods());
      good_polls = is_done(census) ? good_polls + 1 : 0;
      if (good_polls == ready_polls_min) co_return Result<>{};
      std::string reason = census.old > 0 ? "an old pod has not ended" : "it has too few pods";
      if (census.trouble) {
        reason = health::describe_trouble({.trouble = census.trouble->trouble}) +
                 (census.trouble->cause.empty() ? "" : ": " + printable(census.trouble->cause));
        failing_polls += census.trouble->trouble > protocol::AppTrouble::pending ? 1 : 0;
      }
      if (good_polls == 0) wait.report(reason);
      auto failure = with_advice(refuse("{} is not ready: {}", facts_.name(), reason));
      if (failing_polls == failing_polls_max) co_return failure;
      CO_TRY(co_await wait.or_fail(std::move(failure)));
    }
  }

  Task<Result<>> await_new_pods() {
    const bool is_per_node = facts_.is_a(resources::daemon_sets);
    const std::int64_t wanted =
        is_per_node ? json::get_int(facts_.object, "status", "desiredNumberScheduled").value_or(0)
                    : json::get_int(facts_.object, "spec", "replicas").value_or(facts_.app.wanted);
    return await_pods([is_per_node, wanted](const PodCensus& census) {
      return census.old == 0 && !census.trouble &&
             census.ready + (is_per_node ? census.unreachable : 0) >= wanted;
    });
  }

  /// Those that are not ready go at once. With `all`, the others follow one by one.
  Task<Result<>> delete_old_pods(bool all) {
    std::int64_t replaced = 0;
    for (const kube::ObjectPtr& pod : facts_.pods()) {
      const bool is_ready = kube::is_pod_ready(*pod);
      if (!old_uids_.contains(std::string(kube::uid_of(*pod)))) {
        ++replaced;
        continue;
      }
      if ((is_ready && !all) || snapshot_->facts.is_down(text_at(*pod, "spec", "nodeName")))
        continue;
      if (is_ready && replaced > 0)
        CO_TRY(co_await await_pods(
            [replaced](const PodCensus& census) { return census.ready >= replaced; }));
      CO_TRY(co_await delete_object({resources::pods, pod}, false));
      ++replaced;
    }
    co_return Result<>{};
  }

  Context& context_;
  const protocol::AppTarget& target_;
  std::optional<Session> session_;
  std::optional<apps::Snapshot> snapshot_;
  AppFacts facts_;
  std::set<std::string> old_uids_;
  std::optional<Remedy> way_back_;
};

}  // namespace

Command restart_app(Context* context, protocol::RestartApp request) {
  AppControl control(*context, request);
  CO_TRY(co_await control.observe());
  co_return co_await control.restart();
}

Command stop_app(Context* context, protocol::StopApp request) {
  AppControl control(*context, request);
  CO_TRY(co_await control.observe());
  co_return co_await control.stop();
}

Command start_app(Context* context, protocol::StartApp request) {
  AppControl control(*context, request);
  CO_TRY(co_await control.observe());
  co_return co_await control.start();
}

Command change_tag(Context* context, protocol::ChangeTag request) {
  AppControl control(*context, request);
  CO_TRY(co_await control.observe());
  co_return co_await control.change_tag(&request);
}

Command remove_app(Context* context, protocol::RemoveApp request) {
  AppControl control(*context, request);
  CO_TRY(co_await control.observe());
  co_return co_await control.remove();
}

}  // namespace tripod::operations
