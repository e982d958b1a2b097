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
#include <vector>

#include "engine/memory/containers.h"
#include "engine/search/document.h"

namespace dyno::search {

[[nodiscard]] bool has_prefix(std::string_view key, const std::vector<std::string>& prefixes);

class Backlog {
 public:
  // Each note begins a moment.
  [[nodiscard]] uint64_t moment() const { return moment_.load(); }
  // It may be true although the key has not changed.
  [[nodiscard]] bool has_changed(std::string_view key, uint64_t since) const;
  [[nodiscard]] bool has_begun_anew(uint64_t since) const { return begun_.load() > since; }
  // The keys of this slot and of all later ones have yet to be noted.
  [[nodiscard]] uint32_t unscanned() const { return unscanned_.load(); }

  // The key's slot is locked for these.
  void note(std::string_view key);
  [[nodiscard]] bool is_noted(std::string_view key) const;
  void add_read(Document document);
  void note_scanned() { unscanned_.fetch_add(1); }
  // All slots are locked.
  void begin_anew();

  // Some of the keys that have been noted since `upto` or longer, in the order of bytes.
  [[nodiscard]] std::vector<std::string> noted_after(const std::string* after, uint64_t upto) const;

  struct Read {
    bool begins_anew = false;  // The index is to be emptied first.
    std::vector<Document> documents;
  };
  [[nodiscard]] bool has_read() const;
  // REQUIRES: nobody reads the index until it has them.
  [[nodiscard]] Read take_read();

 private:
  static constexpr size_t kMarks = 1024;

  std::atomic<uint64_t> moment_{0};
  std::atomic<uint64_t> begun_{0};
  std::atomic<uint32_t> unscanned_{0};
  std::array<std::atomic<uint64_t>, kMarks> marks_{};  // The last change of a key with this hash.
  mutable std::mutex mutex_;
  memory::NameMap<uint64_t> noted_;  // With the first moment.
  Read read_;
};

}  // namespace dyno::search
