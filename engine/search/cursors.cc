// SPDX-License-Identifier: Apache-2.0
#include "engine/search/cursors.h"

#include <algorithm>

namespace dyno::search {
namespace {

// An ID has 53 bits, which JavaScript's numbers hold: this one, the node, and random ones. Those of
// 0.3.0 are below it.
constexpr uint64_t kCursorNamesNode = uint64_t{1} << 52;
constexpr int kCursorRandomBits = 36;

}  // namespace

std::optional<uint16_t> Cursors::node_of(uint64_t id) {
  if (id / kCursorNamesNode != 1) return std::nullopt;
  return static_cast<uint16_t>(id >> kCursorRandomBits);
}

std::optional<Cursors::Page> Cursors::open(const Request& request, Table table, uint64_t random) {
  if (table.records.size() <= request.cursor_count) {
    return Page{std::move(table.records), table.total};
  }
  close_idle();
  const std::lock_guard lock(mutex_);
  const auto at = add(request, std::move(table), random);
  return at == open_.end() ? std::nullopt : std::optional(next_page(at));
}

std::optional<uint64_t> Cursors::keep(const Request& request, Table table, uint64_t random) {
  close_idle();
  const std::lock_guard lock(mutex_);
  const auto at = add(request, std::move(table), random);
  return at == open_.end() ? std::nullopt : std::optional(at->first);
}

Cursors::Open::iterator Cursors::add(const Request& request, Table table, uint64_t random) {
  Cursor cursor{request.definition->digest, std::move(table), request.cursor_count,
                std::min(request.cursor_idle_ms, INT64_MAX / 2000) * 1000};
  for (const Record& record : cursor.table.records) cursor.bytes += record.bytes();
  cursor.used_us = monotonic_us();
  size_t bytes = cursor.bytes;
  int64_t of_index = 0;
  for (const auto& [id, each] : open_) {
    bytes += each.bytes;
    if (each.digest == cursor.digest) ++of_index;
  }
  if (open_.size() == kOpenMax || bytes > kBytesMax || of_index >= request.settings.cursors_max) {
    return open_.end();
  }
  const int32_t node = node_.load();
  const uint64_t base =
      node < 0 ? 1 : kCursorNamesNode | static_cast<uint64_t>(node) << kCursorRandomBits;
  uint64_t id = 0;
  do {
    id = base + random++ % (uint64_t{1} << kCursorRandomBits);
  } while (open_.contains(id));
  return open_.emplace(id, std::move(cursor)).first;
}

Cursors::Open::iterator Cursors::find(const Definition& definition, uint64_t id) {
  const auto at = open_.find(id);
  return at != open_.end() && at->second.digest == definition.digest ? at : open_.end();
}

Cursors::Page Cursors::next_page(Open::iterator at) {
  Cursor& cursor = at->second;
  std::vector<Record>& records = cursor.table.records;
  Page page{{}, cursor.table.total, at->first};
  while (cursor.next < records.size() && page.records.size() < cursor.count) {
    page.records.push_back(std::move(records[cursor.next++]));
  }
  cursor.used_us = monotonic_us();
  if (cursor.next == records.size()) {
    page.cursor = 0;
    open_.erase(at);
  }
  return page;
}

std::optional<Cursors::Page> Cursors::read(const Definition& definition, uint64_t id,
                                           size_t count) {
  close_idle();
  const std::lock_guard lock(mutex_);
  const auto at = find(definition, id);
  if (at == open_.end()) return std::nullopt;
  if (count != 0) at->second.count = count;
  return next_page(at);
}

bool Cursors::close(const Definition& definition, uint64_t id) {
  const std::lock_guard lock(mutex_);
  const auto at = find(definition, id);
  if (at == open_.end()) return false;
  open_.erase(at);
  return true;
}

void Cursors::close_idle() {
  const int64_t now_us = monotonic_us();
  const std::lock_guard lock(mutex_);
  std::erase_if(open_, [now_us](const auto& each) {
    return now_us - each.second.used_us > each.second.idle_us;
  });
}

}  // namespace dyno::search
