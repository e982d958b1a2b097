// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/lacking_keys.h"

#include <algorithm>
#include <utility>

namespace dyno {
namespace {

size_t entry_bytes(const RequestKey& key) {
  constexpr size_t kTreeNodesBytes = 256;
  return kTreeNodesBytes + 2 * key.name.size();
}

}  // namespace

bool LackingKeys::add(NodeIndex writer, const RequestKey& key, Stamp stamp) {
  Writer& of = writers_[writer];
  if (of.bytes >= kBytesMax && !of.keys.contains(key)) return false;
  const auto [found, is_new] = of.keys.try_emplace(key);
  Entry& entry = found->second;
  if (is_new) {
    of.bytes += entry_bytes(key);
    of.stamps.insert(entry.oldest);
    of.tokens.insert(key.token);
  }
  set_oldest(writer, entry, std::min(entry.oldest, stamp));
  entry.unasked = std::min(entry.unasked.value_or(kNoWrite), stamp);
  entry.is_aside = false;
  of.due.insert(key);
  return true;
}

std::optional<RequestKey> LackingKeys::take_due(NodeIndex writer) {
  std::set<RequestKey>& due = writers_[writer].due;
  if (due.empty()) return std::nullopt;
  return std::move(due.extract(due.begin()).value());
}

void LackingKeys::note_asked(NodeIndex writer, const RequestKey& key) {
  Writer& of = writers_[writer];
  if (const auto found = of.keys.find(key); found != of.keys.end()) found->second.unasked.reset();
  of.due.erase(key);
}

void LackingKeys::note_pulled(NodeIndex writer, const RequestKey& key) {
  Writer& of = writers_[writer];
  const auto found = of.keys.find(key);
  if (found == of.keys.end()) return;
  Entry& entry = found->second;
  if (entry.unasked) return set_oldest(writer, entry, *entry.unasked);
  of.tokens.erase(of.tokens.find(key.token));
  of.stamps.erase(of.stamps.find(entry.oldest));
  of.bytes -= entry_bytes(key);
  of.due.erase(key);
  of.keys.erase(found);
}

void LackingKeys::set_aside(NodeIndex writer, const RequestKey& key) {
  Writer& of = writers_[writer];
  of.keys.at(key).is_aside = true;
  of.has_aside = true;
}

void LackingKeys::note_returned(NodeIndex writer) {
  Writer& of = writers_[writer];
  if (!std::exchange(of.has_aside, false)) return;
  for (auto& [key, entry] : of.keys) {
    if (std::exchange(entry.is_aside, false)) of.due.insert(key);
  }
}

void LackingKeys::set_oldest(NodeIndex writer, Entry& entry, Stamp stamp) {
  if (entry.oldest == stamp) return;
  std::multiset<Stamp>& stamps = writers_[writer].stamps;
  stamps.erase(stamps.find(std::exchange(entry.oldest, stamp)));
  stamps.insert(stamp);
}

}  // namespace dyno
