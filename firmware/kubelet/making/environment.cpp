#include "firmware/kubelet/making/environment.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kubelet/making/env_file.h"
#include "firmware/kubelet/pods/steps.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t word_bytes_max = 128 * 1024;  // Linux' MAX_ARG_STRLEN
constexpr std::size_t work_bytes_max = 4 * words_bytes_max;
constexpr std::size_t entry_overhead_bytes = 128;

std::string upper(std::string_view name) {
  std::string out(name);
  for (char& c : out) {
    if (c == '-') c = '_';
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return out;
}

/// The path of a field with a name in brackets: "metadata.labels['app']".
std::optional<std::string_view> subscript(std::string_view path, std::string_view list) {
  if (!path.starts_with(list)) return std::nullopt;
  path.remove_prefix(list.size());
  if (!path.starts_with("['") || !path.ends_with("']") || path.size() < 5) return std::nullopt;
  return path.substr(2, path.size() - 4);
}

/// app="web"\ntier="back"
std::string lines_of(const json::Object* entries) {
  std::vector<std::string> lines;
  if (entries != nullptr) {
    for (const auto& [key, value] : *entries)
      lines.push_back(std::format("{}={}", std::string_view(key), json::serialize(value)));
  }
  std::ranges::sort(lines);
  return join(lines, "\n");
}

/// Zero for null and for what is no quantity.
kube::Quantity quantity_of(const json::Value* value) {
  if (value == nullptr) return {};
  const std::string text =
      value->is_string() ? std::string(json::as_string(*value)) : json::serialize(*value);
  return kube::Quantity::parse(text).value_or(kube::Quantity());
}

/// Nothing: it is optional and not there.
Result<std::optional<std::string>> referred(const json::Value& reference, Holder holder,
                                            std::string_view name_space, const Objects& objects) {
  const std::string name(json::get_string(reference, "name"));
  const std::string_view key = json::get_string(reference, "key");
  const bool optional = json::get_bool(reference, "optional");
  const auto found = objects.find({holder, name});
  if (found == objects.end() || !found->second) {
    if (optional) return std::nullopt;
    return fail(ErrorCode::not_found,
                std::format("{} \"{}\" not found", lower(kind_name(holder)), name));
  }
  auto value = value_in(*found->second, holder, key);
  if (!value && !optional) {
    return fail(ErrorCode::not_found, std::format("couldn't find key {} in {} {}/{}", key,
                                                  kind_name(holder), name_space, name));
  }
  return value;
}

Result<std::optional<std::string>> from_env_file(const json::Value& reference,
                                                 const EnvFiles& files) {
  const std::string volume(json::get_string(reference, "volumeName"));
  const std::string path(json::get_string(reference, "path"));
  const std::string_view key = json::get_string(reference, "key");
  const std::string where = std::format("file {} of volume {}", path, volume);
  const auto file = files.find({volume, path});
  const Result<std::string> value =
      value_in_env_file(file == files.end() ? BytesView() : file->second, key);
  if (!value) return wrap(where, value.error());
  if (!value->empty()) return *value;
  if (json::get_bool(reference, "optional")) return std::nullopt;
  return fail(ErrorCode::not_found, std::format("couldn't find key {} in {}", key, where));
}

Result<std::optional<std::string>> value_from(const json::Value& source,
                                              const json::Value& container, const PodFacts& facts,
                                              const Objects& objects) {
  const std::string_view name_space = kube::namespace_of(facts.pod);
  if (const json::Value* reference = json::find(source, "configMapKeyRef"))
    return referred(*reference, Holder::config_map, name_space, objects);
  if (const json::Value* reference = json::find(source, "secretKeyRef"))
    return referred(*reference, Holder::secret, name_space, objects);
  if (const json::Value* reference = json::find(source, "fieldRef"))
    return TRY(field_of(facts, json::get_string(*reference, "fieldPath")));
  if (const json::Value* reference = json::find(source, "resourceFieldRef")) {
    const std::string_view name = json::get_string(*reference, "containerName");
    if (name.empty()) return TRY(resource_of(facts, container, *reference));
    const std::vector<Member> members = members_of(facts.pod);
    const Member* named = find_member(members, name);
    if (named == nullptr)
      return fail(ErrorCode::not_found, std::format("container {} not found", name));
    return TRY(resource_of(facts, named->spec, *reference));
  }
  if (const json::Value* reference = json::find(source, "fileKeyRef"))
    return from_env_file(*reference, facts.env_files);
  return fail(ErrorCode::unsupported, "variables from this source are not supported by this node");
}

Result<> add_whole_objects(const json::Value& container, const Objects& objects,
                           Variables& variables) {
  const json::Array* sources = json::get_array(container, "envFrom");
  for (std::size_t i = 0; sources != nullptr && i < sources->size(); ++i) {
    const json::Value& source = (*sources)[i];
    const std::string_view prefix = json::get_string(source, "prefix");
    for (auto [field, holder] :
         {std::pair("configMapRef", Holder::config_map), std::pair("secretRef", Holder::secret)}) {
      const json::Value* reference = json::find(source, field);
      if (reference == nullptr) continue;
      const std::string name(json::get_string(*reference, "name"));
      const auto found = objects.find({holder, name});
      if (found != objects.end() && found->second) {
        for (auto& [key, value] : values_in(*found->second, holder)) {
          variables.set(std::format("{}{}", prefix, key), std::move(value));
          TRY(variables.check_size());
        }
      } else if (!json::get_bool(*reference, "optional")) {
        return fail(ErrorCode::not_found,
                    std::format("{} \"{}\" not found", lower(kind_name(holder)), name));
      }
    }
  }
  return {};
}

}  // namespace

void Variables::set(std::string_view name, std::string value) {
  const auto [place, is_new] = places_.try_emplace(std::string(name), entries_.size());
  if (is_new) entries_.emplace_back(name, "");
  inherited_.resize(entries_.size());
  inherited_[place->second] = false;
  std::string& own = entries_[place->second].second;
  bytes_ += (is_new ? name.size() : 0) + value.size() - own.size();
  work_bytes_ += name.size() + value.size() + entry_overhead_bytes;
  own = std::move(value);
}

const std::string* Variables::find(std::string_view name) const {
  const auto found = places_.find(name);
  return found == places_.end() ? nullptr : &entries_[found->second].second;
}

void Variables::inherit(std::string_view line) {
  const std::string_view name = line.substr(0, line.find('='));
  set(name, std::string(line.substr(std::min(name.size() + 1, line.size()))));
  inherited_[places_.find(name)->second] = true;
}

const std::string* Variables::find_for_expansion(std::string_view name) const {
  const auto found = places_.find(name);
  return found == places_.end() || inherited_[found->second] ? nullptr
                                                             : &entries_[found->second].second;
}

Result<> Variables::check_size() const {
  if (bytes_ <= words_bytes_max && entries_.size() <= count_max && work_bytes_ <= work_bytes_max)
    return {};
  return fail(ErrorCode::too_large,
              std::format("argument list too long: a container may have {} variables with {} MiB, "
                          "those of Services included (see enableServiceLinks)",
                          count_max, words_bytes_max / 1024 / 1024));
}

std::size_t Variables::memory_bytes() const {
  return bytes_ + entries_.size() * entry_overhead_bytes;
}

std::vector<std::string> Variables::lines() const {
  std::vector<std::string> lines;
  for (const auto& [name, value] : entries_) lines.push_back(std::format("{}={}", name, value));
  return lines;
}

Result<std::string> field_of(const PodFacts& facts, std::string_view path) {
  const json::Value& pod = facts.pod;
  if (const auto key = subscript(path, "metadata.labels"))
    return std::string(kube::label(pod, *key));
  if (const auto key = subscript(path, "metadata.annotations"))
    return std::string(kube::annotation(pod, *key));
  if (path == "metadata.labels") return lines_of(json::get_object(pod, "metadata", "labels"));
  if (path == "metadata.annotations")
    return lines_of(json::get_object(pod, "metadata", "annotations"));
  if (path == "status.podIP") return facts.ips.empty() ? std::string() : facts.ips.front();
  if (path == "status.podIPs") return join(facts.ips, ",");
  if (path == "status.hostIP") return facts.host_ips.empty() ? "" : facts.host_ips.front();
  if (path == "status.hostIPs") return join(facts.host_ips, ",");
  for (std::string_view known : {"metadata.name", "metadata.namespace", "metadata.uid",
                                 "spec.nodeName", "spec.serviceAccountName"}) {
    if (path == known)
      return std::string(json::get_string(pod, known.substr(0, known.find('.')),
                                          known.substr(known.find('.') + 1)));
  }
  return fail(ErrorCode::invalid, std::format("unsupported fieldPath: {}", path));
}

Result<std::string> resource_of(const PodFacts& facts, const json::Value& container,
                                const json::Value& reference) {
  const std::string_view path = json::get_string(reference, "resource");
  const std::size_t dot = path.find('.');
  const std::string_view which = path.substr(0, dot);
  const std::string_view name = dot == std::string_view::npos ? "" : path.substr(dot + 1);
  if (name.empty() || (which != "limits" && which != "requests"))
    return fail(ErrorCode::invalid, std::format("unsupported container resource: {}", path));
  const json::Value* stated = json::find(container, "resources", which, name);
  if (quantity_of(stated).is_zero() && which == "limits")
    stated = json::find(facts.pod, "spec", "resources", which, name);
  if (quantity_of(stated).is_zero() && which == "limits" && facts.allocatable != nullptr)
    stated = json::find(*facts.allocatable, name);
  const kube::Quantity amount = quantity_of(stated);
  kube::Quantity divisor = kube::Quantity::from_int(1);
  if (auto given = kube::Quantity::parse(json::get_string(reference, "divisor"));
      given && !given->is_zero())
    divisor = *given;
  // Rounded up. Only CPU has fractions that matter.
  const bool fine = name == "cpu";
  const std::int64_t whole = fine ? amount.milli_value() : amount.value();
  const std::int64_t part =
      std::max<std::int64_t>(fine ? divisor.milli_value() : divisor.value(), 1);
  return std::to_string(whole / part + (whole % part != 0 ? 1 : 0));
}

std::string expand(std::string_view text, const Variables& variables) {
  std::string out;
  bool closes = true;  // there is a ")" further on
  while (!text.empty() && out.size() <= word_bytes_max) {
    const std::size_t dollar = std::min(text.find('$'), text.size());
    out += text.substr(0, dollar);
    text.remove_prefix(dollar);
    if (text.size() < 2) {
      out += text;
      break;
    }
    const std::size_t end = closes && text[1] == '(' ? text.find(')') : std::string_view::npos;
    closes = closes && (text[1] != '(' || end != std::string_view::npos);
    if (text[1] == '$') {
      out += '$';
      text.remove_prefix(2);
    } else if (end != std::string_view::npos) {
      const std::string* value = variables.find_for_expansion(text.substr(2, end - 2));
      out += value == nullptr ? text.substr(0, end + 1) : std::string_view(*value);
      text.remove_prefix(end + 1);
    } else {
      out += '$';
      text.remove_prefix(1);
    }
  }
  return out;
}

void add_services(const std::vector<kube::ObjectPtr>& services, Variables& variables) {
  for (const kube::ObjectPtr& service : services) {
    const std::string_view ip = json::get_string(*service, "spec", "clusterIP");
    const json::Array* ports = json::get_array(*service, "spec", "ports");
    if (ip.empty() || ip == "None" || ports == nullptr || ports->empty()) continue;
    const std::string name = upper(kube::name_of(*service));
    const std::string host = ip.contains(':') ? std::format("[{}]", ip) : std::string(ip);
    variables.set(name + "_SERVICE_HOST", std::string(ip));
    for (std::size_t i = 0; i < ports->size(); ++i) {
      if (!variables.check_size()) return;
      const json::Value& port = (*ports)[i];
      const std::string number = std::to_string(json::get_int(port, "port").value_or(0));
      const std::string_view given = json::get_string(port, "protocol");
      const std::string protocol = lower(given.empty() ? "TCP" : given);
      const std::string url = std::format("{}://{}:{}", protocol, host, number);
      if (i == 0) variables.set(name + "_SERVICE_PORT", number);
      if (const std::string_view called = json::get_string(port, "name"); !called.empty())
        variables.set(std::format("{}_SERVICE_PORT_{}", name, upper(called)), number);
      if (i == 0) variables.set(name + "_PORT", url);
      const std::string prefix = std::format("{}_PORT_{}_{}", name, number, upper(protocol));
      variables.set(prefix, url);
      variables.set(prefix + "_PROTO", protocol);
      variables.set(prefix + "_PORT", number);
      variables.set(prefix + "_ADDR", std::string(ip));
    }
  }
}

Result<> add_own(const json::Value& container, const PodFacts& facts, const Objects& objects,
                 Variables& variables) {
  TRY(variables.check_size());
  TRY(add_whole_objects(container, objects, variables));
  const json::Array* entries = json::get_array(container, "env");
  for (std::size_t i = 0; entries != nullptr && i < entries->size(); ++i) {
    const json::Value& entry = (*entries)[i];
    const std::string_view name = json::get_string(entry, "name");
    if (const json::Value* source = json::find(entry, "valueFrom")) {
      if (auto value = TRY(value_from(*source, container, facts, objects)))
        variables.set(name, std::move(*value));
    } else {
      variables.set(name, expand(json::get_string(entry, "value"), variables));
    }
    TRY(variables.check_size());
  }
  return {};
}

}  // namespace tripod::kubelet
