// SPDX-License-Identifier: Apache-2.0
//
// What a directory (storage.h) records of its ring, and whether it still fits there.
#include <algorithm>
#include <mutex>
#include <string>

#include "protocol/number.h"
#include "ring/former_replicas.h"
#include "ring/prehistory.h"
#include "src/peers/ring_node.h"
#include "src/server.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

// The incarnation that first had the directory in a ring: see Replica::set_directory().
constexpr std::string_view kFounderName = "founder";
constexpr std::string_view kReplicasName = "replicas";
// How long a record that describes earlier writes waits for them.
constexpr int64_t kDrainMs = 10'000;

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
  if (std::string why = store_.get(kFounderName, &founded); !why.empty()) return why;
  if (alone_ != nullptr && founded.empty()) return {};
  if (std::string why = read_known(); !why.empty()) return why;
  if (std::string why = follow_list(&batch); !why.empty()) return why;
  if (alone_ == nullptr) {
    RingNode& ring = *server_.ring();
    if (!kept_.has_data) kept_.known.lineage.born = ring.view()->born;
    const uint64_t founder = parse_uint64(founded).value_or(ring.identity().incarnation);
    ring.replica().set_directory(founder);
    log_->begin(kept_.known);
    batch.put(kFounderName, std::to_string(founder));
    // An empty directory knows nothing, even if the node ends before it has stored more.
    batch.put(WriteLog::kKnownName, WriteLog::bytes_of_known(kept_.known));
    WriteLog::add_lineage(kept_.known.lineage, &batch);
  }
  return store_.write(batch, true);
}

std::string Storage::read_known() {
  std::string clock;
  std::string bytes;
  if (std::string why = store_.get(WriteLog::kClockName, &clock); !why.empty()) return why;
  if (std::string why = store_.get(WriteLog::kKnownName, &bytes); !why.empty()) return why;
  kept_.has_data = !clock.empty() || !bytes.empty();
  const bool is_newcomer = !WriteLog::read_known(bytes, &kept_.known) && !clock.empty();
  Lineage& lineage = kept_.known.lineage;
  if (std::string why = store_.get(WriteLog::kBornName, &bytes); !why.empty()) return why;
  lineage.born = parse_uint64(bytes).value_or(0);
  if (is_newcomer) {
    kept_.known.complete = kBeforeAnyRing;
    lineage.born = birth_before_any_ring(WriteLog::stamp_of(clock));
  }
  if (std::string why = store_.get(WriteLog::kGapsName, &bytes); !why.empty()) return why;
  if (!read_extension(bytes, kGapsTag, &lineage.gaps)) return "the record of gaps is damaged";
  if (std::string why = store_.get(WriteLog::kDroppedName, &bytes); !why.empty()) return why;
  lineage.dropped = WriteLog::stamp_of(bytes);
  return {};
}

std::string Storage::follow_list(RocksStore::Batch* batch) {
  std::string text;
  FormerReplicas replicas;
  if (std::string why = store_.get(kReplicasName, &text); !why.empty()) return why;
  if (!replicas.read(text)) return "the record of its replicas is damaged";
  const FormerReplicas::Moment now{kept_.known.complete, replica_->clock().last()};
  if (alone_ != nullptr) {
    replicas.start_alone(now, kept_.known.lineage.gaps);
  } else {
    const RingNode& ring = *server_.ring();
    const Stamp since = replicas.alone_since(ring.topology(), ring.self());
    const Stamp flushed = server_.config().storage.salvage ? 0 : last_flush(replica_->flushes());
    if (now.known == kBeforeAnyRing) {
      Stamp& born = kept_.known.lineage.born;
      if (since != 0) born = birth_before_any_ring(now.clock);  // This is a second attempt.
      if (stamp_ms(flushed) <= in_ring_since_ms(born)) kept_.early_flush = flushed;
    } else if (since != 0 && flushed > since) {
      return std::string(kWouldFlush);
    }
    replicas.start(ring.topology(), ring.self(), now, &kept_.known.lineage.gaps);
  }
  batch->put(kReplicasName, replicas.text());
  return {};
}

// Data is as old as the oldest that it was filled from: see ring/completeness.h.
bool Storage::is_only_copy_aside() const {
  if (alone_ != nullptr) return false;
  const RingNode& ring = *server_.ring();
  const SharedView view = ring.view();
  const int64_t ended_ms = StoreFolder(damaged_path() + "/db").ended_ms();
  return ended_ms != 0 && view->nodes[ring.self()].may_read() && stamp_ms(view->born) > ended_ms;
}

// What the node has pulled must be on disk before a successor may trust it.
void Storage::look_at_repair() {
  const RingNode& ring = *server_.ring();
  if (!ring.view()->nodes[ring.self()].may_read()) return;
  if (!log_->drain(kDrainMs) || !store_.sync().empty()) return;
  store_.note_repaired();
  kept_.lacks_writes = false;
}

// Keys that other nodes of the rack own would be there and never be found. A copy of another node's
// data has them, and that of a node that was alone when its ring divides the keys.
std::string Storage::look_for_strangers() const {
  const RingNode& ring = *server_.ring();
  const Topology& topology = ring.topology();
  const RackNumber rack = topology.node(ring.self()).rack_number;
  uint64_t count = 0;
  for (uint32_t index = 0; index < kSlotCount; ++index) {
    const auto slot = static_cast<SlotIndex>(index);
    const Token first = first_token_of(slot);
    if (!topology.is_whole(rack, slot) || topology.owns(ring.self(), first)) continue;
    Slot& strange = server_.keyspace().slot(slot);
    const std::lock_guard lock(strange.lock);
    count += strange.table.size();
  }
  if (count == 0) return {};
  return "storage: " + server_.config().storage.path.get() + ": it has " + std::to_string(count) +
         " keys that other nodes own, by the tokens of this rack";
}

}  // namespace dyno
