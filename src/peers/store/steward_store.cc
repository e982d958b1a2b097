// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/steward_store.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/effect_tap.h"
#include "engine/maintenance/evictor.h"
#include "src/storage/disk_tier.h"
#include "src/storage/host/memory_budget.h"
#include "src/storage/storage.h"

namespace dyno {

StewardStore::StewardStore(const RingContext& context, const RingMembership& membership,
                           Replica& replica, Origin& origin)
    : data_(replica, membership.topology, membership.self, unix_time_ms),
      context_(context),
      path_(membership.record_path),
      record_{membership.self, membership.topology.document(), membership.settings,
              context.config.peer.listen.get(), membership.addresses},
      adoption_(replica, origin, context.log),
      has_replicas_(!membership.topology.is_single_replica()),
      is_involved_(membership.topology.node(membership.self).is_involved),
      kept_complete_(membership.topology.node(membership.self).complete) {
  // With one rack nothing is replicated, so writes are stamped and recorded only if they go to
  // disk. A durable node that founds a ring does that already.
  const bool is_durable = context.config.storage.mode == StorageMode::kDurable;
  if ((has_replicas_ || is_durable) && EffectTap::stamper_of(context.executor) == nullptr) {
    EffectTap::set_stamper(context.executor, &origin);
  }
}

Store StewardStore::parts() {
  return {.clock = data_.clock,
          .merges = data_.merges,
          .entries = data_.entries,
          .keys = data_.keys,
          .slots = data_.slots,
          .losses = data_.losses,
          .lineage = *this,
          .epochs = *this,
          .traits = data_.traits};
}

void StewardStore::follow(const SharedTopology& topology) {
  data_.epochs.follow(topology);
  has_replicas_ = !topology->is_single_replica();
  is_involved_ = topology->node(record_.self).is_involved;
}

void StewardStore::adapt(bool gains) {
  data_.epochs.adapt(gains);
  if (has_replicas_) adoption_.begin();
}

// The data comes first: a start that finds it older than the file takes it for a restored snapshot.
bool StewardStore::keep_document(const RingDocument& document) {
  if (document.epoch == 0) return true;  // It follows from the configuration.
  if (Storage* storage = context_.disks.storage()) {
    const Topology topology(std::make_shared<const RingDocument>(document));
    const RangeSet& complete = topology.node(record_.self).complete;
    // No epoch in which a node gets ranges is agreed on without it.
    const bool has_missed =
        document.epoch > record_.document.epoch + 1 && !without(complete, kept_complete_).empty();
    if (!note(storage->keep_epoch(topology, record_.self, has_missed))) return false;
    kept_complete_ = complete;
  }
  record_.document = document;
  const Role role = document.members[record_.self].role;
  if (role != Role::kDeparted) record_.has_left = role == Role::kLeft;
  return write_record();
}

// Each phase of a change waits until the disks know of all earlier writes.
Stamp StewardStore::keep_known(Stamp known, Stamp horizon) {
  const Stamp kept = data_.lineage.keep_known(known, horizon);
  Storage* storage = context_.disks.storage();
  if (is_involved_ && kept < known && storage != nullptr) storage->log().hurry_known();
  return kept;
}

bool StewardStore::drop_foreign() {
  const uint32_t before = data_.keys.losses();
  const bool is_done = data_.epochs.drop_foreign();
  has_erased_ |= data_.keys.losses() != before;
  Storage* storage = context_.disks.storage();
  if (is_done && std::exchange(has_erased_, false) && storage != nullptr) {
    storage->compact_when_written();
  }
  return is_done;
}

void StewardStore::keep_addresses(const View& view) {
  bool is_news = false;
  record_.addresses.resize(view.nodes.size());
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    if (node == record_.self || view.nodes[node].state == NodeState::kDown) continue;
    const PeerAddress& reached = (*view.addresses)[node].dialed.front();
    const PeerAddress moved_to =
        reached == view.epoch->node(node).address ? PeerAddress{} : reached;
    is_news |= std::exchange(record_.addresses[node], moved_to) != moved_to;
  }
  if (is_news && record_.document.epoch != 0) (void)write_record();
}

bool StewardStore::note(const std::string& failure) {
  if (failure.empty()) return true;
  if (std::exchange(failure_, failure) != failure) {
    context_.log.write(LogLevel::kWarning,
                       "changes of the ring wait for this node, until it can write to storage.path",
                       {{"error", failure}});
  }
  return false;
}

MemoryUse StewardStore::memory_use() const {
  return {static_cast<uint64_t>(std::max<int64_t>(context_.evictor.used_bytes(), 0)),
          data_limit_bytes(context_.config, context_.executor.limits())};
}

}  // namespace dyno
