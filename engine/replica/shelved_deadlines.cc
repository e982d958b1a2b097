// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/shelved_deadlines.h"

namespace dyno {

bool ShelvedDeadlines::put(std::string_view field, const Deadline& deadline) {
  const auto [at, is_new] = all_.try_emplace(std::string(field));
  if (sum_ && !is_new) sum_->digest -= sum_->term(*at);
  at->second = deadline;
  if (sum_) sum_->digest += sum_->term(*at);
  return is_new;
}

void ShelvedDeadlines::erase(std::string_view field) {
  const auto at = all_.find(field);
  if (sum_) sum_->digest -= sum_->term(*at);
  all_.erase(at);
}

Digest ShelvedDeadlines::digest(const DigestHash& hash, uint64_t key, uint64_t detail) {
  if (!sum_) {
    sum_.emplace(Sum{hash, key, detail, {}});
    for (const auto& each : all_) sum_->digest += sum_->term(each);
  }
  return sum_->digest;
}

}  // namespace dyno
