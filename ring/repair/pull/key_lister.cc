// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/key_lister.h"

#include <algorithm>
#include <string>
#include <unordered_map>
#include <utility>

#include "protocol/check.h"

namespace dyno {

void KeyLister::add(const SlotChunk& chunk) {
  for (const SlotIndex slot : chunk.slots) pages_.push_back({chunk.range, slot});
}

bool KeyLister::ask(Now now, PullThrottle::Step step, PullQuestions& questions) {
  const size_t count = std::min(step.questions, pages_.size());
  DYNO_CHECK(count > 0);
  for (size_t i = 0; i < count; ++i) {
    Page& page = pages_[i];
    if (store_.must_await(page.slot) ||
        !store_.prepare_list(page.slot, !std::exchange(page.is_begun, true))) {
      return false;
    }
  }
  for (size_t i = 0; i < count; ++i) {
    const Page& page = pages_[i];
    std::string extensions;
    ListPage wanted{page.first_hash, static_cast<uint32_t>(step.keys / count)};
    append_extension(kListPageTag, wanted, &extensions);
    ListKeys list{page.slot, page.range.first, page.range.last, extensions};
    questions.ask(now, MessageKind::kList, list);
  }
  return true;
}

KeyLister::Page KeyLister::pop() {
  DYNO_CHECK(!pages_.empty() && pages_.front().is_begun);
  const Page page = pages_.front();
  pages_.pop_front();
  return page;
}

bool KeyLister::defer_if_taken() {
  if (!store_.must_await(next_slot())) return false;
  pages_.push_back(pop());
  return true;
}

std::optional<WantedKeys> KeyLister::take(const ListAnswer& answer, bool is_sound) {
  const Page page = pop();
  NextPage next;
  const bool is_good = read_extension(answer.extensions, kNextPageTag, &next) &&
                       (next.first_hash == 0 || next.first_hash > page.first_hash);
  if (!is_good) return std::nullopt;
  if (next.first_hash != 0) pages_.emplace_back(page).first_hash = next.first_hash;
  std::vector<KeyDigest> own;
  store_.list_same(page.slot, page.range, page.first_hash == 0, answer.keys, &own);
  std::unordered_map<uint64_t, Version> versions;
  for (const KeyDigest& key : own) {
    // Two nodes that can each read a part of a key would both give up theirs.
    if (!key.is_to_replace || !is_sound) versions[key.hash] = key.version;
  }
  WantedKeys wanted{page.range, page.slot, {}};
  for (const ListedKey& key : answer.keys) {
    const auto found = versions.find(key.hash);
    if (found == versions.end() || found->second != Version{key.low, key.high}) {
      wanted.hashes.push_back(key.hash);
    }
  }
  return wanted;
}

}  // namespace dyno
