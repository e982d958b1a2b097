// SPDX-License-Identifier: Apache-2.0
//
// The removed elements of a key, with the stamps of their removal. Every change updates a digest
// over them, so that reads can compare it at no cost, however many elements there are.
//
// Elements are named as by KeyRecord::element_name(). Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/replica/map_round.h"
#include "engine/replica/slot_digest.h"
#include "engine/replica/stamp.h"

namespace dyno {

class GoneElements {
 public:
  [[nodiscard]] size_t size() const { return stamps_.size(); }
  [[nodiscard]] bool empty() const { return stamps_.empty(); }
  // 0 if the element is not among them.
  [[nodiscard]] Stamp find(std::string_view name) const {
    auto at = stamps_.find(name);
    return at == stamps_.end() ? 0 : at->second;
  }
  [[nodiscard]] auto begin() const { return stamps_.begin(); }
  [[nodiscard]] auto end() const { return stamps_.end(); }
  // By name.
  [[nodiscard]] const std::map<std::string, Stamp, std::less<>>& all() const { return stamps_; }
  // Equal if the same elements were removed at the same stamps, whatever the key.
  [[nodiscard]] Digest digest() const { return digest_; }

  // Adds an element that was removed at `stamp`, or raises its stamp. `hash` is the cluster's.
  // Returns whether the element is new.
  bool add(const DigestHash& hash, std::string name, Stamp stamp) {
    auto [at, is_new] = stamps_.try_emplace(std::move(name), stamp);
    if (!is_new) digest_ -= term(hash, *at);
    at->second = std::max(at->second, stamp);
    digest_ += term(hash, *at);
    return is_new;
  }
  bool erase(const DigestHash& hash, std::string_view name) {
    auto at = stamps_.find(name);
    if (at == stamps_.end()) return false;
    digest_ -= term(hash, *at);
    stamps_.erase(at);
    return true;
  }
  // Erases the elements that were removed at `stamp` or before. If there are more than `wanted`, it
  // only looks at the next so many of a round. Returns true at the end of the round.
  bool erase_until(const DigestHash& hash, Stamp stamp, size_t wanted) {
    if (wanted >= size()) round_ = {};
    return round_.visit_next(stamps_, wanted, [&](auto at) {
      if (at->second > stamp) return;
      digest_ -= term(hash, *at);
      stamps_.erase(at);
    });
  }

 private:
  using Stamps = std::map<std::string, Stamp, std::less<>>;

  static Digest term(const DigestHash& hash, const Stamps::value_type& each) {
    return hash.term(0, hash.element(each.first), each.second);
  }

  Stamps stamps_;
  Digest digest_;
  MapRound round_;
};

}  // namespace dyno
