// SPDX-License-Identifier: Apache-2.0
//
// The streams that a lane receives, one from each lane of a peer that dials it: merges their
// frames, acknowledges them, and tells the steward of their marks and dirty slots. As a gateway it
// also passes on what is for other nodes of this data center (gateways.h).
//
// Streams outlive their links; only the latest incarnation of each is kept.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ring/coordinator/coordinator.h"
#include "ring/core/merge_store.h"
#include "ring/core/note.h"
#include "ring/links/lane_context.h"
#include "ring/links/link_reader.h"
#include "ring/replication/stream_receiver.h"

namespace dyno {

// One lane of a peer's process.
struct StreamSource {
  NodeIndex node = kNoNode;
  uint16_t lane = 0;
  ProcessId process;
};

class InboundStreams {
 public:
  // `coordinator` pulls the keys whose writes cannot be merged.
  InboundStreams(const LaneContext& lane, MergeStore& store, Coordinator& coordinator)
      : topology_(lane.topology),
        identity_(lane.identity),
        log_(lane.options.log_disk),
        outbox_(lane.outbox),
        store_(store),
        coordinator_(coordinator) {}

  [[nodiscard]] bool has_successor(const StreamSource& source) const;
  // The link of that lane's stream, of whichever process; 0: none.
  [[nodiscard]] LinkId link_of(const StreamSource& source) const;
  // Returns the number of the frame that is expected. REQUIRES: it has no link, and no successor.
  [[nodiscard]] uint64_t link_up(const StreamSource& source, LinkId link);
  void link_down(const StreamSource& source, LinkId link);

  // The messages on the link of `from`.
  [[nodiscard]] Handling handle_batch(Now now, const StreamSource& from, std::string_view body);
  // Applies this node's part and passes the others on, unless the message `is_repeated`.
  [[nodiscard]] Handling handle_relay(Now now, LinkId link, const StreamSource& from,
                                      std::string_view body, bool is_repeated,
                                      const std::function<bool(NodeIndex)>& is_linked);
  [[nodiscard]] Handling handle_relayed(Now now, const StreamSource& from, std::string_view body);
  [[nodiscard]] Handling handle_reset(const StreamSource& from, std::string_view body);

  void handle_clean(const SlotsClean& clean);
  // Another epoch is installed, and the links of former members are closed.
  void follow();
  void acknowledge();

  // Frames that cannot be applied here.
  [[nodiscard]] uint64_t refused_frames() const { return refused_frames_; }
  [[nodiscard]] std::string describe() const;

 private:
  struct Inbound {
    ProcessId process;
    StreamReceiver stream;
    LinkId link = 0;           // 0: none.
    uint64_t asked_ahead = 0;  // The last frame whose values were requested before its turn.
    uint64_t unmerged = 0;     // The last frame of which a key has to be pulled.
  };

  [[nodiscard]] size_t expect(std::span<const StreamReceiver::NumberedFrame> frames);
  void ask_ahead(Inbound& inbound, std::span<const StreamReceiver::NumberedFrame> frames);
  [[nodiscard]] Delivery apply_batch(Now now, NodeIndex origin, uint16_t lane, const Batch& batch);
  void refuse(NodeIndex origin, StreamReceiver& stream, uint64_t number,
              MergeStore::Refusal refusal);
  void tell_dirty(NodeIndex origin, uint16_t lane);

  const Topology& topology_;
  const Identity& identity_;
  LogDisk* const log_;
  Outbox& outbox_;
  MergeStore& store_;
  Coordinator& coordinator_;
  std::map<std::pair<NodeIndex, uint16_t>, Inbound> inbound_;
  uint64_t refused_frames_ = 0;
};

}  // namespace dyno
