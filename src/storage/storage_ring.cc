// SPDX-License-Identifier: Apache-2.0
//
// What a directory (storage.h) records of its ring, and whether it still fits there.
#include <algorithm>
#include <iterator>
#include <mutex>
#include <sstream>
#include <string>

#include "engine/commands/swap_keeper.h"
#include "engine/disk/store/restore_detector.h"
#include "engine/disk/store/store_folder.h"
#include "protocol/number.h"
#include "ring/repair/completeness/former_replicas.h"
#include "ring/repair/completeness/prehistory.h"
#include "src/storage/log/foreign_flushes.h"
#include "src/storage/log/old_entries.h"
#include "src/storage/log/record_names.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

Stamp last_flush(const FlushMap& flushes) {
  Stamp last = 0;
  for (const int db : flushes.flushed()) {
    for (const auto& piece : flushes.pieces(db, kAllTokens)) last = std::max(last, piece.stamp);
  }
  return last;
}

// Its ranges in epoch 0.
RangeSet founded_ranges(RingDocument document, NodeIndex self) {
  for (RingDocument::Member& member : document.members) member.tokens = member.founded_with;
  return document.layout()[self];
}

}  // namespace

// A node without a ring reads them, too: it may return to one, and a rewrite keeps what was read.
std::string Storage::open_ring_records() {
  static_assert(kLogRecordPrefix == RecordKey::kPassingPrefix);
  if (std::string why = store_.get_passing(&stored_logs_.records); !why.empty()) return why;
  if (std::string why = move_old_entries(&stored_logs_.records, store_); !why.empty()) return why;
  stored_logs_.entries = store_.entries();
  renew_canary();
  if (has_replicas()) kept_.restore_evidence = restores_->evidence();
  RocksStore::Batch batch;
  std::string founded;
  if (std::string why = store_.get(record_names::kFounder, &founded); !why.empty()) return why;
  if (is_alone() && founded.empty()) return {};
  if (std::string why = read_known(); !why.empty()) return why;
  bool lacks_ranges = false;
  if (std::string why = check_member(!founded.empty(), &lacks_ranges); !why.empty()) return why;
  if (std::string why = follow_list(&batch); !why.empty()) return why;
  std::string holes;
  if (std::string why = store_.get(record_names::kHoles, &holes); !why.empty()) return why;
  if (is_alone()) {
    if (std::string why = guard_data_of_ring(&batch); !why.empty()) return why;
  } else {
    batch.erase(record_names::kDetached);
    RingListener& ring = *context_.ring;
    kept_.has_data_aside = StoreFolder(damaged_path() + "/db").has_store();
    if (!context_.config.storage.salvage) {
      if (std::string why = store_.get(record_names::kRing, &kept_.ring); !why.empty()) return why;
      // The flushes of a single node are judged as early ones.
      const Stamp flushed = last_flush(replica_->flushes());
      if (flushed != 0 && kept_.known.complete != kBeforeAnyRing)
        kept_.flushed_ms = stamp_ms(flushed);
      kept_.is_of_single_node = kept_.has_data && kept_.known.complete == kBeforeAnyRing;
    }
    if (lacks_ranges) batch.put(record_names::kHoles, holes = "1");
    if (ring.topology()->epoch() != 0) add_epoch(*ring.topology(), ring.self(), &batch);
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
    batch.put(record_names::kKnown, kept_.known.bytes());
    add_lineage(kept_.known.lineage, &batch);
  }
  return store_.write(batch, true);
}

const std::string& Storage::copy_mark() const {
  return restores_->mark();
}

// A single node has promised nothing to others.
void Storage::renew_canary() {
  if (is_alone() || log_->is_failing()) return;
  if (const std::string why = restores_->renew(log_->appended()); !why.empty()) {
    context_.log.write(LogLevel::kWarning, "a restore of these files might go unnoticed",
                       {{"error", why}});
  }
}

// A node whose ring.seeds were forgotten would take writes that the ring never gets, or undoes.
std::string Storage::guard_data_of_ring(RocksStore::Batch* batch) {
  std::string detached;
  if (std::string why = store_.get(record_names::kDetached, &detached); !why.empty()) return why;
  if (context_.config.storage.salvage) batch->put(record_names::kDetached, detached = "1");
  if (!detached.empty()) return {};
  const std::string why =
      "the data is that of a node of a ring, so this single node only serves reads: start it with "
      "its ring.seeds or ring.join, or once with storage.salvage to part it from the ring";
  context_.log.write(LogLevel::kWarning, why);
  context_.refusals.set_for_role("READONLY " + why);
  return {};
}

std::string Storage::check_member(bool was_in_ring, bool* lacks_ranges) {
  std::string text;
  if (std::string why = store_.get(record_names::kMember, &text); !why.empty()) return why;
  if (is_alone()) {
    if (!text.empty()) log_->leave_identity();
    return {};
  }
  const SharedTopology topology = context_.ring->topology();
  const NodeIndex self = context_.ring->self();
  uint32_t epoch = 0;
  RangeSet had;
  if (!text.empty()) {
    std::istringstream words(text);
    uint64_t ring_id = 0;
    NodeIndex node = kNoNode;
    if (!(words >> ring_id >> node >> epoch)) return "the record of its ring is damaged";
    if (topology->epoch() == 0) {
      return "its ring has changed its members, and the file membership is missing: start the "
             "node with ring.join";
    }
    if (ring_id != topology->document().ring_id) return "it is of a node of another ring";
    if (node != self) return "it is of another member of the ring";
    had = ranges_of_text(std::string(std::istreambuf_iterator<char>(words), {}));
  } else if (!kept_.has_data) {
    return {};
  } else if (topology->member(self).founded_with.empty() ||
             (!was_in_ring && !context_.config.ring.join.empty())) {
    return "it has the data of a single node or of another ring: expected an empty directory, "
           "since this node has joined its ring";
  } else {
    had = founded_ranges(topology->document(), self);
  }
  *lacks_ranges = epoch < topology->epoch() && !without(topology->node(self).complete, had).empty();
  if (*lacks_ranges) {
    context_.log.write(LogLevel::kWarning,
                       "the data on disk is from before this node got some of its ranges: it "
                       "copies them from its replicas, if it has any");
  }
  return {};
}

// Replicas come and go with the epochs. Only a time without any ring leaves a gap towards them.
void Storage::add_epoch(const Topology& topology, NodeIndex self, RocksStore::Batch* batch) {
  log_->leave_identity();
  batch->put(record_names::kIdentity, member_identity());
  batch->put(record_names::kMember,
             std::to_string(topology.document().ring_id) + " " + std::to_string(self) + " " +
                 std::to_string(topology.epoch()) + text_of_ranges(topology.node(self).complete));
  FormerReplicas replicas;
  GapList none;
  replicas.start(topology, self, {}, &none);
  batch->put(record_names::kReplicas, replicas.text());
}

std::string Storage::keep_epoch(const Topology& topology, NodeIndex self, bool has_missed) {
  RocksStore::Batch batch;
  add_epoch(topology, self, &batch);
  if (has_missed) {
    missed_epoch_.store(topology.epoch());
    batch.put(record_names::kHoles, "1");
  }
  std::string why = store_.write(batch, true);
  if (!why.empty()) log_->report_failure(why);
  return why;
}

// Whatever it has known of an earlier ring means nothing in this one.
void Storage::found_ring() {
  RingListener& ring = *context_.ring;
  ring.replica().set_directory(ring.incarnation());
  swap_keeper() = {};
  context_.refusals.set_for_role("");
  RocksStore::Batch batch;
  for (const auto name : {record_names::kHoles, record_names::kDropped, record_names::kWasStale,
                          record_names::kRing}) {
    batch.erase(name);
  }
  batch.put(record_names::kFounder, std::to_string(ring.incarnation()));
  batch.put(record_names::kKnown, KnownData().bytes());
  add_lineage({.born = ring.view()->born}, &batch);
  add_epoch(*ring.topology(), ring.self(), &batch);
  if (const std::string why = store_.write(batch, true); !why.empty()) log_->report_failure(why);
}

std::string Storage::read_known() {
  std::string clock;
  std::string bytes;
  if (std::string why = store_.get(record_names::kClock, &clock); !why.empty()) return why;
  if (std::string why = store_.get(record_names::kKnown, &bytes); !why.empty()) return why;
  kept_.has_data = !clock.empty() || !bytes.empty();
  const bool is_newcomer = !kept_.known.read(bytes) && !clock.empty();
  Lineage& lineage = kept_.known.lineage;
  if (std::string why = store_.get(record_names::kBorn, &bytes); !why.empty()) return why;
  lineage.born = parse_uint64(bytes).value_or(0);
  if (is_newcomer) {
    kept_.known.complete = kBeforeAnyRing;
    lineage.born = birth_before_any_ring(stamp_of_bytes(clock));
  }
  if (std::string why = store_.get(record_names::kGaps, &bytes); !why.empty()) return why;
  if (!read_extension(bytes, kGapsTag, &lineage.gaps)) return "the record of gaps is damaged";
  if (std::string why = store_.get(record_names::kDropped, &bytes); !why.empty()) return why;
  lineage.dropped = stamp_of_bytes(bytes);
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
  if (is_alone()) {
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
