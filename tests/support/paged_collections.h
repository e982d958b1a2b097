// SPDX-License-Identifier: Apache-2.0
//
// Engines whose collections are paged, for tests.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "engine/paging/pager.h"
#include "tests/support/cold_storm.h"
#include "tests/support/cold_values.h"

namespace dyno {

struct PagedEngine {
  explicit PagedEngine(const Pager::Options& options) : cold(client, nullptr, options) {}

  // Runs until it has run.
  std::string run(const std::vector<std::string>& words) {
    for (;;) {
      std::string reply = client.run(words);
      if (!client.session().awaits_disk) return reply;
      cold.bring_back_wanted();
    }
  }
  std::string operator()(std::string_view line) {
    std::vector<std::string> words;
    REQUIRE(split_words(line, &words));
    return run(words);
  }
  [[nodiscard]] Pager::Figures figures() const { return cold.pager.figures(); }

  EngineClient client{engine_families_and_scripts()};
  ColdValues cold;
};

// One collection of each type, and the same in an engine without a disk.
struct PagedCollections {
  static constexpr int kCount = 3000;

  explicit PagedCollections(int64_t stay_us = 0)
      : paged({.page = {.elements = 8}, .stay_us = stay_us, .loaded_bytes_min = 0}) {
    for (int i = 0; i < kCount; ++i) {
      const std::string n = std::to_string(i);
      same("HSET hash f" + n + " v" + n);
      same("SADD set m" + n);
      same("ZADD zset " + std::to_string(i / 3) + " m" + n);
      same("ZADD words 0 w" + n);
      same("RPUSH list " + n);
    }
    for (const char* key : {"hash", "set", "zset", "words", "list"}) REQUIRE(paged.cold.page(key));
    REQUIRE(paged.cold.page_out().empty());
  }

  void same(const std::string& line) {
    CAPTURE(line);
    REQUIRE(paged(line) == plain(line));
  }
  // How many pages the command reads when all are away.
  uint64_t pages_for(const std::string& line) {
    REQUIRE(paged.cold.page_out().empty());
    const uint64_t before = paged.figures().read;
    same(line);
    return paged.figures().read - before;
  }
  void check_equal() {
    for (const char* line : {"HGETALL hash", "SMEMBERS set"}) {
      CHECK(leaves_of(paged(line)) == leaves_of(plain(line)));
    }
    same("ZRANGE zset 0 -1 WITHSCORES");
    same("ZRANGE words 0 -1");
    same("LRANGE list 0 -1");
  }

  EngineClient plain{engine_families_and_scripts()};
  PagedEngine paged;
};

}  // namespace dyno
