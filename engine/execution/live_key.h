// SPDX-License-Identifier: Apache-2.0
//
// A key of the data set for code that is not a command: merging, repair, turning effects into
// deltas. The key's slot is locked. Records no effects.
#pragma once

#include <string_view>

#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "protocol/byte_buffer.h"

namespace dyno {

class LiveKey {
 public:
  LiveKey(Executor& executor, int db, std::string_view name, int64_t now_ms)
      : LiveKey(executor, db, name, executor.keyspace().hash(name), now_ms) {}
  LiveKey(Executor& executor, int db, std::string_view name, KeyHash hash, int64_t now_ms)
      : reply_(&nobody().unread),
        context_{executor, executor.keyspace(), executor.limits(), nobody().session, reply_},
        key_(prepare(db, name, hash, now_ms), name, Key::Use::kPeek, db) {}

  [[nodiscard]] Key& key() { return key_; }
  [[nodiscard]] Context& context() { return context_; }

 private:
  Context& prepare(int db, std::string_view name, KeyHash hash, int64_t now_ms) {
    context_.now_ms = now_ms;
    context_.db = db;
    context_.no_touch = true;
    context_.hashed_key = name;
    context_.hashed = hash;
    return context_;
  }

  // The session and reply buffer that a Context needs but nobody uses: one for each thread.
  struct Nobody {
    Session session;
    ByteBuffer unread;
  };
  static Nobody& nobody() {
    static thread_local Nobody nobody;
    return nobody;
  }

  Reply reply_;
  Context context_;
  Key key_;
};

}  // namespace dyno
