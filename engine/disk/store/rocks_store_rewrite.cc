// SPDX-License-Identifier: Apache-2.0
//
// How a store (rocks_store.h) finds damage, and gets rid of it: it writes a successor.
#include <algorithm>
#include <set>
#include <utility>

#include "engine/disk/store/rocks_key_census.h"
#include "engine/disk/store/rocks_options.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/rocks_store_files.h"
#include "engine/disk/store/store_damage.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// Its buffers come on top of the store's.
constexpr size_t kSuccessorBufferBytes = size_t{4} << 20;
// Writes wait while logs are read. Longer ones go as soon as the node is idle, or they are full.
constexpr uint64_t kVerifiedLogBytesMax = uint64_t{2} << 20;

}  // namespace

std::vector<DataFile> RocksStore::data_files() const {
  const std::shared_lock lock(mutex_);
  std::vector<rocksdb::LiveFileMetaData> files;
  if (files_ != nullptr) files_->db->GetLiveFilesMetaData(&files);
  std::vector<DataFile> found;
  found.reserve(files.size());
  for (const auto& file : files) {
    found.push_back({options_.path + "/" + file.relative_filename, file.file_checksum});
  }
  return found;
}

bool RocksStore::has_file(const DataFile& file) const {
  return contains(data_files(), file);
}

std::string RocksStore::verify_logs() {
  const std::shared_lock lock(mutex_);
  if (files_ == nullptr) return refusal_;
  std::string why = find_list_damage(options_.path);
  if (!why.empty()) return why;
  Checkpointer& checkpointer = *files_->checkpointer;
  // A log that has failed is about to be replaced.
  if (!checkpointer.log_failure().empty()) return {};
  if (!has_bad_log_.load() && checkpointer.figures().log_bytes > kVerifiedLogBytesMax) return {};
  why = failure_of(checkpointer.verify_log());
  has_bad_log_.store(!why.empty());
  return why;
}

std::string RocksStore::try_rewrite() const {
  return folder().try_successor(kBuffersMax * kSuccessorBufferBytes);
}

std::string RocksStore::rewrite(const std::function<std::string(RocksStore&)>& fill) {
  if (std::string why = folder().prepare(); !why.empty()) return why;
  std::string why = folder().tidy_up();
  RocksStore successor;
  successor.was_opened_ = true;
  if (why.empty()) {
    why = successor.open({.path = folder().successor_path(),
                          .cache_bytes = 0,
                          .buffer_bytes = std::min(options_.buffer_bytes, kSuccessorBufferBytes),
                          .hash_rule = options_.hash_rule,
                          .note_compaction = options_.note_compaction,
                          .files = options_.files,
                          .segments = options_.segments});
  }
  if (why.empty()) why = fill(successor);
  if (why.empty()) why = successor.finish_successor();
  const bool is_handing_over = why.empty();
  if (is_handing_over) why = yield_to(successor);
  successor.close();
  // The old files stay unless the new ones are open.
  if (!is_handing_over || refusal().empty()) (void)folder().tidy_up();
  return why;
}

std::string RocksStore::finish_successor() {
  std::string why = files_->checkpointer->checkpoint();
  if (why.empty()) why = text(files_->db->PauseBackgroundWork());
  for (const DataFile& file : data_files()) {
    if (why.empty()) why = file.verify();
  }
  return why;
}

std::string RocksStore::yield_to(RocksStore& successor) {
  end_compacting();
  const std::lock_guard turn(turnstile_);
  const std::unique_lock lock(mutex_);
  Batch others;
  {
    const std::lock_guard others_lock(others_mutex_);
    for (const auto& [name, bytes] : others_) {
      if (!successor.others_.contains(name)) others.put(name, bytes);
    }
  }
  if (files_ != nullptr) {
    for (const GroupEntry& entry : files_->checkpointer->entries()) others.put_entry(entry);
  }
  std::string why = successor.write(others, /*sync=*/true);
  if (!why.empty()) {
    if (files_ != nullptr) files_->db->EnableManualCompaction();
    return why;
  }
  successor.close();
  files_.reset();
  why = folder().yield_to_successor();
  if (!why.empty()) return refusal_ = why;
  const std::lock_guard others_lock(others_mutex_);
  others_ = std::move(successor.others_);
  (void)reopen();  // Otherwise resume() will.
  return {};
}

// --- Salvage ------------------------------------------------------------------------------------

std::string RocksStore::salvage_files(const Salvager& salvager) {
  std::vector<DataFile> damaged;
  for (const DataFile& file : data_files()) {
    std::string why = file.verify();
    if (why.empty() || !has_file(file)) continue;
    if (!is_damage(why)) return why;
    repairs_.data_file = std::move(why);
    damaged.push_back(file);
  }
  if (damaged.empty()) return text(files_->db->EnableAutoCompaction({files_->families[0].get()}));
  Batch added;
  if (std::string why = salvager.begin(&added); !why.empty()) return why;
  KeyCensus census(*files_->db);
  std::string why = census.open(damaged);
  if (why.empty()) why = try_rewrite();
  if (why.empty() && !salvager.keep_path.empty()) why = folder().keep_in(salvager.keep_path);
  if (why.empty()) {
    why = rewrite([&](RocksStore& to) {
      const std::string failure = to.folder().note_lack();
      return failure.empty() ? copy_readable(census, to, salvager, std::move(added)) : failure;
    });
  }
  // A reason that begins with the damage has the store set aside, which frees no room for a fill.
  if (is_lack_of_room(why)) return why + "; " + repairs_.data_file;
  return why.empty() ? refusal() : repairs_.data_file + "; " + why;
}

std::string RocksStore::copy_readable(const KeyCensus& census, RocksStore& to,
                                      const Salvager& salvager, Batch batch) {
  std::string failure;
  for (SlotIndex slot = 0; slot < kSlotCount && failure.empty(); ++slot) {
    const Visit copy = [&](int db, std::string_view name, std::string_view frame) {
      if (!failure.empty()) return;
      batch.put({slot, db, name}, frame);
      if (batch.is_large()) failure = to.write(batch, /*sync=*/false);
    };
    std::string why = read_slot(slot, copy);
    if (is_damage(why)) {
      ++repairs_.slots;
      why = read_key_by_key(census, slot, copy, salvager);
    }
    if (!why.empty()) return why;
  }
  return failure.empty() ? to.write(batch, /*sync=*/false) : failure;
}

// Reading a key fails if a damaged block may have a change of it, so nothing outdated is visited.
// The filter of the file spares nearly all other keys in the range of that block.
std::string RocksStore::read_key_by_key(const KeyCensus& census, SlotIndex slot, const Visit& visit,
                                        const Salvager& salvager) {
  std::set<std::string> keys;
  // The buffers come first, since their changes may move to a file meanwhile.
  const Checkpointer::Recent recent = files_->checkpointer->find(slot);
  for (const Change& change : recent.changes) keys.emplace(change.key);
  if (std::string why = census.add_keys(slot, &keys); !why.empty()) return why;
  for (const std::string& bytes : keys) {
    const RecordKey key = RecordKey::read(bytes);
    const KeyRead read = read_key(key);
    if (is_damage(read.failure)) {
      salvager.give_up(key);
    } else if (!read.failure.empty()) {
      return read.failure;
    } else if (!read.bytes.empty()) {
      visit(key.db, key.name, read.bytes);
    }
  }
  return {};
}

}  // namespace dyno
