// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/client_news.h"

#include <utility>

#include "engine/base/system_clock.h"
#include "src/peers/news/news_link.h"

namespace dyno {

void ClientNews::received(Outbox::Figures message) {
  ring_.post([this, message = std::move(message)] {
    const NodeIndex from = message.from;
    const auto take = [&](auto body, auto& part) {
      if (read_body(message.body, &body)) part.received(from, body);
    };
    if (message.kind == MessageKind::kListeners) take(ListenerNews(), census_);
    if (message.kind == MessageKind::kListenersKnown) take(ListenersKnown(), census_);
    if (message.kind == MessageKind::kChangesWanted) take(ChangesWanted(), relay_);
    if (message.kind == MessageKind::kChanges) take(KeyChanges(), feeds_);
    if (message.kind == MessageKind::kInvalidations) take(Invalidations(), receiver_);
    if (message.kind == MessageKind::kInvalidationsTaken) take(InvalidationsTaken(), sender_);
    if (message.kind == MessageKind::kPublications) take(Publications(), deliveries_);
    if (message.kind == MessageKind::kPublicationsTaken) take(PublicationsTaken(), publications_);
    release();
  });
}

void ClientNews::await(std::function<void()> then) {
  ring_.post([this, then = std::move(then)] {
    feeds_.begin(*ring_.view());
    waiting_.push_back({census_.flush(), monotonic_us() + ChangeFeeds::kStartUs, then});
    release();
  });
}

void ClientNews::look() {
  const SharedView view = ring_.view();
  census_.look(*view);
  relay_.look();
  feeds_.look(*view);
  sender_.look();
  receiver_.look();
  if (ring_.logs().messages().take_loss()) publications_.note_loss(Missed::kAnything);
  if (expiries_.take_loss(*view)) publications_.note_loss(Missed::kKeyEvents);
  publications_.look(*view);
  deliveries_.look(*view);
  release();
}

void ClientNews::release() {
  if (waiting_.empty()) return;
  const uint64_t known = census_.known_nearby(*ring_.view());
  const bool has_feeds = !feeds_.is_starting();
  std::erase_if(waiting_, [&, now_us = monotonic_us()](const Waiting& each) {
    const bool is_over = (each.number <= known && has_feeds) || now_us >= each.end_us;
    if (is_over) each.then();
    return is_over;
  });
}

}  // namespace dyno
