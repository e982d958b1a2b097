// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/backlog.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/keyspace.h"

namespace dyno::search {
namespace {

std::atomic<int64_t> leaving_bytes_of_indexes{0};

}  // namespace

bool has_prefix(std::string_view key, const std::vector<std::string>& prefixes) {
  return std::ranges::any_of(prefixes, [&](const auto& each) { return key.starts_with(each); });
}

int64_t Backlog::all_leaving_bytes() {
  return leaving_bytes_of_indexes.load(std::memory_order_relaxed);
}

void Backlog::release(int64_t bytes) {
  if (bytes == 0) return;
  leaving_bytes_ -= bytes;
  leaving_bytes_of_indexes -= bytes;
}

bool Backlog::has_changed(std::string_view key, uint64_t since) const {
  return marks_[element_position(key) % kMarks].load() > since;
}

void Backlog::note(std::string_view key, bool is_gone) {
  std::atomic<uint64_t>& mark = marks_[element_position(key) % kMarks];
  const std::lock_guard lock(mutex_);
  const uint64_t now = moment_.fetch_add(1) + 1;
  mark.store(now);
  auto at = noted_.lower_bound(key);
  const bool is_new = at == noted_.end() || at->first != key;
  if (is_new) at = noted_.emplace_hint(at, memory::Text(key), Note{now});
  at->second.is_read = false;
  // The index may lack a key that was noted before.
  int64_t leaving = is_gone ? at->second.leaving_bytes : 0;
  if (is_gone && is_new && leaving_bytes_ < index_bytes_) leaving = document_bytes_;
  release(std::exchange(at->second.leaving_bytes, leaving) - leaving);
}

bool Backlog::is_noted(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  return noted_.contains(key);
}

void Backlog::add_read(Document document, bool is_provisional) {
  const std::lock_guard lock(mutex_);
  const auto at = noted_.find(document.key);
  if (at != noted_.end() && is_provisional) {
    at->second.is_read = true;
    provisional_.store(moment_.load());
  } else if (at != noted_.end()) {
    read_.leaving_bytes += at->second.leaving_bytes;
    noted_.erase(at);
  }
  read_.documents.push_back(std::move(document));
}

size_t Backlog::noted_count() const {
  const std::lock_guard lock(mutex_);
  return noted_.size();
}

void Backlog::add_restored(SlotIndex slot, Document document) {
  if (slot >= unscanned()) {
    const std::lock_guard lock(mutex_);
    restored_[slot].push_back(document.key);
  }
  add_read(std::move(document), /*is_provisional=*/false);
}

std::vector<std::string> Backlog::take_restored(SlotIndex slot) {
  std::unique_lock lock(mutex_);
  const auto found = restored_.extract(slot);
  lock.unlock();
  if (found.empty()) return {};
  std::ranges::sort(found.mapped());
  return std::move(found.mapped());
}

void Backlog::begin_anew() {
  const std::lock_guard lock(mutex_);
  restored_.clear();
  for (const auto& [key, each] : noted_) read_.leaving_bytes += each.leaving_bytes;
  noted_.clear();
  read_ = {true, {}, read_.leaving_bytes};
  unscanned_.store(0);
  begun_.store(moment_.fetch_add(1) + 1);
}

std::vector<std::string> Backlog::noted_after(const std::string* after, uint64_t upto,
                                              bool is_in_transaction) const {
  constexpr size_t kAtOnce = 32;
  std::vector<std::string> keys;
  const std::lock_guard lock(mutex_);
  auto at = after == nullptr ? noted_.begin() : noted_.upper_bound(*after);
  for (; at != noted_.end() && keys.size() < kAtOnce; ++at) {
    const Note& each = at->second;
    if (each.moment <= upto && !(each.is_read && is_in_transaction)) keys.emplace_back(at->first);
  }
  return keys;
}

bool Backlog::has_read() const {
  const std::lock_guard lock(mutex_);
  return read_.begins_anew || !read_.documents.empty();
}

Backlog::Read Backlog::take_read() {
  const std::lock_guard lock(mutex_);
  return std::exchange(read_, {});
}

void Backlog::note_applied(const Read& read, int64_t bytes, size_t documents) {
  const std::lock_guard lock(mutex_);
  release(read.leaving_bytes);
  index_bytes_ = bytes;
  document_bytes_ = documents == 0 ? 0 : bytes / static_cast<int64_t>(documents);
}

}  // namespace dyno::search
