// SPDX-License-Identifier: Apache-2.0
//
// The configuration of a node that RING CREATE has made a founder is that of a single node. With a
// new disk it knows nothing of its ring, opens no peer port, and would serve as a second, empty
// database. So while the founder is down, the other members call the address at which it served
// clients, as its clients do, and send RING RECALL. A single node that has started empty then ends,
// and does not start again until it is told to join.
//
// Anyone may answer at that address, so no password goes there. If one is asked for, the member
// sends RING RECALL-PROVEN, and answers the founder's challenge with peer.secret, or else with a
// signature by its certificate.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "ring/core/view.h"
#include "src/config/config.h"
#include "src/os/tls_signature.h"
#include "src/stats/log.h"

namespace dyno {

class RingNode;
class ServerLink;

// What a member says in RING RECALL-PROVEN.
struct RecallClaim {
  std::string_view contact;
  std::string_view peer_address;
  std::string_view dc;
  std::string_view rack;
};

// For the founder. One challenge does for a process, which ends at the first recall that works.
[[nodiscard]] const std::string& recall_challenge();
// A proof by the secret has no certificates.
[[nodiscard]] bool is_recall_proven(const Config& config, const RecallClaim& claim,
                                    const TlsSignature& proof);

// For the founder: notes the recall in its directory, and returns the text for the operator.
[[nodiscard]] std::string keep_recall(const Config& config, std::string_view contact,
                                      std::string_view peer_address);
// That text, if an earlier process was recalled; otherwise empty.
[[nodiscard]] std::string recall_in_directory(const Config& config);

// For the members. It has a thread of its own.
class FounderRecall {
 public:
  FounderRecall(const Config& config, const Log& log, const RingNode& ring);
  ~FounderRecall();

 private:
  void look(const View& view);
  void remember(const std::string& clients);
  void call(const std::string& contact, const std::string& peer_address);
  // Returns the last reply.
  [[nodiscard]] std::optional<std::string_view> prove(ServerLink& link,
                                                      const RecallClaim& claim) const;

  const Config& config_;
  const Log& log_;
  const RingNode& ring_;
  const std::string path_;  // Of the file with `clients_`; empty unless the node is durable.
  std::string clients_;     // Where the founder has served last, as host:port.
  std::string told_;        // The last answer that was logged.
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace dyno
