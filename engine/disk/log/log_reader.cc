// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/log/log_reader.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/disk/log/segment.h"

namespace dyno {
namespace {

bool has_only_zeros(std::string_view bytes) {
  return bytes.find_first_not_of('\0') == std::string_view::npos;
}

// What lies behind the last intact record.
struct Remains {
  bool has_bytes = false;  // Other than zeros.
  bool has_record = false;
  uint64_t synced = 0;  // The most that those records say.
};

// After a failure, the file seems to end.
class SegmentReader {
 public:
  SegmentReader(LogFolder& folder, LogFolder::Listed segment)
      : segment_(segment), failure_(folder.open(segment.first, &file_)) {}

  [[nodiscard]] const std::string& failure() const { return failure_; }

  // Nothing unless the record there is intact.
  [[nodiscard]] std::optional<SharedBytes> payload_at(uint64_t offset) {
    const std::optional<RecordHead> head = head_at(offset);
    if (!head) return std::nullopt;
    const std::string_view bytes = from(offset + RecordHead::kBytes, head->size);
    const std::string_view payload = bytes.substr(0, head->size);
    return head->matches(payload) ? std::optional(SharedBytes(window_, payload)) : std::nullopt;
  }

  // Of the broken record there; of its head alone, if that is broken.
  [[nodiscard]] bool lacks_sector(uint64_t offset) {
    const uint64_t end = offset + RecordHead::kBytes + head_at(offset).value_or(RecordHead()).size;
    if (end > segment_.bytes) return true;
    for (; offset < end; offset += kSectorBytes - offset % kSectorBytes) {
      const size_t size = kSectorBytes - offset % kSectorBytes;
      if (has_only_zeros(from(offset, size).substr(0, size))) return true;
    }
    return false;
  }

  // If the record there `is_broken`, it does not count as one.
  void survey(uint64_t offset, bool is_broken, Remains* remains) {
    for (std::string_view bytes; !(bytes = from(offset, RecordHead::kBytes)).empty();) {
      const std::optional<RecordHead> head = RecordHead::read(bytes, {segment_.first, offset});
      const size_t skipped = std::min(bytes.find(RecordHead::kMagic, 1), bytes.size());
      remains->has_bytes |= !has_only_zeros(bytes.substr(0, skipped));
      offset += head ? RecordHead::kBytes + head->size : skipped;
      if (std::exchange(is_broken, false) || !head) continue;
      remains->has_record = true;
      remains->synced = std::max(remains->synced, head->synced);
    }
  }

 private:
  [[nodiscard]] std::optional<RecordHead> head_at(uint64_t offset) {
    return RecordHead::read(from(offset, RecordHead::kBytes), {segment_.first, offset});
  }

  // At least `least` bytes, unless the file ends before.
  [[nodiscard]] std::string_view from(uint64_t offset, uint64_t least) {
    constexpr uint64_t kWindowBytes = uint64_t{1} << 20;
    if (!failure_.empty() || offset >= segment_.bytes) return {};
    const uint64_t left = segment_.bytes - offset;
    if (offset < window_at_ || offset + std::min(least, left) > window_at_ + window_->size()) {
      window_ = std::make_shared<std::string>(std::min(std::max(least, kWindowBytes), left), '\0');
      window_at_ = offset;
      failure_ = file_->read(offset, *window_);
      if (!failure_.empty()) return {};
    }
    return std::string_view(*window_).substr(offset - window_at_);
  }

  const LogFolder::Listed segment_;
  SharedSegmentFile file_;
  std::string failure_;
  std::shared_ptr<std::string> window_ = std::make_shared<std::string>();
  uint64_t window_at_ = 0;
};

// Sets the kind of an end that lies at `offset`, where `later` segments follow.
void judge_end(LogFolder& folder, SegmentReader& reader, uint64_t offset,
               std::span<const LogFolder::Listed> later, LogEnd* end) {
  using enum LogEnd::Kind;
  Remains remains;
  reader.survey(offset, /*is_broken=*/true, &remains);
  const bool may_be_torn = reader.lacks_sector(offset);
  std::string failure = reader.failure();
  for (const LogFolder::Listed& segment : later) {
    SegmentReader next(folder, segment);
    next.survey(0, /*is_broken=*/false, &remains);
    if (failure.empty()) failure = next.failure();
  }
  if (!failure.empty()) {
    *end = {kUnreadable, end->next, failure};
  } else if (!may_be_torn || remains.synced > end->next) {
    end->kind = kDamaged;
  } else {
    end->kind = remains.has_record ? kTornEarly : remains.has_bytes ? kTorn : kClean;
  }
}

}  // namespace

LogEnd read_log(LogFolder& folder, uint64_t segment,
                const std::function<bool(const LogRecord&)>& visit) {
  using enum LogEnd::Kind;
  std::vector<LogFolder::Listed> all;
  if (std::string why = folder.list(&all); !why.empty()) return {kUnreadable, segment, why};
  std::span later(std::ranges::find(all, segment, &LogFolder::Listed::first), all.end());
  if (later.empty()) return {kDamaged, segment, folder.path_of(segment) + " is missing"};
  for (uint64_t next = segment;;) {
    SegmentReader reader(folder, later.front());
    segment = later.front().first;
    later = later.subspan(1);
    for (uint64_t offset = 0; later.empty() || next < later.front().first; ++next) {
      const std::optional<SharedBytes> payload = reader.payload_at(offset);
      if (payload && visit({next, segment, *payload})) {
        offset += RecordHead::kBytes + payload->size();
        continue;
      }
      LogEnd end{kRefused, next, folder.path_of(segment) + " at byte " + std::to_string(offset)};
      if (!payload) judge_end(folder, reader, offset, later, &end);
      return end;
    }
  }
}

}  // namespace dyno
