// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/paging.h"

#include "engine/commands/command_reach.h"
#include "engine/paging/page_elements.h"
#include "engine/types/byte_reader.h"
#include "engine/types/timeseries/entry_form.h"
#include "engine/types/timeseries/label_query.h"
#include "engine/types/timeseries/parts.h"
#include "engine/types/timeseries/steps.h"
#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

Boundary boundary_at(Time time) {
  return {static_cast<uint64_t>(time)};
}

Boundary boundary_behind(Time time) {
  return {static_cast<uint64_t>(time) + 1};
}

CutPage cut_chunks(Entry* entry, const Boundary& from, const Boundary& to, PageSize size) {
  const Samples& samples = series_in(entry).samples;
  CutPage cut;
  size_t index = samples.chunk_at(static_cast<Time>(std::min<uint64_t>(from.order, kTimeMax)));
  if (boundary_at(samples.chunk(index).times.first) < from) ++index;
  for (; index + 1 < samples.chunk_count() && cut.record.size() < size.bytes; ++index) {
    const Chunk& chunk = samples.chunk(index);
    if (boundary_at(chunk.times.first) >= to) break;
    if (cut.record.empty()) cut.page.begin = boundary_at(chunk.times.first);
    cut.page.end = boundary_behind(chunk.times.last);
    cut.page.count += chunk.count;
    append_varint(&cut.record, chunk.bytes.size());
    cut.record += chunk.bytes;
  }
  cut.page.first_order = cut.page.begin.order;
  cut.page.bytes = cut.record.size();
  return cut;
}

// The indexes of its first chunk and its last.
std::pair<size_t, size_t> chunks_of(const Samples& samples, const Page& page) {
  return {samples.chunk_at(static_cast<Time>(page.begin.order)),
          samples.chunk_at(static_cast<Time>(page.end.order - 1))};
}

void send_chunks_away(Entry* entry, PageDirectory::Place place) {
  Samples& samples = series_in(entry).samples;
  PageDirectory& directory = samples.pages()->directory();
  const auto [first, last] = chunks_of(samples, directory[place]);
  for (size_t i = first; i <= last; ++i) samples.send_away(i);
  directory.set_state(place, Page::State::kAway);
}

bool bring_chunks_back(Entry* entry, PageDirectory::Place place, std::string_view record) {
  Samples& samples = series_in(entry).samples;
  PageDirectory& directory = samples.pages()->directory();
  const auto [first, last] = chunks_of(samples, directory[place]);
  ByteReader trial(record);
  for (size_t i = first; i <= last; ++i) {
    if (!samples.fits(i, trial.sized())) return false;
  }
  ByteReader in(record);
  for (size_t i = first; i <= last; ++i) samples.bring_back(i, in.sized());
  directory.set_state(place, Page::State::kCopied);
  return true;
}

// Adds what commands need of one series. With invalid arguments they need nothing.
class SeriesReach {
 public:
  explicit SeriesReach(Reach* reach)
      : reach_(*reach), series_(series_in(reach->entry())), samples_(series_.samples) {}

  // With the chunks on both sides.
  void times(TimeRange range) {
    if (samples_.empty() || range.empty() || range.first > samples_.last().time) return;
    const size_t first = std::max<size_t>(samples_.chunk_at(range.first), 1) - 1;
    const size_t last = std::min(samples_.chunk_at(range.last) + 1, samples_.chunk_count() - 1);
    reach_.add_stretch(boundary_at(samples_.chunk(first).times.first),
                       boundary_behind(samples_.chunk(last).times.last));
  }

  void command(const CommandKey& key) {
    const std::string_view name = key.spec.name;
    const Args words = key.args.subspan(key.index + 1);
    const Time now = key.context == nullptr ? kTimeMax : key.context->now_ms;
    if (samples_.empty()) return;
    if (name == "TS.ADD" || name == "TS.MADD") {
      addition(words, now);
    } else if (name == "TS.INCRBY" || name == "TS.DECRBY") {
      addition(words_after(words, "TIMESTAMP").value_or(Args()), now);
    } else if (TimeRange range; name == "TS.DEL" && read_times(words, &range).empty()) {
      change(range);
    } else if (name == "TS.RANGE" || name == "TS.REVRANGE") {
      query_of(words, name == "TS.REVRANGE");
    } else if (TailRead read; name == "TS.READ" && read.read(key.args).empty()) {
      read.resolve(samples_.last().time);
      query(read.query());
    } else if (name == "TS._ASK" || name == "TS._TELL") {
      step(words.front(), words.subspan(1));
    }
  }

 private:
  void debts() {
    for (const Debts debts = series_.debts(); const Debt& debt : debts.all) times(debt.times);
  }

  void change(TimeRange range) {
    times(range);
    debts();
    if (range.empty()) return;
    for (const Rule& rule : series_.links().rules) {
      times({rule.buckets.of(range.first).first, rule.buckets.of(range.last).last});
    }
  }

  // The first chunks that the retention no longer keeps, if there are any.
  void trimming(Time last) {
    const TimeRange first = samples_.chunk(0).times;
    if (first.last < series_.retained_at(last).first) reach_.add_pages(boundary_at(first.first));
  }

  void addition(Args words, Time now) {
    Time time = now;
    if (!words.empty() && !read_sample_time(words.front(), now, &time).empty()) return;
    reach_.note_growth();
    const Time last = samples_.last().time;
    trimming(last);
    if (time < last) return change({time, time});
    debts();
    for (const Rule& rule : series_.links().rules) {
      if (!rule.buckets.of(last).contains(time)) times(rule.buckets.of(last));
    }
  }

  void query(const Query& query) {
    if (query.is_of_last()) return;
    const bool filters = query.only_values || !query.only_times.empty();
    const bool looks_around =
        query.reports_empty || std::ranges::any_of(query.aggregators, [](auto each) {
          return each == Aggregator::kTwa || each == Aggregator::kLast;
        });
    // The nearest sample that passes may lie anywhere.
    if (filters && looks_around) return times(series_.retained());
    const TimeRange range = query.times.within(series_.retained());
    times(filters || !query.aggregators.empty() ? range : shortened(range, query));
  }

  // The part of the range that has the first `count` samples. Its outer chunk may have none.
  [[nodiscard]] TimeRange shortened(TimeRange range, const Query& query) const {
    if (range.empty()) return range;
    const size_t end = samples_.chunk_at(query.is_reverse ? range.first : range.last);
    size_t at = samples_.chunk_at(query.is_reverse ? range.last : range.first);
    for (uint64_t found = 0; found < query.count && at != end; found += samples_.chunk(at).count) {
      at = query.is_reverse ? at - 1 : at + 1;
    }
    const TimeRange last = samples_.chunk(at).times;
    if (at == end) return range;
    return range.within(query.is_reverse ? TimeRange{last.first} : TimeRange{0, last.last});
  }

  void query_of(Args words, bool is_reverse) {
    Query read{.is_reverse = is_reverse};
    if (read_query(words, &read).empty()) query(read);
  }

  void step(std::string_view verb, Args words) {
    if (verb == "ROWS" && words.size() > 2) {
      query_of(words.subspan(2), words[1] == "1");
    } else if (LabelQuery read; verb == "MATCH" && read.read(words).empty()) {
      if (read.needs_samples() && read.filter.matches(series_.labels())) query(read.query);
    } else if (verb == "INFO") {
      query({.count = 1});
    } else if (verb == "DUE") {
      debts();
    } else if (verb == "OPEN") {
      for (const Rule& rule : series_.links().rules) times(rule.buckets.of(samples_.last().time));
    } else if (Payment payment;
               verb == "STORE" && words.size() == 2 && read_body(words[1], &payment)) {
      trimming(samples_.last().time);
      times(payment.debt.times);
    }
  }

  Reach& reach_;
  const Series& series_;
  const Samples& samples_;
};

}  // namespace

const PagingOps kPagingOps{
    .pages = [](const Entry* entry) -> Pages*& { return series_in(entry).samples.pages(); },
    .pageable_bytes = [](const Entry* entry) { return series_in(entry).samples.memory_bytes(); },
    .can_leave_whole = [](const Entry*) { return true; },
    .cut_page = cut_chunks,
    .send_away = send_chunks_away,
    .bring_back = bring_chunks_back,
    .place_of_part = nullptr,
    .place_of_cursor =
        [](const PartCursor& cursor) { return std::optional(boundary_at(time_of_cursor(cursor))); },
    .add_command = [](const CommandKey& key, Reach* reach) { SeriesReach(reach).command(key); },
    .add_part =
        [](std::string_view name, Reach* reach) {
          if (const auto times = times_of_part(name)) SeriesReach(reach).times(*times);
        },
};

}  // namespace dyno::timeseries
