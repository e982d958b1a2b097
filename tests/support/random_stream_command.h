// SPDX-License-Identifier: Apache-2.0
//
// Writes random stream commands whose IDs, groups and consumers meet. None waits, and none trims
// approximately, which depends on where blocks end.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/check.h"
#include "protocol/words.h"

namespace dyno {

class RandomStreamCommand {
 public:
  using Draw = std::function<uint32_t(uint32_t)>;
  using Text = std::function<std::string()>;

  RandomStreamCommand(const Draw& draw, Text key, Text element)
      : draw_(draw), key_(std::move(key)), element_(std::move(element)) {}

  // Appends the arguments of the command with this name.
  void write(std::string_view name, std::vector<std::string>* words) {
    const auto [first, end] = forms().equal_range(name);
    DYNO_CHECK(first != end);
    const auto chosen = std::next(first, draw_(static_cast<uint32_t>(std::distance(first, end))));
    for (const std::string_view word : plain_words(chosen->second)) words->push_back(fill(word));
  }

 private:
  // Words in lower case stand for values.
  static const std::multimap<std::string_view, std::string_view>& forms() {
    static const std::multimap<std::string_view, std::string_view> kForms = {
        {"XADD", "key next field text"},
        {"XADD", "key next field text field text"},
        {"XADD", "key next field text"},
        {"XADD", "key MAXLEN length next field text"},
        {"XADD", "key NOMKSTREAM MINID id next field text"},
        {"XTRIM", "key MAXLEN length"},
        {"XTRIM", "key MINID = id"},
        {"XTRIM", "key MINID id references"},
        {"XADD", "key references MAXLEN length next field text"},
        {"XCFGSET", "key IDMP-MAXSIZE count"},
        {"XIDMPRECORD", "key consumer field id"},
        {"XNACK", "key group SILENT IDS 3 id id id"},
        {"XNACK", "key group FAIL IDS 2 id id RETRYCOUNT count FORCE"},
        {"XADD", "key IDMP consumer field REPLAYED next field text"},
        {"XLEN", "key"},
        {"XRANGE", "key start end"},
        {"XRANGE", "key start end COUNT count"},
        {"XREVRANGE", "key end start COUNT count"},
        {"XDEL", "key id id"},
        {"XDELEX", "key references IDS 2 id id"},
        {"XACKDEL", "key group references IDS 3 id id id"},
        {"XSETID", "key id"},
        {"XSETID", "key id ENTRIESADDED length MAXDELETEDID id"},
        {"XREAD", "COUNT count STREAMS key id"},
        {"XREAD", "STREAMS key key + id"},
        {"XREADGROUP", "GROUP group consumer COUNT count STREAMS key >"},
        {"XREADGROUP", "GROUP group consumer COUNT count STREAMS key key > >"},
        {"XREADGROUP", "GROUP group consumer COUNT count NOACK STREAMS key >"},
        {"XREADGROUP", "GROUP group consumer COUNT count STREAMS key id"},
        {"XREADGROUP", "GROUP group consumer COUNT count CLAIM 0 STREAMS key >"},
        {"XACK", "key group id id id"},
        {"XPENDING", "key group"},
        {"XPENDING", "key group start end count consumer"},
        {"XCLAIM", "key group consumer 0 id id id"},
        {"XCLAIM", "key group consumer 5 id id FORCE JUSTID RETRYCOUNT count LASTID id"},
        {"XAUTOCLAIM", "key group consumer 0 start COUNT count"},
        {"XGROUP|CREATE", "key group 0 MKSTREAM"},
        {"XGROUP|CREATE", "key group $ ENTRIESREAD count"},
        {"XGROUP|SETID", "key group id"},
        {"XGROUP|DESTROY", "key group"},
        {"XGROUP|CREATECONSUMER", "key group consumer"},
        {"XGROUP|DELCONSUMER", "key group consumer"},
        {"XINFO|STREAM", "key"},
        {"XINFO|GROUPS", "key"},
        {"XINFO|CONSUMERS", "key group"},
    };
    return kForms;
  }

  std::string one_of(std::initializer_list<const char*> pool) {
    return pool.begin()[draw_(static_cast<uint32_t>(pool.size()))];
  }

  std::string id() { return "1-" + std::to_string(draw_(draw_(2) == 0 ? 8 : 40)); }

  std::string fill(std::string_view word) {
    if (word == "key") return key_();
    if (word == "text") return element_();
    if (word == "id") return id();
    if (word == "next") return draw_(100) == 0 ? "*" : draw_(10) == 0 ? id() : "1-*";
    if (word == "start") return draw_(2) == 0 ? "-" : one_of({"", "("}) + id();
    if (word == "end") return draw_(2) == 0 ? "+" : id();
    if (word == "field") return one_of({"f", "f", "f", "7", ""});
    if (word == "group") return one_of({"g", "g", "g", ""});
    if (word == "consumer") return one_of({"a", "b", ""});
    if (word == "references") return one_of({"KEEPREF", "DELREF", "ACKED"});
    if (word == "count") return std::to_string(draw_(6));
    if (word == "length") return std::to_string(draw_(40));
    return std::string(word);
  }

  const Draw& draw_;
  const Text key_;
  const Text element_;
};

}  // namespace dyno
