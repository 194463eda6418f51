#include "firmware/scheduler/devices/allocator.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/scheduler/devices/shares.h"

namespace tripod::scheduler {
namespace {

constexpr std::size_t results_max = 32;       // of one claim, as the API has it
constexpr std::int64_t alternatives_max = 8;  // of one request, likewise
constexpr std::size_t attempts_max = 20'000;  // for one pod and node
/// Likewise. An attempt compares each constraint's names with each device that is chosen so far.
constexpr std::size_t comparisons_max = 500'000;
constexpr std::uint64_t selector_steps_max = 10'000'000;  // likewise
constexpr std::string_view timed_out = "timed out trying to allocate devices";

/// A request, or one of the alternatives of a request.
struct Option {
  std::string name;  // as results have it: "gpu", "gpu/large"
  const json::Value* spec = nullptr;
  kube::ObjectPtr device_class;
  bool all = false;
  bool admin = false;
  std::size_t count = 0;
  std::vector<const Device*> every;  // of `all`
};

struct Request {
  std::string_view name;
  std::vector<Option> options;
  std::size_t chosen = 0;

  const Option& option() const { return options[chosen]; }
  /// The list names it, or the alternative that was chosen; an empty list names all.
  bool is_named(const json::Array* names) const {
    return !names || names->empty() || std::ranges::any_of(*names, [this](const json::Value& each) {
      return json::as_string(each) == name || json::as_string(each) == option().name;
    });
  }
};

struct Given {
  const Device* device;
  const Request* request;
  json::Value share;  // consumedCapacity; null: it has the whole device
};

struct Claim {
  const json::Value* object = nullptr;
  std::vector<Request> requests;
  std::vector<Given> given;
};

const json::Value* attribute(const Device& device, std::string_view name) {
  const json::Value* found = json::find(*device.spec, "attributes", name);
  // Names without a domain are the driver's.
  if (!found && name.starts_with(device.pool->driver) &&
      name.substr(device.pool->driver.size()).starts_with('/'))
    found = json::find(*device.spec, "attributes", name.substr(device.pool->driver.size() + 1));
  return found;
}

template <typename Visit>
void each(const json::Value& owner, json::Path path, const Visit& visit) {
  const json::Value* list = json::find(owner, path);
  if (!list || !list->is_array()) return;
  for (const json::Value& element : list->get_array()) visit(element);
}

bool tolerates(const json::Value& request, const json::Value& taint) {
  bool tolerated = false;
  each(request, {"tolerations"}, [&](const json::Value& one) {
    const std::string_view effect = json::get_string(one, "effect");
    const std::string_view key = json::get_string(one, "key");
    const bool any_value = json::get_string(one, "operator") == "Exists";
    tolerated = tolerated ||
                ((effect.empty() || effect == json::get_string(taint, "effect")) &&
                 (key.empty() || key == json::get_string(taint, "key")) &&
                 (any_value || json::get_string(one, "value") == json::get_string(taint, "value")));
  });
  return tolerated;
}

bool is_welcome(const Device& device, const json::Value& request) {
  return std::ranges::all_of(device.taints, [&request](const json::Value* taint) {
    const std::string_view effect = json::get_string(*taint, "effect");
    return (effect != "NoSchedule" && effect != "NoExecute") || tolerates(request, *taint);
  });
}

bool is_shared(const Device& device) {
  return json::get_bool(*device.spec, "allowMultipleAllocations");
}

bool has_binding_conditions(const Device& device) {
  const json::Array* conditions = json::get_array(*device.spec, "bindingConditions");
  return conditions && !conditions->empty();
}

bool is_large_enough(const Device& device, const json::Value& request) {
  const json::Object* wanted = json::get_object(request, "capacity", "requests");
  return !wanted || std::ranges::all_of(*wanted, [&device](const auto& one) {
    const json::Value* have =
        json::find(*device.spec, "capacity", std::string_view(one.key()), "value");
    return have && quantity_of(&one.value()) <= quantity_of(have);
  });
}

class Search {
 public:
  Search(const DeviceMarket& market, const NodeInfo& node) : market_(market), node_(node) {
    pools_ = market.inventory.pools_of(node);
    // Devices that can be used at once come first.
    for (const bool must_wait : {false, true}) {
      for (const Pool* pool : pools_) {
        if (!pool->is_complete() || !pool->is_valid) continue;
        for (const Device& device : pool->devices) {
          if (has_binding_conditions(device) == must_wait && reaches(node, device))
            devices_.push_back(&device);
        }
      }
    }
  }

  std::expected<bool, std::string> run(std::span<const kube::ObjectPtr> claims) {
    claims_.resize(claims.size());
    for (std::size_t i = 0; i < claims.size(); ++i) {
      claims_[i].object = claims[i].get();
      each(*claims[i], {"spec", "devices", "requests"},
           [&](const json::Value& request) { add_request(claims_[i], request); });
    }
    const bool found = problem_.empty() && fill(0, 0);
    if (!problem_.empty()) return std::unexpected(problem_);
    return found;
  }

  std::vector<json::Value> results() const {
    std::vector<json::Value> results;
    for (const Claim& claim : claims_) results.push_back(result_of(claim));
    return results;
  }

 private:
  void fail(std::string why) {
    if (problem_.empty()) problem_ = std::move(why);
  }
  std::string label(const Claim& claim, std::string_view request) const {
    return std::format("claim {}, request {}", kube::key_of(*claim.object), request);
  }

  void add_request(Claim& claim, const json::Value& request) {
    Request& made = claim.requests.emplace_back();
    made.name = json::get_string(request, "name");
    if (const json::Value* exactly = json::find(request, "exactly"))
      made.options.push_back(read_option(claim, std::string(made.name), *exactly));
    each(request, {"firstAvailable"}, [&](const json::Value& one) {
      made.options.push_back(
          read_option(claim, std::format("{}/{}", made.name, json::get_string(one, "name")), one));
    });
  }

  Option read_option(const Claim& claim, std::string name, const json::Value& spec) {
    Option option{.name = std::move(name), .spec = &spec};
    const std::string_view device_class = json::get_string(spec, "deviceClassName");
    option.device_class = market_.classes.get(device_class);
    option.all = json::get_string(spec, "allocationMode") == "All";
    option.admin = json::get_bool(spec, "adminAccess");
    if (!option.device_class) {
      fail(std::format("{}: could not retrieve device class {}", label(claim, option.name),
                       device_class));
      return option;
    }
    if (!option.all) {
      const std::int64_t count = json::get_int(spec, "count").value_or(1);
      option.count = static_cast<std::size_t>(std::clamp<std::int64_t>(count, 1, results_max + 1));
      return option;
    }
    for (const Pool* pool : pools_) {
      if (pool->is_complete() && pool->is_valid) continue;
      fail(std::format("{}: asks for all devices, but resource pool {} is currently {}",
                       label(claim, option.name), pool->name,
                       pool->is_complete() ? "invalid" : "being updated"));
    }
    std::ranges::copy_if(devices_, std::back_inserter(option.every), [&](const Device* device) {
      return is_selected(claim, option, *device) && has_capacity(option, *device);
    });
    option.count = std::max<std::size_t>(option.every.size(), 1);  // none is not enough
    return option;
  }

  bool selects(const json::Value& owner, json::Path path, const Device& device,
               const std::string& whose) {
    bool selected = true;
    int index = 0;
    each(owner, path, [&](const json::Value& selector) {
      const int number = index++;
      if (market_.selectors.steps() - steps_before_ > selector_steps_max)
        fail(std::string(timed_out));
      selected = selected && problem_.empty();
      if (!selected) return;
      const auto answer =
          market_.selectors.select(json::get_string(selector, "cel", "expression"), device);
      if (!answer) fail(std::format("{}: selector #{}: {}", whose, number, answer.error()));
      selected = answer && *answer;
    });
    return selected;
  }

  /// Backtracking asks again and again, and a selector may be kilobytes long.
  bool suits(const Claim& claim, const Option& option, const Device& device) {
    const auto [known, is_new] = suitable_.try_emplace({&option, &device});
    if (is_new) {
      known->second = (option.all || is_selected(claim, option, device)) &&
                      is_welcome(device, *option.spec) && is_large_enough(device, *option.spec);
    }
    return known->second;
  }

  bool is_selected(const Claim& claim, const Option& option, const Device& device) {
    return selects(*option.device_class, {"spec", "selectors"}, device,
                   std::format("class {}", kube::name_of(*option.device_class))) &&
           selects(*option.spec, {"selectors"}, device,
                   std::format("claim {}", kube::key_of(*claim.object)));
  }

  /// Somebody has it, or a share of it.
  bool is_taken(const Device& device) const {
    return market_.taken.contains(device.id) || market_.shares.contains(device.id) ||
           std::ranges::contains(taking_, &device);
  }

  /// All shares of the device and this one are no more than it has.
  bool has_room(const Device& device, const json::Value& share) const {
    const auto earlier = market_.shares.find(device.id);
    for (const auto& [key, amount] : share.get_object()) {
      const std::string_view name(key.data(), key.size());
      kube::Quantity sum = quantity_of(&amount);
      if (earlier != market_.shares.end()) {
        for (const json::Value& other : earlier->second.get_array())
          sum += quantity_of(json::find(other, name));
      }
      for (const Claim& claim : claims_) {
        for (const Given& given : claim.given) {
          if (given.device == &device && !given.request->option().admin)
            sum += quantity_of(json::find(given.share, name));
        }
      }
      if (sum > quantity_of(json::find(*device.spec, "capacity", name, "value"))) return false;
    }
    return true;
  }

  /// A request for all devices means only those that have the capacity that it asks for.
  bool has_capacity(const Option& option, const Device& device) const {
    if (!is_large_enough(device, *option.spec)) return false;
    if (!is_shared(device)) return true;
    const std::optional<json::Value> share = share_of(*device.spec, *option.spec);
    return share && (option.admin || has_room(device, *share));
  }

  /// What devices in use take of a pool's counters leaves enough for this one, too.
  bool has_counters(const Device& device) const {
    bool enough = true;
    each(*device.spec, {"consumesCounters"}, [&](const json::Value& consumption) {
      const std::string_view set = json::get_string(consumption, "counterSet");
      const json::Object* counters = json::get_object(consumption, "counters");
      for (std::size_t i = 0; counters && i < counters->size(); ++i) {
        const std::string_view name = (counters->begin() + static_cast<std::ptrdiff_t>(i))->key();
        enough = enough && counter_left(*device.pool, set, name) >=
                               quantity_of(json::find(*counters->if_contains(name), "value"));
      }
    });
    return enough;
  }

  kube::Quantity counter_left(const Pool& pool, std::string_view set, std::string_view name) const {
    kube::Quantity left;
    for (const kube::ObjectPtr& slice : pool.slices) {
      each(*slice, {"spec", "sharedCounters"}, [&](const json::Value& shared) {
        if (json::get_string(shared, "name") == set)
          left += quantity_of(json::find(shared, "counters", name, "value"));
      });
    }
    for (const Device& other : pool.devices) {
      if (!is_taken(other)) continue;
      each(*other.spec, {"consumesCounters"}, [&](const json::Value& consumption) {
        if (json::get_string(consumption, "counterSet") == set)
          left -= quantity_of(json::find(consumption, "counters", name, "value"));
      });
    }
    return left;
  }

  /// Devices that must have an attribute in common, or must not.
  bool goes_with_others(const Claim& claim, const Request& request, const Device& device) {
    bool fits = true;
    each(*claim.object, {"spec", "devices", "constraints"}, [&](const json::Value& constraint) {
      const json::Array* names = json::get_array(constraint, "requests");
      if (!fits) return;
      comparisons_ += (1 + claim.given.size()) * (1 + (names ? names->size() : 0));
      if (!request.is_named(names)) return;
      const std::string_view same = json::get_string(constraint, "matchAttribute");
      const std::string_view name =
          same.empty() ? json::get_string(constraint, "distinctAttribute") : same;
      const json::Value* own = attribute(device, name);
      fits = own && std::ranges::all_of(claim.given, [&](const Given& other) {
               if (!other.request->is_named(names)) return true;
               const json::Value* theirs = attribute(*other.device, name);
               return (theirs && json::equal(*own, *theirs)) == !same.empty();
             });
    });
    return fits;
  }

  /// `share` is null unless the device is shared.
  bool is_free(const Claim& claim, const Option& option, const Device& device,
               const json::Value& share) const {
    if (option.admin)
      return !share.is_null() || !std::ranges::contains(claim.given, &device, &Given::device);
    if (share.is_null()) return !is_taken(device) && has_counters(device);
    // Its first share takes from the counters for all.
    return !market_.taken.contains(device.id) && has_room(device, share) &&
           (is_taken(device) || has_counters(device));
  }

  /// Adds the device to what the claim is given, if it may have it.
  bool take(Claim& claim, const Request& request, const Device& device) {
    const Option& option = request.option();
    if (const json::Object* wanted = json::get_object(*option.spec, "capacity", "requests"))
      comparisons_ += wanted->size();
    std::optional<json::Value> share =
        is_shared(device) ? share_of(*device.spec, *option.spec) : json::Value();
    const bool may = share && is_free(claim, option, device, *share) &&
                     suits(claim, option, device) && problem_.empty() &&
                     goes_with_others(claim, request, device);
    if (!may) return false;
    claim.given.push_back({&device, &request, std::move(*share)});
    if (!option.admin) taking_.push_back(&device);
    return true;
  }

  /// The request and all that follow.
  bool fill(std::size_t claim_index, std::size_t request_index) {
    if (claim_index == claims_.size()) return true;
    Claim& claim = claims_[claim_index];
    if (request_index == claim.requests.size()) return fill(claim_index + 1, 0);
    Request& request = claim.requests[request_index];
    for (request.chosen = 0; request.chosen < request.options.size(); ++request.chosen) {
      if (fill(claim_index, request_index, 0, 0)) return true;
      if (!problem_.empty()) break;
    }
    request.chosen = 0;
    return false;
  }

  /// The request lacks `count - got` devices, which come from `start` on: so that each choice is
  /// tried in one order only.
  bool fill(std::size_t claim_index, std::size_t request_index, std::size_t got,
            std::size_t start) {
    Claim& claim = claims_[claim_index];
    const Request& request = claim.requests[request_index];
    const Option& option = request.option();
    if (got == option.count) return fill(claim_index, request_index + 1);
    if (claim.given.size() + option.count - got > results_max) return false;
    const std::vector<const Device*>& candidates = option.all ? option.every : devices_;
    for (std::size_t i = start; i < candidates.size() && problem_.empty(); ++i) {
      if (++attempts_ > attempts_max || comparisons_ > comparisons_max) {
        fail(std::string(timed_out));
        return false;
      }
      if (take(claim, request, *candidates[i])) {
        if (fill(claim_index, request_index, got + 1, i + 1)) return true;
        if (!option.admin) taking_.pop_back();
        claim.given.pop_back();
      }
      if (option.all) return false;
    }
    return false;
  }

  json::Value result_of(const Claim& claim) const {
    json::Array devices;
    for (const Given& given : claim.given) {
      const Option& option = given.request->option();
      const std::string_view pool =
          std::string_view(given.device->pool->name).substr(given.device->pool->driver.size() + 1);
      json::Object result{{"request", option.name},
                          {"driver", given.device->pool->driver},
                          {"pool", pool},
                          {"device", given.device->name}};
      if (option.admin) result["adminAccess"] = true;
      if (const json::Value* tolerations = json::find(*option.spec, "tolerations"))
        result["tolerations"] = *tolerations;
      for (std::string_view field : {"bindingConditions", "bindingFailureConditions"}) {
        if (const json::Value* list = json::find(*given.device->spec, field)) result[field] = *list;
      }
      if (!given.share.is_null()) {
        result["shareID"] =
            share_id(std::format("{} {} {} {}", kube::key_of(*claim.object),
                                 kube::uid_of(*claim.object), option.name, given.device->id));
        if (!given.share.get_object().empty()) result["consumedCapacity"] = given.share;
      }
      devices.push_back(std::move(result));
    }
    json::Value allocation = json::Object();
    json::set(allocation, {"devices", "results"}, std::move(devices));
    if (json::Array config = config_of(claim); !config.empty())
      json::set(allocation, {"devices", "config"}, std::move(config));
    if (json::Value nodes = nodes_of(claim); !nodes.is_null())
      json::set(allocation, {"nodeSelector"}, std::move(nodes));
    return allocation;
  }

  /// What drivers are told: by classes, then by the claim.
  static json::Array config_of(const Claim& claim) {
    json::Array all;
    const auto add = [&](const json::Value& config, std::string_view source, json::Array requests) {
      json::Object made = config.is_object() ? config.get_object() : json::Object();
      made["source"] = source;
      json::erase(made, "requests");
      const bool for_all = std::ranges::all_of(
          claim.requests, [&](const Request& one) { return one.is_named(&requests); });
      if (!for_all) made["requests"] = std::move(requests);
      all.push_back(std::move(made));
    };
    std::map<std::string_view, json::Array> by_class;
    std::vector<const json::Value*> classes;
    for (const Request& request : claim.requests) {
      const json::Value& device_class = *request.option().device_class;
      json::Array& names = by_class[kube::name_of(device_class)];
      if (names.empty()) classes.push_back(&device_class);
      names.push_back(json::Value(request.option().name));
    }
    for (const json::Value* device_class : classes) {
      each(*device_class, {"spec", "config"}, [&](const json::Value& config) {
        add(config, "FromClass", by_class[kube::name_of(*device_class)]);
      });
    }
    each(*claim.object, {"spec", "devices", "config"}, [&](const json::Value& config) {
      const json::Array* names = json::get_array(config, "requests");
      if (std::ranges::any_of(claim.requests,
                              [names](const Request& one) { return one.is_named(names); }))
        add(config, "FromClaim", names ? *names : json::Array());
    });
    return all;
  }

  /// Where the devices can be used; null: anywhere.
  json::Value nodes_of(const Claim& claim) const {
    json::Value term = json::Object();
    for (const Given& given : claim.given) {
      const bool by_device = json::get_bool(*given.device->slice, "perDeviceNodeSelection");
      const json::Value& from = by_device ? *given.device->spec : *given.device->slice;
      if (!json::get_string(from, "nodeName").empty() ||
          json::get_bool(*given.device->spec, "bindsToNode")) {
        const json::Value here = json::Object{{"key", "metadata.name"},
                                              {"operator", "In"},
                                              {"values", json::Array{json::Value(node_.name)}}};
        term = json::Object{{"matchFields", json::Array{here}}};
        break;
      }
      each(from, {"nodeSelector", "nodeSelectorTerms"}, [&term](const json::Value& more) {
        for (std::string_view list : {"matchFields", "matchExpressions"}) {
          each(more, {list}, [&](const json::Value& requirement) {
            json::Array& known = json::ensure_array(term, {list});
            const auto same = [&](const json::Value& one) { return json::equal(one, requirement); };
            if (std::ranges::none_of(known, same)) known.push_back(requirement);
          });
        }
      });
    }
    if (term.get_object().empty()) return nullptr;
    return json::Object{{"nodeSelectorTerms", json::Array{std::move(term)}}};
  }

  const DeviceMarket& market_;
  const NodeInfo& node_;
  std::vector<const Pool*> pools_;
  std::vector<const Device*> devices_;
  std::vector<Claim> claims_;
  std::vector<const Device*> taking_;  // by this search
  std::map<std::pair<const Option*, const Device*>, bool> suitable_;
  std::size_t attempts_ = 0;
  std::size_t comparisons_ = 0;
  std::uint64_t steps_before_ = market_.selectors.steps();
  std::string problem_;
};

}  // namespace

std::expected<std::optional<std::vector<json::Value>>, std::string> allocate_devices(
    const DeviceMarket& market, const NodeInfo& node, std::span<const kube::ObjectPtr> claims) {
  Search search(market, node);
  const auto found = search.run(claims);
  if (!found) return std::unexpected(found.error());
  if (!*found) return std::nullopt;
  return search.results();
}

std::int64_t preference_of(const json::Value& claim, const json::Value& allocation) {
  std::int64_t sum = 0;
  each(claim, {"spec", "devices", "requests"}, [&](const json::Value& request) {
    std::int64_t worth = alternatives_max;
    each(request, {"firstAvailable"}, [&](const json::Value& one) {
      const std::string name =
          std::format("{}/{}", json::get_string(request, "name"), json::get_string(one, "name"));
      bool got = false;
      each(allocation, {"devices", "results"}, [&](const json::Value& result) {
        got = got || json::get_string(result, "request") == name;
      });
      if (got) sum += worth;
      --worth;
    });
  });
  return sum;
}

void add_devices(const json::Value& allocation, DeviceMarket& market) {
  each(allocation, {"devices", "results"}, [&market](const json::Value& result) {
    if (json::get_bool(result, "adminAccess")) return;
    std::string id =
        std::format("{}/{}/{}", json::get_string(result, "driver"),
                    json::get_string(result, "pool"), json::get_string(result, "device"));
    if (json::get_string(result, "shareID").empty()) {
      market.taken.insert(std::move(id));
      return;
    }
    json::Value& shares = market.shares[id];
    if (shares.is_null()) shares = json::Array();
    if (const json::Value* share = json::find(result, "consumedCapacity"))
      shares.get_array().push_back(*share);
  });
}

}  // namespace tripod::scheduler
