// SPDX-License-Identifier: Apache-2.0
//
// DUMP and RESTORE (types/dump.h). RESTORE reads all of a payload before it touches any key, and
// then inserts element by element as a client's commands would.
#include <string>

#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/types/data_type.h"
#include "engine/types/dump.h"
#include "engine/types/hash/timed_elements.h"
#include "protocol/number.h"
#include "protocol/peer_version.h"
#include "protocol/words.h"

namespace dyno {

namespace {

// Today's form of an object of a release candidate; nothing for any other.
std::optional<std::string> renewed_object(std::string_view object, uint16_t version) {
  if (object.empty()) return std::nullopt;
  const std::optional<uint8_t> type = type_of_candidate(static_cast<uint8_t>(object[0]), version);
  if (!type) return std::nullopt;
  return std::string(1, static_cast<char>(*type))
      .append(kRdbAbsentMinimum)
      .append(object.substr(1));
}

void dump(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  auto payload = dump_payload(key);
  payload ? c.reply.bulk(*payload) : c.reply.null();
}

struct RestoreOptions {
  bool replaces = false;
  bool absolute = false;
  int64_t idle_s = -1;
  int64_t counter = -1;
  std::optional<bool> is_blessed;  // For imports and rings: a payload does not tell.
};

bool read_options(Context& c, RestoreOptions* options) {
  for (size_t i = 4; i < c.args.size(); ++i) {
    std::string_view word = c.args[i];
    bool has_value = i + 1 < c.args.size();
    bool is_idle = is_word(word, "IDLETIME") && has_value && options->counter == -1;
    bool is_counter = is_word(word, "FREQ") && has_value && options->idle_s == -1;
    if (is_word(word, "REPLACE")) {
      options->replaces = true;
    } else if (is_word(word, "ABSTTL")) {
      options->absolute = true;
    } else if (is_word(word, "BLESSED") || is_word(word, "UNBLESSED")) {
      options->is_blessed = is_word(word, "BLESSED");
    } else if (is_idle || is_counter) {
      auto value = parse_int64(c.args[++i]);
      if (!value) {
        c.error(errors::kNotInteger);
        return false;
      }
      if (is_idle && *value < 0) {
        c.error("ERR Invalid IDLETIME value, must be >= 0");
        return false;
      }
      if (is_counter && (*value < 0 || *value > 255)) {
        c.error("ERR Invalid FREQ value, must be >= 0 and <= 255");
        return false;
      }
      (is_idle ? options->idle_s : options->counter) = *value;
    } else {
      c.error(errors::kSyntax);
      return false;
    }
  }
  return true;
}

void restore(Context& c) {
  RestoreOptions options;
  if (!read_options(c, &options)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (key.exists() && has_timed_elements(key.type())) TimedElements(key).drop_due();
  if (key.exists() && !options.replaces) {
    return c.error("BUSYKEY Target key name already exists.");
  }
  auto ttl_ms = parse_int64(c.args[2]);
  if (!ttl_ms) return c.error(errors::kNotInteger);
  if (*ttl_ms < 0) return c.error("ERR Invalid TTL value, must be >= 0");
  auto object = checked_object(c.args[3]);
  if (!object) return c.error("ERR DUMP payload version or checksum are wrong");
  const std::optional<std::string> renewed = renewed_object(*object, version_of_payload(c.args[3]));
  if (renewed) object = *renewed;
  auto value = load_rdb_value(*object, static_cast<uint64_t>(int64_t{c.limits.bulk_bytes_max}));
  if (!value) return c.error("ERR Bad data format");
  if (!may_create(c, value->type)) return;
  const bool is_timed_set = value->type == Type::kSet && !value->deadlines_ms.empty();
  if (is_timed_set && !may_store(c, kPeerVersion3, kTimedMembers)) return;
  if (options.is_blessed == true && !may_store(c, kPeerVersion3, kBlessings)) return;

  int64_t deadline_ms = *ttl_ms;
  if (deadline_ms != 0 && !options.absolute &&
      __builtin_add_overflow(*ttl_ms, c.now_ms, &deadline_ms)) {
    deadline_ms = INT64_MAX;
  }
  bool existed = key.exists();
  bool lives = deadline_ms == 0 || deadline_ms > c.now_ms;
  if (existed || lives) key.begin_anew();
  if (lives) build_value(key, *value);
  lives = key.exists();
  if (lives && deadline_ms != 0) key.set_deadline(deadline_ms);
  if (lives && options.is_blessed) key.set_blessed(*options.is_blessed);
  if (existed || lives) key.changed();
  if (lives) restore_access(key, options.idle_s, options.counter);
  c.reply.ok();
}

// clang-format off
const CommandSpec kRows[] = {
    {"DUMP", 2, kReadonly, {1, 1, 1}, CommandGroup::kGeneric, "2.6.0",
     "O(N) with N the number of elements",
     "Answers the value of a key as bytes for RESTORE, or null when there is none.", "key", dump},
    {"RESTORE", -4, kWrite | kDenyOom | kDangerous, {1, 1, 1}, CommandGroup::kGeneric, "2.6.0",
     "O(N) with N the number of elements, and O(log(N)) for each member of a sorted set",
     "Makes a key of the bytes that DUMP answered.",
     "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", restore},
    {"RESTORE-ASKING", -4, kWrite | kDenyOom | kDangerous, {1, 1, 1}, CommandGroup::kServer,
     "3.0.0", "O(N) with N the number of elements, and O(log(N)) for each member of a sorted set",
     "What RESTORE does, as MIGRATE of a Redis Cluster asks for it.",
     "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", restore},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kDumpCommands{kRows};

}  // namespace dyno
