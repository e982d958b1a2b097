// SPDX-License-Identifier: Apache-2.0
//
// What the engine knows of transactions over several nodes (ring/transactions/): they lock keys
// between commands, and their scripts call commands that run elsewhere.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "engine/execution/session.h"
#include "protocol/resp_reply.h"
#include "protocol/token.h"

namespace dyno {

// Thread-safe. Asked while the slots of the keys are locked, so a transaction that is granted its
// lock after the answer finds the command done.
class KeyLocks {
 public:
  virtual ~KeyLocks() = default;

  // False: no key is locked.
  [[nodiscard]] virtual bool has_any() const = 0;
  // Grows whenever a command that was held up may be able to run.
  [[nodiscard]] virtual uint64_t epoch() const = 0;
  // Whether a command on keys with these tokens has to wait. It then goes before later locks.
  [[nodiscard]] virtual bool holds_up(std::span<const Token> tokens, bool writes) = 0;
  // The same for one that reads all keys of a slot, if it `waits`.
  [[nodiscard]] virtual bool holds_up_slot(SlotIndex slot, bool waits) = 0;
  [[nodiscard]] virtual bool is_locked(Token token) const = 0;
  // A command writes several keys in these slots, or in any if there are none.
  virtual AtomicWrite note_atomic_write(std::span<const SlotIndex> slots) = 0;
};

// Says whether a replica may answer a read that would otherwise go to another node.
class ReadPermit {
 public:
  // As Session::awaits_lock: the command has not run, and is to come again at once.
  static constexpr uint64_t kRefused = UINT64_MAX;

  // Asked while the slots are locked. Nothing: no. Otherwise yes, unless one of the keys, or a
  // part of it, expires by the time that is returned.
  [[nodiscard]] virtual std::optional<int64_t> horizon_ms(int64_t now_ms) const = 0;

 protected:
  ~ReadPermit() = default;
};

// Runs the commands of a script that holds no slot.
class RemoteCalls {
 public:
  virtual ~RemoteCalls() = default;

  // Appends the reply. False: the script must be aborted without one.
  [[nodiscard]] virtual bool call(const CommandSpec& spec, Args args, Reply& reply) = 0;
};

}  // namespace dyno
