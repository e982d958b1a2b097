// SPDX-License-Identifier: Apache-2.0
//
// Commands for moving data from Redis and back to it (src/transfer): REPLICAOF, what redis-cli
// --rdb and Redis replicas send, and TRANSFER, which imports and exports themselves use.
#include <utility>
#include <vector>

#include "engine/base/held_deadline.h"
#include "engine/keyspace/value.h"
#include "engine/types/dump.h"
#include "engine/types/hash/timed_elements.h"
#include "protocol/words.h"
#include "src/backup/backups.h"
#include "src/backup/replica_feeds.h"
#include "src/clients/replica_mode.h"
#include "src/commands/families.h"
#include "src/commands/later_reply.h"
#include "src/commands/sentinel_guard.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"
#include "src/storage/disk_tier.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

void replicaof(Context& c) {
  const auto& parts = parts_of<TransferFamily>(c);
  if (refuses_sentinel(c, parts_of<TransferFamily>(c).config)) return;
  Follower& follower = parts.transfers.follower();
  const bool ends = is_word(c.args[1], "NO") && is_word(c.args[2], "ONE");
  const ConfigTable::Pair setting{
      "import.source", ends ? "" : std::string(c.args[1]) + " " + std::string(c.args[2])};
  const std::optional<SourceAddress> source = parse_source_address(setting.second);
  if (!ends && !source) return c.error("ERR Invalid master port");
  const ImportStatus before = follower.status();
  const bool is_same = source && parse_source_address(parts.config.import.source.get()) == source;
  if (is_same && before.phase != ImportStatus::Phase::kFailed &&
      before.phase != ImportStatus::Phase::kCopied) {
    return c.reply.simple("OK Already connected to specified master");
  }
  if (const auto error = parts.config_table.set({&setting, 1})) return c.error("ERR " + *error);
  if (is_same) follower.follow_setting();
  const bool was_idle = before.phase == ImportStatus::Phase::kNone;
  if (ends && was_idle && parts.ring != nullptr) follower.end_abandoned();
  if (!ends || c.in_exec || (was_idle && parts.ring == nullptr)) return c.reply.ok();
  follower.await_end([reply = reply_later(c)](const std::string& error) {
    reply(error.empty() ? "" : "ERR " + error);
  });
}

void replconf(Context& c) {
  if (c.args.size() % 2 == 0) return c.error(errors::kSyntax);
  for (size_t i = 1; i < c.args.size(); i += 2) {
    const std::string_view option = c.args[i];
    const std::string_view value = c.args[i + 1];
    if (is_word(option, "ACK")) {
      return parts_of<TransferFamily>(c).redis_replicas.acknowledge(c.session.id,
                                                                    parse_int64(value).value_or(0));
    }
    if (is_word(option, "capa") && is_word(value, "dyno")) {
      return c.error(std::string(kNoReplicasOfDyno) + " of Dyno: redis-cli --rdb fetches its data");
    }
    if (is_word(option, "version"))
      parts_of<TransferFamily>(c).redis_replicas.note_version(c.session.id, value);
    client_of(c).is_redis_replica |= is_word(option, "listening-port");
    client_of(c).knows_psync2 |= is_word(option, "capa") && is_word(value, "psync2");
    if (is_word(option, "rdb-filter-only") && is_word(value, "functions")) {
      client_of(c).wants_only_functions = true;
    } else if (!is_word(option, "capa") && !is_word(option, "rdb-only") &&
               !is_word(option, "version") && !is_word(option, "listening-port") &&
               !is_word(option, "ip-address")) {
      return c.error("ERR Unrecognized REPLCONF option: " + std::string(dyno::echo(option)));
    }
  }
  c.reply.ok();
}

void sync_command(Context& c) {
  Transfers& transfers = parts_of<TransferFamily>(c).transfers;
  Client& client = client_of(c);
  // It would take one snapshot for a live copy.
  if (client.is_redis_replica) return c.error("ERR a replica must use PSYNC");
  std::string error = transfers.refusal_to_save();
  if (error.empty()) error = transfers.downloads().begin(client.id, client.wants_only_functions);
  if (!error.empty()) return c.error(error);
  client.is_transfer = true;
  // No later request of the client may put its reply into the file.
  static_cast<void>(reply_later(c));
}

void psync_command(Context& c) {
  const auto& parts = parts_of<TransferFamily>(c);
  Client& client = client_of(c);
  const std::optional<int64_t> offset = parse_int64(c.args[2]);
  if (!offset) return c.error(errors::kNotInteger);
  // A source in FAILOVER gives up when it is refused.
  if (c.args.size() > 3) return c.error("ERR Dyno takes no part in FAILOVER: use REPLICAOF NO ONE");
  if (client.is_transfer) return c.error("ERR the connection is used for a transfer already");
  // Tools follow each master of a cluster. A server can follow only one, and so gets all keys.
  const bool is_of_shard = parts.config.ring.redirects() && !client.knows_psync2;
  // The two could feed each other for ever.
  const std::string error = !parts.config.import.source.empty()
                                ? "the node is importing"
                                : parts.redis_replicas.begin(client.id, client.facts.address,
                                                             c.args[1], *offset, is_of_shard);
  if (!error.empty()) return c.error("NOMASTERLINK " + error);
  client.is_transfer = client.no_evict = true;
  // It goes on sending, and no reply may get between the commands that it is sent.
  client.reply_mode = ReplyMode::kOff;
}

void transfer_begin(Context& c) {
  const auto& parts = parts_of<TransferFamily>(c);
  Client& client = client_of(c);
  const RingNode* ring = parts.ring;
  int64_t other_racks = 0;
  if (ring != nullptr) {
    client.read_level = client.write_level = Level::kDcPrimary;
    const SharedTopology topology = ring->topology();
    other_racks = std::ssize(topology->dcs()[topology->node(ring->self()).dc_index].racks) - 1;
  } else if (!client.is_internal && parts.replica_mode.get() != ReplicaMode::State::kOff) {
    return c.error("READONLY the node is loading a file, or follows a source");
  }
  client.is_transfer = client.no_evict = true;
  c.reply.array(6);
  c.reply.integer(ring != nullptr ? 1 : 0);
  c.reply.integer(c.keyspace.is_redis_cluster() ? 1 : int64_t{c.limits.databases});
  c.reply.integer(other_racks);
  c.reply.integer(ring == nullptr || ring->catalog() != nullptr ? 1 : 0);
  c.reply.integer(parts.disks.storage() != nullptr ? 1 : 0);
  const bool refuses = parts.config.ring.refuses_cross_slot || parts.config.ring.redirects();
  c.reply.integer(ring != nullptr && refuses ? 1 : 0);
}

void transfer_dump(Context& c) {
  Key key(c, c.args[2], Key::Use::kWrite);
  const std::optional<std::string> payload = dump_payload(key);
  if (!payload) return c.reply.null();
  c.reply.array(2);
  c.reply.integer(key.deadline());
  c.reply.bulk(*payload);
}

void transfer_feed(Context& c) {
  const auto& parts = parts_of<TransferFamily>(c);
  if (is_word(c.args[3], "BACKUP")) return parts.backups.answer(c.reply);
  parts.transfers.context().sources->answer(c.args.subspan(3), parts.ring, c.reply);
}

// True if any element had a held deadline.
bool release_elements(Key& key) {
  if (!key.exists() || next_element_deadline(key.entry()) == kNoDeadline) return false;
  TimedElements elements(key);
  bool has_held = false;
  for (const auto& [element, deadline_ms] : elements.deadlines()) {
    if (!is_held_deadline(deadline_ms)) continue;
    has_held = true;
    const int64_t at_ms = released_deadline(deadline_ms);
    at_ms <= key.context().now_ms ? static_cast<void>(elements.erase(element))
                                  : elements.set_deadline(element, at_ms);
  }
  return has_held;
}

void transfer_release(Context& c) {
  c.no_touch = true;
  Key key(c, c.args[2], Key::Use::kWrite);
  bool has_changed = release_elements(key);
  if (is_held_deadline(key.deadline())) {
    const int64_t at_ms = released_deadline(key.deadline());
    at_ms <= c.now_ms ? key.erase() : key.set_deadline(at_ms);
    has_changed = true;
  }
  if (has_changed) key.changed(key.exists() ? KeyEvent{"expire", kGenericEvent} : events::kDel);
  c.reply.integer(has_changed ? 1 : 0);
}

namespace transfer_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPower = kAdmin | kNoScript | kDangerous;
constexpr std::string_view kFollows =
    "Imports from a running Redis or Valkey, as its replica. NO ONE ends that.";

// clang-format off
const CommandSpec kRows[] = {
    {"REPLICAOF", 3, kPower | kStale, {}, kGroup, "5.0.0", "O(1); NO ONE is O(N) in the keys",
     kFollows, "<host port | NO ONE>", replicaof},
    {"SLAVEOF", 3, kPower | kStale, {}, kGroup, "1.0.0", "O(1); NO ONE is O(N) in the keys",
     kFollows, "<host port | NO ONE>", replicaof},
    {"REPLCONF", -1, kPower | kLoading | kStale, {}, kGroup, "3.0.0", "O(1)",
     "Takes the options of SYNC and PSYNC, and a Redis replica's offset.", "[option value ...]",
     replconf},
    {"PSYNC", -3, kPower | kNoMulti, {}, kGroup, "2.8.0", "O(N) with N the size of the data",
     "Sends a Redis replica the data of the node or ring, and then every write.", "id offset",
     psync_command},
    {"SYNC", 1, kPower | kNoMulti, {}, kGroup, "1.0.0", "O(N) with N the size of the data",
     "Sends the data of the node or ring as an RDB file, and closes the connection.", "",
     sync_command},
    {"TRANSFER", -2, 0, {}, kGroup, "7.2.0", "Depends on the subcommand.",
     "Commands that imports and exports use.", "", nullptr},
    {"TRANSFER|BEGIN", 2, kPower | kNoMulti, {}, kGroup, "7.2.0", "O(1)",
     "Prepares the connection for an import or export, and describes the node.", "",
     transfer_begin},
    {"TRANSFER|DUMP", 3, kReadonly, {2, 2, 1}, CommandGroup::kGeneric, "7.2.0",
     "O(N) with N the number of elements", "Returns the expiry time of a key with its DUMP.", "key",
     transfer_dump},
    {"TRANSFER|FEED", -4, kPower | kNoMulti | kStale | kNoSlowlog, {}, kGroup, "7.2.0",
     "O(N) with N the size of the changes",
     "Fetches the keys and writes of one node, for a backup or a Redis replica.",
     "node verb [argument ...]", transfer_feed},
    {"TRANSFER|RELEASE", 3, kWrite, {2, 2, 1}, CommandGroup::kGeneric, "7.2.0",
     "O(N) with N the number of fields",
     "Lets a key and its fields expire again, which an import has suspended.", "key",
     transfer_release},
};
// clang-format on

}  // namespace transfer_table
}  // namespace

const std::span<const CommandSpec> kTransferCommands{transfer_table::kRows};

}  // namespace dyno
