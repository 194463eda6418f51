#include "firmware/apps/finding.h"

#include <format>
#include <utility>

#include "platform/base/human_size.h"

namespace tripod::apps {
namespace {

struct Wording {
  Cause cause;
  std::string_view name;
  Verdict verdict;
  std::string_view reason;
  std::string_view advice = {};
  std::string_view command = {};  // replaces the advice on the command line
};

constexpr Wording wordings[] = {
    {Cause::none, "none", Verdict::keeps_serving, "It does not depend on that board."},
    {Cause::other_pods, "other-pods", Verdict::keeps_serving, "Its pods on other boards go on."},
    {Cause::replica_lost, "replica-lost", Verdict::keeps_serving,
     "Writes to {} pause for some seconds, and then go on with one copy."},
    {Cause::unmanaged, "unmanaged", Verdict::keeps_serving,
     "The cluster stops without that board. The pods of this application go on, but nothing would "
     "replace them."},
    {Cause::failover, "failover", Verdict::restarts_elsewhere,
     "A new pod starts on another board.{}"},
    {Cause::no_fencing, "no-fencing", Verdict::restarts_elsewhere,
     "That board has no fast failover, so a new pod starts only after {}.",
     "Turn on fencing in the settings.", "tripod config set kubelet.fencing=true"},
    {Cause::slow_failover, "slow-failover", Verdict::restarts_elsewhere,
     "A new pod starts only after {}."},
    {Cause::second_address, "second-address", Verdict::keeps_serving,
     "It also listens at {}, an address that does not move with it."},
    {Cause::not_ready, "not-ready", Verdict::unknown, "It has no ready pod now.",
     "Look at the events and the log of its pods."},
    {Cause::host_network, "host-network", Verdict::unknown,
     "It uses the address of its board, which does not move with it.",
     "If other devices call it, give it a LoadBalancer Service. Otherwise accept the risk."},
    {Cause::dependency_down, "dependency-down", Verdict::unknown,
     "The Service {} has no ready pod now. That it needs this Service is inferred from the "
     "environment and arguments of pods.",
     "Start the application behind that Service."},
    {Cause::foreign_controller, "foreign-controller", Verdict::unknown,
     "An operator manages its pods ({}), and has its own rules for a failover.",
     "Test its failover once, and then accept the risk."},
    {Cause::foreign_scheduler, "foreign-scheduler", Verdict::unknown,
     "Another program decides where and when its pods start: {}.",
     "Test its failover once, and then accept the risk."},
    {Cause::external_volume, "external-volume", Verdict::unknown,
     "Another storage system keeps the volume {}, and may depend on that board.",
     "Test its failover once, and then accept the risk."},
    {Cause::new_volume, "new-volume", Verdict::unknown,
     "A new pod needs the volume {}, which has yet to be made.",
     "Test its failover once, and then accept the risk."},
    {Cause::volume_state, "volume-state", Verdict::unknown,
     "The volume {} is not usable now, or its state is not known.",
     "Look at the state of the volume.", "tripod volume list"},
    {Cause::volume_room, "volume-room", Verdict::unknown,
     "A new pod may be placed on a board that has no room for a copy of {}.",
     "Free disk space on the other boards."},
    {Cause::shared_claim, "shared-claim", Verdict::unknown,
     "Several pods use {}, and may be placed on different boards. Only one board can mount it.",
     "Put their containers into one pod, or make room for all on the board with the second copy."},
    {Cause::registry, "registry", Verdict::unknown,
     "No other board is known to have the image {}, so a new pod needs its registry.",
     "Boards copy images in the background. If this stays, free disk space on them."},
    {Cause::privileged, "privileged", Verdict::unknown,
     "It is privileged, so it may use devices that only its own board has.",
     "Accept the risk if it uses none."},
    {Cause::device_claim, "device-claim", Verdict::unknown,
     "A new pod needs another device, and the driver decides whether that works.",
     "Test its failover once, and then accept the risk."},
    {Cause::rollout, "rollout", Verdict::unknown,
     "It is being changed, so a new pod may differ from the one that works now.",
     "Finish the change, or undo it."},
    {Cause::order, "order", Verdict::unknown,
     "Whether a new pod finds a place depends on where other pods go first.",
     "Lower what pods request, give this one a higher priority, or add a board."},
    {Cause::tolerates_taints, "tolerates-taints", Verdict::unknown,
     "A new pod may be placed on a board that is down, because it tolerates that.",
     "Name the taints in its tolerations."},
    {Cause::service_selector, "service-selector", Verdict::unknown,
     "The Service {} selects a label that a new pod does not have at first.",
     "Test its failover once, and then accept the risk."},
    {Cause::foreign_address, "foreign-address", Verdict::unknown,
     "The boards do not provide its address {}. Whatever does may depend on that board.",
     "Test its failover once, and then accept the risk."},
    {Cause::unknown_ingress, "unknown-ingress", Verdict::unknown,
     "No ingress controller has given the Ingress {} an address, so the way to it is not known.",
     "Check its ingressClassName, and that this ingress controller runs and publishes its "
     "address."},
    {Cause::unlocated_data, "unlocated-data", Verdict::unknown,
     "It has no pod now, so it is not known which board has the data in {}.",
     "Move them to a claim of the class replicated."},
    {Cause::no_virtual_ip, "no-virtual-ip", Verdict::unknown,
     "It needs a worker, and without a virtual IP workers reach the cluster through one board.",
     "Give the cluster a virtual IP.", "tripod address set IP"},
    {Cause::no_quorum, "no-quorum", Verdict::stops,
     "The cluster stops without that board, so no pod or volume can move.",
     "Keep three voting boards running: start those that are off, or add one.",
     "start the boards that are off, or: tripod board add"},
    {Cause::board_down, "board-down", Verdict::stops, "Its pod is on {}, which is down already.",
     "Start the board of its pod."},
    {Cause::no_place, "no-place", Verdict::stops, "No other board can take its pod: {}.",
     "Lower what it requests, relax where it may run, or add a board."},
    {Cause::contested_room, "contested-room", Verdict::stops,
     "The other boards cannot take all pods, and this one may get no place.",
     "Lower what pods request, give this one a higher priority, or add a board."},
    {Cause::preempted, "preempted", Verdict::stops, "A pod of higher priority can take its place.",
     "Lower what pods request, give this one a higher priority, or add a board."},
    {Cause::no_controller, "no-controller", Verdict::stops,
     "Nothing replaces a pod that has no controller.", "Run it as a Deployment or a StatefulSet."},
    {Cause::bound_to_node, "bound-to-node", Verdict::stops,
     "Its pod belongs to that board, and none is ready on another one.",
     "Let it run on a second board."},
    {Cause::not_evicted, "not-evicted", Verdict::stops,
     "Its pod is not replaced while that board is off: {}.",
     "Let the pod fail over, or run a second replica on another board."},
    {Cause::needs_fencing, "needs-fencing", Verdict::stops,
     "Its pod is replaced only when it has certainly ended, and that board has no fencing.",
     "Turn on fencing in the settings.", "tripod config set kubelet.fencing=true"},
    {Cause::ordered_start, "ordered-start", Verdict::stops,
     "Its pods start in order, and wait for {}.",
     "Give the StatefulSet the podManagementPolicy Parallel."},
    {Cause::job_fails, "job-fails", Verdict::stops, "The loss of its pod can make the Job fail.",
     "Raise its backoffLimit, or let its podFailurePolicy ignore disruptions."},
    {Cause::device, "device", Verdict::stops, "It uses the device {}, which stays with its board.",
     "Use a device that is reached over the network, or accept the risk."},
    {Cause::host_files, "host-files", Verdict::stops, "It needs {}, which is on its own board.",
     "Keep these files in a ConfigMap or in a replicated volume."},
    {Cause::image, "image", Verdict::stops,
     "No other board has the image {}, and its pull policy is Never.",
     "Import the image on the other boards.", "tripod image import FILE --kubeconfig FILE"},
    {Cause::absent_source, "absent-source", Verdict::stops,
     "A new pod needs the {}, which does not exist.", "Create it again."},
    {Cause::refused, "refused", Verdict::stops, "The cluster would refuse a new pod: {}.",
     "Change the application, or the rule that refuses it."},
    {Cause::quota, "quota", Verdict::stops, "The quota {} has no room for all new pods.",
     "Raise the quota."},
    {Cause::webhook, "webhook", Verdict::stops,
     "A failover needs the consent of the webhook {}, which does not answer without that board.",
     "Run the webhook on two boards, or give it the failurePolicy Ignore."},
    {Cause::ingress, "ingress", Verdict::stops,
     "It is reached through the ingress controller {}, which depends on that board.",
     "Run the ingress controller on two boards."},
    {Cause::load_balancer, "load-balancer", Verdict::stops,
     "No other board is sure to take over the address of {}.",
     "Remove the label that excludes the other boards from load balancers."},
    {Cause::board_address, "board-address", Verdict::stops,
     "Clients reach it at {}. That is a board's own address, which does not move with it.",
     "Publish it by a LoadBalancer Service or an Ingress, in place of the host port or node port."},
    {Cause::dependency, "dependency", Verdict::stops,
     "It is no safer than the Service {}. That it needs this Service is inferred from the "
     "environment and arguments of pods."},
    {Cause::local_path, "local-path", Verdict::loses_data, "The data of {} are only on that board.",
     "Change the claim to a replicated volume.", "tripod volume replicate {}"},
    {Cause::worker_data, "worker-data", Verdict::loses_data,
     "The data of {} are only on that board, and a worker holds no replicated volumes.",
     "Copy them into a new claim of the class replicated, or rely on backups."},
    {Cause::host_data, "host-data", Verdict::loses_data, "The data in {} are only on that board.",
     "Move them to a claim of the class replicated."},
    {Cause::pod_files, "pod-files", Verdict::loses_data,
     "Its files in {} are in no claim. They are erased whenever its pod is replaced, as by a "
     "reboot.",
     "Copy them out, and mount a claim at that path. Most charts have a value named persistence "
     "for that."},
    {Cause::sole_copy, "sole-copy", Verdict::loses_data,
     "The only current copy of {} is on that board.",
     "Start the board of its second copy, and wait until the volume is healthy.",
     "start the board of its second copy, and wait for Healthy in: tripod volume list"},
};
static_assert(std::size(wordings) == std::to_underlying(Cause::sole_copy) + 1);
static_assert(std::ranges::is_sorted(wordings, {}, &Wording::cause));

std::string fill_gap(std::string_view sentence, std::string_view subject) {
  std::string text(sentence);
  if (const std::size_t gap = text.find("{}"); gap != std::string::npos)
    text.replace(gap, 2, subject);
  return text;
}

}  // namespace

std::optional<Verdict> parse_risk(std::string_view name) {
  Verdict verdict{};
  json::read_fields(json::Value(name), verdict);
  return is_risk(verdict) ? std::optional(verdict) : std::nullopt;
}

std::string describe_files(const kube::PodFiles& files) {
  return std::format(
      "{} ({}, {}{})", files.path, files.is_image_volume ? "a VOLUME of its image" : "an emptyDir",
      files.has_more ? "more than " : "", human_size(static_cast<std::int64_t>(files.bytes)));
}

Finding::Finding(Cause why, std::string what)
    : cause(why), verdict(wordings[std::to_underlying(why)].verdict), subject(std::move(what)) {}

Finding Finding::with_verdict(Verdict other) const {
  Finding changed = *this;
  changed.verdict = other;
  return changed;
}

bool Finding::is_better_than(const Finding& other) const {
  return std::tuple(verdict, delay_s, cause != Cause::none) <
         std::tuple(other.verdict, other.delay_s, other.cause != Cause::none);
}

void Finding::raise_to(const Finding& other) {
  if (is_better_than(other)) *this = other;
}

Failure Finding::describe(std::string board, bool has_replication) const {
  const Wording& wording = wordings[std::to_underlying(cause)];
  Failure failure{
      .board = std::move(board),
      .verdict = verdict,
      .cause = std::string(wording.name),
      .reason = fill_gap(wording.reason, subject),
      .remedy = fill_gap(wording.command.empty() ? wording.advice : wording.command, subject),
      .advice = std::string(wording.advice),
      .claim = cause == Cause::local_path || cause == Cause::sole_copy ? subject : "",
      .delay_s = delay_s};
  constexpr Cause mended_by_replication[] = {Cause::unlocated_data, Cause::host_files,
                                             Cause::local_path, Cause::worker_data,
                                             Cause::host_data};
  if (!has_replication && std::ranges::contains(mended_by_replication, cause)) {
    failure.advice = failure.remedy =
        "Keep these files on a NAS, or rely on backups. Replicated volumes need the stacked "
        "topology.";
    failure.claim.clear();
  }
  if (cause == Cause::dependency && is_risk(verdict))
    failure.advice = failure.remedy = "Follow the advice for the application behind that Service.";
  if (is_stranded) {
    failure.reason +=
        " Its pod starts on another board without it, and does not come back by itself.";
    failure.advice += " A nodeSelector keeps the pod on its board.";
    failure.remedy = failure.advice;
  }
  return failure;
}

}  // namespace tripod::apps
