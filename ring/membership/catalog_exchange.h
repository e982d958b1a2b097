// SPDX-License-Identifier: Apache-2.0
//
// Keeps a node's catalog equal to those of its peers. A machine (ring/core/machine.h).
//
// Every message says which edition the sender's catalog has, its digest, and up to which edition
// the sender has the receiver's. A change is pushed to all peers. A node that finds itself behind
// pulls, from one peer at a time and piece by piece; equal digests spare it that. Messages are
// repeated regularly, so any of them may be lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/membership/catalog.h"
#include "ring/membership/catalog_quorum.h"

namespace dyno {

class CatalogExchange {
 public:
  static constexpr int64_t kRepeatUs = 250 * kMicrosPerMs;
  static constexpr size_t kPieceBytes = size_t{256} << 10;
  // How long a pull may stay unanswered, and how long a starting node looks for peers.
  static constexpr int64_t kPatienceUs = 2000 * kMicrosPerMs;
  // How long it waits for one that is up and brings nothing.
  static constexpr int64_t kStallUs = 10'000 * kMicrosPerMs;

  // `process` differs from that of all earlier processes of this node, and from 0.
  CatalogExchange(Catalog& catalog, NodeIndex self, uint64_t process,
                  const std::vector<NodeIndex>& peers);

  [[nodiscard]] CatalogQuorum& quorum() { return quorum_; }
  [[nodiscard]] const CatalogQuorum& quorum() const { return quorum_; }

  // The members of the ring have changed.
  void set_peers(const std::vector<NodeIndex>& peers);
  // A link to or from the peer has come up. `shares`: it keeps a catalog.
  void greeted(NodeIndex node, bool shares);
  void set_up(NodeIndex node, bool is_up) { peers_.at(node).is_up = is_up; }
  // The body of a kCatalog. False if it is broken.
  [[nodiscard]] bool received(Now now, NodeIndex from, std::string_view body);
  // Sends what has changed after this edition, and asks those that lag what they have.
  void push(uint64_t since);
  // To be called more often than kRepeatUs, from when the node can reach its peers.
  void handle_timeout(Now now);
  // Whole messages, by receiver. They confirm what was merged, so apply and store that first.
  // See CatalogQuorum::advance() for `keeps_lease`.
  [[nodiscard]] std::map<NodeIndex, std::string> drain(Now now, bool keeps_lease = false);

  // Since its start, this node has got what the ring has, or has found nobody to get it from.
  [[nodiscard]] bool is_current() const { return is_current_; }
  // It is current, and not just for want of an answer.
  [[nodiscard]] bool has_heard() const;
  // The peers that are up and keep a catalog, but have not confirmed this edition.
  [[nodiscard]] std::vector<NodeIndex> lagging(uint64_t edition) const;
  // The same for those that are down.
  [[nodiscard]] std::vector<NodeIndex> absent(uint64_t edition) const;
  // As of its last greeting.
  [[nodiscard]] bool keeps_none(NodeIndex node) const {
    return !peers_.at(node).shares.value_or(true);
  }
  // Those that are up and keep none.
  [[nodiscard]] std::vector<NodeIndex> outsiders() const;

 private:
  struct Peer {
    // What is known of its present process.
    struct Process {
      uint64_t id = 0;  // 0: not heard from.
      uint64_t edition = 0;
      uint64_t digest = 0;     // Of that edition.
      uint64_t merged = 0;     // This node has its changes up to here,
      uint64_t confirmed = 0;  // and it has this node's.
      bool is_current = false;
    };

    [[nodiscard]] bool is_ahead() const { return process.merged < process.edition; }
    [[nodiscard]] bool is_pulled() const {
      return process.id != 0 && process.merged >= first_edition;
    }

    std::optional<bool> shares;  // Nothing: not greeted yet.
    bool is_up = false;
    Process process;
    uint64_t first_edition = 0;  // Of the process, when it was first heard.
    bool is_due = false;
    std::optional<uint64_t> owed_since;
  };

  void look_at_start(Now now);
  // The peer to ask now, or kNoNode.
  [[nodiscard]] NodeIndex begin_pull(Now now);

  Catalog& catalog_;
  const uint64_t process_;
  CatalogQuorum quorum_;
  std::map<NodeIndex, Peer> peers_;
  NodeIndex pulled_from_ = kNoNode;  // Last.
  int64_t next_pull_us_ = 0;
  int64_t next_repeat_us_ = 0;
  std::optional<int64_t> progress_us_;  // The start, or when a piece came last.
  bool is_current_ = false;
};

}  // namespace dyno
