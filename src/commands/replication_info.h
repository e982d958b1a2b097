// SPDX-License-Identifier: Apache-2.0
//
// INFO replication and ROLE: a node is a master, unless it imports from a running server, or
// passes for a replica (Sentinel::followed()). Thread-safe.
#pragma once

#include <string>

#include "src/os/late_pointer.h"

namespace dyno {

class Client;
class ReplicaFeeds;
class Reply;
class RingNode;
class Sentinel;
class Transfers;
struct Config;

class ReplicationInfo {
 public:
  struct Parts {
    const Config& config;
    Transfers& transfers;
    ReplicaFeeds& redis_replicas;
    Sentinel& sentinel;
    const LatePointer<RingNode>& ring;
    const std::string& run_id;
  };
  explicit ReplicationInfo(const Parts& parts) : parts_(parts) {}

  // Appends the section.
  void add(std::string* text) const;
  void reply_role(const Client& client, Reply& reply) const;

 private:
  const Parts parts_;
};

}  // namespace dyno
