// SPDX-License-Identifier: Apache-2.0
//
// A node that is started on its log has the data that it had in memory, whichever of the log's
// entries were folded, and whatever the node has forgotten meanwhile.
#include "engine/replica/delta/delta_fold.h"

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/maintenance/expirer.h"
#include "engine/replica/delta/fold_slices.h"
#include "tests/support/folded_log.h"
#include "tests/support/quick_run.h"
#include "tests/support/replica_node.h"
#include "tests/support/replica_storm.h"

namespace dyno::delta_fold_test {
namespace {

struct LoggedNode {
  explicit LoggedNode(uint32_t seed = 1) : log(seed) { node.replica.set_log(&log); }

  std::string operator()(std::string_view line) { return node(line); }
  void receive(const ReplicaNode& other) {
    for (const auto& written : other.written) REQUIRE(node.receive(written.frame).refused == "");
  }
  void let_expire() {
    node.client.now_ms += 1000;
    Expirer expirer(node.client.executor());
    while (expirer.run(0, kSlotCount, node.client.now_ms, 1'000'000)) {
    }
  }
  // Counters go in two steps, after their expiry was made final.
  void forget() {
    for (int step = 0; step < 3; ++step) {
      let_expire();
      node.collect(first_stamp_of(node.client.now_ms - 1));
    }
  }
  void restart_as(ReplicaNode& again) {
    again.client.now_ms = node.client.now_ms;
    log.replay([&](std::string_view frame) {
      REQUIRE(again.receive(frame, FrameOrigin::kState).refused == "");
    });
  }
  void check_restart() {
    ReplicaNode again(3);
    restart_as(again);
    CHECK(ReplicaStorm::difference(node.describe(), again.describe()) == "");
    CHECK(again.damaged_slot() == -1);
  }

  FoldedLog log;
  ReplicaNode node{1};
};

TEST_CASE("random histories of one to three nodes come back from their logs") {
  for (uint32_t seed = 1; seed <= seeds_of(30); ++seed) {
    CAPTURE(seed);
    ReplicaStorm storm(seed, 1 + static_cast<int>(seed % 3));
    storm.keep_logs();
    for (int i = 0; i < 400; ++i) storm.step();
    CHECK(storm.finish() == "");
  }
}

TEST_CASE("keys leave the log when the node forgets them") {
  LoggedNode node;
  for (int i = 0; i < 50; ++i) {
    std::string n = std::to_string(i);
    for (const char* line : {"SET s ", "HSET h f", "SADD set m", "RPUSH l v", "INCRBY n "}) {
      node(std::string(line) + n + (line[0] == 'H' ? " v" : ""));
    }
  }
  for (const char* key : {"s", "h", "set", "l", "n"}) node(std::string("DEL ") + key);
  node("SET timed v PX 50");
  CHECK(node.log.bytes() > 0);
  node.forget();
  CHECK(node.log.bytes() == 0);
}

TEST_CASE("so do elements that were removed or have expired") {
  LoggedNode node;
  for (const char* line : {"HSET h stays v", "SADD s stays", "RPUSH l stays"}) node(line);
  const size_t bytes = node.log.bytes();
  for (int i = 0; i < 100; ++i) {
    const std::string n = std::to_string(i);
    for (const char* line : {"SADD s m", "SREM s m", "RPUSH l v"}) node(line + n);
    node("RPOP l");
    node("HSET h f" + n + " v");
    node("HPEXPIRE h 50 FIELDS 1 f" + n);
  }
  node.forget();
  CHECK(node.log.bytes() < bytes + 50);
  node.check_restart();
}

TEST_CASE("also those of a queue that is empty whenever it is collected") {
  for (const auto& [put, take] : {std::pair("SADD q m", "SPOP q"), {"RPUSH q m", "LPOP q"}}) {
    LoggedNode node;
    std::vector<size_t> bytes;
    for (int round = 0; round < 20; ++round) {
      node.node.client.now_ms += 1000;
      for (int i = 0; i < 100; ++i) {
        node(put + std::to_string(1000 + round * 100 + i));
        node(take);
      }
      node.node.collect(first_stamp_of(node.node.client.now_ms - 1500));
      bytes.push_back(node.log.bytes());
    }
    CHECK(bytes.back() < bytes[2] * 2);
    node.check_restart();
    node.forget();
    CHECK(node.log.bytes() == 0);
  }
}

TEST_CASE("and the counters of small keys") {
  LoggedNode node;
  node("ZADD z 1 stays");
  const size_t bytes = node.log.bytes();
  for (int i = 0; i < 100; ++i) {
    for (const char* line : {"ZINCRBY z 1 m", "ZREM z m"}) node(line + std::to_string(i));
  }
  node.forget();
  CHECK(node.log.bytes() < bytes + 50);
  node.check_restart();
}

TEST_CASE("and those of a larger key that is busy all the time") {
  LoggedNode node;
  std::vector<size_t> bytes;
  for (int window = 0; window < 30; ++window) {
    for (int i = 0; i < 400; ++i) node("HINCRBY k u" + std::to_string(window * 400 + i) + " 1");
    node("PEXPIRE k 1000");
    node.node.collect(first_stamp_of(node.node.client.now_ms - 1100));
    bytes.push_back(node.log.bytes());
    node.let_expire();
  }
  CHECK(bytes.back() < bytes[1] * 7);
  node.check_restart();
}

TEST_CASE("a flush leaves nothing of a key") {
  LoggedNode node;
  for (const char* line : {"SET s v", "HSET h f v", "INCR n", "SET n 5"}) node(line);
  node.forget();
  node("FLUSHALL");
  CHECK(node.log.bytes() == 0);
}

TEST_CASE(
    "a type that was written and removed hides earlier increments, until they are forgotten") {
  LoggedNode node;
  ReplicaNode other{2};
  other("INCRBY k 5");
  node.node.client.now_ms += 10;
  node("SADD k x");
  node("DEL k");
  node.receive(other);
  CHECK(node("EXISTS k") == ":0\r\n");
  node.check_restart();
  node.forget();
  CHECK(node.log.bytes() == 0);
  CHECK(node.node.replica.counts().records.load() == 0);
}

TEST_CASE("a field keeps its deadline when an increment is logged as its result") {
  LoggedNode node;
  node("HSET k f -1e4932");
  node("HINCRBYFLOAT k f 1e4932");
  node("HEXPIRE k 1000 FIELDS 1 f");
  node("HINCRBYFLOAT k f 1e4932");
  node.check_restart();
}

TEST_CASE("a replica that gets only the first frames of a RENAME still has the source") {
  for (const std::string target : {"{k}to", "to"}) {
    ReplicaNode origin{1};
    ReplicaNode replica{2};
    for (int i = 0; i < 30; ++i) (void)origin.run({"RPUSH", "k", std::string(100'000, 'v')});
    for (const auto& written : std::exchange(origin.written, {})) {
      (void)replica.receive(written.frame);
    }
    origin("RENAME k " + target);
    REQUIRE(origin.written.size() > 2);
    for (const auto& written : origin.written) {
      CHECK(replica("LLEN k") == ":30\r\n");
      (void)replica.receive(written.frame);
    }
    CHECK(replica.digest() == origin.digest());
    CHECK(replica("EXISTS k") == ":0\r\n");
  }
}

TEST_CASE("what has expired does not come back when its key is made anew") {
  LoggedNode node;
  for (const char* line : {"SET n 5", "HSET h a 1", "SADD s a", "RPUSH l a", "PFADD p a"})
    node(line);
  for (const char* key : {"n", "h", "s", "l", "p"}) node(std::string("PEXPIRE ") + key + " 50");
  node("HSET fields stays v n 5");
  node("HPEXPIRE fields 50 FIELDS 1 n");
  node.forget();
  for (const char* line : {"INCR n", "HSET h b 2", "SADD s b", "RPUSH l b", "PFADD p b"})
    node(line);
  node("HINCRBY fields n 1");
  node("HPEXPIRE fields 100000 FIELDS 1 n");
  node.check_restart();
}

TEST_CASE("nor when another node, which has forgotten it sooner, makes it anew") {
  LoggedNode node;
  node("SADD s old");
  node("PEXPIRE s 50");
  node.let_expire();
  ReplicaNode other(2);
  other.client.now_ms = node.node.client.now_ms;
  other("SADD s new");
  node.receive(other);
  CHECK(node("SCARD s") == ":1\r\n");
  node.check_restart();
}

TEST_CASE("tombstones stay until they have met all that was logged before their mark") {
  ReplicaNode early(2);
  early("SADD s m");
  ReplicaNode node(1);
  node.client.now_ms += 1;
  node("SADD s m stays");
  node("SREM s m");
  const std::string mark = horizon_mark(node.replica.clock().last());
  auto folded = [](std::vector<std::string_view> entries, bool is_first) {
    std::string out;
    REQUIRE(fold(entries, {.is_first = is_first}, &out) == "");
    return out;
  };
  const std::string older = folded({node.written[0].frame, node.written[1].frame}, true);
  const std::string newer = folded({early.written[0].frame, mark}, false);
  const std::string all = folded({older, newer}, true);
  CHECK(all.size() < older.size());
  ReplicaNode again(3);
  REQUIRE(again.receive(all, FrameOrigin::kState).refused == "");
  CHECK(again("SMEMBERS s") == "*1\r\n$5\r\nstays\r\n");
}

TEST_CASE("a removal that comes after a later mark stays until the next one") {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    LoggedNode node(seed);
    ReplicaNode away(2);
    node("SADD s first late stays");
    REQUIRE(away.receive(node.node.written[0].frame).refused == "");
    away("SREM s late");
    node("SREM s first");
    node.forget();
    node.receive(away);
    const auto tombstones_in_log = [&] {
      ReplicaNode again(3);
      node.restart_as(again);
      CHECK(again("SMEMBERS s") == "*1\r\n$5\r\nstays\r\n");
      return again.replica.counts().tombstones();
    };
    CHECK(tombstones_in_log() > 0);
    node.forget();
    CHECK(tombstones_in_log() == 0);
  }
}

TEST_CASE("patches of large strings end up in the string") {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    LoggedNode node(seed);
    node("SETRANGE big 5000 middle");
    node("SETRANGE big 100 begin");
    node("APPEND big end");
    node("SETBIT big 90000 1");
    node("SET other " + std::string(3000, 'x'));
    node("SETRANGE other 2999 yz");
    node.check_restart();
    // The whole string once, not each version of it.
    CHECK(node.log.bytes() < 16'000);
  }
}

TEST_CASE("a large string stays the latest one, whatever earlier write comes late") {
  for (const char* write : {"SETRANGE big 3 of_b", "SET big of_b", "DEL big", "FLUSHALL"}) {
    for (uint32_t seed = 1; seed <= 10; ++seed) {
      CAPTURE(write);
      LoggedNode node(seed);
      ReplicaNode other(2);
      node("SET big " + std::string(3000, 'x'));
      REQUIRE(other.receive(node.node.written[0].frame).refused == "");
      other.client.now_ms += 1;
      other(write);
      node.node.client.now_ms += 2;
      node("SETRANGE big 5 of_a");
      node("APPEND big end");
      node.receive(other);
      CHECK(node("GETRANGE big 0 9") == "$10\r\nxxxxxof_ax\r\n");
      node.check_restart();
    }
  }
}

TEST_CASE("a patch that has lost stays while a later one builds on it") {
  for (const char* write : {"SET big of_b", "DEL big"}) {
    for (uint32_t seed = 1; seed <= 40; ++seed) {
      LoggedNode node(seed);
      ReplicaNode other(2);
      node("SET big " + std::string(3000, 'x'));
      REQUIRE(other.receive(node.node.written[0].frame).refused == "");
      node("SETRANGE big 5 early");
      other.client.now_ms += 1;
      other(write);
      node.node.client.now_ms += 2;
      node("APPEND big late");
      node.receive(other);
      node.check_restart();
    }
  }
}

TEST_CASE("a patch that came before its base is not applied by the log either") {
  ReplicaNode other(2);
  other("SET big " + std::string(3000, 'x'));
  other("APPEND big of_b");
  std::swap(other.written[0], other.written[1]);
  LoggedNode node;
  node.receive(other);
  (void)node.log.bytes();
  node("APPEND big of_a");
  node.check_restart();
}

TEST_CASE("registers that everybody knows become one fact") {
  LoggedNode node;
  for (int i = 0; i < 300; ++i) node("PFADD visitors user" + std::to_string(i));
  node.forget();
  node.check_restart();
  CHECK(node.log.bytes() > 300);
  CHECK(node.log.bytes() < 300 * 5);
  node("PFADD visitors more");
  node.check_restart();
}

TEST_CASE("the items of one command are folded in slices, and so are ranges of removed ones") {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    LoggedNode node(seed);
    std::string items;
    for (int i = 0; i < 200; ++i) items += " " + std::to_string(i % 7);
    for (const char* push : {"RPUSH list", "LPUSH list"}) node(push + items);
    for (const char* line : {"LINSERT list BEFORE 3 x", "LTRIM list 90 -70", "LREM list 9 2",
                             "LSET list 50 y", "LPOP list 33"}) {
      node(line);
      node.check_restart();
    }
    node.forget();
    node.check_restart();
  }
}

TEST_CASE("no slice has most items of one command") {
  auto item = [](uint32_t index) {
    return Fact{.kind = FactKind::kItem, .stamp = 9, .item = {.index = index, .stamp = 9}};
  };
  FoldSlices slices;
  for (uint32_t i = 0; i < 10'000; ++i) slices.note(item(i));
  slices.divide(70'000, 100);
  size_t all = 0;
  for (size_t slice = 0; slice < slices.size(); ++slice) {
    size_t count = 0;
    for (uint32_t i = 0; i < 10'000; ++i) count += slices.part_of(item(i), slice).has_value();
    CHECK(count <= 1000);
    all += count;
  }
  CHECK(all == 10'000);
}

TEST_CASE("the shortcut for SETs gives the bytes that the long way gives") {
  ReplicaNode node(1);
  for (const char* line : {"SET k a", "SET k b PX 5000", "SET k c", "SET k d EX 7"}) node(line);
  const Stamp last = node.replica.clock().last();
  for (unsigned choice = 1; choice < 16; ++choice) {
    for (const FoldBounds bounds : {FoldBounds{}, {0, true}, {last, true}, {last + 1, false}}) {
      std::vector<std::string_view> entries;
      for (unsigned i : {1, 3, 0, 2}) {
        if ((choice >> i & 1) != 0) entries.push_back(node.written[i].frame);
      }
      std::string by_shortcut;
      REQUIRE(fold(entries, bounds, &by_shortcut) == "");
      entries.emplace_back();  // Says nothing, and is no SET.
      std::string the_long_way;
      REQUIRE(fold(entries, bounds, &the_long_way) == "");
      CHECK(by_shortcut == the_long_way);
    }
  }
}

// Stops the thread that reads a page of memory, until open().
class ReadTrap {
 public:
  explicit ReadTrap(std::string_view within) {
    const auto middle = reinterpret_cast<uintptr_t>(within.data() + within.size() / 2);
    page_ = const_cast<char*>(within.data()) + within.size() / 2 - middle % page_bytes_;
    struct sigaction stop {};
    stop.sa_handler = [](int) {
      has_caught = true;
      while (!is_open) ::usleep(1000);
    };
    REQUIRE(::sigaction(SIGSEGV, &stop, &before_) == 0);
    REQUIRE(::mprotect(page_, page_bytes_, PROT_NONE) == 0);
  }
  ~ReadTrap() { ::sigaction(SIGSEGV, &before_, nullptr); }

  void open() {
    CHECK(::mprotect(page_, page_bytes_, PROT_READ | PROT_WRITE) == 0);
    is_open = true;
  }

  static inline std::atomic<bool> has_caught{false};

 private:
  static inline std::atomic<bool> is_open{false};
  const size_t page_bytes_ = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  char* page_ = nullptr;
  struct sigaction before_ {};
};

TEST_CASE("a fold does not wait for a far larger one") {
  ReplicaNode node(1);
  for (int i = 0; i < 50; ++i) node.run({"RPUSH", "list", std::string(200'000, 'v')});
  std::vector<std::string_view> entries;
  for (const auto& written : node.written) entries.push_back(written.frame);
  auto fold_first = [&](size_t count) {
    std::string out;
    CHECK(fold(std::span(entries).first(count), {}, &out) == "");
  };
  constexpr auto kPatience = std::chrono::seconds(60);
  ReadTrap trap(entries.back());
  const auto large = std::async(std::launch::async, fold_first, entries.size());
  while (!ReadTrap::has_caught) {
    if (large.wait_for(std::chrono::milliseconds(1)) == std::future_status::ready) break;
  }
  CHECK(folding_bytes() != 0);
  const auto small = std::async(std::launch::async, fold_first, 6);
  CHECK(small.wait_for(kPatience) == std::future_status::ready);
  trap.open();
}

TEST_CASE("frames that do not belong together are refused") {
  ReplicaNode node(1);
  node("SET a 1");
  node("SET b 1");
  std::string_view frames[] = {node.written[0].frame, node.written[1].frame};
  std::string out;
  CHECK(fold(frames, {}, &out) == "frames of different keys");
  std::string_view broken[] = {node.written[0].frame, "nonsense"};
  CHECK(fold(broken, {}, &out) != "");
  CHECK(out.empty());
}

}  // namespace
}  // namespace dyno::delta_fold_test
