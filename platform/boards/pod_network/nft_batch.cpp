#include "platform/boards/pod_network/nft_batch.h"

#include <libmnl/libmnl.h>
#include <libnftnl/chain.h>
#include <libnftnl/common.h>
#include <libnftnl/rule.h>
#include <libnftnl/set.h>
#include <libnftnl/table.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

#include "platform/base/check.h"
#include "platform/boards/pod_network/nft_rules.h"

namespace tripod::boards {
namespace {

namespace filter = os::filter;
using filter::Field;
using filter::Hook;

constexpr std::size_t message_bytes_max = 128 * 1024;
/// A list of elements is one netlink attribute, which holds 64 KiB. A chain's name has 255 bytes.
constexpr std::size_t elements_per_message_max = 128;
constexpr std::int32_t fallback_priority_offset = 1000;

template <typename T>
using Owned = std::unique_ptr<T, void (*)(const T*)>;

template <typename T>
Owned<T> owned(T* object, void (*release)(const T*)) {
  CHECK(object != nullptr);
  return {object, release};
}

struct HookPlace {
  Hook hook;
  std::uint32_t number;
  std::int32_t priority;  // nft(8), "Standard priority names"
  const char* type;
};
constexpr HookPlace hook_places[] = {
    {Hook::arrival, NF_INET_PRE_ROUTING, -300, "filter"},
    {Hook::translate_arriving, NF_INET_PRE_ROUTING, -100, "nat"},
    {Hook::translate_own, NF_INET_LOCAL_OUT, -100, "nat"},
    {Hook::before_firewall, NF_INET_LOCAL_IN, -100'000, "filter"},
    {Hook::input, NF_INET_LOCAL_IN, 0, "filter"},
    {Hook::after_firewall, NF_INET_LOCAL_IN, 100'000, "filter"},
    {Hook::forward, NF_INET_FORWARD, 0, "filter"},
    {Hook::translate_leaving, NF_INET_POST_ROUTING, 100, "nat"},
};

/// The numbers by which nft(8) knows how to print a key, six bits a field. The kernel only keeps
/// them.
std::uint32_t type_of(const filter::Key& key, filter::Family family) {
  constexpr std::uint32_t ipv4_addr = 7, ipv6_addr = 8, inet_proto = 12, inet_service = 13,
                          mark = 19;
  std::uint32_t type = 0;
  for (const Field field : key) {
    std::uint32_t own = family == filter::Family::ipv4 ? ipv4_addr : ipv6_addr;
    if (field == Field::protocol) own = inet_proto;
    if (field == Field::port) own = inet_service;
    if (field == Field::choice) own = mark;
    type = type << 6U | own;
  }
  return type;
}

std::uint32_t size32(std::size_t size) {
  return static_cast<std::uint32_t>(size);
}

void describe(nftnl_set* out, const filter::Set& set, filter::Family family) {
  nftnl_set_set_u32(out, NFTNL_SET_KEY_TYPE, type_of(set.key, family));
  nftnl_set_set_u32(out, NFTNL_SET_KEY_LEN, size32(filter::size_bytes(set.key, family)));
  if (set.timeout.count() != 0) {
    nftnl_set_set_u32(out, NFTNL_SET_FLAGS, NFT_SET_TIMEOUT | NFT_SET_EVAL);
    // No size: the kernel would allocate for it at once. Its own limit is 65,535 addresses.
    nftnl_set_set_u64(out, NFTNL_SET_TIMEOUT,
                      static_cast<std::uint64_t>(set.timeout.count()) * 1000);
  }
  if (set.values == filter::Set::Values::none) return;
  nftnl_set_set_u32(out, NFTNL_SET_FLAGS, NFT_SET_MAP);
  if (set.values == filter::Set::Values::chains)
    return nftnl_set_set_u32(out, NFTNL_SET_DATA_TYPE, NFT_DATA_VERDICT);
  const filter::Key destination{Field::destination, Field::port};
  nftnl_set_set_u32(out, NFTNL_SET_DATA_TYPE, type_of(destination, family));
  nftnl_set_set_u32(out, NFTNL_SET_DATA_LEN, size32(filter::size_bytes(destination, family)));
}

void add_element(nftnl_set* out, const Bytes& key, const Bytes& value, filter::Set::Values kind) {
  nftnl_set_elem* element = nftnl_set_elem_alloc();
  CHECK(element != nullptr);
  nftnl_set_elem_add(out, element);
  nftnl_set_elem_set(element, NFTNL_SET_ELEM_KEY, key.data(), size32(key.size()));
  if (kind == filter::Set::Values::destinations)
    nftnl_set_elem_set(element, NFTNL_SET_ELEM_DATA, value.data(), size32(value.size()));
  if (kind == filter::Set::Values::chains) {
    nftnl_set_elem_set_u32(element, NFTNL_SET_ELEM_VERDICT, static_cast<std::uint32_t>(NFT_JUMP));
    nftnl_set_elem_set_str(element, NFTNL_SET_ELEM_CHAIN, value.c_str());
  }
}

Owned<nftnl_set> named_set(const std::string& table, const std::string& name) {
  auto set = owned(nftnl_set_alloc(), nftnl_set_free);
  nftnl_set_set_str(set.get(), NFTNL_SET_TABLE, table.c_str());
  nftnl_set_set_str(set.get(), NFTNL_SET_NAME, name.c_str());
  return set;
}

}  // namespace

NftBatch::NftBatch(std::string table, std::span<const filter::Change> changes, bool is_fallback)
    : table_(std::move(table)),
      is_fallback_(is_fallback),
      message_(message_bytes_max / 4),
      subjects_{table_} {
  char* buffer = reinterpret_cast<char*>(message_.data());
  end(nftnl_batch_begin(buffer, 0));
  for (const filter::Change& change : changes) add(change);
  end(nftnl_batch_end(buffer, 0));
}

std::string_view NftBatch::subject_of(std::uint32_t sequence) const {
  return sequence < subjects_.size() ? subjects_[sequence] : table_;
}

/// Whatever is named has to be there already, and nothing goes while something names it.
void NftBatch::add(const filter::Change& change) {
  family_ = change.family;
  if (change.anew) {
    for (const int verb : {NFT_MSG_NEWTABLE, NFT_MSG_DELTABLE, NFT_MSG_NEWTABLE})
      add_table(static_cast<std::uint16_t>(verb));
    const filter::Rule nothing{filter::Do::leave};
    add_chain(NFT_MSG_NEWCHAIN, witness_chain, Hook::none);
    add_rule(witness_chain, &nothing);
  }
  for (const auto& [name, chain] : change.rewritten_chains) add_rule(name, nullptr);
  for (const std::string& name : change.removed_chains) add_rule(name, nullptr);
  add_elements(NFT_MSG_DELSETELEM, change.removed_elements);
  for (const auto& [name, chain] : change.new_chains) add_chain(NFT_MSG_NEWCHAIN, name, chain.hook);
  for (const auto& [name, set] : change.new_sets) add_set(name, &set);
  add_elements(NFT_MSG_NEWSETELEM, change.new_sets);
  add_elements(NFT_MSG_NEWSETELEM, change.added_elements);
  for (const filter::Chains* chains : {&change.new_chains, &change.rewritten_chains}) {
    for (const auto& [name, chain] : *chains)
      for (const filter::Rule& rule : chain.rules) add_rule(name, &rule);
  }
  for (const std::string& name : change.removed_sets) add_set(name, nullptr);
  for (const std::string& name : change.removed_chains)
    add_chain(NFT_MSG_DELCHAIN, name, Hook::none);
}

nlmsghdr* NftBatch::begin(std::uint16_t verb, std::uint16_t flags, const std::string& subject) {
  if (subjects_.back() != subject) subjects_.push_back(subject);
  return nftnl_nlmsg_build_hdr(reinterpret_cast<char*>(message_.data()), verb,
                               netfilter_family(family_), flags, size32(subjects_.size() - 1));
}

void NftBatch::end(const nlmsghdr* message) {
  CHECK(message->nlmsg_len <= message_bytes_max);
  bytes_.append(reinterpret_cast<const char*>(message), message->nlmsg_len);
}

void NftBatch::add_table(std::uint16_t verb) {
  const auto table = owned(nftnl_table_alloc(), nftnl_table_free);
  nftnl_table_set_str(table.get(), NFTNL_TABLE_NAME, table_.c_str());
  if (is_fallback_) nftnl_table_set_u32(table.get(), NFTNL_TABLE_FLAGS, NFT_TABLE_F_OWNER);
  nlmsghdr* message = begin(verb, verb == NFT_MSG_NEWTABLE ? NLM_F_CREATE : 0, table_);
  nftnl_table_nlmsg_build_payload(message, table.get());
  end(message);
}

void NftBatch::add_chain(std::uint16_t verb, const std::string& name, Hook hook) {
  const auto chain = owned(nftnl_chain_alloc(), nftnl_chain_free);
  nftnl_chain_set_str(chain.get(), NFTNL_CHAIN_TABLE, table_.c_str());
  nftnl_chain_set_str(chain.get(), NFTNL_CHAIN_NAME, name.c_str());
  for (const HookPlace& place : hook_places) {
    if (place.hook != hook) continue;
    nftnl_chain_set_u32(chain.get(), NFTNL_CHAIN_HOOKNUM, place.number);
    nftnl_chain_set_s32(chain.get(), NFTNL_CHAIN_PRIO,
                        place.priority + (is_fallback_ ? fallback_priority_offset : 0));
    nftnl_chain_set_str(chain.get(), NFTNL_CHAIN_TYPE, place.type);
  }
  nlmsghdr* message = begin(verb, verb == NFT_MSG_NEWCHAIN ? NLM_F_CREATE : 0, name);
  nftnl_chain_nlmsg_build_payload(message, chain.get());
  end(message);
}

void NftBatch::add_rule(const std::string& chain, const filter::Rule* rule) {
  const auto out = owned(nftnl_rule_alloc(), nftnl_rule_free);
  nftnl_rule_set_str(out.get(), NFTNL_RULE_TABLE, table_.c_str());
  nftnl_rule_set_str(out.get(), NFTNL_RULE_CHAIN, chain.c_str());
  if (rule != nullptr) add_expressions(out.get(), *rule, family_);
  nlmsghdr* message = rule != nullptr ? begin(NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, chain)
                                      : begin(NFT_MSG_DELRULE, 0, chain);
  nftnl_rule_nlmsg_build_payload(message, out.get());
  end(message);
}

void NftBatch::add_set(const std::string& name, const filter::Set* set) {
  const auto out = named_set(table_, name);
  nlmsghdr* message =
      set != nullptr ? begin(NFT_MSG_NEWSET, NLM_F_CREATE, name) : begin(NFT_MSG_DELSET, 0, name);
  if (set != nullptr) {
    nftnl_set_set_u32(out.get(), NFTNL_SET_ID, message->nlmsg_seq);
    describe(out.get(), *set, family_);
  }
  nftnl_set_nlmsg_build_payload(message, out.get());
  end(message);
}

void NftBatch::add_elements(std::uint16_t verb, const filter::Sets& sets) {
  const bool adds = verb == NFT_MSG_NEWSETELEM;
  for (const auto& [name, set] : sets) {
    for (auto next = set.elements.begin(); next != set.elements.end();) {
      const auto out = named_set(table_, name);
      for (std::size_t count = 0; count < elements_per_message_max && next != set.elements.end();
           ++count, ++next)
        add_element(out.get(), next->first, next->second,
                    adds ? set.values : filter::Set::Values::none);
      nlmsghdr* message = begin(verb, adds ? NLM_F_CREATE : 0, name);
      nftnl_set_elems_nlmsg_build_payload(message, out.get());
      end(message);
    }
  }
}

}  // namespace tripod::boards
