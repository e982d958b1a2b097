// SPDX-License-Identifier: Apache-2.0
//
// What a node tells the others for the sake of their clients and its own: the messages of
// protocol/client_messages.h. Its parts live on the thread of lane 0.
#pragma once

#include <functional>
#include <vector>

#include "ring/core/outbox.h"
#include "src/peers/news/change_feeds.h"
#include "src/peers/news/change_relay.h"
#include "src/peers/news/expiry_announcer.h"
#include "src/peers/news/listener_census.h"
#include "src/peers/news/publication_receiver.h"
#include "src/peers/news/publication_sender.h"
#include "src/peers/news/redirect_receiver.h"
#include "src/peers/news/redirect_sender.h"

namespace dyno {

class NewsHost;

class ClientNews {
 public:
  explicit ClientNews(NewsHost& ring)
      : ring_(ring), census_(ring), relay_(ring), feeds_(ring), sender_(ring), receiver_(ring) {}

  // Any thread, like the next four.
  [[nodiscard]] ChangeFeeds& feeds() { return feeds_; }
  [[nodiscard]] PublicationSender& publications() { return publications_; }
  [[nodiscard]] ExpiryAnnouncer& expiries() { return expiries_; }
  void received(Outbox::Figures message);
  // Calls `then`, on the thread of lane 0, when the nodes of the data center count this node's
  // subscribers, and tell it of changed keys if it has use for that; or after half a second.
  void await(std::function<void()> then);

  // Lane 0's thread, regularly.
  void look();

 private:
  struct Waiting {
    uint64_t number = 0;  // See ListenerCensus::flush().
    int64_t end_us = 0;
    std::function<void()> then;
  };

  void release();

  NewsHost& ring_;
  ListenerCensus census_;
  ChangeRelay relay_;
  ChangeFeeds feeds_;
  RedirectSender sender_;
  RedirectReceiver receiver_;
  PublicationSender publications_{ring_};
  PublicationReceiver deliveries_{ring_};
  ExpiryAnnouncer expiries_{ring_};
  std::vector<Waiting> waiting_;
};

}  // namespace dyno
