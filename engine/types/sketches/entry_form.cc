// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sketches/entry_form.h"

#include "engine/execution/before_change.h"
#include "engine/types/data_type.h"
#include "engine/types/sketches/cell_list.h"
#include "engine/types/sketches/editor.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno::sketches {
namespace {

constexpr uint16_t kExactVersion = 1023;

Entry* entry_of(Type type, int db, std::string_view name, bool has_deadline,
                std::unique_ptr<Sketch> sketch) {
  Entry* entry = Entry::make(type, Encoding::kLarge, db, name, has_deadline, sizeof(void*));
  entry->set_large(sketch.release());
  return entry;
}

void destroy(Entry* entry) {
  delete &sketch_in(entry);
}

bool destroy_some(Entry* entry, size_t budget) {
  if (!sketch_in(entry).drop_some(budget)) return false;
  destroy(entry);
  return true;
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  Entry* fresh = entry_of(entry->type(), db, name, entry->has_deadline(), sketch_in(entry).copy());
  if (entry->has_deadline()) fresh->set_deadline(entry->deadline());
  return fresh;
}

size_t memory_bytes(const Entry* entry, size_t /*samples*/) {
  return memory::usable_bytes(entry) + sketch_in(entry).memory_bytes();
}

void record_creation(Key& key) {
  key.record(EffectKind::kPart, {}, {}, 0, static_cast<int64_t>(Change::kCreated));
}

void record(Key& key) {
  record_creation(key);
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

std::unique_ptr<Sketch> load_exactly(const Kind& kind, ModuleReader& reader) {
  Shape shape;
  for (uint64_t& number : shape) number = reader.take_unsigned();
  const Stamp born = reader.take_unsigned();
  const std::optional<Extent> extent = kind.extent(shape);
  if (!extent) return nullptr;
  auto sketch = std::make_unique<Sketch>(shape, born);
  for (std::string list = reader.take_string(); !list.empty(); list = reader.take_string()) {
    if (!is_valid_list(list, born, *extent, 0, kStampTopBit - 1)) return nullptr;
    for_each_listed(list, born, [&](const Cell& cell) { sketch->put(cell); });
  }
  return sketch;
}

}  // namespace

const ValueOps kValueOps{
    .length = [](const Entry* entry) { return 1 + sketch_in(entry).pages(); },
    .value_bytes = [](const Entry*) { return sizeof(void*); },
    .destroy = destroy,
    .destroy_some = destroy_some,
    .copy = copy,
    .encoding_name = [](const Entry*) { return std::string_view("raw"); },
    .memory_bytes = memory_bytes,
    .record = record,
};

void put_sketch(Key& key, Type type, std::unique_ptr<Sketch> sketch) {
  key.put(entry_of(type, key.db(), key.name(), false, std::move(sketch)));
}

OwnedEntry load_entry(const Kind& kind, std::string_view* bytes, uint64_t string_bytes_max) {
  ModuleReader reader(bytes, string_bytes_max);
  std::unique_ptr<Sketch> sketch =
      reader.version() == kExactVersion ? load_exactly(kind, reader) : kind.load(reader);
  if (sketch == nullptr || !reader.finish()) return nullptr;
  return OwnedEntry(entry_of(kind.type, 0, {}, false, std::move(sketch)));
}

void save_entry_exactly(const Kind& kind, const Entry* entry, std::string* out) {
  const Sketch& sketch = sketch_in(entry);
  ModuleWriter writer(kind.name, kExactVersion, out);
  for (const uint64_t number : sketch.shape()) writer.put_unsigned(number);
  writer.put_unsigned(sketch.born());
  std::string list;
  sketch.for_each(0, [&](const Cell& cell) {
    if (list.size() >= kListBytes) writer.put_string(std::exchange(list, {}));
    append_cell(&list, cell, sketch.born());
    return true;
  });
  if (!list.empty()) writer.put_string(list);
  writer.put_string({});
  static_cast<void>(writer.finish());
}

const Sketch* existing_sketch(Key& key, Type type, std::string_view if_missing) {
  if (!key.allows(type) || !(key.exists() || refuse(key.context(), if_missing))) return nullptr;
  return &sketch_in(key.entry());
}

bool store_sketch(Key& key, Type type, std::unique_ptr<Sketch> sketch) {
  if (key.exists()) {
    if (BeforeChange* before = BeforeChange::of(key)) before->will_replace(key);
    sketch_in(key.entry()) = std::move(*sketch);
  } else {
    if (!may_create(key.context(), type)) return false;
    put_sketch(key, type, std::move(sketch));
  }
  record_creation(key);
  return true;
}

void store_and_confirm(Key& key, Type type, std::unique_ptr<Sketch> sketch) {
  if (!store_sketch(key, type, std::move(sketch))) return;
  key.changed();
  key.context().reply.ok();
}

bool refuse(Context& context, std::string_view error) {
  context.error(error);
  return false;
}

bool refuse_arity(Context& context) {
  const std::string name = to_lower(context.spec->name);
  return refuse(context, "ERR wrong number of arguments for '" + name + "' command");
}

std::optional<int64_t> read_in_range(Context& context, std::string_view text, int64_t least,
                                     int64_t most, std::string_view error) {
  const std::optional<int64_t> number = parse_int64(text);
  if (number && *number >= least && *number <= most) return number;
  context.error(error);
  return std::nullopt;
}

void reply_figures(Context& context,
                   std::initializer_list<std::pair<std::string_view, uint64_t>> figures) {
  context.reply.map(figures.size());
  for (const auto& [name, figure] : figures) {
    context.reply.simple(name);
    context.reply.integer(static_cast<int64_t>(figure));
  }
}

}  // namespace dyno::sketches
