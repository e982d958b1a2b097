// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/redirect_receiver.h"

#include <utility>

#include "engine/base/system_clock.h"
#include "src/peers/news/news_link.h"
#include "src/peers/news/redirect_sender.h"

namespace dyno {
namespace {

constexpr int64_t kRedirectSilenceUs = 1000 * kMicrosPerMs;
// Twice as long as the sender waits until it disconnects its clients.
constexpr int64_t kRedirectSilencesMax =
    2 * RedirectSender::kRollCallUs * RedirectSender::kUnansweredMax / kRedirectSilenceUs;

}  // namespace

void RedirectReceiver::received(NodeIndex from, const Invalidations& message) {
  if (from >= ring_.topology()->nodes().size()) return;
  Tracking& tracking = ring_.context().tracking;
  InvalidationsTaken taken{message.session, ring_.identity().incarnation};
  if (message.incarnation != 0 && message.incarnation != taken.incarnation) {
    return send_news(ring_, from, MessageKind::kInvalidationsTaken, taken);
  }
  Sender& sender = senders_[from];
  if (std::exchange(sender.session, message.session) != message.session) {
    drop_all(sender);
    sender.number = 0;
  }
  sender.has_gap |= message.number != sender.number + 1;
  sender.number = message.number;
  sender.due_us = monotonic_us() + kRedirectSilenceUs;
  sender.silences = 0;
  for (const Invalidations::Item& item : message.items) {
    sender.has_gap |= !tracking.tell_listener(item.client, {item.keys.begin(), item.keys.end()});
  }
  if (message.is_roll_call) sender.listeners.clear();
  sender.listeners.insert(sender.listeners.end(), message.listeners.begin(),
                          message.listeners.end());
  if (!message.is_roll_call) return;
  if (std::exchange(sender.has_gap, false)) drop_all(sender);
  if (sender.listeners.empty()) return void(senders_.erase(from));
  for (const uint64_t listener : sender.listeners) {
    if (!tracking.has_listener(listener)) taken.gone.push_back(listener);
  }
  send_news(ring_, from, MessageKind::kInvalidationsTaken, taken);
}

void RedirectReceiver::drop_all(const Sender& sender) {
  for (const uint64_t listener : sender.listeners) {
    (void)ring_.context().tracking.tell_listener(listener, {});
  }
}

void RedirectReceiver::look() {
  const int64_t now_us = monotonic_us();
  for (auto& [node, sender] : senders_) {
    if (now_us < sender.due_us) continue;
    drop_all(sender);
    sender.due_us = now_us + kRedirectSilenceUs;
    ++sender.silences;
  }
  std::erase_if(senders_,
                [](const auto& each) { return each.second.silences >= kRedirectSilencesMax; });
}

}  // namespace dyno
