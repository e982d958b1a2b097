// SPDX-License-Identifier: Apache-2.0
#include "src/storage/hint_file.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "engine/base/system_clock.h"

namespace dyno {
namespace {

constexpr uint64_t kFreeShare = 10;
// Only whole blocks become holes.
constexpr size_t kBlockBytes = 4096;

int64_t whole_blocks(size_t bytes) {
  return static_cast<int64_t>((bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes);
}

std::string last_error() {
  return std::generic_category().message(errno);
}

}  // namespace

HintFile::HintFile(std::string folder, const Log& log, std::function<void()> on_read)
    : folder_(std::move(folder)), log_(log), on_read_(std::move(on_read)) {}

HintFile::~HintFile() {
  side_.reset();
  if (fd_ >= 0) ::close(fd_);
}

std::optional<HintDisk::SegmentId> HintFile::write(std::string bytes) {
  if (queue_bytes_ >= kQueueBytesMax || monotonic_us() < paused_until_us_) return std::nullopt;
  auto segment = std::make_shared<Segment>();
  segment->offset = std::exchange(end_, end_ + whole_blocks(bytes.size()));
  segment->size = bytes.size();
  segment->bytes = std::move(bytes);
  queue_bytes_ += segment->size;
  side_->post([this, segment] {
    if (const std::string why = store(*segment); !why.empty()) lose(*segment, why);
    queue_bytes_ -= segment->size;
  });
  return segments_.emplace(segment->offset, segment).first->first;
}

HintDisk::Read HintFile::read(SegmentId id, std::string* bytes) {
  const std::shared_ptr<Segment>& segment = segments_.at(id);
  const Read result = segment->result;
  if (result == Read::kDone) *bytes = std::move(segment->bytes);
  if (result != Read::kNotYet || std::exchange(segment->is_asked, true)) return result;
  side_->post([this, segment] {
    const std::string why = fetch(*segment);
    why.empty() ? segment->result.store(Read::kDone) : lose(*segment, why);
    on_read_();
  });
  return Read::kNotYet;
}

void HintFile::erase(SegmentId id) {
  const std::shared_ptr<Segment> segment = segments_.extract(id).mapped();
  if (segments_.empty()) end_ = 0;
  side_->post([this, segment, is_last = segments_.empty()] {
    if (fd_ < 0) return;
    if (is_last) return static_cast<void>(::close(std::exchange(fd_, -1)));
    // A file system without holes gets the space back when the file is closed.
    (void)::fallocate(fd_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, segment->offset,
                      whole_blocks(segment->size));
  });
}

std::string HintFile::store(Segment& segment) {
  const std::string bytes = std::move(segment.bytes);
  segment.checksum = XXH3_64bits(bytes.data(), bytes.size());
  if (fd_ < 0) {
    std::string path = folder_ + "/hints-XXXXXX";
    fd_ = ::mkostemp(path.data(), O_CLOEXEC);
    if (fd_ < 0 || ::unlink(path.c_str()) != 0) return last_error();
  }
  struct statvfs disk {};
  if (::fstatvfs(fd_, &disk) != 0) return last_error();
  if (disk.f_bavail < disk.f_blocks / kFreeShare) return "less than a tenth of the disk is free";
  const ssize_t written = ::pwrite(fd_, bytes.data(), bytes.size(), segment.offset);
  if (written < 0) return last_error();
  return written == std::ssize(bytes) ? "" : "the disk took only a part";
}

std::string HintFile::fetch(Segment& segment) const {
  segment.bytes.resize(segment.size);
  if (::pread(fd_, segment.bytes.data(), segment.size, segment.offset) < 0) return last_error();
  const bool is_intact = XXH3_64bits(segment.bytes.data(), segment.size) == segment.checksum;
  return is_intact ? "" : "the file is damaged";
}

void HintFile::lose(Segment& segment, const std::string& why) {
  segment.result = Read::kLost;
  const int64_t now_us = monotonic_us();
  if (paused_until_us_.exchange(now_us + kPauseUs) > now_us) return;
  log_.write(LogLevel::kWarning, "hints on disk are lost: their slots will be compared instead",
             {{"path", folder_}, {"error", why}});
}

}  // namespace dyno
