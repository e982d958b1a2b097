// SPDX-License-Identifier: Apache-2.0
#include "src/admin/diagnoser.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/execution/executor.h"
#include "protocol/peer_message.h"
#include "protocol/words.h"
#include "src/admin/history.h"
#include "src/config/config.h"
#include "src/stats/hot_keys.h"
#include "src/stats/recent_rates.h"
#include "src/stats/slow_log.h"

namespace dyno {
namespace {

constexpr size_t kDiagnosedRowsMax = 20;

// The slowest of the last hour. Only a few of each command, since one stall makes a whole pipeline
// slow.
std::vector<SlowLog::Item> slowest_items(const SlowLog& log) {
  constexpr int64_t kItemsRead = 256;
  constexpr int kAlikeMax = 3;
  std::vector<SlowLog::Item> items = log.newest(kItemsRead);
  const int64_t oldest_s = unix_time_ms() / 1000 - History::kSpanS;
  std::ranges::stable_sort(items, std::greater<>(), &SlowLog::Item::duration_us);
  std::vector<SlowLog::Item> slowest;
  std::map<std::string, int> alike;
  for (SlowLog::Item& item : items) {
    if (item.unix_s < oldest_s || item.args.empty() || slowest.size() == kDiagnosedRowsMax)
      continue;
    if (++alike[to_lower(item.args.front())] <= kAlikeMax) slowest.push_back(std::move(item));
  }
  return slowest;
}

Diagnosis::SlowCommand slow_command(const SlowLog::Item& item, const CommandTable& commands) {
  constexpr size_t kWordsMax = 8;
  std::vector<std::string_view> words(item.args.begin(), item.args.end());
  const CommandSpec* spec = commands.find(words);
  if (words.size() > kWordsMax) {
    words.resize(kWordsMax);
    words.emplace_back("...");
  }
  return {item.unix_s, item.duration_us, spec == nullptr ? "" : spec->name, std::move(words),
          item.address};
}

Diagnosis::Key diagnosed_key(int db, std::string_view name, std::string_view kind, double size) {
  return {.db = static_cast<DatabaseIndex>(db),
          .name = name.substr(0, Diagnosis::kNameBytesMax),
          .is_cut = name.size() > Diagnosis::kNameBytesMax,
          .kind = kind,
          .size = size};
}

std::vector<ConfigTable::Pair> all_settings(const ConfigTable& table) {
  static constexpr std::string_view kAll[] = {"*.*"};
  return table.get(kAll);
}

// Secrets, and what says where a node is.
std::set<std::string> private_settings(const ConfigTable& table) {
  static constexpr std::string_view kOwnEnds[] = {
      "listen",  ".announce", "file",  ".filename", ".path", ".dc",     ".rack",
      ".tokens", ".seeds",    ".join", ".node",     "_seed", ".source", ".user"};
  std::set<std::string> names;
  for (const ConfigTable::Pair& pair : all_settings(table)) {
    const auto is_end = [&](std::string_view end) { return pair.first.ends_with(end); };
    if (std::ranges::any_of(kOwnEnds, is_end) || table.is_sensitive(pair.first)) {
      names.insert(pair.first);
    }
  }
  return names;
}

}  // namespace

Diagnoser::Diagnoser(const Parts& parts, NodeSampler& sampler)
    : parts_(parts), sampler_(sampler), large_keys_(parts.executor.keyspace()) {}

std::string Diagnoser::diagnose() {
  // A longer first search gives a small data set its answer at once.
  if (std::exchange(works_until_us_, monotonic_us() + kLingerUs) == 0) work(4 * kSearchUs);
  std::vector<SlowLog::Item> slow = slowest_items(parts_.slow_log);
  for (SlowLog::Item& run : slowest_items(parts_.slow_runs)) {
    run.address.clear();
    slow.push_back(std::move(run));
  }
  const std::vector<HotKeys::Key> hot = parts_.hot_keys.hottest(kDiagnosedRowsMax);
  const std::vector<ConfigTable::Pair> settings = all_settings(parts_.config_table);
  if (private_settings_.empty()) private_settings_ = private_settings(parts_.config_table);

  Diagnosis diagnosis;
  diagnosis.commands = sampler_.recent().commands;
  diagnosis.commands.resize(std::min(diagnosis.commands.size(), kDiagnosedRowsMax));
  for (const SlowLog::Item& item : slow) {
    diagnosis.slow.push_back(slow_command(item, parts_.executor.commands()));
  }
  for (const HotKeys::Key& key : hot) {
    diagnosis.hot.push_back(diagnosed_key(key.db, key.name, key.command, key.per_second));
  }
  diagnosis.has_sampled = parts_.hot_keys.has_sampled();
  for (const LargeKeys::Key& key : large_keys_.largest()) {
    diagnosis.large.push_back(
        diagnosed_key(key.db, key.name, type_name(key.type), static_cast<double>(key.bytes)));
    diagnosis.large.back().length = key.length;
  }
  diagnosis.searched_share = large_keys_.searched_share();
  for (const auto& [name, value] : settings) {
    if (!private_settings_.contains(name)) diagnosis.settings.push_back({name, value});
  }
  return body_of(diagnosis);
}

void Diagnoser::look() {
  if (works_until_us_ == 0) return;
  if (monotonic_us() < works_until_us_) return work(kSearchUs);
  works_until_us_ = 0;
  parts_.hot_keys.stop();
  large_keys_.stop();
}

void Diagnoser::work(int64_t search_us) {
  const int64_t now_us = monotonic_us();
  const double seconds = static_cast<double>(now_us - std::exchange(worked_us_, now_us)) / 1e6;
  parts_.hot_keys.advance(seconds, static_cast<double>(parts_.rates.get().commands_per_s));
  large_keys_.search(search_us);
}

}  // namespace dyno
