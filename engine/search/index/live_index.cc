// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/live_index.h"

#include <algorithm>
#include <shared_mutex>
#include <utility>

namespace dyno::search {

LiveIndex::LiveIndex(SharedDefinition definition, std::shared_ptr<IndexStore> store)
    : definition_(std::move(definition)),
      backlog_(std::make_shared<Backlog>()),
      store_(std::move(store)),
      awaits_documents_(store_ != nullptr && store_->is_inherited()),
      awaits_graphs_(awaits_documents_.load()),
      index_(std::make_unique<Index>(definition_)) {}

bool LiveIndex::is_nearly_current() const {
  constexpr size_t kFewNotes = 2000;
  // Waiting does not help if writes outrun the index, or if keys cannot be read.
  constexpr int64_t kPatienceUs = 30'000'000;
  const bool has_few_notes = backlog_->noted_count() < kFewNotes;
  if (has_few_notes || !is_built()) lags_since_us_.store(monotonic_us());
  return is_built() && (has_few_notes || monotonic_us() - lags_since_us_.load() > kPatienceUs);
}

void LiveIndex::read(const std::function<void(const Index&)>& visit) const {
  const std::shared_lock lock(lock_);
  visit(*index_);
}

void LiveIndex::apply() {
  if (!backlog_->has_read()) return;
  std::unique_ptr<Index> former;
  const std::lock_guard lock(lock_);
  const Backlog::Read taken = backlog_->take_read();
  if (taken.begins_anew) former = std::exchange(index_, std::make_unique<Index>(definition_));
  for (const Document& document : taken.documents) index_->put(document);
  backlog_->note_applied(taken, index_->bytes(), index_->size());
}

void LiveIndex::refresh(KeyReader& reader, const std::vector<std::string>& keys, bool are_noted) {
  constexpr size_t kAppliedAtOnce = 32;
  for (size_t i = 0; i < keys.size() && reader.effort().has_time(); ++i) {
    const std::string& key = keys[i];
    const auto need = [&] {
      return !are_noted || backlog_->is_noted(key) ? KeyReader::Need::kChanged
                                                   : KeyReader::Need::kNothing;
    };
    const auto copy = [&](Entry* entry, Token token) {
      Document document{key, token};
      if (entry != nullptr) read_document(*definition_, entry, reader.setting().now_ms, &document);
      if (entry != nullptr && store_ != nullptr) {
        if (const auto version = reader.version_of(key)) store_->add(*version, document);
      }
      backlog_->add_read(std::move(document), reader.is_provisional(token));
    };
    reader.read({*definition_, key, false, need, copy});
    if ((i + 1) % kAppliedAtOnce == 0) apply();
  }
  apply();
}

// A transaction cannot tell the versions of keys, and reads them instead.
bool LiveIndex::restore(KeyReader& reader) {
  if (!awaits_documents_.load() || reader.setting().is_in_transaction()) return true;
  if (!reader.setting().has_memory) return is_built();
  const Keyspace& keyspace = reader.setting().executor.keyspace();
  while (reader.effort().has_time()) {
    std::vector<SavedDocument> batch = store_->take_documents();
    if (batch.empty()) {
      awaits_documents_.store(false);
      return true;
    }
    for (SavedDocument& saved : batch) {
      Document& document = saved.document;
      if (document.due_ms <= reader.setting().now_ms) continue;
      const KeyHash hash = keyspace.hash(document.key);
      document.token = hash.token;
      reader.with_slot(hash.slot(), [&] {
        if (reader.version_of(document.key) != saved.version) return;
        backlog_->add_restored(hash.slot(), std::move(document));
        ++restored_documents_;
      });
    }
    apply();
  }
  return false;
}

void LiveIndex::scan(KeyReader& reader) {
  constexpr size_t kFewKeys = 16;
  std::vector<std::string> keys;
  for (uint32_t next = 0; (next = backlog_->unscanned()) < kSlotCount;) {
    const auto slot = static_cast<SlotIndex>(next);
    const auto note_all = [&] {
      if (backlog_->unscanned() != next) return;
      const std::vector<std::string> restored = backlog_->take_restored(slot);
      reader.for_each_key(slot, [&](std::string_view key) {
        if (!has_prefix(key, definition_->prefixes)) return;
        if (std::binary_search(restored.begin(), restored.end(), key)) return;
        backlog_->note(key);
        keys.emplace_back(key);
      });
      backlog_->note_scanned();
    };
    if (!reader.effort().spend(kFewKeys) || !reader.with_slot(slot, note_all)) return;
    if (keys.size() >= kFewKeys) refresh(reader, std::exchange(keys, {}), /*are_noted=*/true);
  }
}

uint64_t LiveIndex::catch_up(KeyReader& reader) {
  Effort& effort = reader.effort();
  uint64_t since = 0;
  // All keys are noted when they come from the disk, and most need not be read.
  const bool is_restored = restore(reader);
  if (!is_restored && !reader.setting().is_patient) return since;
  do {
    if (reader.setting().has_memory) {
      if (!is_restored) return since;
      scan(reader);
    } else if (!is_built() && reader.setting().is_patient) {
      effort.fail("OOM the index cannot be built while used memory > 'maxmemory'");
    }
    since = backlog_->moment();
  } while (!is_built() && reader.setting().is_patient && effort.has_time());
  const auto noted_after = [&](const std::string* key) {
    return backlog_->noted_after(key, since, reader.setting().is_in_transaction());
  };
  std::vector<std::string> keys = noted_after(nullptr);
  for (; !keys.empty() && !effort.has_failed(); keys = noted_after(&keys.back())) {
    refresh(reader, keys, /*are_noted=*/true);
  }
  apply();
  keys.clear();
  read([&](const Index& index) {
    const Numbered now{static_cast<double>(reader.setting().now_ms), UINT32_MAX};
    index.due_times().for_each({-HUGE_VAL, 0}, now, [&](const Numbered& due) {
      if (effort.spend()) keys.emplace_back(*index[due.doc].key);
    });
    for (const auto& [due_ms, key] : index.due_outsiders()) {
      if (due_ms > reader.setting().now_ms || !effort.spend()) break;
      keys.emplace_back(key);
    }
  });
  refresh(reader, keys, /*are_noted=*/false);
  return since;
}

bool LiveIndex::take_turn(const std::function<bool()>& step) {
  constexpr int64_t kLeastUs = 300;
  constexpr int64_t kMostUs = 5000;
  const std::lock_guard lock(lock_);
  const int64_t began_us = monotonic_us();
  while (step()) {
    if (monotonic_us() - began_us > (lock_.is_wanted() ? kLeastUs : kMostUs)) return true;
  }
  return false;
}

void LiveIndex::restore_graphs() {
  if (!awaits_graphs_.load() || !is_nearly_current()) return;
  size_t linked = 0;
  for (FieldId field = 0; field < definition_->fields.size(); ++field) {
    if (!definition_->fields[field].has_graph) continue;
    vectors::GraphAdoption adoption(store_->read_graph(field));
    while (take_turn([&] { return index_->adopt_some(field, adoption); })) {
    }
    linked += adoption.adopted();
  }
  store_->note_restored(restored_documents_.load(), linked);
  awaits_graphs_.store(false);
}

bool LiveIndex::link_vectors() {
  read([&](const Index& index) {
    waiting_vectors_.store(index.waiting_vectors());
    linked_vectors_.store(index.linked_vectors());
  });
  if (waiting_vectors() == 0 || awaits_graphs_.load()) return false;
  return take_turn([this] { return index_->link_vector(); });
}

}  // namespace dyno::search
