#pragma once
// Asks the scheduler's filters about pods that all want a node at once, in an order that nobody
// knows (../README.md). Pure.

#include "firmware/apps/model/workloads.h"
#include "firmware/scheduler/plugins/neighbours.h"

namespace tripod::apps {

using NodeNames = std::set<std::string>;

/// The chances of a pod's `next`.
struct Prospect {
  /// It, or a replica that is just like it, gets a node in every order.
  bool is_certain = false;
  NodeNames nodes = {};       // no order puts it elsewhere
  std::string refusal = {};   // the scheduler's reasons, if there is no such node
  bool is_contested = false;  // one order has left out a pod that wants the same nodes
  bool is_victim = false;     // the pod runs on a working node, and may have to leave it
  bool is_evicted = false;    // one order has preempted it
};
using Prospects = std::map<const Pod*, Prospect>;

/// `running`: the pods on the working ones of `nodes`. The answer has all that are `waiting`, and
/// the possible victims.
Prospects reschedule(const Snapshot& snapshot, scheduler::Nodes nodes,
                     const std::vector<const Pod*>& waiting,
                     const std::vector<const Pod*>& running);

}  // namespace tripod::apps
