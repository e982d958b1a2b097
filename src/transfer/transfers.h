// SPDX-License-Identifier: Apache-2.0
//
// All the ways in which a node's data comes from Redis and goes back to it: starts and stops them.
// Any thread may use the parts.
#pragma once

#include <string>

#include "src/feed/feed_sources.h"
#include "src/transfer/export/rdb_downloads.h"
#include "src/transfer/export/rdb_saver.h"
#include "src/transfer/import/follower.h"
#include "src/transfer/import/startup_load.h"

namespace dyno {

class Transfers {
 public:
  Transfers(const TransferContext& context, ConfigTable& config_table);

  // When the node serves, after its startup load.
  void start();
  // The single node has founded a ring. REQUIRES: no import runs.
  void join_ring(RingNode& ring) {
    context_.ring.set(&ring);
    saver_.follow_rules();
  }
  // While the network threads still run.
  void stop();

  // The error for a command that would save the data, while that is incomplete; otherwise empty.
  [[nodiscard]] std::string refusal_to_save() const;
  // Whether a shutdown must write the RDB file first, unless it is told otherwise.
  [[nodiscard]] bool saves_at_end() const;

  [[nodiscard]] const TransferContext& context() const { return context_; }
  [[nodiscard]] StartupLoad& startup_load() { return startup_load_; }
  [[nodiscard]] Follower& follower() { return follower_; }
  [[nodiscard]] RdbSaver& saver() { return saver_; }
  [[nodiscard]] RdbDownloads& downloads() { return downloads_; }

 private:
  TransferContext context_;
  FeedSources sources_;
  StartupLoad startup_load_{context_};
  Follower follower_{context_};
  RdbSaver saver_{context_, [this] { return refusal_to_save(); }};
  RdbDownloads downloads_{context_};
};

}  // namespace dyno
