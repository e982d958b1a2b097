// SPDX-License-Identifier: Apache-2.0
#include "engine/base/error_counts.h"

#include <algorithm>
#include <map>
#include <mutex>

namespace dyno {
namespace {

constexpr size_t kErrorWordsMax = 128;
constexpr size_t kWordBytesMax = 30;  // As in Redis.

struct Counts {
  std::mutex mutex;
  std::map<std::string, int64_t, std::less<>> by_word;
};

Counts& counts() {
  static Counts* instance = new Counts;
  return *instance;
}

// Scripts choose the text freely, and the word becomes a name in INFO.
std::string word_of(std::string_view text) {
  const size_t end = text.substr(0, kWordBytesMax + 1).find(' ');
  if (end == std::string_view::npos) return "ERR";
  std::string word(text.substr(0, end));
  std::ranges::replace_if(
      word, [](char c) { return c < '!' || c > '~' || c == ':' || c == '#'; }, '_');
  return word;
}

}  // namespace

void count_error(std::string_view text) {
  std::string word = word_of(text);
  std::lock_guard lock(counts().mutex);
  auto& by_word = counts().by_word;
  auto found = by_word.find(word);
  if (found == by_word.end()) {
    if (by_word.size() >= kErrorWordsMax) word = "ERRORSTATS_OVERFLOW";
    found = by_word.emplace(std::move(word), 0).first;
  }
  ++found->second;
}

std::vector<std::pair<std::string, int64_t>> error_counts() {
  std::lock_guard lock(counts().mutex);
  return {counts().by_word.begin(), counts().by_word.end()};
}

void reset_error_counts() {
  std::lock_guard lock(counts().mutex);
  counts().by_word.clear();
}

}  // namespace dyno
