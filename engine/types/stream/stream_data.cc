// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_data.h"

#include <algorithm>
#include <string>

#include "engine/types/shared/pages.h"
#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kSeqBytes = StreamId::kBytes / 2;

// The least ID that is not before the boundary. No page holds an ID of the last millisecond.
StreamId id_from(const Boundary& boundary) {
  uint64_t seq = 0;
  boundary.text.copy(reinterpret_cast<char*>(&seq), kSeqBytes);
  const StreamId id{boundary.order, __builtin_bswap64(seq)};
  return boundary.text.size() > kSeqBytes ? id.next().value_or(id) : id;
}

}  // namespace

StreamData::StreamData(const StreamData& other) : head(other.head), entries_(other.entries_) {
  for (const auto& [name, group] : other.groups_) add_group(name).copy_from(group);
  if (other.has_producers()) producers_ = std::make_unique<StreamProducers>(*other.producers_);
}

// --- Entries ------------------------------------------------------------------------------------

uint64_t StreamData::length() const {
  return entries_.size() + (pages == nullptr ? 0 : pages->away());
}

StreamId StreamData::first_entry_id() const {
  const Page* page = page_on_disk({});
  if (page == nullptr) return entries_.empty() ? StreamId{} : entries_.first_id();
  const StreamId on_disk = id_from(page->begin);
  return entries_.empty() ? on_disk : std::min(on_disk, entries_.first_id());
}

StreamId StreamData::last_entry_id() const {
  const StreamId in_memory = entries_.empty() ? StreamId{} : entries_.last_id();
  if (pages == nullptr || pages->away() == 0) return in_memory;
  const PageDirectory& directory = pages->directory();
  const Page& page = directory[directory.find([&](const Page& each, uint64_t away_before) {
    return away_before + (each.is_away() ? each.count : 0) < directory.away();
  })];
  return std::max(in_memory, ids_between(page.begin, page.end).last);
}

std::optional<IdLog::Item> StreamData::find(StreamId id) const {
  DYNO_CHECK(pages == nullptr || !in_memory_from(id).empty());
  return entries_.find(id);
}

void StreamData::end_page(StreamId id) {
  if (pages != nullptr) pages->dissolve(pages->directory().holding(boundary_at(id)));
}

void StreamData::put(const IdLog::Item& entry) {
  end_page(entry.id);
  entries_.put(entry);
}

bool StreamData::erase(StreamId id) {
  if (pages != nullptr && !find(id)) return false;
  end_page(id);
  for (auto& [_, group] : groups_) group.late.erase(id);
  return entries_.erase({id, id}) != 0;
}

TrimPlan StreamData::plan_trim(const TrimRule& rule, uint64_t added) const {
  TrimPlan plan;
  const uint64_t total = length() + added;
  const auto goes = [&](StreamId last, uint64_t count) {
    return rule.by == TrimRule::By::kId ? last < rule.min_id
                                        : total - plan.count >= rule.max_length + count;
  };
  if (rule.by == TrimRule::By::kNothing) return plan;
  for (IdRange rest; !rest.empty() && goes(rest.first, 1); rest = IdRange::after(plan.last)) {
    IdLog::Stretch stretch = entries_.first_stretch(in_memory_from(rest.first));
    const Page* page = stretch.count == 0 ? page_on_disk(rest.first) : nullptr;
    if (page != nullptr) stretch = {ids_between(page->begin, page->end), page->count};
    if (stretch.count == 0 || (rule.limit != 0 && plan.count + stretch.count > rule.limit)) break;
    if (goes(stretch.ids.last, stretch.count)) {
      plan.count += stretch.count;
      plan.last = stretch.ids.last;
      continue;
    }
    if (rule.is_approximate || !goes(stretch.ids.first, 1)) break;
    if (page != nullptr) plan.lacking = stretch.ids.first;
    entries_.for_each(stretch.ids, [&](const IdLog::Item& entry) {
      if (!goes(entry.id, 1)) return false;
      ++plan.count;
      plan.last = entry.id;
      return true;
    });
    break;
  }
  return plan;
}

TrimCandidates StreamData::trim_candidates(const TrimRule& rule, uint64_t added) const {
  TrimCandidates found{.removed_max = length() + added};
  if (rule.by == TrimRule::By::kId) {
    found.ids.last = rule.min_id.previous().value_or(StreamId{});
  } else {
    const bool has_length = rule.by == TrimRule::By::kLength;
    found.removed_max -=
        has_length ? std::min(found.removed_max, rule.max_length) : found.removed_max;
  }
  if (rule.limit != 0) found.removed_max = std::min(found.removed_max, rule.limit);
  if (found.removed_max == 0) return found;
  found.looked_at_max = found.removed_max;
  for (const auto& [_, group] : groups_) {
    found.ids.last = std::min(found.ids.last, group.position.last_id);
    found.looked_at_max += group.pending().size() + group.late.size();
  }
  return found;
}

void StreamData::erase_through(StreamId last) {
  if (pages != nullptr) pages->erase_before(boundary_behind(last));
  for (auto& [_, group] : groups_) {
    if (!group.late.empty()) group.late.erase(group.late.begin(), group.late.upper_bound(last));
  }
  entries_.erase({{}, last});
}

// --- Groups -------------------------------------------------------------------------------------

StreamGroup* StreamData::find_group(std::string_view name) {
  const auto found = groups_.find(name);
  return found == groups_.end() ? nullptr : &found->second;
}

StreamGroup& StreamData::add_group(std::string_view name) {
  const auto [added, is_new] = groups_.try_emplace(memory::Text(name));
  DYNO_CHECK(is_new);
  added->second.name = added->first;
  return added->second;
}

void StreamData::erase_group(const StreamGroup& group) {
  groups_.erase(groups_.find(group.name));
}

bool StreamData::is_referenced(StreamId id) const {
  return std::ranges::any_of(groups_, [id](const auto& each) {
    const StreamGroup& group = each.second;
    return group.position.last_id < id || group.late.contains(id) || group.pending().contains(id);
  });
}

bool StreamData::has_deletions_from(StreamId id) const {
  return length() != 0 && head.max_deleted_id != StreamId{} && head.max_deleted_id >= id;
}

int64_t StreamData::added_through(StreamId id) const {
  const auto added = static_cast<int64_t>(head.entries_added);
  if (added == 0 || (length() == 0 && id <= head.last_id)) return added;
  if (id != StreamId{} && id < head.max_deleted_id) return GroupPosition::kUnknown;
  if (id >= head.last_id) return id == head.last_id ? added : GroupPosition::kUnknown;
  const StreamId first = first_entry_id();
  if (id > first || has_deletions_from(first)) return GroupPosition::kUnknown;
  return added - static_cast<int64_t>(length()) + (id == first ? 1 : 0);
}

GroupPosition StreamData::position_after(const GroupPosition& position, StreamId id) const {
  const bool counts_on =
      position.entries_read != GroupPosition::kUnknown && position.entries_read != INT64_MAX &&
      position.last_id >= first_entry_id() && !has_deletions_from(position.last_id);
  if (counts_on) return {id, position.entries_read + 1};
  return {id, head.entries_added == 0 ? position.entries_read : added_through(id)};
}

std::optional<int64_t> StreamData::lag(const StreamGroup& group) const {
  if (head.entries_added == 0 || length() == 0) return 0;
  if (!group.late.empty()) return std::nullopt;
  const GroupPosition& position = group.position;
  const StreamId first = first_entry_id();
  if (position.last_id < first && head.max_deleted_id < first) return length();
  const bool is_counted =
      position.entries_read != GroupPosition::kUnknown && !has_deletions_from(position.last_id);
  const int64_t read = is_counted ? position.entries_read : added_through(position.last_id);
  if (read == GroupPosition::kUnknown) return std::nullopt;
  return static_cast<int64_t>(head.entries_added) - read;
}

bool StreamData::is_plain() const {
  return std::ranges::all_of(groups_, [](const auto& each) { return each.second.is_plain(); });
}

StreamProducers& StreamData::make_producers() {
  if (producers_ == nullptr) producers_ = std::make_unique<StreamProducers>();
  return *producers_;
}

bool StreamData::has_producers() const {
  return producers_ != nullptr &&
         (producers_->head != ProducerHead() || !producers_->all().empty());
}

bool StreamData::has_later_parts() const {
  return has_producers() || std::ranges::any_of(groups_, [](const auto& each) {
           return !each.second.released().empty();
         });
}

void StreamData::drop_later_parts() {
  producers_.reset();
  for (auto& [_, group] : groups_) {
    for (const StreamId id : group.released_in_turn()) {
      StreamConsumer* unnamed = group.find_consumer({});
      if (unnamed == nullptr) unnamed = &group.add_consumer({}, 0);
      group.put_pending(id, {unnamed, 0, group.find_pending(id)->deliveries});
    }
  }
}

// --- Pages --------------------------------------------------------------------------------------

Boundary StreamData::boundary_at(StreamId id) {
  const uint64_t seq = __builtin_bswap64(id.seq);
  return {id.ms, std::string(reinterpret_cast<const char*>(&seq), kSeqBytes)};
}

Boundary StreamData::boundary_behind(StreamId id) {
  Boundary boundary = boundary_at(id);
  boundary.text.push_back('\0');
  return boundary;
}

IdRange StreamData::ids_between(const Boundary& begin, const Boundary& end) {
  const std::optional<StreamId> last = id_from(end).previous();
  return last ? IdRange{id_from(begin), *last} : IdRange::after(StreamId::max());
}

const Page* StreamData::page_on_disk(StreamId from) const {
  if (pages == nullptr) return nullptr;
  const PageDirectory& directory = pages->directory();
  const PageDirectory::Place place = directory.next_away(directory.at_or_after(boundary_at(from)));
  return place == directory.end() ? nullptr : &directory[place];
}

IdRange StreamData::in_memory_from(StreamId first) const {
  const Page* page = page_on_disk(first);
  return page == nullptr ? IdRange{first} : ids_between(boundary_at(first), page->begin);
}

size_t StreamData::memory_bytes() const {
  size_t bytes = sizeof(*this) + entries_.memory_bytes();
  if (producers_ != nullptr) bytes += producers_->memory_bytes();
  for (const auto& each : groups_) {
    bytes += memory::kTreeNodeBytes + sizeof(each) + each.first.size() + each.second.memory_bytes();
  }
  return bytes;
}

bool StreamData::destroy_some(size_t budget) {
  if (!entries_.destroy_some(budget)) return false;
  if (!groups_.empty() && groups_.begin()->second.destroy_some(budget)) {
    groups_.erase(groups_.begin());
  }
  return groups_.empty();
}

}  // namespace dyno
