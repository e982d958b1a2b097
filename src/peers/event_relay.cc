// SPDX-License-Identifier: Apache-2.0
#include "src/peers/event_relay.h"

#include "src/peers/members/catalog_keeper.h"
#include "src/peers/publication_funnel.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

class LaneEventRelay final : public EventRelay {
 public:
  explicit LaneEventRelay(RingNode& node)
      : node_(node),
        funnel_(node, [&node](NodeIndex to) { return node.catalog()->is_shared_by(to); }) {}

  [[nodiscard]] bool announces_expiry(Token token) const override;
  void send(std::string_view channel, std::string_view message) override {
    funnel_.send({false, channel, message});
  }

 private:
  // The node that runs writes at the level of the ring; kNoNode if there is no such one.
  [[nodiscard]] NodeIndex writer_of(const View& view, uint16_t dc, Token token) const;

  RingNode& node_;
  PublicationFunnel funnel_;
};

NodeIndex LaneEventRelay::writer_of(const View& view, uint16_t dc, Token token) const {
  const LevelRule rule = node_.rule_of(view, /*write=*/true);
  if (!rule.has_one_runner()) return kNoNode;
  return rule.has_leader() ? view.leaders->of(dc, token) : view.primary_of(*view.epoch, dc, token);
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

}  // namespace

std::unique_ptr<EventRelay> make_event_relay(RingNode& node) {
  return std::make_unique<LaneEventRelay>(node);
}

}  // namespace dyno
