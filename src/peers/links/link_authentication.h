// SPDX-License-Identifier: Apache-2.0
//
// Keeps the links of one lane to those whose other end has proven peer.secret (link_proof.h). The
// lane sees no byte of a link before that. For the lane's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/config/config.h"
#include "src/peers/links/peer_link.h"

namespace dyno {

class LinkAuthentication {
 public:
  // How long a link outlives the secret that it has proven, so that it can prove the next one.
  static constexpr int64_t kGraceUs = 3'000'000;

  explicit LinkAuthentication(const Config::Peer& config) : config_(config) {}

  // This node's own link has connected. What the lane sends on it waits for the handshake.
  void dialed(PeerLink& link);
  // A connection of this node has ended. Returns why, if that is likely to be the secret.
  [[nodiscard]] std::optional<std::string> lost(const PeerLink& link);

  struct Verdict {
    bool passes = false;  // What is left of the input is the lane's.
    std::string refusal;  // Not empty: the link must be closed.
  };
  // For all input of all links.
  [[nodiscard]] Verdict take(PeerLink& link);

  // Regularly: reads the settings again, and then judges the links that the lane has. Returns why
  // one must be closed.
  void look();
  [[nodiscard]] std::optional<std::string> review(PeerLink& link, int64_t now_us) const;

 private:
  [[nodiscard]] Verdict shake_hands(PeerLink& link);

  const Config::Peer& config_;
  std::vector<std::string> secrets_;    // As of the last look().
  std::set<NodeIndex> without_secret_;  // Their next link needs no proof, if that is allowed.
};

}  // namespace dyno
