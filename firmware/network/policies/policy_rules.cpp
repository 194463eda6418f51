#include "firmware/network/policies/policy_rules.h"

#include <algorithm>
#include <format>

#include "firmware/kube/client/quarantine.h"
#include "firmware/kube/match/selector.h"
#include "firmware/network/filter/rule_budget.h"

namespace tripod::network {
namespace {

using filter::Do;
using filter::Field;
using kube::LabelSelector;

constexpr std::size_t name_bytes_shown = 100;  // of a policy, in the name of its chain
/// Of one pod. They cost every policy that names the port, also those of other namespaces.
constexpr std::size_t ports_per_name_max = 4;

// What a policy costs, in steps. One step compares one term of a selector with one pod.
constexpr std::uint64_t steps_per_unit = 128;  // of a RuleBudget
constexpr std::uint64_t element_steps = steps_per_unit / 2;
constexpr std::uint64_t rule_steps = 2 * steps_per_unit;
constexpr std::uint64_t set_steps = 8 * steps_per_unit;  // or a chain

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

template <typename Labels>
bool selects(const LabelSelector& selector, const Labels& labels) {
  return selector.matches_by([&labels](std::string_view key) { return labels.get(key); });
}

bool is_given(const json::Value* value) {
  return value != nullptr && !value->is_null();
}

class Compiler {
 public:
  Compiler(filter::Family family, const PolicyInput& input, std::vector<kube::ObjectPtr>* too_large)
      : family_(family), input_(input), too_large_(too_large) {
    for (const auto* pods : {&input.local_pods, &input.other_pods})
      for (const PolicyPodPtr& pod : *pods)
        pods_by_namespace_[pod->name_space].push_back(pod.get());
  }

  Ruleset compile() && {
    for (const Direction& direction : directions) {
      std::map<Bytes, std::vector<filter::Rule>> isolated;  // by address: jumps to policies
      for (const kube::ObjectPtr& policy : input_.policies) {
        const kube::RecordedWork recorded(input_.quarantine, policy_work(*policy));
        if (add_policy(*policy, direction, isolated) || too_large_ == nullptr) continue;
        too_large_->push_back(policy);
      }
      if (!isolated.empty()) add_hook(direction, std::move(isolated));
    }
    return std::move(out_);
  }

 private:
  using NamedPorts =
      std::multimap<std::string_view, std::pair<const PolicyPod*, const PolicyPod::NamedPort*>>;

  /// False: the policy that is being compiled has used up its steps.
  bool spend(std::uint64_t steps) {
    steps_ += steps;
    return steps_ <= steps_max_;
  }

  /// False: it is too large.
  bool add_policy(const json::Value& policy, const Direction& direction,
                  std::map<Bytes, std::vector<filter::Rule>>& isolated) {
    if (!std::ranges::contains(items_of(policy, "spec", "policyTypes"), direction.type,
                               json::as_string))
      return true;
    const json::Value* pods = json::find(policy, "spec", "podSelector");
    const LabelSelector selector = is_given(pods) ? selector_at(pods) : LabelSelector();
    const std::string_view name_space = kube::namespace_of(policy);
    std::vector<Bytes> selected;
    for (const PolicyPodPtr& pod : input_.local_pods) {
      if (pod->name_space == name_space && selects(selector, pod->labels))
        std::ranges::move(addresses_of(*pod), std::back_inserter(selected));
    }
    if (selected.empty()) return true;
    for (const Bytes& address : selected) isolated[address];
    const std::string key = kube::key_of(policy);
    std::string chain = std::format("{}/{}", direction.rules, key.substr(0, name_bytes_shown));
    if (key.size() > name_bytes_shown) chain += std::format("/{}", kube::uid_of(policy));
    draft_ = {};
    steps_ = set_steps + selected.size() * steps_per_unit;
    steps_max_ = budget_.allowance(name_space, chain) * steps_per_unit;
    std::vector<filter::Rule>& rules = draft_.chains[chain].rules;
    int number = 0;
    for (const json::Value& rule : items_of(policy, "spec", direction.rules)) {
      if (!spend(rule_steps)) break;
      add_rule(rule, name_space, direction, std::format("{}/_{}", chain, ++number), rules);
    }
    if (direction.peer == Field::destination && steps_ <= steps_max_) add_api_rules(policy, rules);
    // The work of one that does not fit counts, too.
    budget_.set(name_space, chain, std::min(steps_, steps_max_) / steps_per_unit);
    if (steps_ > steps_max_) return false;
    out_.chains.merge(draft_.chains);
    out_.sets.merge(draft_.sets);
    for (const Bytes& address : selected) isolated[address].push_back({filter::Jump{chain}});
    return true;
  }

  /// At most one rule for each API server.
  void add_api_rules(const json::Value& policy, std::vector<filter::Rule>& rules) {
    std::set<Bytes> servers;
    for (const json::Value& rule : items_of(policy, "spec", "egress")) {
      for (const kube::Cidr& server : api_servers_opened_by(rule, input_.api))
        if (family_of(server) == family_) servers.insert(bytes_of(server));
    }
    if (!spend(servers.size() * rule_steps)) return;
    const std::uint16_t port = input_.api.server_port;
    for (const Bytes& server : servers)
      rules.push_back({filter::InRange{Field::destination, server, server}, has_protocol(tcp),
                       has_port(port, port), Do::accept});
  }

  /// Null: there is one of that name already, or no step is left.
  filter::Set* new_set(const std::string& name, const filter::Key& key) {
    if (out_.sets.contains(name) || draft_.sets.contains(name) || !spend(set_steps)) return nullptr;
    return &(draft_.sets[name] = {.key = key});
  }

  /// A rule for each peer, which jumps to the chain `name` of the ports if there are any.
  void add_rule(const json::Value& rule, std::string_view name_space, const Direction& direction,
                const std::string& name, std::vector<filter::Rule>& rules) {
    filter::Statement allow = Do::accept;
    if (const auto ports = items_of(rule, "ports"); !ports.empty()) {
      allow = filter::Jump{name};
      if (!spend(set_steps + ports.size() * rule_steps)) return;
      for (const json::Value& port : ports) draft_.chains[name].rules.push_back(port_rule(port));
    }
    const auto peers = items_of(rule, direction.peers);
    if (!spend(peers.size() * rule_steps)) return;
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
    const auto excepted = items_of(block, "except");
    if (!excepted.empty() && !spend(set_steps + excepted.size() * rule_steps)) return;
    std::vector<filter::Rule> exceptions;
    for (const json::Value& text : excepted) {
      const auto except = kube::parse_cidr(json::as_string(text));
      if (!except) return;  // rather nobody than one too many
      if (family_of(*except) == family_)
        exceptions.push_back({in_range(field, *except), Do::leave});
    }
    if (exceptions.empty()) return rules.push_back({in_range(field, *range), allow});
    exceptions.push_back({allow});
    draft_.chains[name].rules = std::move(exceptions);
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
    filter::Set* set = new_set(name, port_key_);
    if (set == nullptr) return name;
    for (auto [at, end] = named_ports().equal_range(port_name); at != end && spend(element_steps);
         ++at) {
      const auto& [pod, port] = at->second;
      for (const Bytes& address : addresses_of(*pod))
        set->elements[key_of(address, port->protocol, port->number)];
    }
    return name;
  }

  const NamedPorts& named_ports() {
    if (named_ports_) return *named_ports_;
    NamedPorts& all = named_ports_.emplace();
    // Only names that a policy has: pods may have many more.
    std::set<std::string_view> wanted;
    for (const kube::ObjectPtr& policy : input_.policies) {
      for (const Direction& direction : directions) {
        for (const json::Value& rule : items_of(*policy, "spec", direction.rules))
          for (const json::Value& port : items_of(rule, "ports"))
            wanted.insert(json::get_string(port, "port"));
      }
    }
    for (const auto& [name_space, pods] : pods_by_namespace_) {
      for (const PolicyPod* pod : pods) {
        for (const PolicyPod::NamedPort& port : pod->ports)
          if (wanted.contains(port.name)) all.emplace(port.name, std::pair(pod, &port));
      }
    }
    return all;
  }

  /// Peers that say the same share one set.
  std::string set_of_peers(const json::Value& peer, std::string_view name_space) {
    const json::Value* by_pod = json::find(peer, "podSelector");
    const json::Value* by_namespace = json::find(peer, "namespaceSelector");
    const std::string name =
        std::format("peers/{}/{:016x}", name_space, fnv1a(json::serialize(peer)));
    filter::Set* set = new_set(name, {Field::source});
    if (set == nullptr || (!is_given(by_pod) && !is_given(by_namespace))) return name;
    const LabelSelector selector = is_given(by_pod) ? selector_at(by_pod) : LabelSelector();
    if (!is_given(by_namespace)) {
      add_peers(name_space, selector, *set);
      return name;
    }
    const LabelSelector namespaces = selector_at(by_namespace);
    if (!spend(steps_of(namespaces) * input_.namespaces.size())) return name;
    for (const auto& [each, labels] : input_.namespaces)
      if (selects(namespaces, labels)) add_peers(each, selector, *set);
    return name;
  }

  static std::uint64_t steps_of(const LabelSelector& selector) {
    return selector.requirements().size() + 1;
  }

  void add_peers(std::string_view name_space, const LabelSelector& selector, filter::Set& set) {
    const auto pods = pods_by_namespace_.find(name_space);
    if (pods == pods_by_namespace_.end() || !spend(steps_of(selector) * pods->second.size()))
      return;
    for (const PolicyPod* pod : pods->second) {
      if (!selects(selector, pod->labels)) continue;
      if (!spend(element_steps)) return;
      for (const Bytes& address : addresses_of(*pod)) set.elements[address];
    }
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
  std::vector<kube::ObjectPtr>* too_large_;
  std::map<std::string_view, std::vector<const PolicyPod*>> pods_by_namespace_;
  std::optional<NamedPorts> named_ports_;  // made when a policy first names a port
  RuleBudget budget_;
  Ruleset out_;
  // Of the policy that is being compiled:
  Ruleset draft_;
  std::uint64_t steps_ = 0;
  std::uint64_t steps_max_ = 0;
};

}  // namespace

PodLabels::PodLabels(const json::Object* labels) {
  if (labels == nullptr) return;
  for (const auto& [key, value] : *labels) {
    starts_.push_back(static_cast<std::uint32_t>(text_.size()));
    text_.append(key).append(1, '\0').append(json::as_string(value)).append(1, '\0');
  }
  std::ranges::sort(starts_, {},
                    [this](std::uint32_t start) { return std::string_view(&text_[start]); });
}

std::optional<std::string_view> PodLabels::get(std::string_view key) const {
  const auto text_at = [this](std::size_t start) { return std::string_view(&text_[start]); };
  const auto found = std::ranges::lower_bound(starts_, key, {}, text_at);
  if (found == starts_.end() || text_at(*found) != key) return std::nullopt;
  return text_at(*found + key.size() + 1);
}

PolicyPodPtr policy_pod(const json::Value& pod, std::vector<kube::Cidr> ips) {
  PolicyPod out{.name_space = std::string(kube::namespace_of(pod)),
                .labels = PodLabels(json::get_object(pod, "metadata", "labels")),
                .ips = std::move(ips)};
  std::map<std::string_view, std::size_t> counts;  // by port name
  for (const std::string_view list : {"initContainers", "containers"}) {
    for (const json::Value& container : items_of(pod, "spec", list)) {
      for (const json::Value& port : items_of(container, "ports")) {
        const std::string_view name = json::get_string(port, "name");
        if (!name.empty() && ++counts[name] <= ports_per_name_max)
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

Ruleset policy_rules(filter::Family family, const PolicyInput& input,
                     std::vector<kube::ObjectPtr>* too_large) {
  return Compiler(family, input, too_large).compile();
}

}  // namespace tripod::network
