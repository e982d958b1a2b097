// SPDX-License-Identifier: Apache-2.0
// Verify mode: every write is recognisable, every read is checked, and at the end all written data
// is read back from every endpoint.
//
// The key space is a set of *cells* of six kinds: a string, a hash field, a set member, a sorted
// set member, a counter, a list. Only one client writes a cell, so its expected content is known:
// cell c belongs to client c % clients. Each write of a cell has the next *version*; a value is the
// text
//
//     dyno:CCCCCCCCCCCC:VVVVVVVVVV:HHHHHHHH:padding      (cell, version, hash of both with the run)
//
// whose padding also follows from cell and version. A write is acknowledged by any reply but an
// error, and *refused* by an error which says that it was not applied. After any other error, or
// when its connection is lost, it is *unknown*: it may take effect, at once or later, or never.
// What must never be seen: an acknowledged write missing (loss), a deleted value again
// (resurrection), a version that was refused or never sent or a value of another cell (corruption),
// a counter below the acknowledged or above the possible increments, or endpoints that differ when
// all is quiet (disagreement).
//
// An unknown write may even take effect after later ones (docs/reference/errors.md), which looks
// like a loss of these. Such a value is *undecided*: it is counted, and fails nothing.
//
// The ledger takes 16 bytes per cell and does not grow with the length of a run, except for writes
// that were not acknowledged, which take a bounded number of ranges per cell.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "bench/load/out_buffer.h"
#include "bench/load/plan.h"
#include "bench/load/random.h"
#include "bench/load/reply_parser.h"
#include "bench/load/workload.h"

namespace dyno::bench {

class Control;

enum class CellKind : uint8_t { kString, kHash, kSet, kZset, kCounter, kList };

struct VerifySettings {
  uint64_t run = 0;         // distinguishes the keys and values of this run
  uint64_t cells = 10'000;  // rounded up to a multiple of `clients`
  unsigned clients = 1;
  unsigned threads = 1;
  uint32_t value_bytes = 64;
  double read_share = 0.5;
  double delete_share = 0.05;
  std::vector<CellKind> kinds;
};

/// Reads "string,hash,…"; on failure `why` says what is known.
bool parse_cell_kinds(std::string_view text, std::vector<CellKind>& kinds, std::string& why);

/// What went wrong: counts by kind, and the first findings of each.
struct VerifyFindings {
  enum Kind {
    kStale,
    kStaleIncrement,
    kLost,
    kResurrected,
    kCorrupt,
    kCounter,
    kDuplicate,
    kDisagreement,
    kUndecided,
    kKinds
  };
  static constexpr std::array<const char*, kKinds> kNames{
      "stale reads",    "stale increments", "lost writes",   "resurrections",   "corrupt values",
      "wrong counters", "duplicates",       "disagreements", "undecided values"};
  static constexpr size_t kListedMax = 20;  // of each kind

  std::array<uint64_t, kKinds> counts{};
  std::array<std::vector<std::string>, kKinds> listed;
  uint64_t reads_checked = 0;
  uint64_t writes_acknowledged = 0;
  uint64_t writes_refused = 0;
  uint64_t writes_unknown = 0;
  uint64_t cells_read_back = 0;          // counted at each endpoint
  std::vector<std::string> unreachable;  // endpoints that could not be read back
  bool allow_stale = false;

  void add(Kind kind, const std::string& text);
  void merge(const VerifyFindings& other);
  /// True when there are findings of this kind, and they are not allowed.
  bool fails(size_t kind) const;
  bool failed() const;
};

/// One worker's part of the ledger. Only the worker's thread may use it until that has ended.
class VerifyLane {
 public:
  static constexpr size_t kValueMax = 1 << 20;
  static constexpr uint32_t kValueMin = 40;

  struct Issued {
    uint32_t operation;
    uint64_t cell;
    uint32_t tag;  // the version written; 0 for a read
  };

  VerifyLane(const VerifySettings& settings, unsigned lane);

  /// Draws the next operation of client number `client`, on its cell near `drawn`, and renders it.
  Issued issue(uint32_t client, uint64_t drawn, Random& random, OutBuffer& out);
  void on_reply(uint32_t operation, uint64_t cell, uint32_t tag, const Reply& reply,
                uint16_t endpoint);
  /// The connection broke before the reply.
  void on_lost(uint32_t operation, uint64_t cell, uint32_t tag);

  VerifyFindings& findings() { return findings_; }
  /// The workload whose operations issue() numbers; it exists for names and counting only.
  static Workload workload();

 private:
  friend class ReadBack;
  enum Action : uint32_t { kWrite, kRead, kDelete };
  // kForgotten: any of the others, in a range that was joined to save memory.
  enum class Outcome : uint8_t { kAcknowledged, kRefused, kUnknown, kForgotten };
  struct Range {
    uint32_t first;
    uint32_t last;
    Outcome outcome;
  };
  struct Failures {
    std::vector<Range> ranges;    // of the versions that were not acknowledged, ascending
    uint32_t unknown_write = 0;   // the last one's version
    uint32_t unknown_delete = 0;  // likewise

    void add(uint32_t version, Outcome outcome);
    Outcome outcome_of(int64_t version) const;
  };
  struct Cell {
    uint32_t sent = 0;     // the last version sent
    uint32_t acked = 0;    // the last acknowledged version; counter: acknowledged increments
    uint32_t extra = 0;    // counter: unknown increments; list: the last acknowledged DEL
    bool present = false;  // the last acknowledged write was not a delete
  };
  struct Seen {
    bool present = false;
    bool versioned = true;  // false for a set member, which carries no version
    bool broken = false;    // not a value of this cell
    int64_t version = 0;
  };

  CellKind kind_of(uint64_t cell) const;
  Cell& cell_at(uint64_t cell);
  std::string key_of(uint64_t cell) const;
  std::string value_of(uint64_t cell, uint32_t version) const;
  void render(uint64_t cell, Action action, uint32_t version, OutBuffer& out) const;
  void render_read_back(uint64_t cell, OutBuffer& out) const;
  Seen interpret(uint64_t cell, const Reply& reply) const;
  Seen interpret_value(uint64_t cell, std::string_view text) const;
  const Failures& failures_of(uint64_t cell) const;
  /// What is wrong if the cell stays as it was `seen`.
  std::optional<VerifyFindings::Kind> fault_of(uint64_t cell, const Seen& seen);
  void judge_read(uint64_t cell, const Reply& reply, uint16_t endpoint);
  std::string describe(uint64_t cell, const Seen& seen);

  const VerifySettings& settings_;
  std::vector<Cell> cells_;
  unsigned lane_clients_;
  std::unordered_map<uint64_t, Failures> failures_;
  VerifyFindings findings_;
};

/// Reads every written cell back from every endpoint and judges it.
class ReadBack {
 public:
  ReadBack(const VerifySettings& settings, std::vector<VerifyLane*> lanes,
           const ServerAccess& access)
      : settings_(settings), lanes_(std::move(lanes)), access_(access) {}
  VerifyFindings run();

 private:
  struct State {
    bool read = false;
    VerifyLane::Seen seen;
    uint64_t digest = 0;  // of a list
  };
  struct Unread {
    std::vector<uint64_t> cells;
    std::string first_refusal;
  };
  void read_endpoint(size_t endpoint, VerifyFindings& findings);
  /// Adds the cells that the server refuses to `unread`. False if the connection fails.
  bool read_batch(Control& control, std::span<const uint64_t> cells, size_t endpoint,
                  Unread& unread, VerifyFindings& findings);
  void judge(uint64_t cell, const Reply& reply, const std::vector<std::string>& leaves,
             size_t endpoint, VerifyFindings& findings);
  void judge_list(uint64_t cell, const std::vector<std::string>& leaves, const std::string& where,
                  VerifyFindings& findings);
  VerifyLane& lane_of(uint64_t cell);

  const VerifySettings& settings_;
  std::vector<VerifyLane*> lanes_;
  const ServerAccess& access_;
  std::vector<State> first_;  // by cell: its state at the first endpoint that returned it
};

}  // namespace dyno::bench
