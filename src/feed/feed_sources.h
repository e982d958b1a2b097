// SPDX-License-Identifier: Apache-2.0
//
// Answers TRANSFER FEED (feed_plan.h): this node's part in the feeds of all nodes. Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "src/feed/feed_source.h"

namespace dyno {

class FeedSources {
 public:
  FeedSources(Executor& executor, FeedSource::CatchUp catch_up)
      : executor_(executor), catch_up_(std::move(catch_up)), tap_(executor) {}

  // `words` begin with the verb. `ring` is null on a single node.
  void answer(Args words, RingNode* ring, Reply& reply);
  void stop();

 private:
  // Returns the error.
  [[nodiscard]] std::string open(Args words, RingNode* ring);

  Executor& executor_;
  const FeedSource::CatchUp catch_up_;
  WriteTap tap_;
  std::mutex mutex_;  // Guards what follows.
  bool is_stopped_ = false;
  std::map<std::string, std::shared_ptr<FeedSource>, std::less<>> sources_;
};

}  // namespace dyno
