#include "firmware/kube/dns/corefile.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/kube/dns/directives.h"
#include "firmware/kube/dns/settings.h"
#include "platform/base/text.h"

namespace tripod::kube {
namespace {

using Words = std::span<const std::string_view>;
using Zones = std::vector<std::string>;

constexpr std::string_view usual_cluster_domain = "cluster.local";
constexpr std::size_t corefile_bytes_max = 32 * 1024;  // of all files that are read
constexpr std::size_t setting_bytes_max = 4000;        // a line of tripod.ini has 4096
constexpr std::size_t untranslated_max = 32;
constexpr std::size_t zones_max = 128;      // of one server block or directive
constexpr std::size_t attempts_max = 4096;  // items that are tried

constexpr std::string_view neutral_plugins[] = {
    "bufsize",     "cache", "cancel", "debug",    "errors",     "health", "kubernetes",
    "loadbalance", "log",   "loop",   "metadata", "prometheus", "ready",  "reload"};
constexpr std::string_view neutral_forward_options[] = {
    "expire", "health_check", "max_concurrent", "max_fails", "policy", "prefer_udp"};
constexpr std::string_view hosts_options[] = {"fallthrough", "no_reverse", "reload", "ttl"};

bool skip_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

bool has_option(const Directive& plugin, std::string_view name) {
  return std::ranges::any_of(plugin.block,
                             [&](const Directive& option) { return option.words[0] == name; });
}

std::string normalized_name(std::string_view name) {
  return lower(name.substr(0, name.size() - (name.ends_with('.') ? 1 : 0)));
}

/// "*.example.com" for `^(.*)\.example\.com\.$`. Other operators stay, and make the name invalid.
std::string host_of_pattern(std::string_view pattern) {
  std::string host;
  skip_prefix(pattern, "^");
  if (pattern.ends_with('$')) pattern.remove_suffix(1);
  if (pattern.ends_with("\\.?")) pattern.remove_suffix(1);
  for (const std::string_view any : {"(.*)", "(.+)", ".*", ".+"})
    if (skip_prefix(pattern, any)) host = "*";
  while (!pattern.empty()) {
    if (skip_prefix(pattern, "\\.") || skip_prefix(pattern, "[.]")) {
      host += '.';
    } else {
      host += pattern.front();
      pattern.remove_prefix(1);
    }
  }
  return host;
}

class Translator {
 public:
  explicit Translator(std::map<std::string_view, std::string_view> files)
      : files_(std::move(files)) {}

  CorednsTranslation translate() && {
    for (const auto& [name, text] : files_) {
      place_ = file_ = name;
      if (name.ends_with(".override")) {
        add_plugins(read(text), {""});
      } else if (name == "Corefile" || name.ends_with(".server")) {
        for (const Directive& server : read(text)) add_server(server);
      }
    }
    for (const auto& [zone, place] : default_zones_) {
      place_ = place;
      if (zones_.find(zone) != nullptr && !zones_.servers.contains(zone))
        report(
            std::format("{} is inside a forwarded zone, and needs its servers' addresses", zone));
    }
    return std::move(out_);
  }

 private:
  void move_to(const Directive& directive) { place_ = std::format("{}:{}", file_, directive.line); }

  void report(std::string_view what) {
    if (out_.untranslated.size() > untranslated_max) return;
    std::string text = std::format("{}: {}", place_, what.substr(0, 240));
    std::ranges::replace_if(text, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
    if (std::ranges::contains(out_.untranslated, text)) return;
    out_.untranslated.push_back(out_.untranslated.size() < untranslated_max ? text : "and more");
  }

  std::vector<Directive> read(std::string_view text) {
    if (text.size() > bytes_left_) {
      report("the file is too large");
      return {};
    }
    bytes_left_ -= text.size();
    auto directives = parse_directives(text);
    if (!directives) report(directives.error().message);
    return std::move(directives).value_or(std::vector<Directive>());
  }

  /// Counts an attempt, and says whether the setting can take `item`.
  bool admit(const std::vector<std::string>& items, const std::string& item) {
    if (++attempts_ <= attempts_max) {
      if (std::ranges::contains(items, item)) return false;
      if (join(items, ", ").size() + item.size() < setting_bytes_max) return true;
    }
    report("there are more entries than a setting holds");
    return false;
  }

  void add_zone(std::string_view zone, std::string_view server) {
    const std::string item = std::format("{}={}", zone.empty() ? "." : zone, trim(server));
    if (!admit(out_.forward_zones, item)) return;
    if (const Result<> added = zones_.add(item, usual_cluster_domain); !added)
      return report(std::format("{}: {}", item, added.error().message));
    out_.forward_zones.push_back(item);
  }

  void add_host(std::string_view host, std::string_view target, const Zones& zones) {
    const std::string name = normalized_name(trim(host));
    const std::string item = std::format("{}={}", name, normalized_name(trim(target)));
    if (!admit(out_.hosts, item)) return;
    if (std::ranges::none_of(zones, [&](const auto& zone) { return is_in_zone(name, zone); }))
      return report(std::format("{} is outside the zones of its block", name));
    const bool is_new = !hosts_.hosts.contains(name);
    if (const Result<> added = hosts_.add(item, usual_cluster_domain); !added)
      return report(std::format("{}: {}", item, added.error().message));
    const auto resolves = [&](const auto& each) { return hosts_.resolves(each.first); };
    if (is_new && !parse_ip(target) && !std::ranges::all_of(hosts_.hosts, resolves)) {
      hosts_.hosts.erase(name);
      return report(std::format("{}: the aliases form a loop", item));
    }
    out_.hosts.push_back(item);
    if (target.starts_with("traefik.kube-system."))
      report("for tripod's Traefik, write traefik.ingress in place of traefik.kube-system");
  }

  /// The parts of the zones in `words` that lie within `outer`; all of it if there are no words.
  Zones narrow(const Zones& outer, Words words) {
    if (words.empty()) return outer;
    Zones zones;
    for (std::string_view word : words) {
      skip_prefix(word, "dns://");
      if (word.ends_with(',')) word.remove_suffix(1);
      if (word.ends_with(":53")) word.remove_suffix(3);
      const auto parsed = parse_zones(word.empty() ? "." : word);
      if (!parsed) report(std::format("{} is not a zone on port 53", word));
      for (const std::string& zone : parsed.value_or(Zones())) {
        for (const std::string& other : outer) {
          if (++attempts_ > attempts_max || zones.size() > zones_max) {
            report("there are more zones than a setting holds");
            return {};
          }
          if (is_in_zone(zone, other) || is_in_zone(other, zone))
            zones.push_back(zone.size() > other.size() ? zone : other);
        }
      }
    }
    return zones;
  }

  void add_server(const Directive& server) {
    move_to(server);
    if (server.words[0] == "import") return check_import(server);
    if (server.block.empty()) return report("expected a zone, and its plugins in braces");
    if (const Zones zones = narrow({""}, server.words); !zones.empty())
      add_plugins(server.block, zones);
  }

  void check_import(const Directive& directive) {
    const std::string_view path = directive.words.back();
    if (!path.ends_with("custom/*.override") && !path.ends_with("custom/*.server"))
      report(std::format("the import of {} is not followed", path));
  }

  void add_plugins(const std::vector<Directive>& plugins, const Zones& zones) {
    for (const Directive& plugin : plugins) {
      move_to(plugin);
      const std::string_view name = plugin.words[0];
      const Words arguments = Words(plugin.words).subspan(1);
      if (name == "forward" || name == "proxy") {
        add_forward(plugin, arguments, zones);
      } else if (name == "hosts") {
        add_hosts(plugin, arguments, zones);
      } else if (name == "rewrite") {
        add_rewrite(plugin, arguments, zones);
      } else if (name == "template") {
        add_template(plugin, arguments, zones);
      } else if (name == "import") {
        check_import(plugin);
      } else if (!std::ranges::contains(neutral_plugins, name)) {
        report(std::format("the plugin {} has no equivalent", name));
      }
    }
  }

  /// forward FROM TO...
  void add_forward(const Directive& plugin, Words arguments, const Zones& zones) {
    if (arguments.size() < 2) return report("expected a zone and a server after forward");
    for (const std::string& zone : narrow(zones, arguments.first(1))) {
      for (std::string_view server : arguments.subspan(1)) {
        skip_prefix(server, "dns://");
        if (server == "/etc/resolv.conf") {
          default_zones_.try_emplace(zone, place_);
        } else if (server.contains("://")) {
          report(std::format("{} has no equivalent: only plain DNS is forwarded", server));
        } else {
          add_zone(zone, server);
        }
        if (attempts_ > attempts_max) break;
      }
    }
    for (const Directive& option : plugin.block) {
      move_to(option);
      if (!std::ranges::contains(neutral_forward_options, option.words[0]))
        report(std::format("the option {} of forward has no equivalent", option.words[0]));
    }
  }

  /// hosts [FILE [ZONES...]] { IP NAME... }
  void add_hosts(const Directive& plugin, Words arguments, const Zones& outer) {
    const Zones zones = arguments.empty() ? outer : narrow(outer, arguments.subspan(1));
    const auto add_line = [&](const Directive& line) {
      if (line.words.size() < 2) report("expected an address and its names");
      for (const std::string_view name : Words(line.words).subspan(1))
        add_host(name, line.words[0], zones);
    };
    // k3s writes the old cluster's nodes into NodeHosts.
    if (!arguments.empty() && !arguments[0].ends_with("/NodeHosts")) {
      const auto file = files_.find(arguments[0].substr(arguments[0].rfind('/') + 1));
      if (file == files_.end()) {
        report(std::format("the file {} is not in the ConfigMap", arguments[0]));
      } else {
        std::ranges::for_each(read(file->second), add_line);
      }
    }
    if (!has_option(plugin, "fallthrough"))
      report("hosts has no fallthrough, but tripod forwards the names that are not listed");
    for (const Directive& line : plugin.block) {
      move_to(line);
      if (!std::ranges::contains(hosts_options, line.words[0])) add_line(line);
    }
  }

  /// rewrite [stop] name [exact|regex] FROM TO [answer ...], on one line or as a block.
  void add_rewrite(const Directive& plugin, Words words, const Zones& zones) {
    const auto skip = [&](std::string_view word) {
      const bool is_there = !words.empty() && words[0] == word;
      if (is_there) words = words.subspan(1);
      return is_there;
    };
    if (!skip("stop")) skip("continue");
    if (words.empty() && !plugin.block.empty()) words = plugin.block.front().words;
    const bool is_of_name = skip("name");
    const bool is_pattern = !skip("exact") && skip("regex");
    if (!is_of_name || words.size() < 2 || (words.size() > 2 && words[2] != "answer") ||
        words[1].contains('{'))
      return report("only a rewrite of names to one fixed name has an equivalent");
    add_host(is_pattern ? host_of_pattern(words[0]) : std::string(words[0]), words[1], zones);
  }

  /// template CLASS TYPE [ZONES...] { match PATTERN...; answer "{{ .Name }} 60 IN A IP" }
  void add_template(const Directive& plugin, Words arguments, const Zones& outer) {
    constexpr std::string_view refusal = "only a template with fixed answers has an equivalent";
    constexpr std::string_view types[] = {"A", "AAAA", "CNAME"};
    std::vector<std::string> names;
    std::vector<std::string_view> targets;
    for (const Directive& option : plugin.block) {
      if (option.words[0] == "fallthrough") continue;
      for (const std::string_view word : Words(option.words).subspan(1)) {
        const std::vector<std::string_view> fields = split(word, ' ');
        if (option.words[0] == "match") {
          names.push_back(host_of_pattern(word));
        } else if (option.words[0] == "answer" && fields.size() > 2 &&
                   std::ranges::contains(types, fields[fields.size() - 2])) {
          targets.push_back(fields.back());
        } else {
          return report(refusal);
        }
      }
    }
    if (arguments.size() < 2 || targets.empty()) return report(refusal);
    const Zones zones = narrow(outer, arguments.subspan(2));
    if (names.empty())
      for (const std::string& zone : zones) names.insert(names.end(), {zone, "*." + zone});
    for (const std::string& name : names) {
      for (const std::string_view target : targets) add_host(name, target, zones);
      if (attempts_ > attempts_max) break;
    }
  }

  std::map<std::string_view, std::string_view> files_;
  std::string_view file_;
  std::string place_;  // the file and line that report() names
  std::size_t bytes_left_ = corefile_bytes_max;
  std::size_t attempts_ = 0;
  std::map<std::string, std::string> default_zones_;  // that go to resolv.conf, with their places
  ForwardZones zones_;
  FixedHosts hosts_;
  CorednsTranslation out_;
};

}  // namespace

std::string CorednsTranslation::command() const {
  std::string arguments;
  if (!forward_zones.empty())
    arguments += std::format(" '{}={}'", dns_forward_zones_setting, join(forward_zones, ","));
  if (!hosts.empty()) arguments += std::format(" '{}={}'", dns_hosts_setting, join(hosts, ","));
  return arguments.empty() ? "" : "tripod config set" + arguments;
}

CorednsTranslation translate_coredns(std::span<const json::Value* const> config_maps) {
  std::map<std::string_view, std::string_view> files;
  for (const json::Value* config_map : config_maps) {
    if (const json::Object* data = json::get_object(*config_map, "data"))
      for (const auto& each : *data) files.emplace(each.key(), json::as_string(each.value()));
  }
  return Translator(std::move(files)).translate();
}

}  // namespace tripod::kube
