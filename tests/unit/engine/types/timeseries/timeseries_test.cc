// SPDX-License-Identifier: Apache-2.0
//
// A series answers as a plain map does, wherever its chunks are, and replicas of it converge.
#include <doctest/doctest.h>

#include <cmath>
#include <map>
#include <numeric>
#include <sstream>
#include <string>

#include "engine/types/dump.h"
#include "engine/types/timeseries/gorilla.h"
#include "engine/types/timeseries/series.h"
#include "tests/support/cold_values.h"
#include "tests/support/module_replicas.h"

namespace dyno::timeseries::timeseries_test {
namespace {

using Model = std::map<Time, double>;
using Pairs = std::vector<std::pair<Time, double>>;

template <class... Words>
std::string line_of(const Words&... words) {
  std::ostringstream line;
  ((line << words << ' '), ...);
  return line.str();
}

Time below(std::mt19937& random, Time limit) {
  return static_cast<Time>(random()) % limit;
}

Pairs pairs_in(const std::string& reply) {
  REQUIRE_MESSAGE(reply.starts_with('*'), reply);
  Pairs pairs;
  std::istringstream lines(reply);
  for (std::string line; std::getline(lines, line);) {
    if (line[0] == ':') pairs.emplace_back(std::stoll(line.substr(1)), 0);
    if (line[0] == '+') pairs.back().second = std::stod(line.substr(1));
  }
  return pairs;
}

void check_same(const Pairs& got, const Pairs& expected) {
  const auto is_same = [](const auto& a, const auto& b) {
    return a.first == b.first &&
           (std::isnan(a.second) ? std::isnan(b.second) : a.second == doctest::Approx(b.second));
  };
  REQUIRE(got.size() == expected.size());
  REQUIRE(std::ranges::equal(got, expected, is_same));
}

constexpr std::string_view kPlainAggregators[] = {"sum",   "count", "min",   "max",   "avg",
                                                  "first", "range", "var.p", "std.s", "last"};

double aggregate_of(std::string_view name, const std::vector<double>& values) {
  const auto count = static_cast<double>(values.size());
  const double sum = std::accumulate(values.begin(), values.end(), 0.0);
  if (name == "sum") return sum;
  if (name == "count") return count;
  if (values.empty()) return NAN;
  const auto [min, max] = std::ranges::minmax(values);
  double squares = 0;
  for (const double value : values) squares += std::pow(value - sum / count, 2);
  const std::map<std::string_view, double> results = {
      {"min", min},
      {"max", max},
      {"avg", sum / count},
      {"first", values.front()},
      {"last", values.back()},
      {"range", max - min},
      {"var.p", squares / count},
      {"std.s", count == 1 ? 0 : std::sqrt(squares / (count - 1))}};
  return results.at(name);
}

Pairs buckets_of(const Pairs& samples, std::string_view name, Time duration, Time alignment) {
  std::map<Time, std::vector<double>> buckets;
  for (const auto& [time, value] : samples) {
    const Time into = ((time - alignment) % duration + duration) % duration;
    buckets[std::max<Time>(time - into, 0)].push_back(value);
  }
  Pairs rows;
  for (const auto& [time, values] : buckets) rows.emplace_back(time, aggregate_of(name, values));
  return rows;
}

// The key "k" beside a map.
struct Modelled {
  explicit Modelled(uint32_t seed) : random(seed), retention(seed % 3 == 0 ? 900 : 0) {
    REQUIRE(replica(line_of("TS.CREATE k CHUNK_SIZE 48 RETENTION", retention)) == "+OK\r\n");
  }

  Time draw(Time limit) { return below(random, limit); }
  [[nodiscard]] Time last() const { return model.empty() ? 0 : model.rbegin()->first; }
  [[nodiscard]] Time first_kept() const { return retention == 0 ? 0 : last() - retention; }

  void add() {
    const Time time = draw(4) == 0 ? draw(last() + 1) : last() + draw(20);
    const double value = static_cast<double>(draw(4000) - 2000) / (draw(2) == 0 ? 1 : 4);
    const std::string_view policy = kPolicyNames[draw(6)];
    const std::string reply = replica(line_of("TS.ADD k", time, value, "ON_DUPLICATE", policy));
    const bool is_refused = time < first_kept() || (policy == "block" && model.contains(time));
    REQUIRE(reply.starts_with('-') == is_refused);
    if (is_refused || model.emplace(time, value).second) return;
    double& old = model[time];
    if (policy == "sum") old += value;
    if (policy == "last" || (policy == "min" && value < old) || (policy == "max" && value > old)) {
      old = value;
    }
  }

  // Not the last sample, by which the retention goes.
  void erase() {
    const Time from = draw(last() + 1);
    const Time to = std::min(from + draw(150), last() - 1);
    if (to < from) return;
    const size_t count = within(from, to).size();
    REQUIRE(replica(line_of("TS.DEL k", from, to)) == ":" + std::to_string(count) + "\r\n");
    model.erase(model.lower_bound(from), model.upper_bound(to));
  }

  [[nodiscard]] Pairs within(Time from, Time to) const {
    from = std::max(from, first_kept());
    return from > to ? Pairs() : Pairs(model.lower_bound(from), model.upper_bound(to));
  }

  void query() {
    const Time from = draw(last() + 1);
    const Time to = from + draw(last() + 1);
    const bool is_reverse = draw(2) == 0;
    std::string line = line_of(is_reverse ? "TS.REVRANGE k" : "TS.RANGE k", from, to);
    Pairs rows = within(from, to);
    if (draw(4) == 0) {
      line += "FILTER_BY_VALUE -100 900 ";
      std::erase_if(rows, [](const auto& row) { return row.second < -100 || row.second > 900; });
    }
    if (draw(2) == 0) {
      const std::string_view name = kPlainAggregators[draw(std::ssize(kPlainAggregators))];
      const Time duration = 1 + draw(200);
      const Time alignment = draw(300);
      line += line_of("ALIGN", alignment, "AGGREGATION", name, duration);
      rows = buckets_of(rows, name, duration, alignment);
    }
    if (is_reverse) std::ranges::reverse(rows);
    if (const auto count = static_cast<size_t>(draw(100)); count % 2 == 1) {
      line += line_of("COUNT", count);
      rows.resize(std::min(rows.size(), count));
    }
    CAPTURE(line);
    check_same(pairs_in(replica(line)), rows);
  }

  void step() {
    const Time kind = draw(40);
    kind == 0 ? erase() : kind < 8 ? query() : add();
  }

  std::mt19937 random;
  const Time retention;
  ModuleReplica replica{1};
  Model model;
};

std::string draw_series_command(std::mt19937& random, Time* clock) {
  const Time some = below(random, *clock + 1);
  switch (random() % 24) {
    case 0:
      return line_of("TS.DEL k", some, some + below(random, 40));
    case 1:
      return line_of("TS.ALTER k RETENTION", below(random, 3) * 60, "LABELS a", some);
    case 2:
      return line_of("TS.INCRBY k 1 TIMESTAMP", *clock);
    case 3:
      return "TS.CREATE other CHUNK_SIZE 48";
    case 4:
      return "TS.CREATERULE k other AGGREGATION sum 10";
    case 5:
      return random() % 4 == 0 ? "TS.DELETERULE k other" : "TS.INFO k";
    default:
      *clock += below(random, 4);
      return line_of("TS.ADD k", random() % 4 == 0 ? some : *clock, below(random, 1 << 30),
                     "CHUNK_SIZE 48 ON_DUPLICATE", kPolicyNames[random() % 6]);
  }
}

}  // namespace

TEST_CASE("both codings keep every bit of any samples") {
  std::mt19937_64 random(1);
  for (int round = 0; round < 200; ++round) {
    std::vector<Sample> samples;
    GorillaChunk gorilla;
    for (Time time = 0; samples.size() < 100;) {
      time += 1 + static_cast<Time>(random() >> (8 + random() % 56));
      const double values[] = {
          std::bit_cast<double>(random()),           -0.0, NAN, 1e300, 0.1 * round,
          static_cast<double>(random() % 9999) / 100};
      gorilla.add(samples.emplace_back(Sample{time, values[random() % std::size(values)]}));
    }
    const auto is_same = [](Sample a, Sample b) {
      return a.time == b.time && a.bits() == b.bits();
    };
    Block block;
    std::string bytes = encode_chunk(samples);
    REQUIRE(std::ranges::equal(decode_chunk(bytes, samples[0].time, &block), samples, is_same));
    size_t read = 0;
    REQUIRE(read_gorilla(gorilla.bytes, samples[0], samples.size(),
                         [&](Sample sample) { return is_same(sample, samples.at(read++)); }));
    bytes[random() % bytes.size()] = static_cast<char>(random());
    bytes.resize(random() % bytes.size());
    CHECK(std::ranges::is_sorted(decode_foreign_chunk(bytes, 5, &block), {}, &Sample::time));
  }
}

TEST_CASE("a regular sample takes less than two bytes") {
  std::mt19937 random(1);
  Samples samples;
  Time hundredths = 2000;
  for (Time second = 0; second < 100'000; ++second) {
    hundredths += below(random, 41) - 20;
    samples.put({1'800'000'000'000 + second * 1000, static_cast<double>(hundredths) / 100});
  }
  CHECK(samples.memory_bytes() < 150'000);
}

TEST_CASE("a series answers as a map does, also on a replica and after a restart") {
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Modelled series(seed);
    ModuleReplica follower(2);
    series.replica.node.is_sole = seed % 2 == 0;
    for (int step = 0; step < 600; ++step) {
      series.step();
      follower.receive(series.replica.take());
      if (step % 200 == 150) follower.node.collect(follower.node.replica.clock().last());
      if (step % 250 == 200) series.replica.node.collect(follower.node.replica.clock().last());
    }
    check_same(pairs_in(follower("TS.RANGE k - +")), series.within(0, kTimeMax));
    series.replica.check_equal(follower);
    follower.check_restart();
    CHECK(follower.check_repair(200) > 1);
  }
}

TEST_CASE("a series answers the same while its old chunks are on disk") {
  for (uint32_t seed = 1; seed <= 9; ++seed) {
    CAPTURE(seed);
    Modelled series(seed);
    ModuleReplica follower(2);
    ColdValues cold(series.replica.node.client, &series.replica.node.replica);
    ColdValues cold_follower(follower.node.client, &follower.node.replica);
    int reads = 0;
    series.replica.node.bring_back = [&] {
      ++reads;
      cold.bring_back_wanted();
    };
    follower.node.bring_back = [&] { cold_follower.bring_back_wanted(); };
    for (int step = 0; step < 600; ++step) {
      series.step();
      follower.receive(series.replica.take());
      if (step % 5 != 0) continue;
      for (ColdValues* each : {&cold, &cold_follower}) {
        step == 50 ? each->chill("k") : each->page("k");
        REQUIRE(each->page_out() == "");
      }
    }
    CHECK(reads > 20);
    REQUIRE(follower.node.damaged_slot() == -1);
    series.replica.check_equal(follower);
    follower.check_restart();
  }
}

TEST_CASE("a rule's destination has the aggregates of the closed buckets") {
  for (uint32_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Modelled series(seed * 3 + 1);
    ColdValues cold(series.replica.node.client, &series.replica.node.replica);
    series.replica.node.bring_back = [&] { cold.bring_back_wanted(); };
    const std::string_view name = kPlainAggregators[seed - 1];
    series.replica("TS.CREATE other");
    REQUIRE(series.replica(line_of("TS.CREATERULE k other AGGREGATION", name, "50 7")) ==
            "+OK\r\n");
    for (int step = 0; step < 400; ++step) {
      series.step();
      if (seed % 2 == 0 && step % 5 == 0 && cold.page("k")) REQUIRE(cold.page_out() == "");
    }
    Pairs rows = buckets_of(series.within(0, kTimeMax), name, 50, 7);
    check_same(pairs_in(series.replica("TS.RANGE other - + LATEST")), rows);
    rows.pop_back();
    check_same(pairs_in(series.replica("TS.RANGE other - +")), rows);
  }
}

TEST_CASE("replicas of a series converge") {
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    Time clock = 0;
    check_history(seed, 120, [&](std::mt19937& random, ModuleReplica& replica) {
      const bool is_of_key = seed % 2 == 0 && random() % 16 == 0;
      replica(is_of_key ? draw_key_command(random) : draw_series_command(random, &clock));
    });
  }
}

TEST_CASE("concurrent samples are all kept, and the later write wins at one time") {
  ModuleReplica a(1);
  ModuleReplica b(2);
  a("TS.ADD k 1 1");
  a("TS.ADD k 3 3");
  b.node.client.now_ms += 10;
  b("TS.ADD k 2 2");
  b("TS.ADD k 3 30");
  a.swap_writes(b);
  check_same(pairs_in(a("TS.RANGE k - +")), {{1, 1}, {2, 2}, {3, 30}});
  a("TS.DEL k 0 10");
  b.node.client.now_ms += 10;
  b("TS.ADD k 4 4");
  a.swap_writes(b);
  check_same(pairs_in(a("TS.RANGE k - +")), {{4, 4}});
}

TEST_CASE("a series in the form of Redis comes back whole, or is refused") {
  for (const char* encoding : {"COMPRESSED", "UNCOMPRESSED"}) {
    ModuleReplica a(1);
    a(line_of("TS.CREATE k CHUNK_SIZE 64 IGNORE 1 2 ENCODING", encoding, "LABELS a b"));
    a("TS.CREATE other");
    a("TS.CREATERULE k other AGGREGATION twa 10");
    for (int i = 0; i < 30; ++i) a(line_of("TS.ADD k", i * i, i / 8.0));
    const std::string payload = elements_of("*1\r\n" + a("DUMP k")).at(0);
    const auto restore = [&](std::string object) {
      seal_payload(&object, 8);
      return a.node.run({"RESTORE", "k", "0", object, "REPLACE"});
    };
    const std::string object(*checked_object(payload));
    for (size_t at = 1; at < object.size(); ++at) {
      REQUIRE(restore(object.substr(0, at)) == "-ERR Bad data format\r\n");
      std::string damaged = object;
      damaged[at] = static_cast<char>(~damaged[at]);
      if (restore(damaged) == "+OK\r\n") REQUIRE(a("TS.RANGE k - +").starts_with('*'));
    }
    REQUIRE(restore(object) == "+OK\r\n");
    CHECK(a("DUMP k") == bulk_reply(payload));
    CHECK(pairs_in(a("TS.RANGE k - +")).size() == 30);
  }
}

}  // namespace dyno::timeseries::timeseries_test
