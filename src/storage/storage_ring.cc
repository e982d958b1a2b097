// SPDX-License-Identifier: Apache-2.0
//
// What a directory (storage.h) records of its ring, and whether it still fits there.
#include <algorithm>
#include <mutex>
#include <string>

#include "protocol/number.h"
#include "ring/repair/former_replicas.h"
#include "ring/repair/prehistory.h"
#include "src/storage/record_names.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

Stamp last_flush(const FlushMap& flushes) {
  Stamp last = 0;
  for (int db = 0; db < kDatabaseCount; ++db) {
    for (const auto& piece : flushes.pieces(db, kAllTokens)) last = std::max(last, piece.stamp);
  }
  return last;
}

}  // namespace

// A node without a ring reads them, too: it may return to one, and a rewrite keeps what was read.
std::string Storage::open_ring_records() {
  RocksStore::Batch batch;
  std::string founded;
  if (std::string why = store_.get(record_names::kFounder, &founded); !why.empty()) return why;
  if (alone_ != nullptr && founded.empty()) return {};
  if (std::string why = read_known(); !why.empty()) return why;
  if (std::string why = follow_list(&batch); !why.empty()) return why;
  std::string holes;
  if (std::string why = store_.get(record_names::kHoles, &holes); !why.empty()) return why;
  if (alone_ == nullptr) {
    RingListener& ring = *context_.ring;
    if (!kept_.has_data) kept_.known.lineage.born = ring.view()->born;
    kept_.has_holes = !holes.empty() && kept_.known.complete != kBeforeAnyRing;
    if (!holes.empty() && !kept_.has_holes) batch.erase(record_names::kHoles);
    // The totals of its counters may be among what is lost.
    if (kept_.has_holes) founded.clear();
    const uint64_t founder = parse_uint64(founded).value_or(ring.incarnation());
    ring.replica().set_directory(founder);
    log_->begin(kept_.known);
    batch.put(record_names::kFounder, std::to_string(founder));
    // An empty directory knows nothing, even if the node ends before it has stored more.
    batch.put(record_names::kKnown, WriteLog::bytes_of_known(kept_.known));
    WriteLog::add_lineage(kept_.known.lineage, &batch);
  }
  return store_.write(batch, true);
}

std::string Storage::read_known() {
  std::string clock;
  std::string bytes;
  if (std::string why = store_.get(record_names::kClock, &clock); !why.empty()) return why;
  if (std::string why = store_.get(record_names::kKnown, &bytes); !why.empty()) return why;
  kept_.has_data = !clock.empty() || !bytes.empty();
  const bool is_newcomer = !WriteLog::read_known(bytes, &kept_.known) && !clock.empty();
  Lineage& lineage = kept_.known.lineage;
  if (std::string why = store_.get(record_names::kBorn, &bytes); !why.empty()) return why;
  lineage.born = parse_uint64(bytes).value_or(0);
  if (is_newcomer) {
    kept_.known.complete = kBeforeAnyRing;
    lineage.born = birth_before_any_ring(WriteLog::stamp_of(clock));
  }
  if (std::string why = store_.get(record_names::kGaps, &bytes); !why.empty()) return why;
  if (!read_extension(bytes, kGapsTag, &lineage.gaps)) return "the record of gaps is damaged";
  if (std::string why = store_.get(record_names::kDropped, &bytes); !why.empty()) return why;
  lineage.dropped = WriteLog::stamp_of(bytes);
  if (std::string why = store_.get(record_names::kWasStale, &bytes); !why.empty()) return why;
  lineage.was_stale = !bytes.empty();
  return {};
}

std::string Storage::follow_list(RocksStore::Batch* batch) {
  std::string text;
  FormerReplicas replicas;
  if (std::string why = store_.get(record_names::kReplicas, &text); !why.empty()) return why;
  if (!replicas.read(text)) return "the record of its replicas is damaged";
  const FormerReplicas::Moment now{kept_.known.complete, replica_->clock().last()};
  if (alone_ != nullptr) {
    replicas.start_alone(now, kept_.known.lineage.gaps);
  } else {
    const RingListener& ring = *context_.ring;
    const Stamp since = replicas.alone_since(*ring.topology(), ring.self());
    const Stamp flushed = context_.config.storage.salvage ? 0 : last_flush(replica_->flushes());
    if (now.known == kBeforeAnyRing) {
      Stamp& born = kept_.known.lineage.born;
      if (since != 0) born = birth_before_any_ring(now.clock);  // This is a second attempt.
      if (stamp_ms(flushed) <= in_ring_since_ms(born)) kept_.early_flush = flushed;
    } else if (since != 0 && flushed > since) {
      return std::string(kWouldFlush);
    }
    replicas.start(*ring.topology(), ring.self(), now, &kept_.known.lineage.gaps);
  }
  batch->put(record_names::kReplicas, replicas.text());
  return {};
}

// Keys that other nodes of the rack own would be there and never be found. A copy of another node's
// data has them, and that of a node that was alone when its ring divides the keys.
std::string Storage::look_for_strangers() const {
  const RingListener& ring = *context_.ring;
  const SharedTopology epoch = ring.topology();
  const Topology& topology = *epoch;
  if (topology.epoch() != 0) return {};  // They are left over from a change, and will be erased.
  const RackNumber rack = topology.node(ring.self()).rack_number;
  uint64_t count = 0;
  for (uint32_t index = 0; index < kSlotCount; ++index) {
    const auto slot = static_cast<SlotIndex>(index);
    const Token first = first_token_of(slot);
    if (!topology.is_whole(rack, slot) || topology.owns(ring.self(), first)) continue;
    Slot& strange = context_.keyspace.slot(slot);
    const std::lock_guard lock(strange.lock);
    count += strange.table.size();
  }
  if (count == 0) return {};
  return "storage: " + context_.config.storage.path.get() + ": it has " + std::to_string(count) +
         " keys that other nodes own, by the tokens of this rack";
}

}  // namespace dyno
