// SPDX-License-Identifier: Apache-2.0
#include "src/feed/key_commands.h"

#include <cmath>
#include <utility>

#include "engine/base/held_deadline.h"
#include "engine/execution/command.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/value.h"
#include "engine/types/data_type.h"
#include "engine/types/hash/hash.h"
#include "engine/types/list/list.h"
#include "engine/types/redis_bloom.h"
#include "engine/types/sketches/entry_form.h"
#include "engine/types/sparse/cell_key.h"
#include "engine/types/stream/stream_part.h"
#include "engine/types/timeseries/entry_form.h"
#include "engine/types/top_k/heavy_keeper.h"
#include "protocol/number.h"

namespace dyno {
namespace {

std::string_view command_name_of(const Key& key) {
  const CommandSpec* spec = key.context().spec;
  return spec == nullptr ? std::string_view() : spec->name;
}

void append_count_line(std::string* out, char kind, size_t count) {
  *out += kind;
  append_int64(*out, static_cast<int64_t>(count));
  *out += "\r\n";
}

std::string deadline_text(const Effect& effect) {
  return std::to_string(released_deadline(effect.position));
}

bool is_small_top_k(const Key& key) {
  constexpr uint64_t kBytesMax = uint64_t{4} << 20;
  constexpr uint64_t kLeaderBytes = 32;
  const sketches::Extent extent =
      top_k::extent_of(sketches::sketch_in(key.entry()).shape()).value();
  return extent.table_bytes + extent.texts * kLeaderBytes <= kBytesMax;
}

}  // namespace

void KeyCommands::clear() {
  constexpr size_t kKeptBytes = size_t{16} << 10;
  for (std::string* text : {&closed_, &open_}) {
    text->capacity() > kKeptBytes ? std::string().swap(*text) : text->clear();
  }
  open_count_ = 0;
  open_name_ = {};
  keeps_deadline_ = needs_value_ = is_of_module_ = may_diverge_ = is_erased_ = is_repeated_ = false;
}

std::string_view KeyCommands::finish() {
  close();
  return closed_;
}

void KeyCommands::close() {
  if (std::exchange(keeps_deadline_, false)) extend({"KEEPTTL"});
  if (open_count_ != 0) append_count_line(&closed_, '*', std::exchange(open_count_, 0));
  closed_ += open_;
  open_.clear();
  open_name_ = {};
}

void KeyCommands::extend(WordList words) {
  for (const std::string_view word : words) {
    append_count_line(&open_, '$', word.size());
    open_.append(word).append("\r\n");
  }
  open_count_ += words.size();
}

void KeyCommands::begin(WordList words) {
  close();
  extend(words);
}

void KeyCommands::join(std::string_view name, std::string_view key, WordList arguments) {
  constexpr size_t kWordsMax = 1024;
  if (open_name_ != name || open_count_ >= kWordsMax) begin({name, key});
  open_name_ = name;
  extend(arguments);
}

void KeyCommands::repeat(const Key& key) {
  if (std::exchange(is_repeated_, true)) return;
  close();
  for (const std::string_view word : key.context().args) extend({word});
}

void KeyCommands::add(const Effect& effect, Key* key, uint64_t command) {
  using enum EffectKind;
  if (std::exchange(command_, command) != command) is_erased_ = is_repeated_ = false;
  const EffectKind kind = effect.kind;
  if (kind == kErase || kind == kExpired || kind == kEvicted) {
    clear();
    is_erased_ = kind == kErase;
    return begin({"DEL", effect.key});
  }
  // RENAME, RESTORE and their kin record all elements of the new value.
  needs_value_ |= kind == kString ? is_of_module_ : is_erased_ && kind != kDeadline;
  // DEL would end the blessing that the new value has kept.
  needs_value_ |= kind == kString && is_erased_ && key->is_blessed();
  if (needs_value_) return;
  switch (kind) {
    case kEmptied:
      // Another server may still have elements that have expired. Only large sets have any.
      if (key->is(Type::kHash) ||
          (key->is(Type::kSet) && key->entry()->encoding() == Encoding::kLarge))
        begin({"DEL", effect.key});
      return;
    case kDeadline:
      return add_deadline(effect);
    case kBlessing:
      return begin({"BLESS", effect.count != 0 ? "SET" : "CLEAR", effect.key, kNoEvict});
    case kString:
    case kIncrement:
      begin({"SET", effect.key, effect.element});
      open_name_ = "SET";
      keeps_deadline_ = key->deadline() >= 0;
      return;
    case kPatch:
      return add_patch(effect);
    case kRegisters:
      needs_value_ = command_name_of(*key) != "PFADD";
      return repeat(*key);
    case kFieldIncrement:
      if (next_element_deadline(key->entry()) != kNoDeadline) {
        return begin(
            {"HSETEX", effect.key, "KEEPTTL", "FIELDS", "1", effect.element, effect.value});
      }
      [[fallthrough]];
    case kField:
      return join("HSET", effect.key, {effect.element, effect.value});
    case kFieldErase:
    case kFieldExpired:
      return join("HDEL", effect.key, {effect.element});
    case kFieldDeadline:
      if (effect.position < 0) begin({"HPERSIST", effect.key});
      if (effect.position >= 0) begin({"HPEXPIREAT", effect.key, deadline_text(effect)});
      return extend({"FIELDS", "1", effect.element});
    case kMember:
      return join("SADD", effect.key, {effect.element});
    case kMemberErase:
    case kMemberExpired:
      return join("SREM", effect.key, {effect.element});
    case kMemberDeadline:
      if (effect.position < 0) begin({"SPERSIST", effect.key});
      if (effect.position >= 0) begin({"SPEXPIREAT", effect.key, deadline_text(effect)});
      return extend({"MEMBERS", "1", effect.element});
    case kScore:
    case kScoreIncrement:
      return join("ZADD", effect.key, {format_double(effect.score), effect.element});
    case kScoreErase:
      return join("ZREM", effect.key, {effect.element});
    case kListInsert:
    case kListSet:
    case kListErase:
      return add_to_list(effect, *key);
    default:
      return add_part(effect, *key);
  }
}

void KeyCommands::add_deadline(const Effect& effect) {
  if (open_name_ != "SET") {
    if (effect.position < 0) return begin({"PERSIST", effect.key});
    return begin({"PEXPIREAT", effect.key, deadline_text(effect)});
  }
  keeps_deadline_ = false;
  if (effect.position >= 0) extend({"PXAT", deadline_text(effect)});
  close();
}

// SETRANGE without bytes neither creates a string nor makes it longer.
void KeyCommands::add_patch(const Effect& effect) {
  if (!effect.element.empty()) {
    begin({"SETRANGE", effect.key, std::to_string(effect.position), effect.element});
  } else if (effect.position == 0) {
    begin({"APPEND", effect.key, ""});
  } else {
    begin({"BITFIELD", effect.key, "INCRBY", "u1", std::to_string(8 * effect.position - 1), "0"});
  }
}

void KeyCommands::add_to_list(const Effect& effect, Key& key) {
  const std::string_view command = command_name_of(key);
  if (command == "LINSERT" || command == "LREM") return repeat(key);
  if (effect.kind == EffectKind::kListSet) {
    return begin({"LSET", effect.key, std::to_string(effect.position), effect.element});
  }
  const bool is_at_head = effect.position == 0;
  if (effect.kind == EffectKind::kListInsert) {
    return join(is_at_head ? "LPUSH" : "RPUSH", effect.key, {effect.element});
  }
  needs_value_ = !is_at_head && !std::cmp_equal(effect.position + effect.count, List(key).size());
  begin({is_at_head ? "LPOP" : "RPOP", effect.key});
  if (effect.count > 1) extend({std::to_string(effect.count)});
}

// Only its type can read such an effect, so the command is repeated, as Redis does. But not for a
// new filter or sketch: it may come from settings, or from other keys.
void KeyCommands::add_part(const Effect& effect, Key& key) {
  const std::string_view command = command_name_of(key);
  if (effect.type == Type::kStream) return add_to_stream(effect, command);
  is_of_module_ = is_added(effect.type);
  if (effect.type == timeseries::kTimeSeries) return add_to_series(effect, key);
  // A new bitmap is sparse by a setting, which the other server need not have.
  const bool edits_bitmap =
      (command == "SETBIT" || command == "BITFIELD") && !sparse::is_creation(effect);
  if (edits_bitmap || command.starts_with("AR")) return repeat(key);
  const bool edits_document = command.starts_with("JSON.") && command != "JSON.MSET";
  const bool fills_filter = is_of_redis_bloom(effect.type) && effect.count != 0;
  needs_value_ = !edits_document && !fills_filter;
  if (command == "VADD" || command == "VREM" || command == "VSETATTR") needs_value_ = false;
  if (command.starts_with("FT.SUG")) needs_value_ = false;
  if (!needs_value_) repeat(key);
  if (!needs_value_ && effect.type == top_k::kTopK) may_diverge_ = is_small_top_k(key);
}

// The other server trims the series, and follows its rules, by itself.
void KeyCommands::add_to_series(const Effect& effect, const Key& key) {
  using timeseries::Change;
  const auto change = static_cast<Change>(effect.count);
  const std::string time = std::to_string(effect.position);
  if (change == Change::kSample) {
    // LAST is subject to IGNORE, and keeps a number in place of NaN. No sample may be infinite.
    const bool may_ignore = timeseries::series_in(key.entry()).settings().ignore_value != 0;
    needs_value_ =
        std::isinf(effect.score) || (!effect.is_new && (may_ignore || std::isnan(effect.score)));
    begin({"TS.ADD", effect.key, time, format_double(effect.score), "ON_DUPLICATE",
           effect.is_new ? "FIRST" : "LAST"});
  } else if (change == Change::kErased) {
    begin({"TS.DEL", effect.key, time, std::to_string(timeseries::range_of(effect).last)});
  } else if (change != Change::kTrimmed) {
    needs_value_ = change == Change::kCreated ||
                   effect.position != static_cast<int64_t>(timeseries::Section::kDebts);
  }
}

void KeyCommands::add_to_stream(const Effect& effect, std::string_view command) {
  using Kind = StreamPart::Kind;
  const StreamPart part = StreamPart::read(effect.element).value();
  const std::string_view name = effect.key;
  const bool erases = effect.kind == EffectKind::kPartErase;
  if (effect.kind == EffectKind::kPartTrim) {
    const std::optional<StreamId> kept = part.id.next();
    return begin({"XTRIM", name, kept ? "MINID" : "MAXLEN", kept ? kept->text() : "0"});
  }
  switch (part.kind) {
    case Kind::kHead: {
      // The other commands keep the head themselves.
      if (command != "XSETID") return;
      const StreamHead head = read_stream_head(effect.value).value();
      return begin({"XSETID", name, head.last_id.text(), "ENTRIESADDED",
                    std::to_string(head.entries_added), "MAXDELETEDID",
                    head.max_deleted_id.text()});
    }
    case Kind::kEntry:
      if (erases) return join("XDEL", name, {part.id.text()});
      begin({"XADD", name, part.id.text()});
      for (PartParser fields(effect.value); fields.has_more();) extend({fields.bytes()});
      return;
    case Kind::kPosition: {
      if (erases) return begin({"XGROUP", "DESTROY", name, part.group});
      const GroupPosition position = read_group_position(effect.value).value();
      const bool creates = command == "XGROUP|CREATE";
      begin({"XGROUP", creates ? "CREATE" : "SETID", name, part.group, position.last_id.text()});
      if (creates) extend({"MKSTREAM"});
      return extend({"ENTRIESREAD", std::to_string(position.entries_read)});
    }
    case Kind::kConsumer:
      return begin(
          {"XGROUP", erases ? "DELCONSUMER" : "CREATECONSUMER", name, part.group, part.consumer});
    case Kind::kProducers: {
      if (command != "XCFGSET") return;
      const ProducerHead head = read_producer_head(effect.value).value();
      return begin({"XCFGSET", name, "IDMP-DURATION", std::to_string(head.seconds), "IDMP-MAXSIZE",
                    std::to_string(head.messages)});
    }
    case Kind::kMessage:
      // The other server forgets messages by itself.
      if (erases) return;
      return begin({"XIDMPRECORD", name, part.group, part.consumer,
                    read_message_id(effect.value).value().text()});
    case Kind::kPending: {
      if (erases) return begin({"XACK", name, part.group, part.id.text()});
      const PendingValue pending = read_pending_value(effect.value).value();
      if (pending.is_released) {
        return begin({"XNACK", name, part.group, "FAIL", "IDS", "1", part.id.text(), "RETRYCOUNT",
                      std::to_string(pending.deliveries), "FORCE"});
      }
      return begin({"XCLAIM", name, part.group, pending.consumer, "0", part.id.text(), "TIME",
                    std::to_string(pending.delivered_ms), "RETRYCOUNT",
                    std::to_string(pending.deliveries), "FORCE", "JUSTID"});
    }
  }
}

}  // namespace dyno
