// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/state_pieces.h"

#include <algorithm>

#include "protocol/compression.h"

namespace dyno {

size_t StatePieces::changed_bytes_max() const {
  return std::min<size_t>(4 * bytes_.size(), kBodyBytesMax);
}

void StatePieces::ask(Now now, int64_t answer_max_us, std::string* extensions) {
  StatePiece next{last_.state, bytes_.size(), last_.size};
  append_extension(kPieceTag, next, extensions);
  is_recent_ = is_begun() && now.mono_us - begun_us_ < answer_max_us / 2;
  Recent recent{is_recent_};
  if (is_recent_) append_extension(kRecentTag, recent, extensions);
  Difference accepted{changed_bytes_max()};
  if (accepted.size != 0) append_extension(kDifferenceTag, accepted, extensions);
}

bool StatePieces::take(const PullAnswer& answer, int64_t asked_us) {
  StatePiece next;
  Difference difference;
  if (!read_extension(answer.extensions, kPieceTag, &next) ||
      !read_extension(answer.extensions, kDifferenceTag, &difference)) {
    return false;
  }
  if (difference.size != 0) {
    if (difference.size > changed_bytes_max()) return false;
    if (has_all()) return true;
    last_.size = difference.size;
    return apply_difference(answer.states, difference.size, &bytes_);
  }
  if (next.size == 0) {
    clear();
    return true;
  }
  if (next.offset == 0) begun_us_ = asked_us;
  return take_piece(next, answer.states);
}

bool StatePieces::take_piece(const StatePiece& next, std::string_view piece) {
  if (next.size > kBodyBytesMax || piece.empty() || next.offset + piece.size() > next.size) {
    return false;
  }
  if (next.offset == 0) bytes_.clear();
  // The last piece is passed in again if it could not be merged yet.
  const bool is_there = next.state == last_.state && next.offset + piece.size() == bytes_.size();
  if (!is_there) {
    if (next.offset != bytes_.size() || (next.offset != 0 && next.state != last_.state))
      return false;
    bytes_ += piece;
  }
  last_ = next;
  return true;
}

void StatePieces::clear() {
  last_ = {};
  std::string().swap(bytes_);
}

}  // namespace dyno
