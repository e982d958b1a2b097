// SPDX-License-Identifier: Apache-2.0
//
// Values that could not be read from disk (spill.h), until whoever has asked for them is told. A
// client is told at once. Replication would give the key up, so it waits while the failure may
// pass. All keys share that patience: a disk that is dead would otherwise cost it for each.
//
// Not thread-safe. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>

#include "engine/keyspace/cold_keys.h"
#include "src/storage/cold/value_store.h"

namespace dyno {

class ReadFailures {
 public:
  struct Failure {
    std::string text;
    bool may_pass = false;
    int64_t began_us = 0;  // Of the read.
    int64_t at_us = 0;
  };

  [[nodiscard]] bool empty() const { return failures_.empty(); }
  void clear() { failures_.clear(); }
  void add(const ColdName& name, Failure failure) {
    if (failures_.size() >= kCountMax) clear();
    failures_[name] = std::move(failure);
  }

  // As ColdKeys::take_failure().
  [[nodiscard]] std::string take(const ColdName& name, int64_t now_us) {
    auto found = failures_.extract(name);
    return found && is_fresh(found.mapped(), now_us) ? std::move(found.mapped().text) : "";
  }

  // As ColdKeys::judge_failure().
  [[nodiscard]] ColdKeys::Verdict judge(const ColdName& name, int64_t now_us, int64_t patience_us) {
    const auto found = failures_.find(name);
    if (found == failures_.end()) return ColdKeys::Verdict::kAsk;
    if (const Failure& failure = found->second; is_fresh(failure, now_us)) {
      if (!failure.may_pass) return ColdKeys::Verdict::kLost;
      // One read of a bad sector may take many seconds.
      const bool begins = !is_outage(failure.began_us);
      if (begins) outage_begin_us_ = now_us;
      if (begins || retries_.size() >= kRetriedMax) retries_.clear();
      judged_us_ = now_us;
      const bool is_patient = now_us - outage_begin_us_ < patience_us;
      if (is_patient && now_us - failure.at_us < kPauseUs) return ColdKeys::Verdict::kWait;
      // Errors here and there make an outage, too.
      if (++retries_[ColdNameHash()(name)] > kRetriesMin && !is_patient) {
        return ColdKeys::Verdict::kLost;
      }
    }
    failures_.erase(found);
    return ColdKeys::Verdict::kAsk;
  }
  // Somebody may have been told to wait, and must be woken from time to time.
  [[nodiscard]] bool is_outage(int64_t now_us) const { return now_us < judged_us_ + kOutageEndUs; }
  // How long replication has been waiting; 0: it is not.
  [[nodiscard]] int64_t waited_us(int64_t now_us) const {
    return now_us < judged_us_ + kFreshUs ? now_us - outage_begin_us_ : 0;
  }

 private:
  static constexpr size_t kCountMax = 1024;
  static constexpr size_t kRetriedMax = 65536;
  static constexpr int kRetriesMin = 3;
  static constexpr int64_t kFreshUs = 500'000;
  static constexpr int64_t kPauseUs = 50'000;
  // An outage is over when no read fails that begins within this time.
  static constexpr int64_t kOutageEndUs = 3'000'000;

  // Whoever waited for that read may have been refused for another key. The disk may work again.
  [[nodiscard]] static bool is_fresh(const Failure& failure, int64_t now_us) {
    return now_us - failure.at_us < kFreshUs;
  }

  std::unordered_map<ColdName, Failure, ColdNameHash> failures_;
  int64_t outage_begin_us_ = 0;
  int64_t judged_us_ = INT64_MIN;                // When replication last met a failure.
  std::unordered_map<size_t, int64_t> retries_;  // In this outage, by the hash of the name.
};

}  // namespace dyno
