// SPDX-License-Identifier: Apache-2.0
#include "src/backup/chain_upload.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "protocol/words.h"
#include "src/os/named_thread.h"

namespace dyno {
namespace {

// On a file system without holes, the bytes stay until the folder goes.
void free_start_of_file(const std::filesystem::path& path, uint64_t size) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) return;
  ::fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(size));
  ::close(fd);
}

}  // namespace

ChainUpload::ChainUpload(const Config::Backup& settings, const Log& log, const S3Access& access,
                         std::vector<std::filesystem::path> line)
    : settings_(settings),
      log_(log),
      line_(std::move(line)),
      chains_(access, [this] { return !is_stopping_.load(); }) {
  chains_.bucket().give_up_at_timeouts();
}

ChainUpload::~ChainUpload() {
  is_stopping_.store(true);
  finish();
  if (thread_.joinable()) thread_.join();
}

void ChainUpload::start() {
  if (thread_.joinable()) return;
  thread_ = try_thread("backup-upload", [this] { run(); });
  if (!thread_.joinable()) note("the system refuses a thread");
}

void ChainUpload::finish() {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(is_finished_, true) || is_stopping_.load()) wake_.notify_one();
}

std::string ChainUpload::error() const {
  const std::lock_guard lock(mutex_);
  return error_;
}

void ChainUpload::note(const std::string& error) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(error_, error).empty() == error.empty() || is_stopping_.load()) return;
  if (error.empty()) return log_.write(LogLevel::kNotice, "the upload of the backup goes on");
  log_.write(LogLevel::kWarning, "the upload of the backup has failed", {{"reason", error}});
}

bool ChainUpload::has_index() const {
  std::error_code error;
  return std::filesystem::exists(folder() / Chain::kIndexFile, error) || error;
}

void ChainUpload::run() {
  for (bool is_last = false; !is_stopping_.load();) {
    const std::string error = has_index() ? send_round() : "";
    note(error);
    if (is_last && error.empty()) break;
    const int64_t rest_ms = !error.empty()       ? 1000
                            : last_second() == 0 ? 100
                                                 : 1000 * settings_.s3_upload_interval_s.load();
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, std::chrono::milliseconds(rest_ms),
                   [&] { return is_stopping_.load() || is_finished_ != is_last; });
    is_last = is_finished_;
  }
  is_done_.store(true);
}

std::string ChainUpload::check_line() {
  const size_t stored = line_.size() - (sent_[Chain::kIndexFile].size == 0 ? 1 : 0);
  for (size_t i = 0; i < stored; ++i) {
    bool is_there = false;
    std::string error =
        chains_.has(line_[i] / (i == 0 ? Chain::kBaseFile : Chain::kIncrementalFile), &is_there);
    if (!error.empty()) return error;
    if (is_there) continue;
    std::error_code ignored;
    std::filesystem::remove(line_[i] / Chain::kIndexFile, ignored);
    std::filesystem::remove(folder() / Chain::kIndexFile, ignored);
    return chains_.bucket().access().url() + line_[i].filename().string() + " has vanished";
  }
  return "";
}

std::string ChainUpload::send_round() {
  constexpr int64_t kRoundsPerCheck = 12;
  const std::filesystem::path index = folder() / Chain::kIndexFile;
  const uint64_t index_sent = sent_[Chain::kIndexFile].size;
  const std::optional<ChainTip> tip = ChainTip::read(folder());
  std::error_code failure;
  const uint64_t index_size = std::filesystem::file_size(index, failure);
  if (failure) return index.string() + ": " + failure.message();
  std::string lines;
  std::string error =
      read_file_range(index, index_sent, std::max(index_size, index_sent) - index_sent, &lines);
  lines.resize(lines.rfind('\n') + 1);
  const bool has_new_tip = index_sent != 0 && tip && tip->mark.size != tip_size_;
  if (!error.empty() || (lines.empty() && !has_new_tip)) return error;
  // After a failure too: the store may have come back empty.
  if (rounds_++ % kRoundsPerCheck == 0 || !this->error().empty()) error = check_line();

  uint64_t commands_size = tip ? tip->mark.size : 0;
  int64_t second = last_second();
  for (const std::string_view text : plain_words(lines, "\n")) {
    const std::optional<ChainMark> mark = ChainMark::of(text);
    if (!mark) return index.string() + ": it is damaged";
    if (error.empty()) error = send_files_of(*mark);
    if (mark->is_of_commands()) commands_size = std::max(commands_size, mark->size);
    if (mark->kind == ChainMark::Kind::kSecond) second = mark->unix_ms / 1000 - 1;
  }
  if (error.empty()) error = send(Chain::kCommandsFile, commands_size);
  if (error.empty() && tip && tip->mark.size != tip_size_) {
    error = chains_.upload(folder() / ChainTip::kFile, tip->bytes());
    if (error.empty()) tip_size_ = tip->mark.size;
  }
  if (error.empty()) error = send(Chain::kIndexFile, index_sent + lines.size());
  if (error.empty()) last_second_.store(second);
  return error;
}

std::string ChainUpload::send_files_of(const ChainMark& mark) {
  if (mark.is_of_commands()) return "";
  return send(mark.kind == ChainMark::Kind::kBase ? Chain::kBaseFile : mark.file(), mark.size);
}

std::string ChainUpload::send(const std::string& file, uint64_t size) {
  // A shorter piece is sent again with the next bytes, so that a restore needs few requests.
  constexpr uint64_t kPieceBytesMin = uint64_t{128} << 10;
  // A failure costs no more than this.
  constexpr uint64_t kPieceBytesMax = uint64_t{1} << 30;
  for (Sent& sent = sent_[file]; sent.size < size;) {
    const uint64_t end =
        sent.failed_end != 0 ? sent.failed_end : std::min(size, sent.open_piece + kPieceBytesMax);
    const int64_t failures = chains_.bucket().failures();
    if (std::string error = chains_.upload(folder() / file, sent.open_piece, end); !error.empty()) {
      sent.failed_end = end;
      return error;
    }
    sent.size = end;
    // A request that has failed may still arrive, and must not replace a longer piece then.
    const bool has_failed =
        std::exchange(sent.failed_end, 0) != 0 || chains_.bucket().failures() != failures;
    if (!has_failed && end - sent.open_piece < kPieceBytesMin) continue;
    sent.open_piece = end;
    if (file == Chain::kBaseFile || file == Chain::kCommandsFile) {
      free_start_of_file(folder() / file, end);
    }
  }
  return "";
}

}  // namespace dyno
