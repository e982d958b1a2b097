// SPDX-License-Identifier: Apache-2.0
#include "ring/core/address_book.h"

#include <algorithm>
#include <string_view>

#include "protocol/contains.h"

namespace dyno {
namespace {

void add_address(std::vector<PeerAddress>* addresses, const PeerAddress& address) {
  if (address.host.empty() || address.port == 0) return;
  if (!contains(*addresses, address)) {
    addresses->push_back(address);
  }
}

bool is_host_name(std::string_view host) {
  return host.find(':') == host.npos && host.find_first_not_of("0123456789.") != host.npos;
}

}  // namespace

AddressBook::AddressBook(const Topology& topology, NodeIndex self, const ProcessId& own,
                         const PlaceClaim& claim)
    : topology_(topology),
      self_(self),
      entries_(topology.nodes().size()),
      addresses_(topology.nodes().size()) {
  entries_[self].process = own;
  entries_[self].listens = claim.listens;
  entries_[self].clients = claim.clients;
  for (NodeIndex node = 0; node < entries_.size(); ++node) {
    entries_[node].succeeded = topology.member(node).succeeded;
    renew(node);
  }
}

void AddressBook::follow() {
  const auto first = static_cast<NodeIndex>(entries_.size());
  entries_.resize(topology_.nodes().size());
  addresses_.resize(entries_.size());
  for (NodeIndex node = 0; node < entries_.size(); ++node) {
    const uint32_t succeeded = topology_.member(node).succeeded;
    if (node < first && entries_[node].succeeded == succeeded) continue;
    entries_[node] = {};
    entries_[node].succeeded = succeeded;
    renew(node);
  }
}

void AddressBook::suggest(NodeIndex node, const PeerAddress& address) {
  hear(&entries_[node], address);
  renew(node);
}

void AddressBook::said(NodeIndex node, const ProcessId& process, const PlaceClaim& claim) {
  Entry& entry = entries_[node];
  if (node == self_ || process < entry.process) return;
  if (entry.process < process) entry.version = 0;
  entry.process = process;
  entry.clients = claim.clients;
  if (entry.listens != claim.listens) {
    entry.listens = claim.listens;
    entry.has_moved = true;
  }
  hear(&entry, claim.listed);
  hear(&entry, claim.listens);
  renew(node);
}

void AddressBook::reached(NodeIndex node, const ProcessId& process, const PeerAddress& address) {
  Entry& entry = entries_[node];
  if (node == self_ || process != entry.process) return;
  if (entry.version != 0 && !entry.has_moved && entry.reached == address) return;
  entry.reached = address;
  entry.has_moved = false;
  entry.heard.clear();
  entry.version = ++version_;
  renew(node);
}

void AddressBook::told(const Reached& reached) {
  Entry& entry = entries_[reached.node];
  if (reached.node == self_) {
    // Ignores routes that only others use. Otherwise the report shows which own address is right.
    bool is_here = reached.address.port == entry.listens.port &&
                   (entry.listens.host.empty() || entry.listens.host == reached.address.host);
    if (reached.process != entry.process || !is_here) return;
    entry.reached = reached.address;
    return renew(self_);
  }
  entry.reached_by_others = std::max(entry.reached_by_others, reached.process);
  bool is_younger = entry.process < reached.process;
  if (is_younger && entry.listens != reached.listens) entry.has_moved = true;
  if (is_younger || entry.process == reached.process) {
    hear(&entry, reached.address);
    hear(&entry, reached.listens);
  }
  renew(reached.node);
}

std::vector<AddressBook::Reached> AddressBook::reached_since(uint64_t version) const {
  std::vector<Reached> all;
  for (NodeIndex node = 0; node < entries_.size(); ++node) {
    const Entry& entry = entries_[node];
    if (entry.version <= version || topology_.is_gone(node)) continue;
    all.push_back({node, entry.process, entry.reached, entry.listens});
  }
  return all;
}

void AddressBook::hear(Entry* entry, const PeerAddress& address) {
  if (!entry->has_moved) return;
  std::vector<PeerAddress>& heard = entry->heard;
  add_address(&heard, address);
  if (heard.size() > kAddressesMax) heard.erase(heard.begin());
}

void AddressBook::renew(NodeIndex node) {
  NodeAddresses addresses = addresses_of(node);
  if (addresses == addresses_[node]) return;
  addresses_[node] = std::move(addresses);
  shared_.reset();
}

const SharedAddresses& AddressBook::shared() {
  if (!shared_) shared_ = std::make_shared<const std::vector<NodeAddresses>>(addresses_);
  return shared_;
}

NodeAddresses AddressBook::addresses_of(NodeIndex node) const {
  const Entry& entry = entries_[node];
  NodeAddresses addresses{{}, entry.listens, entry.clients, entry.reached_by_others};
  add_address(&addresses.dialed, entry.reached);
  const PeerAddress& listed = topology_.node(node).address;
  if (entry.has_moved || is_host_name(listed.host)) add_address(&addresses.dialed, listed);
  for (const PeerAddress& address : entry.heard) add_address(&addresses.dialed, address);
  return addresses;
}

}  // namespace dyno
