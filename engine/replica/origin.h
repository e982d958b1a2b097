// SPDX-License-Identifier: Apache-2.0
//
// Turns what commands changed on this node into deltas: each effect gets the command's stamp and
// updates the key's replicated state, and the facts go to the sink when the command commits.
//
//   A command has one stamp. If it writes an element twice, it continues with a later one.
//   Effects that commit together on keys with one token make one frame. When any frame exceeds
//   1 MB, and at a flush, all begin anew. A replica may get only the first ones, if the node dies.
//   So frames end between elements, and what must not happen alone comes last: the end of the
//   deadline of counters, and the removal of items that are pushed again.
//   A sole writer (FrameSink) begins no counter: it records the result of an increment.
//   A write that replaces a counter states which increments it had seen.
//   A deadline that passes while a command writes under it is moved behind the command's stamp.
//   A patch of a string travels as the whole string if that has at most kWholeStringBytes, else as
//   the changed bytes.
//   An element inserted into a list gets an identity between those of its neighbours. If there is
//   none, it is pushed at the nearer end: the elements between are removed and pushed again.
#pragma once

#include <string_view>

#include "engine/keyspace/effect.h"
#include "engine/replica/key_state.h"
#include "engine/replica/replica.h"

namespace dyno {

struct KeyEdits;

// One per node. Each thread collects the effects of its own command.
class Origin final : public EffectRecorder {
 public:
  static constexpr size_t kWholeStringBytes = 1024;

  explicit Origin(Replica& replica) : replica_(replica) {}

  void record(const Effect& effect) override;
  void will_overwrite(int db, std::string_view key) override;
  [[nodiscard]] int64_t now_ms(int64_t unix_ms) override {
    const HybridClock& clock = replica_.clock();
    return clock.has_strayed() ? unix_ms : clock.latest_ms(unix_ms);
  }
  void begin_command(int64_t now_ms) override;
  void commit() override;
  [[nodiscard]] bool refuses_swap() const override { return true; }
  [[nodiscard]] std::string type_refusal(Type type) const override {
    return replica_.type_refusal ? replica_.type_refusal(type) : std::string();
  }
  [[nodiscard]] std::string version_refusal(uint16_t version,
                                            std::string_view things) const override {
    return replica_.version_refusal ? replica_.version_refusal(version, things) : std::string();
  }
  [[nodiscard]] uint8_t ring_rack() const override {
    return replica_.sink() == nullptr ? 0 : replica_.clock().rack();
  }

  // The key's state, if the calling thread's command has it open; else null.
  [[nodiscard]] static KeyState* open_state(int db, std::string_view key);

 private:
  class Write;
  struct Pending;

  // What the calling thread's command has written.
  static Pending& pending();
  // The key's state, which stays open until the command turns to another key, or ends.
  [[nodiscard]] KeyState& open(int db, std::string_view key);
  // Tells the undo logs that the effect concerns (undo_log.h). Returns the edits to which it has to
  // be added, if any.
  [[nodiscard]] KeyEdits* keep_undoable(const Effect& effect);
  // Records the effect if it is part of a SET of a plain string (plain_string.h).
  [[nodiscard]] bool record_plain(const Effect& effect, KeyHash hash, bool is_sum = false);
  // The same for a sole writer's increment of such a string.
  [[nodiscard]] bool record_plain_sum(const Effect& effect, KeyHash hash);
  // The same for a whole number that is added to a plain counter (plain_counter.h).
  [[nodiscard]] bool record_plain_increment(const Effect& effect, KeyHash hash);
  // The same for a field (plain_field.h), and for a push (plain_list.h).
  [[nodiscard]] bool record_plain_field(const Effect& effect, KeyHash hash);
  [[nodiscard]] bool record_plain_push(const Effect& effect);
  // Finishes the open frames, and gives them to the sink.
  void hand_on();
  // The same before the command commits: a flush may have a million, which would take hundreds of
  // megabytes while they are open.
  void seal();
  void flush(const Effect& effect);
  // False if the key is left until after the flush's frame.
  [[nodiscard]] bool observe_flushed(const NamedKey& key, Stamp stamp, bool is_before);

  Replica& replica_;
};

}  // namespace dyno
