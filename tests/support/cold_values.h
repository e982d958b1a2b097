// SPDX-License-Identifier: Apache-2.0
//
// Stands in for src/storage/cold/spill.h in tests: holds the values that have left an engine's
// memory, in a map instead of on disk, and says whether memory is full. The test decides which
// values leave and come back, and when.
#pragma once

#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/commands/cold_gate.h"
#include "engine/disk/cold_value.h"
#include "engine/disk/state_loader.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/value.h"
#include "engine/paging/pager.h"
#include "engine/replica/key_export.h"
#include "engine/replica/missing_values.h"
#include "engine/replica/replica.h"
#include "engine/types/data_type.h"
#include "engine/types/hash/hash.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"
#include "engine/types/stream/stream.h"
#include "protocol/check.h"
#include "tests/support/engine_client.h"
#include "tests/support/map_page_disk.h"

namespace dyno {

class ColdValues final : public ColdKeys {
 public:
  using Name = std::tuple<SlotIndex, int, std::string>;

  // Pages so small that collections of a few elements have several.
  static constexpr Pager::Options kTinyPages{.page = {.elements = 2, .bytes = 100}, .stay_us = 0};

  // `replica` is null if the keys have no replicated state.
  ColdValues(EngineClient& client, Replica* replica, const Pager::Options& options = kTinyPages)
      : pager(client.executor(), pages, options),
        client_(client),
        replica_(replica),
        gate_(client.keyspace(), *this) {
    client.keyspace().set_cold_keys(this);
    client.executor().set_cold_gate(&gate_);
  }
  ~ColdValues() override {
    client_.keyspace().lock_all();
    client_.keyspace().flush(-1, false);
    client_.keyspace().unlock_all();
    client_.executor().set_cold_gate(nullptr);
    client_.keyspace().set_cold_keys(nullptr);
  }

  // Takes the key's value out of memory, however small it is. False when it is not there or may not
  // go. REQUIRES: there is a replica.
  bool chill(const std::string& key, int db = 0) {
    SlotIndex slot = client_.keyspace().hash(key).slot();
    std::lock_guard lock(client_.keyspace().slot(slot).lock);
    LiveKey live(client_.executor(), db, key, INT64_MIN);
    if (!live.key().exists() || live.key().is_cold() ||
        !may_be_cold(*replica_, live.key().entry()) ||
        next_element_deadline(live.key().entry()) != kNoDeadline) {
      return false;
    }
    // As in disk_form(): the saved form cannot tell late entries and implied consumers.
    if (live.key().is(Type::kStream) && !stream_of(live.key().entry()).is_plain()) return false;
    std::string bytes(1, kObject);
    if (const Type type = live.key().type(); is_added(type) && data_type(type).rdb->save_exactly) {
      data_type(type).rdb->save_exactly(live.key().entry(), &bytes);
    } else {
      (void)save_rdb_value(live.key(), &bytes);
    }
    disk_[{slot, db, key}] = std::move(bytes);
    keep_version(*replica_, db, key);
    client_.keyspace().chill(live.key().slot(), live.key().word());
    return true;
  }
  // Only collections that are not packed can be paged: from now on, few are packed.
  void pack_less() {
    Limits& limits = client_.limits();
    limits.hash_packed_entries = 1;
    limits.set_packed_entries = 1;
    limits.set_integers_entries = 1;
    limits.zset_packed_entries = 1;
    limits.list_packed_size = 1;
  }
  // Makes the key's value paged, however small it is, unless it is packed or may not be.
  bool page(const std::string& key, int db = 0) {
    std::lock_guard lock(client_.keyspace().slot(client_.keyspace().hash(key).slot()).lock);
    LiveKey live(client_.executor(), db, key, INT64_MIN);
    if (!live.key().exists() || live.key().is_cold() ||
        live.key().entry()->encoding() != Encoding::kLarge ||
        (is_added(live.key().type()) && data_type(live.key().type()).paging == nullptr)) {
      return false;
    }
    const bool has_state = client_.executor().recorder() != nullptr;
    if (has_state && !prepare_paging(*replica_, db, key)) return false;
    pager.begin(live.key());
    return true;
  }
  // Frees pages of about so many bytes. Returns why the disk did not take them.
  std::string page_out(int64_t bytes = INT64_MAX) {
    std::string failure;
    for (int64_t freed = 0, before = -1; freed < bytes && freed != before && failure.empty();) {
      before = freed;
      failure = pager.page_out(bytes - freed, &freed);
    }
    return failure.empty() ? pager.erase_obsolete() : failure;
  }
  // The values that were asked for since the last call.
  [[nodiscard]] std::vector<Name> take_wanted() { return std::exchange(wanted_, {}); }
  // Puts the value back into memory if it is away.
  void bring_back(const Name& name) {
    asked_.erase(name);
    const auto& [slot, db, key] = name;
    if (const auto failure = pager.read_wanted(db, key, [](bool) { return true; })) {
      if (!failure->empty()) damaged_.insert(name);
      return;
    }
    std::lock_guard lock(client_.keyspace().slot(slot).lock);
    if (!rotten_.contains(name)) return restore(name);
    damaged_.insert(name);
    unreadable().note_failure(slot, db, key, /*may_pass=*/false, client_.now_ms);
  }
  void bring_back_wanted() {
    for (const Name& name : take_wanted()) bring_back(name);
  }
  // The same for all of the value, asked for or not.
  void warm(const std::string& key, int db = 0) {
    const KeyHash hash = client_.keyspace().hash(key);
    {
      std::lock_guard lock(client_.keyspace().slot(hash.slot()).lock);
      if (Entry* paged = client_.keyspace().find_paged(hash, db, key)) {
        Reach reach(paged);
        reach.add_all();
        DYNO_CHECK(pager.read_now(reach).empty());
      }
    }
    bring_back({hash.slot(), db, key});
  }
  void warm_all() {
    std::vector<std::pair<int, std::string>> names;
    for (uint32_t i = 0; i < kSlotCount; ++i) {
      const auto index = static_cast<SlotIndex>(i);
      if (client_.keyspace().cold_count(index) == 0) continue;
      client_.keyspace().slot(index).table.for_each([&](const uint64_t* word) {
        const Entry* entry = EntryTable::node(*word);
        if (EntryTable::flags(*word) & kWordCold) names.emplace_back(entry->db(), entry->key());
        return true;
      });
    }
    for (const auto& [db, key] : names) warm(key, db);
  }
  // The next command that needs the value is told that it cannot be read.
  void damage(const std::string& key) { damaged_.insert(name_of(key)); }
  // No read of the value succeeds from now on. REQUIRES: chill() has taken it.
  void rot(const std::string& key) { rotten_.insert(name_of(key)); }
  [[nodiscard]] bool is_rotten(const std::string& key) const {
    return rotten_.contains(name_of(key));
  }
  // False if it was not rotten.
  bool cure(const std::string& key) { return rotten_.erase(name_of(key)) != 0; }
  void end_loss(const std::string& key) {
    DYNO_CHECK(lost().remove({client_.keyspace().hash(key).slot(), key, 0}, lost().last()));
  }
  // While memory is full, writes of other nodes must wait.
  void set_full(bool is_full) { is_full_ = is_full; }

  // --- ColdKeys ---
  bool want(SlotIndex slot, int db, std::string_view name, uint64_t*) override {
    Name wanted{slot, db, std::string(name)};
    if (!asked_.insert(wanted).second) return false;
    wanted_.push_back(std::move(wanted));
    return true;
  }
  // Values that cannot be read have been so for this long.
  void set_failing_ms(int64_t ms) { failing_ms_ = ms; }
  [[nodiscard]] Verdict judge_failure(SlotIndex slot, int db, std::string_view name,
                                      int64_t patience_ms) override {
    const Name key{slot, db, std::string(name)};
    if (!damaged_.contains(key)) return Verdict::kAsk;
    return failing_ms_ < patience_ms ? Verdict::kWait : Verdict::kLost;
  }
  [[nodiscard]] std::string take_failure(SlotIndex slot, int db, std::string_view name) override {
    return damaged_.erase({slot, db, std::string(name)}) == 0 ? "" : "damaged";
  }
  [[nodiscard]] std::string read_now(SlotIndex slot, int db, std::string_view name) override {
    std::string failure = take_failure(slot, db, name);
    if (failure.empty()) restore({slot, db, std::string(name)});
    return failure;
  }
  void forget(SlotIndex slot, int db, std::string_view name) override {
    const Name key{slot, db, std::string(name)};
    disk_.erase(key);
    if (rotten_.erase(key) == 0) return;
    damaged_.erase(key);
    unreadable().remove(slot, db, name);
  }
  void forget_all() override { disk_.clear(); }
  [[nodiscard]] bool has_room() override { return !is_full_; }

  MapPageDisk pages;
  Pager pager;

 private:
  static constexpr char kObject = 1;  // See cold_value.h.

  [[nodiscard]] Name name_of(const std::string& key) const {
    return {client_.keyspace().hash(key).slot(), 0, key};
  }
  void restore(const Name& name) {
    LiveKey live(client_.executor(), std::get<1>(name), std::get<2>(name), INT64_MIN);
    if (!live.key().exists() || !live.key().is_cold()) return;
    DYNO_CHECK(restore_cold_value(live.key(), disk_.at(name)));
  }

  EngineClient& client_;
  Replica* replica_;
  ColdGate gate_;
  std::map<Name, std::string> disk_;
  std::set<Name> asked_;  // Asked for and not back yet.
  std::vector<Name> wanted_;
  std::set<Name> damaged_;  // Their last read has failed.
  std::set<Name> rotten_;
  int64_t failing_ms_ = INT64_MAX;
  bool is_full_ = false;
};

}  // namespace dyno
