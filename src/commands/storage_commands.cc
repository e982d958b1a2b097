// SPDX-License-Identifier: Apache-2.0
//
// Commands about the data on disk. In durable mode, SAVE and BGSAVE make a snapshot with a fixed
// name, since the data is saved all the time. They also write the RDB file, if that is in use.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "engine/execution/blocking.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/commands/families.h"
#include "src/commands/later_reply.h"
#include "src/commands/persistence_info.h"
#include "src/peers/ring_node.h"
#include "src/storage/disk_tier.h"
#include "src/storage/snapshot_part.h"
#include "src/storage/storage.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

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

// Null after an error reply. A ring's snapshot replaces none: after a failure, its nodes could
// have different ones under one name.
Storage* storage_for_all(Context& c, std::string_view name) {
  Storage* storage = storage_to_save(c);
  if (storage == nullptr) return nullptr;
  std::string why = refusal_of_snapshot_name(name);
  if (name == Snapshots::kSavedName) why = "ERR SAVE would replace it: choose another name";
  if (std::error_code unknown;
      why.empty() && std::filesystem::exists(storage->snapshots().path_of(name), unknown)) {
    why = "ERR a snapshot of that name exists: delete it, or choose another name";
  }
  if (!why.empty()) c.error(why);
  return why.empty() ? storage : nullptr;
}

void reply_snapshot_path(Context& c, Storage& storage, std::string_view name) {
  const std::filesystem::path path = storage.snapshots().path_of(name);
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  c.reply.bulk((error ? path : absolute).string());
}

// On a ring, the form with ALL is taken by src/routing/transactions/ring_snapshot.h.
void snapshot(Context& c) {
  const auto& parts = parts_of<StorageFamily>(c);
  const std::string_view name = c.args[2];
  const bool is_of_all = c.args.size() == 4 && is_word(c.args[3], "ALL");
  if (c.args.size() > 3 && !is_of_all) return c.error(errors::kSyntax);
  if (const std::string why = refusal_of_snapshot_name(name); !why.empty()) return c.error(why);
  if (is_of_all && parts.ring != nullptr) return c.error("TRYAGAIN the ring is being created");
  Storage* storage = is_of_all ? storage_for_all(c, name) : storage_to_save(c);
  if (storage == nullptr) return;
  if (const std::string why = storage->snapshots().make(name); !why.empty()) {
    return c.error("ERR the snapshot failed: " + why);
  }
  if (!is_of_all) return c.reply.ok();
  c.reply.array(1);
  c.reply.array(2);
  c.reply.bulk(parts.transfers.context().config.client.listen.get());
  reply_snapshot_path(c, *storage, name);
}

// Changes with each flush.
std::string flushes_in(Replica& replica) {
  const std::lock_guard lock(replica.keyspace().slot(0).lock);
  std::string bytes;
  for (const int group : kFlushGroups) bytes += replica.flushes().bytes(group);
  return bytes;
}

void begin_snapshot_part(Context& c) {
  const std::string name(c.args[4]);
  Storage* storage = storage_for_all(c, name);
  if (storage == nullptr) return;
  // A flush waits for no locks, so it could be in some of the parts only.
  auto objection = [replica = storage->replica(), before = flushes_in(*storage->replica())] {
    return std::string(flushes_in(*replica) == before ? "" : "a flush has run meanwhile");
  };
  auto part = std::make_shared<SnapshotPart>(SnapshotPart::Order{
      std::string(c.args[3]), name, std::string(c.args[5]), std::move(objection)});
  const std::string why = storage->snapshots().begin(name, std::move(part));
  why.empty() ? reply_snapshot_path(c, *storage, name) : c.error("ERR " + why);
}

void drop_snapshot_part(Context& c, Snapshots& snapshots, SnapshotPart& part) {
  const SnapshotPart::Progress progress = part.cancel("the ring's snapshot has failed");
  const bool is_kept = progress.done == SnapshotPart::Step::kKeep;
  const std::string why = is_kept ? snapshots.remove(part.order().name) : "";
  why.empty() ? c.reply.integer(progress.has_ended ? 1 : 0) : c.error("ERR " + why);
}

// BEGIN returns the path. The other verbs return 1 when their step is done, and 0 until then.
void snapshot_part(Context& c) {
  constexpr auto& kVerbs = SnapshotPart::kVerbs;
  const auto is_given = [&](std::string_view each) { return is_word(c.args[2], each); };
  const auto verb = static_cast<size_t>(std::ranges::find_if(kVerbs, is_given) - kVerbs.begin());
  const bool drops = is_given(SnapshotPart::kDropVerb);
  if ((verb == kVerbs.size() && !drops) || c.args.size() != (verb == 0 ? 6U : 4U)) {
    return c.error(errors::kSyntax);
  }
  if (verb == 0) return begin_snapshot_part(c);
  Storage* storage = parts_of<StorageFamily>(c).disks.storage();
  const auto part = storage == nullptr ? nullptr : storage->snapshots().find_part(c.args[3]);
  if (part == nullptr) return c.error("ERR the node has no such part");
  if (drops) return drop_snapshot_part(c, storage->snapshots(), *part);
  const auto step = static_cast<SnapshotPart::Step>(verb);
  const SnapshotPart::Progress progress = part->ask(step);
  if (!progress.failure.empty()) return c.error("ERR " + progress.failure);
  c.reply.integer(progress.done >= step ? 1 : 0);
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
    {"RING|SNAPSHOT", -3, kPower | kNoMulti, {}, kGroup, "7.2.0",
     "O(N) with N the size of the buffers",
     "Makes a snapshot of this node's data on disk, under a name. With ALL, the nodes of this rack "
     "make one of the whole ring at one instant.", "name [ALL]", snapshot},
    {"RING|SNAPSHOT-PART", -4, kPower | kNoMulti | kLoading | kStale, {}, kGroup, "7.2.0", "O(1)",
     "Sent by the node that has got RING SNAPSHOT with ALL, for each step of this node's part.",
     "verb id [name manifest]", snapshot_part},
};
// clang-format on

}  // namespace storage_table
}  // namespace

const std::span<const CommandSpec> kStorageCommands{storage_table::kRows};

}  // namespace dyno
