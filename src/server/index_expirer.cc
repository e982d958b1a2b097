// SPDX-License-Identifier: Apache-2.0
#include "src/server/index_expirer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/search/index/indexes.h"
#include "src/clients/client_pause.h"
#include "src/os/named_thread.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/ring_node.h"
#include "src/search/index_access.h"
#include "src/transfer/formats/server_link.h"
#include "src/transfer/transfers.h"

namespace dyno {

IndexExpirer::IndexExpirer(const search::Indexes& indexes, Transfers& transfers)
    : indexes_(indexes),
      transfers_(transfers),
      context_(transfers.context()),
      thread_(start_thread("index-expiry", [this] { run(); })) {}

IndexExpirer::~IndexExpirer() {
  std::unique_lock lock(mutex_);
  is_stopped_.store(true);
  stopped_.notify_one();
  lock.unlock();
  thread_.join();
}

void IndexExpirer::run() {
  Watches watches;
  std::unique_lock lock(mutex_);
  while (!stopped_.wait_for(lock, std::chrono::seconds(1), [this] { return is_stopped_.load(); })) {
    lock.unlock();
    std::erase_if(watches, [](const auto& each) { return each.second.index.expired(); });
    for (const search::SharedIndex& index : indexes_.all()) {
      if (index->definition()->idle_s == 0) continue;
      Watch& watch = watches[index->definition()->name];
      if (watch.index.lock() != index) watch = {.index = index, .used_us = monotonic_us()};
      const std::string token = expiry_token(*index);
      if (!is_due(*index, &watch)) continue;
      drop(*index, token);
      watch.used_us = monotonic_us();
    }
    exchange_news(&watches);
    lock.lock();
  }
}

void IndexExpirer::exchange_news(Watches* watches) const {
  const RingNode* ring = context_.ring;
  if (ring == nullptr || ring->catalog() == nullptr || watches->empty()) return;
  ring->catalog()->change([all = *watches](Catalog& catalog) {
    constexpr int64_t kKeptMs = 600'000;
    const int64_t now_ms = unix_time_ms();
    bool has_told = false;
    for (const auto& [name, watch] : all) {
      if (watch.tells) catalog.put(CatalogKind::kIndexUse, name, "", now_ms);
      has_told |= watch.tells;
      watch.told_ms->store(catalog.changed_ms(CatalogKind::kIndexUse, name));
    }
    if (!has_told) return;
    // Old news has been heard, and may be of indexes that are gone.
    for (const CatalogEntry& entry : catalog.existing(CatalogKind::kIndexUse)) {
      if (now_ms - catalog.changed_ms(CatalogKind::kIndexUse, entry.name) < kKeptMs) continue;
      return catalog.raise_floor(CatalogKind::kIndexUse, entry.stamp);
    }
  });
  for (auto& [name, watch] : *watches) watch.tells = false;
}

bool IndexExpirer::is_due(const search::LiveIndex& index, Watch* watch) const {
  constexpr int64_t kSecondUs = 1'000'000;
  // For two looks, and the way of the news.
  constexpr int64_t kNewsUs = 3 * kSecondUs;
  const int64_t now_us = monotonic_us();
  const int64_t idle_us = index.definition()->idle_s * kSecondUs;
  const uint64_t activity = index.uses() + index.backlog()->moment();
  // While the node follows a source, that one decides.
  if (std::exchange(watch->activity, activity) != activity ||
      transfers_.follower().status().phase != ImportStatus::Phase::kNone ||
      context_.pause.is_on()) {
    watch->used_us = now_us;
    watch->is_untold = true;
  }
  const RingNode* ring = context_.ring;
  if (ring == nullptr) return now_us - watch->used_us >= idle_us;
  if (ring->catalog() == nullptr) return false;
  const int64_t silence_us = idle_us / 10;
  if (watch->is_untold && now_us - watch->told_us >= silence_us) {
    watch->is_untold = false;
    watch->tells = true;
    watch->told_us = now_us;
  }
  const int64_t told_ms = std::max(watch->seen_told_ms, watch->told_ms->load());
  if (std::exchange(watch->seen_told_ms, told_ms) != told_ms || !decides_for_ring()) {
    watch->used_us = now_us;
  }
  return now_us - watch->used_us >= idle_us + silence_us + kNewsUs;
}

bool IndexExpirer::decides_for_ring() const {
  const RingNode& ring = *context_.ring;
  const SharedView view = ring.view();
  const SharedTopology topology = ring.topology();
  for (NodeIndex node = 0; node < topology->nodes().size(); ++node) {
    if (node == ring.self() || topology->is_gone(node)) continue;
    const bool is_heard = node < view->nodes.size() &&
                          view->nodes[node].state == NodeState::kNormal &&
                          ring.catalog()->is_shared_by(node);
    if (node < ring.self() || !is_heard) return false;
  }
  return ring.catalog()->is_current();
}

void IndexExpirer::drop(const search::LiveIndex& index, const std::string& token) const {
  const std::string& name = index.definition()->name;
  ServerLink link([this] { return !is_stopped_.load(); });
  link.adopt(context_.connect());
  // Such an index may hold keys that were to be left out.
  const bool keeps_documents = index.definition()->skips_initial_scan();
  if (link.must({"FT._DROPINDEXIFX", name, keeps_documents ? "KEEPDOCS" : "DD", token})) {
    return context_.log.write(LogLevel::kNotice, "a temporary index has expired",
                              {{"index", name}});
  }
  context_.log.write(LogLevel::kWarning, "a temporary index could not be dropped",
                     {{"index", name}, {"error", link.error()}});
}

}  // namespace dyno
