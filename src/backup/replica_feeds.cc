// SPDX-License-Identifier: Apache-2.0
#include "src/backup/replica_feeds.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "protocol/number.h"

namespace dyno {

void ReplicaFeeds::note_version(uint64_t client, std::string_view version) {
  const std::lock_guard lock(mutex_);
  std::erase_if(of_valkey9_, [this](uint64_t id) { return !context_.clients.home_of(id); });
  if (parse_uint64(version.substr(0, version.find('.'))) >= 9U) of_valkey9_.insert(client);
}

std::string ReplicaFeeds::begin(uint64_t client, const std::string& address, std::string_view id,
                                int64_t offset, bool is_of_shard) {
  constexpr size_t kFeedsMax = 8;
  // A Redis replica asks again every second, and only a scan finds the keys of modules.
  constexpr int64_t kRefusalUs = 10'000'000;
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return "the node is shutting down";
  feeds_.remove_if([this](const ReplicaFeed& each) {
    if (!each.is_over()) return false;
    if (const char* lack = each.status().lack) {
      refusal_ = lack;
      refuses_until_us_ = monotonic_us() + kRefusalUs;
    }
    return true;
  });
  for (ReplicaFeed& each : feeds_) {
    if (each.id() != id) continue;
    if (each.resume(client, offset)) return ++counts_.partial_syncs, "";
    if (each.status().client == 0) each.stop();
  }
  const Config& config = context_.config;
  using Modules = Config::Followers::Modules;
  const Modules refusing =
      refusal_ == kRedisReplicaLacksBitmaps ? Modules::kSend : Modules::kRefuse;
  if (config.followers.modules == refusing && monotonic_us() < refuses_until_us_) return refusal_;
  if (feeds_.size() >= kFeedsMax) {
    for (ReplicaFeed& each : feeds_) {
      if (each.status().client == 0) each.stop();
    }
    return "the node has " + std::to_string(kFeedsMax) + " followers already";
  }
  const bool is_valkey9 = config.rdb.format == RdbFormat::kAuto && of_valkey9_.contains(client);
  const RdbFormat format = is_valkey9 ? RdbFormat::kValkey9 : config.rdb.format.load();
  if (feeds_.emplace_back(context_, client, address, format, is_of_shard).has_thread()) {
    return ++counts_.full_syncs, "";
  }
  feeds_.pop_back();
  return "the system refuses a thread";
}

void ReplicaFeeds::acknowledge(uint64_t client, int64_t offset) {
  const std::lock_guard lock(mutex_);
  for (ReplicaFeed& each : feeds_) each.acknowledge(client, offset);
}

void ReplicaFeeds::stop() {
  std::list<ReplicaFeed> ending;
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  // They are joined without the mutex, which the network threads need.
  ending.swap(feeds_);
  for (ReplicaFeed& each : ending) each.stop();
}

ReplicaFeeds::Figures ReplicaFeeds::figures() const {
  const std::lock_guard lock(mutex_);
  Figures now = counts_;
  for (const ReplicaFeed& each : feeds_) {
    if (ReplicaFeed::Status status = each.status(); status.client != 0) {
      now.connected.push_back(std::move(status));
    }
  }
  return now;
}

}  // namespace dyno
