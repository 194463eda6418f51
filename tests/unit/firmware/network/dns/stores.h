#pragma once
// The stores that the DNS server reads, filled by hand, and records as text.

#include "firmware/kube/values/cidr.h"
#include "firmware/network/dns/zone.h"
#include "firmware/network/services/slices.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::network {

struct DnsStores {
  DnsStores() { slices.add_index(std::string(by_service), index_by_service); }

  static void put(kube::Store& store, std::string_view metadata, std::string_view rest = "") {
    auto object = json::parse(
        std::format(R"({{"metadata":{{{}}}{}{}}})", metadata, rest.empty() ? "" : ",", rest));
    CHECK(object.has_value(), rest);
    store.put(std::move(*object));
  }
  void service(std::string_view name, std::string_view spec) {
    put(services, std::format(R"("name":"{}","namespace":"shop")", name),
        std::format(R"("spec":{{{}}})", spec));
  }
  void external(std::string_view name, std::string_view target) {
    service(name, std::format(R"("type":"ExternalName","externalName":"{}")", target));
  }
  void slice(std::string_view name, std::string_view service, bool headless,
             std::string_view rest) {
    put(slices,
        std::format(
            R"("name":"{}","namespace":"shop","labels":{{{}"kubernetes.io/service-name":"{}"}})",
            name, headless ? R"("service.kubernetes.io/headless":"",)" : "", service),
        rest);
  }

  kube::Store services, slices, namespaces;
};

/// Sorted: "10.0.0.1 | 80 web.shop.svc.cluster.local".
inline std::string text_of(const std::vector<dns::Record>& records) {
  std::vector<std::string> texts;
  for (const dns::Record& record : records) {
    std::string_view data = record.data;
    std::string& text = texts.emplace_back();
    if (record.type == dns::Type::a || record.type == dns::Type::aaaa) {
      kube::Cidr ip{.family = data.size() == 4 ? 4 : 6};
      std::ranges::copy(data, ip.address.begin());
      text = kube::address_text(ip);
      continue;
    }
    if (record.type == dns::Type::srv) {
      text = std::format("{} ", std::uint8_t(data[4]) * 256 + std::uint8_t(data[5]));
      data.remove_prefix(6);
    }
    std::vector<std::string_view> labels;
    for (; !data.empty() && data[0] != 0; data.remove_prefix(1 + labels.back().size())) {
      labels.push_back(data.substr(1, std::uint8_t(data[0])));
    }
    text += join(labels, ".");
  }
  std::ranges::sort(texts);
  return join(texts, " | ");
}

}  // namespace tripod::network
