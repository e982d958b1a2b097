// SPDX-License-Identifier: Apache-2.0
//
// How the server (server.h) gets its ring: at the start, or by RING CREATE while it serves.
#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "engine/base/replication.h"
#include "engine/base/system_clock.h"
#include "engine/script/script_library.h"
#include "src/config/peer_secrets.h"
#include "src/network/network_thread.h"
#include "src/peers/ring_node.h"
#include "src/server.h"
#include "src/server/founder_recall.h"
#include "src/server/shared_state.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

size_t members_of(const Topology& topology) {
  return static_cast<size_t>(
      std::ranges::count(topology.document().members, false, &RingDocument::Member::is_gone));
}

void await_briefly(const std::function<bool()>& is_done) {
  const int64_t ends_us = monotonic_us() + 5000 * kMicrosPerMs;
  while (!is_done() && monotonic_us() < ends_us) {
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
}

}  // namespace

void Server::follow_ring(const Topology& topology, NodeIndex self) {
  open_files_.follow(members_of(topology));
  // The router keeps scripts to their keys well before that ends (RoutePlanner::has_all_keys()).
  script_library().set_all_keys_here(topology.node(self).held == RangeSet{kAllTokens});
}

std::optional<std::string> Server::join_ring() {
  if (!kHasReplication || membership_.alone) {
    script_library().set_all_keys_here();
    return std::nullopt;
  }
  make_ring();
  return listener_.listen_to_peers(config_.peer.listen.get());
}

bool Server::may_open_peer_port() {
  if (ring_ == nullptr) return true;
  const auto why =
      judge_peer_port(config_.peer, config_.peer.listen.get(), acl_.requires_password());
  if (!why) return true;
  log_.write(LogLevel::kWarning, "cannot start: " + *why);
  exit_code_.store(kExitBadConfig);
  return false;
}

void Server::make_ring() {
  const auto end = [this](std::string_view why, int exit_code) { fail(why, exit_code); };
  const auto follow = [this](const Topology& topology, NodeIndex self) {
    follow_ring(topology, self);
  };
  certificates_.name_own(membership_.topology.member(membership_.self).founded_with);
  ring_node_ = std::make_unique<RingNode>(
      RingContext{config_, log_, executor_, keyspace_, evictor_, memory_, disks_, certificates_,
                  acl_, channels_, refusals_, tracking_, end, follow},
      std::move(membership_), static_cast<int>(threads_.all().size()));
  for (const auto& thread : threads_.all()) thread->join_ring(*ring_node_);
  ring_.set(ring_node_.get());
  housekeeping_.join_ring(*ring_);
  sentinel_.join_ring(*ring_);
  clients_.join_ring(ring_->self());
  tracking_.join_ring();
  // While a thread runs a script for another node, it does nothing else for the ring.
  const auto limit_scripts = [this] { limits_.script_ms_max = config_.ring.timeout_ms.load(); };
  limit_scripts();
  config_table_.after_change("ring.timeout", limit_scripts);
  const SharedTopology topology = ring_->topology();
  const Topology::Node& own = topology->node(ring_->self());
  log_.write(LogLevel::kNotice, "this is a node of a ring",
             {{"dc", own.dc},
              {"rack", own.rack},
              {"nodes", std::to_string(members_of(*topology))},
              {"incarnation", std::to_string(ring_->identity().incarnation)}});
}

void Server::create_ring(FoundingOrder order, std::function<void(const std::string&)> done) {
  listener_.post([this, order = std::move(order), done = std::move(done)] {
    const std::string why = found_ring_of_one(order);
    done(why.empty() ? "" : "ERR " + why);
  });
}

std::string Server::recall(std::string_view contact, std::string_view peer_address) {
  if (ring_ != nullptr) return "this node is of a ring already";
  if (!transfers_->startup_load().began_empty()) return "this node has started with data";
  fail(keep_recall(config_, contact, peer_address), kExitBadConfig);
  return "";
}

std::string Server::refusal_to_found() {
  if (!kHasReplication) return "this build has no replication";
  if (ring_ != nullptr) return "this node is of a ring already";
  if (disks_.is_reading()) return "the node is still reading its disk; try again later";
  if (replica_mode_.get() != ReplicaMode::State::kOff || !config_.import.source.empty()) {
    return "an import is running: end it with REPLICAOF NO ONE first";
  }
  if (disks_.storage() == nullptr && !config_.rdb.save.empty()) {
    return "a node of a ring loads no RDB file, so a restart would lose the data: restart with "
           "storage.mode = durable first, or for a pure cache send CONFIG SET save \"\"";
  }
  if (disks_.storage() != nullptr && disks_.replica()->clock().has_strayed()) {
    // The stamps run on at nine tenths of the clock's pace.
    return "the clock was ahead when data was written: try again in " +
           std::to_string(disks_.storage()->stamps_ahead_ms() / 100 + 10) +
           " seconds, or import an RDB file of this node into an empty one";
  }
  for (int db = 0; db < keyspace_.database_end(); ++db) {
    if (keyspace_.physical_db(db) == db) continue;
    return "SWAPDB has moved database " + std::to_string(db) +
           ", which a ring cannot do: swap it back first";
  }
  return judge_clock(/*makes_stamps=*/true).value_or("");
}

std::string Server::found_ring_of_one(const FoundingOrder& order) {
  // Even an empty directory takes a moment, and scripts send this as soon as the node answers.
  await_briefly([this] { return !disks_.is_reading(); });
  std::string why;
  const bool was_still = threads_.while_still([&] {
    const auto listen = [&] { return listener_.listen_to_peers(order.listen); };
    why = refusal_to_found();
    if (why.empty())
      why = judge_peer_port(config_.peer, order.listen, acl_.requires_password()).value_or("");
    if (!why.empty()) return;
    why =
        found_ring(order, keyspace_.hash_rule().seed, config_, config_table_, listen, &membership_);
    if (!why.empty()) return;
    make_ring();
    disks_.found_ring(*ring_);
    memory_.follow(ring_->replica().counts());
    transfers_->join_ring(*ring_);
    for (const auto& thread : threads_.all()) {
      thread->join_disks(disks_);
      thread->hold_clients();
    }
    if (const auto error = open_catalog()) fail(*error);
    early_clients_.reset();
    if (shared_ != nullptr) shared_->share_users();
  });
  if (!was_still) return "a long command is running; try again when it has ended";
  if (!why.empty()) return why;
  wake_ring();
  // Until then clients would be told LOADING.
  await_briefly([this] { return ring_->is_ready(); });
  for (const auto& thread : threads_.all()) thread->release_clients();
  return "";
}

}  // namespace dyno
