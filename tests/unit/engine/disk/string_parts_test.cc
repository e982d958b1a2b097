// SPDX-License-Identifier: Apache-2.0
//
// Long strings go to disk in parts and come back as they were.
#include "engine/disk/string_parts.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/cold_keys.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno::string_parts_test {
namespace {

// An engine whose long strings the test saves and restores. It runs no command on a cold key.
class PartsEngine final : public EngineFixture, public ColdKeys {
 public:
  PartsEngine()
      : EngineFixture(
            {kHashCommands, kStringCommands, kGenericCommands, kExpiryCommands, kBitmapCommands}) {
    client.keyspace().set_cold_keys(this);
  }
  ~PartsEngine() override {
    client.keyspace().lock_all();
    client.keyspace().flush(-1, false);
    client.keyspace().unlock_all();
    client.keyspace().set_cold_keys(nullptr);
  }

  // The next part; true if there was one, false if the value is another one than before.
  bool save(std::string_view name, PartSaver* saver, std::vector<std::string>* parts) {
    std::string part;
    bool is_same = false;
    with_key(name, [&](Key& key) { is_same = saver->save(key, &part); });
    if (!part.empty()) parts->push_back(part);
    return is_same;
  }
  std::vector<std::string> save_all(std::string_view name) {
    PartSaver saver;
    std::vector<std::string> parts;
    while (!saver.is_done()) REQUIRE(save(name, &saver, &parts));
    return parts;
  }
  void chill(std::string_view name) {
    with_key(name, [&](Key& key) { client.keyspace().chill(key.slot(), key.word()); });
  }
  bool restore(std::string_view name, LooseValue value) {
    bool is_restored = false;
    with_key(name, [&](Key& key) { is_restored = restore_cold_value(key, value); });
    return is_restored;
  }

  DiskForm form_of(std::string_view name) {
    DiskForm form = DiskForm::kNone;
    size_t memory_bytes = 0;
    with_key(name, [&](Key& key) { form = disk_form(key.entry(), &memory_bytes); });
    if (form == DiskForm::kParts) CHECK(memory_bytes > 4096);
    return form;
  }

  bool want(SlotIndex, int, std::string_view, uint64_t*) override { return true; }
  std::string take_failure(SlotIndex, int, std::string_view) override { return {}; }
  std::string read_now(SlotIndex, int, std::string_view) override { return "there is no disk"; }
  void forget(SlotIndex, int, std::string_view) override { ++forgotten; }
  void forget_all() override {}

  int forgotten = 0;
};

}  // namespace

TEST_CASE("a collection is paged for a few long elements, wherever they lie") {
  PartsEngine engine;
  for (const std::string name : {"a", "b", "c"}) {
    for (int i = 0; i < 2000; ++i) engine("HSET " + name + " " + std::to_string(i) + " v");
    CHECK(engine.form_of(name) == DiskForm::kWhole);
    engine("HSET " + name + " " + name + " " + std::string(2 << 20, name.front()));
    CHECK(engine.form_of(name) == DiskForm::kPages);
  }
}

TEST_CASE("a long string goes in parts and comes back as it was") {
  PartsEngine engine;
  engine("SETRANGE string 3000000 end");
  engine("SETRANGE string 1500000 middle");
  engine("PEXPIRE string 5000");
  CHECK(engine.form_of("string") == DiskForm::kParts);
  const std::string before = engine("GET string");
  const std::string encoding = engine.encoding("string");
  const std::vector<std::string> parts = engine.save_all("string");
  CHECK(parts.size() > 10);
  for (const char* change : {"SETBIT string 7 1", "APPEND string x", "SETRANGE string 9 x"}) {
    CAPTURE(std::string(change));
    PartSaver saver;
    std::vector<std::string> others;
    CHECK(engine.save("string", &saver, &others));
    engine(change);
    CHECK_FALSE(engine.save("string", &saver, &others));
  }
  engine.chill("string");
  std::string text;
  for (const std::string& part : parts) text += part;
  CHECK_FALSE(engine.restore("string", {}));
  CHECK(engine.restore("string", make_loose_string(0, "string", text)));
  CHECK(engine("GET string") == before);
  CHECK(engine("PTTL string") == ":5000\r\n");
  CHECK(engine.encoding("string") == encoding);
  engine.with_key("string", [](Key& key) { CHECK(key.entry()->has_copy()); });
  const int forgotten = engine.forgotten;
  engine("APPEND string x");
  CHECK(engine.forgotten == forgotten + 1);
}

TEST_CASE("only what goes in parts is saved so") {
  PartsEngine engine;
  engine("SET string " + std::string(100, 'x'));
  engine("HSET hash field value");
  for (std::string_view name : {"string", "hash", "nothing"}) {
    PartSaver saver;
    std::vector<std::string> parts;
    CHECK_FALSE(engine.save(name, &saver, &parts));
    CHECK(parts.empty());
    engine.with_key(name, [](Key& key) {
      if (key.exists()) CHECK_FALSE(key.entry()->has_copy());
    });
  }
}

}  // namespace dyno::string_parts_test
