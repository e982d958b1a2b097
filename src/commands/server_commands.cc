// SPDX-License-Identifier: Apache-2.0
//
// Commands about the process: time, role, shutdown, memory; and those for Redis' other ways to
// store and copy data, whose replies say what holds here.
#include <algorithm>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "engine/keyspace/value.h"
#include "protocol/redis_version.h"
#include "protocol/words.h"
#include "src/commands/families.h"
#include "src/commands/later_reply.h"
#include "src/commands/modules.h"
#include "src/commands/replication_info.h"
#include "src/network/network_threads.h"
#include "src/os/process_memory.h"
#include "src/server/shutdown_request.h"
#include "src/stats/log.h"
#include "src/storage/disk_tier.h"
#include "src/storage/host/memory_budget.h"
#include "src/storage/storage.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

constexpr int64_t kTableBytesPerKey = 10;
constexpr std::string_view kShutdownError = "ERR Errors trying to SHUTDOWN. Check logs.";

void time_command(Context& c) {
  int64_t now_us = unix_time_us();
  c.reply.array(2);
  c.reply.bulk_int(now_us / 1000000);
  c.reply.bulk_int(now_us % 1000000);
}

void role(Context& c) {
  parts_of<ServerFamily>(c).replication.reply_role(client_of(c), c.reply);
}

// After a success the client gets no reply: its connection ends with the process.
void save_and_shut_down(Context& c, bool now, bool forces) {
  const auto& parts = parts_of<ServerFamily>(c);
  const auto then = [&request = parts.shutdown, now, forces,
                     reply = reply_later(c)](const std::string& error) {
    if (!error.empty() && !forces) return reply(std::string(kShutdownError));
    request.skip_save();
    request.make(now);
  };
  const std::string refusal = parts.transfers.saver().save(RdbSaver::Writers::kEnd, then);
  if (refusal.empty()) return;
  parts.log.write(LogLevel::kWarning, "the RDB file was not written", {{"reason", refusal}});
  then(refusal);
}

void shutdown(Context& c) {
  const auto& parts = parts_of<ServerFamily>(c);
  const Args words = c.args.subspan(1);
  const auto has = [&](std::string_view wanted) {
    return std::any_of(words.begin(), words.end(),
                       [&](std::string_view word) { return is_word(word, wanted); });
  };
  for (std::string_view word : words) {
    bool known = false;
    for (auto each : {"NOSAVE", "SAVE", "NOW", "FORCE", "ABORT"}) known |= is_word(word, each);
    if (!known) return c.error(errors::kSyntax);
  }
  const bool aborts = has("ABORT");
  if ((aborts && words.size() > 1) || (has("SAVE") && has("NOSAVE"))) {
    return c.error(errors::kSyntax);
  }
  if (aborts) {
    return parts.shutdown.abort() ? c.reply.ok() : c.error("ERR No shutdown in progress.");
  }
  Client& client = client_of(c);
  // With a working disk everything is saved anyway; without one, refuse to pretend.
  Storage* storage = parts.disks.storage();
  Transfers& transfers = parts.transfers;
  const bool writes_rdb = has("SAVE") ? transfers.saver().is_in_use() && parts.ring == nullptr
                                      : !has("NOSAVE") && transfers.saves_at_end();
  if (has("SAVE") && !has("FORCE") && (storage == nullptr ? !writes_rdb : !storage->may_end())) {
    return c.error(kShutdownError);
  }
  if (!has("NOSAVE") && !has("FORCE") && storage != nullptr && storage->must_stay()) {
    return c.error(kShutdownError);
  }
  parts.log.write(LogLevel::kNotice, "shutdown asked for", {{"client", client.facts.address}});
  if (writes_rdb) return save_and_shut_down(c, has("NOW"), has("FORCE"));
  client.close_after_reply = true;
  parts.shutdown.skip_save();
  parts.shutdown.make(has("NOW"));
}

void wait(Context& c) {
  if (!parse_int64(c.args[1])) return c.error(errors::kNotInteger);
  if (int64_t timeout_ms = 0; !read_timeout_ms(c, c.args[2], &timeout_ms)) return;
  // RingGate serves WAIT if there are other racks. It leaves only transactions, which cannot ask
  // them, and nodes without other racks, where waiting would not change the result.
  c.reply.integer(0);
}

// No slot is ever shown as moving.
void asking(Context& c) {
  c.reply.ok();
}

template <bool IsOn>
void read_at_replicas(Context& c) {
  client_of(c).facts.reads_at_replicas = IsOn;
  c.reply.ok();
}

void module_list(Context& c) {
  reply_modules(c.reply);
}

void lolwut(Context& c) {
  c.reply.verbatim("Dyno ver. " DYNO_VERSION ", Redis ver. " + announced_redis_version() + "\n");
}

void memory_usage(Context& c) {
  constexpr int64_t kSamplesDefault = 5;
  int64_t samples = kSamplesDefault;
  for (size_t i = 3; i < c.args.size(); ++i) {
    if (!is_word(c.args[i], "SAMPLES") || i + 1 == c.args.size()) return c.error(errors::kSyntax);
    auto read = parse_int64(c.args[++i]);
    if (!read) return c.error(errors::kNotInteger);
    if (*read < 0) return c.error(errors::kSyntax);
    samples = *read;
  }
  Key key(c, c.args[2], Key::Use::kPeek);
  if (!key.exists()) return c.reply.null();
  size_t bytes = value_ops(key.entry()).memory_bytes(key.entry(), static_cast<size_t>(samples));
  c.reply.integer(static_cast<int64_t>(bytes) + kTableBytesPerKey);
}

// The part of a key that the tables take; its deadline is with its value.
void memory_of_db(Context& c, int64_t keys) {
  c.reply.map(3);
  c.reply.bulk("overhead.hashtable.main");
  c.reply.integer(keys * kTableBytesPerKey);
  c.reply.bulk("overhead.hashtable.expires");
  c.reply.integer(0);
  c.reply.bulk("overhead.hashtable.slot-to-keys");
  c.reply.integer(0);
}

void memory_stats(Context& c) {
  const auto& parts = parts_of<MemoryFamily>(c);
  const ProcessMemory memory = read_process_memory();
  const int64_t peak = parts.memory.note_peak(memory.allocated);
  const int64_t data = memory::used_bytes();
  const size_t begun = c.reply.begin();
  size_t count = 0;
  const auto name = [&](std::string_view text) {
    c.reply.bulk(text);
    ++count;
  };
  const auto add = [&](std::string_view text, int64_t value) {
    name(text);
    c.reply.integer(value);
  };
  const auto add_ratio = [&](std::string_view text, int64_t value, int64_t to, int times = 1) {
    name(text);
    c.reply.number(to == 0 ? times : times * static_cast<double>(value) / static_cast<double>(to));
  };
  add("peak.allocated", peak);
  add("total.allocated", memory.allocated);
  add("startup.allocated", 0);
  add("replication.backlog", 0);
  add("clients.slaves", 0);
  add("clients.normal", parts.threads.client_memory_bytes());
  for (auto text : {"cluster.links", "aof.buffer", "lua.caches", "functions.caches"}) add(text, 0);
  int64_t keys = 0;
  for (int db = 0; db < c.keyspace.database_end(); ++db) {
    const int64_t in_db = c.keyspace.key_count(db);
    if (in_db == 0) continue;
    keys += in_db;
    name("db." + std::to_string(db));
    memory_of_db(c, in_db);
  }
  add("overhead.total", std::max<int64_t>(memory.allocated - data, 0));
  add("keys.count", keys);
  add("keys.bytes-per-key", keys == 0 ? 0 : data / keys);
  add("dataset.bytes", data);
  add_ratio("dataset.percentage", data, memory.allocated, 100);
  add_ratio("peak.percentage", memory.allocated, peak, 100);
  add("allocator.allocated", memory.allocated);
  add("allocator.active", memory.active);
  add("allocator.resident", memory.allocator_resident);
  add_ratio("allocator-fragmentation.ratio", memory.active, memory.allocated);
  add("allocator-fragmentation.bytes", memory.active - memory.allocated);
  add_ratio("allocator-rss.ratio", memory.allocator_resident, memory.active);
  add("allocator-rss.bytes", memory.allocator_resident - memory.active);
  add_ratio("rss-overhead.ratio", memory.resident, memory.allocator_resident);
  add("rss-overhead.bytes", memory.resident - memory.allocator_resident);
  add_ratio("fragmentation", memory.resident, memory.allocated);
  add("fragmentation.bytes", memory.resident - memory.allocated);
  c.reply.finish_map(begun, count);
}

void memory_doctor(Context& c) {
  ProcessMemory memory = read_process_memory();
  constexpr int64_t kSmall = 5 * 1024 * 1024;
  constexpr double kFragmented = 1.5;
  if (memory.allocated < kSmall) {
    return c.reply.verbatim("The data set is too small to say anything about its memory.\n");
  }
  double ratio = static_cast<double>(memory.resident) / static_cast<double>(memory.allocated);
  if (ratio < kFragmented) return c.reply.verbatim("Memory looks healthy.\n");
  c.reply.verbatim(
      "The process holds " + format_double(ratio) +
      " times the memory of its live objects. If much was deleted lately, MEMORY PURGE "
      "gives unused pages back to the system.\n");
}

void memory_purge(Context& c) {
  purge_process_memory();
  c.reply.ok();
}

void memory_malloc_stats(Context& c) {
  ProcessMemory memory = read_process_memory();
  c.reply.verbatim("allocator: " + std::string(memory.allocator) + "\nallocated: " +
                   std::to_string(memory.allocated) + "\nactive: " + std::to_string(memory.active) +
                   "\nspans: " + std::to_string(memory::span_bytes()) + "\n");
}

namespace server_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPlain = kLoading | kStale;
constexpr uint32_t kPower = kAdmin | kNoScript | kDangerous;

// clang-format off
const CommandSpec kRows[] = {
    {"TIME", 1, kPlain | kFast, {}, kGroup, "2.6.0", "O(1)", "Returns the server's time.", "",
     time_command},
    {"ROLE", 1, kPlain | kNoScript | kFast | kDangerous, {}, kGroup, "2.8.12", "O(1)",
     "Returns the role: slave during an import, and otherwise master.", "", role},
    {"SHUTDOWN", -1, kPower | kPlain | kNoMulti, {}, kGroup, "1.0.0", "O(1); O(N) with SAVE",
     "Ends the process.", "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]", shutdown},
    {"WAIT", 3, 0, {}, CommandGroup::kGeneric, "3.0.0", "O(1)",
     "Waits until other racks have applied the connection's writes, and returns how many have.",
     "numreplicas timeout", wait},
    {"MODULE", -2, 0, {}, kGroup, "4.0.0", "Depends on the subcommand.", "Commands about modules.",
     "", nullptr},
    {"MODULE|LIST", 2, kAdmin | kNoScript, {}, kGroup, "4.0.0", "O(1)",
     "Lists the modules of Redis whose types are built in.", "", module_list},
    {"ASKING", 1, kFast | kConnection, {}, CommandGroup::kConnection, "3.0.0", "O(1)",
     "Does nothing: no node answers ASK.", "", asking},
    {"READONLY", 1, kLoading | kStale | kFast | kConnection, {}, CommandGroup::kConnection, "3.0.0",
     "O(1)", "Has a replica answer reads of its master's slots instead of MOVED.", "",
     read_at_replicas<true>},
    {"READWRITE", 1, kLoading | kStale | kFast | kConnection, {}, CommandGroup::kConnection,
     "3.0.0", "O(1)", "Undoes READONLY.", "", read_at_replicas<false>},
    {"LOLWUT", -1, kReadonly | kFast, {}, kGroup, "5.0.0", "O(1)", "Returns the version.",
     "[VERSION version]", lolwut},
};
// clang-format on

const CommandSpec kMemoryRows[] = {
    {"MEMORY",
     -2,
     0,
     {},
     kGroup,
     "4.0.0",
     "Depends on the subcommand.",
     "Commands about memory.",
     "",
     nullptr},
    {"MEMORY|USAGE",
     -3,
     kReadonly,
     {2, 2, 1},
     kGroup,
     "4.0.0",
     "O(N) with N the samples",
     "Estimates the bytes that a key and its value take.",
     "key [SAMPLES count]",
     memory_usage},
    {"MEMORY|STATS",
     2,
     0,
     {},
     kGroup,
     "4.0.0",
     "O(1)",
     "Returns how memory is used.",
     "",
     memory_stats},
    {"MEMORY|DOCTOR",
     2,
     0,
     {},
     kGroup,
     "4.0.0",
     "O(1)",
     "Says whether memory looks healthy.",
     "",
     memory_doctor},
    {"MEMORY|PURGE",
     2,
     0,
     {},
     kGroup,
     "4.0.0",
     "O(1)",
     "Gives unused pages back to the system.",
     "",
     memory_purge},
    {"MEMORY|MALLOC-STATS",
     2,
     0,
     {},
     kGroup,
     "4.0.0",
     "O(1)",
     "Returns the allocator's figures.",
     "",
     memory_malloc_stats},
};

}  // namespace server_table
}  // namespace

const std::span<const CommandSpec> kServerCommands{server_table::kRows};
const std::span<const CommandSpec> kMemoryCommands{server_table::kMemoryRows};

}  // namespace dyno
