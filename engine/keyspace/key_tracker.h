// SPDX-License-Identifier: Apache-2.0
//
// Client-side caching: some clients keep copies of the values that they read, and want to know when
// these are no longer valid. The component that tells them observes keys, and also hears what they
// read.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/keyspace/key_observer.h"

namespace dyno {

struct CommandSpec;
struct Session;

// Thread-safe. Implementations lock no slot.
class KeyTracker : public KeyObserver {
 public:
  // A session that tracks_keys is about to run a command; `is_inner`: in its transaction or script.
  // The slots of the keys need not be locked yet, since the client hears of a change only after it
  // has its reply.
  virtual void note_command(Session& session, const CommandSpec& spec,
                            std::span<const std::string_view> args, bool is_inner) = 0;
  // That command has not run, since it awaits the disk, and will be noted again.
  virtual void note_postponed(Session& session) = 0;
  // A request of such a session was refused instead.
  virtual void note_refused(Session& session) = 0;
  // The key has a new value, or is gone. `by`: the session that changed it, 0 if none did. The
  // key's slot is locked.
  virtual void note_change(std::string_view key, uint64_t by) = 0;
  // So have all keys of some database. All slots are locked.
  virtual void note_change_of_all() = 0;
  void on_change(const KeyChange& change) final { note_change(change.key, change.by); }
  void on_change_of_all() final { note_change_of_all(); }
  // See ChangeBatch. They may nest.
  virtual void begin_batch() = 0;
  virtual void end_batch() = 0;
};

// While it exists, the changes that its thread notes belong together, and may be told at its end.
class ChangeBatch {
 public:
  // `tracker` may be null.
  explicit ChangeBatch(KeyTracker* tracker) : tracker_(tracker) {
    if (tracker_ != nullptr) [[unlikely]]
      tracker_->begin_batch();
  }
  ~ChangeBatch() {
    if (tracker_ != nullptr) [[unlikely]]
      tracker_->end_batch();
  }
  ChangeBatch(const ChangeBatch&) = delete;
  ChangeBatch& operator=(const ChangeBatch&) = delete;

 private:
  KeyTracker* const tracker_;
};

}  // namespace dyno
