// SPDX-License-Identifier: Apache-2.0
//
// A command with invalid arguments needs nothing, since it answers with an error.
#include "engine/types/stream/stream_reach.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"

namespace dyno {
namespace {

// Adds pages to the reach of one stream.
class StreamReach {
 public:
  explicit StreamReach(Reach* reach) : reach_(*reach), data_(stream_of(reach->entry())) {}

  void entry(StreamId id) { entries({id, id}, 1); }

  // All words that are IDs.
  void named(Args words) {
    for (const std::string_view word : words) {
      if (const std::optional<StreamId> id = parse_stream_id(word)) entry(*id);
    }
  }

  // The first or last `count` entries of the range. Its outer page may have none of them.
  void entries(IdRange range, uint64_t count, bool is_reverse = false) {
    if (range.empty() || count == 0) return;
    const PageDirectory& directory = data_.pages->directory();
    const Boundary begin = StreamData::boundary_at(range.first);
    const Boundary end = StreamData::boundary_behind(range.last);
    const auto [first, behind] = directory.overlapping(begin, end);
    if (first == behind) return;
    PageDirectory::Place at = is_reverse ? directory.previous(behind) : first;
    const PageDirectory::Place last = is_reverse ? first : directory.previous(behind);
    const bool is_cut = is_reverse ? end < directory[at].end : directory[at].begin < begin;
    for (uint64_t found = is_cut ? 1 : directory[at].count; found < count && at != last;) {
      at = is_reverse ? directory.previous(at) : directory.next(at);
      found += directory[at].count;
    }
    is_reverse ? reach_.add_stretch(directory[at].begin, end)
               : reach_.add_stretch(begin, directory[at].end);
  }

  void trim(const TrimRule& rule, uint64_t added) {
    if (data_.trims_around_groups(rule)) {
      const TrimCandidates candidates = data_.trim_candidates(rule, added);
      return entries(candidates.ids, candidates.looked_at_max);
    }
    const TrimPlan plan = data_.plan_trim(rule, added);
    if (plan.lacking) entry(*plan.lacking);
    if (rule.references != References::kDelete) return;
    for (const auto& [_, group] : data_.groups()) {
      const auto end = group.pending().upper_bound(plan.last);
      for (auto at = group.pending().begin(); at != end; ++at) entry(at->first);
    }
  }

  void read(const ReadArguments& read, std::string_view id) {
    if (read.has_group) return read_for_group(read, id);
    if (id == "+") return entry(data_.last_entry_id());
    if (const auto start = parse_stream_id(id)) entries(IdRange::after(*start), read.count);
  }

  void auto_claim(std::string_view group_name, const AutoClaimArguments& claim) {
    const StreamGroup* group = data_.find_group(group_name);
    if (group == nullptr) return;
    auto at = group->pending().lower_bound(claim.first);
    uint64_t looks = claim.count * AutoClaimArguments::kLooksPerEntry;
    for (; looks > 0 && at != group->pending().end(); --looks, ++at) entry(at->first);
  }

  void ends() {
    entry(data_.first_entry_id());
    entry(data_.last_entry_id());
  }

 private:
  void some_of(const memory::Set<StreamId>& ids, StreamId start, uint64_t count) {
    for (auto at = ids.upper_bound(start); at != ids.end() && count > 0; ++at, --count) entry(*at);
  }

  void read_for_group(const ReadArguments& read, std::string_view id) {
    StreamGroup* group = data_.find_group(read.group);
    if (group == nullptr) return;
    const StreamId start = parse_stream_id(id).value_or(StreamId::max());
    if (start != StreamId::max()) {
      const StreamConsumer* consumer = group->find_consumer(read.consumer);
      if (consumer != nullptr) some_of(consumer->pending, start, read.count);
      return;
    }
    if (read.claim_idle_ms) {
      for (const auto& pending : group->pending()) entry(pending.first);
    }
    // A stream that is named twice is read twice.
    const uint64_t count = read.count > UINT32_MAX ? UINT64_MAX : read.count * read.keys.size();
    some_of(group->late, {}, count);
    entries(IdRange::after(group->position.last_id), count);
  }

  Reach& reach_;
  StreamData& data_;
};

}  // namespace

void add_stream_command(const CommandKey& key, Reach* reach) {
  StreamReach pages(reach);
  const std::string_view name = key.spec.name;
  if (name == "XADD") {
    reach->note_growth();
    if (AddArguments add; parse_add(key.args, &add).empty()) pages.trim(add.trim, 1);
  } else if (name == "XTRIM") {
    if (TrimRule rule; parse_trim(key.args, &rule).empty()) pages.trim(rule, 0);
  } else if (name == "XRANGE" || name == "XREVRANGE") {
    const bool is_reverse = name == "XREVRANGE";
    RangeArguments range;
    if (!parse_range(key.args, is_reverse, &range).empty()) return;
    pages.entries(range.ids, range.count, is_reverse);
  } else if (name == "XREAD" || name == "XREADGROUP") {
    ReadArguments read;
    if (parse_read(key.args, &read).empty()) pages.read(read, read.ids[key.index - read.keys_at]);
  } else if (name == "XDEL" || name == "XDELEX" || name == "XACKDEL" || name == "XCLAIM" ||
             name == "XNACK" || name == "XIDMPRECORD") {
    pages.named(key.args.subspan(2));
  } else if (name == "XAUTOCLAIM") {
    AutoClaimArguments claim;
    if (parse_auto_claim(key.args, &claim).empty()) pages.auto_claim(key.args[2], claim);
  } else if (name == "XINFO|STREAM") {
    std::optional<uint64_t> full_count;
    if (!parse_stream_info(key.args, &full_count).empty()) return;
    full_count ? pages.entries({}, *full_count) : pages.ends();
  }
}

}  // namespace dyno
