// SPDX-License-Identifier: Apache-2.0
//
// The requests that a thread has begun on its lane and that are not answered yet, each with what
// becomes of its answer. Network thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "ring/core/pool.h"
#include "ring/lane.h"
#include "src/config/config.h"
#include "src/peers/host/request_times.h"
#include "src/routing/requests/client_replies.h"
#include "src/routing/requests/client_writers.h"
#include "src/routing/requests/routed_request.h"

namespace dyno {

// Where a reply belongs.
struct OwedReply {
  uint64_t client = 0;
  ReplyPlace place;
  bool only_reads = false;
};

class InFlightRequests {
 public:
  using Then = std::function<void(std::string)>;
  using AllThen = std::function<void(const std::vector<std::string>&)>;

  // Takes the requests whose keys have moved apart, but for pops and those of send().
  class Rerouter {
   public:
    // `then` gets a reply for each command; for a transaction, only the last.
    virtual void reroute(RoutedRequest request, uint64_t client, AllThen then) = 0;

   protected:
    ~Rerouter() = default;
  };

  // Takes the compactions that requests have left undone, before their replies are passed on.
  class Compactor {
   public:
    // REQUIRES: neither is empty.
    virtual void compact(std::vector<DueCompaction> due, std::span<const uint64_t> clients) = 0;

   protected:
    ~Compactor() = default;
  };

  InFlightRequests(Lane& lane, const Config& config, ClientReplies& replies,
                   const ClientWriters& writers)
      : lane_(lane), config_(config), replies_(replies), writers_(writers) {}

  void set_rerouter(Rerouter& rerouter) { rerouter_ = &rerouter; }
  void set_compactor(Compactor& compactor) { compactor_ = &compactor; }

  // None of these is answered before it returns.
  // The reply goes to its place as it is.
  void forward(uint64_t client, ReplyPlace place, RoutedRequest request);
  // The request has several commands. Their replies go to these places, in order.
  void forward_group(std::vector<OwedReply> owed, RoutedRequest request);
  // One step of a client's command: `then` gets the reply. Returns the id of the request.
  uint64_t ask(uint64_t client, RoutedRequest request, Then then);
  // Calls `then` with the replies, in the order of the requests, once all have come. REQUIRES: at
  // least one.
  void ask_all(uint64_t client, std::vector<RoutedRequest> requests, AllThen then);
  // For a transaction over several owners: `then` gets the answer as it is. `writer` is the client
  // for which it changes data, and `reader` the one for which it locks; either may be 0.
  void send(Request request, uint64_t writer, uint64_t reader, Then then);
  // See Coordinator::withdraw(). REQUIRES: an unanswered request of the kind kPop.
  void withdraw(uint64_t id);
  // The whole answer, but for its bytes. Only for a `then` of ask(), while it is called.
  [[nodiscard]] const Outbox::Answer& present_answer() const { return *present_answer_; }

  // Handles the lane's answer to a request that was begun here.
  void answer(Outbox::Answer& answer, int64_t now_us);

  // The bytes of unanswered requests, and of replies that wait for earlier ones.
  [[nodiscard]] int64_t pending_bytes() const {
    return replies_.bytes() + static_cast<int64_t>(lane_.coordinator().unanswered_bytes());
  }
  // They exceed ring.pending_limit.
  [[nodiscard]] bool is_full() const {
    return pending_bytes() > config_.ring.pending_bytes_max.load();
  }
  // A write of that size would only use up its time behind a full window (write_window.h),
  // which its pipeline helps to fill with `earlier` requests.
  [[nodiscard]] bool would_queue(size_t bytes, size_t earlier) const {
    constexpr WriteWindowLimits kLimits;
    return bytes >= kLimits.large_bytes && bytes * earlier >= kLimits.bytes_min &&
           lane_.coordinator().unanswered_bytes() > kLimits.bytes_max;
  }
  [[nodiscard]] const RequestTimes& times() const { return times_; }
  [[nodiscard]] RequestTimes& times() { return times_; }

 private:
  [[nodiscard]] int64_t timeout_us(std::string_view command) const;

  struct Step {
    uint64_t client;
    bool only_reads;
    Then then;
    bool is_plain = false;  // Its answer is not reworded.
  };
  using Receiver = std::variant<std::monostate, OwedReply, std::vector<OwedReply>, Step>;
  struct Unanswered {
    void reset() { receiver = std::monostate(); }

    Receiver receiver;
    int64_t since_us = kNever;  // kNever: it may block, and is not timed.
    Level level = Level::kDcOne;
    bool write = false;
    RoutedRequest::Kind kind = RoutedRequest::Kind::kCommand;
  };

  uint64_t begin(Receiver&& receiver, RoutedRequest&& request);
  // `writer` is the node that has run a write for the request; kNoNode: there is none to note.
  void deliver(const OwedReply& owed, NodeIndex writer, Outbox::Answer& answer);
  void deliver(const std::vector<OwedReply>& group, NodeIndex writer, const Outbox::Answer& answer);
  void deliver(const Step& step, NodeIndex writer, Outbox::Answer& answer);
  void reroute(Unanswered unanswered, Request request);
  // REQUIRES: they are of one client.
  void reroute(const std::vector<OwedReply>& group, RoutedRequest request);
  // Tells the clients' speculative reads of the last atomic write that the request may have seen.
  void note_seen(const Receiver& receiver, int64_t written_us);
  [[nodiscard]] static std::vector<uint64_t> clients_of(const Receiver& receiver);
  void note_writer(uint64_t client, NodeIndex writer);

  Lane& lane_;
  const Config& config_;
  ClientReplies& replies_;
  const ClientWriters& writers_;
  Rerouter* rerouter_ = nullptr;
  Compactor* compactor_ = nullptr;
  Pool<Unanswered> unanswered_;  // By the id of the request.
  const Outbox::Answer* present_answer_ = nullptr;
  RequestTimes times_;
};

}  // namespace dyno
