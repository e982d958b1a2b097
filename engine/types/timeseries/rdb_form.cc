// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/rdb_form.h"

#include <cfloat>
#include <variant>
#include <vector>

#include "engine/types/byte_reader.h"
#include "engine/types/rdb_module.h"
#include "engine/types/timeseries/entry_form.h"
#include "engine/types/timeseries/gorilla.h"
#include "engine/types/timeseries/query.h"
#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

constexpr uint16_t kOldestRdbForm = 2;
constexpr uint16_t kWrittenRdbForm = 8;
constexpr uint16_t kLatestRdbForm = 9;
// Ours, for a value that leaves memory: the sections, and then the chunks of chunk.h.
constexpr uint16_t kExactRdbForm = 1000;
constexpr uint64_t kUncompressedOption = 1;
constexpr uint64_t kCompressedOption = 2;
constexpr uint64_t kNoOpenBucket = UINT64_MAX;

// --- Saving -------------------------------------------------------------------------------------

void put_numbers(ModuleWriter& out, std::initializer_list<int64_t> numbers) {
  for (const int64_t number : numbers) out.put_unsigned(static_cast<uint64_t>(number));
}

void put_twa_context(ModuleWriter& out, const Summary& summary, const Surroundings& around) {
  const Sample last = summary.count != 0 ? summary.last : around.before.value_or(summary.last);
  out.put_double(summary.area_to_last(around));
  put_numbers(out, {last.time});
  out.put_double(last.value);
  put_numbers(out, {around.begin, around.end, around.before ? around.begin : summary.first.time,
                    last.time, around.before ? 0 : 1, static_cast<int64_t>(summary.count), 0});
}

void put_context(ModuleWriter& out, Aggregator aggregator, const Summary& summary,
                 const Surroundings& around) {
  using enum Aggregator;
  const auto count = static_cast<double>(summary.count);
  if (aggregator == kMin || aggregator == kMax || aggregator == kRange) {
    out.put_double(std::max(summary.max, -DBL_MAX));
    out.put_double(std::min(summary.min, DBL_MAX));
  } else if (aggregator == kAvg) {
    const bool overflows = !std::isfinite(summary.sum);
    out.put_double(overflows ? summary.result(kAvg) : summary.sum);
    out.put_double(count);
    out.put_unsigned(overflows ? 1 : 0);
  } else if (aggregator == kFirst) {
    out.put_double(summary.first.value);
    out.put_unsigned(summary.count == 0 ? 1 : 0);
  } else if (aggregator == kTwa) {
    put_twa_context(out, summary, around);
  } else if (Summary::must_be_thorough(aggregator)) {
    const double origin = summary.first.value;
    out.put_double(summary.sum);
    out.put_double(summary.squares + 2 * origin * summary.distances + count * origin * origin);
    out.put_unsigned(summary.count);
  } else {
    out.put_double(aggregator == kLast ? summary.last.value : summary.result(aggregator));
  }
}

void put_rule(ModuleWriter& out, const Series& series, const Rule& rule) {
  const std::optional<TimeRange> open = series.open_bucket(rule);
  out.put_string(rule.destination);
  put_numbers(
      out, {rule.buckets.duration, rule.buckets.alignment, static_cast<int64_t>(rule.aggregator)});
  out.put_unsigned(open ? static_cast<uint64_t>(open->first) : kNoOpenBucket);
  Surroundings around;
  const Summary summary = open ? summarize_open_bucket(series, rule, &around) : Summary();
  put_context(out, rule.aggregator, summary, around);
}

// The bounds between chunks follow from the samples alone, so that replicas dump alike.
void put_compressed_chunks(ModuleWriter& out, const Series& series) {
  constexpr uint64_t kSampleBitsMax = 147;
  std::vector<GorillaChunk> chunks(1);
  const uint64_t bits_max = uint64_t{8} * series.settings().chunk_bytes - kSampleBitsMax;
  series.samples.scan({}, Samples::Order::kForward, [&](std::span<Sample> some) {
    for (const Sample sample : some) {
      (chunks.back().bit_count > bits_max ? chunks.emplace_back() : chunks.back()).add(sample);
    }
    return true;
  });
  // Redis goes on to fill the last one.
  chunks.back().bytes.resize((series.settings().chunk_bytes + 7) / 8 * 8);
  out.put_unsigned(chunks.size());
  for (const GorillaChunk& chunk : chunks) {
    for (const uint64_t number :
         {uint64_t{chunk.bytes.size()}, chunk.count, chunk.bit_count, chunk.first.bits()}) {
      out.put_unsigned(number);
    }
    put_numbers(out, {chunk.first.time, chunk.last.time, chunk.step});
    out.put_unsigned(chunk.last.bits());
    put_numbers(out, {chunk.leading, chunk.trailing});
    out.put_string(chunk.bytes);
  }
}

void put_plain_chunks(ModuleWriter& out, const Series& series) {
  const size_t room = series.settings().chunk_bytes / sizeof(Sample);
  out.put_unsigned(std::max<uint64_t>((series.samples.size() + room - 1) / room, 1));
  std::string bytes;
  const auto flush = [&] {
    put_numbers(out, {ByteReader(bytes).fixed<Time>()});
    out.put_unsigned(bytes.size() / sizeof(Sample));
    bytes.resize(room * sizeof(Sample));
    out.put_unsigned(bytes.size());
    out.put_string(bytes);
    bytes.clear();
  };
  series.samples.scan({}, Samples::Order::kForward, [&](std::span<Sample> some) {
    for (const Sample sample : some) {
      if (bytes.size() == room * sizeof(Sample)) flush();
      append_fixed(&bytes, sample);
    }
    return true;
  });
  flush();
}

uint16_t save_series(const Entry* entry, std::string* bytes) {
  const Series& series = series_in(entry);
  const Settings& settings = series.settings();
  const Sample last = series.samples.empty() ? Sample{0, 0} : series.samples.last();
  ModuleWriter out(kModuleName, kWrittenRdbForm, bytes);
  out.put_string(entry->key());
  put_numbers(out, {settings.retention_ms, settings.chunk_bytes});
  out.put_unsigned(settings.is_uncompressed ? kUncompressedOption : kCompressedOption);
  put_numbers(out, {last.time});
  out.put_double(last.value);
  out.put_unsigned(series.samples.size());
  put_numbers(out, {static_cast<int64_t>(settings.policy) + 1, series.links().has_source ? 1 : 0});
  if (series.links().has_source) out.put_string(series.links().source);
  put_numbers(out, {settings.ignore_ms});
  out.put_double(settings.ignore_value);
  const std::vector<Label> labels = labels_in(series.labels());
  out.put_unsigned(labels.size());
  for (const auto& [name, value] : labels) {
    out.put_string(name);
    out.put_string(value);
  }
  out.put_unsigned(series.links().rules.size());
  for (const Rule& rule : series.links().rules) put_rule(out, series, rule);
  settings.is_uncompressed ? put_plain_chunks(out, series) : put_compressed_chunks(out, series);
  return out.finish();
}

void save_series_exactly(const Entry* entry, std::string* bytes) {
  const Series& series = series_in(entry);
  ModuleWriter out(kModuleName, kExactRdbForm, bytes);
  for (const Section section : kSections) out.put_string(series.section(section));
  out.put_unsigned(series.samples.chunk_count());
  series.samples.scan({}, Samples::Order::kForward, [&out](std::span<Sample> some) {
    put_numbers(out, {some.front().time});
    out.put_string(encode_chunk(some));
    return true;
  });
  (void)out.finish();
}

// --- Loading ------------------------------------------------------------------------------------

class SeriesLoader {
 public:
  SeriesLoader(std::string_view* bytes, uint64_t string_bytes_max)
      : bytes_(bytes), in_(bytes, string_bytes_max), version_(in_.version()) {}

  std::unique_ptr<Series> load() {
    const bool is_good = version_ == kExactRdbForm
                             ? load_exact()
                             : version_ >= kOldestRdbForm && version_ <= kLatestRdbForm &&
                                   load_head() && load_rules_and_chunks();
    return is_good && in_.finish() ? std::move(series_) : nullptr;
  }

 private:
  // Doubles are left out.
  using Item = std::variant<uint64_t, std::string>;
  using Items = std::span<const Item>;

  static bool has_numbers(Items items, size_t count) {
    return items.size() >= count && std::ranges::all_of(items.first(count), [](const Item& item) {
             return std::holds_alternative<uint64_t>(item);
           });
  }
  static int64_t number(const Item& item) { return static_cast<int64_t>(std::get<uint64_t>(item)); }

  int64_t take_number() { return static_cast<int64_t>(in_.take_unsigned()); }

  bool append(Sample sample) {
    Samples& samples = series_->samples;
    if (sample.time <= (samples.empty() ? -1 : samples.last().time)) return false;
    samples.put(sample);
    return true;
  }

  bool load_exact() {
    for (const Section section : kSections) {
      if (!series_->set_section(section, in_.take_string())) return false;
    }
    Block block;
    for (uint64_t left = in_.take_unsigned(); left > 0; --left) {
      const Time first = take_number();
      const std::span<Sample> samples = decode_foreign_chunk(in_.take_string(), first, &block);
      if (samples.empty() || !append(samples.front())) return false;
      series_->samples.put(samples.subspan(1));
    }
    return true;
  }

  bool load_head() {
    Settings settings;
    (void)in_.take_string();
    settings.retention_ms = take_number();
    settings.chunk_bytes =
        static_cast<uint32_t>(std::clamp(take_number(), kChunkBytesMin, kChunkBytesMax));
    settings.is_uncompressed = (in_.take_unsigned() & kUncompressedOption) != 0;
    (void)in_.take_unsigned();
    (void)in_.take_double();
    (void)in_.take_unsigned();
    // 0 is the server's policy, which is BLOCK unless it was configured.
    const uint64_t policy = version_ >= 3 ? std::max<uint64_t>(in_.take_unsigned(), 1) : 1;
    if (policy > std::size(kPolicyNames)) return false;
    settings.policy = static_cast<Policy>(policy - 1);
    links_.has_source = in_.take_unsigned() != 0;
    if (links_.has_source) links_.source = in_.take_string();
    if (version_ >= 8) {
      settings.ignore_ms = take_number();
      settings.ignore_value = in_.take_double();
    }
    std::string labels;
    for (uint64_t left = in_.take_unsigned(); left > 0 && in_.is_good(); --left) {
      const std::string name = in_.take_string();
      append_label(&labels, {name, in_.take_string()});
    }
    return series_->set_section(Section::kSettings, body_of(settings)) &&
           series_->set_section(Section::kLabels, labels);
  }

  std::vector<Item> take_items() {
    constexpr char kUnsignedTag = 2;
    constexpr char kDoubleTag = 4;
    std::vector<Item> items;
    while (in_.is_good() && !bytes_->empty() && bytes_->front() != 0) {
      if (bytes_->front() == kDoubleTag) {
        (void)in_.take_double();
      } else if (bytes_->front() == kUnsignedTag) {
        items.emplace_back(in_.take_unsigned());
      } else {
        items.emplace_back(in_.take_string());
      }
    }
    return items;
  }

  // The contexts of rules differ between versions, and have no size. So the chunks are found from
  // the end: each ends with a string, and their count is the first number that follows none.
  bool load_rules_and_chunks() {
    const uint64_t rule_count = in_.take_unsigned();
    const std::vector<Item> all = take_items();
    const size_t per_chunk = series_->settings().is_uncompressed ? 4 : 11;
    size_t end = all.size();
    while (end >= per_chunk && std::holds_alternative<std::string>(all[end - 1])) end -= per_chunk;
    if (end == 0 || all[end - 1] != Item(uint64_t{(all.size() - end) / per_chunk})) return false;
    for (size_t at = end; at < all.size(); at += per_chunk) {
      if (!load_chunk(Items(all).subspan(at, per_chunk))) return false;
    }
    for (Items rest = Items(all).first(end - 1); !rest.empty(); rest = rest.subspan(1)) {
      const auto* destination = std::get_if<std::string>(&rest.front());
      if (destination != nullptr && !load_rule(*destination, rest.subspan(1))) return false;
    }
    return links_.rules.size() == rule_count &&
           series_->set_section(Section::kLinks, section_bytes(links_));
  }

  bool load_rule(const std::string& destination, Items items) {
    const size_t count = version_ >= 6 ? 4 : 3;
    // Otherwise the string is of an old context.
    if (!has_numbers(items, count)) return true;
    const int64_t aggregator = number(items[count - 2]);
    if (!is_aggregator(static_cast<uint64_t>(aggregator))) return false;
    const Samples& samples = series_->samples;
    const Time open = number(items[count - 1]);
    const Time next = samples.empty() ? 0 : later_by(samples.last().time, 1);
    links_.rules.push_back({destination,
                            static_cast<Aggregator>(aggregator),
                            {number(items[0]), count == 4 ? number(items[1]) : 0},
                            open < 0 ? next : 0});
    return true;
  }

  bool load_chunk(Items items) {
    if (!has_numbers(items, items.size() - 1)) return false;
    const std::string& bytes = std::get<std::string>(items.back());
    const uint64_t count = std::get<uint64_t>(items[1]);
    if (!series_->settings().is_uncompressed) {
      const Sample first{number(items[4]), std::bit_cast<double>(number(items[3]))};
      return read_gorilla(bytes, first, count, [this](Sample sample) { return append(sample); });
    }
    if (count > bytes.size() / sizeof(Sample)) return false;
    ByteReader samples(bytes);
    for (uint64_t i = 0; i < count; ++i) {
      if (!append(samples.fixed<Sample>())) return false;
    }
    return true;
  }

  std::string_view* bytes_;
  ModuleReader in_;
  const uint16_t version_;
  std::unique_ptr<Series> series_ = std::make_unique<Series>();
  Links links_;
};

OwnedEntry load_series(std::string_view* bytes, uint64_t string_bytes_max) {
  std::unique_ptr<Series> series = SeriesLoader(bytes, string_bytes_max).load();
  return OwnedEntry(series == nullptr ? nullptr : make_entry(0, {}, std::move(series)));
}

}  // namespace

const RdbOps kRdbOps{.module = kModuleName,
                     .save = save_series,
                     .load = load_series,
                     .save_exactly = save_series_exactly};

}  // namespace dyno::timeseries
