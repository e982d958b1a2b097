// SPDX-License-Identifier: Apache-2.0
#include "src/admin/slow_rows.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <set>
#include <utility>

namespace dyno {
namespace {

using SlowCommand = Diagnosis::SlowCommand;

bool runs_other_commands(std::string_view name) {
  return name == "EXEC" || name.starts_with("EVAL") || name.starts_with("FCALL");
}

// How likely a request has caused a run.
enum class Likeness : uint8_t { kNone, kRunsOthers, kSameName, kHasGivenUp, kSameWords };

Likeness likeness(const SlowCommand& request, const SlowCommand& run) {
  // The times are whole seconds, and of the ends.
  constexpr int64_t kSlackUs = 1'000'000;
  const int64_t run_ended_us = (run.at_s - request.at_s) * 1'000'000;  // After the request.
  const int64_t run_began_us = run_ended_us - run.duration_us;
  if (run_began_us < -request.duration_us - kSlackUs || run_began_us > kSlackUs) {
    return Likeness::kNone;
  }
  const bool has_waited = request.duration_us >= run.duration_us && run_ended_us <= kSlackUs;
  if (request.words == run.words) return has_waited ? Likeness::kSameWords : Likeness::kHasGivenUp;
  if (!has_waited) return Likeness::kNone;
  // The part of a command whose keys have several owners has fewer words.
  if (request.name == run.name) return Likeness::kSameName;
  return runs_other_commands(request.name) ? Likeness::kRunsOthers : Likeness::kNone;
}

// Null if there is none, or if those of several clients are as likely.
const SlowRow* request_of(const SlowCommand& run, const std::vector<SlowRow>& requests) {
  const auto rank = [&](const SlowRow& row) {
    return std::pair(likeness(row.command, run),
                     -std::abs(row.command.duration_us - run.duration_us));
  };
  const auto best = std::ranges::max_element(requests, {}, rank);
  if (best == requests.end() || rank(*best).first == Likeness::kNone) return nullptr;
  const Likeness most = rank(*best).first;
  const auto is_rival = [&](const SlowRow& row) {
    return rank(row).first == most && row.command.client != best->command.client;
  };
  const bool is_sure = most == Likeness::kSameWords || std::ranges::none_of(requests, is_rival);
  return is_sure ? &*best : nullptr;
}

// They are of one pipeline, and were answered together.
bool have_same_wait(const SlowRow& a, const SlowRow& b) {
  return a.node == b.node && a.command.client == b.command.client &&
         std::abs(a.command.at_s - b.command.at_s) <= 1 &&
         10 * std::abs(a.command.duration_us - b.command.duration_us) <= b.command.duration_us;
}

}  // namespace

std::vector<SlowRow> slow_rows(const std::map<NodeIndex, Diagnosis>& diagnoses) {
  std::vector<SlowRow> rows;
  std::vector<SlowRow> requests;
  for (const auto& [node, diagnosis] : diagnoses) {
    for (const SlowCommand& command : diagnosis.slow) {
      (command.client.empty() ? rows : requests).push_back({command, node});
    }
  }
  std::set<const SlowRow*> explained;
  for (SlowRow& row : rows) {
    const SlowRow* request = request_of(row.command, requests);
    if (request == nullptr) continue;
    row.command.client = request->command.client;
    if (request->node != row.node) row.through = request->node;
    // Otherwise the request has mostly waited for something else, which is worth a row.
    if (2 * row.command.duration_us < request->command.duration_us) continue;
    for (const SlowRow& each : requests) {
      if (have_same_wait(each, *request)) explained.insert(&each);
    }
  }
  for (const SlowRow& request : requests) {
    if (!explained.contains(&request)) rows.push_back(request);
  }
  return rows;
}

}  // namespace dyno
