// SPDX-License-Identifier: Apache-2.0
// The end of a verified run: every written cell is read from every endpoint, judged and compared.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <thread>
#include <unordered_set>
#include <utility>

#include "bench/load/control.h"
#include "bench/load/tally.h"
#include "bench/load/verify.h"

namespace dyno::bench {

namespace {

constexpr size_t kBatch = 128;
constexpr unsigned kTimeout_ms = 10'000;
// What a server refuses to read is asked for again, since a ring may still be healing.
constexpr unsigned kRounds = 4;
constexpr std::chrono::milliseconds kRoundPause{500};

uint64_t digest_of(const std::vector<std::string>& leaves) {
  uint64_t sum = 14695981039346656037u;
  for (const std::string& leaf : leaves) {
    for (const char c : leaf) sum = (sum ^ static_cast<unsigned char>(c)) * 1099511628211u;
    sum = (sum ^ 0x100u) * 1099511628211u;
  }
  return sum;
}

}  // namespace

VerifyLane& ReadBack::lane_of(uint64_t cell) {
  return *lanes_[cell % settings_.clients % settings_.threads];
}

VerifyFindings ReadBack::run() {
  VerifyFindings findings;
  const uint64_t rows = (settings_.cells + settings_.clients - 1) / settings_.clients;
  first_.assign(rows * settings_.clients, {});
  for (size_t endpoint = 0; endpoint < access_.endpoints.size(); ++endpoint) {
    read_endpoint(endpoint, findings);
  }
  return findings;
}

void ReadBack::read_endpoint(size_t endpoint, VerifyFindings& findings) {
  const std::string label = access_.endpoints[endpoint].label() + ": ";
  Control control;
  Unread unread;
  for (uint64_t cell = 0; cell < first_.size(); ++cell) {
    if (lane_of(cell).cell_at(cell).sent != 0) unread.cells.push_back(cell);
  }
  bool is_connected = control.connect(access_, endpoint, kTimeout_ms);
  for (unsigned round = 0; round < kRounds && is_connected && !unread.cells.empty(); ++round) {
    if (round != 0) std::this_thread::sleep_for(kRoundPause);
    const std::vector<uint64_t> cells = std::exchange(unread, {}).cells;
    for (size_t at = 0; at < cells.size() && is_connected; at += kBatch) {
      const std::span batch(&cells[at], std::min(kBatch, cells.size() - at));
      is_connected = read_batch(control, batch, endpoint, unread, findings);
    }
  }
  if (!is_connected) {
    findings.unreachable.push_back(label + control.error());
  } else if (!unread.cells.empty()) {
    findings.unreachable.push_back(label + std::to_string(unread.cells.size()) +
                                   " values, the first: " + unread.first_refusal);
  }
}

bool ReadBack::read_batch(Control& control, std::span<const uint64_t> cells, size_t endpoint,
                          Unread& unread, VerifyFindings& findings) {
  OutBuffer out;
  for (const uint64_t cell : cells) lane_of(cell).render_read_back(cell, out);
  if (!control.send(out)) return false;
  for (const uint64_t cell : cells) {
    Reply reply;
    std::vector<std::string> leaves;
    const bool list = lane_of(cell).kind_of(cell) == CellKind::kList;
    if (!control.receive(reply, list ? &leaves : nullptr)) return false;
    const bool is_error = reply.kind == ReplyKind::kError;
    // Without an acknowledged write, nothing can be missing.
    if (is_error && lane_of(cell).cell_at(cell).acked == 0) continue;
    // Errors other than WRONGTYPE say nothing about the data: a node that is LOADING lost nothing.
    if (!is_error || reply.text.starts_with("WRONGTYPE")) {
      judge(cell, reply, leaves, endpoint, findings);
      continue;
    }
    if (unread.cells.empty()) unread.first_refusal = printable(reply.text);
    unread.cells.push_back(cell);
  }
  return true;
}

void ReadBack::judge(uint64_t cell, const Reply& reply, const std::vector<std::string>& leaves,
                     size_t endpoint, VerifyFindings& findings) {
  VerifyLane& lane = lane_of(cell);
  const std::string where = ", " + access_.endpoints[endpoint].label();
  ++findings.cells_read_back;
  State now{true, {}, 0};
  if (reply.kind == ReplyKind::kError) {
    findings.add(VerifyFindings::kCorrupt,
                 lane.key_of(cell) + ": read back answered " + std::string(reply.text) + where);
    return;
  }
  if (lane.kind_of(cell) == CellKind::kList) {
    judge_list(cell, leaves, where, findings);
    now.digest = digest_of(leaves);
  } else {
    now.seen = lane.interpret(cell, reply);
    if (const auto fault = lane.fault_of(cell, now.seen)) {
      findings.add(*fault, lane.describe(cell, now.seen) + where);
    }
  }
  State& first = first_[cell];
  if (!first.read) {
    first = now;
  } else if (first.digest != now.digest || first.seen.present != now.seen.present ||
             first.seen.version != now.seen.version || first.seen.broken != now.seen.broken) {
    findings.add(VerifyFindings::kDisagreement,
                 lane.describe(cell, now.seen) + where + " differs from an earlier endpoint");
  }
}

// Every acknowledged push since the last acknowledged DEL must be there exactly once, and none from
// before it. Unknown pushes may be there. An unknown DEL may have taken the oldest elements, but
// cannot have left a gap.
void ReadBack::judge_list(uint64_t cell, const std::vector<std::string>& leaves,
                          const std::string& where, VerifyFindings& findings) {
  using Outcome = VerifyLane::Outcome;
  VerifyLane& lane = lane_of(cell);
  const VerifyLane::Cell& state = lane.cell_at(cell);
  const VerifyLane::Failures& failures = lane.failures_of(cell);
  const std::string key = lane.key_of(cell);
  const auto report = [&](VerifyFindings::Kind kind, uint32_t version, const std::string& what) {
    findings.add(kind, key + ": element " + std::to_string(version) + " " + what + where);
  };
  std::unordered_set<uint32_t> found;
  for (const std::string& leaf : leaves) {
    const VerifyLane::Seen seen = lane.interpret_value(cell, leaf);
    if (seen.broken || seen.version > int64_t{state.sent}) {
      findings.add(VerifyFindings::kCorrupt, key + ": an element that was never pushed" + where);
      continue;
    }
    const auto version = static_cast<uint32_t>(seen.version);
    if (!found.insert(version).second) report(VerifyFindings::kDuplicate, version, "twice");
    const Outcome outcome = failures.outcome_of(version);
    if (outcome == Outcome::kRefused) {
      report(VerifyFindings::kCorrupt, version, "was refused");
    } else if (version <= state.extra) {
      report(outcome == Outcome::kAcknowledged ? VerifyFindings::kResurrected
                                               : VerifyFindings::kUndecided,
             version, "deleted by " + std::to_string(state.extra));
    }
  }
  bool may_be_deleted = failures.unknown_delete > 0;
  for (uint32_t version = state.extra + 1; version <= state.acked; ++version) {
    const Outcome outcome = failures.outcome_of(version);
    if (outcome == Outcome::kRefused || outcome == Outcome::kUnknown) continue;
    if (found.contains(version)) {
      if (outcome == Outcome::kAcknowledged) may_be_deleted = false;
    } else if (!may_be_deleted || version > failures.unknown_delete) {
      const bool lost = !may_be_deleted && outcome == Outcome::kAcknowledged;
      report(lost ? VerifyFindings::kLost : VerifyFindings::kUndecided, version, "missing");
    }
  }
}

}  // namespace dyno::bench
