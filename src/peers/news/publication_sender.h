// SPDX-License-Identifier: Apache-2.0
//
// Takes what this node publishes to all other nodes, in one order. Messages travel in numbered
// batches, which are kept until they are acknowledged, and are sent again after a gap. A node that
// is down for long, or too far behind, is told what it has missed (publication_receiver.h).
//
// A node of peer protocol 2 gets the bare messages, once. Lane 0's thread, unless noted.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "protocol/client_messages.h"
#include "ring/core/machine.h"
#include "ring/core/view.h"
#include "src/clients/channels.h"

namespace dyno {

class NewsHost;

class PublicationSender {
 public:
  explicit PublicationSender(NewsHost& ring) : ring_(ring) {}

  // Any thread, like the next four.
  void send(Published message) { add(Publications::kMessages, message); }
  // For the nodes whose ring.scope is "ring".
  void send_event(Published event) { add(Publications::kEvents, event); }
  // This node may have failed to publish something. Closes the subscribers of all nodes.
  void note_loss(Missed missed);
  // The process will publish nothing more, so its end is no loss for those who have heard this.
  void say_farewell();
  // All nodes that are up, and not about to end themselves, have heard it.
  [[nodiscard]] bool has_said_farewell() const { return has_said_farewell_.load(); }

  void received(NodeIndex from, const PublicationsTaken& taken);
  void look(const View& view);

 private:
  struct Batch {
    Publications::Kind kind = Publications::kMessages;
    std::string messages = {};
    size_t count = 0;
    int64_t at_us = 0;
    uint64_t offset = 0;  // The bytes of all earlier ones.
  };
  // Another node, as the receiver of the batches.
  struct Reader {
    // The first batch that it may still need.
    [[nodiscard]] uint64_t needed() const { return std::max(acked + 1, oldest); }

    uint32_t incarnation = 0;
    uint32_t round = 0;  // How often it was sent batches again.
    uint64_t acked = 0;
    uint64_t next = 1;
    uint64_t oldest = 1;    // It is sent no earlier batch.
    int64_t missed_us = 0;  // The time of the batch before that one.
    int64_t down_us = kNever;
  };

  void add(Publications::Kind kind, Published& published);
  // REQUIRES: mutex_ is locked.
  Batch& open_batch(Publications::Kind kind);
  void flush();
  void follow(const View& view);
  void skip_through(Reader& reader, uint64_t number);
  void send_batches(const View& view, NodeIndex node, Reader& reader);
  [[nodiscard]] bool offer(NodeIndex node, const Reader& reader, const Batch& batch);
  void trim(const View& view);
  [[nodiscard]] uint64_t last() const { return first_ + batches_.size() - 1; }
  [[nodiscard]] const Batch& batch_at(uint64_t number) const { return batches_[number - first_]; }

  NewsHost& ring_;
  std::map<NodeIndex, Reader> readers_;
  std::deque<Batch> batches_;
  uint64_t first_ = 1;      // The number of the first of them.
  int64_t trimmed_us_ = 0;  // The time of the one before.
  uint64_t end_offset_ = 0;
  uint64_t farewell_ = UINT64_MAX;  // Its number.
  std::atomic<bool> has_said_farewell_{false};

  std::mutex mutex_;
  std::vector<Batch> waiting_;  // Guarded by mutex_, as is their size.
  size_t waiting_bytes_ = 0;
};

}  // namespace dyno
