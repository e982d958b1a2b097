// SPDX-License-Identifier: Apache-2.0
//
// What is read back from a log, and which ends count as torn.
#include "engine/disk/log/write_ahead_log.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "engine/disk/log/log_reader.h"
#include "tests/support/simulated_storage.h"

namespace dyno::write_ahead_log_test {
namespace {

using enum LogEnd::Kind;

struct Logging {
  Logging() { REQUIRE(log.open(10) == ""); }

  void append(std::string_view payload, bool sync = false) {
    REQUIRE(log.append({&payload, 1}, sync) == "");
  }
  LogEnd read(uint64_t segment = 10) {
    found.clear();
    return read_log(disk, segment, [this](const LogRecord& record) {
      found.emplace_back(record.payload.view());
      return true;
    });
  }

  SimulatedStorage disk;
  WriteAheadLog log{disk};
  std::vector<std::string> found;
};

TEST_CASE_FIXTURE(Logging, "records are read in order, from any segment that is not dropped") {
  const std::string large(3 << 20, 'x');
  append("a");
  append("");
  log.rotate();
  log.rotate();
  append(large);
  append("b");
  const LogEnd end = read();
  CHECK((end.kind == kClean && end.next == 14));
  CHECK(found == std::vector<std::string>{"a", "", large, "b"});
  log.drop_before(12);
  CHECK(read().kind == kDamaged);
  CHECK((read(12).kind == kClean && found.size() == 2));
  CHECK(log.bytes_from(0) == disk.bytes_of(12).size());
}

TEST_CASE_FIXTURE(Logging, "any wrong bit is damage, synced or not") {
  bool sync = false;
  SUBCASE("unsynced") {}
  SUBCASE("synced") {
    sync = true;
  }
  for (const size_t size : {5, 700, 0, 40}) append(std::string(size, 'x'), sync);
  for (size_t bit = 0; bit < 8 * disk.bytes_of(10).size(); ++bit) {
    char& byte = disk.bytes_of(10)[bit / 8];
    byte ^= static_cast<char>(1 << bit % 8);
    REQUIRE_MESSAGE(read().kind == kDamaged, bit);
    byte ^= static_cast<char>(1 << bit % 8);
  }
}

TEST_CASE_FIXTURE(Logging, "a sector of zeros is a tear unless a later record says it was synced") {
  append("first");
  append(std::string(2000, 'x'));
  append("third");
  std::string& bytes = disk.bytes_of(10);
  bytes.replace(kSectorBytes, kSectorBytes, kSectorBytes, '\0');
  const LogEnd end = read();
  CHECK((end.kind == kTornEarly && end.next == 11));
  REQUIRE(log.sync() == "");
  log.rotate();
  append("fourth");
  CHECK(read().kind == kDamaged);
}

TEST_CASE_FIXTURE(Logging, "a record that is cut short is torn, even if its payload is a log") {
  append("first", /*sync=*/true);
  append("second", /*sync=*/true);
  const std::string whole = disk.bytes_of(10);
  append(whole + whole);
  for (std::string& bytes = disk.bytes_of(10); bytes.size() > whole.size();) {
    bytes.pop_back();
    const LogEnd end = read();
    REQUIRE((end.next == 12 && end.kind == (bytes == whole ? kClean : kTorn)));
  }
}

TEST_CASE_FIXTURE(Logging, "a missing segment is damage") {
  for (int i = 0; i < 3; ++i) {
    append("record", /*sync=*/true);
    log.rotate();
  }
  REQUIRE(disk.remove(11) == "");
  const LogEnd end = read();
  CHECK((end.kind == kDamaged && end.next == 11));
}

TEST_CASE_FIXTURE(Logging, "what follows the end does not return when the log goes on") {
  for (const char* payload : {"kept", "cut", "cut too"}) append(payload);
  log.rotate();
  append("in a later segment");
  WriteAheadLog next(disk);
  REQUIRE(next.open(11) == "");
  const std::string_view payload = "new";
  REQUIRE(next.append({&payload, 1}, /*sync=*/true) == "");
  disk.lose_power();
  CHECK(read().kind == kClean);
  CHECK(found == std::vector<std::string>{"kept", "new"});
}

TEST_CASE_FIXTURE(Logging, "an append that fails may be repeated, but a sync may not") {
  append("first");
  const std::string_view payload = "second";
  disk.fail_next_write();
  CHECK(log.append({&payload, 1}, false) != "");
  append("2nd");
  CHECK((read().next == 12 && found.back() == "2nd"));
  disk.end_after(0);
  CHECK(log.sync() != "");
  disk.restart();
  CHECK((log.sync() != "" && log.append({&payload, 1}, false) != "" && log.failure() != ""));
}

TEST_CASE_FIXTURE(Logging, "after a failed sync, no record vouches for the earlier ones") {
  append("first");
  append(std::string(2000, 'x'));
  WriteAheadLog next(disk);
  REQUIRE(next.open(12, /*may_have_failed=*/true) == "");
  const std::string_view payload = "new";
  REQUIRE(next.append({&payload, 1}, /*sync=*/true) == "");
  disk.bytes_of(10).resize(kSectorBytes);
  CHECK(read().kind == kTornEarly);
}

TEST_CASE_FIXTURE(Logging, "small synced records replace zeros, which are no torn end") {
  for (int i = 0; i < 20; ++i) append("small", /*sync=*/true);
  const size_t size = disk.bytes_of(10).size();
  append("small", /*sync=*/true);
  CHECK(disk.bytes_of(10).size() == size);
  const LogEnd end = read();
  CHECK((end.kind == kClean && end.next == 31));
}

}  // namespace
}  // namespace dyno::write_ahead_log_test
