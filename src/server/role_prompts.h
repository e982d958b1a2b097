// SPDX-License-Identifier: Apache-2.0
//
// Has StackExchange.Redis look at the nodes again. That library heeds no Sentinel when it chooses
// where to write: it takes one of the nodes that have called themselves master, and may stay with
// that choice when the node is gone. Not thread-safe.
#pragma once

#include <cstdint>

namespace dyno {

class Channels;
class ClientRegistry;

class RolePrompts {
 public:
  RolePrompts(Channels& channels, const ClientRegistry& clients)
      : channels_(channels), clients_(clients) {}

  // A node is gone, or the nodes call themselves something else.
  void note_change(int64_t now_us);
  // This node has called itself a replica, and no longer does. As a Sentinel would, closes the
  // connections that may remember that; but none with a request under way.
  void note_promotion();
  // Call it regularly.
  void look(int64_t now_us);

 private:
  Channels& channels_;
  const ClientRegistry& clients_;
  int64_t due_us_ = INT64_MAX;
  int64_t pause_us_ = 0;
};

}  // namespace dyno
