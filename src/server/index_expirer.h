// SPDX-License-Identifier: Apache-2.0
//
// Drops each TEMPORARY index, with its documents, when nobody has named it or written one of its
// keys for its time. It does so as a client of its own node.
//
// On a ring, each node tells the catalog now and then that an index is in use, and the first node
// decides. The time begins anew whenever some node could not have told, and at a restart.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "src/transfer/formats/transfer_context.h"

namespace dyno {

class Transfers;
namespace search {
class Indexes;
class LiveIndex;
}  // namespace search

class IndexExpirer {
 public:
  // Once the node serves clients.
  IndexExpirer(const search::Indexes& indexes, Transfers& transfers);
  ~IndexExpirer();

 private:
  // Its times are monotonic.
  struct Watch {
    std::weak_ptr<search::LiveIndex> index;
    uint64_t activity = 0;
    int64_t used_us = 0;
    bool is_untold = false;
    bool tells = false;  // With the next news.
    int64_t told_us = 0;
    // The catalog's thread sets this to when any node has last told of a use, in Unix time.
    std::shared_ptr<std::atomic<int64_t>> told_ms = std::make_shared<std::atomic<int64_t>>(0);
    int64_t seen_told_ms = 0;
  };

  using Watches = std::map<std::string, Watch>;

  void run();
  void exchange_news(Watches* watches) const;
  [[nodiscard]] bool is_due(const search::LiveIndex& index, Watch* watch) const;
  // Whether this is the first node of its ring, and hears from all others.
  [[nodiscard]] bool decides_for_ring() const;
  void drop(const search::LiveIndex& index, const std::string& token) const;

  const search::Indexes& indexes_;
  Transfers& transfers_;
  const TransferContext& context_;
  std::mutex mutex_;
  std::condition_variable stopped_;
  std::atomic<bool> is_stopped_{false};
  std::thread thread_;
};

}  // namespace dyno
