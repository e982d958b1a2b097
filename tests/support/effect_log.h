// SPDX-License-Identifier: Apache-2.0
//
// Keeps effects in memory, and replays them into an empty keyspace through the families' mutators.
#pragma once

#include <cmath>
#include <string>
#include <vector>

#include "engine/execution/context.h"
#include "engine/keyspace/effect.h"
#include "engine/types/hash/hash.h"
#include "engine/types/list/list.h"
#include "engine/types/set/set.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_part.h"
#include "engine/types/string/sketch.h"
#include "engine/types/string/string.h"
#include "engine/types/zset/zset.h"
#include "tests/support/engine_client.h"

namespace dyno {

// Also checks that every effect is recorded within a command, and committed while its slot is still
// locked.
class EffectLog : public EffectRecorder {
 public:
  // The keyspace whose effects are recorded; must be set first.
  void set_source(Keyspace* source) { source_ = source; }

  void begin_command(int64_t) override { in_command_ = true; }
  void commit() override {
    for (; committed_ < records_.size(); ++committed_) {
      const Record& record = records_[committed_];
      SlotIndex slot = source_->hash(record.key).slot();
      DYNO_CHECK(source_->slot(slot).lock.is_locked());
    }
    in_command_ = false;
  }
  void record(const Effect& effect) override {
    DYNO_CHECK(in_command_);
    records_.push_back({effect, std::string(effect.key), std::string(effect.element),
                        std::string(effect.value), source_->is_blessed(effect.db, effect.key)});
  }

  [[nodiscard]] size_t size() const { return records_.size(); }

  [[nodiscard]] bool is_committed() const { return committed_ == records_.size() && !in_command_; }

  // Replays the first `count` effects into the target.
  void replay(EngineClient& target, size_t count) const {
    for (size_t i = 0; i < count; ++i) {
      const Record& record = records_[i];
      Effect effect = record.effect;
      effect.key = record.key;
      effect.element = record.element;
      effect.value = record.value;
      apply(target, effect, record.is_blessed);
    }
  }

 private:
  struct Record {
    Effect effect;
    std::string key;
    std::string element;
    std::string value;
    bool is_blessed;  // No effect tells that a new value has kept the blessing of the former.
  };

  static void apply(EngineClient& target, const Effect& effect, bool is_blessed) {
    ByteBuffer buffer;
    Reply reply(&buffer);
    // At time 0 nothing has expired, so deadlines are only stored.
    Context context{target.executor(), target.keyspace(), target.limits(), target.session(), reply};
    context.now_ms = 0;
    context.db = effect.db;
    if (effect.kind == EffectKind::kFlush) {
      target.keyspace().lock_all();
      for (uint32_t i = 0; i < kSlotCount && effect.db >= 0; ++i) {
        target.keyspace().flush_slot(target.keyspace().slot(static_cast<SlotIndex>(i)), effect.db);
      }
      if (effect.db < 0) target.keyspace().flush(-1, false);
      target.keyspace().unlock_all();
      return;
    }
    Slot& slot = target.keyspace().slot(target.keyspace().hash(effect.key).slot());
    slot.lock.lock();
    {
      Key key(context, effect.key, Key::Use::kPeek);
      apply_to(key, effect);
      if (is_blessed && key.exists()) key.set_blessed(true);
    }
    slot.lock.unlock();
    DYNO_CHECK(buffer.empty());
  }

  // What an effect implies about the state before it must hold for the copy, too.
  static void apply_to(Key& key, const Effect& effect) {
    switch (effect.kind) {
      case EffectKind::kErase:
        if (key.exists()) key.erase();
        break;
      case EffectKind::kExpired:
      case EffectKind::kEvicted:
        DYNO_CHECK(key.exists());
        key.erase();
        break;
      case EffectKind::kEmptied:
        // Its elements were removed one by one.
        DYNO_CHECK(!key.exists());
        break;
      case EffectKind::kIncrement:
        DYNO_CHECK(adds_up(key, effect));
        [[fallthrough]];
      case EffectKind::kString:
        DYNO_CHECK(effect.is_new == !key.exists());
        String(key).assign(effect.element, {DeadlineChange::Kind::kKeep});
        break;
      case EffectKind::kPatch:
        String(key).patch(static_cast<size_t>(effect.position), effect.element);
        break;
      case EffectKind::kRegisters:
        DYNO_CHECK(effect.is_new == !key.exists());
        raise_registers(key, effect.element);
        break;
      case EffectKind::kDeadline:
        if (effect.position >= 0 || key.deadline() >= 0) key.set_deadline(effect.position);
        break;
      case EffectKind::kField:
        DYNO_CHECK(effect.is_new == Hash(key).set(effect.element, effect.value));
        break;
      case EffectKind::kFieldIncrement:
        DYNO_CHECK(effect.is_new == !Hash(key).find(effect.element));
        Hash(key).add(effect.element, effect.value, effect.amount.part);
        break;
      case EffectKind::kFieldErase:
      case EffectKind::kFieldExpired:
        DYNO_CHECK(Hash(key).erase(effect.element));
        break;
      case EffectKind::kFieldDeadline:
        Hash(key).set_deadline(effect.element, effect.position);
        break;
      case EffectKind::kMember:
        DYNO_CHECK(effect.is_new == Set(key).add(effect.element));
        break;
      case EffectKind::kMemberErase:
      case EffectKind::kMemberExpired:
        DYNO_CHECK(Set(key).erase(effect.element));
        break;
      case EffectKind::kMemberDeadline:
        Set(key).set_deadline(effect.element, effect.position);
        break;
      case EffectKind::kBlessing:
        key.set_blessed(effect.count != 0);
        break;
      case EffectKind::kScore:
      case EffectKind::kScoreIncrement:
        put_score(key, effect);
        break;
      case EffectKind::kScoreErase:
        erase_score(key, effect.element);
        break;
      case EffectKind::kListInsert:
      case EffectKind::kListSet:
      case EffectKind::kListErase:
        apply_to_list(key, effect);
        break;
      case EffectKind::kPart:
        if (!key.exists()) Stream(key).create();
        put_stream_part(Stream(key).data(), effect);
        break;
      case EffectKind::kPartErase:
        erase_stream_part(Stream(key).data(), *StreamPart::read(effect.element));
        break;
      case EffectKind::kPartTrim:
        Stream(key).data().erase_through(StreamPart::read(effect.element)->id);
        break;
      case EffectKind::kFlush:
        break;
    }
  }

  // An integer counter must be its former value plus the amount. Floats are rounded and not
  // checked.
  static bool adds_up(Key& key, const Effect& effect) {
    if (effect.amount.part != 0) return true;
    String::Buffer buffer;
    auto before = key.exists() ? parse_int64(String(key).view(&buffer)) : 0;
    auto after = parse_int64(effect.element);
    return !before || !after || *before + effect.amount.whole == *after;
  }

  static void apply_to_list(Key& key, const Effect& effect) {
    List list(key);
    auto at = static_cast<size_t>(effect.position);
    if (effect.kind == EffectKind::kListErase) {
      list.erase(at, static_cast<size_t>(effect.count));
    } else if (effect.kind == EffectKind::kListSet) {
      list.set(at, effect.element);
    } else if (key.exists()) {
      list.insert(at, effect.element);
    } else {
      DYNO_CHECK(at == 0);
      list.push(ListEnd::kTail, effect.element);
    }
  }

  static void put_stream_part(StreamData& data, const Effect& effect) {
    const StreamPart part = *StreamPart::read(effect.element);
    StreamGroup* group = data.find_group(part.group);
    if (part.kind == StreamPart::Kind::kHead) {
      data.head = *read_stream_head(effect.value);
    } else if (part.kind == StreamPart::Kind::kEntry) {
      FieldsBuilder fields;
      DYNO_CHECK(read_entry_fields(effect.value, &fields));
      data.put(fields.item(part.id));
    } else if (part.kind == StreamPart::Kind::kPosition) {
      DYNO_CHECK(group != nullptr || effect.is_new);
      if (group == nullptr) group = &data.add_group(part.group);
      group->position = *read_group_position(effect.value);
    } else if (part.kind == StreamPart::Kind::kConsumer) {
      if (group->find_consumer(part.consumer) == nullptr) group->add_consumer(part.consumer, 0);
    } else if (part.kind == StreamPart::Kind::kProducers) {
      data.make_producers().head = *read_producer_head(effect.value);
    } else if (part.kind == StreamPart::Kind::kMessage) {
      data.make_producers().put({part.group, part.consumer}, *read_message_id(effect.value));
    } else {
      const auto [at_ms, deliveries, consumer, is_released] = *read_pending_value(effect.value);
      StreamConsumer* owner = is_released ? &group->nobody() : group->find_consumer(consumer);
      group->put_pending(part.id, {owner, at_ms, deliveries});
    }
  }

  static void erase_stream_part(StreamData& data, const StreamPart& part) {
    if (part.kind == StreamPart::Kind::kEntry) {
      DYNO_CHECK(data.erase(part.id));
      return;
    }
    if (part.kind == StreamPart::Kind::kMessage) {
      return data.make_producers().erase({part.group, part.consumer});
    }
    StreamGroup& group = *data.find_group(part.group);
    if (part.kind == StreamPart::Kind::kPending) {
      DYNO_CHECK(group.erase_pending(part.id) != nullptr);
    } else if (part.kind == StreamPart::Kind::kConsumer) {
      group.erase_consumer(*group.find_consumer(part.consumer));
    } else {
      DYNO_CHECK(group.consumers().empty());
      data.erase_group(group);
    }
  }

  static void put_score(Key& key, const Effect& effect) {
    ZSet set(key);
    set.expect(1, effect.element.size());
    auto place = set.find(effect.element);
    DYNO_CHECK(effect.is_new == !place.found);
    if (effect.kind == EffectKind::kScoreIncrement) {
      auto sum = static_cast<double>(place.score + effect.amount.part);
      DYNO_CHECK(std::abs(sum - effect.score) <= 1e-6 * std::abs(sum));
    }
    set.put(place, effect.element, effect.score);
  }

  static void erase_score(Key& key, std::string_view member) {
    ZSet set(key);
    auto place = set.find(member);
    DYNO_CHECK(place.found);
    set.erase(place, member);
  }

  static void raise_registers(Key& key, std::string_view registers) {
    String::Buffer buffer;
    std::string copy = key.exists() ? std::string(String(key).view(&buffer)) : sketch::empty();
    DYNO_CHECK(sketch::is_sketch(copy) && registers.size() % 3 == 0);
    for (size_t i = 0; i < registers.size(); i += 3) {
      auto byte = [&](size_t n) { return static_cast<uint8_t>(registers[i + n]); };
      sketch::Place place{byte(0) | uint32_t{byte(1)} << 8, byte(2)};
      auto bytes_max = static_cast<size_t>(key.context().limits.hyperloglog_sparse_bytes);
      DYNO_CHECK(sketch::raise(&copy, place, bytes_max) != sketch::Raised::kDamaged);
    }
    String(key).rewrite(copy);
  }

  std::vector<Record> records_;
  Keyspace* source_ = nullptr;
  size_t committed_ = 0;  // How many of the records are committed.
  bool in_command_ = false;
};

}  // namespace dyno
