// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/compare_responder.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace dyno {
namespace {

// Of one answer. Leaves room for the rest of it.
constexpr size_t kStatesBytesMax = kBodyBytesMax / 4 * 3;

// The versions of the keys of a question, and the states of those that differ.
struct Differences {
  [[nodiscard]] KeyStore::Exported gather(KeyStore& store, const std::vector<RequestKey>& keys,
                                          const Compare& compare, const Had& had);
  void postpone(KeyStore& store, const RequestKey& key, size_t index, bool tombstones);

  Stamp complete = 0;    // The asker has all flushes up to here.
  Received received;     // Unknown, if it passes over a node whose writes may be here.
  CompareAnswer answer;  // Points into `states`.
  Places reached;
  Latest awaited;                 // Empty unless some key has a stamp.
  Latest flushed;                 // Likewise.
  std::vector<size_t> differing;  // Indexes of keys.
  std::vector<std::string> states;
};

// Exports nothing while a value is missing, since that would be repeated with every try.
KeyStore::Exported Differences::gather(KeyStore& store, const std::vector<RequestKey>& keys,
                                       const Compare& compare, const Had& had) {
  answer.keys.reserve(keys.size());
  reached.places.reserve(keys.size());
  store.expect_keys(keys);
  bool lacks_values = false;
  for (size_t i = 0; i < keys.size(); ++i) {
    const Version known{compare.keys[i].low, compare.keys[i].high};
    auto [version, place] = store.compare(keys[i], known, compare.tombstones);
    if (version != known) {
      if (!place.is_somewhere()) place = had.places[i];
      differing.push_back(i);
      lacks_values |= store.lacks_rest(keys[i], place);
    }
    answer.keys.push_back({version.low, version.high, {}});
    reached.places.push_back(place);
  }
  if (lacks_values) return KeyStore::Exported::kNotYet;
  states.reserve(differing.size());
  size_t bytes = 0;
  for (const size_t i : differing) {
    std::string& state = states.emplace_back();
    HistoryPlace& place = reached.places[i];
    KeyStore::Exported exported = store.export_rest(keys[i], received.since, &place, &state);
    // The place that its version has shown is of no use, and the asker cannot wait for another.
    if (place.is_postponed() && had.places[i] == HistoryPlace{}) {
      place = {};
      exported = store.export_rest(keys[i], received.since, &place, &state);
    }
    if (exported != KeyStore::Exported::kDone) return exported;
    if (place.is_postponed()) {
      postpone(store, keys[i], i, compare.tombstones);
      continue;
    }
    if (const Stamp stamp = store.flushed(keys[i]); stamp > complete) {
      flushed.stamps.resize(keys.size());
      flushed.stamps[i] = stamp;
    }
    bytes += state.size();
    if (bytes > kStatesBytesMax) return KeyStore::Exported::kTooLarge;
    answer.keys[i].state = state;
  }
  return KeyStore::Exported::kDone;
}

// Tells the asker how to find out that it has reached the postponed place all the same.
void Differences::postpone(KeyStore& store, const RequestKey& key, size_t index, bool tombstones) {
  // Whoever has had the version claims the place, and another thread may have written in between.
  const Version version = store.version(key, tombstones);
  answer.keys[index] = {version.low, version.high, {}};
  if (tombstones) reached.places[index] = reached.places[index].postponed(/*tombstones=*/false);
  if (!received.is_known) return;
  awaited.stamps.resize(answer.keys.size());
  awaited.stamps[index] = std::max(store.latest(key), store.flushed(key));
}

}  // namespace

bool CompareResponder::lacks(const RequestKey& key) const {
  const Topology& topology = replicas_.topology();
  const bool has_moved = topology.epoch() != 0 && !topology.holds(replicas_.self(), key.token);
  return has_moved || store_.is_lost(key.name);
}

bool CompareResponder::covers_all_here(const Received& received) const {
  const auto is_passed_over = [this](NodeIndex node) {
    return node < replicas_.view().nodes.size() && !replicas_.view().nodes[node].is_awaited;
  };
  return received.is_known && std::ranges::all_of(received.passed_over, is_passed_over);
}

Handled CompareResponder::handle_compare(LinkId link, NodeIndex from, uint64_t id,
                                         const Compare& compare, int64_t waited_us) {
  Had had;
  Received received;
  if (!read_extension(compare.extensions, kHadTag, &had) ||
      !read_extension(compare.extensions, kReceivedTag, &received)) {
    return Handled::kBroken;
  }
  had.places.resize(compare.keys.size());
  const Token token = compare.keys.size() == 1 ? replicas_.token(compare.keys[0].name.key) : 0;
  const HeldExports::Reading reading =
      exports_.begin({compare.keys.size() == 1 ? TokenRange{token, token} : kAllTokens});
  Differences found{.complete = replicas_.view().nodes[from].complete};
  if (covers_all_here(received)) found.received = std::move(received);
  if (has_data() && compare.keys.size() <= kKeysPerCompareMax) {
    std::vector<RequestKey> keys;
    keys.reserve(compare.keys.size());
    for (const KeyVersion& asked : compare.keys) keys.push_back(replicas_.key_of(asked.name));
    const auto is_lost = [this](const RequestKey& key) { return lacks(key); };
    // Looks twice, since another thread may lose a key or get one back meanwhile.
    const KeyStore::Exported exported = std::ranges::any_of(keys, is_lost)
                                            ? KeyStore::Exported::kUnreadable
                                            : found.gather(store_, keys, compare, had);
    const bool may_wait = found.differing.size() == 1 || waited_us < kValuesUs;
    if (exported == KeyStore::Exported::kNotYet && may_wait) return Handled::kNotYet;
    if (exported != KeyStore::Exported::kDone || std::ranges::any_of(keys, is_lost)) {
      // The asker counts an answer without keys as a failure. Repair brings them, in parts.
      ++counts_.declined;
      found = {};
    }
  }
  CompareAnswer& answer = found.answer;
  Places& reached = found.reached;
  std::string extensions;
  const bool has_places = std::any_of(reached.places.begin(), reached.places.end(),
                                      [](HistoryPlace place) { return place != HistoryPlace{}; });
  if (has_places) append_extension(kPlacesTag, reached, &extensions);
  if (!found.awaited.stamps.empty()) append_extension(kAwaitTag, found.awaited, &extensions);
  if (!found.flushed.stamps.empty()) append_extension(kFlushedTag, found.flushed, &extensions);
  Forgotten forgotten{replicas_.view().nodes[from].untold_horizon};
  if (forgotten.horizon != 0) append_extension(kForgottenTag, forgotten, &extensions);
  answer.extensions = extensions;
  std::string message;
  write_message(MessageKind::kCompareAnswer, id, answer, &message);
  exports_.send(link, reading, std::move(message));
  return Handled::kDone;
}

}  // namespace dyno
