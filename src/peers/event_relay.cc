// SPDX-License-Identifier: Apache-2.0
#include "src/peers/event_relay.h"

#include "src/peers/news/client_news.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

class LaneEventRelay final : public EventRelay {
 public:
  explicit LaneEventRelay(ClientNews& news) : news_(news) {}

  [[nodiscard]] bool announces_expiry(Token token) const override {
    return news_.expiries().is_up_to_this_node(token);
  }
  void send(std::string_view channel, std::string_view message) override {
    news_.publications().send_event({false, channel, message});
  }

 private:
  ClientNews& news_;
};

}  // namespace

std::unique_ptr<EventRelay> make_event_relay(RingNode& node) {
  return std::make_unique<LaneEventRelay>(node.client_news());
}

}  // namespace dyno
