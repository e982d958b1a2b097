// SPDX-License-Identifier: Apache-2.0
#include "engine/search/backlog.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/keyspace.h"

namespace dyno::search {

bool has_prefix(std::string_view key, const std::vector<std::string>& prefixes) {
  return std::ranges::any_of(prefixes, [&](const auto& each) { return key.starts_with(each); });
}

bool Backlog::has_changed(std::string_view key, uint64_t since) const {
  return marks_[element_position(key) % kMarks].load() > since;
}

void Backlog::note(std::string_view key) {
  std::atomic<uint64_t>& mark = marks_[element_position(key) % kMarks];
  const std::lock_guard lock(mutex_);
  const uint64_t now = moment_.fetch_add(1) + 1;
  mark.store(now);
  const auto at = noted_.lower_bound(key);
  if (at == noted_.end() || at->first != key) noted_.emplace_hint(at, memory::Text(key), now);
}

bool Backlog::is_noted(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  return noted_.contains(key);
}

void Backlog::add_read(Document document) {
  const std::lock_guard lock(mutex_);
  if (const auto at = noted_.find(document.key); at != noted_.end()) noted_.erase(at);
  read_.documents.push_back(std::move(document));
}

void Backlog::begin_anew() {
  const std::lock_guard lock(mutex_);
  noted_.clear();
  read_ = {true, {}};
  unscanned_.store(0);
  begun_.store(moment_.fetch_add(1) + 1);
}

std::vector<std::string> Backlog::noted_after(const std::string* after, uint64_t upto) const {
  constexpr size_t kAtOnce = 32;
  std::vector<std::string> keys;
  const std::lock_guard lock(mutex_);
  auto at = after == nullptr ? noted_.begin() : noted_.upper_bound(*after);
  for (; at != noted_.end() && keys.size() < kAtOnce; ++at) {
    if (at->second <= upto) keys.emplace_back(at->first);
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

}  // namespace dyno::search
