// SPDX-License-Identifier: Apache-2.0
//
// Commands about the data on disk. In durable mode, SAVE and BGSAVE make a snapshot with a fixed
// name, since the data is saved all the time. They also write the RDB file, if that is in use.
#include <algorithm>
#include <memory>
#include <utility>

#include "engine/execution/blocking.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/commands/families.h"
#include "src/commands/later_reply.h"
#include "src/commands/persistence_info.h"
#include "src/peers/ring_node.h"
#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

constexpr size_t kNameMax = 64;

// Null after an error reply.
Storage* storage_of(Context& c) {
  Storage* storage = parts_of<StorageFamily>(c).disks.storage();
  if (storage == nullptr) c.error("ERR Nothing is kept for a restart: storage.mode is not durable");
  return storage;
}

// The same, but a node that is being filled has only a part of the data, which is no backup.
Storage* storage_to_save(Context& c) {
  Storage* storage = storage_of(c);
  const RingNode* ring = parts_of<StorageFamily>(c).ring;
  if (storage == nullptr) return nullptr;
  if (const std::string why = parts_of<StorageFamily>(c).transfers.refusal_to_save();
      !why.empty()) {
    return c.error(why), nullptr;
  }
  if (ring == nullptr || !ring->view()->lacks_data) return storage;
  c.error("LOADING Dyno is filling its memory from its replicas: a snapshot would lack data");
  return nullptr;
}

void reply_snapshot(Context& c, Storage& storage, std::string_view name) {
  std::string why = storage.snapshots().make(name);
  if (why.empty()) return c.reply.ok();
  c.error("ERR the snapshot failed: " + why);
}

// Makes or begins the snapshot, unless the node only has an RDB file. False after an error reply.
bool save_snapshot(Context& c, bool waits) {
  const auto& parts = parts_of<StorageFamily>(c);
  if (parts.persistence.backups().is_running) {
    return c.error("ERR Background save already in progress"), false;
  }
  if (parts.disks.storage() == nullptr && parts.transfers.saver().is_in_use()) return true;
  Storage* storage = storage_to_save(c);
  if (storage == nullptr) return false;
  const std::string why = waits ? storage->snapshots().make(Snapshots::kSavedName)
                                : storage->snapshots().begin(Snapshots::kSavedName);
  if (!why.empty()) c.error((waits ? "ERR the snapshot failed: " : "ERR ") + why);
  return why.empty();
}

void save(Context& c) {
  RdbSaver& saver = parts_of<StorageFamily>(c).transfers.saver();
  if (!save_snapshot(c, /*waits=*/true)) return;
  if (!saver.is_in_use()) return c.reply.ok();
  const WhenDone reply = reply_later(c);
  const std::string refusal = saver.save(RdbSaver::Writers::kWait, [reply](const std::string& why) {
    reply(why.empty() ? "" : "ERR the RDB file was not written: " + why);
  });
  if (!refusal.empty()) reply(refusal);
}

void bgsave(Context& c) {
  bool schedules = c.args.size() == 2 && is_word(c.args[1], "SCHEDULE");
  if (c.args.size() > 1 && !schedules) return c.error(errors::kSyntax);
  RdbSaver& saver = parts_of<StorageFamily>(c).transfers.saver();
  if (!save_snapshot(c, /*waits=*/false)) return;
  const std::string refusal = saver.is_in_use() ? saver.save(RdbSaver::Writers::kGoOn, {}) : "";
  refusal.empty() ? c.reply.simple("Background saving started") : c.error(refusal);
}

void lastsave(Context& c) {
  c.reply.integer(parts_of<StorageFamily>(c).persistence.backups().saved_ms / 1000);
}

void rewrite_log(Context& c) {
  Storage* storage = storage_of(c);
  if (storage == nullptr) return;
  storage->compact_soon();
  c.reply.simple("Background append only file rewriting started");
}

// Whether the name is a plain folder name, which cannot lead out of snapshots/.
bool is_name(std::string_view name) {
  auto is_plain = [](char ch) {
    return (ch >= 'a' && ch <= 'z') || (ch >= 'A' && ch <= 'Z') || (ch >= '0' && ch <= '9') ||
           ch == '-' || ch == '_' || ch == '.';
  };
  return !name.empty() && name.size() <= kNameMax && name.front() != '.' &&
         std::all_of(name.begin(), name.end(), is_plain);
}

void snapshot(Context& c) {
  Storage* storage = storage_to_save(c);
  if (storage == nullptr) return;
  if (!is_name(c.args[2])) {
    return c.error(
        "ERR a snapshot's name has 1 to 64 letters, digits and any of - _ . but begins "
        "with no dot");
  }
  reply_snapshot(c, *storage, c.args[2]);
}

void waitaof(Context& c) {
  auto local = parse_int64(c.args[1]);
  auto replicas = parse_int64(c.args[2]);
  if (!local) return c.error(errors::kNotInteger);
  if (*local < 0 || *local > 1) {
    return c.error("ERR value is out of range, value must between 0 and 1");
  }
  if (!replicas || *replicas < 0) return c.error("ERR value is out of range, must be positive");
  int64_t timeout_ms = 0;
  if (!read_timeout_ms(c, c.args[3], &timeout_ms)) return;
  Storage* storage = parts_of<StorageFamily>(c).disks.storage();
  if (*local > 0 && storage == nullptr) {
    return c.error("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  }
  // A transaction does not wait, since the disk may need the slots that it has locked.
  if (storage == nullptr || c.in_exec) return SyncWaiters::answer(c.reply, false);
  auto waiter = std::make_shared<Waiter>();
  waiter->protocol = c.session.protocol;
  waiter->wake = c.session.wake;
  waiter->give_up = [](Reply& reply) { SyncWaiters::answer(reply, false); };
  if (timeout_ms > 0) waiter->deadline_ms = c.executor.wall_ms(c) + timeout_ms;
  c.session.waiter = waiter;
  storage->await_sync(std::move(waiter));
}

namespace storage_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPower = kAdmin | kNoScript | kDangerous;

// clang-format off
const CommandSpec kRows[] = {
    {"WAITAOF", 4, kNoScript, {}, CommandGroup::kGeneric, "7.2.0", "O(1)",
     "Waits until the connection's writes are on disk here and on replicas.",
     "numlocal numreplicas timeout", waitaof},
    {"LASTSAVE", 1, kLoading | kStale | kFast | kDangerous, {}, kGroup, "1.0.0", "O(1)",
     "Returns when a snapshot or RDB file was last made; before the first, when the data began.",
     "", lastsave},
    {"SAVE", 1, kPower | kNoMulti, {}, kGroup, "1.0.0", "O(N) with N the size of the files",
     "Makes a snapshot in durable mode, and writes the RDB file if that is in use.", "", save},
    {"BGSAVE", -1, kPower, {}, kGroup, "1.0.0", "O(1)",
     "Does what SAVE does, in the background.", "[SCHEDULE]",
     bgsave},
    {"BGREWRITEAOF", 1, kPower, {}, kGroup, "1.0.0", "O(1)",
     "Begins to rewrite the files on disk, without what is gone. Refused while storage is off.", "",
     rewrite_log},
    {"RING|SNAPSHOT", 3, kPower | kNoMulti, {}, kGroup, "7.2.0",
     "O(N) with N the size of the buffers",
     "Makes a snapshot of this node's data on disk, under a name.", "name", snapshot},
};
// clang-format on

}  // namespace storage_table
}  // namespace

const std::span<const CommandSpec> kStorageCommands{storage_table::kRows};

}  // namespace dyno
