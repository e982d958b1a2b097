// SPDX-License-Identifier: Apache-2.0
//
// What an index does not have yet. A write only notes its key here; whoever catches up later reads
// the key. A changed key is always in one of three places: noted, read, or in the index.
//
// Thread-safe. Its mutex is the last that is taken.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "engine/memory/containers.h"
#include "engine/search/schema/document.h"

namespace dyno::search {

[[nodiscard]] bool has_prefix(std::string_view key, const std::vector<std::string>& prefixes);

class Backlog {
 public:
  ~Backlog() { release(leaving_bytes_); }

  // Of all indexes: about the memory that they have yet to free for keys that are gone. Eviction
  // must not count it, or it would go on until they have caught up.
  [[nodiscard]] static int64_t all_leaving_bytes();

  // Each note begins a moment.
  [[nodiscard]] uint64_t moment() const { return moment_.load(); }
  // It may be true although the key has not changed.
  [[nodiscard]] bool has_changed(std::string_view key, uint64_t since) const;
  [[nodiscard]] bool has_begun_anew(uint64_t since) const { return begun_.load() > since; }
  // The index may have had what a transaction wrote before its end.
  [[nodiscard]] bool was_provisional(uint64_t since) const { return provisional_.load() > since; }
  // The keys of this slot and of all later ones have yet to be noted.
  [[nodiscard]] uint32_t unscanned() const { return unscanned_.load(); }
  [[nodiscard]] size_t noted_count() const;

  // The key's slot is locked for these.
  void note(std::string_view key, bool is_gone = false);
  [[nodiscard]] bool is_noted(std::string_view key) const;
  // A provisional one stays noted.
  void add_read(Document document, bool is_provisional);
  // A saved document that is current. The scan need not note its key.
  void add_restored(SlotIndex slot, Document document);
  // Those keys, in the order of bytes.
  [[nodiscard]] std::vector<std::string> take_restored(SlotIndex slot);
  void note_scanned() { unscanned_.fetch_add(1); }
  // All slots are locked.
  void begin_anew();

  // Some of the keys that have been noted since `upto` or longer, in the order of bytes. A
  // transaction is content with provisional documents.
  [[nodiscard]] std::vector<std::string> noted_after(const std::string* after, uint64_t upto,
                                                     bool is_in_transaction) const;

  struct Read {
    bool begins_anew = false;  // The index is to be emptied first.
    std::vector<Document> documents;
    int64_t leaving_bytes = 0;
  };
  [[nodiscard]] bool has_read() const;
  // REQUIRES: nobody reads the index until it has them.
  [[nodiscard]] Read take_read();
  // The index has them now, and so takes this memory for this many documents.
  void note_applied(const Read& read, int64_t bytes, size_t documents);

 private:
  struct Note {
    uint64_t moment = 0;  // The first.
    int64_t leaving_bytes = 0;
    bool is_read = false;  // Provisionally, since its last change.
  };
  static constexpr size_t kMarks = 1024;

  void release(int64_t bytes);

  std::atomic<uint64_t> moment_{0};
  std::atomic<uint64_t> begun_{0};
  std::atomic<uint64_t> provisional_{0};
  std::atomic<uint32_t> unscanned_{0};
  std::array<std::atomic<uint64_t>, kMarks> marks_{};  // The last change of a key with this hash.
  mutable std::mutex mutex_;
  memory::NameMap<Note> noted_;
  std::unordered_map<SlotIndex, std::vector<std::string>> restored_;  // Of unscanned slots.
  Read read_;
  int64_t index_bytes_ = 0;
  int64_t document_bytes_ = 0;
  int64_t leaving_bytes_ = 0;
};

}  // namespace dyno::search
