// SPDX-License-Identifier: Apache-2.0
#include "src/acl/key_specs.h"

#include <algorithm>
#include <map>
#include <unordered_map>

#include "engine/types/data_type.h"
#include "engine/types/string/commands/value_condition.h"
#include "protocol/words.h"

namespace dyno {
namespace {
namespace key_table {

using enum KeySpec::Flag;

constexpr uint32_t kReads = kRo | kAccess;
constexpr uint32_t kReadsAndUpdates = kRw | kAccess | kUpdate;
constexpr uint32_t kTakes = kRw | kAccess | kDelete;
constexpr uint32_t kReplaces = kOw | kUpdate;

constexpr KeySpec at(int index, uint32_t flags) {
  return {.flags = flags, .index = index};
}
constexpr KeySpec from(int index, uint32_t flags, int last = -1, int step = 1) {
  return {.flags = flags, .index = index, .last = last, .step = step};
}
constexpr KeySpec counted(int index, uint32_t flags, int step = 1) {
  return {.flags = flags, .kind = KeySpec::Kind::kCounted, .index = index, .step = step};
}
constexpr KeySpec after(std::string_view keyword, int index, uint32_t flags, int last = 0,
                        int limit = 0) {
  return {.flags = flags, .index = index, .last = last, .limit = limit, .keyword = keyword};
}
constexpr KeySpec unknown(uint32_t flags) {
  return {.flags = flags, .kind = KeySpec::Kind::kUnknown};
}

struct Row {
  std::vector<KeySpec> specs;
  std::string_view commands;
};

// A command that only reads the value of its first argument needs no row.
// clang-format off
const Row kRows[] = {
    {{at(1, kRo)}, "HEXISTS HLEN HSTRLEN LLEN SCARD SISMEMBER STRLEN TYPE XLEN ZCARD"},
    {{at(1, kReadsAndUpdates)},
     "DECR DECRBY GETEX GETSET HGETEX HINCRBY HINCRBYFLOAT INCR INCRBY INCRBYFLOAT INCREX MOVE "
     "SETBIT ZINCRBY"},
    {{at(1, kReadsAndUpdates | kVariable)}, "BITFIELD SET"},
    {{at(1, kRw | kInsert)}, "APPEND HSETNX LINSERT LPUSH LPUSHX PFADD RPUSH RPUSHX SADD"},
    {{at(1, kRw | kUpdate)},
     "EXPIRE EXPIREAT GEOADD HEXPIRE HEXPIREAT HMSET HPERSIST HPEXPIRE HPEXPIREAT HSET HSETEX LSET "
     "PERSIST PEXPIRE PEXPIREAT SETRANGE XACK XADD XCFGSET XCLAIM XIDMPRECORD XNACK "
     "XSETID ZADD"},
    {{at(1, kRw | kDelete)},
     "HDEL LREM LTRIM SREM XAUTOCLAIM XDEL XDELEX XTRIM ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK "
     "ZREMRANGEBYSCORE"},
    {{at(1, kRw | kUpdate)}, "SADDEX SEXPIRE SEXPIREAT SPERSIST SPEXPIRE SPEXPIREAT"},
    {{at(1, kRw | kUpdate | kDelete)}, "XACKDEL"},
    {{at(1, kRw | kUpdate)}, "ARINSERT ARMSET ARRING ARSEEK ARSET"},
    {{at(1, kRw | kDelete)}, "ARDEL ARDELRANGE"},
    {{at(1, kReadsAndUpdates)}, "BITCONVERT"},
    {{at(1, kRw | kDelete | kVariable)}, "DELEX"},
    {{at(1, kRm | kDelete)}, "DELIFEQ"},
    {{at(1, kTakes)}, "GETDEL HGETDEL LPOP RPOP SPOP ZPOPMAX ZPOPMIN"},
    {{at(1, kReplaces)}, "PSETEX RESTORE RESTORE-ASKING SETEX"},
    {{at(1, kOw | kInsert)}, "SETNX"},
    {{at(1, kNotKey)}, "SPUBLISH"},

    {{at(2, kRo)}, "MEMORY|USAGE OBJECT|ENCODING OBJECT|FREQ OBJECT|IDLETIME OBJECT|REFCOUNT"},
    {{at(2, kReads)},
     "DEBUG|OBJECT RING|VERSION RING|WATCH XINFO|CONSUMERS XINFO|GROUPS XINFO|STREAM"},
    {{at(2, kReads)}, "TRANSFER|DUMP"},
    {{at(2, kRo)}, "BLESS|GET"},
    {{at(2, kRw | kUpdate)}, "BLESS|CLEAR BLESS|SET"},
    {{at(2, kReplaces)}, "HIMPORT|SET"},
    {{at(2, kRw | kAccess)}, "PFDEBUG"},
    {{at(2, kRw | kInsert)}, "XGROUP|CREATE XGROUP|CREATECONSUMER"},
    {{at(2, kRw | kUpdate)}, "TRANSFER|RELEASE XGROUP|SETID"},
    {{at(2, kRw | kDelete)}, "XGROUP|DELCONSUMER XGROUP|DESTROY"},

    {{from(1, kRo)}, "EXISTS TOUCH WATCH"},
    {{from(1, kReads)}, "MGET SDIFF SINTER SUNION"},
    {{from(3, kReads, -2)}, "RING|AWAIT"},
    {{from(1, kReads, 1)}, "LCS"},
    {{from(1, kRw | kAccess)}, "PFCOUNT"},
    {{from(1, kRm | kDelete)}, "DEL UNLINK"},
    {{from(1, kTakes, -2)}, "BLPOP BRPOP BZPOPMAX BZPOPMIN"},
    {{from(1, kReplaces, -1, 2)}, "MSET"},
    {{from(1, kOw | kInsert, -1, 2)}, "MSETNX"},
    {{from(1, kNotKey)}, "SSUBSCRIBE SUNSUBSCRIBE"},

    {{counted(1, kReads)}, "SDIFFCARD SINTERCARD SUNIONCARD ZDIFF ZINTER ZINTERCARD ZUNION"},
    {{counted(1, kReads)}, "TS.NRANGE TS.NREVRANGE"},
    {{counted(1, kTakes)}, "LMPOP ZMPOP"},
    {{counted(1, kReplaces, 2)}, "MSETEX"},
    {{counted(2, kTakes)}, "BLMPOP BZMPOP"},
    {{counted(2, kReads)}, "EVAL_RO EVALSHA_RO FCALL_RO"},
    {{counted(2, kReadsAndUpdates)}, "EVAL EVALSHA FCALL"},
    {{after("STREAMS", 1, kReads, -1, 2)}, "XREAD"},
    {{after("STREAMS", 4, kReads, -1, 2)}, "XREADGROUP"},

    {{at(1, kReads), at(2, kReplaces)}, "COPY"},
    {{at(1, kTakes), at(2, kReplaces)}, "RENAME"},
    {{at(1, kTakes), at(2, kOw | kInsert)}, "RENAMENX"},
    {{at(1, kTakes), at(2, kRw | kInsert)},
     "BLMOVE BLMOVEM BRPOPLPUSH LMOVE LMOVEM RPOPLPUSH SMOVE"},
    {{at(1, kTakes), at(2, kRw | kUpdate)}, "BZMOVE ZMOVE ZMOVEMEMBER"},
    {{at(1, kReplaces), at(2, kReads)}, "GEOSEARCHSTORE ZRANGESTORE"},
    {{at(1, kReplaces), from(2, kReads)}, "SDIFFSTORE SINTERSTORE SUNIONSTORE"},
    {{at(1, kReplaces), counted(2, kReads)}, "ZDIFFSTORE ZINTERSTORE ZUNIONSTORE"},
    {{at(2, kReplaces), from(3, kReads)}, "BITOP BITROAROP"},
    {{at(1, kRw | kAccess | kInsert), from(2, kReads)}, "PFMERGE"},
    {{at(1, kReadsAndUpdates), counted(2, kReads)}, "CMS.MERGE TDIGEST.MERGE"},
    {{at(3, kTakes), after("KEYS", -2, kTakes | kIncomplete, -1)}, "MIGRATE"},
    {{at(1, kReads), after("STORE", 6, kReplaces), after("STOREDIST", 6, kReplaces)}, "GEORADIUS"},
    {{at(1, kReads), after("STORE", 5, kReplaces), after("STOREDIST", 5, kReplaces)},
     "GEORADIUSBYMEMBER"},
    {{unknown(kReads)}, "EXEC"},
    {{at(1, kReads), unknown(kReads)}, "SORT_RO"},
    {{at(1, kReads), unknown(kReads), unknown(kReplaces)}, "SORT"},
};
// clang-format on

using ByCommand = std::unordered_map<std::string_view, const std::vector<KeySpec>*>;

ByCommand index_rows() {
  ByCommand by_command;
  for (const Row& row : kRows) {
    for (std::string_view rest = row.commands; !rest.empty();) {
      const std::string_view name = rest.substr(0, rest.find(' '));
      by_command.emplace(name, &row.specs);
      rest.remove_prefix(std::min(name.size() + 1, rest.size()));
    }
  }
  return by_command;
}

// The commands of added types have no rows: as those of Redis' modules, they go by their flags.
using Derived = std::map<std::string_view, std::vector<KeySpec>>;
Derived derive_specs() {
  CommandTable table;
  for (const DataType* type : all_types()) {
    if (is_added(type->type)) type->add_commands(table);
  }
  Derived derived;
  for (const CommandSpec& spec : table.all()) {
    const uint32_t flags = (spec.flags & kWrite) != 0 ? kReadsAndUpdates : kReads;
    const auto [first, last, step] = spec.keys;
    if (spec.find_keys != nullptr) {
      derived[spec.name] = {unknown(flags)};
    } else if (first != 0) {
      derived[spec.name] = {from(first, flags, last < 0 ? last : last - first, step)};
    }
  }
  return derived;
}

// The flags of SET, DELEX or BITFIELD with these arguments.
uint32_t variable_flags(std::string_view name, Args args) {
  const auto has = [args](size_t first, auto&& is_it) {
    return std::ranges::any_of(args.subspan(std::min(first, args.size())), is_it);
  };
  const auto is_condition = [](std::string_view word) {
    return ValueCondition::named(word).has_value();
  };
  if (name == "DELEX") return (has(2, is_condition) ? kRw : kRm) | kDelete;
  if (name == "SET") {
    if (has(3, [](std::string_view word) { return is_word(word, "GET"); })) return kReadsAndUpdates;
    return (has(3, is_condition) ? kRw : kOw) | kUpdate;
  }
  // It only reads if all is made of "GET encoding offset" and "OVERFLOW mode".
  size_t next = 2;
  while (next < args.size()) {
    const bool is_get = is_word(args[next], "GET");
    if (!is_get && !is_word(args[next], "OVERFLOW")) break;
    next += is_get ? 3 : 2;
  }
  return next == args.size() ? kReads : kReadsAndUpdates;
}

}  // namespace key_table
}  // namespace

const std::vector<KeySpec>& key_specs(const CommandSpec& spec) {
  static const key_table::ByCommand kByCommand = key_table::index_rows();
  static const std::vector<KeySpec> kNone;
  static const std::vector<KeySpec> kRead = {key_table::at(1, key_table::kReads)};
  if (const auto row = kByCommand.find(spec.name); row != kByCommand.end()) return *row->second;
  if (type_of_group(spec.group) != nullptr) {
    static const key_table::Derived kDerived = key_table::derive_specs();
    const auto found = kDerived.find(spec.name);
    return found == kDerived.end() ? kNone : found->second;
  }
  return spec.keys.first == 1 && spec.keys.last == 1 && (spec.flags & kWrite) == 0 ? kRead : kNone;
}

uint32_t key_flags(const CommandSpec& spec, Args args, size_t nth) {
  const std::vector<KeySpec>& specs = key_specs(spec);
  // A command that lacks its row needs every permission.
  if (specs.empty()) return key_table::kReadsAndUpdates;
  // Of several specifications, the first is for one key.
  const uint32_t flags = (nth == 0 ? specs.front() : specs.back()).flags;
  if ((flags & KeySpec::kVariable) != 0) return key_table::variable_flags(spec.name, args);
  return flags & ~uint32_t{KeySpec::kIncomplete};
}

KeyUse key_use(uint32_t flags) {
  constexpr uint32_t kChanges = KeySpec::kUpdate | KeySpec::kInsert | KeySpec::kDelete;
  return {.reads = (flags & KeySpec::kAccess) != 0, .writes = (flags & kChanges) != 0};
}

}  // namespace dyno
