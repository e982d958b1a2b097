// SPDX-License-Identifier: Apache-2.0
#include "engine/script/script_trace.h"

#include <xxhash.h>

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

constexpr size_t kCallHeadBytes = 2 * sizeof(uint64_t) + sizeof(uint32_t);

uint64_t hash_of_call(Args args) {
  uint64_t hash = 0;
  for (const std::string_view word : args) {
    hash = XXH3_64bits_withSeed(word.data(), word.size(), hash);
  }
  return hash;
}

}  // namespace

void ScriptTrace::begin(uint64_t random) {
  bytes_.clear();
  BodyWriter writer(&bytes_);
  writer(random);
}

void ScriptTrace::add(Args args, Call call) {
  uint64_t hash = hash_of_call(args);
  auto db = static_cast<uint32_t>(call.db);
  uint64_t size = call.reply.size();
  BodyWriter writer(&bytes_);
  writer(hash, db, size);
  bytes_ += call.reply;
}

void ScriptTrace::leave(bool has_effects) {
  has_left_ = true;
  has_effects ? on_leave_() : bytes_.clear();
}

uint64_t ScriptTrace::begin_replay() {
  uint64_t random = 0;
  BodyReader reader(bytes_);
  reader(random);
  read_ = sizeof random;
  return random;
}

std::optional<ScriptTrace::Call> ScriptTrace::replay(Args args) {
  const std::string_view rest = std::string_view(bytes_).substr(read_);
  uint64_t hash = 0;
  uint32_t db = 0;
  uint64_t size = 0;
  BodyReader reader(rest);
  reader(hash, db, size);
  if (!reader.is_good() || hash != hash_of_call(args) || db >= kDatabaseCount ||
      size > rest.size() - kCallHeadBytes) {
    return std::nullopt;
  }
  read_ += kCallHeadBytes + size;
  return Call{static_cast<int>(db), rest.substr(kCallHeadBytes, size)};
}

}  // namespace dyno
