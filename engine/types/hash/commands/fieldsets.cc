// SPDX-License-Identifier: Apache-2.0
#include "engine/types/hash/commands/fieldsets.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <numeric>
#include <utility>

namespace dyno {
namespace {

constexpr std::string_view kPortableMark =
    "\xff"
    "fieldset\xff";
constexpr size_t kFieldsetOverheadBytes = 100;

struct PortableHead {
  uint32_t value_index;
  uint32_t size;
};

}  // namespace

Fieldsets& Fieldsets::of(Session& session) {
  if (session.fieldsets == nullptr) session.fieldsets = std::make_shared<Fieldsets>();
  return *session.fieldsets;
}

std::optional<std::string> Fieldsets::portable_name(Args fields) {
  std::vector<uint32_t> order(fields.size());
  std::iota(order.begin(), order.end(), 0U);
  const auto rank = [fields](uint32_t at) { return std::pair(fields[at].size(), fields[at]); };
  std::ranges::sort(order, {}, rank);
  if (std::ranges::adjacent_find(order, {}, rank) != order.end()) return std::nullopt;
  std::string portable(kPortableMark);
  for (const uint32_t at : order) {
    const PortableHead head{at, static_cast<uint32_t>(fields[at].size())};
    portable.append(reinterpret_cast<const char*>(&head), sizeof(head)).append(fields[at]);
  }
  return portable;
}

std::string_view Fieldsets::pair_up(std::string_view portable, Args values,
                                    std::vector<std::string_view>* pairs) {
  constexpr std::string_view kUnknown = "ERR no such fieldset";
  constexpr std::string_view kMismatch = "ERR value count does not match fieldset field count";
  if (!portable.starts_with(kPortableMark)) return kUnknown;
  portable.remove_prefix(kPortableMark.size());
  pairs->reserve(2 * values.size());
  // A client can spell out a portable name too, and must not multiply a large value by it.
  std::vector<bool> are_taken(values.size());
  while (!portable.empty()) {
    PortableHead head{};
    if (portable.size() < sizeof(head)) return kUnknown;
    std::memcpy(&head, portable.data(), sizeof(head));
    portable.remove_prefix(sizeof(head));
    if (head.size > portable.size()) return kUnknown;
    if (head.value_index >= values.size()) return kMismatch;
    if (are_taken[head.value_index]) return kUnknown;
    are_taken[head.value_index] = true;
    pairs->insert(pairs->end(), {portable.substr(0, head.size), values[head.value_index]});
    portable.remove_prefix(head.size);
  }
  return pairs->size() == 2 * values.size() ? std::string_view() : kMismatch;
}

void Fieldsets::put(std::string_view name, std::string portable) {
  erase(name);
  bytes_ += kFieldsetOverheadBytes + name.size() + portable.size();
  by_name_.emplace(name, std::move(portable));
}

std::string_view Fieldsets::resolve(std::string_view name) const {
  const auto found = by_name_.find(std::string(name));
  return found == by_name_.end() ? name : found->second;
}

bool Fieldsets::erase(std::string_view name) {
  const auto found = by_name_.find(std::string(name));
  if (found == by_name_.end()) return false;
  bytes_ -= kFieldsetOverheadBytes + name.size() + found->second.size();
  by_name_.erase(found);
  return true;
}

}  // namespace dyno
