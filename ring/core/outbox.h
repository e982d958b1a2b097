// SPDX-License-Identifier: Apache-2.0
//
// What the machines of a lane want the driver to do. The lane's thread drains it in every turn.
//
// Bytes for one link must be sent in order. Before a link is closed, its bytes are sent as far as
// that is possible without waiting.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/note.h"
#include "ring/core/request.h"
#include "ring/core/topology.h"

namespace dyno {

// A link that another node dialed. The driver numbers them, uniquely while the process runs.
using LinkId = uint64_t;

class ReadLease;
struct LeaderStates;

struct Outbox {
  // Run this command here, then call Lane::ran().
  struct Run {
    uint64_t run = 0;
    LinkId link = 0;  // On which it came, and its reply goes; 0: it is of this node's clients.
    bool write = false;
    // Not null: its writes go into the logs of these (ring/consensus/proposals/leader_state.h).
    std::shared_ptr<const LeaderStates> leader_states;
    // Not null: each of its commands needs this lease, or else all go back.
    std::shared_ptr<ReadLease> lease;
    uint64_t request_id = 0;     // For CommitWait::begin().
    bool runs_all_keys = true;   // Otherwise some keys that this node holds have another leader.
    bool may_go_back = false;    // See Coordinator::hand_back().
    bool has_come_late = false;  // See Request.
    // By then the node that has sent it gives up. A command that has to wait must not begin later:
    // it would undo what its client has written since.
    int64_t begins_by_us = kNever;
    std::string context;
    std::string command;
    // The lane needs its frames, even those that are in a log.
    bool keeps_frames = false;
    // The keys it touches, for prefetching; valid until ran().
    std::span<const RequestKey> keys;
  };
  // The answer to a request passed to Lane::begin(). `outcome` says whether it was applied; `bytes`
  // is the command's reply, or an error. `writer` is the node that ran a write, if it was another.
  struct Answer {
    uint64_t request = 0;
    Outcome outcome = Outcome::kDone;
    std::string bytes;
    NodeIndex writer = kNoNode;
    // With kMovedError: the request, which has not run. With kUnknown: a pop that has a request ID.
    std::shared_ptr<Request> returned = {};
    Quiet quiet = {};
    bool was_served = false;  // It has waited for its element.
  };
  // What a client of another node has published, for this node's subscribers.
  struct Publication {
    bool sharded = false;
    std::string channel;
    std::string message;
  };
  // A message of protocol/figure_messages.h, or of client_messages.h.
  struct Figures {
    NodeIndex from = kNoNode;
    MessageKind kind{};
    std::string body;
  };
  struct Dial {
    NodeIndex node = kNoNode;
    PeerAddress address;
  };
  struct Close {
    LinkId link = 0;
    std::string reason;  // For the log.
  };

  // A write of `origin` that the replica `by` cannot apply; for the log.
  struct Refusal {
    NodeIndex origin = kNoNode;
    NodeIndex by = kNoNode;
    std::string reason;
  };

  std::vector<Dial> dials;  // Dial these nodes, then call Lane::dialed() or dial_failed().
  std::vector<std::pair<NodeIndex, std::string>> hangups;  // Close the lane's own link, and why.
  std::vector<Close> closes;
  // Bytes to send, by link. Entries may be empty.
  std::map<NodeIndex, std::string> to_nodes;  // On the lane's own links.
  std::map<LinkId, std::string> to_links;     // On links that other nodes dialed.
  // Some of those bytes prove that this node is alive, and must not wait for `runs`.
  bool is_urgent = false;
  std::vector<Run> runs;
  std::vector<uint64_t> withdrawn;  // If these runs wait for an element, end them as at a timeout.
  std::vector<Answer> answers;
  std::vector<Publication> publications;
  std::vector<std::pair<NodeIndex, std::string>> catalog_news;  // For CatalogExchange::received().
  std::vector<Figures> figures;
  std::vector<Figures> client_news;
  std::vector<Refusal> refusals;
  std::vector<Note> notes;  // For the steward, or for lanes.

  [[nodiscard]] bool empty() const {
    auto is_empty = [](const auto& entry) { return entry.second.empty(); };
    return dials.empty() && hangups.empty() && closes.empty() && runs.empty() && answers.empty() &&
           withdrawn.empty() && publications.empty() && refusals.empty() && notes.empty() &&
           catalog_news.empty() && figures.empty() && client_news.empty() &&
           std::all_of(to_nodes.begin(), to_nodes.end(), is_empty) &&
           std::all_of(to_links.begin(), to_links.end(), is_empty);
  }
  // Keeps the links' buffers for reuse, unless they are large.
  void clear() {
    dials.clear();
    hangups.clear();
    closes.clear();
    is_urgent = false;
    runs.clear();
    withdrawn.clear();
    answers.clear();
    publications.clear();
    catalog_news.clear();
    figures.clear();
    client_news.clear();
    refusals.clear();
    notes.clear();
    auto empty = [](auto& buffers) {
      std::erase_if(buffers,
                    [](const auto& entry) { return entry.second.capacity() > kKeptBytes; });
      for (auto& [to, bytes] : buffers) bytes.clear();
    };
    empty(to_nodes);
    empty(to_links);
  }

  static constexpr size_t kKeptBytes = size_t{64} << 10;
};

}  // namespace dyno
