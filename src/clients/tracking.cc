// SPDX-License-Identifier: Apache-2.0
#include "src/clients/tracking.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/execution/command.h"
#include "engine/execution/executor.h"
#include "protocol/words.h"
#include "ring/consensus/proposals/held_publications.h"
#include "src/clients/client.h"
#include "src/clients/client_home.h"
#include "src/clients/client_registry.h"

namespace dyno {
namespace {

// The maximum number of prefixes of all clients.
constexpr int64_t kPrefixesMax = 1'000'000;
// A key with this many clients is searched for clients that have left, whenever the number doubles.
constexpr size_t kManyTrackers = 8;

// The changes that BCAST clients have yet to hear of from this thread.
struct BroadcastBatch {
  // A larger one, as of a flush, is told in several messages.
  static constexpr size_t kBytesMax = size_t{1} << 20;

  int depth = 0;
  std::vector<std::pair<std::string, uint64_t>> changes;  // The key, and who changed it.
  size_t bytes = 0;
};
thread_local BroadcastBatch broadcast_batch;

std::string shown_prefix(std::string_view text) {
  return "'" + std::string(text.substr(0, 128)) + "'";
}

// A text of the set that begins with `prefix`, or the other way round, if there is one. No text of
// the set begins with another, unless that is empty.
template <class Set>
std::optional<std::string_view> overlapping(const Set& set, std::string_view prefix) {
  if (!set.empty() && set.begin()->empty()) return *set.begin();
  const auto next = set.lower_bound(prefix);
  if (next != set.end() && std::string_view(*next).starts_with(prefix)) return *next;
  if (next == set.begin()) return std::nullopt;
  const std::string_view before = *std::prev(next);
  return prefix.starts_with(before) ? std::optional(before) : std::nullopt;
}

// What CLIENT LIST shows.
void show_in_facts(ClientFacts& facts, const Tracker& tracker) {
  facts.tracking_redirect.store(static_cast<int64_t>(tracker.redirect.load()));
  facts.tracks_prefixes.store(tracker.mode == Tracker::Mode::kBroadcast);
}

}  // namespace

Tracking::~Tracking() {
  executor_.keyspace().set_tracker(nullptr);
}

std::string Tracking::overlap(const Tracker& tracker, const Options& options) {
  constexpr std::string_view kEnd = ". Prefixes for a single client must not overlap.";
  std::set<std::string_view> provided;
  for (std::string_view prefix : options.prefixes) {
    const auto existing = overlapping(tracker.prefixes, prefix);
    const auto other = overlapping(provided, prefix);
    if (existing) {
      return "ERR Prefix " + shown_prefix(prefix) + " overlaps with an existing prefix " +
             shown_prefix(*existing) + std::string(kEnd);
    }
    if (other) {
      return "ERR Prefix " + shown_prefix(*other) + " overlaps with another provided prefix " +
             shown_prefix(prefix) + std::string(kEnd);
    }
    provided.insert(prefix);
  }
  return {};
}

std::string Tracking::start(Client& client, const Options& options) {
  std::shared_ptr<Tracker> tracker = client.tracker;
  if (tracker == nullptr) {
    tracker = std::make_shared<Tracker>();
    tracker->id = client.id;
  }
  std::string refusal = overlap(*tracker, options);
  if (!refusal.empty()) return refusal;
  const std::lock_guard lock(mutex_);
  if (prefix_count_.load() + static_cast<int64_t>(options.prefixes.size()) > kPrefixesMax) {
    return "ERR Clients track too many prefixes";
  }
  tracker->mode = options.mode;
  tracker->no_loop.store(options.no_loop);
  if (options.no_loop) has_no_loop_.store(true);
  tracker->redirect.store(options.redirect);
  tracker->is_redirect_gone.store(false);
  if (options.mode == Tracker::Mode::kBroadcast) {
    for (std::string_view prefix : options.prefixes) add_prefix(tracker, prefix);
    if (options.prefixes.empty()) add_prefix(tracker, {});
  }
  trackers_.emplace(client.id, tracker);
  show_in_facts(client.facts, *tracker);
  executor_.keyspace().set_tracker(this);
  client.tracker = std::move(tracker);
  client.tracks_keys = true;
  client.has_news |= is_of_ring_.load();
  Redirects* redirects = options.redirect != 0 ? redirects_.load() : nullptr;
  if (redirects != nullptr && redirects->is_elsewhere(options.redirect)) {
    redirects->introduce(options.redirect);
  }
  return {};
}

void Tracking::add_prefix(const std::shared_ptr<Tracker>& tracker, std::string_view prefix) {
  if (!tracker->prefixes.emplace(prefix).second) return;
  Trackers& trackers = prefixes_[std::string(prefix)];
  if (trackers.empty()) ++prefix_sizes_[prefix.size()];
  trackers.push_back(tracker);
  prefix_count_.fetch_add(1);
}

void Tracking::remove_prefixes(const std::shared_ptr<Tracker>& tracker) {
  for (const std::string& prefix : tracker->prefixes) {
    const auto found = prefixes_.find(prefix);
    std::erase(found->second, tracker);
    prefix_count_.fetch_sub(1);
    if (!found->second.empty()) continue;
    if (--prefix_sizes_[prefix.size()] == 0) prefix_sizes_.erase(prefix.size());
    prefixes_.erase(found);
  }
  tracker->prefixes.clear();
}

void Tracking::stop(Client& client) {
  const std::shared_ptr<Tracker> tracker = std::exchange(client.tracker, nullptr);
  if (tracker == nullptr) return;
  client.tracks_keys = false;
  client.facts.tracking_redirect.store(-1);
  client.facts.tracks_prefixes.store(false);
  tracker->is_over.store(true);
  const std::lock_guard lock(mutex_);
  remove_prefixes(tracker);
  trackers_.erase(client.id);
  if (!trackers_.empty()) return;
  has_no_loop_.store(false);
  if (relay_.load() == nullptr) executor_.keyspace().set_tracker(nullptr);
  for (Shard& each : shards_) {
    const std::lock_guard shard_lock(each.mutex);
    each.keys.clear();
  }
  keys_.store(0);
  items_.store(0);
}

void Tracking::set_relay(Relay* relay) {
  const std::lock_guard lock(mutex_);
  relay_.store(relay);
  executor_.keyspace().set_tracker(relay != nullptr || !trackers_.empty() ? this : nullptr);
}

Tracking::Figures Tracking::figures() const {
  const std::shared_lock lock(mutex_);
  return {static_cast<int64_t>(trackers_.size()), keys_.load(), items_.load(),
          prefix_count_.load()};
}

// --- What clients read --------------------------------------------------------------------------

namespace {

// CLIENT CACHING speaks of the next command, or of the next transaction as a whole.
void advance(Tracker& tracker, const CommandSpec& spec, bool in_multi) {
  using Caching = Tracker::Caching;
  if (tracker.caching == Caching::kUnsaid || spec.name.starts_with("CLIENT|")) return;
  if (tracker.caching == Caching::kSaid) {
    tracker.caching = Caching::kUnsaid;
  } else if (spec.name != "MULTI" && !(in_multi && spec.name == "WATCH")) {
    tracker.caching = Caching::kSaid;
  }
}

void note_levels(const Client& client) {
  if (client.read_level || client.write_level) client.tracker->has_own_levels.store(true);
}

template <class Visit>
void for_each_named_key(const CommandSpec& spec, Args args, const Visit& visit) {
  std::vector<int> indexes;
  if (!CommandTable::key_indexes(spec, args, &indexes)) return;
  for (const int index : indexes) visit(args[static_cast<size_t>(index)]);
}

// Calls visit(key) for the keys that a command reads.
template <class Visit>
void for_each_read(const CommandSpec& spec, Args args, const Visit& visit) {
  // A script's own commands are noted as they run.
  if ((spec.flags & kReadonly) == 0 || (spec.flags & kRunsScript) != 0) return;
  for_each_named_key(spec, args, visit);
}

}  // namespace

void Tracking::note_command(Session& session, const CommandSpec& spec, Args args, bool is_inner) {
  const std::shared_ptr<Tracker>& tracker = static_cast<Client&>(session).tracker;
  note_levels(static_cast<Client&>(session));
  if (!is_inner) advance(*tracker, spec, session.in_multi);
  if (!tracker->keeps_copies()) return;
  for_each_read(spec, args, [&](std::string_view key) { remember(tracker, key); });
}

void Tracking::note_postponed(Session& session) {
  Tracker& tracker = *static_cast<Client&>(session).tracker;
  if (tracker.caching == Tracker::Caching::kSaid) tracker.caching = Tracker::Caching::kSaidForNext;
}

void Tracking::note_refused(Session& session) {
  if (!session.in_multi) static_cast<Client&>(session).tracker->caching = Tracker::Caching::kUnsaid;
}

Tracking::ExecKeys Tracking::keys_of_exec(const Client& client, Args args) {
  std::vector<std::string> keys;
  if (!is_word(args[0], "EXEC")) return keys;
  for (const QueuedCommand& queued : client.queue) {
    if ((queued.spec->flags & kRunsScript) != 0) return std::nullopt;
    for_each_read(*queued.spec, queued.args, [&](std::string_view key) { keys.emplace_back(key); });
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

void Tracking::note_read_elsewhere(Client& client, Args args, const ExecKeys& queued,
                                   const std::function<bool(std::string_view)>& is_followed) {
  const std::shared_ptr<Tracker>& tracker = client.tracker;
  const CommandSpec* spec = executor_.commands().find(args);
  if (spec == nullptr) return;
  note_levels(client);
  advance(*tracker, *spec, client.in_multi);
  const bool is_broadcast = tracker->mode == Tracker::Mode::kBroadcast;
  if (!is_broadcast && !tracker->keeps_copies()) return;
  // Nobody here knows what a script reads. A BCAST client need not be told if it hears of all.
  if (!queued || (spec->flags & kRunsScript) != 0) {
    if (!is_broadcast || !is_followed({})) tell_all(tracker);
    return;
  }
  const auto note = [&](std::string_view key) {
    if (is_broadcast && !tracker->has_prefix_of(key)) return;
    if (!is_followed(key)) return tell(tracker, {std::string(key)});
    if (!is_broadcast) remember(tracker, key);
  };
  for (const std::string& key : *queued) note(key);
  for_each_read(*spec, args, note);
}

std::vector<std::string> Tracking::keys_to_write(const Client& client, Args args) const {
  std::vector<std::string> keys;
  if (keys_.load(std::memory_order_relaxed) == 0 && client.tracker == nullptr) return keys;
  const auto add = [&keys](const CommandSpec& spec, Args its_args) {
    if (!spec.has_arity(its_args) || !spec.writes(its_args)) return;
    for_each_named_key(spec, its_args, [&](std::string_view key) { keys.emplace_back(key); });
  };
  if (is_word(args[0], "EXEC")) {
    for (const QueuedCommand& queued : client.queue) add(*queued.spec, queued.args);
  } else if (const CommandSpec* spec = executor_.commands().find(args)) {
    add(*spec, args);
  }
  return keys;
}

void Tracking::note_write_elsewhere(const Client& client, std::span<const std::string> keys) {
  const std::shared_ptr<Tracker>& own = client.tracker;
  const bool follows_prefixes =
      own != nullptr && own->mode == Tracker::Mode::kBroadcast && !own->no_loop.load();
  for (const std::string& key : keys) {
    tell_readers(key, client.id);
    if (follows_prefixes && own->has_prefix_of(key)) tell(own, {key});
  }
}

void Tracking::remember(const std::shared_ptr<Tracker>& tracker, std::string_view key) {
  const int64_t keys_max = keys_max_.load(std::memory_order_relaxed);
  Shard& home = shard(key);
  const std::lock_guard lock(home.mutex);
  auto found = home.keys.find(key);
  if (found == home.keys.end()) {
    if (keys_max != 0 && keys_.load(std::memory_order_relaxed) >= keys_max) forget_one(home);
    found = home.keys.try_emplace(std::string(key)).first;
    keys_.fetch_add(1, std::memory_order_relaxed);
  }
  Trackers& readers = found->second;
  auto at = std::lower_bound(readers.begin(), readers.end(), tracker);
  if (at != readers.end() && *at == tracker) return;
  if (readers.size() >= kManyTrackers && (readers.size() & (readers.size() - 1)) == 0) {
    const auto left = std::erase_if(readers, [](const auto& each) { return each->is_over.load(); });
    items_.fetch_sub(static_cast<int64_t>(left), std::memory_order_relaxed);
    at = std::lower_bound(readers.begin(), readers.end(), tracker);
  }
  readers.insert(at, tracker);
  items_.fetch_add(1, std::memory_order_relaxed);
}

// Any key will do: who has read it hears that it has changed. Tables larger than their share only
// arise while the limit is lowered, and shrink as keys change.
void Tracking::forget_one(Shard& shard) {
  static thread_local size_t bucket = 0;
  if (shard.keys.empty()) return;
  const size_t count = shard.keys.bucket_count();
  do {
    bucket = (bucket + 1) % count;
  } while (shard.keys.bucket_size(bucket) == 0);
  const std::string key = shard.keys.begin(bucket)->first;
  const auto found = shard.keys.find(key);
  for (const auto& reader : found->second) tell(reader, {key});
  items_.fetch_sub(static_cast<int64_t>(found->second.size()), std::memory_order_relaxed);
  keys_.fetch_sub(1, std::memory_order_relaxed);
  shard.keys.erase(found);
}

// --- What changes -------------------------------------------------------------------------------

void Tracking::note_change(std::string_view key, uint64_t by) {
  // Only commands make batches.
  const bool is_by_command = broadcast_batch.depth != 0;
  if (Relay* relay = relay_.load()) relay->note_change(key, is_by_command, by);
  note_change_here(key, !is_by_command && is_fully_fed_.load() ? Tracker::kByFed : by);
  if (!must_repeat()) return;
  HeldPublications::send([this, key = std::string(key), by] {
    if (Relay* relay = relay_.load()) relay->note_change(key, /*is_by_command=*/true, by);
    note_broadcast(key, by);
  });
}

// Who listens with BCAST may read the key again by another connection, under a follower's lease.
bool Tracking::must_repeat() const {
  return HeldPublications::has_readers() && (relay_.load() != nullptr || prefix_count_.load() != 0);
}

void Tracking::note_changes_elsewhere(std::span<const std::string_view> keys,
                                      std::span<const uint64_t> writers) {
  const ChangeBatch batch(this);
  for (size_t i = 0; i < keys.size(); ++i) {
    note_change_here(keys[i], i < writers.size() ? writers[i] : 0);
  }
}

void Tracking::note_change_here(std::string_view key, uint64_t by) {
  note_broadcast(key, by);
  tell_readers(key, by);
}

void Tracking::note_broadcast(std::string_view key, uint64_t by) {
  if (prefix_count_.load(std::memory_order_relaxed) == 0) return;
  BroadcastBatch& batch = broadcast_batch;
  batch.bytes += key.size() + sizeof(batch.changes[0]);
  batch.changes.emplace_back(key, by);
  if (batch.depth == 0 || batch.bytes > BroadcastBatch::kBytesMax) tell_broadcasts();
}

void Tracking::tell_readers(std::string_view key, uint64_t by) {
  if (keys_.load(std::memory_order_relaxed) == 0) return;
  Shard& home = shard(key);
  const std::lock_guard lock(home.mutex);
  const auto found = home.keys.find(key);
  if (found == home.keys.end()) return;
  Trackers& readers = found->second;
  // A client that does not want to hear of its own changes may have a copy of what it wrote.
  const auto stays = [by](const std::shared_ptr<Tracker>& reader) {
    return reader->ignores_change_by(by) && !reader->is_over.load();
  };
  const std::string name(key);
  for (const auto& reader : readers) {
    if (!stays(reader)) tell(reader, {name});
  }
  const auto left = std::erase_if(readers, [&](const auto& each) { return !stays(each); });
  items_.fetch_sub(static_cast<int64_t>(left), std::memory_order_relaxed);
  if (!readers.empty()) return;
  home.keys.erase(found);
  keys_.fetch_sub(1, std::memory_order_relaxed);
}

void Tracking::begin_batch() {
  ++broadcast_batch.depth;
}

void Tracking::end_batch() {
  if (--broadcast_batch.depth == 0 && !broadcast_batch.changes.empty()) tell_broadcasts();
}

void Tracking::tell_broadcasts() {
  auto changes = std::exchange(broadcast_batch.changes, {});
  broadcast_batch.bytes = 0;
  std::ranges::sort(changes);
  // By prefix and client.
  std::map<std::pair<std::string_view, std::shared_ptr<Tracker>>, std::vector<std::string>> told;
  const std::shared_lock lock(mutex_);
  for (const auto& [key, by] : changes) {
    for (const auto& [size, _] : prefix_sizes_) {
      if (size > key.size()) break;
      const auto found = prefixes_.find(std::string_view(key).substr(0, size));
      if (found == prefixes_.end()) continue;
      for (const std::shared_ptr<Tracker>& tracker : found->second) {
        if (tracker->ignores_change_by(by)) continue;
        std::vector<std::string>& keys = told[{found->first, tracker}];
        if (keys.empty() || keys.back() != key) keys.push_back(key);
      }
    }
  }
  for (auto& [to, keys] : told) tell(to.second, std::move(keys));
}

void Tracking::note_change_of_all() {
  const auto tell_everybody = [this] {
    if (Relay* relay = relay_.load()) relay->note_change_of_all();
    note_loss();
  };
  tell_everybody();
  if (must_repeat()) HeldPublications::send(tell_everybody);
}

void Tracking::note_loss() {
  const std::shared_lock lock(mutex_);
  for (const auto& [_, tracker] : trackers_) tell_all(tracker);
}

// --- Messages -----------------------------------------------------------------------------------

namespace {

// Tells the client that its copies of the keys are invalid, or all its copies if there are none. In
// RESP2 only a subscriber that gets the messages of another client understands them.
void send_invalidation(ClientHome& home, Client& client, const std::vector<std::string>& keys,
                       bool is_redirected) {
  ByteBuffer bytes;
  Reply message(&bytes, client.protocol);
  if (client.protocol == 3) {
    message.push(2);
    message.bulk("invalidate");
  } else if (is_redirected && client.subscribed) {
    message.array(3);
    message.bulk("message");
    message.bulk("__redis__:invalidate");
  } else {
    return;
  }
  if (keys.empty()) {
    message.null();
  } else {
    message.array(keys.size());
    for (const std::string& key : keys) message.bulk(key);
  }
  home.send_message(client, bytes.view());
}

size_t bytes_of_names(const std::vector<std::string>& keys) {
  size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  return bytes;
}

}  // namespace

uint64_t Tracking::first_stop(const Tracker& tracker) const {
  return is_of_ring_.load() ? tracker.id : tracker.target();
}

void Tracking::tell(const std::shared_ptr<Tracker>& tracker, std::vector<std::string> keys) {
  if (tracker->is_over.load()) return;
  const uint64_t stop = first_stop(*tracker);
  ClientHome* home = clients_.home_of(stop);
  if (home == nullptr) return end_redirect(*tracker);
  if (tracker->forgetting.load() == stop) return;
  const size_t bytes = bytes_of_names(keys);
  auto send = [this, tracker, names = std::move(keys)](ClientHome& thread, Client& client) {
    arrive(tracker, thread, client, names);
  };
  // A client that is too far behind hears later that all its copies are invalid.
  if (!home->try_reach(stop, bytes, std::move(send))) tell_all(tracker);
}

void Tracking::tell_all(const std::shared_ptr<Tracker>& tracker) {
  if (tracker->is_over.load()) return;
  const uint64_t stop = first_stop(*tracker);
  ClientHome* home = clients_.home_of(stop);
  if (home == nullptr) return end_redirect(*tracker);
  if (tracker->forgetting.exchange(stop) == stop) return;
  home->reach(stop, [this, tracker](ClientHome& thread, Client& client) {
    tracker->forgetting.store(0);
    arrive(tracker, thread, client, {});
  });
}

void Tracking::arrive(const std::shared_ptr<Tracker>& tracker, ClientHome& home, Client& client,
                      std::vector<std::string> keys) {
  constexpr size_t kHeldMax = 65'536;
  const uint64_t redirect = tracker->redirect.load();
  if (client.id != tracker->id || redirect == 0 || redirect == client.id) {
    return send_invalidation(home, client, keys, client.id != tracker->id || redirect != 0);
  }
  // A blocking command may wait for ever, and so may a client that does not read.
  const bool is_owed = !client.pending.empty() || !client.out.empty();
  if (!is_owed || client.waits_on_ring || client.waits_for_write) {
    return pass_on(tracker, std::move(keys));
  }
  if (tracker->held.size() >= kHeldMax) {
    tracker->held.clear();
    keys.clear();
  }
  tracker->held.emplace_back(client.pending.added(), std::move(keys));
}

void Tracking::release(Client& client) {
  auto& held = client.tracker->held;
  for (; !held.empty() && held.front().first <= client.pending.handed_over(); held.pop_front()) {
    pass_on(client.tracker, std::move(held.front().second));
  }
}

void Tracking::pass_on(const std::shared_ptr<Tracker>& tracker, std::vector<std::string> keys) {
  const uint64_t target = tracker->target();
  if (Redirects* redirects = redirects_.load(); redirects && redirects->is_elsewhere(target)) {
    if (!tracker->is_redirect_gone.load()) redirects->pass_on(target, std::move(keys));
    return;
  }
  if (!has_listener(target)) return end_redirect(*tracker);
  if (!tell_listener(target, std::move(keys))) tell_all(tracker);
}

bool Tracking::has_listener(uint64_t listener) const {
  return clients_.home_of(listener) != nullptr;
}

bool Tracking::tell_listener(uint64_t listener, std::vector<std::string> keys) {
  ClientHome* home = clients_.home_of(listener);
  if (home == nullptr) return true;
  const bool is_all = keys.empty();
  const size_t bytes = bytes_of_names(keys);
  auto send = [names = std::move(keys)](ClientHome& thread, Client& client) {
    send_invalidation(thread, client, names, /*is_redirected=*/true);
  };
  if (!is_all) return home->try_reach(listener, bytes, std::move(send));
  home->reach(listener, std::move(send));
  return true;
}

std::set<uint64_t> Tracking::listeners_elsewhere() const {
  std::set<uint64_t> listeners;
  const std::shared_lock lock(mutex_);
  for (const auto& [_, tracker] : trackers_) {
    const uint64_t listener = tracker->redirect.load();
    if (listener == 0 || tracker->is_redirect_gone.load()) continue;
    if (redirects_.load()->is_elsewhere(listener)) listeners.insert(listener);
  }
  return listeners;
}

void Tracking::end_redirects(const std::function<bool(uint64_t)>& is_gone, bool disconnects) {
  const std::shared_lock lock(mutex_);
  for (const auto& [id, tracker] : trackers_) {
    const uint64_t listener = tracker->redirect.load();
    if (listener == 0 || tracker->is_redirect_gone.load() || !is_gone(listener)) continue;
    end_redirect(*tracker);
    if (!disconnects) continue;
    clients_.with(id, [](const ClientFacts& facts, ClientHome& thread) { thread.kill(facts); });
  }
}

void Tracking::end_redirect(Tracker& tracker) {
  const uint64_t gone = tracker.redirect.load();
  if (gone == 0 || tracker.is_redirect_gone.exchange(true)) return;
  clients_.with(tracker.id, [&](const ClientFacts&, ClientHome& thread) {
    thread.reach(tracker.id, [gone](ClientHome& home, Client& client) {
      if (client.protocol != 3) return;
      ByteBuffer bytes;
      Reply message(&bytes, client.protocol);
      message.push(2);
      message.bulk("tracking-redir-broken");
      message.integer(static_cast<int64_t>(gone));
      home.send_message(client, bytes.view());
    });
  });
}

}  // namespace dyno
