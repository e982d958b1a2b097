// SPDX-License-Identifier: Apache-2.0
//
// Internals of Origin, included only by its own files: what a thread's running command has written
// so far, and the translation of one effect into facts.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/key_edits.h"
#include "engine/replica/log_rewrites.h"
#include "engine/replica/origin.h"

namespace dyno {

// What a thread's running command has written so far.
struct Origin::Pending {
  struct TokenFrame {
    Token token = 0;
    Stamp stamp = 0;
    bool is_overdue = false;  // It has passed up a Cut::kRatherNot.
    FrameWriter frame;
  };
  // Whether a full frame ends before a fact.
  enum class Cut : uint8_t { kYes, kRatherNot, kNo };

  int64_t now_ms = 0;
  Stamp stamp = 0;
  uint32_t next_item = 0;
  std::vector<TokenFrame> frames;  // The first `frame_count` are in use.
  size_t frame_count = 0;
  size_t closed_count = 0;  // The first ones take no more facts, which would overtake the others.
  size_t full_bytes = kFullFrameBytes;
  // The token's latest frame, counted from 1. Used only if there are more than a few frames.
  std::unordered_map<Token, size_t> places;
  // Frames that a flush has handed on. They are logged with the rest: a crash leaves all or none.
  std::vector<std::string> sealed;
  bool has_evicted_undoable = false;       // A key of an undo log.
  bool has_sealed = false;                 // Even without a log.
  std::vector<std::string_view> finished;  // Used while the frames are handed on.
  LogRewrites rewrites;
  // The key whose elements are being written: one command may write a million.
  std::string key;
  KeyHash hash{};
  std::optional<KeyState> state;

  [[nodiscard]] bool is_open(int db, std::string_view name) const {
    return state && state->record().db == db && key == name;
  }
  // A deadline belongs to what was written just before.
  [[nodiscard]] static Cut cut_before(EffectKind kind) {
    const bool is_deadline = kind == EffectKind::kDeadline || kind == EffectKind::kFieldDeadline ||
                             kind == EffectKind::kMemberDeadline;
    return is_deadline ? Cut::kRatherNot : Cut::kYes;
  }
  void close();
  // The command's stamp; draws a new one if that is not later than `after`.
  Stamp stamp_after(Replica& replica, Stamp after);
  // The frame for facts of keys with this token.
  FrameWriter& frame(Token token, Cut cut);
  // Called when the frames have been handed on.
  void clear_frames();
};

// Translates one effect into facts.
class Origin::Write {
 public:
  Write(Replica& replica, const Effect& effect, KeyHash hash, KeyState& state,
        KeyEdits* edits = nullptr)
      : replica_(replica),
        effect_(effect),
        hash_(hash),
        state_(state),
        edits_(edits),
        cut_(Pending::cut_before(effect.kind)) {}

  void run();
  // Whether a removal of the key tells what it has observed before itself.
  [[nodiscard]] bool observes_first() const;
  // A write at `stamp` has seen all increments of the key's counters, or of those of one type.
  void observe_counters(Stamp stamp, std::optional<Type> only = {});

 private:
  using Cut = Pending::Cut;

  Stamp stamp_after(Stamp after) { return pending().stamp_after(replica_, after); }
  void emit(const Fact& fact) {
    pending().frame(hash_.token, std::exchange(cut_, Cut::kNo)).add(effect_.db, effect_.key, fact);
  }
  // For one of any number of facts.
  void emit_apart(const Fact& fact) {
    cut_ = Cut::kYes;
    emit(fact);
  }
  void emit_observed(std::string_view element, const SharedCounter& counter, Stamp stamp);
  void observe(std::string_view element, SharedCounter& counter, Stamp stamp);
  void emit_total(std::string_view element, Type type, const Total& total);
  [[nodiscard]] ElementHash element_hash() const { return state_.element_hash(effect_.element); }

  void keep_element();
  void translate();
  void claim(Type type, Stamp stamp);
  void clear(Stamp stamp);
  void set_string();
  void patch_string();
  void raise_registers();
  void put_value(std::string_view bytes, Stamp stamp, Stamp prev);
  void put_element(Type type, FactKind kind);
  void erase_element(Type type, FactKind kind);
  // These are also for the members of a set.
  [[nodiscard]] Type timed_type() const;
  void expire_field();
  void set_field_deadline();
  void emit_field_deadline(Stamp stamp, int64_t deadline_ms);
  void drop_field_deadline();
  void end_field_deadline(Stamp stamp);
  void revive_field();
  // The latest stamp of a deadline of the field.
  [[nodiscard]] Stamp field_deadline_stamp() const;
  void increment(Type type, std::string_view element);
  [[nodiscard]] SharedCounter& make_counter(Type type, std::string_view element);
  [[nodiscard]] Amount rounded_amount(Type type, std::string_view element,
                                      const SharedCounter& counter, Actor actor);
  void put_field_sum();
  void put_sum(Type type, const SharedCounter* counter);
  void write_back(Type type, std::string_view element, const SharedCounter& counter);
  void insert_item();
  void insert_in_middle(size_t position);
  void push_through(size_t position);
  void push_item(bool head, std::string_view value, Stamp stamp);
  void put_item(const ItemId& id, std::string_view value, Stamp stamp);
  // Gives the fact for each run of the items to `tell`.
  void erase_items(size_t position, size_t count, Stamp stamp, const KeyState::Tell& tell);
  void set_item();
  // key_parts.cc
  class OfParts;
  void write_parts();
  void end_deadline();
  void come_alive();
  void revive();
  [[nodiscard]] bool ends_key() const;
  void set_deadline();
  [[nodiscard]] static bool is_overtaken(int64_t deadline_ms);
  void delay_deadline();
  void delay_field_deadline();
  void follow_blessing();
  void evict();

  Replica& replica_;
  const Effect& effect_;
  KeyHash hash_;
  KeyState& state_;
  KeyEdits* const edits_;  // Null unless the write may have to be undone by them.
  Cut cut_;                // Before the next fact.
};

}  // namespace dyno
