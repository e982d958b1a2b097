// SPDX-License-Identifier: Apache-2.0
//
// Turns the bytes of one link into messages, in order. One that cannot be handled yet is held, and
// most others wait behind it (held_message.h). It is tried again at the next read().
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/check.h"
#include "protocol/peer_message.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"

namespace dyno {

// What has become of a message. A later one of these outweighs an earlier.
enum class Delivery : uint8_t {
  kDone,
  kAwaitsDisk,
  kAwaitsTurn,  // It takes too long for this turn, or needs an epoch that is not installed yet.
  kEndsLink,
};

class LinkReader {
 public:
  struct Attempt {
    bool is_repeated = false;  // The message may have been handled in part.
    int64_t waited_us = 0;
  };
  enum class Stop : uint8_t { kNeedsBytes, kFull, kBroken, kEnded };
  struct Result {
    Stop stop = Stop::kNeedsBytes;
    size_t taken = 0;          // The other bytes are to be passed in again, if the link goes on.
    bool awaits_disk = false;  // The first held message does.
    uint64_t newly_held = 0;   // Messages that have begun to wait for the disk.
  };

  // A connection begins.
  void open() { decoder_ = std::make_unique<PeerDecoder>(); }
  void drop_held() { held_.clear(); }
  void allow_compressed() { decoder_->allow_compressed(); }

  // Calls `arrived(message)` once for each message, and `handle(message, attempt)` when it is its
  // turn. A handler that calls drop_held() must return kEndsLink.
  [[nodiscard]] Result read(Now now, std::string_view bytes, const auto& arrived,
                            const auto& handle);
  // After kBroken.
  [[nodiscard]] std::string error() const { return decoder_->error(); }

  // Whether the bytes are more than what was left the last time.
  [[nodiscard]] bool has_grown(std::string_view bytes) const { return bytes.size() > left_bytes_; }
  void note_left(size_t bytes) { left_bytes_ = bytes; }
  // A message is arriving that is so large that heartbeats wait behind it.
  [[nodiscard]] bool is_amid_large() const {
    constexpr size_t kLargeBytes = size_t{512} << 10;
    return decoder_->partial_bytes() + left_bytes_ > kLargeBytes;
  }
  [[nodiscard]] HeldMessages& held() { return held_; }
  [[nodiscard]] const HeldMessages& held() const { return held_; }

 private:
  std::unique_ptr<PeerDecoder> decoder_;
  HeldMessages held_;
  size_t left_bytes_ = 0;
};

LinkReader::Result LinkReader::read(Now now, std::string_view bytes, const auto& arrived,
                                    const auto& handle) {
  DYNO_CHECK(decoder_ != nullptr);
  Result result;
  std::string_view rest = bytes;
  const auto stop = [&](Stop why) {
    result.stop = why;
    result.taken = bytes.size() - (why == Stop::kBroken || why == Stop::kEnded ? 0 : rest.size());
    return result;
  };
  PeerMessage message;
  bool waits = false;  // The first held message still has to wait.
  while (true) {
    const bool is_held = !held_.empty() && !waits;
    Attempt attempt;
    if (is_held) {
      message = held_.try_first(&attempt.is_repeated);
      attempt.waited_us = now.mono_us - held_.since_us();
    } else {
      if (held_.is_full()) return stop(Stop::kFull);
      const PeerDecoder::Result decoded = decoder_->next(&rest, &message);
      if (decoded == PeerDecoder::Result::kNeedMore) return stop(Stop::kNeedsBytes);
      if (decoded == PeerDecoder::Result::kBroken) return stop(Stop::kBroken);
      arrived(message);
      if (waits && !held_.is_passed_by(message.kind)) {
        held_.push(now, message, /*tried=*/false);
        continue;
      }
    }
    const Delivery delivery = handle(message, attempt);
    if (delivery == Delivery::kEndsLink) return stop(Stop::kEnded);
    if (delivery == Delivery::kDone) {
      if (is_held) held_.pop();
      continue;
    }
    if (!is_held) held_.push(now, message, /*tried=*/true);
    waits = true;
    result.awaits_disk = delivery == Delivery::kAwaitsDisk;
    if (result.awaits_disk && !attempt.is_repeated) ++result.newly_held;
  }
}

// A delivery on a link that another node has dialed, with the reason if it ends the link.
struct Handling {
  Delivery delivery = Delivery::kDone;
  std::string reason = {};

  [[nodiscard]] static Handling end(std::string why) {
    return {Delivery::kEndsLink, std::move(why)};
  }
};

}  // namespace dyno
