// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/command_translator.h"

#include <algorithm>

#include "engine/base/held_deadline.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_save.h"
#include "protocol/words.h"
#include "src/transfer/formats/rdb_convert.h"

namespace dyno {
namespace {

// A count among the words, limited to their number.
size_t count_word(const std::vector<std::string_view>& words, size_t at) {
  return at < words.size() ? std::min<uint64_t>(parse_uint64(words[at]).value_or(0), words.size())
                           : 0;
}

}  // namespace

Args CommandTranslator::translate(std::string_view name, Args words, int64_t now_ms) {
  words_.assign(words.begin(), words.end());
  texts_.clear();
  now_ms_ = now_ms;
  is_timed_ = name.starts_with("RENAME") || name == "COPY" || name == "MOVE" || name == "SMOVE";
  if (name == "SET") {
    hold_options(3);
  } else if (name == "GETEX" || name == "HGETEX" || name == "HSETEX" || name == "SADDEX") {
    hold_options(2);
  } else if (name == "MSETEX") {
    hold_options(2 + 2 * count_word(words_, 1));
  } else if (name == "SETEX" || name == "PSETEX") {
    words_ = {"SET", words[1], words[3], name == "SETEX" ? "EX" : "PX", words[2]};
    hold_options(3);
  } else if (name.ends_with("EXPIRE") || name.ends_with("EXPIREAT")) {
    const bool is_of_key = name.starts_with('E') || name.starts_with('P');
    words_[0] = is_of_key ? "PEXPIREAT" : name.starts_with('H') ? "HPEXPIREAT" : "SPEXPIREAT";
    hold_time(2, {.seconds = name[is_of_key ? 0 : 1] != 'P', .absolute = name.ends_with("AT")});
  } else if (name.starts_with("RESTORE")) {
    hold_restore();
  } else if (name == "XADD" || name == "XTRIM") {
    drop_stream_options();
  } else if (name == "XCLAIM" && words[words.size() - 2] == "LASTID" && words.back() == words[5]) {
    // So Redis 7.0 passes on an XREADGROUP, without saying that the group has read one more entry.
    words_[words.size() - 2] = "READID";
  }
  return words_;
}

void CommandTranslator::hold_options(size_t first) {
  for (size_t i = first; i < words_.size();) {
    const std::string_view word = words_[i];
    const std::optional<TimeUnit> unit = time_option(word);
    if (unit && i + 1 < words_.size()) {
      words_[i] = "PXAT";
      hold_time(i + 1, *unit);
      i += 2;
    } else if (is_word(word, "FIELDS") || is_word(word, "MEMBERS")) {
      i += 2 + count_word(words_, i + 1) * (is_word(words_[0], "HSETEX") ? 2 : 1);
    } else if (is_word(word, "NX") || is_word(word, "XX")) {
      drop(i, 1);
    } else if (is_word(word.substr(0, 2), "IF")) {
      drop(i, 2);
    } else {
      ++i;
    }
  }
}

// What is no number stays, and the node refuses it.
void CommandTranslator::hold_time(size_t at, TimeUnit unit) {
  const std::optional<int64_t> given = parse_int64(words_[at]);
  int64_t at_ms = 0;
  if (!given) return;
  if (__builtin_mul_overflow(*given, unit.seconds ? 1000 : 1, &at_ms) ||
      __builtin_add_overflow(at_ms, unit.absolute ? 0 : now_ms_, &at_ms)) {
    at_ms = *given < 0 ? 0 : INT64_MAX;
  }
  words_[at] = texts_.emplace_back(std::to_string(held_deadline(at_ms)));
  is_timed_ = true;
}

void CommandTranslator::hold_restore() {
  const auto is_absolute = [](std::string_view word) { return is_word(word, "ABSTTL"); };
  words_[0] = "RESTORE";
  if (words_[2] != "0") {
    hold_time(2, {.absolute = std::any_of(words_.begin() + 4, words_.end(), is_absolute)});
  }
  words_.insert(words_.end(), {"REPLACE", "ABSTTL"});
  const uint8_t type = words_[3].empty() ? kRdbString : static_cast<uint8_t>(words_[3].front());
  if (!is_timed_hash_type(type) && !is_timed_set_type(type)) return;
  const std::optional<std::string_view> object = checked_object(words_[3]);
  std::optional<std::string> held = object ? with_held_deadlines(*object) : std::nullopt;
  if (!held) return;
  seal_payload(&*held, kRdbVersionTimed);
  words_[3] = texts_.emplace_back(std::move(*held));
  is_timed_ = true;
}

// The source has made its trim exact. It passes on a producer's duplicate too, but gives it no ID.
void CommandTranslator::drop_stream_options() {
  bool has_producer = false;
  for (size_t i = 2; i + 1 < words_.size();) {
    const std::string_view word = words_[i];
    if (is_word(word, "MAXLEN") || is_word(word, "MINID")) {
      i += words_[i + 1] == "=" || words_[i + 1] == "~" ? 3 : 2;
    } else if (is_word(word, "LIMIT")) {
      drop(i, 2);
    } else if (is_word(word, "IDMP") || is_word(word, "IDMPAUTO")) {
      has_producer = true;
      i += is_word(word, "IDMP") ? 3 : 2;
    } else if (is_word(word, "NOMKSTREAM") || is_word(word, "KEEPREF") || is_word(word, "DELREF") ||
               is_word(word, "ACKED")) {
      ++i;
    } else {
      if (has_producer) words_.insert(words_.begin() + static_cast<ptrdiff_t>(i), "REPLAYED");
      if (has_producer && word == "*") words_.clear();
      break;
    }
  }
}

void CommandTranslator::drop(size_t at, size_t count) {
  const auto begin = words_.begin() + static_cast<ptrdiff_t>(at);
  words_.erase(begin, begin + static_cast<ptrdiff_t>(std::min(count, words_.size() - at)));
}

}  // namespace dyno
