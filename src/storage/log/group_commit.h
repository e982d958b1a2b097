// SPDX-License-Identifier: Apache-2.0
//
// With storage.fsync = always, clients whose replies the last sync released tend to write again
// together. The next sync waits for them for a fraction of a sync's time; otherwise half of them
// would always be one sync behind. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

namespace dyno {

class GroupCommit {
 public:
  // The appends that are queued when a wait ends, and whether its time was up.
  struct Waited {
    size_t appends = 0;
    bool has_timed_out = false;
  };
  // Returns when is_complete(), or when there is another reason to write.
  using Wait = std::function<Waited(int64_t timeout_us)>;

  void note_sync(int64_t took_us) { sync_us_ += (took_us - sync_us_) / 8; }
  // Clients are likely to make so many appends until the next sync.
  void expect(size_t appends) { group_ = appends; }
  // Waits for those that are not among the queued `appends`, if that is likely to pay.
  void await(size_t appends, const Wait& wait);

  [[nodiscard]] bool is_complete(size_t appends) const { return appends >= group_; }
  // Whether the append with that number has to end a wait.
  [[nodiscard]] bool is_awaited(size_t append) const { return is_waiting_ && append == group_; }

 private:
  size_t group_ = 0;
  bool is_waiting_ = false;
  int64_t sync_us_ = 0;        // Smoothed.
  int lone_syncs_ = 0;         // Syncs without waiting since the group last failed to come ...
  int lone_syncs_wanted_ = 0;  // ... and how many there are to be.
};

}  // namespace dyno
