// SPDX-License-Identifier: Apache-2.0
//
// Cuckoo filters as a data type: the commands CF.* of Redis, with its replies and errors.
#include <algorithm>
#include <bit>

#include "engine/types/cuckoo/cuckoo_filter.h"
#include "engine/types/sketches/parts.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno::cuckoo {
namespace {

using sketches::existing_sketch;
using sketches::read_in_range;
using sketches::refuse;
using sketches::refuse_arity;
using Outcome = FilterWriter::Outcome;

constexpr int64_t kCapacityMax = int64_t{1} << 30;
constexpr uint64_t kChunkBytesMax = 16 << 20;
constexpr std::string_view kNotFound = "ERR not found";
constexpr std::string_view kExists = "ERR item exists";
constexpr std::string_view kBadPosition = "Invalid position";

struct Options {
  explicit Options(const Context& c)
      : capacity(c.limits.modules.cuckoo_capacity),
        bucket_size(c.limits.modules.cuckoo_bucket_size),
        iterations(c.limits.modules.cuckoo_iterations),
        expansion(c.limits.modules.cuckoo_expansion) {}

  [[nodiscard]] bool has_valid_capacity() const {
    return capacity >= 2 * bucket_size && capacity <= kCapacityMax;
  }

  int64_t capacity;
  int64_t bucket_size;
  int64_t iterations;
  int64_t expansion;
  bool creates = true;
};

// Null after an error.
std::unique_ptr<Sketch> new_filter(Context& c, const Options& options) {
  if (!options.has_valid_capacity()) return c.error("ERR Could not create filter"), nullptr;
  const auto rounded = [](int64_t number) {
    return number == 0 ? uint64_t{0} : std::bit_ceil(static_cast<uint64_t>(number));
  };
  const Geometry geometry{rounded(options.capacity / options.bucket_size),
                          static_cast<uint64_t>(options.bucket_size),
                          static_cast<uint64_t>(options.iterations), rounded(options.expansion)};
  if (geometry.layers_max() == 0) {
    return c.error("ERR Insufficient memory to create filter"), nullptr;
  }
  return std::make_unique<Sketch>(std::bit_cast<sketches::Shape>(geometry));
}

bool read_capacity(Context& c, std::string_view text, Options* options) {
  const std::optional<int64_t> capacity = parse_int64(text);
  options->capacity = capacity.value_or(0);
  return capacity || refuse(c, "Bad capacity");
}

bool read_reserve_option(Context& c, std::string_view word, std::string_view text,
                         Options* options) {
  const auto read = [&](int64_t least, int64_t most, int64_t* option) {
    const std::optional<int64_t> number = parse_int64(text);
    if (!number) return refuse(c, "Couldn't parse " + to_upper(word));
    *option = *number;
    return (*number >= least && *number <= most) ||
           refuse(c, to_upper(word) + ": value must be in the range [" + std::to_string(least) +
                         ", " + std::to_string(most) + "]");
  };
  if (is_word(word, "BUCKETSIZE")) return read(1, kBucketSizeMax, &options->bucket_size);
  if (is_word(word, "MAXITERATIONS")) return read(1, kIterationsMax, &options->iterations);
  if (is_word(word, "EXPANSION")) return read(0, kExpansionMax, &options->expansion);
  return refuse(c, "Unknown argument received");
}

void reserve(Context& c) {
  if (c.args.size() % 2 == 0) return void(refuse_arity(c));
  Options options(c);
  if (!read_capacity(c, c.args[2], &options)) return;
  for (size_t at = 3; at < c.args.size(); at += 2) {
    if (!read_reserve_option(c, c.args[at], c.args[at + 1], &options)) return;
  }
  if (!options.has_valid_capacity()) {
    return c.error("Capacity must be in the range [2 * BUCKETSIZE, 1073741824]");
  }
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kCuckoo)) return;
  if (key.exists()) return c.error(kExists);
  if (auto filter = new_filter(c, options)) store_and_confirm(key, kCuckoo, std::move(filter));
}

// Creates the filter if need be. False after an error.
bool prepare_additions(Key& key, const Options& options) {
  Context& c = key.context();
  if (!key.allows(kCuckoo)) return false;
  if (!key.exists() && !options.creates) return refuse(c, kNotFound);
  const uint64_t layers = key.exists() ? Filter(sketches::sketch_in(key.entry())).layers() : 1;
  if (static_cast<int64_t>(layers) >= c.limits.modules.cuckoo_layers) {
    return refuse(c, "Maximum expansions reached");
  }
  if (key.exists()) return true;
  std::unique_ptr<Sketch> filter = new_filter(c, options);
  return filter != nullptr && store_sketch(key, kCuckoo, std::move(filter));
}

// Calls reply(outcome) for each item; with nothing for one that is skipped.
template <bool SkipsKnown>
void add_items(Context& c, const Options& options, Args items, const auto& reply) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!prepare_additions(key, options)) return;
  Editor editor(key);
  FilterWriter filter(editor);
  bool is_changed = false;
  for (const std::string_view text : items) {
    const Item item = Item::of(text);
    std::optional<Outcome> outcome;
    if (!SkipsKnown || !filter.has(item)) outcome = filter.add(item);
    is_changed = is_changed || outcome == Outcome::kAdded;
    reply(outcome);
  }
  editor.finish();
  if (is_changed) key.changed();
}

template <bool SkipsKnown>
void add(Context& c) {
  add_items<SkipsKnown>(c, Options(c), c.args.subspan(2), [&c](std::optional<Outcome> outcome) {
    if (outcome == Outcome::kFull) return c.error("Filter is full");
    if (outcome == Outcome::kTooLarge) return c.error("ERR Insufficient memory");
    c.reply.boolean(outcome.has_value());
  });
}

bool read_insert_option(Context& c, size_t* at, Options* options) {
  if (is_word(c.args[*at], "NOCREATE")) return options->creates = false, true;
  if (!is_word(c.args[*at], "CAPACITY")) return refuse(c, "Unknown argument received");
  if (++*at == c.args.size()) return refuse_arity(c);
  return read_capacity(c, c.args[*at], options) &&
         (options->has_valid_capacity() ||
          refuse(c, "Capacity must be in the range [cf-bucket-size * 2, 1073741824]"));
}

template <bool SkipsKnown>
void insert(Context& c) {
  Options options(c);
  size_t at = 2;
  for (; at < c.args.size() && !is_word(c.args[at], "ITEMS"); ++at) {
    if (!read_insert_option(c, &at, &options)) return;
  }
  if (at + 1 >= c.args.size()) return void(refuse_arity(c));
  const Args items = c.args.subspan(at + 1);
  bool has_begun = false;
  add_items<SkipsKnown>(c, options, items, [&](std::optional<Outcome> outcome) {
    if (!std::exchange(has_begun, true)) c.reply.array(items.size());
    const bool is_added = outcome == Outcome::kAdded;
    if (!SkipsKnown && c.reply.version() == 3) return c.reply.boolean(is_added);
    c.reply.integer(is_added ? 1 : outcome ? -1 : 0);
  });
}

// As in Redis, a key of another type has no items.
std::optional<Filter> filter_to_ask(Context& c) {
  const Key key(c, c.args[1], Key::Use::kRead);
  if (!key.is(kCuckoo)) return std::nullopt;
  return Filter(sketches::sketch_in(key.entry()));
}

void reply_whether_known(Context& c) {
  const std::optional<Filter> filter = filter_to_ask(c);
  for (const std::string_view text : c.args.subspan(2)) {
    c.reply.boolean(filter && filter->has(Item::of(text)));
  }
}

void exist_several(Context& c) {
  c.reply.array(c.args.size() - 2);
  reply_whether_known(c);
}

void count(Context& c) {
  const std::optional<Filter> filter = filter_to_ask(c);
  c.reply.integer(filter ? static_cast<int64_t>(filter->count(Item::of(c.args[2]))) : 0);
}

void remove_item(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.is(kCuckoo)) return c.error("Not found");
  Editor editor(key);
  const bool had = FilterWriter(editor).remove(Item::of(c.args[2]));
  editor.finish();
  if (had) key.changed();
  c.reply.boolean(had);
}

void compact(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.is(kCuckoo)) return c.error("Cuckoo filter was not found");
  Editor editor(key);
  FilterWriter(editor).compact(true);
  editor.finish();
  key.changed();
  c.reply.ok();
}

// Nothing after an error.
std::optional<Filter> existing_filter(Key& key) {
  const Sketch* sketch = existing_sketch(key, kCuckoo, kNotFound);
  if (sketch == nullptr) return std::nullopt;
  return Filter(*sketch);
}

void info(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const std::optional<Filter> filter = existing_filter(key);
  if (!filter) return;
  const Geometry& geometry = filter->geometry();
  const uint64_t layers = filter->layers();
  // The size is the one that Redis gives, with its own overheads.
  sketches::reply_figures(c, {{"Size", 40 + 16 * layers + geometry.bytes_before(layers)},
                              {"Number of buckets", geometry.buckets},
                              {"Number of filters", layers},
                              {"Number of items inserted", filter->items()},
                              {"Number of items deleted", filter->deletions()},
                              {"Bucket size", geometry.bucket_size},
                              {"Expansion rate", geometry.expansion},
                              {"Max iterations", geometry.iterations}});
}

void debug(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const std::optional<Filter> filter = existing_filter(key);
  if (!filter) return;
  const Geometry& geometry = filter->geometry();
  using std::to_string;
  c.reply.bulk("bktsize:" + to_string(geometry.bucket_size) +
               " buckets:" + to_string(geometry.buckets) + " items:" + to_string(filter->items()) +
               " deletes:" + to_string(filter->deletions()) + " filters:" +
               to_string(filter->layers()) + " max_iterations:" + to_string(geometry.iterations) +
               " expansion:" + to_string(geometry.expansion));
}

// An iterator is 1 plus an offset. As in Redis, a filter without items has no chunks.
void scan_dump(Context& c) {
  const std::optional<int64_t> iterator = read_in_range(c, c.args[2], 0, INT64_MAX, kBadPosition);
  if (!iterator) return;
  Key key(c, c.args[1], Key::Use::kRead);
  const std::optional<Filter> filter = existing_filter(key);
  if (!filter) return;
  const auto offset = static_cast<uint64_t>(*iterator - 1);
  const uint64_t size = std::min(filter->rest_of_layer(offset), kChunkBytesMax);
  c.reply.array(2);
  if (filter->items() == 0 || (*iterator != 0 && size == 0)) {
    c.reply.integer(0);
    return c.reply.null();
  }
  c.reply.integer(*iterator == 0 ? 1 : *iterator + static_cast<int64_t>(size));
  c.reply.bulk(*iterator == 0 ? filter->header() : filter->bytes(offset, size));
}

void load_header(Key& key, std::string_view header) {
  Context& c = key.context();
  if (!key.allows(kCuckoo)) return;
  if (key.exists()) return c.error(kExists);
  if (header.size() != kHeaderBytes) return c.error("Invalid header");
  std::unique_ptr<Sketch> filter = filter_of_header(header);
  if (filter == nullptr) return c.error("Couldn't create filter!");
  store_and_confirm(key, kCuckoo, std::move(filter));
}

// The iterator is the one after the chunk.
void load_chunk(Context& c) {
  const std::optional<int64_t> iterator = read_in_range(c, c.args[2], 1, INT64_MAX, kBadPosition);
  if (!iterator) return;
  const std::string_view chunk = c.args[3];
  Key key(c, c.args[1], Key::Use::kWrite);
  if (*iterator == 1) return load_header(key, chunk);
  const std::optional<Filter> filter = existing_filter(key);
  if (!filter) return;
  // One that would be negative lies beyond the last layer.
  const uint64_t offset = static_cast<uint64_t>(*iterator) - 1 - chunk.size();
  if (chunk.empty() || chunk.size() > filter->rest_of_layer(offset)) {
    return c.error("Couldn't load chunk!");
  }
  Editor editor(key);
  FilterWriter(editor).write(offset, chunk);
  editor.finish();
  key.changed();
  c.reply.ok();
}

constexpr CommandGroup kGroup = command_group(kCuckoo);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr uint32_t kAsks = kReadonly | kFast;
constexpr std::string_view kSince = "8.0.0";
constexpr std::string_view kPerItem = "O(L) for each item, with L the number of layers";
constexpr std::string_view kPerAddition =
    "O(L + I) for each item, with L the number of layers and I the iterations";
constexpr std::string_view kPerByte = "O(N) with N the size of the chunk";
constexpr std::string_view kInsertion = "key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]";

// clang-format off
const CommandSpec kRows[] = {
    {"CF.RESERVE", -3, kGrows, kKey, kGroup, kSince, "O(1)", "Creates an empty cuckoo filter.",
     "key capacity [BUCKETSIZE bucketsize] [MAXITERATIONS maxiterations] [EXPANSION expansion]",
     reserve},
    {"CF.ADD", 3, kGrows, kKey, kGroup, kSince, kPerAddition,
     "Adds an item to a cuckoo filter, which it creates if need be.", "key item", add<false>},
    {"CF.ADDNX", 3, kGrows, kKey, kGroup, kSince, kPerAddition,
     "Adds an item to a cuckoo filter, unless that may have it.", "key item", add<true>},
    {"CF.INSERT", -4, kGrows, kKey, kGroup, kSince, kPerAddition,
     "Adds items to a cuckoo filter, which it may create with the given size.", kInsertion,
     insert<false>},
    {"CF.INSERTNX", -4, kGrows, kKey, kGroup, kSince, kPerAddition,
     "Adds items to a cuckoo filter, except those that it may have.", kInsertion, insert<true>},
    {"CF.EXISTS", 3, kAsks, kKey, kGroup, kSince, kPerItem,
     "Tells whether a cuckoo filter may have an item.", "key item", reply_whether_known},
    {"CF.MEXISTS", -3, kAsks, kKey, kGroup, kSince, kPerItem,
     "Tells for each item whether a cuckoo filter may have it.", "key item [item ...]",
     exist_several},
    {"CF.COUNT", 3, kAsks, kKey, kGroup, kSince, kPerItem,
     "Estimates how many times a cuckoo filter has an item.", "key item", count},
    {"CF.DEL", 3, kWrite, kKey, kGroup, kSince, kPerItem,
     "Removes an item from a cuckoo filter once.", "key item", remove_item},
    {"CF.COMPACT", 2, kWrite, kKey, kGroup, kSince, "O(N) with N the size of the filter",
     "Moves the items of a cuckoo filter into its first layers.", "key", compact},
    {"CF.INFO", 2, kAsks, kKey, kGroup, kSince, "O(1)", "Returns the figures of a cuckoo filter.",
     "key", info},
    {"CF.DEBUG", 2, kAsks, kKey, kGroup, kSince, "O(1)", "Describes a cuckoo filter in one line.",
     "key", debug},
    {"CF.SCANDUMP", 3, kReadonly, kKey, kGroup, kSince, kPerByte,
     "Returns the next chunk of a cuckoo filter.", "key iterator", scan_dump},
    {"CF.LOADCHUNK", 4, kGrows, kKey, kGroup, kSince, kPerByte,
     "Restores a chunk that CF.SCANDUMP returned.", "key iterator data", load_chunk},
};
// clang-format on

constexpr sketches::Kind kKind{kCuckoo, kTypeName, extent_of, save, load};

}  // namespace
}  // namespace dyno::cuckoo

namespace dyno {

extern constexpr DataType kCuckooType = sketches::data_type_of<cuckoo::kKind>(
    "Cuckoo filters", "cuckoo", [](CommandTable& table) { table.add(cuckoo::kRows); });

}  // namespace dyno
