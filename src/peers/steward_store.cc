// SPDX-License-Identifier: Apache-2.0
#include "src/peers/steward_store.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/maintenance/evictor.h"
#include "src/storage/memory_budget.h"

namespace dyno {

StewardStore::StewardStore(const RingContext& context, const RingMembership& membership,
                           Replica& replica, Origin& origin)
    : RingStore(replica, membership.topology, membership.self, unix_time_ms),
      context_(context),
      path_(membership.record_path),
      record_{membership.self, membership.topology.document(), membership.settings,
              context.config.peer.listen.get()} {
  // With one rack nothing is replicated, so writes are stamped and recorded only if they go to
  // disk.
  const bool is_durable = context.config.storage.mode == StorageMode::kDurable;
  if (!membership.topology.is_single_replica() || is_durable)
    context.executor.set_recorder(&origin);
}

bool StewardStore::keep_document(const RingDocument& document) {
  if (document.epoch == 0) return true;  // It follows from the configuration.
  record_.document = document;
  const Role role = document.members[record_.self].role;
  if (role != Role::kDeparted) record_.has_left = role == Role::kLeft;
  return write_record();
}

void StewardStore::keep_addresses(const std::vector<PeerAddress>& addresses) {
  if (std::exchange(record_.addresses, addresses) == addresses) return;
  if (record_.document.epoch != 0) (void)write_record();
}

bool StewardStore::write_record() {
  const std::string why = write_member_record(path_, record_);
  if (!why.empty() && why != failure_) {
    context_.log.write(LogLevel::kWarning,
                       "changes of the ring wait for this node, until it can write to storage.path",
                       {{"error", why}});
  }
  failure_ = why;
  return why.empty();
}

MemoryUse StewardStore::memory_use() const {
  return {static_cast<uint64_t>(std::max<int64_t>(context_.evictor.used_bytes(), 0)),
          data_limit_bytes(context_.config, context_.executor.limits())};
}

}  // namespace dyno
