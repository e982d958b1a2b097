// SPDX-License-Identifier: Apache-2.0
//
// A heartbeat or its answer together with its extensions, and which of them go onto the wire.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/change_messages.h"
#include "protocol/peer_message.h"
#include "protocol/reach_messages.h"

namespace dyno {

struct FullHeartbeat {
  // False: the body is invalid. `head.extensions` points into it.
  [[nodiscard]] bool read(std::string_view body);
  // Appends the message; ignores `head.extensions`. `is_near`: the receiver is a replica in this
  // data center.
  void write(MessageKind kind, uint64_t id, bool is_near, std::string* out);

  Heartbeat head;
  Missing missing;
  Horizons horizons;  // Sent only if there is more than the sender's own.
  Birth birth;
  SoundUntil until;  // Only in answers.
  KnownNear known;   // Only to near replicas.
  GapList gaps;
  LevelChanges levels;
  PrimaryReport primary = {};
  Standing standing = {};
  Pace pace = {};           // Not in answers.
  NodeList unreached = {};  // Likewise.
  NodeList cut_off = {};    // Only in answers.
};

}  // namespace dyno
