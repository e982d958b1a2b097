// SPDX-License-Identifier: Apache-2.0
//
// The before-images of what one transaction writes on this node, by which it is rolled back without
// any other node. A merge cannot do that, since the later write always wins.
//
//   edits    Of a collection or a long string that is changed in place, the log keeps the elements
//            or bytes that change (key_edits.h).
//   state    Of a key that is created, removed or replaced, of a short string, and of a type
//            without PartOps::retract, it keeps the whole state.
//   flush    It keeps the states of all keys that it removes, and the flushes before.
//
// So a log takes memory and time for what the transaction changes. A rollback restores the images,
// the last one first, with their timestamps. Then it merges again what has come from other replicas
// meanwhile. The keys are then as if the transaction had never run.
//
// The caller keeps other commands off the keys, and keeps the transaction's frames from the disk
// until it commits. So there is nothing to take back there.
//
// A log *gives up* rather than read without bounds: when the transaction removes or replaces a
// paged value, flushes values that are on disk, or replaces more than kReadsMax of them.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/execution/before_change.h"
#include "engine/replica/key_edits.h"
#include "engine/replica/replica.h"

namespace dyno {

// Thread-safe; owned by a shared_ptr. Ranges are ascending, and apart.
class UndoLog final : public BeforeChange, public std::enable_shared_from_this<UndoLog> {
 public:
  static constexpr size_t kReadsMax = 1024;

  enum class Rollback : uint8_t {
    kDone,
    kGoesOn,   // It has done a turn's share, or waits for a slot or for values on disk.
    kGivenUp,  // The keys may have any part of the transaction's writes.
  };
  using Ranges = std::span<const TokenRange>;

  explicit UndoLog(Replica& replica)
      : replica_(replica), all_(replica.undo_logs().shared_from_this()) {}
  ~UndoLog();
  UndoLog(const UndoLog&) = delete;
  UndoLog& operator=(const UndoLog&) = delete;

  // From now on this thread's commands are the transaction's, or no longer.
  void listen(bool listens) { listener = listens ? this : nullptr; }
  [[nodiscard]] static UndoLog* of_thread() { return static_cast<UndoLog*>(listener); }

  // These two end its care for the keys with these tokens. The first is for a commit, once the disk
  // has been given the frames. The second leaves a flush in force for the tokens `apart`, whose
  // outcome may be another. It REQUIRES that none of its commands runs, and that no slot is locked.
  void release(Ranges ranges);
  [[nodiscard]] Rollback roll_back(Ranges ranges, Ranges apart, int64_t unix_ms);
  void give_up() { has_given_up_ = true; }

  // --- For the transaction's commands.

  void will_use(Key& key) override;
  void will_put(Key& key, Type type) override;
  void will_replace(Key& key) override;
  void will_change_element(Key& key, std::string_view name) override;
  void will_change_item(Key& key, size_t index, std::string_view value) override;
  void will_patch(Key& key, size_t offset, size_t size) override;
  void will_overwrite(int db, std::string_view name, int64_t now_ms);
  // Returns the edits to which the effect has to be added; null if the whole state is kept.
  [[nodiscard]] KeyEdits* will_record(const Effect& effect, int64_t now_ms);
  // `db` is -1 for all. All slots are locked.
  void will_flush(int db, int64_t now_ms);

  // --- For everything else that changes one of its keys (undo_logs.h).

  void will_expire(int db, std::string_view name, int64_t now_ms);
  // The delta is about to be merged: the logs that have its key will do that again.
  static void tell_all(Replica& replica, const Delta& delta, int64_t now_ms);

 private:
  // Has edits, a state, or flushes.
  struct Image {
    Token token = 0;
    int db = 0;
    bool is_changed = false;
    int64_t as_of_ms = 0;  // Deadlines after this had not come.
    std::string name = {};
    std::string frames = {};
    std::unique_ptr<KeyEdits> edits = {};
    std::unique_ptr<FlushMap> flushes = {};
    std::vector<TokenRange> flushed_ranges = {};
  };
  struct Known {
    Token token = 0;
    Image* last = nullptr;  // Null after a flush, and if its value was on disk.
  };
  // Of the rollback of some ranges.
  struct Progress {
    size_t images_left = 0;
    bool is_cleared = false;  // The key of the last of those has lost what the transaction wrote,
    size_t merged_bytes = 0;  // and has so much of the frames again.
    size_t merged_again = 0;
  };

  [[nodiscard]] static bool has_token(Ranges ranges, Token token) {
    return std::ranges::any_of(ranges, [token](TokenRange each) { return each.contains(token); });
  }

  void will_merge(const Delta& delta, int64_t now_ms);

  // REQUIRES, for these five: mutex_ is locked.
  [[nodiscard]] Known& know(int db, std::string_view name);
  // Null unless the key's last image has edits.
  [[nodiscard]] Image* edited(int db, std::string_view name);
  // Unless the key's last image has it already.
  void keep_state(int db, std::string_view name, int64_t now_ms);
  [[nodiscard]] Image* add_state(int db, std::string_view name, int64_t now_ms);
  void forget_keys(Ranges ranges);

  // undo_rollback.cc. Each is false if it has to wait.
  [[nodiscard]] bool clear(Image& image, Ranges apart);
  [[nodiscard]] bool retract(Image& image);
  [[nodiscard]] bool lower_floors(const Image& flush, Ranges apart);
  [[nodiscard]] bool merge_frames(const Image& image, int64_t unix_ms, size_t* merged_bytes,
                                  size_t* bytes_left);

  // That of this thread, whose merges are its own.
  static constinit inline thread_local const UndoLog* rolling_back = nullptr;

  Replica& replica_;
  const std::shared_ptr<UndoLogs> all_;  // A log may be destroyed after its replica.
  std::atomic<bool> has_given_up_{false};
  std::mutex mutex_;  // Guards the rest. After the lock of a slot.
  std::deque<Image> images_;
  std::deque<Image> merged_;                  // Deltas of other replicas.
  std::unordered_map<uint64_t, Known> keys_;  // By Replica::key_hash().
  bool has_flush_ = false;
  size_t reads_ = 0;
  std::map<Token, Progress> rollbacks_;  // By their first tokens.
};

}  // namespace dyno
