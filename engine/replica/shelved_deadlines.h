// SPDX-License-Identifier: Apache-2.0
//
// The deadlines of a hash's fields that are not kept beside a value (key_record.h). Every field
// that has expired, or that an increment has created, leaves one until it is collected. Replicas
// compare their digest for every quorum write, so once that has been asked for it is kept up.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replica/map_round.h"
#include "engine/replica/slot_digest.h"

namespace dyno {

// Not thread-safe.
class ShelvedDeadlines {
 public:
  struct Deadline {
    Stamp stamp = 0;
    int64_t at_ms = -1;
    bool lapsed = false;
  };
  using Map = std::map<std::string, Deadline, std::less<>>;

  [[nodiscard]] const Map& all() const { return all_; }
  // Returns whether the field had none.
  bool put(std::string_view field, const Deadline& deadline);
  // REQUIRES: the field has one.
  void erase(std::string_view field);

  // Calls visit(field, deadline) for the next `wanted` fields of a round. Returns true at its end.
  template <class Visit>
  bool visit_next(size_t wanted, Visit&& visit) {
    return round_.visit_next(all_, wanted, [&](auto at) { visit(at->first, at->second); });
  }
  [[nodiscard]] bool is_between_rounds() const { return round_.is_between_rounds(); }

  // The sum of hash.term(key, field, stamp, detail). The first call goes through all fields.
  // REQUIRES: the same arguments in every call.
  [[nodiscard]] Digest digest(const DigestHash& hash, uint64_t key, uint64_t detail);

 private:
  struct Sum {
    DigestHash hash;
    uint64_t key;
    uint64_t detail;
    Digest digest;

    [[nodiscard]] Digest term(const Map::value_type& each) const {
      return hash.term(key, hash.element(each.first), each.second.stamp, detail);
    }
  };

  Map all_;
  std::optional<Sum> sum_;
  MapRound round_;
};

}  // namespace dyno
