// SPDX-License-Identifier: Apache-2.0
//
// The results of FT.AGGREGATE WITHCURSOR that clients have yet to read. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "engine/search/request.h"

namespace dyno::search {

class Cursors {
 public:
  static constexpr size_t kOpenMax = 1024;
  static constexpr size_t kBytesMax = size_t{512} << 20;

  // Cursors that are opened from now on have this number of a ring's node in their IDs.
  void set_node(uint16_t node) { node_.store(node); }
  // Nothing if the ID names none.
  [[nodiscard]] static std::optional<uint16_t> node_of(uint64_t id);

  struct Page {
    std::vector<Record> records;
    size_t total = 0;
    uint64_t cursor = 0;  // 0: it is the last.
  };
  // The first page. `random` makes the cursor hard to guess. Nothing if too many are open.
  [[nodiscard]] std::optional<Page> open(const Request& request, Table table, uint64_t random);
  // The same without reading a page. Returns the cursor.
  [[nodiscard]] std::optional<uint64_t> keep(const Request& request, Table table, uint64_t random);
  // A count of 0 is that of the last page. Nothing if the index has no such cursor.
  [[nodiscard]] std::optional<Page> read(const Definition& definition, uint64_t id, size_t count);
  [[nodiscard]] bool close(const Definition& definition, uint64_t id);
  void close_idle();

 private:
  struct Cursor {
    uint64_t digest = 0;  // Of the index's definition.
    Table table;
    size_t count = 0;
    int64_t idle_us = 0;
    size_t bytes = 0;
    size_t next = 0;
    int64_t used_us = 0;
  };
  using Open = std::map<uint64_t, Cursor>;

  [[nodiscard]] Open::iterator find(const Definition& definition, uint64_t id);
  // The end if too many are open. REQUIRES: mutex_ is held.
  [[nodiscard]] Open::iterator add(const Request& request, Table table, uint64_t random);
  [[nodiscard]] Page next_page(Open::iterator at);

  std::atomic<int32_t> node_{-1};
  std::mutex mutex_;
  Open open_;
};

}  // namespace dyno::search
