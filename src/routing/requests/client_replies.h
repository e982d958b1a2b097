// SPDX-License-Identifier: Apache-2.0
//
// Keeps replies in the order of their requests. Every request that is not answered at once has a
// place in its client's `pending`; replies that are ready earlier get a place behind it. Clients
// are handed what has arrived once in a turn. Network thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "src/clients/client.h"
#include "src/clients/client_home.h"
#include "src/routing/requests/route_planner.h"

namespace dyno {

// What becomes of a client's request.
enum class Take : uint8_t {
  kHere,    // Run it here, now.
  kTaken,   // The reply was given or will come.
  kParked,  // Not now: the client is parked until its pending replies have arrived.
};

using ReplyPlace = PendingReplies::Place;

// The client's further requests wait until at most `until` of its replies are pending.
inline void hold_pipeline(Client& client, size_t until = 0) {
  client.parked = true;
  client.parked_until = until;
}
// Likewise, and the present request comes again then.
[[nodiscard]] inline Take park(Client& client, size_t until = 0) {
  hold_pipeline(client, until);
  return Take::kParked;
}

// Lets a command run here at once, by a local plan at that level. Without tokens it may use any
// key.
[[nodiscard]] inline Take run_here(const RoutePlanner& planner, Client& client, Level level,
                                   std::span<const Token> tokens, bool only_reads) {
  LedCommand& led = client.led;
  led.is_on = planner.rule(level).has_leader();
  if (!led.is_on) return Take::kHere;
  led.only_reads = only_reads;
  led.is_speculative = false;
  led.level = level;
  led.tokens.assign(tokens.begin(), tokens.end());
  led.commit_wait.begin(planner.leader_states());
  led.messages = &planner.logs().messages();
  return Take::kHere;
}

class ClientReplies {
 public:
  ClientReplies(ClientHome& home, const RoutePlanner& planner) : home_(home), planner_(planner) {}

  // `tokens` are those of the keys that the request touches. See RoutedRequest for the flags.
  [[nodiscard]] ReplyPlace add_place(Client& client, bool write, std::span<const Token> tokens,
                                     bool only_reads = false);
  // A place for no request, to keep the client waiting. It leaves CLIENT REPLY SKIP to the next.
  [[nodiscard]] ReplyPlace add_barrier(Client& client);
  // For replies of commands that have run here: see held_replies.h.
  [[nodiscard]] ReplyPlace add_held(Client& client);
  // Once for each place. `is_counted`: an error has already been counted where it occurred.
  void settle(uint64_t client, const ReplyPlace& place, std::string bytes, bool is_counted = false);
  // The client's places are not settled until each call of the first has had one of the second.
  void hold_back(uint64_t client) { ++held_back_[client].holds; }
  void release(uint64_t client);
  // Answers with an error, given without '-' and line end.
  [[nodiscard]] Take refuse(Client& client, std::string_view error);
  // See SpeculativeReads::note_seen(). Without a place, the request is before all.
  void note_seen(uint64_t client, const PendingReply* place, int64_t written_us);
  // The clients whose reads have become stale. Whoever reads them again takes them out.
  [[nodiscard]] std::vector<uint64_t>& with_stale_reads() { return with_stale_reads_; }
  // Replies that were not ready to be handed over now are.
  void note_ready(uint64_t client) {
    if (answered_.empty() || answered_.back() != client) answered_.push_back(client);
  }
  // Hands complete replies to their clients.
  void flush();

  // Null if the client has gone.
  [[nodiscard]] Client* find_client(uint64_t id) const { return home_.find_client(id); }
  // Of the replies that wait for earlier ones. Whoever holds parts of a reply adds them.
  [[nodiscard]] int64_t& bytes() const { return home_.pending_reply_bytes(); }

 private:
  struct HeldBack {
    size_t holds = 0;
    std::vector<std::pair<ReplyPlace, std::string>> replies;
  };

  ClientHome& home_;
  const RoutePlanner& planner_;
  std::vector<uint64_t> answered_;  // Clients with replies to be handed over.
  std::vector<uint64_t> with_stale_reads_;
  std::unordered_map<uint64_t, HeldBack> held_back_;  // By client.
};

}  // namespace dyno
