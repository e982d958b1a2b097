// SPDX-License-Identifier: Apache-2.0
//
// Vector sets agree with a plain model, their graphs find what a scan finds, and replicas converge.
#include "engine/types/vector_set/vector_set.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "engine/types/vector_set/entry_form.h"
#include "engine/types/vector_set/linker.h"
#include "engine/types/vector_set/parts.h"
#include "engine/types/vector_set/rdb_form.h"
#include "tests/support/module_replicas.h"

namespace dyno::vector_set::vector_set_test {
namespace {

using Numbers = std::vector<float>;

constexpr Quantization kQuantizations[] = {Quantization::kNone, Quantization::kBytes,
                                           Quantization::kBits};

Numbers draw_numbers(std::mt19937& random, size_t dimensions) {
  Numbers numbers(dimensions);
  for (float& number : numbers) number = static_cast<float>(random() % 2000) - 999.5F;
  return numbers;
}

std::string values_of(const Numbers& numbers) {
  std::string text = " VALUES " + std::to_string(numbers.size());
  for (const float number : numbers) text += " " + std::to_string(number);
  return text + " ";
}

double similarity(const Numbers& a, const Numbers& b) {
  const auto dot = [](const Numbers& x, const Numbers& y) {
    return std::inner_product(x.begin(), x.end(), y.begin(), 0.0);
  };
  return (1 + dot(a, b) / std::sqrt(dot(a, a) * dot(b, b))) / 2;
}

const Element& put(VectorSet& set, const std::string& name, const Numbers& numbers) {
  std::string buffer;
  return set.put(name, quantize(set.shape(), numbers, &buffer));
}

// The share of the ten nearest that a walk finds. A filter may be given.
double recall_of(const VectorSet& set, const Filter* filter = nullptr) {
  std::mt19937 random(7);
  size_t hits = 0;
  for (int i = 0; i < 30; ++i) {
    std::string buffer;
    const Embedding query =
        quantize(set.shape(), draw_numbers(random, set.shape().dimensions), &buffer);
    const float last = set.nearest(query, {.filter = filter, .is_exact = true}).at(9).distance;
    for (const Match& match : set.nearest(query, {.breadth = 30, .filter = filter})) {
      hits += match.distance <= last ? 1 : 0;
    }
  }
  return static_cast<double>(hits) / 300;
}

std::unique_ptr<VectorSet> loaded_from(std::string_view object) {
  return load_set(&object, UINT32_MAX);
}

void check_mutual(const VectorSet& set) {
  const std::vector<Links> all = set.mutual_links();
  size_t wrong = 0;
  for (const Element& element : set.elements()) {
    const Links& links = all[element.doc()];
    wrong += links.empty() || links[0].empty() ? 1 : 0;
    for (size_t level = 0; level < links.size(); ++level) {
      wrong += links[level].size() > (level == 0 ? 3 : 2) * set.shape().links ? 1 : 0;
      for (const DocId other : links[level]) {
        wrong += std::ranges::count(all[other].at(level), element.doc()) != 1 ? 1 : 0;
      }
    }
  }
  CHECK(wrong == 0);
}

class Model {
 public:
  explicit Model(uint32_t seed) : random_(seed) {}

  void write() {
    const std::string name = "e" + std::to_string(random_() % 250);
    const bool had = items_.contains(name);
    const int year = static_cast<int>(random_() % 10);
    const std::string attributes = year == 0 ? "''" : "'{\"y\":" + std::to_string(year) + "}'";
    const auto answer = [](bool yes) { return yes ? ":1\r\n" : ":0\r\n"; };
    if (const auto kind = random_() % 8; kind == 0) {
      REQUIRE(client_("VREM k " + name) == answer(had));
      items_.erase(name);
    } else if (kind == 1) {
      REQUIRE(client_("VSETATTR k " + name + " " + attributes) == answer(had));
      if (had) items_[name].year = year;
    } else {
      Item& item = items_[name];
      item.numbers = draw_numbers(random_, 6);
      if (kind > 4) item.year = year;
      REQUIRE(client_("VADD k" + values_of(item.numbers) + name + " NOQUANT" +
                      (kind > 4 ? " SETATTR " + attributes : "")) == answer(!had));
    }
  }

  void check() {
    const Numbers query = draw_numbers(random_, 6);
    std::vector<std::string> names;
    std::vector<double> scores;
    for (const auto& [name, item] : items_) {
      if (name > "e2") names.push_back(name);
      if (item.year > 4) scores.push_back(similarity(query, item.numbers));
    }
    REQUIRE(elements_of(client_("VRANGE k (e2 +")) == names);
    REQUIRE(client_("VCARD k") == ":" + std::to_string(items_.size()) + "\r\n");
    std::ranges::sort(scores, std::greater());
    const std::vector<std::string> found =
        elements_of(client_("VSIM k" + values_of(query) + "WITHSCORES FILTER .y>4"));
    REQUIRE(found.size() == 2 * std::min<size_t>(scores.size(), 10));
    for (size_t i = 0; i < found.size(); i += 2) {
      REQUIRE(std::abs(similarity(query, items_.at(found[i]).numbers) - scores[i / 2]) < 1e-5);
      REQUIRE(std::abs(std::stod(found[i + 1]) - scores[i / 2]) < 1e-5);
    }
    const size_t count = 1 + random_() % 200;
    const auto drawn = elements_of(client_("VRANDMEMBER k " + std::to_string(count)));
    REQUIRE(std::set(drawn.begin(), drawn.end()).size() == std::min(count, items_.size()));
    REQUIRE(std::ranges::all_of(drawn, [&](const auto& name) { return items_.contains(name); }));
  }

 private:
  struct Item {
    Numbers numbers;
    int year = 0;
  };

  std::mt19937 random_;
  EngineClient client_{commands_with_modules()};
  std::map<std::string, Item> items_;
};

}  // namespace

TEST_CASE("the commands agree with a plain model") {
  for (uint32_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    Model model(seed);
    for (int step = 0; step < 1000; ++step) {
      model.write();
      if (step % 10 == 0) model.check();
    }
  }
}

TEST_CASE("a graph finds the nearest after changes, a copy, and saving") {
  Filter even;
  REQUIRE(!even.compile(".n % 2 == 0"));
  for (const Quantization quantization : kQuantizations) {
    CAPTURE(static_cast<int>(quantization));
    std::mt19937 random(1);
    VectorSet set({.dimensions = 12, .links = 8, .quantization = quantization});
    const Numbers common = draw_numbers(random, 12);
    for (int step = 0; step < 3000; ++step) {
      const std::string name = std::to_string(random() % 2000);
      const Element& element = put(set, name, step % 8 == 0 ? common : draw_numbers(random, 12));
      set.set_attributes(element, "{\"n\":" + name + "}");
      set.link(element, 40);
      if (step % 7 == 0) set.erase(set.draw([&] { return uint64_t{random()} << 32 | random(); }));
    }
    std::string brief;
    save_set_briefly(set, &brief);
    CHECK((set.has_waiting() && loaded_from(brief)->has_waiting()));
    CHECK(recall_of(*loaded_from(brief)) > 0.93);
    std::string object;
    save_set(set, &object);
    check_mutual(set);
    const std::unique_ptr<VectorSet> others[] = {set.copy(), loaded_from(object)};
    for (const VectorSet* each : {&set, others[0].get(), others[1].get()}) {
      CHECK((each->size() == set.size() && !each->has_waiting()));
      CHECK(recall_of(*each) > 0.93);
      CHECK(recall_of(*each, &even) > 0.93);
    }
  }
}

TEST_CASE("FILTER-EF bounds a search in a large set") {
  std::mt19937 random(1);
  VectorSet set({.dimensions = 8});
  for (int i = 0; i < 1000; ++i) {
    const Element& element = put(set, std::to_string(i), draw_numbers(random, 8));
    set.set_attributes(element, i % 100 == 0 ? "{\"rare\":true}" : "{}");
  }
  set.link_all();
  Filter rare;
  REQUIRE(!rare.compile(".rare"));
  const Embedding query = set.embedding_of(*set.find("1"));
  CHECK(set.nearest(query, {.breadth = 10, .filter = &rare, .filter_steps = 3}).size() < 5);
  CHECK(set.nearest(query, {.breadth = 10, .filter = &rare, .filter_steps = 1000}).size() == 10);
}

TEST_CASE("a projection is the product with the matrix that is saved") {
  std::mt19937 random(1);
  const Numbers input = draw_numbers(random, 37);
  const Numbers projected = project(input, 11);
  const std::string matrix = projection_matrix({.dimensions = 11, .input_dimensions = 37});
  for (size_t i = 0; i < projected.size(); ++i) {
    Numbers row(input.size());
    std::memcpy(row.data(), matrix.data() + i * 37 * sizeof(float), 37 * sizeof(float));
    const double expected = std::inner_product(row.begin(), row.end(), input.begin(), 0.0);
    CHECK(std::abs(projected[i] - expected) < 1e-3);
  }
}

TEST_CASE("a damaged object or part is refused, or gives a set that works") {
  std::mt19937 random(1);
  for (const Quantization quantization : kQuantizations) {
    VectorSet set({3, 5, 4, quantization});
    for (int i = 0; i < 140; ++i) put(set, std::to_string(i), draw_numbers(random, 3));
    std::string object;
    save_set(set, &object);
    for (int round = 0; round < 300; ++round) {
      REQUIRE(loaded_from(object.substr(0, random() % object.size())) == nullptr);
      std::string damaged = object;
      damaged[random() % (round % 2 == 0 ? 100 : object.size())] = static_cast<char>(random());
      const std::unique_ptr<VectorSet> loaded = loaded_from(damaged);
      if (loaded == nullptr) continue;
      const Embedding query = loaded->embedding_of(*loaded->elements().begin());
      REQUIRE(loaded->nearest(query, {.count = 5, .breadth = 5}).size() == 5);
      while (loaded->size() > 100) loaded->erase(*loaded->elements().begin());
    }
  }
  const std::string value = std::string("\2\0\20\1", 4) + std::string(8, '\0') + "ab";
  CHECK(kPartFormat.is_valid({.name = "e", .value = value, .stamp = 1}));
  for (size_t size = 0; size < value.size(); ++size) {
    CHECK(!kPartFormat.is_valid({.name = "e", .value = value.substr(0, size), .stamp = 1}));
  }
}

TEST_CASE("memory is counted, and given back when most elements go") {
  std::mt19937 random(1);
  const int64_t before = memory::thread_used_bytes();
  auto set = std::make_unique<VectorSet>(Shape{.dimensions = 100});
  for (int i = 0; i < 1500; ++i) {
    set->link(put(*set, std::to_string(i), draw_numbers(random, 100)), 20);
  }
  const auto used = static_cast<double>(memory::thread_used_bytes() - before);
  CHECK(std::abs(static_cast<double>(set->memory_bytes()) / used - 1) < 0.2);
  while (!set->is_sparse()) set->erase(*set->elements().begin());
  set = set->copy();
  CHECK(static_cast<double>(memory::thread_used_bytes() - before) < used / 4);
  int turns = 1;
  while (!set->destroy_some(50)) ++turns;
  set.reset();
  CHECK((turns > 5 && memory::thread_used_bytes() == before));
}

TEST_CASE("replicas converge, even if they create different shapes") {
  for (uint32_t seed = 1; seed <= 60; ++seed) {
    const auto write = [seed](std::mt19937& random, ModuleReplica& replica) {
      const char* const names[] = {"''", "a", "b", "c"};
      const char* const options[] = {"", " BIN", " NOQUANT SETATTR x"};
      const std::string name = names[random() % 4];
      const auto kind = random() % 12;
      if (kind == 0 && seed % 2 == 0) return void(replica(draw_key_command(random)));
      if (kind < 4) return void(replica("VREM k " + name));
      if (kind < 6) return void(replica("VSETATTR k " + name + " " + std::to_string(random())));
      const std::string line = "VADD k" + values_of(draw_numbers(random, 3)) + name;
      const size_t shapes = seed % 3 == 0 ? 1 : 3;
      for (size_t i = random(); replica(line + options[i % shapes]).starts_with("-ERR asked");) ++i;
    };
    check_history(seed, 60, write);
  }
}

TEST_CASE("of two shapes the later shows, and a write removes the other") {
  ModuleReplica early(1);
  ModuleReplica late(2);
  ++late.node.client.now_ms;
  early("VADD k VALUES 2 1 2 a");
  late("VADD k VALUES 3 1 2 3 b");
  early.swap_writes(late);
  CHECK(early("VRANGE k - +") == "*1\r\n$1\r\nb\r\n");
  CHECK(early("VREM k b") == ":1\r\n");
  early.swap_writes(late);
  CHECK(late("EXISTS k") == ":0\r\n");
}

TEST_CASE("a replica finds merged elements at once, and links them later") {
  std::mt19937 random(1);
  ModuleReplica writer(1);
  ModuleReplica reader(2);
  for (int i = 0; i < 400; ++i) {
    writer("VADD k" + values_of(draw_numbers(random, 8)) + std::to_string(i));
  }
  reader.receive(writer.take());
  writer("VSETATTR k 7 {}");
  const std::vector<std::string> frames = writer.take();
  CHECK((frames.size() == 1 && frames[0].size() < 100));
  reader.receive(frames);
  const auto waits = [&reader] {
    bool has_waiting = false;
    reader.node.locked("k", [&] {
      LiveKey live(reader.node.client.executor(), 0, "k", INT64_MIN);
      has_waiting = set_in(live.key().entry()).has_waiting();
    });
    return has_waiting;
  };
  CHECK(waits());
  const std::string nearest = writer("VSIM k ELE 7 COUNT 3 TRUTH");
  CHECK(reader("VSIM k ELE 7 COUNT 3 EF 20") == nearest);
  while (link_waiting(reader.node.client.keyspace(), 0, kSlotCount, 1000)) {
  }
  CHECK(!waits());
  CHECK(reader("VSIM k ELE 7 COUNT 3 EF 20") == nearest);
  for (int i = 0; i < 380; ++i) writer("VREM k " + std::to_string(i));
  writer.swap_writes(reader);
  reader.check_restart();
  CHECK(reader.check_repair(200) > 2);
}

}  // namespace dyno::vector_set::vector_set_test
