// SPDX-License-Identifier: Apache-2.0
//
// Drives the catalog of a node with ring.scope = "ring" (ring/membership/catalog_exchange.h): puts
// into effect what arrives, stores it, gives its clients the turn one after another, and tells when
// other nodes have a change. All that happens on a thread of its own, since it may compile
// libraries and wait for the disk.
//
//   a record on disk := entries:list     as in a kCatalog
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "ring/core/view.h"
#include "ring/membership/catalog_exchange.h"
#include "src/os/side_thread.h"
#include "src/peers/host/catalog_access.h"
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
  // This node must stop serving if it may have missed the revocation of a user.
  [[nodiscard]] virtual bool guards_users() const = 0;
  // See CatalogAccess. Any thread.
  [[nodiscard]] virtual bool is_change(const CommandSpec& spec, Args args) const = 0;

 protected:
  ~CatalogContents() = default;
};

class CatalogKeeper final : public CatalogAccess {
 public:
  using Send = std::function<void(NodeIndex node, std::string message)>;

  // Whether the levels of the ring refuse requests without a majority.
  using NeedsLeaders = std::function<bool(const View&)>;

  CatalogKeeper(const RingState& ring, uint64_t process, const Log& log, Send send,
                NeedsLeaders needs_leaders);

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
  // Calls `then` when the nodes that are up have all earlier changes, or the time is over. Those of
  // a turn must also be safe, and those of users must hold everywhere. It gets the error for the
  // client; empty if there is none.
  using Then = std::function<void(std::string error)>;
  void await(int64_t timeout_ms, Then then, std::shared_ptr<CatalogTurn> turn = nullptr);

  // CatalogAccess.
  [[nodiscard]] bool is_change(const CommandSpec& spec, Args args) const override {
    return contents_ != nullptr && contents_->is_change(spec, args);
  }
  void request_turn(int64_t timeout_ms, TurnThen then) override;
  void await_lease(int64_t timeout_ms, Then then) override;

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
    std::shared_ptr<CatalogTurn> turn = {};
    int64_t safe_us = kNever;  // Since when its changes are safe.
  };
  struct TurnRequest {
    int64_t end_us = 0;
    TurnThen then;
  };
  struct Turn {
    uint64_t number = 0;  // 0: it is only requested.
    std::weak_ptr<CatalogTurn> given = {};
    int64_t lapses_us = kNever;
    bool changes_users = false;
    bool changes_default_user = false;
  };

  void post(std::function<void()> task);
  // Precedes each task.
  void follow_members();
  // Follows each task.
  void conclude();
  void store();
  [[nodiscard]] std::vector<std::vector<NodeIndex>> voters() const;
  // Nothing has answered for long, so a request need not wait.
  [[nodiscard]] bool lacks_majority(const View& view) const;
  void advance_turn(Now now, const View& view);
  void end_turn();
  // False if it goes on.
  [[nodiscard]] bool end_wait(Now now, Wait& wait);
  [[nodiscard]] std::string trouble_of(const Wait& wait) const;

  const RingState& ring_;
  const Log& log_;
  const Send send_;
  const NeedsLeaders needs_leaders_;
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
  bool has_leases_ = false;               // The nodes of the ring keep them, if they have users.
  std::optional<uint64_t> open_edition_;  // The last with which this node needed none.
  std::deque<TurnRequest> turn_requests_;
  std::optional<Turn> turn_;
  uint64_t turns_ = 0;
  std::vector<Wait> waits_;
  std::vector<Wait> lease_waits_;
  std::vector<NodeIndex> told_outsiders_;

  SideThread thread_;
  // A client, and with it a turn, may outlive the keeper.
  const std::shared_ptr<CatalogKeeper*> self_ = std::make_shared<CatalogKeeper*>(this);
};

}  // namespace dyno
