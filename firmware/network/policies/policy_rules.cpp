#include "firmware/network/policies/policy_rules.h"

#include <algorithm>
#include <format>

#include "firmware/kube/client/quarantine.h"
#include "firmware/kube/match/selector.h"

namespace tripod::network {
namespace {

using filter::Do;
using filter::Field;
using kube::LabelSelector;

constexpr std::size_t name_bytes_shown = 100;  // of a policy, in the name of its chain

struct Direction {
  std::string_view type;   // in spec.policyTypes
  std::string_view rules;  // member of spec, and the name of the chains
  std::string_view peers;  // member of a rule
  Field own;               // where the selected pod's address is
  Field peer;
};
constexpr Direction directions[] = {
    {"Egress", "egress", "to", Field::source, Field::destination},
    {"Ingress", "ingress", "from", Field::destination, Field::source}};

/// One that cannot be read selects nothing.
LabelSelector selector_at(const json::Value* object) {
  return LabelSelector::from_object(object).value_or(LabelSelector::nothing());
}

bool selects(const LabelSelector& selector, const kube::Labels& labels) {
  return selector.matches_by([&labels](std::string_view key) { return labels.get(key); });
}

bool is_given(const json::Value* value) {
  return value != nullptr && !value->is_null();
}

class Compiler {
 public:
  Compiler(filter::Family family, const PolicyInput& input) : family_(family), input_(input) {}

  Ruleset compile() && {
    for (const Direction& direction : directions) {
      std::map<Bytes, std::vector<filter::Rule>> isolated;  // by address: jumps to policies
      for (const kube::ObjectPtr& policy : input_.policies) {
        const kube::RecordedWork recorded(input_.quarantine, policy_work(*policy));
        add_policy(*policy, direction, isolated);
      }
      if (!isolated.empty()) add_hook(direction, std::move(isolated));
    }
    return std::move(out_);
  }

 private:
  void add_policy(const json::Value& policy, const Direction& direction,
                  std::map<Bytes, std::vector<filter::Rule>>& isolated) {
    if (!std::ranges::contains(items_of(policy, "spec", "policyTypes"), direction.type,
                               json::as_string))
      return;
    const json::Value* pods = json::find(policy, "spec", "podSelector");
    const LabelSelector selector = is_given(pods) ? selector_at(pods) : LabelSelector();
    const std::string key = kube::key_of(policy);
    std::string chain = std::format("{}/{}", direction.rules, key.substr(0, name_bytes_shown));
    if (key.size() > name_bytes_shown) chain += std::format("/{}", kube::uid_of(policy));
    bool used = false;
    for (const PolicyPodPtr& pod : input_.local_pods) {
      if (pod->name_space != kube::namespace_of(policy) || !selects(selector, pod->labels))
        continue;
      for (const Bytes& address : addresses_of(*pod)) {
        isolated[address].push_back({filter::Jump{chain}});
        used = true;
      }
    }
    if (!used) return;
    std::vector<filter::Rule> rules;
    int number = 0;
    for (const json::Value& rule : items_of(policy, "spec", direction.rules))
      add_rule(rule, kube::namespace_of(policy), direction, std::format("{}/_{}", chain, ++number),
               rules);
    out_.chains[chain].rules = std::move(rules);
  }

  /// A rule for each peer, which jumps to the chain `name` of the ports if there are any.
  void add_rule(const json::Value& rule, std::string_view name_space, const Direction& direction,
                const std::string& name, std::vector<filter::Rule>& rules) {
    filter::Statement allow = Do::accept;
    if (const auto ports = items_of(rule, "ports"); !ports.empty()) {
      allow = filter::Jump{name};
      for (const json::Value& port : ports) out_.chains[name].rules.push_back(port_rule(port));
    }
    const auto peers = items_of(rule, direction.peers);
    if (peers.empty()) rules.push_back({allow});
    int number = 0;
    for (const json::Value& peer : peers) {
      if (const json::Value* block = json::find(peer, "ipBlock"); is_given(block)) {
        add_block(*block, direction.peer, allow, std::format("{}/block-{}", name, ++number), rules);
      } else {
        rules.push_back({filter::InSet{{direction.peer}, set_of_peers(peer, name_space)}, allow});
      }
    }
  }

  /// With exceptions it takes the chain `name`.
  void add_block(const json::Value& block, Field field, const filter::Statement& allow,
                 const std::string& name, std::vector<filter::Rule>& rules) {
    const auto range = kube::parse_cidr(json::get_string(block, "cidr"));
    if (!range || family_of(*range) != family_) return;
    std::vector<filter::Rule> exceptions;
    for (const json::Value& text : items_of(block, "except")) {
      const auto except = kube::parse_cidr(json::as_string(text));
      if (!except) return;  // rather nobody than one too many
      if (family_of(*except) == family_)
        exceptions.push_back({in_range(field, *except), Do::leave});
    }
    if (exceptions.empty()) return rules.push_back({in_range(field, *range), allow});
    exceptions.push_back({allow});
    out_.chains[name].rules = std::move(exceptions);
    rules.push_back({in_range(field, *range), filter::Jump{name}});
  }

  filter::Rule port_rule(const json::Value& port) {
    filter::Rule rule{has_protocol(protocol_of(port))};
    if (const std::string_view name = json::get_string(port, "port"); !name.empty()) {
      rule.emplace_back(filter::InSet{port_key_, set_of_ports(name)});
    } else if (const std::uint16_t first = port_number(port, "port")) {
      rule.emplace_back(has_port(first, std::max(first, port_number(port, "endPort"))));
    }
    rule.emplace_back(Do::accept);
    return rule;
  }

  /// A name means the port that the destination pod calls so.
  std::string set_of_ports(std::string_view port_name) {
    const std::string name = std::format("ports/{}", port_name);
    const auto [set, is_new] = out_.sets.try_emplace(name, filter::Set{.key = port_key_});
    if (!is_new) return name;
    for (const auto* pods : {&input_.local_pods, &input_.other_pods}) {
      for (const PolicyPodPtr& pod : *pods) {
        for (const PolicyPod::NamedPort& port : pod->ports) {
          if (port.name != port_name) continue;
          for (const Bytes& address : addresses_of(*pod))
            set->second.elements[key_of(address, port.protocol, port.number)];
        }
      }
    }
    return name;
  }

  /// Peers that say the same share one set.
  std::string set_of_peers(const json::Value& peer, std::string_view name_space) {
    const json::Value* by_pod = json::find(peer, "podSelector");
    const json::Value* by_namespace = json::find(peer, "namespaceSelector");
    const std::string name =
        std::format("peers/{}/{:016x}", name_space, fnv1a(json::serialize(peer)));
    const auto [set, is_new] = out_.sets.try_emplace(name, filter::Set{.key = {Field::source}});
    if (!is_new || (!is_given(by_pod) && !is_given(by_namespace))) return name;
    std::set<std::string_view> namespaces;
    if (is_given(by_namespace)) {
      const LabelSelector selector = selector_at(by_namespace);
      for (const auto& [each, labels] : input_.namespaces)
        if (selects(selector, labels)) namespaces.insert(each);
    } else {
      namespaces.insert(name_space);
    }
    const LabelSelector selector = is_given(by_pod) ? selector_at(by_pod) : LabelSelector();
    for (const auto* pods : {&input_.local_pods, &input_.other_pods}) {
      for (const PolicyPodPtr& pod : *pods) {
        if (!namespaces.contains(pod->name_space) || !selects(selector, pod->labels)) continue;
        for (const Bytes& address : addresses_of(*pod)) set->second.elements[address];
      }
    }
    return name;
  }

  /// The chain that the kernel calls, and one for each isolated pod.
  void add_hook(const Direction& direction, std::map<Bytes, std::vector<filter::Rule>> isolated) {
    const std::string name(direction.rules);
    filter::Set& pods =
        out_.sets[name] = {.key = {direction.own}, .values = filter::Set::Values::chains};
    for (auto& [address, rules] : isolated) {
      const std::string chain = std::format("{}-of-{}", name, name_of_address(address));
      // A pod always reaches itself, also through a Service.
      rules.push_back({filter::InRange{direction.peer, address, address}, Do::accept});
      rules.push_back({Do::drop});
      out_.chains[chain].rules = std::move(rules);
      pods.elements[address] = chain;
    }
    out_.chains[name] = {
        filter::Hook::forward,
        {{filter::Is::established, Do::accept}, {filter::JumpByMap{pods.key, name}}}};
  }

  std::vector<Bytes> addresses_of(const PolicyPod& pod) const {
    std::vector<Bytes> addresses;
    for (const kube::Cidr& ip : pod.ips)
      if (family_of(ip) == family_) addresses.push_back(bytes_of(ip));
    return addresses;
  }

  const filter::Key port_key_{Field::destination, Field::protocol, Field::port};
  filter::Family family_;
  const PolicyInput& input_;
  Ruleset out_;
};

}  // namespace

PolicyPodPtr policy_pod(const json::Value& pod, std::vector<kube::Cidr> ips) {
  PolicyPod out{.name_space = std::string(kube::namespace_of(pod)),
                .labels = kube::Labels(json::get_object(pod, "metadata", "labels")),
                .ips = std::move(ips)};
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : items_of(pod, "spec", list)) {
      for (const json::Value& port : items_of(container, "ports")) {
        if (const std::string_view name = json::get_string(port, "name"); !name.empty())
          out.ports.push_back(
              {std::string(name), protocol_of(port), port_number(port, "containerPort")});
      }
    }
  }
  return std::make_shared<const PolicyPod>(std::move(out));
}

PolicyPodPtr policy_pod(const json::Value& pod) {
  if (json::get_bool(pod, "spec", "hostNetwork") || kube::is_pod_finished(pod)) return nullptr;
  std::vector<kube::Cidr> ips;
  for (const json::Value& one : items_of(pod, "status", "podIPs"))
    if (const auto ip = kube::parse_ip(json::get_string(one, "ip"))) ips.push_back(*ip);
  return ips.empty() ? nullptr : policy_pod(pod, std::move(ips));
}

kube::Work policy_work(const json::Value& policy) {
  constexpr kube::Resource policies{"networking.k8s.io", "v1", "networkpolicies", "NetworkPolicy"};
  return kube::Work::on_object("packet filter", policies, policy);
}

Ruleset policy_rules(filter::Family family, const PolicyInput& input) {
  return Compiler(family, input).compile();
}

}  // namespace tripod::network
