// SPDX-License-Identifier: Apache-2.0
//
// Cuckoo filters, count-min sketches, top-k and t-digests: against payloads that Redis has written,
// against plain models, and replicas against each other.
#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/types/dump.h"
#include "engine/types/murmur.h"
#include "engine/types/rdb_module.h"
#include "engine/types/sketches/cell_list.h"
#include "protocol/number.h"
#include "tests/support/module_replicas.h"

namespace dyno::sketches_test {
namespace {

using std::to_string;
using Words = std::vector<std::string>;

const std::string kOk = "+OK\r\n";
const std::string kYes = ":1\r\n";

// " first ... end-1", each after the prefix.
std::string counted(int first, int end, const std::string& prefix = "") {
  std::string text;
  for (int i = first; i < end; ++i) text += " " + prefix + to_string(i);
  return text;
}

// The integers and doubles of a reply.
std::vector<double> numbers_of(const std::string& reply) {
  std::vector<double> numbers;
  for (size_t at = 0; at < reply.size(); at = reply.find('\n', at) + 1) {
    const std::string line = reply.substr(at, reply.find('\r', at) - at);
    REQUIRE_MESSAGE(!(line.starts_with('-') && line.find(' ') != line.npos), reply);
    if (const auto number = parse_double(line.substr(line.starts_with(':') ? 1 : 0))) {
      numbers.push_back(*number);
    }
  }
  return numbers;
}

double number_of(const std::string& reply) {
  return numbers_of(reply).at(0);
}

std::string bytes_of(std::string_view hex) {
  std::string bytes;
  for (size_t at = 0; at < hex.size(); at += 2) {
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16));
  }
  return bytes;
}

std::string payload_of(ModuleReplica& node, const std::string& key) {
  return elements_of("*1\r\n" + node("DUMP " + key)).at(0);
}

size_t written_bytes(ModuleReplica& node) {
  size_t bytes = 0;
  for (const std::string& frame : node.take()) bytes += frame.size();
  return bytes;
}

// What DUMP gave in Redis 8.2 after these commands.
struct Sample {
  Words commands;
  std::string_view payload;
};
const Sample kSamples[] = {
    {{"CF.RESERVE k 8 BUCKETSIZE 2", "CF.ADD k a"},
     "07813016e5a2898214040201020402010200020202140201020405080000c40000000000000c00f56a4666bef43b"
     "47"},
    {{"CMS.INITBYDIM k 4 2", "CMS.INCRBY k a 3"},
     "078108c4a4f9360f100002040202020305c31120010000800000038006e000078000010000000c004aabe7d76566"
     "aad2"},
    {{"TOPK.RESERVE k 3 8 2 1", "TOPK.ADD k a b a c a b d"},
     "07814e8a4af9360f100002030208020204000000000000f03f05c336408001000080000410dea5ae01800ae00400"
     "0497eddf2a02e002110317f53cf2e0030fc000e00727c000e0072f03e36c9ac0e0016701000005c33a40480fe36c"
     "9ac001000000788725e531730000400b40000317f53cf2400b01488880170003401420000397eddf2a40170058a0"
     "170002201320000000050264000502610005026200000c0098a930750d40536b"},
    {{"TDIGEST.CREATE k COMPRESSION 10", "TDIGEST.ADD k" + counted(1, 21)},
     "07814c3212f9360f100004000000000000244004000000000000f03f040000000000003440024046020802000201"
     "04000000000000344004000000000000000004000000000000f03f04000000000000004004000000000000104004"
     "0000000000002240040000000000002d400400000000008031400400000000000033400400000000000034400400"
     "0000000000f03f04000000000000f03f040000000000000840040000000000001c40040000000000001040040000"
     "00000000004004000000000000f03f04000000000000f03f000c0085467c9d17ae18d0"},
};

// Each type, small enough for every part of it to be reached.
struct Subject {
  std::string creation;
  Words queries;
  std::string (*draw)(std::mt19937& random);
};

std::string some_items(std::mt19937& random, const std::string& after = "") {
  std::string text;
  for (auto left = 1 + random() % 5; left > 0; --left)
    text += " " + to_string(random() % 40) + after;
  return text;
}

const Subject kSubjects[] = {
    {"CF.RESERVE k 12 BUCKETSIZE 3 EXPANSION 2",
     {"CF.COUNT k 1", "CF.INFO k", "CF.SCANDUMP k 1"},
     [](std::mt19937& random) -> std::string {
       const auto kind = random() % 10;
       if (kind < 4) return "CF.INSERT k CAPACITY 4 ITEMS" + some_items(random);
       return kind < 9 ? "CF.DEL k " + to_string(random() % 40) : "CF.COMPACT k";
     }},
    {"CMS.INITBYDIM k 20 2 CELL_SIZE 1",
     {"CMS.QUERY k 1 2", "CMS.INFO k"},
     [](std::mt19937& random) -> std::string {
       if (random() % 10 == 0) return "CMS.MERGE k 1 other";
       return "CMS.INCRBY k" + some_items(random, random() % 3 == 0 ? " -50" : " 90");
     }},
    {"TOPK.RESERVE k 5 6 2 0.9",
     {"TOPK.LIST k WITHCOUNT", "TOPK.COUNT k 1 2"},
     [](std::mt19937& random) { return "TOPK.ADD k" + some_items(random); }},
    {"TDIGEST.CREATE k COMPRESSION 2",
     {"TDIGEST.QUANTILE k 0 0.3 0.9 1", "TDIGEST.RANK k 0 7 39", "TDIGEST.TRIMMED_MEAN k 0.1 0.9"},
     [](std::mt19937& random) -> std::string {
       if (random() % 20 == 0) return random() % 2 ? "TDIGEST.RESET k" : "TDIGEST.MERGE k 1 other";
       return "TDIGEST.ADD k" + some_items(random) + some_items(random);
     }},
};

// Two replicas that have the same key.
struct Pair {
  explicit Pair(const std::string& creation) {
    REQUIRE(a(creation) == kOk);
    a.swap_writes(b);
  }

  ModuleReplica a{1};
  ModuleReplica b{2};
};

}  // namespace

TEST_CASE("the same commands leave the same contents as in Redis") {
  for (const Sample& sample : kSamples) {
    INFO(sample.commands[0]);
    ModuleReplica node(1);
    for (const std::string& line : sample.commands) node(line);
    const std::string theirs = bytes_of(sample.payload);
    REQUIRE(node.node.run({"RESTORE", "other", "0", theirs}) == kOk);
    const std::string ours = payload_of(node, "k");
    CHECK(ours == payload_of(node, "other"));
    // The other two have strings that Redis has compressed.
    if (&sample == &kSamples[0] || &sample == &kSamples[3]) {
      CHECK(checked_object(ours) == checked_object(theirs));
    }
  }
}

TEST_CASE("a cuckoo filter grows exactly when that of Redis does") {
  const std::pair<std::string, int> cases[] = {{"64 BUCKETSIZE 1", 18},
                                               {"64", 17},
                                               {"256 BUCKETSIZE 4 MAXITERATIONS 500", 4},
                                               {"64 EXPANSION 2", 5},
                                               {"64 EXPANSION 4 MAXITERATIONS 500", 3}};
  for (const auto& [options, layers] : cases) {
    ModuleReplica node(1);
    node("CF.RESERVE k " + options);
    node("CF.INSERT k ITEMS" + counted(0, 1000));
    CHECK(numbers_of(node("CF.INFO k")).at(2) == layers);
  }
}

TEST_CASE("a cuckoo filter has all items of a multiset, also after a copy by chunks") {
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    ModuleReplica node(1);
    const uint32_t expansion = seed % 3;
    node("CF.RESERVE k 100 BUCKETSIZE " + to_string(1 + seed % 5) + " EXPANSION " +
         to_string(expansion));
    std::vector<std::string> model;
    for (int step = 0; step < 700; ++step) {
      if (model.empty() || random() % 10 < (step < 450 ? 8U : 2U)) {
        const std::string item = to_string(random() % 2000);
        const std::string reply = node("CF.ADD k " + item);
        REQUIRE((reply == kYes || (expansion == 0 && reply == "-Filter is full\r\n")));
        if (reply == kYes) model.push_back(item);
        continue;
      }
      std::swap(model[random() % model.size()], model.back());
      // In layers of several sizes, Redis' removal may take the fingerprint of a similar item.
      if (expansion == 2) continue;
      REQUIRE(node("CF.DEL k " + model.back()) == kYes);
      model.pop_back();
    }
    node("CF.COMPACT k");
    for (std::string at = "0";;) {
      const std::string reply = node("CF.SCANDUMP k " + at);
      at = reply.substr(5, reply.find('\r', 5) - 5);
      if (at == "0") break;
      const std::string chunk = elements_of("*1\r\n" + reply.substr(reply.find('$'))).at(0);
      REQUIRE(node.node.run({"CF.LOADCHUNK", "other", at, chunk}) == kOk);
    }
    CHECK(payload_of(node, "k") == payload_of(node, "other"));
    CHECK(numbers_of(node("CF.INFO k")).at(3) == model.size());
    for (const std::string& item : model) {
      REQUIRE(number_of(node("CF.COUNT other " + item)) >= std::ranges::count(model, item));
    }
  }
}

TEST_CASE("a count-min sketch that racks write in turn is a plain matrix") {
  for (const int bytes : {1, 2, 4, 8}) {
    CAPTURE(bytes);
    std::mt19937_64 random(bytes);
    Pair pair("CMS.INITBYDIM k 7 3 CELL_SIZE " + to_string(bytes));
    const int64_t most = bytes == 8 ? INT64_MAX : (int64_t{1} << 8 * bytes) - 1;
    int64_t model[3][7] = {};
    int64_t total = 0;
    for (int step = 0; step < 400; ++step) {
      const std::string item = to_string(random() % 12);
      // One rack only adds, and the other only subtracts.
      const auto amount = static_cast<int64_t>(random() % (most / 3)) * (step % 2 ? -1 : 1);
      std::vector<int64_t*> counters;
      for (uint32_t row = 0; row < 3; ++row)
        counters.push_back(&model[row][murmur32(item, row) % 7]);
      const bool fits = (amount < 0 || total <= INT64_MAX - amount) &&
                        std::ranges::all_of(counters, [&](const int64_t* counter) {
                          return amount < 0 ? *counter + amount >= 0 : *counter <= most - amount;
                        });
      int64_t least = most;
      for (int64_t* counter : counters) least = std::min(least, *counter += fits ? amount : 0);
      total += fits ? amount : 0;
      const std::string error = amount < 0 ? "-CMS: INCRBY underflow" : "-CMS: INCRBY overflow";
      REQUIRE((step % 2 ? pair.b : pair.a)("CMS.INCRBY k " + item + " " + to_string(amount)) ==
              "*1\r\n" + (fits ? ":" + to_string(least) : error) + "\r\n");
      pair.a.swap_writes(pair.b);
    }
    CHECK(pair.a("CMS.INFO k").find(":" + to_string(total) + "\r\n+cell") != std::string::npos);
  }
}

TEST_CASE("top-k finds the most frequent items of a skewed stream, and never counts too many") {
  for (uint32_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    Pair pair("TOPK.RESERVE k 10 100 4 0.9");
    std::map<int, int> model;
    for (int round = 0; round < 30; ++round) {
      // With odd seeds, both racks write at once.
      for (ModuleReplica* writer : {&pair.a, seed % 2 ? &pair.b : &pair.a}) {
        std::string line = "TOPK.INCRBY k";
        for (int i = 0; i < 60; ++i) {
          const auto item = static_cast<int>(random() % 2 ? random() % 5 : random() % 2000);
          const auto amount = static_cast<int>(1 + random() % 3);
          model[item] += amount;
          line += " " + to_string(item) + " " + to_string(amount);
        }
        (*writer)(line);
      }
      pair.a.swap_writes(pair.b);
    }
    const std::vector<double> listed = numbers_of(pair.b("TOPK.LIST k"));
    CHECK(std::set(listed.begin(), listed.end()).size() == listed.size());
    CHECK(std::set(listed.begin(), listed.begin() + 5) == std::set<double>{0, 1, 2, 3, 4});
    for (const auto& [item, count] : model) {
      const double estimate = number_of(pair.b("TOPK.COUNT k " + to_string(item)));
      REQUIRE((estimate <= count && (item >= 5 || estimate >= 0.95 * count)));
    }
  }
}

TEST_CASE("a large increment wears a bucket down as single ones do") {
  double sums[2] = {};
  ModuleReplica node(1);
  for (int round = 0; round < 400; ++round) {
    std::string singly = "TOPK.ADD k";
    for (int i = 0; i < 60; ++i) singly += " new";
    for (const std::string& line :
         Words{"DEL k", "TOPK.RESERVE k 2 1 1 0.9", "TOPK.INCRBY k old 30",
               round % 2 ? singly : "TOPK.INCRBY k new 60"}) {
      node(line);
    }
    const std::vector<double> counts = numbers_of(node("TOPK.COUNT k old"));
    sums[round % 2] += counts.at(0);
  }
  // Each mean is about 27.3, with a standard error of 0.15.
  CHECK(std::abs(sums[0] - sums[1]) / 200 < 1);
  CHECK(std::abs(sums[0] / 200 - 27.3) < 1);
}

TEST_CASE("a t-digest that racks write at once has the ranks of a sorted list, nearly") {
  for (uint32_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    Pair pair("TDIGEST.CREATE k");
    std::vector<double> model;
    for (int round = 0; round < 40; ++round) {
      std::string line = "TDIGEST.ADD k";
      for (auto left = 1 + random() % 300; left > 0; --left) {
        const auto drawn = static_cast<double>(random() % 100'000);
        model.push_back(seed % 2 ? drawn : drawn * drawn - round);
        line += " " + to_string(model.back());
      }
      REQUIRE((round % 2 ? pair.a : pair.b)(line) == kOk);
      if (round % 4 == 3) pair.a.swap_writes(pair.b);
    }
    std::ranges::sort(model);
    const auto size = static_cast<double>(model.size());
    CHECK(numbers_of(pair.a("TDIGEST.INFO k")).at(6) == size);
    CHECK(numbers_of(pair.a("TDIGEST.QUANTILE k 0 1")) == std::vector{model.front(), model.back()});
    const double mean = std::accumulate(model.begin(), model.end(), 0.0) / size;
    CHECK(number_of(pair.a("TDIGEST.TRIMMED_MEAN k 0 1")) == doctest::Approx(mean));
    for (const double fraction : {0.001, 0.01, 0.2, 0.5, 0.8, 0.99, 0.999}) {
      const double allowed = 0.001 + 0.2 * fraction * (1 - fraction);
      const double value = number_of(pair.b("TDIGEST.QUANTILE k " + to_string(fraction)));
      const auto rank = static_cast<double>(std::ranges::lower_bound(model, value) - model.begin());
      CHECK(std::abs(rank / size - fraction) < allowed);
      const std::string exact = to_string(model[static_cast<size_t>(fraction * size)]);
      CHECK(std::abs(number_of(pair.b("TDIGEST.CDF k " + exact)) - fraction) < allowed);
    }
  }
}

TEST_CASE("a t-digest withstands extreme values and weights") {
  ModuleReplica node(1);
  node("TDIGEST.CREATE k COMPRESSION 1");
  node("TDIGEST.ADD k -1.7e308 1.7e308 -1.6e308 1.6e308");
  int doublings = 0;
  while (node("TDIGEST.MERGE k 1 k") == kOk) ++doublings;
  CHECK(doublings == 51);
  CHECK(node("TDIGEST.ADD k 1") == "-ERR T-Digest: overflow detected\r\n");
  for (const char* line : {"TDIGEST.QUANTILE k 0.1 0.5 0.9", "TDIGEST.CDF k -1e308 0 1e308"}) {
    const std::vector<double> answers = numbers_of(node(line));
    CHECK((answers.size() == 3 && std::ranges::is_sorted(answers)));
    CHECK(std::isfinite(answers.front() / 2 + answers.back() / 2));
  }
  CHECK(node.node.run({"RESTORE", "other", "0", payload_of(node, "k")}) == kOk);
}

TEST_CASE("a t-digest that is restored without any room takes another value") {
  std::string payload;
  ModuleWriter writer("TDIS-TYPE", 0, &payload);
  for (const double number : {1.0, 0.0, 14.0}) writer.put_double(number);
  for (const unsigned number : {16U, 15U, 0U, 1U}) writer.put_unsigned(number);
  for (const double weight : {15.0, 0.0}) writer.put_double(weight);
  for (int mean = 0; mean < 15; ++mean) writer.put_double(mean);
  for (int i = 0; i < 15; ++i) writer.put_double(1);
  seal_payload(&payload, writer.finish());
  ModuleReplica node(1);
  REQUIRE(node.node.run({"RESTORE", "k", "0", payload}) == kOk);
  CHECK(node("TDIGEST.ADD k 99") == kOk);
  CHECK(number_of(node("TDIGEST.RANK k 100")) == 16);
}

TEST_CASE("replicas converge, and so do their repairs, restarts and values on disk") {
  for (const Subject& subject : kSubjects) {
    INFO(subject.creation);
    const auto write = [&](std::mt19937& random, ModuleReplica& node) {
      if (node("EXISTS k") != kYes) node(subject.creation);
      const auto kind = random() % 20;
      node(kind == 0 ? draw_key_command(random) : subject.draw(random));
      for (const std::string& query : subject.queries) node(query);
    };
    for (uint32_t seed = 1; seed <= 12; ++seed) check_history(seed, 80, write);
  }
}

TEST_CASE("concurrent increments all count, up to the size of a counter") {
  Pair pair("CMS.INITBYDIM k 100 2 CELL_SIZE 1");
  pair.a("CMS.INCRBY k both 7 high 200 low 5");
  pair.a.swap_writes(pair.b);
  for (ModuleReplica* node : {&pair.a, &pair.b}) (*node)("CMS.INCRBY k both 2 high 50 low -5");
  pair.a.swap_writes(pair.b);
  CHECK(numbers_of(pair.b("CMS.QUERY k both high low")) == std::vector<double>{11, 255, 0});
}

TEST_CASE("of concurrent additions to a small cuckoo filter the last wins, and both count") {
  Pair pair("CF.RESERVE k 32");
  pair.a("CF.ADD k early");
  ++pair.b.node.client.now_ms;
  pair.b("CF.ADD k late");
  pair.a.swap_writes(pair.b);
  CHECK(numbers_of(pair.a("CF.MEXISTS k early late")) == std::vector<double>{0, 1});
  CHECK(numbers_of(pair.a("CF.INFO k")).at(3) == 2);
}

TEST_CASE("a top-k heap that concurrent writes have damaged is mended") {
  Pair pair("TOPK.RESERVE k 3 100 2 0.9");
  pair.a("TOPK.INCRBY k x 1 y 2 z 3");
  pair.a.swap_writes(pair.b);
  pair.a("TOPK.INCRBY k x 9");
  ++pair.b.node.client.now_ms;
  pair.b("TOPK.INCRBY k x 0 y 1 z 1");
  pair.a.swap_writes(pair.b);
  pair.a("TOPK.ADD k x y z");
  CHECK(pair.a("TOPK.LIST k WITHCOUNT") ==
        "*6\r\n$1\r\nx\r\n:11\r\n$1\r\nz\r\n:5\r\n$1\r\ny\r\n:4\r\n");
}

TEST_CASE("the last creation wins, and so does a deletion over a later addition") {
  ModuleReplica a(1), b(2);
  a("CMS.INITBYDIM k 5 5");
  b("CMS.INITBYDIM k 6 6");
  a.node.client.now_ms += 5;
  a("CMS.INCRBY k x 1");
  a.swap_writes(b);
  CHECK(numbers_of(a("CMS.INFO k")) == std::vector<double>{6, 6, 0, 4});
  b("DEL k");
  a.node.client.now_ms += 5;
  a("CMS.INCRBY k x 1");
  a.swap_writes(b);
  CHECK(a("EXISTS k") == ":0\r\n");
}

TEST_CASE("a write to a large sketch costs what it changes") {
  const std::pair<std::string, std::string> cases[] = {
      {"CF.RESERVE k 200000000", "CF.ADD k"},
      {"CMS.INITBYDIM k 20000000 5", "CMS.INCRBY k 1"},
      {"TOPK.RESERVE k 100 10000000 4 0.9", "TOPK.ADD k"},
      {"TDIGEST.CREATE k COMPRESSION 1000000", "TDIGEST.ADD k"}};
  for (const auto& [creation, addition] : cases) {
    ModuleReplica node(1);
    REQUIRE(node(creation) == kOk);
    for (int i = 1; i <= 20; ++i) {
      node(addition + " " + to_string(i));
      const size_t bytes = written_bytes(node);
      CHECK((bytes > 0 && bytes < 500));
    }
    node.node.locked("k", [&node] {
      LiveKey live(node.node.client.executor(), 0, "k", INT64_MIN);
      CHECK(value_ops(live.key().entry()).memory_bytes(live.key().entry(), 0) < 200'000);
    });
  }
}

TEST_CASE("a large sketch is repaired in parts, and the disk keeps each block once") {
  ModuleReplica node(1);
  node("CMS.INITBYDIM k 10000 3");
  std::string line = "CMS.INCRBY k";
  for (int i = 0; i < 5000; ++i) line += " " + to_string(i) + " 1";
  for (int round = 0; round < 6; ++round) node(line);
  CHECK(node.log.bytes() < 250'000);
  CHECK(node.check_repair(1000) > 3);
  node.check_restart();
}

TEST_CASE("a node that was alone gives its sketches to replicas") {
  for (const Sample& sample : kSamples) {
    ModuleReplica a(3), b(2);
    a.node.client.executor().set_recorder(nullptr);
    for (const std::string& line : sample.commands) a(line);
    a.node.replica.begin_adoption(a.node.client.now_ms);
    a.node.client.executor().set_recorder(&a.node.origin);
    for (const SlotIndex slot : a.node.slots) a.node.replica.adopt(slot);
    b.node.pull(a.node);
    b(sample.commands[1]);
    a.swap_writes(b);
    CHECK(a("EXISTS k") == kYes);
  }
}

TEST_CASE("a damaged payload is refused, or gives a sketch that works") {
  std::mt19937 random(1);
  for (const Subject& subject : kSubjects) {
    INFO(subject.creation);
    ModuleReplica node(1);
    node(subject.creation);
    for (int i = 0; i < 8; ++i) node(subject.draw(random));
    std::string exact;
    node.node.locked("k", [&] {
      LiveKey live(node.node.client.executor(), 0, "k", INT64_MIN);
      data_type(live.key().type()).rdb->save_exactly(live.key().entry(), &exact);
    });
    const auto restore = [&](const char* key, std::string object) {
      seal_payload(&object, 9);
      return node.node.run({"RESTORE", key, "0", object, "REPLACE"}) == kOk;
    };
    for (const std::string& object : {std::string(*checked_object(payload_of(node, "k"))), exact}) {
      REQUIRE(restore("k", object));
      for (size_t at = 1; at < object.size(); ++at) {
        REQUIRE(!restore("k", object.substr(0, at)));
        std::string damaged = object;
        damaged[at] = static_cast<char>(random() % 2 ? random() : 0xff);
        if (!restore("k", damaged)) continue;
        node(subject.draw(random));
        for (const std::string& query : subject.queries) REQUIRE(!node(query).starts_with('-'));
        REQUIRE(restore("other", std::string(*checked_object(payload_of(node, "k")))));
      }
    }
  }
}

TEST_CASE("a delta is refused if it has a cell that the sketch cannot have") {
  ModuleReplica node(1);
  const Stamp born = make_stamp(node.node.client.now_ms, 0, 2);
  const std::string block(sketches::kBlockBytes, 'x');
  const auto is_taken = [&](const sketches::Shape& shape, const sketches::Cell& cell) {
    std::string name, list;
    for (const uint64_t number : shape) append_varint(&name, number);
    append_cell(&list, cell, born);
    FrameWriter frame;
    frame.add(0, "k",
              as_fact(Type{12}, {.name = name, .value = list, .stamp = born, .born = born}));
    return node.node.receive(frame.finish()).refused.empty();
  };
  using sketches::address_of;
  CHECK(is_taken({6, 1, 4}, {address_of(2, 1), born, block}));
  CHECK(!is_taken({6, 1, 4}, {address_of(2, 2), born, block}));
  CHECK(!is_taken({6, 1, 4}, {address_of(257, 1), born, block}));
  CHECK(!is_taken({6, 1, 4}, {address_of(sketches::kTextTable, 0), born, block}));
  CHECK(!is_taken({6, 1, 4}, {address_of(2, 1), born + 256, block}));
  CHECK(!is_taken({6, 1, 4}, {address_of(2, 1), born, "short"}));
  CHECK(!is_taken({uint64_t{1} << 40, 1, 4}, {address_of(2, 1), born, block}));
}

TEST_CASE("no sketch is created while the ring has a node that lacks its type") {
  ModuleReplica node(1);
  node("TDIGEST.CREATE other");
  node.node.replica.type_refusal = [](Type) { return "ERR upgrade"; };
  for (const Subject& subject : kSubjects) CHECK(node(subject.creation) == "-ERR upgrade\r\n");
  CHECK(node("CF.ADD k a") == "-ERR upgrade\r\n");
  CHECK(node("TDIGEST.MERGE k 1 other") == "-ERR upgrade\r\n");
  CHECK(node("EXISTS k") == ":0\r\n");
}

}  // namespace dyno::sketches_test
