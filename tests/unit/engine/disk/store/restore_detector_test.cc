// SPDX-License-Identifier: Apache-2.0
//
// The files are changed as tools for copying do it. tests/integration has the real tools.
#include "engine/disk/store/restore_detector.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <thread>

namespace dyno::restore_detector_test {
namespace {

namespace fs = std::filesystem;

// Files with the names of a store's, and a process that has begun on them.
struct Files {
  Files() {
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    db = folder + "/db";
    copy = folder + "/copy";
    fs::create_directory(db);
    std::ofstream(db / "IDENTITY") << "store";
    std::ofstream(db / "CURRENT") << "MANIFEST-000001\n";
    std::ofstream(db / "MANIFEST-000001") << "list";
    write();
    start();
  }
  ~Files() { fs::remove_all(folder); }

  // Longer than the detector's tolerance for the times of a file.
  static void pause() { std::this_thread::sleep_for(std::chrono::milliseconds(30)); }

  void write() {
    std::ofstream(db / kLog, std::ios::app) << "write";
    ++position;
  }
  void open() {
    detector.emplace(db);
    REQUIRE(detector->inspect() == "");
    detector->begin();
  }
  void start() {
    open();
    renew();
  }
  void renew() { REQUIRE(detector->renew(position) == ""); }
  void take_copy() const {
    fs::create_directory(copy);
    for (const char* name : {kLog, "canary"}) copy_over(db / name, copy / name);
    pause();
  }
  void put_back(const char* name) const {
    pause();
    copy_over(copy / name, db / name);
  }
  static void copy_over(const fs::path& from, const fs::path& to) {
    fs::copy_file(from, to, fs::copy_options::overwrite_existing);
    fs::last_write_time(to, fs::last_write_time(from));
  }
  void chmod() const {
    pause();
    for (const auto& each : fs::directory_iterator(db)) {
      fs::permissions(each, fs::perms::group_write, fs::perm_options::add);
    }
    pause();
  }
  bool next_start_notices() {
    const std::string mark = detector->mark();
    start();
    CHECK(detector->evidence().empty() == (detector->mark() == mark));
    return detector->mark() != mark;
  }

  static constexpr const char* kLog = "000002.log";
  std::string folder = fs::temp_directory_path() / "dyno-restore-XXXXXX";
  fs::path db;
  fs::path copy;
  uint64_t position = 0;
  std::optional<RestoreDetector> detector;
};

TEST_CASE_FIXTURE(Files, "files keep the mark that they had before their first canary") {
  REQUIRE(!detector->mark().empty());
  fs::remove(db / "canary");
  write();
  CHECK(!next_start_notices());
}

TEST_CASE_FIXTURE(Files, "a chmod is no restore") {
  chmod();
  SUBCASE("after a crash") {}
  SUBCASE("under a process that goes on") {
    write();
    renew();
  }
  CHECK(!next_start_notices());
}

TEST_CASE_FIXTURE(Files, "a log that is put back is noticed, once") {
  take_copy();
  write();
  SUBCASE("in place") {
    put_back(kLog);
  }
  SUBCASE("as a new file, and then a chmod") {
    fs::remove(db / kLog);
    put_back(kLog);
    chmod();
  }
  SUBCASE("with all other files, and a new link") {
    put_back(kLog);
    chmod();
    fs::remove(db / "canary.link");
    fs::create_symlink("canary", db / "canary.link");
  }
  SUBCASE("into files that have no canary yet") {
    fs::remove(db / "canary");
    put_back(kLog);
  }
  pause();
  CHECK(next_start_notices());
  CHECK(!next_start_notices());
}

TEST_CASE_FIXTURE(Files, "a copy that is older than the canary is noticed despite a chmod") {
  take_copy();
  write();
  renew();
  put_back(kLog);
  put_back("canary");
  chmod();
  CHECK(next_start_notices());
}

TEST_CASE_FIXTURE(Files, "a restore stays known if the process ends after it has changed the log") {
  const std::string mark = detector->mark();
  take_copy();
  write();
  put_back(kLog);
  open();
  write();
  start();
  CHECK(detector->mark() != mark);
}

TEST_CASE_FIXTURE(Files, "an operator's note holds for the next start, even if a process runs") {
  REQUIRE(detector->note_restored() == "");
  write();
  renew();
  CHECK(next_start_notices());
  CHECK(!next_start_notices());
}

TEST_CASE_FIXTURE(Files, "a folder that has replaced the first gets no canary") {
  fs::rename(db, copy);
  fs::create_directory(db);
  write();
  renew();
  CHECK(!fs::exists(db / "canary"));
}

}  // namespace
}  // namespace dyno::restore_detector_test
