// SPDX-License-Identifier: Apache-2.0
//
// The file of the names that a source has brought.
#include "src/transfer/import/key_ledger.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <string>

namespace dyno {
namespace {

struct LedgerFolder {
  LedgerFolder() { std::filesystem::create_directory(path); }
  ~LedgerFolder() { std::filesystem::remove_all(path); }

  const std::filesystem::path path =
      std::filesystem::temp_directory_path() / ("dyno-ledger-" + std::to_string(::getpid()));
  const std::filesystem::path file = path / "keys";
};

// Each name after its database, with t if it is timed and d if it is deleted.
std::map<std::string, std::string> names_in(KeyLedger& ledger) {
  std::map<std::string, std::string> names;
  const auto visit = [&](KeyLedger::Name& name) {
    const std::string flags = std::string(name.is_timed ? "t" : "") + (name.is_deleted ? "d" : "");
    CHECK(names.emplace(std::to_string(name.db) + std::string(name.name), flags).second);
    return true;
  };
  CHECK(ledger.sweep(visit, [] { return true; }) == "");
  return names;
}

TEST_CASE("a ledger has each name once, with what was last noted of it") {
  const LedgerFolder folder;
  KeyLedger ledger(folder.file, [] {});
  ledger.note({.name = "a"});
  ledger.note({.name = "a", .is_timed = true});
  ledger.note({.name = "a"});
  ledger.note({.db = 1, .name = "a"});
  ledger.note({.db = 1, .name = "a", .is_deleted = true});
  for (const bool is_deleted : {false, true, false}) {
    ledger.note({.name = "b", .is_deleted = is_deleted});
  }
  CHECK(names_in(ledger) ==
        std::map<std::string, std::string>{{"0a", "t"}, {"1a", "d"}, {"0b", ""}});
}

TEST_CASE("a ledger tells all databases apart, and from the libraries") {
  const LedgerFolder folder;
  KeyLedger ledger(folder.file, [] {});
  std::map<std::string, std::string> noted;
  for (const int db : {0, 254, 255, 256, kDatabaseCount - 1, int{KeyLedger::kLibraries}}) {
    ledger.note({.db = static_cast<DatabaseIndex>(db), .name = "a"});
    noted[std::to_string(db) + "a"] = "";
  }
  CHECK(names_in(ledger) == noted);
}

TEST_CASE("a sweep drops names only when it is confirmed") {
  const LedgerFolder folder;
  KeyLedger ledger(folder.file, [] {});
  ledger.note({.name = "a"});
  for (const bool is_confirmed : {false, true}) {
    CHECK(ledger.sweep([](KeyLedger::Name&) { return false; }, [=] { return is_confirmed; }) == "");
    CHECK(names_in(ledger).empty() == is_confirmed);
  }
  ledger.note({.name = "a"});
  CHECK(names_in(ledger).size() == 1);
}

TEST_CASE("a ledger that is read in parts outlasts its process and a torn end") {
  constexpr size_t kNames = 6000;
  const LedgerFolder folder;
  {
    KeyLedger ledger(folder.file, [] {});
    for (size_t i = 0; i < 2 * kNames; ++i) {
      const std::string name = std::string(1000, 'x') + std::to_string(i % kNames);
      ledger.note({.name = name, .is_timed = i >= kNames});
    }
    ledger.note({.name = "torn"});
    REQUIRE(ledger.flush() == "");
  }
  std::filesystem::resize_file(folder.file, std::filesystem::file_size(folder.file) - 1);
  KeyLedger ledger(folder.file, [] {});
  const auto names = names_in(ledger);
  CHECK(names.size() == kNames);
  CHECK(names.begin()->second == "t");
}

}  // namespace
}  // namespace dyno
