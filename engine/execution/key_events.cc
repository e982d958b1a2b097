// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/key_events.h"

#include <algorithm>
#include <iterator>

#include "engine/execution/command.h"

namespace dyno {
namespace {

struct Row {
  std::string_view command;
  KeyEvent event;
};

constexpr auto kAlsoDel = KeyEvent::Gone::kAlsoDel;
// With a deadline in the past, "expired" follows instead of "del".
constexpr KeyEvent kSet{"set", kStringEvent, KeyEvent::Gone::kSame};
constexpr KeyEvent kIncrement{"incrby", kStringEvent};
constexpr KeyEvent kFieldSet{"hset", kHashEvent};
constexpr KeyEvent kSketchAdd{"pfadd", kStringEvent};
constexpr KeyEvent kRestore{"restore", kGenericEvent};
constexpr KeyEvent kPlacesStore{"georadiusstore", kZSetEvent};

// clang-format off
constexpr Row kRows[] = {  // Sorted by name.
    {"APPEND", {"append", kStringEvent}},
    {"BITFIELD", {"setbit", kStringEvent}},
    {"BITOP", {"set", kStringEvent}},
    {"BITROAROP", {"set", kBitmapEvent}},
    {"COPY", {"copy_to", kGenericEvent}},
    {"DECR", kIncrement},
    {"DECRBY", kIncrement},
    {"DEL", events::kDel},
    {"EXPIRE", events::kExpire},
    {"EXPIREAT", events::kExpire},
    {"GEOADD", events::kScoreAdd},
    {"GEORADIUS", kPlacesStore},
    {"GEORADIUSBYMEMBER", kPlacesStore},
    {"GEOSEARCHSTORE", {"geosearchstore", kZSetEvent}},
    {"GETDEL", events::kDel},
    {"GETSET", kSet},
    {"HDEL", {"hdel", kHashEvent, kAlsoDel}},
    {"HINCRBY", {"hincrby", kHashEvent}},
    {"HINCRBYFLOAT", {"hincrbyfloat", kHashEvent}},
    {"HMSET", kFieldSet},
    {"HSET", kFieldSet},
    {"HSETNX", kFieldSet},
    {"INCR", kIncrement},
    {"INCRBY", kIncrement},
    {"INCRBYFLOAT", {"incrbyfloat", kStringEvent}},
    {"LINSERT", {"linsert", kListEvent}},
    {"LPUSH", events::kLeftPush},
    {"LPUSHX", events::kLeftPush},
    {"LREM", {"lrem", kListEvent, kAlsoDel}},
    {"LSET", {"lset", kListEvent}},
    {"LTRIM", {"ltrim", kListEvent, kAlsoDel}},
    {"MSET", kSet},
    {"MSETEX", kSet},
    {"MSETNX", kSet},
    {"PERSIST", events::kPersist},
    {"PEXPIRE", events::kExpire},
    {"PEXPIREAT", events::kExpire},
    {"PFADD", kSketchAdd},
    {"PFMERGE", kSketchAdd},
    {"PSETEX", kSet},
    {"RESTORE", kRestore},
    {"RESTORE-ASKING", kRestore},
    {"RPUSH", events::kRightPush},
    {"RPUSHX", events::kRightPush},
    {"SADD", events::kSetAdd},
    {"SDIFFSTORE", {"sdiffstore", kSetEvent}},
    {"SET", kSet},
    {"SETBIT", {"setbit", kStringEvent}},
    {"SETEX", kSet},
    {"SETNX", kSet},
    {"SETRANGE", {"setrange", kStringEvent}},
    {"SINTERSTORE", {"sinterstore", kSetEvent}},
    {"SORT", {"sortstore", kListEvent}},
    {"SPOP", {"spop", kSetEvent, kAlsoDel}},
    {"SREM", events::kSetRemove},
    {"SUNIONSTORE", {"sunionstore", kSetEvent}},
    {"UNLINK", events::kDel},
    {"ZDIFFSTORE", {"zdiffstore", kZSetEvent}},
    {"ZINTERSTORE", {"zinterstore", kZSetEvent}},
    {"ZRANGESTORE", {"zrangestore", kZSetEvent}},
    {"ZREM", {"zrem", kZSetEvent, kAlsoDel}},
    {"ZREMRANGEBYLEX", {"zremrangebylex", kZSetEvent, kAlsoDel}},
    {"ZREMRANGEBYRANK", {"zremrangebyrank", kZSetEvent, kAlsoDel}},
    {"ZREMRANGEBYSCORE", {"zremrangebyscore", kZSetEvent, kAlsoDel}},
    {"ZUNIONSTORE", {"zunionstore", kZSetEvent}},
};
// clang-format on

constexpr bool by_name(const Row& a, const Row& b) {
  return a.command < b.command;
}
static_assert(std::is_sorted(std::begin(kRows), std::end(kRows), by_name));

constexpr std::string_view kLetters = "g$lshzxetdabnKEm";
// Redis' rate limiters: no key here has such events.
constexpr std::string_view kOfAbsentTypes = "r";
constexpr uint32_t kAll = kNewEvent - 1;  // "A" stands for all before it.

}  // namespace

std::optional<uint32_t> read_event_letters(std::string_view letters) {
  uint32_t classes = 0;
  for (char letter : letters) {
    if (kOfAbsentTypes.find(letter) != kOfAbsentTypes.npos) continue;
    const size_t at = kLetters.find(letter);
    if (at == kLetters.npos && letter != 'A') return std::nullopt;
    classes |= letter == 'A' ? kAll : 1u << at;
  }
  return classes;
}

std::string event_letters(uint32_t classes) {
  std::string letters;
  if ((classes & kAll) == kAll) {
    letters = "A";
    classes &= ~kAll;
  }
  for (size_t i = 0; i < kLetters.size(); ++i) {
    if (classes & 1u << i) letters += kLetters[i];
  }
  return letters;
}

const KeyEvent* event_of(const CommandSpec& spec) {
  const Row* found =
      std::lower_bound(std::begin(kRows), std::end(kRows), Row{spec.name, {}}, by_name);
  return found != std::end(kRows) && found->command == spec.name ? &found->event : nullptr;
}

const KeyEvent* event_of_store(const CommandSpec& spec, bool exists) {
  if (!spec.name.starts_with("RENAME")) return event_of(spec);
  return exists ? &events::kRenameTo : &events::kRenameFrom;
}

}  // namespace dyno
