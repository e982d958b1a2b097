// SPDX-License-Identifier: Apache-2.0
//
// Takes publications from any thread to other nodes by lane 0, which has a link to every node. They
// arrive in the order of the calls. What cannot be sent in time is dropped, and counted.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "protocol/peer_message.h"
#include "ring/core/node_index.h"

namespace dyno {

class RingNode;

class PublicationFunnel {
 public:
  // `is_for` is called on the thread of lane 0.
  PublicationFunnel(RingNode& node, std::function<bool(NodeIndex)> is_for)
      : node_(node), is_for_(std::move(is_for)) {}

  void send(Published published);

 private:
  void flush();

  RingNode& node_;
  const std::function<bool(NodeIndex)> is_for_;
  std::mutex mutex_;
  std::string waiting_;  // Whole messages. Guarded by mutex_, as is their number.
  size_t waiting_count_ = 0;
};

}  // namespace dyno
