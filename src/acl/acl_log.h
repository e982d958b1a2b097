// SPDX-License-Identifier: Apache-2.0
//
// What users were refused lately, and who could not prove who it is: ACL LOG. What happens again
// and again within a minute is one entry. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/permissions.h"
#include "src/acl/acl_selector.h"
#include "src/stats/log.h"

namespace dyno {

class AclLog {
 public:
  struct Entry {
    uint64_t id = 0;
    int64_t count = 1;
    std::string_view reason;   // auth, command, key, channel, database
    std::string_view context;  // toplevel, multi, lua
    std::string object;        // The command, key, channel or database.
    std::string user;
    std::string client;  // As CLIENT LIST shows it.
    int64_t created_ms = 0;
    int64_t updated_ms = 0;
  };
  struct Counts {
    std::atomic<int64_t> commands{0};
    std::atomic<int64_t> keys{0};
    std::atomic<int64_t> channels{0};
    std::atomic<int64_t> databases{0};
  };

  // The audit log hears of failed logins, and of denials of the commands that it tells of.
  explicit AclLog(const Config& config)
      : entries_max_(config.client.acl_log_entries_max), log_(config.log) {}

  // REQUIRES: the session is a client's.
  void add_denial(const Session& session, std::string_view user, const AclDenial& denial,
                  const CommandSpec& spec, Args args, Permissions::When when);
  void add_failed_login(const Session& session, std::string_view user);
  // The latest ones first.
  [[nodiscard]] std::vector<Entry> latest(size_t count) const;
  void clear();

  [[nodiscard]] Counts& counts() { return counts_; }

 private:
  void add(const Session& session, Entry entry);

  const std::atomic<int64_t>& entries_max_;
  const Log log_;
  Counts counts_;
  mutable std::mutex mutex_;
  uint64_t next_id_ = 0;       // Guarded by mutex_, as is the next.
  std::deque<Entry> entries_;  // The latest in front.
};

}  // namespace dyno
