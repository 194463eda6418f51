#include "firmware/node/config/board_settings.h"

#include <algorithm>
#include <format>
#include <set>

#include "platform/base/text.h"
#include "platform/dns/resolv_conf.h"
#include "platform/https/url.h"

namespace tripod::node {
namespace {

constexpr std::uint64_t memory_bytes_min = 32 << 20;
constexpr std::size_t servers_max = 8;
constexpr std::size_t hostname_max = 63;  // a DNS label

bool is_host(std::string_view text) {
  return !text.empty() && text.size() <= 253 && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.';
  });
}

/// Reads key by key and collects what is wrong.
class BoardReader {
 public:
  explicit BoardReader(const Config& config) : config_(config), board_(config.board) {}

  std::expected<BoardSettings, ini::Problems> read() {
    settings_.hostname = board_.hostname.empty() ? config_.name : board_.hostname;
    if (board_.hostname.size() > hostname_max) {
      wrong(&board_.hostname, "expected at most 63 characters");
    }
    settings_.hostname.resize(std::min(settings_.hostname.size(), hostname_max));
    read_network();
    read_vlans();
    read_mtu();
    read_kernel();
    read_peers();
    read_servers();
    read_search_domains();
    read_hosts();
    read_data_disk();
    read_limits();
    if (problems_.any()) return std::unexpected(std::move(problems_));
    return std::move(settings_);
  }

 private:
  void read_network() {
    const std::vector<std::string>& addresses = board_.address;
    const std::string& interface = board_.interface;
    auto network = boards::parse_network(addresses, interface, board_.gateway);
    if (network) {
      settings_.network = std::move(*network);
    } else if (!boards::parse_network(addresses, "", {})) {
      wrong(&addresses, network.error().message);
    } else {
      const bool good = boards::parse_network(addresses, interface, {}).has_value();
      const void* gateway = &board_.gateway;
      wrong(good ? gateway : &interface, network.error().message);
    }
  }

  void read_vlans() {
    settings_.network.energy_efficient = board_.energy_efficient_ethernet;
    for (const std::string& item : board_.vlans)
      take(&board_.vlans, boards::parse_vlan(item), settings_.network.vlans.emplace_back());
    refuse_repeats(&board_.vlans, settings_.network.vlans, &boards::Vlan::name);
    for (const boards::InterfacePlan& each : settings_.network.interfaces) {
      if (boards::parse_vlan(each.interface) &&
          !std::ranges::contains(board_.vlans, each.interface) && !board_.vlans.empty())
        wrong(&board_.vlans,
              std::format("expected {}, too, since an address is on it", each.interface));
    }
  }

  void read_mtu() {
    settings_.network.mtu = board_.mtu;
    if (board_.mtu != 0 && board_.mtu < boards::mtu_min)
      wrong(&board_.mtu, std::format("expected 0 (from DHCP) or at least {}", boards::mtu_min));
  }

  void read_kernel() {
    take(&board_.kernel_arguments, boards::parse_kernel_arguments(board_.kernel_arguments),
         settings_.boot.kernel_arguments);
    take(&board_.firmware_config, boards::parse_firmware_lines(board_.firmware_config),
         settings_.boot.firmware_lines);
    for (const std::string& item : board_.sysctls)
      take(&board_.sysctls, boards::parse_sysctl(item), settings_.sysctls.emplace_back());
    refuse_repeats(&board_.sysctls, settings_.sysctls, &boards::Sysctl::path);
  }

  void read_peers() {
    for (const std::string& member : ini::split_list(config_.etcd.options.initial_cluster)) {
      const auto url = https::parse_web_url(member.substr(member.find('=') + 1));
      if (url && !member.starts_with(config_.etcd.options.name + "="))
        settings_.peers.push_back(url->host);
    }
  }

  template <typename T>
  void refuse_repeats(const std::vector<std::string>* field, const std::vector<T>& items,
                      std::string (T::*key)() const) {
    std::set<std::string> seen;
    for (std::size_t i = 0; i < items.size(); ++i)
      if (!seen.insert((items[i].*key)()).second)
        return wrong(field, std::format("\"{}\": expected each only once", (*field)[i]));
  }

  template <typename T>
  void take(const void* field, Result<T> parsed, T& into) {
    if (!parsed) return wrong(field, parsed.error().message);
    into = std::move(*parsed);
  }

  void wrong(const void* field, std::string_view what) {
    add_problem(problems_, config_, field, what);
  }

  void read_servers() {
    settings_.nameservers = board_.nameservers;
    for (const std::string& server : settings_.nameservers) {
      if (!boards::parse_ip(server)) {
        wrong(&board_.nameservers,
              std::format("\"{}\": expected an IP address, for example 192.168.1.1", server));
      }
    }
    settings_.ntp_servers = board_.ntp_servers;
    settings_.fallback_ntp_servers = board_.fallback_ntp_servers;
    for (const auto* list : {&board_.ntp_servers, &board_.fallback_ntp_servers}) {
      for (const std::string& server : *list) {
        if (is_host(server) || boards::parse_ip(server)) continue;
        wrong(list,
              std::format("\"{}\": expected a name or an IP address, for example pool.ntp.org",
                          server));
      }
    }
    for (const auto* list : {&board_.nameservers, &board_.search_domains, &board_.ntp_servers,
                             &board_.fallback_ntp_servers}) {
      if (list->size() > servers_max) wrong(list, std::format("expected at most {}", servers_max));
    }
  }

  void read_search_domains() {
    settings_.search_domains = board_.search_domains;
    for (const std::string& domain : board_.search_domains) {
      if (dns::is_search_domain(domain)) continue;
      wrong(&board_.search_domains,
            std::format("\"{}\": expected a domain, for example home.arpa", domain));
    }
  }

  void read_hosts() {
    for (const std::string& item : board_.hosts) {
      std::size_t equals = item.find('=');
      if (equals == std::string::npos || !is_host(item.substr(0, equals)) ||
          !boards::parse_ip(item.substr(equals + 1))) {
        wrong(&board_.hosts,
              std::format("\"{}\": expected name=IP, for example board-2=192.168.1.12", item));
        continue;
      }
      settings_.hosts.push_back(item.substr(equals + 1) + " " + item.substr(0, equals));
    }
  }

  void read_data_disk() {
    const std::string& path = settings_.data_disk = board_.data_disk;
    if (path.empty()) return;
    if (!path.starts_with("/dev/") || path.ends_with('/') ||
        path.find_first_of(" \t*") != std::string::npos) {
      wrong(&board_.data_disk,
            "expected one disk or partition, for example /dev/nvme0n1, /dev/sda or "
            "/dev/disk/by-id/NAME");
    }
  }

  void read_limits() {
    using std::chrono::duration_cast;
    using std::chrono::seconds;
    const auto timeout = board_.watchdog_timeout;
    settings_.watchdog_timeout = duration_cast<seconds>(timeout);
    if (timeout.count() != 0 && timeout < seconds(5)) {
      wrong(&board_.watchdog_timeout, "expected 0 (no watchdog) or at least 5s");
    }
    settings_.update_patience = duration_cast<seconds>(board_.update_patience);
    settings_.trim_interval = board_.trim_interval;
    if (board_.memory_max.empty()) return;
    auto bytes = parse_memory(board_.memory_max);
    if (!bytes) {
      wrong(&board_.memory_max, bytes.error().message);
    } else {
      settings_.memory_bytes_max = *bytes;
    }
  }

  const Config& config_;
  const BoardSection& board_;
  BoardSettings settings_;
  ini::Problems problems_;
};

}  // namespace

Result<BoardSettings> read_board_settings(const Config& config) {
  auto settings = BoardReader(config).read();
  if (!settings) return settings.error().error();
  return std::move(*settings);
}

ini::Problems find_board_problems(const Config& config) {
  return BoardReader(config).read().error_or(ini::Problems());
}

Result<std::uint64_t> parse_memory(std::string_view text) {
  const auto number = take_number<std::uint64_t>(text);
  int shift = -1;
  for (auto [name, bits] :
       {std::pair("", 0), std::pair("Ki", 10), std::pair("Mi", 20), std::pair("Gi", 30)}) {
    if (text == name) shift = bits;
  }
  if (!number || shift < 0 || *number > (std::uint64_t{1} << 40) >> shift ||
      *number << shift < memory_bytes_min) {
    return fail(ErrorCode::invalid,
                "expected an amount of memory from 32Mi on, for example 192Mi or 1Gi");
  }
  return *number << shift;
}

}  // namespace tripod::node
