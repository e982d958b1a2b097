// SPDX-License-Identifier: Apache-2.0
//
// Bloom filters as a data type: the commands BF.* of Redis, with its replies and errors. As
// there, they publish no keyspace events of their own.
#include <algorithm>
#include <bit>
#include <cstdio>

#include "engine/execution/before_change.h"
#include "engine/types/bloom/dump_forms.h"
#include "engine/types/bloom/entry_form.h"
#include "engine/types/bloom/layer_part.h"
#include "engine/types/bloom/parts.h"
#include "engine/types/byte_reader.h"
#include "engine/types/data_type.h"
#include "engine/types/redis_bloom.h"
#include "protocol/words.h"

namespace dyno::bloom {
namespace {

constexpr int64_t kCapacityMax = int64_t{1} << 30;
constexpr int64_t kExpansionMax = 32768;
// A higher one is lowered to this.
constexpr double kErrorRateMax = 0.25;
constexpr size_t kChunkBytesMax = 16 << 20;
constexpr std::string_view kNotFound = "ERR not found";
constexpr std::string_view kBadData = "ERR received bad data";

struct Options {
  explicit Options(const Context& c)
      : error(std::bit_cast<double>(static_cast<int64_t>(c.limits.modules.bloom_error_bits))),
        capacity(c.limits.modules.bloom_capacity),
        expansion(c.limits.modules.bloom_expansion) {}

  double error;
  int64_t capacity;
  int64_t expansion;
  bool scales = true;
  bool creates = true;
};

bool is_in(std::optional<int64_t> number, int64_t least, int64_t most) {
  return number && *number >= least && *number <= most;
}

bool is_error_rate(std::optional<double> number) {
  return number && *number > 0 && *number < 1;
}

bool refuse(Context& c, std::string_view error) {
  c.error(error);
  return false;
}

bool refuse_arity(Context& c) {
  return refuse(c, "ERR wrong number of arguments for '" + to_lower(c.spec->name) + "' command");
}

// Null after an error.
Filter* existing_filter(Key& key) {
  if (!key.allows(kBloom)) return nullptr;
  return key.exists() ? &filter_in(key.entry()) : (key.context().error(kNotFound), nullptr);
}

bool create(Key& key, const Options& options) {
  const std::optional<Shape> shape = Shape::first(
      static_cast<uint64_t>(options.capacity), std::min(options.error, kErrorRateMax),
      static_cast<uint32_t>(options.expansion), options.scales && options.expansion > 0);
  if (!shape) {
    return refuse(key.context(), "ERR could not create filter: it would be larger than 500 MB");
  }
  if (!may_create(key.context(), kBloom)) return false;
  auto filter = std::make_unique<Filter>();
  filter->make_layer({.shape = *shape});
  store_filter(key, std::move(filter));
  record_change(key, Change::kCreated);
  return true;
}

bool read_reserve_options(Context& c, Options* options) {
  if (c.args.size() > 7) return refuse_arity(c);
  const std::optional<double> error = parse_double(c.args[2]);
  if (!error) return refuse(c, "ERR bad error rate");
  if (!is_error_rate(error))
    return refuse(c, "ERR error rate must be in the range (0.000000, 1.000000)");
  const std::optional<int64_t> capacity = parse_int64(c.args[3]);
  if (!capacity) return refuse(c, "ERR bad capacity");
  if (!is_in(capacity, 1, kCapacityMax))
    return refuse(c, "ERR capacity must be in the range [1, 1073741824]");
  options->error = *error;
  options->capacity = *capacity;
  std::optional<int64_t> expansion;
  for (size_t i = 4; i < c.args.size(); ++i) {
    if (is_word(c.args[i], "NONSCALING")) {
      options->scales = false;
    } else if (!is_word(c.args[i], "EXPANSION")) {
      return refuse(c, errors::kSyntax);
    } else if (++i == c.args.size()) {
      return refuse(c, "ERR no expansion");
    } else if (expansion = parse_int64(c.args[i]); !expansion) {
      return refuse(c, "ERR bad expansion");
    }
  }
  if (!expansion) return true;
  if (*expansion != 0 && !options->scales) return refuse(c, "Nonscaling filters cannot expand");
  options->expansion = *expansion;
  return is_in(expansion, 0, kExpansionMax) ||
         refuse(c, "ERR expansion must be in the range [0, 32768]");
}

void reserve(Context& c) {
  Options options(c);
  if (!read_reserve_options(c, &options)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kBloom)) return;
  if (key.exists()) return c.error("ERR item exists");
  if (!create(key, options)) return;
  key.changed();
  c.reply.ok();
}

// Adds items, and records them together as long as they go to one layer.
class Additions {
 public:
  explicit Additions(Key& key) : key_(key), filter_(filter_in(key.entry())) {}

  Filter::Outcome add(std::string_view item) {
    // Before the next layer begins, so that all that has changed is recorded.
    const Layer& last = filter_.layers().back();
    if (last.items() >= last.shape().capacity || hashes_.size() >= kBlockBytes) record();
    const ItemHash hash = ItemHash::of(item);
    will_add(key_, hash);
    const Filter::Outcome outcome = filter_.add(hash);
    if (outcome == Filter::Outcome::kAdded && key_.records()) append_fixed(&hashes_, hash);
    return outcome;
  }
  void record() {
    if (!hashes_.empty()) record_change(key_, Change::kAdded, filter_.layers().size() - 1, hashes_);
    hashes_.clear();
  }

 private:
  Key& key_;
  Filter& filter_;
  std::string hashes_;
};

// The reply ends with an error at the first item that does not fit.
void add_items(Context& c, const Options& options, size_t first, bool is_array) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kBloom)) return;
  bool is_changed = !key.exists();
  if (is_changed && !(options.creates ? create(key, options) : refuse(c, kNotFound))) return;
  Additions additions(key);
  const size_t begun = c.reply.begin();
  size_t next = first;
  while (next < c.args.size()) {
    const Filter::Outcome outcome = additions.add(c.args[next++]);
    if (outcome == Filter::Outcome::kFull || outcome == Filter::Outcome::kTooLarge) {
      const std::string_view error = outcome == Filter::Outcome::kFull
                                         ? "ERR non scaling filter is full"
                                         : "ERR problem inserting into filter: it cannot grow";
      is_array ? c.reply.error(error) : c.error(error);
      break;
    }
    is_changed = is_changed || outcome == Filter::Outcome::kAdded;
    c.reply.boolean(outcome == Filter::Outcome::kAdded);
  }
  additions.record();
  if (is_changed) key.changed();
  if (is_array) c.reply.finish_array(begun, next - first);
}

void add(Context& c) {
  add_items(c, Options(c), 2, false);
}

void add_several(Context& c) {
  add_items(c, Options(c), 2, true);
}

bool read_insert_option(Context& c, size_t* at, Options* options) {
  const std::string_view word = c.args[*at];
  if (is_word(word, "NOCREATE")) return options->creates = false, true;
  if (is_word(word, "NONSCALING")) return options->scales = false, true;
  const bool is_error = is_word(word, "ERROR");
  const bool is_capacity = is_word(word, "CAPACITY");
  if (!is_error && !is_capacity && !is_word(word, "EXPANSION")) {
    return refuse(c, "Unknown argument received");
  }
  if (++*at == c.args.size()) return refuse_arity(c);
  if (is_error) {
    options->error = parse_double(c.args[*at]).value_or(0);
    return is_error_rate(options->error) || refuse(c, "Bad error rate");
  }
  const int64_t number = parse_int64(c.args[*at]).value_or(-1);
  (is_capacity ? options->capacity : options->expansion) = number;
  if (is_capacity) return is_in(number, 1, kCapacityMax) || refuse(c, "Bad capacity");
  return is_in(number, 0, kExpansionMax) || refuse(c, "Bad expansion");
}

void insert(Context& c) {
  Options options(c);
  size_t at = 2;
  for (; at < c.args.size() && !is_word(c.args[at], "ITEMS"); ++at) {
    if (!read_insert_option(c, &at, &options)) return;
  }
  if (at + 1 < c.args.size() || refuse_arity(c)) add_items(c, options, at + 1, true);
}

// As in Redis, a key of another type has no items.
void reply_whether_known(Context& c) {
  const Key key(c, c.args[1], Key::Use::kRead);
  for (std::string_view item : c.args.subspan(2)) {
    c.reply.boolean(key.is(kBloom) && filter_in(key.entry()).has(ItemHash::of(item)));
  }
}

void exist_several(Context& c) {
  c.reply.array(c.args.size() - 2);
  reply_whether_known(c);
}

void cardinality(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(kBloom)) return;
  c.reply.integer(key.exists() ? static_cast<int64_t>(filter_in(key.entry()).items()) : 0);
}

void info(Context& c) {
  if (c.args.size() > 3) return void(refuse_arity(c));
  Key key(c, c.args[1], Key::Use::kRead);
  const Filter* filter = existing_filter(key);
  if (filter == nullptr) return;
  struct Row {
    std::string_view word;
    std::string_view name;
    std::optional<uint64_t> value;
  };
  const Shape& last = filter->layers().back().shape();
  // The size is the one that Redis gives, with its own overheads.
  const uint64_t size = filter->bytes() + 32 + 64 * filter->layers().size();
  const Row rows[] = {{"CAPACITY", "Capacity", filter->capacity()},
                      {"SIZE", "Size", size},
                      {"FILTERS", "Number of filters", filter->layers().size()},
                      {"ITEMS", "Number of items inserted", filter->items()},
                      {"EXPANSION", "Expansion rate",
                       last.scales() ? std::optional<uint64_t>(last.expansion) : std::nullopt}};
  std::span<const Row> wanted = rows;
  if (c.args.size() == 3) {
    const Row* row =
        std::ranges::find_if(rows, [&](const Row& one) { return is_word(c.args[2], one.word); });
    if (row == std::end(rows)) return c.error("Invalid information value");
    wanted = {row, 1};
  }
  const bool has_names = wanted.size() > 1 || c.reply.version() == 3;
  has_names ? c.reply.map(wanted.size()) : c.reply.array(1);
  for (const Row& row : wanted) {
    if (has_names) c.reply.simple(row.name);
    row.value ? c.reply.integer(static_cast<int64_t>(*row.value)) : c.reply.null();
  }
}

void debug(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const Filter* filter = existing_filter(key);
  if (filter == nullptr) return;
  c.reply.array(1 + filter->layers().size());
  c.reply.bulk("size:" + std::to_string(filter->items()));
  for (const Layer& layer : filter->layers()) {
    const Shape& shape = layer.shape();
    char ratio[32];
    std::snprintf(ratio, sizeof(ratio), "%g", shape.error);
    c.reply.bulk("bytes:" + std::to_string(shape.bytes) + " bits:" +
                 std::to_string(shape.bytes * 8) + " hashes:" + std::to_string(shape.hashes) +
                 " hashwidth:64 capacity:" + std::to_string(shape.capacity) +
                 " size:" + std::to_string(layer.items()) + " ratio:" + ratio);
  }
}

struct Position {
  size_t layer;
  uint64_t offset;
};

// An iterator is 1 plus the offset in the bytes of all layers.
std::optional<Position> position_of(const Filter& filter, int64_t iterator) {
  uint64_t offset = static_cast<uint64_t>(iterator) - 1;
  for (size_t i = 0; i < filter.layers().size(); ++i) {
    const uint64_t bytes = filter.layers()[i].shape().bytes;
    if (offset < bytes) return Position{i, offset};
    offset -= bytes;
  }
  return std::nullopt;
}

void scan_dump(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const Filter* filter = existing_filter(key);
  if (filter == nullptr) return;
  const std::optional<int64_t> iterator = parse_int64(c.args[2]);
  if (!iterator) return c.error("Second argument must be numeric");
  c.reply.array(2);
  if (*iterator == 0) {
    c.reply.integer(1);
    return c.reply.bulk(header_of(*filter));
  }
  const std::optional<Position> at = position_of(*filter, *iterator);
  const std::string_view chunk =
      at ? filter->layers()[at->layer].bytes().substr(at->offset, kChunkBytesMax) : "";
  c.reply.integer(at ? *iterator + static_cast<int64_t>(chunk.size()) : 0);
  c.reply.bulk(chunk);
}

bool load_header(Key& key, std::string_view header) {
  std::unique_ptr<Filter> filter = filter_of_header(header);
  if (filter == nullptr) return refuse(key.context(), kBadData);
  if (!may_create(key.context(), kBloom)) return false;
  store_filter(key, std::move(filter));
  record_change(key, Change::kCreated);
  return true;
}

// `end` is the iterator after the chunk. Its bits are joined, so that replicas agree.
bool load_bits(Key& key, int64_t end, std::string_view chunk) {
  Context& c = key.context();
  Filter* filter = existing_filter(key);
  const auto size = static_cast<int64_t>(chunk.size());
  if (filter == nullptr) return false;
  if (end <= 0 || end < size) return refuse(c, kBadData);
  const std::optional<Position> at = position_of(*filter, end - size);
  if (!at) return refuse(c, "ERR invalid offset - no link found");
  Layer& layer = filter->layers()[at->layer];
  if (chunk.size() > layer.shape().bytes - at->offset) {
    return refuse(c, "ERR invalid chunk - Too big for current filter");
  }
  if (BeforeChange* before = BeforeChange::of(key)) before->will_replace(key);
  layer.join(at->offset, chunk);
  std::string offset;
  append_fixed(&offset, at->offset);
  if (chunk.find_first_not_of('\0') != chunk.npos) {
    record_change(key, Change::kJoined, at->layer, chunk, offset);
  }
  return true;
}

void load_chunk(Context& c) {
  const std::optional<int64_t> iterator = parse_int64(c.args[2]);
  if (!iterator) return c.error("ERR Second argument must be numeric");
  Key key(c, c.args[1], Key::Use::kWrite);
  const bool is_header = !key.exists() && *iterator == 1;
  if (!(is_header ? load_header(key, c.args[3]) : load_bits(key, *iterator, c.args[3]))) return;
  key.changed();
  c.reply.ok();
}

constexpr CommandGroup kGroup = command_group(kBloom);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr std::string_view kSince = "8.0.0";
constexpr std::string_view kPerItem = "O(K) for each item, with K the hashes of all layers";
constexpr std::string_view kPerLayer = "O(N) with N the number of layers";
constexpr std::string_view kPerByte = "O(N) with N the size of the chunk";

// clang-format off
const CommandSpec kRows[] = {
    {"BF.RESERVE", -4, kGrows, kKey, kGroup, kSince, "O(N) with N the capacity",
     "Creates an empty Bloom filter.",
     "key error-rate capacity [EXPANSION expansion] [NONSCALING]", reserve},
    {"BF.ADD", 3, kGrows, kKey, kGroup, kSince, kPerItem,
     "Adds an item to a Bloom filter, which it creates if need be.", "key item", add},
    {"BF.MADD", -3, kGrows, kKey, kGroup, kSince, kPerItem,
     "Adds items to a Bloom filter, which it creates if need be.", "key item [item ...]",
     add_several},
    {"BF.INSERT", -4, kGrows, kKey, kGroup, kSince, kPerItem,
     "Adds items to a Bloom filter, which it may create with the given size.",
     "key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] "
     "ITEMS item [item ...]", insert},
    {"BF.EXISTS", 3, kReadonly | kFast, kKey, kGroup, kSince, kPerItem,
     "Tells whether a Bloom filter may have an item.", "key item", reply_whether_known},
    {"BF.MEXISTS", -3, kReadonly | kFast, kKey, kGroup, kSince, kPerItem,
     "Tells for each item whether a Bloom filter may have it.", "key item [item ...]",
     exist_several},
    {"BF.CARD", 2, kReadonly | kFast, kKey, kGroup, kSince, kPerLayer,
     "Returns the number of items that a Bloom filter took as new.", "key", cardinality},
    {"BF.INFO", -2, kReadonly | kFast, kKey, kGroup, kSince, kPerLayer,
     "Returns the figures of a Bloom filter.",
     "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]", info},
    {"BF.DEBUG", 2, kReadonly | kFast, kKey, kGroup, kSince, kPerLayer,
     "Describes the layers of a Bloom filter.", "key", debug},
    {"BF.SCANDUMP", 3, kReadonly, kKey, kGroup, kSince, kPerByte,
     "Returns the next chunk of a Bloom filter.", "key iterator", scan_dump},
    {"BF.LOADCHUNK", 4, kGrows, kKey, kGroup, kSince, kPerByte,
     "Restores a chunk that BF.SCANDUMP returned.", "key iterator data", load_chunk},
};
// clang-format on

void add_commands(CommandTable& table) {
  table.add(kRows);
}

}  // namespace
}  // namespace dyno::bloom

namespace dyno {

extern const DataType kBloomType{.type = bloom::kBloom,
                                 .name = bloom::kModuleName,
                                 .title = "Bloom filters",
                                 .group = "bloom",
                                 .values = &bloom::kValueOps,
                                 .add_commands = bloom::add_commands,
                                 .rdb = &bloom::kRdbOps,
                                 .format = &bloom::kPartFormat,
                                 .parts = &bloom::kPartOps,
                                 .module = kRedisBloom,
                                 .peer_version = kPeerVersion2};

}  // namespace dyno
