// SPDX-License-Identifier: Apache-2.0
//
// A stream in memory: its entries, what it remembers of those that are gone, and its groups. It
// records nothing: commands change it through stream.h.
//
// Of a long stream, pages of entries may be on disk (pages.h). All functions take those into
// account, except that entries() has only the others. Groups stay in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/memory/containers.h"
#include "engine/types/shared/page_directory.h"
#include "engine/types/stream/id_log.h"
#include "engine/types/stream/stream_group.h"
#include "engine/types/stream/stream_producers.h"

namespace dyno {

class Pages;

struct StreamHead {
  StreamId last_id;  // No entry has a higher one, and the next gets one.
  uint64_t entries_added = 0;
  StreamId max_deleted_id;  // By XDEL and its kin; trimming does not count.
};

// What the removal of an entry does about the groups that have it.
enum class References : uint8_t {
  kKeep,    // Groups keep the entry's ID among their pending ones.
  kDelete,  // They do not.
  kRespect  // The entry stays until all groups have read and acknowledged it.
};

// Which of the first entries are to go.
struct TrimRule {
  enum class By : uint8_t { kNothing, kLength, kId };

  By by = By::kNothing;
  uint64_t max_length = 0;
  StreamId min_id;
  bool is_approximate = false;  // Only whole blocks and pages go.
  uint64_t limit = 0;           // No more entries than this go; 0: any number.
  References references = References::kKeep;
};

struct TrimPlan {
  uint64_t count = 0;
  StreamId last;  // Of those entries.
  // The plan is incomplete, since the page with this entry is on disk.
  std::optional<StreamId> lacking;
};

struct TrimCandidates {
  IdRange ids;
  uint64_t removed_max = 0;
  uint64_t looked_at_max = 0;
};

// Not thread-safe. Pointers to groups stay valid until these are erased.
class StreamData : public memory::Counted {
 public:
  using Groups = memory::NameMap<StreamGroup>;

  StreamData() = default;
  // REQUIRES, for both: the other is not paged.
  StreamData(const StreamData& other);
  StreamData(StreamData&& other) = default;
  StreamData& operator=(const StreamData&) = delete;

  // --- Entries ---

  [[nodiscard]] const IdLog& entries() const { return entries_; }
  [[nodiscard]] uint64_t length() const;
  // Both are 0-0 if there is none.
  [[nodiscard]] StreamId first_entry_id() const;
  [[nodiscard]] StreamId last_entry_id() const;
  // REQUIRES, for these three: the ID is in no page that is on disk.
  [[nodiscard]] std::optional<IdLog::Item> find(StreamId id) const;
  void put(const IdLog::Item& entry);
  bool erase(StreamId id);

  // What the rule removes once `added` more entries have been appended.
  [[nodiscard]] TrimPlan plan_trim(const TrimRule& rule, uint64_t added = 0) const;
  // Whether entries may stay that plan_trim() would remove. The trim then goes entry by entry,
  // through the range that trim_candidates() gives.
  [[nodiscard]] bool trims_around_groups(const TrimRule& rule) const {
    return rule.references == References::kRespect && !groups_.empty();
  }
  [[nodiscard]] TrimCandidates trim_candidates(const TrimRule& rule, uint64_t added = 0) const;
  // REQUIRES: no page on disk would lose only some of its entries.
  void erase_through(StreamId last);

  // --- Groups ---

  [[nodiscard]] Groups& groups() { return groups_; }
  [[nodiscard]] const Groups& groups() const { return groups_; }
  [[nodiscard]] StreamGroup* find_group(std::string_view name);
  // REQUIRES: there is none of that name.
  StreamGroup& add_group(std::string_view name);
  void erase_group(const StreamGroup& group);

  [[nodiscard]] bool has_undelivered(const StreamGroup& group) const {
    return !group.late.empty() || last_entry_id() > group.position.last_id;
  }
  // Whether a group has yet to read or to acknowledge the entry.
  [[nodiscard]] bool is_referenced(StreamId id) const;
  // The position of a group once it has read the entry with this ID, its next one.
  [[nodiscard]] GroupPosition position_after(const GroupPosition& position, StreamId id) const;
  // How many entries the group has yet to read, if that is known without counting them.
  [[nodiscard]] std::optional<int64_t> lag(const StreamGroup& group) const;
  // Whether Redis' format can say all of it: see StreamGroup::is_plain().
  [[nodiscard]] bool is_plain() const;

  // --- What Redis has had since 8.6 ---

  // Null: as a new one.
  [[nodiscard]] const StreamProducers* producers() const { return producers_.get(); }
  [[nodiscard]] StreamProducers& make_producers();
  [[nodiscard]] ProducerHead producer_head() const {
    return producers_ == nullptr ? ProducerHead() : producers_->head;
  }
  [[nodiscard]] bool has_producers() const;
  // Those, or released entries.
  [[nodiscard]] bool has_later_parts() const;
  // Forgets the producers, and gives the released entries to a consumer whose name is empty.
  void drop_later_parts();

  // --- Pages. One begins at its first entry, and ends just behind its last. ---

  [[nodiscard]] static Boundary boundary_at(StreamId id);
  [[nodiscard]] static Boundary boundary_behind(StreamId id);
  // The IDs from one boundary up to, not including, another.
  [[nodiscard]] static IdRange ids_between(const Boundary& begin, const Boundary& end);
  // The IDs from `first` up to the next page that is on disk.
  [[nodiscard]] IdRange in_memory_from(StreamId first) const;
  // For the pager and the compactor, which move entries without changing the stream.
  [[nodiscard]] IdLog& entries_to_move() { return entries_; }

  [[nodiscard]] size_t memory_bytes() const;
  // Frees about `budget` allocations; true when only the object itself is left.
  bool destroy_some(size_t budget);

  StreamHead head;
  Pages* pages = nullptr;

 private:
  // Null if there is none from this ID on.
  [[nodiscard]] const Page* page_on_disk(StreamId from) const;
  void end_page(StreamId id);
  // Whether XDEL may have removed an entry from this ID on.
  [[nodiscard]] bool has_deletions_from(StreamId id) const;
  // How many entries were ever added up to this ID; GroupPosition::kUnknown if that is not known.
  [[nodiscard]] int64_t added_through(StreamId id) const;

  IdLog entries_;
  Groups groups_;
  std::unique_ptr<StreamProducers> producers_;
};

}  // namespace dyno
