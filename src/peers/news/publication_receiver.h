// SPDX-License-Identifier: Apache-2.0
//
// Delivers what other nodes publish, once and in order (publication_sender.h). As in Redis, a
// subscriber that may have missed a message is disconnected. That is so when
//
//   - a sender no longer has a batch, or says that it has lost something;
//   - a node falls silent or is replaced without a farewell, since it may have had more to send;
//   - this node stays without a majority, and so hears nothing of the ring's writes.
//
// Lane 0's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "protocol/client_messages.h"
#include "ring/core/machine.h"
#include "ring/core/view.h"
#include "src/clients/channels.h"

namespace dyno {

class NewsHost;

class PublicationReceiver {
 public:
  explicit PublicationReceiver(NewsHost& ring) : ring_(ring) {}

  void received(NodeIndex from, const Publications& batch);
  void look(const View& view);

 private:
  // A process of another node.
  struct Source {
    uint32_t incarnation = 0;
    uint64_t next = 1;
    size_t unacked_bytes = 0;
    bool has_said_farewell = false;
    int64_t away_us = kNever;
    bool is_given_up = false;  // Its absence has closed the subscribers.
  };

  // Begins anew if that process is a later one.
  Source& follow(NodeIndex node, uint32_t incarnation);
  void take(NodeIndex from, Source& source, const Publications& batch);
  void deliver(NodeIndex from, const Publications& batch);
  // Whether this node's subscribers get a keyspace event of another node.
  [[nodiscard]] bool hears_event(NodeIndex from, const Published& event) const;
  [[nodiscard]] bool lacks_majority(const View& view) const;
  void close_listeners(Missed missed, int64_t before_us, std::string_view reason);

  NewsHost& ring_;
  std::map<NodeIndex, Source> sources_;
  int64_t next_closing_us_ = 0;  // Without a majority.
};

}  // namespace dyno
