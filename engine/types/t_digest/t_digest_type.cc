// SPDX-License-Identifier: Apache-2.0
//
// T-digests as a data type: the commands TDIGEST.* of Redis, with its replies and errors.
#include <algorithm>
#include <cmath>
#include <vector>

#include "engine/types/sketches/parts.h"
#include "engine/types/t_digest/digest_shares.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno::t_digest {
namespace {

using sketches::refuse_arity;

constexpr uint64_t kUsualCompression = 100;
constexpr std::string_view kOverflow = "overflow detected";
constexpr std::string_view kWrongKeyword = "wrong keyword";

// In this file, null, false and nothing mean that an error has been answered.
std::nullopt_t refuse(Context& c, std::string_view what, std::string_view more = {}) {
  c.error(std::string("ERR T-Digest: ").append(what).append(more));
  return std::nullopt;
}

const Sketch* existing(Key& key) {
  return sketches::existing_sketch(key, kTDigest, "ERR T-Digest: key does not exist");
}

std::optional<uint64_t> read_positive(Context& c, std::string_view text, std::string_view name) {
  const std::optional<int64_t> number = parse_int64(text);
  if (!number) return refuse(c, "error parsing ", name);
  if (*number <= 0) return refuse(c, name, " needs to be a positive integer");
  return static_cast<uint64_t>(*number);
}

std::optional<uint64_t> read_compression(Context& c, std::string_view text) {
  return read_positive(c, text, "compression parameter");
}

std::optional<double> read_number(Context& c, std::string_view text, std::string_view name) {
  const std::optional<double> number = parse_double(text);
  if (!number) return refuse(c, "error parsing ", name);
  return number;
}

// All arguments after the key.
std::optional<std::vector<double>> read_all(Context& c, const auto& read) {
  std::vector<double> numbers;
  numbers.reserve(c.args.size() - 2);
  for (const std::string_view text : c.args.subspan(2)) {
    const std::optional<double> number = read(text);
    if (!number) return std::nullopt;
    numbers.push_back(*number);
  }
  return numbers;
}

// --- Writes -------------------------------------------------------------------------------------

void create(Context& c) {
  if (c.args.size() != 2 && c.args.size() != 4) return void(refuse_arity(c));
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kTDigest)) return;
  if (key.exists()) return void(refuse(c, "key already exists"));
  std::optional<uint64_t> compression = kUsualCompression;
  if (c.args.size() == 4) {
    if (!is_word(c.args[2], "COMPRESSION")) return void(refuse(c, kWrongKeyword));
    compression = read_compression(c, c.args[3]);
  }
  if (!compression) return;
  if (!extent_of(shape_of(*compression))) return void(refuse(c, "allocation failed"));
  store_and_confirm(key, kTDigest, std::make_unique<Sketch>(shape_of(*compression)));
}

void reset(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  const Sketch* sketch = existing(key);
  if (sketch != nullptr)
    store_and_confirm(key, kTDigest, std::make_unique<Sketch>(sketch->shape()));
}

void add(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (existing(key) == nullptr) return;
  const auto values = read_all(c, [&c](std::string_view text) -> std::optional<double> {
    const std::optional<double> value = read_number(c, text, "val parameter");
    if (value && std::isinf(*value)) return refuse(c, "val parameter needs to be a finite number");
    return value;
  });
  if (!values) return;
  Editor editor(key);
  const bool fits = add_values(editor, *values);
  editor.finish();
  if (!fits) return void(refuse(c, kOverflow));
  key.changed();
  c.reply.ok();
}

struct MergeRequest {
  Args sources;
  std::optional<uint64_t> compression = {};
  bool overrides = false;
};

std::optional<MergeRequest> read_merge(Context& c) {
  const std::optional<uint64_t> count = read_positive(c, c.args[2], "numkeys");
  if (!count) return std::nullopt;
  if (*count > c.args.size() - 3) return refuse_arity(c), std::nullopt;
  MergeRequest request{c.args.subspan(3, *count)};
  for (size_t at = 3 + *count; at < c.args.size(); ++at) {
    if (is_word(c.args[at], "OVERRIDE")) {
      request.overrides = true;
      continue;
    }
    if (!is_word(c.args[at], "COMPRESSION")) return refuse(c, kWrongKeyword);
    if (++at == c.args.size()) return refuse_arity(c), std::nullopt;
    request.compression = read_compression(c, c.args[at]);
    if (!request.compression) return std::nullopt;
  }
  return request;
}

std::optional<Centroids> join(Context& c, std::span<const Sketch* const> sources,
                              uint64_t compression) {
  if (!extent_of(shape_of(compression))) {
    return refuse(c, "allocation of destination digest failed");
  }
  Centroids joined{compression};
  for (const Sketch* source : sources) {
    Centroids centroids = centroids_of(*source);
    if (centroids.weight > kWeightMax - joined.weight) return refuse(c, kOverflow);
    centroids.compress();
    joined.add_all(centroids);
  }
  return joined;
}

// As in Redis, the destination loses its deadline.
void merge(Context& c) {
  const std::optional<MergeRequest> request = read_merge(c);
  if (!request) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kTDigest)) return;
  const bool continues = key.exists() && !request->overrides;
  std::vector<const Sketch*> sources;
  if (continues) sources.push_back(existing(key));
  uint64_t highest = 0;
  for (const std::string_view name : request->sources) {
    Key source(c, name, Key::Use::kRead);
    sources.push_back(existing(source));
    if (sources.back() == nullptr) return;
    highest = std::max(highest, compression_of(*sources.back()));
  }
  const uint64_t unless_given = continues ? compression_of(*sources.front()) : highest;
  const auto joined = join(c, sources, request->compression.value_or(unless_given));
  if (!joined || !may_create(c, kTDigest)) return;
  if (key.deadline() >= 0) key.set_deadline(-1);
  store_and_confirm(key, kTDigest, sketch_of(*joined));
}

// --- Queries ------------------------------------------------------------------------------------

const Distribution* distribution_to_ask(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const Sketch* sketch = existing(key);
  return sketch != nullptr ? &distribution_of(*sketch) : nullptr;
}

void answer_each(Context& c, const auto& read, const auto& answer) {
  const Distribution* values = distribution_to_ask(c);
  if (values == nullptr) return;
  const std::optional<std::vector<double>> questions = read_all(c, read);
  if (!questions) return;
  c.reply.array(questions->size());
  for (const double question : *questions) answer(*values, question);
}

void least(Context& c) {
  if (const Distribution* values = distribution_to_ask(c)) c.reply.number(values->min());
}

void greatest(Context& c) {
  if (const Distribution* values = distribution_to_ask(c)) c.reply.number(values->max());
}

bool is_fraction(double number) {
  return number >= 0 && number <= 1;
}

void quantile(Context& c) {
  const auto read = [&c](std::string_view text) -> std::optional<double> {
    const std::optional<double> fraction = read_number(c, text, "quantile");
    if (fraction && !is_fraction(*fraction)) return refuse(c, "quantile should be in [0,1]");
    return fraction;
  };
  answer_each(c, read, [&c](const Distribution& values, double fraction) {
    c.reply.number(values.quantile(fraction));
  });
}

void cdf(Context& c) {
  answer_each(
      c, [&c](std::string_view text) { return read_number(c, text, "cdf"); },
      [&c](const Distribution& values, double value) { c.reply.number(values.cdf(value)); });
}

double rank_of(const Distribution& values, double value, bool is_reversed) {
  if (values.size() == 0) return -2;
  if (value < values.min()) return is_reversed ? values.size() : -1;
  if (value > values.max()) return is_reversed ? -1 : values.size();
  const double rank = values.cdf(value) * values.size();
  return is_reversed ? values.size() - std::round(rank) : std::ceil(rank - 0.5);
}

template <bool IsReversed>
void rank(Context& c) {
  answer_each(
      c, [&c](std::string_view text) { return read_number(c, text, "value"); },
      [&c](const Distribution& values, double value) {
        c.reply.integer(static_cast<int64_t>(rank_of(values, value, IsReversed)));
      });
}

double value_at(const Distribution& values, double rank, bool is_reversed) {
  if (values.size() == 0 || rank == 0) return is_reversed ? values.max() : values.min();
  if (rank >= values.size()) return is_reversed ? -HUGE_VAL : HUGE_VAL;
  return values.quantile((is_reversed ? values.size() - rank - 1 : rank) / values.size());
}

template <bool IsReversed>
void by_rank(Context& c) {
  const auto read = [&c](std::string_view text) -> std::optional<double> {
    const std::optional<int64_t> number = parse_int64(text);
    if (!number) return refuse(c, "error parsing rank");
    if (*number < 0) return refuse(c, "rank needs to be non negative");
    return static_cast<double>(*number);
  };
  answer_each(c, read, [&c](const Distribution& values, double number) {
    c.reply.number(value_at(values, number, IsReversed));
  });
}

void trimmed_mean(Context& c) {
  const Distribution* values = distribution_to_ask(c);
  if (values == nullptr) return;
  const std::optional<double> low = read_number(c, c.args[2], "low_cut_percentile");
  if (!low) return;
  const std::optional<double> high = read_number(c, c.args[3], "high_cut_percentile");
  if (!high) return;
  if (!is_fraction(*low) || !is_fraction(*high)) {
    return void(refuse(c, "low_cut_percentile and high_cut_percentile should be in [0,1]"));
  }
  if (*low >= *high) {
    return void(refuse(c, "low_cut_percentile should be lower than high_cut_percentile"));
  }
  c.reply.number(values->trimmed_mean(*low, *high));
}

void info(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  const Sketch* sketch = existing(key);
  if (sketch == nullptr) return;
  const Centroids centroids = centroids_of(*sketch);
  const uint64_t capacity = capacity_of(centroids.compression);
  uint64_t merged_weight = 0;
  for (size_t i = 0; i < centroids.merged; ++i) merged_weight += centroids.all[i].weight;
  // The memory is what Redis gives, with its own overheads.
  sketches::reply_figures(c, {{"Compression", centroids.compression},
                              {"Capacity", capacity},
                              {"Merged nodes", centroids.merged},
                              {"Unmerged nodes", centroids.all.size() - centroids.merged},
                              {"Merged weight", merged_weight},
                              {"Unmerged weight", centroids.weight - merged_weight},
                              {"Observations", centroids.weight},
                              {"Total compressions", centroids.compressions},
                              {"Memory usage", 80 + capacity * sizeof(Centroid)}});
}

constexpr CommandGroup kGroup = command_group(kTDigest);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr uint32_t kAsks = kReadonly | kFast;
constexpr std::string_view kSince = "8.0.0";
constexpr std::string_view kPerValue =
    "O(log C) for each value, and O(C log C) after a write, with C the compression";
constexpr std::string_view kLinear = "O(C) with C the compression";

// clang-format off
const CommandSpec kRows[] = {
    {"TDIGEST.CREATE", -2, kGrows | kFast, kKey, kGroup, kSince, "O(1)",
     "Creates an empty t-digest.", "key [COMPRESSION compression]", create},
    {"TDIGEST.RESET", 2, kGrows | kFast, kKey, kGroup, kSince, kLinear, "Empties a t-digest.",
     "key", reset},
    {"TDIGEST.ADD", -3, kGrows, kKey, kGroup, kSince,
     "O(log C) for each value on average, with C the compression", "Adds values to a t-digest.",
     "key value [value ...]", add},
    {"TDIGEST.MERGE", -4, kGrows | kMovableKeys, kKey, kGroup, kSince,
     "O(C log C) for each source, with C the compression",
     "Adds the values of t-digests to another, which it creates if need be.",
     "destination numkeys source [source ...] [COMPRESSION compression] [OVERRIDE]", merge,
     keys_counted_with_destination},
    {"TDIGEST.MIN", 2, kAsks, kKey, kGroup, kSince, kPerValue,
     "Returns the smallest value of a t-digest.", "key", least},
    {"TDIGEST.MAX", 2, kAsks, kKey, kGroup, kSince, kPerValue,
     "Returns the largest value of a t-digest.", "key", greatest},
    {"TDIGEST.QUANTILE", -3, kAsks, kKey, kGroup, kSince, kPerValue,
     "Estimates the values that given fractions of all values are below.",
     "key quantile [quantile ...]", quantile},
    {"TDIGEST.CDF", -3, kAsks, kKey, kGroup, kSince, kPerValue,
     "Estimates the fractions of all values that are below given values.",
     "key value [value ...]", cdf},
    {"TDIGEST.RANK", -3, kAsks, kKey, kGroup, kSince, kPerValue,
     "Estimates the ranks of values, from the smallest.", "key value [value ...]", rank<false>},
    {"TDIGEST.REVRANK", -3, kAsks, kKey, kGroup, kSince, kPerValue,
     "Estimates the ranks of values, from the largest.", "key value [value ...]", rank<true>},
    {"TDIGEST.BYRANK", -3, kAsks, kKey, kGroup, kSince, kPerValue,
     "Estimates the values at ranks, from the smallest.", "key rank [rank ...]", by_rank<false>},
    {"TDIGEST.BYREVRANK", -3, kAsks, kKey, kGroup, kSince, kPerValue,
     "Estimates the values at ranks, from the largest.", "key rank [rank ...]", by_rank<true>},
    {"TDIGEST.TRIMMED_MEAN", 4, kReadonly, kKey, kGroup, kSince, kLinear,
     "Estimates the mean of the values between two quantiles.", "key low-cut high-cut",
     trimmed_mean},
    {"TDIGEST.INFO", 2, kAsks, kKey, kGroup, kSince, kLinear, "Returns the figures of a t-digest.",
     "key", info},
};
// clang-format on

constexpr sketches::Kind kKind{kTDigest, kTypeName, extent_of, save, load};

}  // namespace
}  // namespace dyno::t_digest

namespace dyno {

extern constexpr DataType kTDigestType = sketches::data_type_of<t_digest::kKind>(
    "T-digests", "tdigest", [](CommandTable& table) { table.add(t_digest::kRows); });

}  // namespace dyno
