// SPDX-License-Identifier: Apache-2.0
//
// The messages by which nodes tell each other their figures, for operators. Nothing else depends on
// them. All go with the flag kSkip on the sender's own link of lane 0.
// Their grammar is that of peer_message.h; times are Unix times.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>
#include "protocol/database.h"

namespace dyno {

// Writes of one node that a replica lacks.
struct HeldWrites {
  uint16_t node = 0;  // The replica.
  uint64_t writes = 0;
  uint64_t bytes = 0;
  uint64_t slots = 0;  // To be compared, since their writes were not kept.

  void visit(auto& codec) { codec(node, writes, bytes, slots); }
  friend bool operator==(const HeldWrites&, const HeldWrites&) = default;
};

// All that the sender holds for replicas that are late. See src/peers/members/ring_backlog.h.
struct BacklogNews {
  std::vector<HeldWrites> held;
  void visit(auto& codec) { codec(held); }
};

// Answered with a NodeReport.
struct ReportWanted {
  int64_t after_s = 0;           // The sender has the receiver's history up to here.
  bool wants_past = false;       // See NodeReport.
  bool wants_diagnosis = false;  // Asks for a Diagnosis, too.
  void visit(auto& codec) { codec(after_s, wants_past, wants_diagnosis); }
};

struct NamedFigure {
  std::string_view name;
  double value = 0;
  void visit(auto& codec) { codec(name, value); }
};

// See src/admin/history.h.
struct ReportedPoint {
  int64_t at_s = 0;
  std::vector<float> values;
  void visit(auto& codec) { codec(at_s, values); }
};

// See src/admin/event_log.h.
struct ReportedEvent {
  int64_t at_ms = 0;
  uint16_t node = 0;
  std::string_view kind;
  std::string_view detail;
  void visit(auto& codec) { codec(at_ms, node, kind, detail); }
};

// See src/peers/members/ring_tasks.h.
struct ReportedTask {
  std::string_view what;
  std::string_view phase;
  uint64_t done = 0;
  uint64_t total = 0;
  uint64_t keys_per_second = 0;
  uint64_t bytes_per_second = 0;
  int64_t seconds_left = 0;
  std::vector<uint16_t> waits_for;

  void visit(auto& codec) {
    codec(what, phase, done, total, keys_per_second, bytes_per_second, seconds_left, waits_for);
  }
};

// Of a report with the past: the histories of other nodes that cannot be asked for theirs.
inline constexpr uint8_t kHistoriesTag = 128;
struct ReportedHistories {
  struct History {
    uint16_t node = 0;
    std::vector<ReportedPoint> points;
    void visit(auto& codec) { codec(node, points); }
  };
  std::vector<History> histories;
  void visit(auto& codec) { codec(histories); }
};

struct NodeReport {
  std::string_view version;
  std::string_view commit;
  int64_t started_ms = 0;
  int64_t state_since_ms = 0;
  std::string_view disk_error;
  std::vector<NamedFigure> figures;
  std::vector<ReportedTask> tasks;
  std::vector<ReportedPoint> points;  // The sender's history after ReportWanted::after_s.
  // What a process cannot know of the time before it: its node's history, and the ring's events.
  bool has_past = false;
  std::vector<ReportedPoint> past_points;
  std::vector<ReportedEvent> past_events;
  std::string_view extensions;

  void visit(auto& codec) {
    codec(version, commit, started_ms, state_since_ms, disk_error, figures, tasks, points, has_past,
          past_points, past_events);
    codec.rest(extensions);
  }
};

// What may explain why a node is slow.
struct Diagnosis {
  static constexpr size_t kNameBytesMax = 128;

  struct Command {
    std::string_view name;
    double calls_per_second = 0;
    double busy_share = 0;  // Seconds per second that its calls took.
    double p99_us = 0;
    void visit(auto& codec) { codec(name, calls_per_second, busy_share, p99_us); }
  };
  struct SlowCommand {
    int64_t at_s = 0;
    int64_t duration_us = 0;
    std::string_view name;  // As in the table of commands, so no text of a user.
    std::vector<std::string_view> words;
    std::string_view client;  // Empty: the sender has run it for the ring, which does not tell.
    void visit(auto& codec) { codec(at_s, duration_us, name, words, client); }
  };
  struct Key {
    DatabaseIndex db = 0;
    std::string_view name;  // Its first kNameBytesMax bytes.
    bool is_cut = false;
    std::string_view kind;  // Of a hot key its latest command, of a large one its type.
    double size = 0;        // Commands per second, or bytes.
    uint64_t length = 0;    // Of a large key: its elements.
    void visit(auto& codec) {
      codec.database(db);
      codec(name, is_cut, kind, size, length);
    }
  };
  struct Setting {
    std::string_view name;
    std::string_view value;
    void visit(auto& codec) { codec(name, value); }
  };

  std::vector<Command> commands;
  std::vector<SlowCommand> slow;
  std::vector<Key> hot;
  bool has_sampled = false;  // For long enough to tell hot keys.
  std::vector<Key> large;
  double searched_share = 0;  // Of the keys, for large ones.
  std::vector<Setting> settings;

  void visit(auto& codec) {
    codec(commands, slow, hot, has_sampled, large, searched_share, settings);
  }
};

}  // namespace dyno
