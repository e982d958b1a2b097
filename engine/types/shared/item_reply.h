// SPDX-License-Identifier: Apache-2.0
//
// Writes items of packed collections to replies.
#pragma once

#include "engine/types/shared/packed.h"
#include "protocol/resp_reply.h"

namespace dyno {

// HRANDFIELD and SRANDMEMBER can request any number of repetitions; larger replies are refused.
inline constexpr size_t kRepeatedReplyBytesMax = 256 * 1024 * 1024;

// Writes a field, value or member, never a score, as a bulk string.
inline void reply_item(Reply& reply, const packed::Item& item) {
  if (item.kind == packed::Item::Kind::kInteger) {
    reply.bulk_int(item.integer);
  } else {
    reply.bulk(item.text);
  }
}

}  // namespace dyno
