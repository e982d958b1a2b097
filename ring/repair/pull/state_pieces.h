// SPDX-License-Identifier: Apache-2.0
//
// Puts together a state that cannot be divided, such as a long string, which the peer keeps and
// sends in pieces. It may be merged if they all came within the time of one answer, or if it was
// still the key's state when the last piece was sent. If it has changed, the difference comes in
// place of that piece.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"

namespace dyno {

class StatePieces {
 public:
  // Appends the extensions by which a pull asks for the next piece, or accepts a first one.
  void ask(Now now, int64_t answer_max_us, std::string* extensions);
  // Takes a piece or a difference, or drops the pieces if the answer has neither. False: it does
  // not fit. The same answer may be passed in again.
  [[nodiscard]] bool take(const PullAnswer& answer, int64_t asked_us);
  void clear();

  [[nodiscard]] bool is_begun() const { return last_.size != 0; }
  [[nodiscard]] bool has_all() const { return bytes_.size() == last_.size; }
  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  // The peer was not asked to confirm the state, which is therefore as old as begun_us().
  [[nodiscard]] bool is_unconfirmed() const { return is_recent_; }
  // When the first piece was asked for.
  [[nodiscard]] int64_t begun_us() const { return begun_us_; }

 private:
  // Adds a piece if it is the next one of that state, or the first of another.
  [[nodiscard]] bool take_piece(const StatePiece& next, std::string_view piece);
  // What a difference may give: a peer must have sent a good part of what it has this node
  // allocate.
  [[nodiscard]] size_t changed_bytes_max() const;

  StatePiece last_;
  std::string bytes_;
  int64_t begun_us_ = 0;
  bool is_recent_ = false;  // The last question said so: see Recent.
};

}  // namespace dyno
