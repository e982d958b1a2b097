// SPDX-License-Identifier: Apache-2.0
#include "src/peers/event_relay.h"

#include <mutex>
#include <string>
#include <utility>

#include "src/clients/channels.h"
#include "src/peers/catalog_keeper.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

class LaneEventRelay final : public EventRelay {
 public:
  explicit LaneEventRelay(RingNode& node) : node_(node) {}

  [[nodiscard]] bool announces_expiry(Token token) const override;
  void send(std::string_view channel, std::string_view message) override;

 private:
  // The node that runs writes at the level of the ring; kNoNode if there is no such one.
  [[nodiscard]] NodeIndex writer_of(const View& view, uint16_t dc, Token token) const;
  void flush();

  RingNode& node_;
  std::mutex mutex_;
  std::string waiting_;  // Whole messages. Guarded by mutex_, as is their number.
  size_t waiting_count_ = 0;
};

NodeIndex LaneEventRelay::writer_of(const View& view, uint16_t dc, Token token) const {
  const Topology& topology = *view.epoch;
  const Level level = node_.context().config.ring.levels.write.get();
  if (level == Level::kDcPrimary) return view.primary_of(topology, dc, token);
  if (level == Level::kDcOne) return kNoNode;
  return topology.owner(topology.preferred_rack(dc, slot_of(token)), token);
}

bool LaneEventRelay::announces_expiry(Token token) const {
  const SharedView view = node_.view();
  const auto may_announce = [&](NodeIndex node) {
    return node != kNoNode && view->nodes[node].may_read() &&
           (node == node_.self() || node_.catalog()->is_shared_by(node));
  };
  for (const Topology::Rack& rack : view->epoch->racks()) {
    const NodeIndex owner = view->epoch->owner(rack.number, token);
    if (!may_announce(owner)) continue;
    const NodeIndex writer = writer_of(*view, rack.dc_index, token);
    return (may_announce(writer) ? writer : owner) == node_.self();
  }
  return true;
}

void LaneEventRelay::send(std::string_view channel, std::string_view message) {
  constexpr size_t kWaitingBytesMax = size_t{8} << 20;
  Published published{false, channel, message};
  const std::lock_guard lock(mutex_);
  if (waiting_.size() > kWaitingBytesMax) return node_.context().channels.note_dropped(1);
  write_message(MessageKind::kPublished, 0, published, &waiting_, kSkip);
  if (waiting_count_++ == 0) node_.lane_of(0).run_here([this] { flush(); });
}

void LaneEventRelay::flush() {
  std::unique_lock lock(mutex_);
  const std::string messages = std::exchange(waiting_, {});
  const size_t count = std::exchange(waiting_count_, 0);
  lock.unlock();
  const size_t nodes = node_.lane_of(0).lane().topology().nodes().size();
  for (NodeIndex node = 0; node < nodes; ++node) {
    if (node_.catalog()->is_shared_by(node) && !node_.lane_of(0).offer(node, messages)) {
      node_.context().channels.note_dropped(count);
    }
  }
}

}  // namespace

std::unique_ptr<EventRelay> make_event_relay(RingNode& node) {
  return std::make_unique<LaneEventRelay>(node);
}

}  // namespace dyno
