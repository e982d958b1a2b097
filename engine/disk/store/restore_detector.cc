// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/restore_detector.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <random>
#include <system_error>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/store_damage.h"

namespace dyno {
namespace {

constexpr std::string_view kIsMarkedRestored = "the file db/restored is there";
constexpr std::string_view kCanaryIsCopy = "db/canary is a copy";
constexpr std::string_view kLogIsCopy = "the log in db is a copy";

// All empty if there is no such file.
struct Inode {
  using Time = std::chrono::nanoseconds;
  // A write sets both times, though not every file system reads its clock only once for that.
  static constexpr Time kSlack = std::chrono::milliseconds(10);

  explicit Inode(const std::string& path) {
    const auto time_of = [](const auto& time) {
      return std::chrono::seconds(time.tv_sec) + Time(time.tv_nsec);
    };
    struct stat file {};
    if (::lstat(path.c_str(), &file) != 0) return;
    modified = time_of(file.st_mtim);
    changed = time_of(file.st_ctim);
    struct statx more {};
    if (::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_BTIME, &more) == 0 &&
        (more.stx_mask & STATX_BTIME) != 0) {
      born = time_of(more.stx_btime);
    }
    identity = std::to_string(file.st_ino) + " " + std::to_string(born.count());
  }

  // Its times, owner or mode were set after its last write.
  [[nodiscard]] bool is_touched() const { return changed > modified + kSlack; }
  [[nodiscard]] bool is_younger_than_content() const { return born > modified + kSlack; }

  std::string identity;
  Time born{};  // 0: the file system does not tell.
  Time modified{};
  Time changed{};
};

struct CanaryText {
  explicit CanaryText(const std::string& path) {
    std::ifstream file(path);
    std::getline(std::getline(std::getline(file, own), link), mark);
  }

  std::string own;
  std::string link;
  std::string mark;
};

// Part of the disk format. RocksDB writes that file once, and a copy of it has a later change time.
std::string first_mark_of(const std::string& path) {
  struct stat file {};
  if (::stat((path + "/IDENTITY").c_str(), &file) != 0) return {};
  return std::to_string(file.st_ino) + " " + std::to_string(file.st_ctim.tv_sec) + "." +
         std::to_string(file.st_ctim.tv_nsec);
}

}  // namespace

std::string RestoreDetector::note_restored() const {
  std::error_code error = sync_path(restored_path(), O_WRONLY | O_CREAT);
  if (!error) error = sync_folder(path_);
  return error ? restored_path() + " cannot be made: " + error.message() : "";
}

std::string_view RestoreDetector::find_evidence() const {
  const Inode canary(canary_path());
  const Inode link(link_path());
  const CanaryText text(canary_path());
  if (!canary.identity.empty() && (text.own != canary.identity || text.link != link.identity)) {
    return kCanaryIsCopy;
  }
  // Earlier logs and data files are touched whenever a snapshot links them.
  const bool may_be_chown = canary.is_touched() && link.born != Inode::Time();
  for (const Inode& log : {Inode(newest_log(path_)), Inode(list_of_files(path_))}) {
    // What has happened before the last canary has happened under a running node.
    if (!log.is_touched() || log.changed < canary.modified) continue;
    if (!may_be_chown || log.is_younger_than_content()) return kLogIsCopy;
  }
  return {};
}

std::string RestoreDetector::inspect() {
  if (!Inode(restored_path()).identity.empty()) {
    evidence_ = kIsMarkedRestored;
    return {};
  }
  evidence_ = find_evidence();
  // The process may end between opening the store and writing the next canary.
  return evidence_.empty() ? "" : note_restored();
}

void RestoreDetector::begin() {
  folder_ = Inode(path_ + "/.").identity;
  if (!evidence_.empty()) {
    std::random_device random;
    mark_ = "restored " + std::to_string(std::uniform_int_distribution<uint64_t>()(random));
  } else if (Inode(canary_path()).identity.empty()) {
    mark_ = first_mark_of(path_);
  } else {
    mark_ = CanaryText(canary_path()).mark;
  }
}

std::string RestoreDetector::renew(uint64_t position) {
  // A store that was rewritten is in another folder, whose files do not get this mark.
  if (renewed_at_ == position || Inode(path_ + "/.").identity != folder_) return {};
  std::error_code error;
  const bool is_first = !renewed_at_;
  if (is_first && !std::filesystem::is_symlink(link_path(), error)) {
    // A file system without links leaves a chown indistinguishable from a restore.
    std::filesystem::remove(link_path(), error);
    std::filesystem::create_symlink(std::filesystem::path(canary_path()).filename(), link_path(),
                                    error);
  }
  if (std::string why = write_canary(Inode(link_path()).identity); !why.empty()) return why;
  if (is_first) {
    error = sync_folder(path_);
    if (!error && !evidence_.empty() && std::filesystem::remove(restored_path(), error)) {
      error = sync_folder(path_);
    }
    if (error) return path_ + " cannot be changed: " + error.message();
  }
  renewed_at_ = position;
  return {};
}

// A power failure leaves the last canary or this one, and either fits.
std::string RestoreDetector::write_canary(const std::string& link) const {
  const std::string fresh = canary_path() + ".new";
  std::error_code error;
  std::filesystem::remove(fresh, error);
  std::ofstream file(fresh);
  if (!(file << Inode(fresh).identity << "\n" << link << "\n" << mark_ << "\n" << std::flush)) {
    return fresh + " cannot be written";
  }
  error = sync_path(fresh, O_RDONLY);
  if (!error) std::filesystem::rename(fresh, canary_path(), error);
  // The rename has touched it.
  if (!error && ::utimensat(AT_FDCWD, canary_path().c_str(), nullptr, 0) != 0) {
    error.assign(errno, std::generic_category());
  }
  return error ? canary_path() + " cannot be written: " + error.message() : "";
}

}  // namespace dyno
