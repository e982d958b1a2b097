// SPDX-License-Identifier: Apache-2.0
//
// Drives the catalog of a node with ring.scope = "ring" (ring/membership/catalog_exchange.h): puts
// into effect what arrives, stores it, and tells when other nodes have a change. All that happens
// on a thread of its own, since it may compile libraries and wait for the disk.
//
//   a record on disk := entries:list     as in a kCatalog
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "ring/core/view.h"
#include "ring/membership/catalog_exchange.h"
#include "src/os/side_thread.h"
#include "src/peers/host/ring_state.h"
#include "src/stats/log.h"

namespace dyno {

class Storage;

// What the entries stand for. Called by one thread at a time; all may change the catalog.
class CatalogContents {
 public:
  // At the start, when the stored entries have been merged.
  virtual void begin(Catalog& catalog) = 0;
  virtual void apply(Catalog& catalog, const Catalog::Names& merged) = 0;
  // After each task, once the catalog is current. See CatalogExchange::has_heard().
  virtual void note_current(Catalog& catalog, bool has_heard) = 0;

 protected:
  ~CatalogContents() = default;
};

class CatalogKeeper {
 public:
  using Send = std::function<void(NodeIndex node, std::string message)>;

  CatalogKeeper(const RingState& ring, uint64_t process, const Log& log, Send send);

  // Before the network threads start. `storage` is null on a node that is not durable. Returns why
  // the stored catalog cannot be read.
  [[nodiscard]] std::optional<std::string> start(CatalogContents& contents, Storage* storage);
  // From its return on, nothing is called or stored any more.
  void stop();

  void greeted(NodeIndex node, bool shares);
  void received(NodeIndex from, std::string body);
  // Every tenth of a second.
  void look();

  // Runs `edit` after all earlier ones, and sends what it has changed.
  void change(std::function<void(Catalog&)> edit);
  // Calls `then` when the nodes that are up have all earlier changes, or the time is over. It gets
  // what does not hold; empty if all does.
  using Then = std::function<void(std::string trouble)>;
  void await(int64_t timeout_ms, Then then);

  // See CatalogExchange.
  [[nodiscard]] bool is_current() const { return is_current_.load(); }
  // The disk had a catalog at the start.
  [[nodiscard]] bool is_restored() const { return is_restored_; }
  // As of the node's last greeting.
  [[nodiscard]] bool is_shared_by(NodeIndex node) const { return shares_[node].load(); }

  struct Figures {
    std::atomic<uint64_t> entries{0};
    std::atomic<uint64_t> lagging{0};
    std::atomic<uint64_t> outsiders{0};
  };
  [[nodiscard]] const Figures& figures() const { return figures_; }

 private:
  struct Wait {
    uint64_t edition = 0;
    int64_t end_us = 0;
    Then then;
  };

  void post(std::function<void()> task);
  // Precedes each task.
  void follow_members();
  // Follows each task.
  void conclude();
  void store();
  [[nodiscard]] std::string trouble_of(const Wait& wait) const;

  const RingState& ring_;
  const Log& log_;
  const Send send_;
  CatalogContents* contents_ = nullptr;
  Storage* storage_ = nullptr;
  bool is_restored_ = false;
  std::vector<std::atomic<bool>> shares_;  // By node.
  std::atomic<bool> is_current_{false};
  Figures figures_;

  std::mutex mutex_;  // Held while a task runs; guards what follows.
  bool is_running_ = false;
  uint32_t epoch_;  // Of peers_.
  std::vector<NodeIndex> peers_;
  Catalog catalog_;
  CatalogExchange exchange_;
  std::optional<uint64_t> stored_edition_;
  std::string store_failure_;
  int64_t next_store_us_ = 0;
  std::vector<Wait> waits_;
  std::vector<NodeIndex> told_outsiders_;

  SideThread thread_;
};

}  // namespace dyno
