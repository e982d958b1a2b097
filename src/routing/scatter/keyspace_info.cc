// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/keyspace_info.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"
#include "src/stats/key_sizes.h"

namespace dyno {
namespace {

struct DatabaseCounts {
  int64_t keys = 0;
  int64_t expires = 0;
};

// The number that follows `head` in a line such as db0:keys=2,expires=1,avg_ttl=0.
int64_t number_behind(std::string_view line, std::string_view head) {
  const size_t at = line.find(head);
  if (at == line.npos) return 0;
  line.remove_prefix(at + head.size());
  return parse_int64(line.substr(0, line.find_first_of(":,"))).value_or(0);
}

std::string summed_keyspace(const std::vector<std::string>& replies) {
  std::map<int64_t, DatabaseCounts> sums;
  for (const std::string& reply : replies) {
    for (std::string_view line : plain_words(reply, "\r\n")) {
      if (!line.starts_with("db") || line.find(":keys=") == line.npos) continue;
      DatabaseCounts& sum = sums[number_behind(line, "db")];
      sum.keys += number_behind(line, "keys=");
      sum.expires += number_behind(line, "expires=");
    }
  }
  std::string lines;
  for (const auto& [db, sum] : sums) {
    lines += "db" + std::to_string(db) + ":keys=" + std::to_string(sum.keys) +
             ",expires=" + std::to_string(sum.expires) + ",avg_ttl=0\r\n";
  }
  return lines;
}

// The section is the last one, if `text` has it.
void sum_key_sizes(const std::vector<std::string>& replies, std::string* text) {
  const std::string heading = "# " + std::string(KeySizes::kTitle) + "\r\n";
  const size_t begin = text->rfind(heading);
  if (begin == text->npos) return;
  const auto lacks = [&](const std::string& reply) { return reply.find(heading) == reply.npos; };
  if (replies.empty() || std::ranges::any_of(replies, lacks)) {
    *text += "keysizes_partial:1\r\n";
    return;
  }
  KeySizes sizes;
  for (const std::string& reply : replies) sizes.add_lines(reply);
  text->replace(begin + heading.size(), text->npos, sizes.lines());
}

void sum_keyspace(const std::vector<std::string>& replies, std::string* text) {
  constexpr std::string_view kHeading = "# Keyspace\r\n";
  if (text->find(kHeading) == text->npos) return;
  const size_t begin = text->rfind(kHeading) + kHeading.size();
  size_t end = begin;
  while (text->compare(end, 2, "db") == 0) end = text->find('\n', end) + 1;
  if (replies.empty() || std::ranges::any_of(replies, is_error_reply)) {
    text->insert(end, "keyspace_partial:1\r\n");
  } else {
    text->replace(begin, end - begin, summed_keyspace(replies));
  }
}

}  // namespace

bool asks_for_key_sizes(Args args) {
  return std::ranges::any_of(args.subspan(1),
                             [](std::string_view name) { return is_word(name, "keysizes"); });
}

bool asks_for_keyspace(Args args) {
  return args.size() == 1 || std::ranges::any_of(args.subspan(1), [](std::string_view name) {
           return is_word(name, "keyspace") || is_word(name, "default") || is_word(name, "all") ||
                  is_word(name, "everything");
         });
}

std::string with_keyspace_of(std::string_view own, const std::vector<std::string>& replies) {
  if (is_error_reply(own)) return std::string(own);
  // A bulk or verbatim string, without its size and its last line end.
  std::string text(own.substr(own.find('\n') + 1));
  text.resize(text.size() - 2);
  sum_keyspace(replies, &text);
  sum_key_sizes(replies, &text);
  return own.front() + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

}  // namespace dyno
