// SPDX-License-Identifier: Apache-2.0
//
// The history of one key at quorum levels, for the checker of tests/linearizability.
//
// Clients do not wait for each other, so too many requests overlap for a search. Each is therefore
// narrowed to when it ran, and they must take effect in that order. A history that is linearizable
// like this is so without it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/linearizability/history.h"
#include "tests/simulator/ledger.h"

namespace dyno::simulator {

class QuorumHistory {
 public:
  // `ops` are the requests at quorum levels that name the key. All times are orders: see Moment.
  QuorumHistory(const Ledger& ledger, std::string key, const std::vector<const Op*>& ops);

  // False if the checker's model lacks one of its writes.
  [[nodiscard]] bool is_modelled() const { return is_modelled_; }
  // Where its first write has run, and when one first ran elsewhere.
  [[nodiscard]] uint16_t dc() const { return dc_; }
  [[nodiscard]] int64_t shared_from() const { return shared_from_; }
  // How many requests had their outcome before `until`, and why those are not linearizable. Empty
  // if they are.
  [[nodiscard]] size_t count(int64_t until) const;
  [[nodiscard]] std::string judge(int64_t until) const;

 private:
  struct Call {
    linearizability::Operation operation;
    int64_t settled = 0;  // When it was committed, or else answered.
  };

  void add(const Op& op);
  // Returns the moments at which it may have taken effect.
  [[nodiscard]] std::vector<const Moment*> moments_of(const Op& op) const;

  const Ledger& ledger_;
  const std::string key_;
  bool is_modelled_ = true;
  uint16_t dc_ = 0;
  int64_t shared_from_ = linearizability::kNever;
  std::vector<int64_t> leased_;  // When followers have answered reads, ascending.
  std::vector<Call> calls_;
  std::string fault_;  // Found without a search.
};

}  // namespace dyno::simulator
