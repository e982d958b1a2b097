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
  void flush();

  RingNode& node_;
  std::mutex mutex_;
  std::string waiting_;  // Whole messages. Guarded by mutex_, as is their number.
  size_t waiting_count_ = 0;
};

bool LaneEventRelay::announces_expiry(Token token) const {
  const SharedView view = node_.view();
  for (const Topology::Rack& rack : node_.topology().racks()) {
    const NodeIndex owner = node_.topology().owner(rack.number, token);
    if (!view->nodes[owner].may_read()) continue;
    if (owner == node_.self()) return true;
    if (node_.catalog()->is_shared_by(owner)) return false;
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
  for (NodeIndex node = 0; node < node_.topology().nodes().size(); ++node) {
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
