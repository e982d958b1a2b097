// SPDX-License-Identifier: Apache-2.0
//
// The thread on which clients live, as seen by the code that has something for them: messages,
// replies of other nodes, orders to leave. ClientHome implements it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "src/clients/channels.h"
#include "src/clients/client.h"

namespace dyno {

class ClientHome {
 public:
  // --- Any thread ---

  virtual void post(std::function<void()> task) = 0;
  // Calls act(home, client) on the thread where the client lives, after its current command; not at
  // all if it has left. `size`: bytes held until then; false if they are too many.
  using Act = std::function<void(ClientHome&, Client&)>;
  virtual void reach(uint64_t id, Act act) = 0;
  [[nodiscard]] virtual bool try_reach(uint64_t id, size_t size, Act act) = 0;
  // Closes a client after its current command.
  virtual void close_client(uint64_t id, CloseReason reason) = 0;
  // The same if the client listens to something that its user may not hear.
  virtual void judge_listener(uint64_t id) = 0;
  // CLIENT KILL, and CLIENT UNBLOCK, which is false if the client does not wait. One that waits on
  // this node takes no element after they have returned.
  virtual void kill(const ClientFacts& facts) = 0;
  [[nodiscard]] virtual bool unblock(const ClientFacts& facts, Unblocking how) = 0;
  // Delivers a message to those of these clients that still listen by then. False when it was
  // dropped because the thread is too far behind.
  [[nodiscard]] virtual bool deliver(std::shared_ptr<const Publication> publication,
                                     std::vector<uint64_t> listeners) = 0;
  // The same with a line for a monitor.
  [[nodiscard]] virtual bool show(uint64_t id, std::string line) = 0;
  // True when the backlog is so long that publishers should wait.
  [[nodiscard]] virtual bool is_late() const = 0;

  // --- This thread only ---

  [[nodiscard]] virtual Client* find_client(uint64_t id) = 0;
  [[nodiscard]] bool has_client(uint64_t id) { return find_client(id) != nullptr; }
  // A message that is no reply stands behind the replies that the client is owed.
  virtual void send_message(Client& client, std::string_view bytes) = 0;
  // The client has replies from the ring.
  virtual void hand_over_pending(uint64_t id) = 0;
  // The client's blocking command waits by way of the ring, until its reply is handed over.
  virtual void begin_ring_pop(Client& client) = 0;
  // A place for a reply that is not ready; the bytes of all of them, and of those behind them.
  [[nodiscard]] PendingReplies::Place make_place() {
    return std::make_shared<PendingReply>(pending_reply_bytes_);
  }
  [[nodiscard]] int64_t& pending_reply_bytes() { return pending_reply_bytes_; }

 protected:
  ~ClientHome() = default;

 private:
  int64_t pending_reply_bytes_ = 0;  // Outlives all members of a home that hold pending replies.
};

}  // namespace dyno
