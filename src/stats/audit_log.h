// SPDX-License-Identifier: Apache-2.0
//
// The audit log: a line of JSON for each failed sign-in and each administrative act. It goes to
// log.audit_file, or else among the lines of the log. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/stats/log.h"

namespace dyno {

enum class AuditTopic : uint8_t {
  kSignIn,
  kUsers,
  kSettings,
  kFunctions,
  kMembers,
  kState,
  kFlush,
  kImport,
  kExport,
  kRestore,
};

// kBegun: it goes on in the background, and a later line tells how it has ended.
enum class AuditOutcome : uint8_t { kOk, kBegun, kFailed, kDenied };

// No member may hold a password or a value.
struct AuditEvent {
  AuditTopic topic = AuditTopic::kSignIn;
  std::string action;
  std::vector<std::string> names = {};  // Of what it concerns.
  std::string user = {};                // Empty: the node itself, or a caller without a name.
  std::string from = {};
  AuditOutcome outcome = AuditOutcome::kOk;
};

class AuditLog {
 public:
  // Strangers can cause these. log.audit_file gets all; in the log they must not crowd others out.
  static constexpr int64_t kSignInsInLogPerSecond = 100;
  static constexpr size_t kNameBytesMax = 256;

  explicit AuditLog(const Log& log) : log_(log) {}

  // Returns why log.audit_file cannot be written.
  [[nodiscard]] std::optional<std::string> open() const;
  void write(const AuditEvent& event) const;
  // For the end of what the node itself has done; `error` is empty after a success.
  void write_end(AuditTopic topic, std::string_view action, std::string name,
                 std::string_view error = {}) const;

 private:
  const Log& log_;
};

// An event whose outcome is still to come. If it never does, the line says that it has begun.
class PendingAudit {
 public:
  PendingAudit(const Log& log, AuditEvent event) : log_(log), event_(std::move(event)) {
    event_.outcome = AuditOutcome::kBegun;
  }
  ~PendingAudit() { log_.write(event_); }
  PendingAudit(const PendingAudit&) = delete;
  PendingAudit& operator=(const PendingAudit&) = delete;

  void set_outcome(bool has_failed) {
    event_.outcome = has_failed ? AuditOutcome::kFailed : AuditOutcome::kOk;
  }

 private:
  const AuditLog log_;
  AuditEvent event_;
};

}  // namespace dyno
