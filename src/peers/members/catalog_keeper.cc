// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/catalog_keeper.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/contains.h"
#include "protocol/peer_message.h"
#include "src/storage/log/record_names.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

constexpr std::string_view kCatalogRecords[] = {record_names::kCatalog, record_names::kScripts};

struct CatalogRecord {
  std::vector<CatalogEntry> entries;
  void visit(auto& codec) { codec(entries); }
};

// Scripts are many and large, and need not be written again with each user.
std::string_view record_of_entry(const CatalogEntry& entry) {
  return CatalogKind{entry.kind} == CatalogKind::kScript ? record_names::kScripts
                                                         : record_names::kCatalog;
}

std::vector<NodeIndex> other_nodes_of(const RingState& ring) {
  std::vector<NodeIndex> nodes;
  const SharedTopology topology = ring.topology();
  for (NodeIndex node = 0; node < topology->nodes().size(); ++node) {
    if (node != ring.self() && !topology->is_gone(node)) nodes.push_back(node);
  }
  return nodes;
}

Now catalog_now() {
  return {monotonic_us(), unix_time_ms()};
}

}  // namespace

CatalogKeeper::CatalogKeeper(const RingState& ring, uint64_t process, const Log& log, Send send)
    : ring_(ring),
      log_(log),
      send_(std::move(send)),
      shares_(kNodesMax),
      epoch_(ring.topology()->epoch()),
      peers_(other_nodes_of(ring)),
      exchange_(catalog_, process, peers_),
      thread_("catalog") {}

std::optional<std::string> CatalogKeeper::start(CatalogContents& contents, Storage* storage) {
  const std::lock_guard lock(mutex_);
  contents_ = &contents;
  storage_ = storage;
  for (std::string_view name : kCatalogRecords) {
    std::string bytes;
    const std::string why = storage == nullptr ? "" : storage->read_record(name, &bytes);
    if (!why.empty()) return "the catalog cannot be read: " + why;
    if (bytes.empty()) continue;
    CatalogRecord record;
    if (!read_body(bytes, &record)) return "the record '" + std::string(name) + "' is malformed";
    for (const CatalogEntry& entry : record.entries) catalog_.merge(entry);
    is_restored_ = true;
  }
  if (is_restored_) stored_edition_ = catalog_.edition();
  contents.begin(catalog_);
  contents.apply(catalog_, catalog_.take_merged());
  is_running_ = true;
  return std::nullopt;
}

void CatalogKeeper::stop() {
  const std::lock_guard lock(mutex_);
  is_running_ = false;
}

void CatalogKeeper::post(std::function<void()> task) {
  thread_.post([this, task = std::move(task)] {
    const std::lock_guard lock(mutex_);
    if (!is_running_) return;
    follow_members();
    task();
    conclude();
  });
}

void CatalogKeeper::follow_members() {
  const uint32_t epoch = ring_.topology()->epoch();
  if (std::exchange(epoch_, epoch) == epoch) return;
  peers_ = other_nodes_of(ring_);
  exchange_.set_peers(peers_);
}

void CatalogKeeper::greeted(NodeIndex node, bool shares) {
  shares_[node].store(shares);
  post([this, node, shares] {
    if (contains(peers_, node)) exchange_.greeted(node, shares);
  });
}

void CatalogKeeper::received(NodeIndex from, std::string body) {
  post([this, from, body = std::move(body)] {
    if (!contains(peers_, from) || exchange_.received(catalog_now(), from, body)) return;
    log_.write(LogLevel::kWarning, "a node has sent a broken catalog",
               {{"node", ring_.addresses()[from].text()}});
  });
}

void CatalogKeeper::look() {
  post([this] { exchange_.handle_timeout(catalog_now()); });
}

void CatalogKeeper::change(std::function<void(Catalog&)> edit) {
  post([this, edit = std::move(edit)] {
    const uint64_t before = catalog_.edition();
    edit(catalog_);
    exchange_.push(before);
  });
}

void CatalogKeeper::await(int64_t timeout_ms, Then then) {
  post([this, timeout_ms, then = std::move(then)] {
    waits_.push_back({catalog_.edition(), monotonic_us() + timeout_ms * kMicrosPerMs, then});
  });
}

void CatalogKeeper::conclude() {
  const SharedView view = ring_.view();
  for (NodeIndex node : peers_) exchange_.set_up(node, view->nodes[node].state != NodeState::kDown);
  if (const Catalog::Names merged = catalog_.take_merged(); !merged.empty()) {
    contents_->apply(catalog_, merged);
  }
  if (exchange_.is_current()) {
    const uint64_t before = catalog_.edition();
    contents_->note_current(catalog_, exchange_.has_heard());
    if (catalog_.edition() != before) exchange_.push(before);
  }
  store();
  const Now now = catalog_now();
  for (auto& [node, message] : exchange_.drain(now)) send_(node, std::move(message));
  std::erase_if(waits_, [&](const Wait& wait) {
    if (now.mono_us < wait.end_us && !exchange_.lagging(wait.edition).empty()) return false;
    wait.then(trouble_of(wait));
    return true;
  });

  std::vector<NodeIndex> outsiders = exchange_.outsiders();
  for (NodeIndex node : outsiders) {
    if (contains(told_outsiders_, node)) continue;
    log_.write(LogLevel::kWarning,
               "a node lacks ring.scope = \"ring\": it shares no users, functions, scripts, "
               "settings or notifications",
               {{"node", ring_.addresses()[node].text()}});
  }
  figures_.entries.store(catalog_.size());
  figures_.lagging.store(exchange_.lagging(catalog_.edition()).size());
  figures_.outsiders.store(outsiders.size());
  told_outsiders_ = std::move(outsiders);
  is_current_.store(exchange_.is_current());
}

void CatalogKeeper::store() {
  constexpr int64_t kRetryUs = 1000 * kMicrosPerMs;
  if (storage_ == nullptr || stored_edition_ == catalog_.edition()) return;
  // Even an empty catalog is stored, once it is known to be that of the ring.
  if ((catalog_.edition() == 0 && !exchange_.is_current()) || monotonic_us() < next_store_us_)
    return;
  const Catalog::Changes changed = catalog_.changes_since(stored_edition_.value_or(0));
  std::string failure;
  for (std::string_view name : kCatalogRecords) {
    const auto is_in_it = [name](const CatalogEntry& each) {
      return record_of_entry(each) == name;
    };
    if (stored_edition_ && std::ranges::none_of(changed.entries, is_in_it)) continue;
    CatalogRecord record{catalog_.changes_since(0).entries};
    std::erase_if(record.entries, std::not_fn(is_in_it));
    std::string bytes;
    BodyWriter writer(&bytes);
    record.visit(writer);
    if (failure.empty()) failure = storage_->write_record(name, bytes);
  }
  if (failure.empty()) {
    stored_edition_ = catalog_.edition();
  } else {
    next_store_us_ = monotonic_us() + kRetryUs;
    if (failure != store_failure_) {
      log_.write(LogLevel::kWarning, "the catalog cannot be written to disk", {{"error", failure}});
    }
  }
  store_failure_ = failure;
}

std::string CatalogKeeper::trouble_of(const Wait& wait) const {
  const std::vector<PeerAddress> addresses = ring_.addresses();
  std::string text;
  const auto add = [&](const std::vector<NodeIndex>& nodes, std::string_view which) {
    if (nodes.empty()) return;
    text.append(text.empty() ? "" : "; ").append(which);
    for (NodeIndex node : nodes) text += " " + addresses[node].text();
  };
  add(exchange_.outsiders(), "not on the nodes that lack ring.scope = \"ring\":");
  add(exchange_.lagging(wait.edition), "not yet on the nodes that have not answered in time:");
  if (text.empty() && !store_failure_.empty()) return "is not on the disk of this node yet";
  return text;
}

}  // namespace dyno
