// SPDX-License-Identifier: Apache-2.0
//
// Top-k sketches as a data type: the commands TOPK.* of Redis, with its replies and errors.
#include <bit>

#include "engine/types/sketches/parts.h"
#include "engine/types/top_k/heavy_keeper.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno::top_k {
namespace {

using sketches::refuse_arity;

constexpr int64_t kIncrementMax = 100'000;
// The gap is in Redis' text.
constexpr std::string_view kBadIncrement =
    "TopK: increment must be an integer greater or equal to 0                            "
    "and smaller or equal to 100,000";

// Null after an error.
const Sketch* existing(Key& key) {
  return sketches::existing_sketch(key, kTopK, "TopK: key does not exist");
}

bool read_parameters(Context& c, Parameters* parameters) {
  const auto read = [&c](size_t at, std::string_view error, uint64_t* parameter) {
    const auto number = sketches::read_in_range(c, c.args[at], 1, UINT32_MAX, error);
    *parameter = static_cast<uint64_t>(number.value_or(0));
    return number.has_value();
  };
  if (!read(2, "TopK: invalid k", &parameters->k)) return false;
  if (c.args.size() == 3) return true;
  parameters->decay = parse_double(c.args[5]).value_or(0);
  return read(3, "TopK: invalid width", &parameters->width) &&
         read(4, "TopK: invalid depth", &parameters->depth) &&
         ((parameters->decay > 0 && parameters->decay <= 1) ||
          sketches::refuse(c, "TopK: invalid decay value. must be '<= 1' & '> 0'"));
}

void reserve(Context& c) {
  if (c.args.size() != 3 && c.args.size() != 6) return void(refuse_arity(c));
  Key key(c, c.args[1], Key::Use::kWrite);
  if (key.exists()) return c.error("TopK: key already exists");
  Parameters parameters{.width = 8, .depth = 7, .decay = 0.9};
  if (!read_parameters(c, &parameters)) return;
  const auto shape = std::bit_cast<sketches::Shape>(parameters);
  if (!extent_of(shape)) return c.error("ERR Insufficient memory to create topk data structure");
  store_and_confirm(key, kTopK, std::make_unique<Sketch>(shape));
}

// With a step of 2, each item is followed by a valid increment.
void add_items(Key& key, size_t step) {
  Context& c = key.context();
  Editor editor(key);
  HeavyKeeperWriter keeper(editor, c.random());
  c.reply.array((c.args.size() - 2) / step);
  for (size_t at = 2; at < c.args.size(); at += step) {
    const int64_t amount = step == 1 ? 1 : parse_int64(c.args[at + 1]).value();
    const auto expelled = keeper.add(c.args[at], static_cast<uint32_t>(amount));
    expelled ? c.reply.bulk(*expelled) : c.reply.null();
  }
  editor.finish();
  key.changed();
}

void add(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (existing(key) != nullptr) add_items(key, 1);
}

// Redis has the error in an array too, but makes the increments before the wrong one.
void increment(Context& c) {
  if (c.args.size() % 2 != 0) return void(refuse_arity(c));
  Key key(c, c.args[1], Key::Use::kWrite);
  if (existing(key) == nullptr) return;
  for (size_t at = 3; at < c.args.size(); at += 2) {
    const int64_t amount = parse_int64(c.args[at]).value_or(-1);
    if (amount >= 0 && amount <= kIncrementMax) continue;
    c.reply.array(1);
    return c.reply.error(kBadIncrement);
  }
  add_items(key, 2);
}

void read_sketch(Context& c, const auto& reply) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (const Sketch* sketch = existing(key)) reply(HeavyKeeper(*sketch));
}

void query(Context& c) {
  read_sketch(c, [&c](const HeavyKeeper& keeper) {
    c.reply.array(c.args.size() - 2);
    for (const std::string_view item : c.args.subspan(2)) c.reply.boolean(keeper.leads(item));
  });
}

void count(Context& c) {
  read_sketch(c, [&c](const HeavyKeeper& keeper) {
    c.reply.array(c.args.size() - 2);
    for (const std::string_view item : c.args.subspan(2)) c.reply.integer(keeper.count(item));
  });
}

void list(Context& c) {
  if (c.args.size() > 3) return void(refuse_arity(c));
  const bool has_counts = c.args.size() == 3;
  if (has_counts && !is_word(c.args[2], "WITHCOUNT")) return c.error("WITHCOUNT keyword expected");
  read_sketch(c, [&](const HeavyKeeper& keeper) {
    const std::vector<Leader> leaders = keeper.leaders();
    c.reply.array(leaders.size() * (has_counts ? 2 : 1));
    for (const Leader& leader : leaders) {
      c.reply.bulk(*leader.item);
      if (has_counts) c.reply.integer(leader.count);
    }
  });
}

void info(Context& c) {
  read_sketch(c, [&c](const HeavyKeeper& keeper) {
    const Parameters& all = keeper.parameters();
    c.reply.map(4);
    for (const auto& [name, number] :
         {std::pair("k", all.k), std::pair("width", all.width), std::pair("depth", all.depth)}) {
      c.reply.simple(name);
      c.reply.integer(static_cast<int64_t>(number));
    }
    c.reply.simple("decay");
    c.reply.number(all.decay);
  });
}

constexpr CommandGroup kGroup = command_group(kTopK);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr std::string_view kSince = "8.0.0";
constexpr std::string_view kPerItem = "O(K + D) for each item, with D the depth";

// clang-format off
const CommandSpec kRows[] = {
    {"TOPK.RESERVE", -3, kGrows | kFast, kKey, kGroup, kSince, "O(1)", "Creates a top-k sketch.",
     "key topk [width depth decay]", reserve},
    {"TOPK.ADD", -3, kGrows, kKey, kGroup, kSince, kPerItem,
     "Counts items in a top-k sketch, and returns those that they displace.",
     "key item [item ...]", add},
    {"TOPK.INCRBY", -4, kGrows, kKey, kGroup, kSince, kPerItem,
     "Raises the counts of items in a top-k sketch, and returns those that they displace.",
     "key item increment [item increment ...]", increment},
    {"TOPK.QUERY", -3, kReadonly, kKey, kGroup, kSince, "O(K) for each item",
     "Tells for each item whether it is among the most frequent.", "key item [item ...]", query},
    {"TOPK.COUNT", -3, kReadonly, kKey, kGroup, kSince, kPerItem,
     "Estimates the counts of items in a top-k sketch.", "key item [item ...]", count},
    {"TOPK.LIST", -2, kReadonly, kKey, kGroup, kSince, "O(K log K)",
     "Returns the most frequent items of a top-k sketch.", "key [WITHCOUNT]", list},
    {"TOPK.INFO", 2, kReadonly | kFast, kKey, kGroup, kSince, "O(1)",
     "Returns the parameters of a top-k sketch.", "key", info},
};
// clang-format on

constexpr sketches::Kind kKind{kTopK, kTypeName, extent_of, save, load};

}  // namespace
}  // namespace dyno::top_k

namespace dyno {

extern constexpr DataType kTopKType = sketches::data_type_of<top_k::kKind>(
    "Top-k sketches", "topk", [](CommandTable& table) { table.add(top_k::kRows); });

}  // namespace dyno
