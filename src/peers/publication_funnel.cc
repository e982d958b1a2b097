// SPDX-License-Identifier: Apache-2.0
#include "src/peers/publication_funnel.h"

#include "src/clients/channels.h"
#include "src/peers/ring_node.h"

namespace dyno {

void PublicationFunnel::send(Published published) {
  constexpr size_t kWaitingBytesMax = size_t{8} << 20;
  const std::lock_guard lock(mutex_);
  if (waiting_.size() > kWaitingBytesMax) return node_.context().channels.note_dropped(1);
  write_message(MessageKind::kPublished, 0, published, &waiting_, kSkip);
  if (waiting_count_++ == 0) node_.lane_of(0).run_here([this] { flush(); });
}

void PublicationFunnel::flush() {
  std::unique_lock lock(mutex_);
  const std::string messages = std::exchange(waiting_, {});
  const size_t count = std::exchange(waiting_count_, 0);
  lock.unlock();
  const size_t nodes = node_.lane_of(0).lane().topology().nodes().size();
  for (NodeIndex node = 0; node < nodes; ++node) {
    if (is_for_(node) && !node_.lane_of(0).offer(node, messages)) {
      node_.context().channels.note_dropped(count);
    }
  }
}

}  // namespace dyno
