// SPDX-License-Identifier: Apache-2.0
//
// A home of clients without a thread: it keeps the messages that it is given.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "src/clients/client_home.h"

namespace dyno {

class IdleHome final : public ClientHome {
 public:
  void post(std::function<void()> task) override { task(); }
  void reach(uint64_t, Act) override {}
  bool try_reach(uint64_t, size_t, Act) override { return true; }
  void close_client(uint64_t, CloseReason) override {}
  void judge_listener(uint64_t) override {}
  void kill(const ClientFacts&) override {}
  bool unblock(const ClientFacts&, Unblocking) override { return false; }
  bool deliver(std::shared_ptr<const Publication> publication, std::vector<uint64_t>) override {
    messages.push_back(publication->bytes);
    return true;
  }
  bool show(uint64_t, std::string line) override {
    messages.push_back(std::move(line));
    return true;
  }
  bool is_late() const override { return lags; }
  Client* find_client(uint64_t) override { return nullptr; }
  void send_message(Client&, std::string_view bytes) override { messages.emplace_back(bytes); }
  void hand_over_pending(uint64_t) override {}
  void begin_ring_pop(Client&) override {}

  std::vector<std::string> messages;
  bool lags = false;
};

}  // namespace dyno
