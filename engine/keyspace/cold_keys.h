// SPDX-License-Identifier: Apache-2.0
//
// Cold keys: their values are on disk, while their entries stay in memory with name, type, deadline
// and clock (Encoding::kCold), so that commands that do not read values need no disk. This is the
// engine's interface to the component that moves values between memory and disk.
//
// A large collection is cold while any part of it may be on disk; its entry then keeps its
// encoding (paging/pager.h).
//
// A value that came back may keep its copy on disk until it changes (Entry::has_copy()), so that it
// need not be written when it leaves memory again.
//
// The key's slot is locked in all calls unless they say otherwise; implementations lock no slot.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/keyspace/lost_keys.h"
#include "engine/keyspace/unreadable_keys.h"
#include "protocol/token.h"

namespace dyno {

// What the keyspace tells the pager.
class PagedValues {
 public:
  virtual ~PagedValues() = default;

  // The value is about to be freed.
  virtual void forget(Entry* paged) = 0;
  // So are all. All slots are locked.
  virtual void forget_all() = 0;
};

class ColdKeys {
 public:
  // How long the thread that moves values waits for a slot, which a script may hold for ever.
  static constexpr int64_t kMoverPatienceUs = 5000;

  virtual ~ColdKeys() = default;

  // Requests the value, or of a paged one what the pager has noted. False when it has been
  // requested already. The oldest turn is preferred; a `*turn` of 0 becomes a new one. Whoever
  // keeps its turn does not queue again for what has left memory while it waited: in a long
  // queue, something always would have. Null is older than all: for the links of other nodes.
  virtual bool want(SlotIndex slot, int db, std::string_view name, uint64_t* turn) = 0;
  // Why the last request for the value failed; reported once. Empty: no failure is known.
  [[nodiscard]] virtual std::string take_failure(SlotIndex slot, int db, std::string_view name) = 0;
  // For replication, which waits for a disk whose failure may pass. kLost is told more than once.
  enum class Verdict : uint8_t {
    kAsk,   // No failure is known, or it is time for another request.
    kWait,  // As if it had been requested.
    kLost,  // The value is damaged, or the disk has failed for longer than `patience_ms`.
  };
  [[nodiscard]] virtual Verdict judge_failure(SlotIndex /*slot*/, int /*db*/,
                                              std::string_view /*name*/, int64_t /*patience_ms*/) {
    return Verdict::kAsk;
  }
  // Reads the value of a key that is all on disk, on this thread. Returns why that has failed.
  [[nodiscard]] virtual std::string read_now(SlotIndex slot, int db, std::string_view name) = 0;
  // The key is gone or has a new value in memory, so the value on disk is obsolete.
  virtual void forget(SlotIndex slot, int db, std::string_view name) = 0;
  // The same for all keys. All slots are locked.
  virtual void forget_all() = 0;

  // False while memory is over its limit and values are moving to disk: writes from other nodes
  // must then wait. No slot is locked.
  [[nodiscard]] virtual bool has_room() { return true; }
  // Memory is so far over its limit that nothing more may be read under locks, which keep it there.
  [[nodiscard]] virtual bool is_far_over() const { return false; }

  [[nodiscard]] LostKeys& lost() { return lost_; }
  [[nodiscard]] UnreadableKeys& unreadable() { return unreadable_; }

 private:
  LostKeys lost_;
  UnreadableKeys unreadable_;
};

}  // namespace dyno
