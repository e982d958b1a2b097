// SPDX-License-Identifier: Apache-2.0
//
// Moves the pages of large collections (shared/pages.h) between memory and disk, so that such a
// collection may be larger than memory, and a command reads only the pages that it needs.
//
// The key of a paged value counts as cold (cold_keys.h), though its entry is that of a large
// collection. So code that knows nothing of pages asks for the value, and gets it whole.
//
//   out   One hand goes round all paged values, as in the CLOCK algorithm (Corbato 1968). It frees
//         pages that were not used since it last came by, and cuts what has changed into new pages,
//         which are freed when they are on disk and unchanged. A page with strays, or one behind a
//         very short stretch, is read and cut anew, so that pages keep their size.
//   in    The gate (cold_gate.h) notes which pages are wanted, and a reader thread reads them.
//
// A slot is locked for one page at a time, and never while the disk works, except in read_now().
// Functions that return a string return the reason for a failure, empty on success.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/context.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/slot_lock.h"
#include "engine/paging/page_disk.h"
#include "engine/paging/page_elements.h"
#include "engine/paging/reach.h"

namespace dyno {

// Thread-safe. The key's slot is locked in all calls that take a Key, an Entry or a Reach, and no
// slot in the others, unless they say otherwise.
class Pager final : public PagedValues {
 public:
  struct Options {
    PageSize page;
    // How long a page stays after it was needed, so that the command that waited finds it.
    int64_t stay_us = 100'000;
    // So much of a value may come back at once even if maxmemory is less.
    uint64_t loaded_bytes_min = uint64_t{256} << 20;
  };
  // Called before each page that a reader brings back; false leaves the rest on disk.
  using GoOn = std::function<bool(bool are_many)>;
  struct Figures {
    uint64_t values = 0;
    int64_t memory_bytes = 0;  // An estimate for their elements in memory.
    uint64_t whole_reads = 0;  // Values that are being read as a whole.
    uint64_t written = 0;      // Pages, as are the others.
    uint64_t read = 0;
    uint64_t read_under_lock = 0;
  };

  // Becomes the pager of the keyspace, which must not be used by other threads yet.
  Pager(Executor& executor, PageDisk& disk, const Options& options);
  // REQUIRES: no paged value is used afterwards.
  ~Pager() override;
  Pager(const Pager&) = delete;
  Pager& operator=(const Pager&) = delete;

  [[nodiscard]] bool has_values() const { return value_count_.load() != 0; }
  [[nodiscard]] Figures figures() const;

  // --- The life of a paged value ---

  // Makes a large collection paged; all of it is still in memory. REQUIRES: it is not cold.
  void begin(Key& key);
  // The value is now that of this key, which does not count as cold yet.
  void rename(Key& key);
  void forget(Entry* paged) override;
  void forget_all() override;

  // --- Commands and merges ---

  // The error for a command that would need too much memory; empty if it may run. One that
  // `is_inner` may grow the value in any case: its transaction or script must not stop half way.
  [[nodiscard]] std::string_view refusal(const Reach& reach, bool is_inner = false) const;
  // True if the pages are in memory. Otherwise notes those that are not, for read_wanted().
  [[nodiscard]] bool admit(const Reach& reach);
  // Reads them on this thread, for those who cannot wait and try again.
  [[nodiscard]] std::string read_now(const Reach& reach);

  // Reads the pages that are wanted; nothing if the key's value is not paged. REQUIRES: one call at
  // a time for each key.
  [[nodiscard]] std::optional<std::string> read_wanted(int db, std::string_view name,
                                                       const GoOn& go_on);

  // --- For one thread ---

  // Some value has not been swept since it became paged. It comes first.
  [[nodiscard]] bool has_fresh() const;
  // Frees about `bytes` of memory, or what one write to the disk makes possible; less if there is
  // no more. Adds an estimate to `freed`.
  [[nodiscard]] std::string page_out(int64_t bytes, int64_t* freed);
  // Looks at the next few values, and makes those ordinary again that have become small: a paged
  // value keeps its records on disk, and is never logged anew (replica.h).
  void end_small();
  // To be called from time to time.
  [[nodiscard]] std::string erase_obsolete();

 private:
  struct Value;
  struct Absent;
  class Sweep;

  // Calls visit() under the lock of the value's slot, unless the value is no longer paged, or
  // the slot stays locked for `patience_us`.
  bool with_value(uint64_t id, const std::function<void(Entry*, Value&)>& visit,
                  int64_t patience_us = SlotLock::kForEver);
  // The least id from `hand` on, or else the least of all; 0 if there is none. mutex_ is held.
  [[nodiscard]] uint64_t id_at(uint64_t hand) const;
  // Ends the paging if no page is away, else returns the first that is.
  [[nodiscard]] std::optional<Absent> end_unless_away(Entry* paged);
  // Where the page is, if it still exists and is in that state.
  [[nodiscard]] static std::optional<PageDirectory::Place> find(Value& value, const Absent& page,
                                                                Page::State state);
  // Makes it an ordinary value again. REQUIRES: no page is away.
  void end(Entry* paged);
  // Updates the estimate of memory.
  void count(const Entry* paged);
  [[nodiscard]] std::string put_in(Entry* paged, PageDirectory::Place place,
                                   std::string_view record);
  // Reads one page, if it is still away; with `dissolves` it then ends.
  [[nodiscard]] std::string read(uint64_t id, const Absent& page, bool dissolves = false,
                                 int64_t patience_us = SlotLock::kForEver);
  [[nodiscard]] std::string read_all(uint64_t id, const GoOn& go_on);

  Executor& executor_;
  Keyspace& keyspace_;
  PageDisk& disk_;
  const Options options_;
  ObsoletePages obsolete_;
  std::atomic<uint64_t> value_count_{0};
  std::atomic<int64_t> memory_bytes_{0};
  std::atomic<uint64_t> whole_reads_{0};
  std::atomic<uint64_t> written_{0};
  std::atomic<uint64_t> read_{0};
  std::atomic<uint64_t> read_under_lock_{0};

  // Used only by the thread that pages out.
  uint64_t hand_ = 0;        // The least id of the value that is swept next.
  uint64_t small_hand_ = 0;  // The same for end_small().
  uint64_t next_number_ = 0;
  bool has_records_ = false;

  mutable std::mutex mutex_;                           // Taken after the lock of a slot.
  std::map<uint64_t, std::unique_ptr<Value>> values_;  // Guarded by mutex_, as is what follows.
  std::vector<std::unique_ptr<Value>> forgotten_;      // Their records are still to be erased.
  std::deque<uint64_t> fresh_;
  uint64_t next_id_ = 1;
};

}  // namespace dyno
