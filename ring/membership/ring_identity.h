// SPDX-License-Identifier: Apache-2.0
//
// Tells a ring from another one with the same names, racks and tokens, such as a trial of it.
//
// Founders start in any order and cannot vote, so the identity is a set. A node that has none draws
// a random mark, and collects the marks of its peers in their greetings. When it has met all
// members it *seals* the set, which is then the ring's: it is stored, never changes, and is taken
// over by every node without a seal. Two founders may seal different sets, but those share a mark.
// Sealed sets that share none are of different rings, and their nodes refuse each other.
//
// A directory that never saw its ring complete has no seal. It is refused if it shares no mark with
// the ring, and brings a flush from after the sealing.
//
// The data of a single node may be the only copy, and any flush of a ring could remove it. So it
// stays apart from nodes that have flushed, unless they share a mark with it.
//
// Thread-safe: all lanes of a node share one.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/core/topology.h"

namespace dyno {

// Extension of a hello and a welcome, and the stored form.
inline constexpr uint8_t kRingMarksTag = 170;
struct RingMarks {
  std::vector<uint64_t> marks;  // By node, for the first few; 0: none is known.
  uint64_t sealed_ms = 0;       // Unix time; 0: not sealed.
  uint64_t flushed_ms = 0;      // Without a seal: the last flush that the data has started with.

  friend bool operator==(const RingMarks&, const RingMarks&) = default;
  void visit(auto& codec) { codec(marks, sealed_ms, flushed_ms); }
};

// Another extension of both. A node without a seal speaks for those that it has met, too.
inline constexpr uint8_t kFlushRiskTag = 171;
struct FlushRisk {
  bool has_single_data = false;  // Only without a seal.
  bool has_flushed = false;

  void visit(auto& codec) { codec(has_single_data, has_flushed); }
};

class RingIdentity {
 public:
  // Called with each change, under the lock.
  using Keep = std::function<void(const std::string& bytes)>;

  // `draw` is random, and not 0.
  RingIdentity(NodeIndex self, uint64_t draw, Keep keep);

  // Before any greeting: what `keep` was given last, if anything, and the last flush of the data.
  // A node that `has_data_aside` may get its former identity back with that data. Until it has a
  // seal it tells no identity, so that no new one is sealed.
  void begin(std::string_view bytes, int64_t flushed_ms, bool has_data_aside);

  // Before any greeting: the data is that of a node that has never been in a ring.
  void note_single_data();
  // Before any greeting. `has_flushed` tells whether the data has a flush, on any thread.
  void watch_flushes(std::function<bool()> has_flushed) { has_flushed_ = std::move(has_flushed); }

  // RingMarks::marks.
  [[nodiscard]] std::vector<uint64_t> marks() const {
    const std::lock_guard lock(mutex_);
    return own_.marks;
  }
  void append_to(std::string* extensions) const;
  // Whether a greeting with these extensions is of another ring.
  [[nodiscard]] bool is_stranger(std::string_view extensions) const;
  // Whether one of the two nodes has flushes that could remove the data of a single node.
  [[nodiscard]] bool risks_single_data(std::string_view extensions) const;
  // Learns from the greeting of a node that is otherwise accepted. False if it is of another ring,
  // which another lane may have found out only now.
  [[nodiscard]] bool meet(int64_t unix_ms, const Topology& topology, NodeIndex node,
                          std::string_view extensions);

 private:
  // These two need the lock.
  [[nodiscard]] FlushRisk own_risk() const;
  [[nodiscard]] bool is_at_risk(const RingMarks& said, const FlushRisk& risk) const;

  const NodeIndex self_;
  const Keep keep_;
  std::function<bool()> has_flushed_;
  mutable std::mutex mutex_;
  RingMarks own_;  // Guarded by mutex_, as is what follows.
  std::set<NodeIndex> met_;
  bool has_data_aside_ = false;
  mutable FlushRisk risk_;
};

}  // namespace dyno
