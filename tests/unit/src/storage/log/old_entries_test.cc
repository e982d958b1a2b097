// SPDX-License-Identifier: Apache-2.0
//
// The entries that older disk formats have as records.
#include "src/storage/log/old_entries.h"

#include <doctest/doctest.h>

#include "protocol/peer_codec.h"
#include "tests/support/stored_node.h"

namespace dyno::old_entries_test {
namespace {

std::string bytes_of(auto... fields) {
  std::string bytes;
  BodyWriter writer(&bytes);
  writer(fields...);
  return bytes;
}

TEST_CASE_FIXTURE(StoredNode, "they move to the log, unless earlier restarts have left them") {
  const auto entry = [](std::string_view frames) {
    return bytes_of(Stamp{5}, uint32_t{0}, true, frames, std::string("outcomes"), std::string());
  };
  const EntryId large{7, 3, 11};
  RocksStore::Batch batch;
  batch.put("log:" + bytes_of(uint64_t{7}), bytes_of(KeptState{.history = {{3, 10}}}));
  batch.put("log:" + bytes_of(EntryId{7, 3, 10}), entry("small"));
  batch.put("log:" + bytes_of(large), entry(""));
  // The name of the second piece sorts before that of the first.
  batch.put("log:" + bytes_of(large, false, uint32_t{1}), "first ");
  batch.put("log:" + bytes_of(large, false, uint32_t{256}), "second");
  batch.put("log:" + bytes_of(large, true, uint32_t{0}), "records");
  batch.put("log:" + bytes_of(EntryId{7, 2, 4}), entry("of a forgotten term"));
  batch.put("log:" + bytes_of(EntryId{8, 3, 10}), entry("of a group that has ended"));
  REQUIRE(store.write(batch, /*sync=*/true) == "");
  for (int start = 0; start < 2; ++start) {
    Records records;
    REQUIRE(store.get_passing(&records) == "");
    CHECK(records.size() == (start == 0 ? 8 : 1));
    REQUIRE(move_old_entries(&records, store) == "");
    const std::vector<GroupEntry> entries = store.entries();
    REQUIRE((records.size() == 1 && entries.size() == 2));
    CHECK((entries[0].entry->frames == "small" && entries[0].entry->is_own));
    CHECK((entries[1].entry->frames == "first second" && entries[1].entry->records == "records"));
  }
}

}  // namespace
}  // namespace dyno::old_entries_test
