// SPDX-License-Identifier: Apache-2.0
//
// CLIENT TRACKING with REDIRECT to a client of another node, the *listener*: sends the
// invalidations there (redirect_receiver.h), and regularly calls the roll of the listeners.
//
// If that node does not answer, the redirecting clients are disconnected before it ceases to tell
// the listeners to drop all copies. So none fills a cache that nobody invalidates.
//
// Lane 0's thread, but for what it is as Tracking::Redirects.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "protocol/client_messages.h"
#include "ring/core/node_index.h"
#include "src/clients/tracking.h"

namespace dyno {

class NewsHost;

class RedirectSender final : public Tracking::Redirects {
 public:
  static constexpr int64_t kRollCallUs = 250'000;
  static constexpr int kUnansweredMax = 12;

  explicit RedirectSender(NewsHost& ring);
  ~RedirectSender();

  [[nodiscard]] bool is_elsewhere(uint64_t listener) const override;
  void introduce(uint64_t listener) override;
  void pass_on(uint64_t listener, std::vector<std::string> keys) override;

  void received(NodeIndex from, const InvalidationsTaken& taken);
  void look();

 private:
  struct Link {
    uint64_t session = 0;
    uint64_t number = 0;
    uint32_t incarnation = 0;
    int unanswered = 0;
  };
  struct Unsent {
    std::vector<std::pair<uint64_t, std::vector<std::string>>> items;
    size_t bytes = 0;
  };

  [[nodiscard]] Link& link_to(NodeIndex node);
  void flush();
  void give_up(NodeIndex node);

  NewsHost& ring_;
  const NodeIndex self_;
  uint64_t sessions_;
  int64_t called_us_ = 0;
  std::map<NodeIndex, Link> links_;

  std::mutex mutex_;
  std::map<NodeIndex, Unsent> unsent_;  // Guarded by mutex_.
};

}  // namespace dyno
