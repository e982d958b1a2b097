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

constexpr std::string_view kNoTurn =
    "TRYAGAIN nothing was changed: a node has not answered, or another change takes long";
constexpr std::string_view kNoMajority =
    "CLUSTERDOWN nothing was changed: this node reaches no majority of its datacenter";
constexpr std::string_view kNoLease =
    "CLUSTERDOWN this node reaches no majority of its datacenter, and cannot confirm its users";
constexpr std::string_view kUnsafe =
    "UNKNOWN no majority has confirmed the change; it may or may not take effect";
// A client that is paused, or whose command takes long, must not keep out all others.
constexpr int64_t kTurnLapsesUs = 10'000 * kMicrosPerMs;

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

CatalogKeeper::CatalogKeeper(const RingState& ring, uint64_t process, const Log& log, Send send,
                             NeedsLeaders needs_leaders)
    : ring_(ring),
      log_(log),
      send_(std::move(send)),
      needs_leaders_(std::move(needs_leaders)),
      shares_(kNodesMax),
      epoch_(ring.topology()->epoch()),
      peers_(other_nodes_of(ring)),
      exchange_(catalog_, ring.self(), process, peers_),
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
    if (!turn_) return;
    for (const CatalogEntry& entry : catalog_.changes_since(before).entries) {
      if (CatalogKind{entry.kind} != CatalogKind::kUser) continue;
      turn_->changes_users = true;
      turn_->changes_default_user |= entry.name == "default";
    }
  });
}

void CatalogKeeper::await(int64_t timeout_ms, Then then, std::shared_ptr<CatalogTurn> turn) {
  post([this, timeout_ms, then = std::move(then), turn = std::move(turn)] {
    waits_.push_back({catalog_.edition(), monotonic_us() + timeout_ms * kMicrosPerMs, then, turn});
  });
}

void CatalogKeeper::request_turn(int64_t timeout_ms, TurnThen then) {
  post([this, timeout_ms, then = std::move(then)] {
    turn_requests_.push_back({monotonic_us() + timeout_ms * kMicrosPerMs, then});
  });
}

void CatalogKeeper::await_lease(int64_t timeout_ms, Then then) {
  post([this, timeout_ms, then = std::move(then)] {
    lease_waits_.push_back({0, monotonic_us() + timeout_ms * kMicrosPerMs, then});
  });
}

// Two racks cannot outvote one that has failed.
std::vector<std::vector<NodeIndex>> CatalogKeeper::voters() const {
  const SharedTopology topology = ring_.topology();
  const std::vector<RackNumber>& racks = topology->dcs()[topology->serving_dc(ring_.self())].racks;
  std::vector<std::vector<NodeIndex>> voters;
  if (racks.size() < 3) return voters;
  for (const RackNumber rack : racks) {
    std::erase_if(voters.emplace_back(topology->rack(rack).nodes), [this](NodeIndex node) {
      return node != ring_.self() && (!contains(peers_, node) || exchange_.keeps_none(node));
    });
  }
  return voters;
}

bool CatalogKeeper::lacks_majority(const View& view) const {
  return !exchange_.quorum().is_majority(
      [&](NodeIndex node) { return view.nodes[node].state != NodeState::kDown; });
}

void CatalogKeeper::advance_turn(Now now, const View& view) {
  CatalogQuorum& quorum = exchange_.quorum();
  if (turn_ && turn_->number != 0) {
    const auto is_its = [this](const Wait& wait) {
      return wait.turn != nullptr && wait.turn->number == turn_->number;
    };
    if (now.mono_us >= turn_->lapses_us && std::ranges::none_of(waits_, is_its)) end_turn();
  } else if (turn_ && quorum.has_turn()) {
    *turn_ = {.number = ++turns_, .lapses_us = now.mono_us + kTurnLapsesUs};
    catalog_.stop_clock(quorum.ballot_ms());
    // Its end comes after the changes that were made in it, since tasks run in order.
    const auto end = [keeper = std::weak_ptr(self_)](CatalogTurn* turn) {
      const std::unique_ptr<CatalogTurn> owned(turn);
      const auto alive = keeper.lock();
      if (alive == nullptr) return;
      (*alive)->post([&self = **alive, number = turn->number] {
        if (self.turn_ && self.turn_->number == number) self.end_turn();
      });
    };
    std::shared_ptr<CatalogTurn> given(new CatalogTurn{turn_->number}, end);
    turn_->given = given;
    turn_requests_.front().then(std::move(given), "");
    turn_requests_.pop_front();
    // Those behind it wait for as long as the turns go on.
    for (TurnRequest& each : turn_requests_) {
      each.end_us = std::max(each.end_us, now.mono_us + CatalogQuorum::kLeaseUs);
    }
  }
  const std::string_view refusal = lacks_majority(view) ? kNoMajority : kNoTurn;
  std::erase_if(turn_requests_, [&](const TurnRequest& each) {
    if (now.mono_us < each.end_us && refusal != kNoMajority) return false;
    each.then(nullptr, std::string(refusal));
    return true;
  });
  if (turn_ && turn_->number == 0 && turn_requests_.empty()) end_turn();
  if (turn_ || turn_requests_.empty() || !exchange_.is_current()) return;
  turn_ = Turn{};
  quorum.request_turn(now);
}

void CatalogKeeper::end_turn() {
  if (const auto given = turn_->given.lock()) given->has_lapsed.store(true);
  turn_.reset();
  catalog_.stop_clock(std::nullopt);
  exchange_.quorum().end_turn();
}

bool CatalogKeeper::end_wait(Now now, Wait& wait) {
  const CatalogQuorum& quorum = exchange_.quorum();
  const bool is_late = now.mono_us >= wait.end_us;
  if (wait.turn != nullptr) {
    const bool has_turn = turn_ && turn_->number == wait.turn->number;
    if (has_turn && quorum.is_safe(wait.edition))
      wait.safe_us = std::min(wait.safe_us, now.mono_us);
    if (wait.safe_us == kNever) {
      if (has_turn && !is_late) return false;
      wait.then(std::string(kUnsafe));
      return true;
    }
    const auto may_have_lease = [&](NodeIndex node) {
      return !quorum.has_no_lease_before(now, node, wait.edition);
    };
    if (has_turn && turn_->changes_users && has_leases_ &&
        now.mono_us - wait.safe_us < CatalogQuorum::kLeaseOverUs &&
        std::ranges::any_of(exchange_.absent(wait.edition), may_have_lease)) {
      return false;
    }
  }
  if (!is_late && !exchange_.lagging(wait.edition).empty()) return false;
  const std::string trouble = trouble_of(wait);
  wait.then(trouble.empty() ? "" : "CLUSTERDOWN the change was made, but " + trouble);
  return true;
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
  exchange_.quorum().set_voters(voters());
  const auto has_owners = [](const Topology::DataCenter& dc) { return !dc.racks.empty(); };
  has_leases_ = exchange_.quorum().has_voters() && needs_leaders_(*view) &&
                std::ranges::count_if(ring_.topology()->dcs(), has_owners) == 1;
  const bool keeps_lease = has_leases_ && contents_->guards_users();
  if (exchange_.has_heard() && !contents_->guards_users()) open_edition_ = catalog_.edition();
  // The first may request the turn, and the second gives it to a client.
  for (int round = 0; round < 2; ++round) {
    advance_turn(now, *view);
    for (auto& [node, message] : exchange_.drain(now, keeps_lease)) send_(node, std::move(message));
  }
  for (auto wait = waits_.begin(); wait != waits_.end();) {
    wait = end_wait(now, *wait) ? waits_.erase(wait) : std::next(wait);
  }
  lease_us_.store(keeps_lease ? exchange_.quorum().lease_us() : kNever);
  std::erase_if(lease_waits_, [&](const Wait& wait) {
    const bool has_lease = now.mono_us < lease_us();
    if (!has_lease && now.mono_us < wait.end_us && !lacks_majority(*view)) return false;
    wait.then(has_lease ? "" : std::string(kNoLease));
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
  const bool has_turn = wait.turn != nullptr && turn_ && turn_->number == wait.turn->number;
  // A node that knows of no password keeps no lease.
  if (has_turn && turn_->changes_default_user && has_leases_ && open_edition_ &&
      contents_->guards_users()) {
    add(exchange_.absent(*open_edition_ + 1), "the nodes that are away still need no password:");
  }
  if (text.empty() && !store_failure_.empty()) return "is not on the disk of this node yet";
  return text;
}

}  // namespace dyno
