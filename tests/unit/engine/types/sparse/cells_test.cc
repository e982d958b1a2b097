// SPDX-License-Identifier: Apache-2.0
//
// Arrays and sparse bitmaps: against plain models, between replicas, and from malformed bytes.
#include "engine/types/sparse/cells.h"

#include <doctest/doctest.h>

#include <map>
#include <random>

#include "engine/types/bitmap/sparse_bitmap.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"
#include "tests/support/module_replicas.h"

namespace dyno::cells_test {
namespace {

using sparse::Cell;
using sparse::Cells;
using sparse::Span;
using namespace std::string_literals;
using Elements = std::vector<std::pair<uint64_t, std::string>>;

std::string number(uint64_t value) {
  return " " + std::to_string(value);
}

std::string draw_text(std::mt19937& random) {
  const char* const texts[] = {"",
                               "0",
                               "-7",
                               "007",
                               "1.5",
                               "seven77",
                               "eight888",
                               "2305843009213693951",
                               "2305843009213693952",
                               "-2305843009213693953"};
  if (random() % 8 == 0) return std::string(random() % 300, 'x');
  return texts[random() % std::size(texts)];
}

// Near a few places, which lie at all depths of the trie.
uint64_t draw_index(std::mt19937& random) {
  const uint64_t places[] = {
      0, 4000, 1 << 18, uint64_t{1} << 40, uint64_t{5} << 60, UINT64_MAX - 200};
  return places[random() % std::size(places)] + random() % 200;
}

Elements elements_in(const Cells& cells, Span span) {
  Elements found;
  cells.scan(span, [&](uint64_t index, Cell cell) {
    Cell::Buffer buffer;
    found.emplace_back(index, cell.view(&buffer));
    return true;
  });
  return found;
}

std::string object_of(EngineClient& client, const std::string& key) {
  const std::string reply = client("DUMP " + key);
  const size_t begin = reply.find('\n') + 1;
  return reply.substr(begin, reply.size() - begin - 12);
}

std::string saved_again(std::string_view object) {
  const std::optional<RdbValue> value = load_rdb_value(object, 1 << 20);
  std::string saved;
  if (value) data_type(value->type).rdb->save(value->entry.get(), &saved);
  return saved;
}

TEST_CASE("cells are an ordered map, and give their memory back") {
  for (uint32_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const int64_t used = memory::thread_used_bytes();
    Cells cells;
    std::map<uint64_t, std::string> model;
    for (int step = 0; step < 6000; ++step) {
      const uint64_t index = draw_index(random);
      if (random() % 8 < (step / 2000 == 1 ? 1 : 6)) {
        const std::string text = draw_text(random);
        REQUIRE(cells.set(index, text) == model.insert_or_assign(index, text).second);
      } else {
        REQUIRE(cells.erase(index) == (model.erase(index) != 0));
      }
      const uint64_t other = draw_index(random);
      REQUIRE(cells.at(other).exists() == model.contains(other));
      REQUIRE(cells.end() == (model.empty() ? 0 : model.rbegin()->first + 1));
      if (step % 50 != 0) continue;
      Elements wanted(model.lower_bound(std::min(index, other)),
                      model.upper_bound(std::max(index, other)));
      if (index > other) std::ranges::reverse(wanted);
      REQUIRE(elements_in(cells, {index, other}) == wanted);
    }
    const auto taken = static_cast<size_t>(memory::thread_used_bytes() - used);
    const size_t told = cells.memory_bytes() - sizeof(Cells);
    // A sanitizer's build has no spans, and counts other sizes.
    CHECK((memory::span_bytes() != 0 ? taken == told : taken <= told));
    Cells copy(cells);
    CHECK(elements_in(copy, {}) == Elements(model.begin(), model.end()));
    size_t turns = 1;
    while (!copy.destroy_some(50)) ++turns;
    CHECK(turns >= model.size() / (50 + 64));
    for (const auto& [index, text] : model) cells.erase(index);
    CHECK(cells.memory_bytes() == sizeof(Cells));
    CHECK(memory::thread_used_bytes() == used);
  }
}

// The offsets lie around the ends of blocks and of Roaring's containers.
std::string draw_bit_command(std::mt19937& random, const std::vector<std::string>& keys) {
  const auto key = [&] { return " " + keys[random() % keys.size()]; };
  const auto offset = [&] {
    const uint64_t places[] = {0, 4096 - 100, 3 * 4096 - 100, 65536 - 100, 5 * 65536 - 100};
    return places[random() % std::size(places)] + random() % (random() % 2 == 0 ? 200 : 3000);
  };
  const auto range = [&] {
    const bool in_bits = random() % 2 == 0;
    std::string words;
    for (int i = 0; i < 2; ++i) {
      words += (random() % 4 == 0 ? " -" : " ") + std::to_string(1 + offset() / (in_bits ? 1 : 8));
    }
    return words + (in_bits ? " BIT" : " BYTE");
  };
  const char* const operations[] = {"AND", "OR", "OR", "XOR", "DIFF", "DIFF1", "ANDOR", "ONE"};
  switch (random() % 16) {
    case 0:
      return "BITOP "s + operations[random() % 8] + key() + key() + key() + key();
    case 1:
      return random() % 4 == 0 ? "DEL" + key() : "BITOP NOT" + key() + key();
    case 2:
      return "BITCOUNT" + key() + (random() % 2 == 0 ? range() : "");
    case 3:
      return "BITPOS" + key() + number(random() % 2) + (random() % 2 == 0 ? range() : "");
    case 4:
      return "BITRANGEINTARRAY" + key() + range() + " LIMIT" + number(random() % 40) +
             (random() % 2 == 0 ? " ZEROS" : "");
    case 5:
      return "GETBIT" + key() + number(offset());
    case 6:
    case 7:
    case 8: {
      std::string line = "BITFIELD" + key() + " GET i64" + number(offset());
      for (uint32_t left = random() % 12; left > 0; --left) {
        line += " SET u63" + number(offset()) + number(uint64_t{random()} * random() / 2);
      }
      return line + " OVERFLOW FAIL INCRBY u3" + number(offset()) + " 5";
    }
    default:
      return "SETBIT" + key() + number(offset()) + number(random() % 3 != 0 ? 1 : 0);
  }
}

TEST_CASE("a sparse bitmap answers as a string does, and has the same bits") {
  for (uint32_t seed = 1; seed <= 6; ++seed) {
    std::mt19937 random(seed);
    EngineClient plain(commands_with_modules());
    EngineClient sparse(commands_with_modules());
    sparse.limits().makes_sparse_bitmaps = 1;
    for (int step = 1; step <= 1000; ++step) {
      const std::string line = draw_bit_command(random, {"a", "b", "c"});
      INFO(seed, ": ", line);
      REQUIRE(sparse(line) == plain(line));
      if (step % 50 != 0 || plain("EXISTS a") == ":0\r\n") continue;
      REQUIRE(sparse("TYPE a") == "+bitmap\r\n");
      REQUIRE(plain("COPY a converted REPLACE") == ":1\r\n");
      REQUIRE(plain("BITCONVERT converted") == "+OK\r\n");
      const std::string object = object_of(sparse, "a");
      REQUIRE(object == object_of(plain, "converted"));
      REQUIRE(saved_again(object) == object);
      // A string and a sparse bitmap as the sources of one operation.
      REQUIRE(plain("BITOP XOR converted converted a") == plain("STRLEN a"));
      REQUIRE(plain("BITCOUNT converted") == ":0\r\n");
    }
  }
}

TEST_CASE("a block changes its form as it fills and empties") {
  for (const uint32_t stride : {1u, 1237u}) {
    std::string code;
    bitmap::BlockBytes plain{};
    size_t longest = 0;
    for (uint32_t step = 0; step < 2 * bitmap::kBlockBits; ++step) {
      const uint32_t bit = step * stride % bitmap::kBlockBits;
      bitmap::BlockBytes room;
      code = bitmap::Block(code).flipped(bit, &room);
      plain[bit / 8] ^= static_cast<uint8_t>(0x80 >> bit % 8);
      bitmap::Block(code).decode(room.data());
      REQUIRE(room == plain);
      REQUIRE((code.empty() || bitmap::Block(code).is_valid()));
      if (step == bitmap::kBlockBits - 1) CHECK(code.size() == 3);
      longest = std::max(longest, code.size());
    }
    CHECK(code.empty());
    CHECK(longest == (stride == 1 ? 510 : 512));
  }
}

TEST_CASE("a sparse bitmap takes memory for its ones") {
  EngineClient client(commands_with_modules());
  client.limits().makes_sparse_bitmaps = 1;
  const int64_t used = memory::thread_used_bytes();
  for (uint64_t i = 0; i < 10000; ++i)
    (void)client("SETBIT k" + number(4'000'000'000 + i * 1500) + " 1");
  CHECK(client("BITCOUNT k") == ":10000\r\n");
  CHECK(memory::thread_used_bytes() - used < 40000);
  CHECK(client("BITRANGEINTARRAY k 0 -1 ZEROS").starts_with("-ERR the reply would have more"));
}

std::string sparse_object(uint64_t size, const std::string& bucket) {
  std::string object = "\x21";
  save_rdb_length(size, &object);
  save_rdb_string("\1\0\0\0\0\0\0\0\0\0\0\0"s + bucket, &object);
  return object;
}

TEST_CASE("the containers of Roaring are written as its specification says") {
  EngineClient client(commands_with_modules());
  (void)client("BITCONVERT k");
  (void)client("BITFIELD k SET u8 3 255 SET u2 65537 2");
  CHECK(object_of(client, "k") == sparse_object(8193,
                                                "\x3b\x30\1\0\1"
                                                "\0\0\7\0\1\0\0\0"
                                                "\1\0\3\0\7\0"
                                                "\1\0"s));
  (void)client.run({"SET", "k", std::string(8192, '\xa0')});
  (void)client("BITCONVERT k");
  CHECK(object_of(client, "k") == sparse_object(8192,
                                                "\x3a\x30\0\0\1\0\0\0"
                                                "\0\0\xff\x3f\x10\0\0\0"s +
                                                    std::string(8192, '\x05')));
}

TEST_CASE("malformed objects and parts are refused") {
  const std::string two =
      "\x3a\x30\0\0\1\0\0\0"
      "\0\0\1\0\x10\0\0\0"s;
  const std::string run =
      "\x3b\x30\0\0\1"
      "\0\0\1\0\1\0"s;
  CHECK(!saved_again(sparse_object(2, two + "\1\0\x08\0"s)).empty());
  CHECK(!saved_again(sparse_object(8192, run + "\xfe\xff\1\0"s)).empty());
  for (const std::string& object :
       {sparse_object(1, two + "\1\0\x08\0"s), sparse_object(2, two + "\x08\0\1\0"s),
        sparse_object(2, two + "\1\0\1\0"s), sparse_object(uint64_t{1} << 40, two + "\1\0\2\0"s),
        sparse_object(9000, run + "\xff\xff\1\0"s), sparse_object(9000, run + "\0\0\2\0"s),
        sparse_object(2, "\x3a\x30\0\0\xff\xff\xff\xff"s), "\x1c\0\0"s, "\x1c\2\0\5\3\1a\5\3\1b"s,
        "\x1c\1\0\5\4\1a"s, "\x1c\1\0\x81\xff\xff\xff\xff\xff\xff\xff\xff\3\1a"s,
        "\x1c\x81\x7f\xff\xff\xff\xff\xff\xff\xff\0\5\3\1a"s}) {
    CHECK(saved_again(object).empty());
  }

  const auto is_valid = [](uint64_t index, const std::string& value) {
    const sparse::WordBytes name(index);
    return data_type(bitmap::kSparseBitmap).format->is_valid({name.view(), value, 1});
  };
  CHECK(is_valid(0, "\1\0\xff\x0f"s));
  for (const std::string& code :
       {""s, "\0"s, "\0\x10"s, "\2\0\2\0"s, std::string(512, '\0'), std::string(514, '\1')}) {
    CHECK(!is_valid(0, code));
  }
  CHECK(!is_valid(uint64_t{1} << 30, "\1\0"s));
  CHECK(!is_valid(sparse::kHeaderIndex, std::string(8, '\1')));
  CHECK(!is_valid(sparse::kHeaderIndex, "\1"));
}

TEST_CASE("a damaged object is refused, or is a value like any other") {
  EngineClient client(commands_with_modules());
  (void)client("ARINSERT a 1 1.5 short 'a longer text' 12345678901234567890");
  (void)client("BITCONVERT b");
  (void)client("BITFIELD b SET i64 10 -1 SET u8 70000 85 SET u1 200000 1 SET u4 400000 9");
  std::mt19937 random(1);
  for (const std::string& whole : {object_of(client, "a"), object_of(client, "b")}) {
    for (size_t size = 1; size < whole.size(); ++size)
      CHECK(saved_again(whole.substr(0, size)) == "");
    for (int round = 0; round < 2000; ++round) {
      std::string object = whole;
      object[1 + random() % (object.size() - 1)] = static_cast<char>(random() >> random() % 32);
      const std::string saved = saved_again(object);
      REQUIRE(saved_again(saved) == saved);
    }
  }
}

std::string draw_array_command(std::mt19937& random) {
  const auto index = [&] { return number(random() % 6 + (random() % 8 == 0 ? 1 << 20 : 0)); };
  const auto text = [&] { return " '" + draw_text(random) + "'"; };
  switch (random() % 8) {
    case 0:
      return "ARSET k" + index() + text() + text();
    case 1:
      return "ARMSET k" + index() + text() + index() + text();
    case 2:
      return "ARINSERT k" + text();
    case 3:
      return "ARRING k" + number(2 + random() % 3) + text() + text();
    case 4:
      return "ARSEEK k" + index();
    case 5:
      return "ARDEL k" + index() + index();
    case 6:
      return "ARDELRANGE k" + index() + index();
    default:
      return draw_key_command(random);
  }
}

TEST_CASE("replicas of arrays converge") {
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    check_history(seed, 80, [](std::mt19937& random, ModuleReplica& replica) {
      (void)replica(draw_array_command(random));
    });
  }
}

TEST_CASE("replicas of sparse bitmaps converge") {
  for (uint32_t seed = 1; seed <= 25; ++seed) {
    check_history(seed, 60, [](std::mt19937& random, ModuleReplica& replica) {
      replica.node.client.limits().makes_sparse_bitmaps = 1;
      const bool is_of_key = random() % 8 == 0;
      (void)replica(is_of_key ? draw_key_command(random) : draw_bit_command(random, {"k"}));
    });
  }
}

TEST_CASE("of concurrent writes, the later one wins in each element and in each block") {
  ModuleReplica a(1);
  ModuleReplica b(2);
  ++b.node.client.now_ms;
  for (const char* line :
       {"ARMSET k 1 a 2 a", "BITCONVERT other", "SETBIT other 5 1", "SETBIT other 9000 1"}) {
    (void)a(line);
  }
  for (const char* line : {"ARMSET k 2 b 3 b", "BITCONVERT other", "SETBIT other 6 1"})
    (void)b(line);
  a.swap_writes(b);
  CHECK(elements_of(a("ARGETRANGE k 1 3")) == std::vector<std::string>{"a", "b", "b"});
  CHECK(a("BITRANGEINTARRAY other 0 -1") == "*2\r\n:6\r\n:9000\r\n");
  // The later size is the smaller one. The bitmap keeps its length when its last bit goes.
  a.reload("other");
  CHECK(a("SETBIT other 9000 0") == ":1\r\n");
  a.swap_writes(b);
  CHECK(b("BITPOS other 0 -1") == ":9000\r\n");
}

TEST_CASE("a write sends what it changes") {
  ModuleReplica replica(1);
  for (int i = 0; i < 2000; ++i) (void)replica("ARINSERT k 'a value of some length'");
  (void)replica.node.run({"SET", "other", std::string(100'000, 'U')});
  (void)replica("BITCONVERT other");
  (void)replica.take();
  for (const char* line :
       {"ARSET k 700 x", "ARRING k 2000 x", "ARDEL k 5", "SETBIT other 70000 1"}) {
    (void)replica(line);
    const std::vector<std::string> frames = replica.take();
    REQUIRE(frames.size() == 1);
    CHECK(frames[0].size() < (line[0] == 'A' ? 150 : 650));
  }
  CHECK(replica.check_repair(4000) > 20);
}

}  // namespace
}  // namespace dyno::cells_test
