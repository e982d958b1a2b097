// SPDX-License-Identifier: Apache-2.0
//
// The commands that find series by their labels, and one node's part of them (label_search.h).
#include <map>

#include "engine/execution/executor.h"
#include "engine/keyspace/shown_keys.h"
#include "engine/types/timeseries/commands.h"
#include "engine/types/timeseries/label_index.h"
#include "engine/types/timeseries/label_search.h"
#include "engine/types/timeseries/replies.h"
#include "engine/types/timeseries/steps.h"
#include "protocol/peer_codec.h"

namespace dyno::timeseries {
namespace {

// One node's part of a round. If it must wait for a lock, the command runs again, and nothing is
// answered now.
class RoundPart {
 public:
  RoundPart(Context& context, Reply& reply)
      : c_(context), reply_(reply), begun_(reply.begin()), shown_(context.keyspace) {}

  // The words of TS._PART.
  void answer(Args words) {
    RoundArgument argument;
    if (!query_.read(words.subspan(3)).empty() ||
        (!words[2].empty() && !read_body(words[2], &argument))) {
      return reply_.error(errors::kSyntax);
    }
    if (words[1] == "OPEN") {
      for (const NamedBytes& link : argument.all) add_open_bucket(link.bytes, link.name);
    } else {
      std::map<std::string, Rows> latest;
      for (const NamedBytes& source : argument.all) {
        NamedBytes open;
        if (read_body(source.bytes, &open)) (void)read_body(open.bytes, &latest[open.name]);
      }
      for (const std::string& key : LabelIndex::candidates(c_, query_.filter)) {
        const auto found = latest.find(key);
        add_match(key, words, found == latest.end() ? std::nullopt : found->second.first());
      }
    }
    if (!has_stopped()) return reply_.finish_array(begun_, 2 * count_);
    reply_.rewind(begun_);
    if (!c_.session.awaits_disk) reply_.raw(failure_.view());
  }

 private:
  [[nodiscard]] bool has_stopped() const { return !failure_.empty() || c_.session.awaits_disk; }

  // Calls visit(series) under the key's lock, if this node has the series. What `need` would read
  // of it is in memory then.
  template <class Visit>
  void with_series(std::string_view key, const Words& need, Visit&& visit) {
    const KeyHash hash = c_.keyspace.hash(key);
    if (has_stopped() || shown_.are_foreign({hash.token, hash.token})) return;
    const auto lock = c_.lock_slot(hash.slot());
    if (c_.executor.is_undecided(c_, hash.slot(), /*waits=*/true)) return;
    const auto find = [&]() -> const Entry* {
      const uint64_t* word = c_.keyspace.find_word(hash, c_.db, key);
      const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
      const bool has = entry != nullptr && entry->type() == kTimeSeries;
      return has && !entry->is_expired(c_.now_ms) ? entry : nullptr;
    };
    if (find() != nullptr && c_.keyspace.is_cold(hash, c_.db, key)) {
      Reply reply(&failure_);
      Context read{c_.executor, c_.keyspace, c_.limits, c_.session, reply};
      read.spec = c_.executor.commands().find(need);
      read.args = need;
      read.now_ms = c_.now_ms;
      read.db = c_.db;
      if (!c_.executor.cold_gate()->read_now(read)) return;
    }
    if (c_.keyspace.has_chilled()) LabelIndex::note_loaded(c_, key);
    if (const Entry* entry = find()) visit(series_in(entry));
  }

  void add(std::string_view key, std::string_view bytes) {
    reply_.bulk(key);
    reply_.bulk(bytes);
    ++count_;
  }

  void add_open_bucket(std::string_view source, const std::string& destination) {
    with_series(source, {"TS._ASK", source, "OPEN", destination}, [&](const Series& series) {
      add(source, body_bytes(NamedBytes{destination, body_bytes(latest_for(series, destination))}));
    });
  }

  void add_match(std::string_view key, Args words, std::optional<Sample> latest) {
    const bool wants_source = words[1] == "SOURCES";
    Words need = {"TS._ASK", key, wants_source ? "LINKS" : "MATCH"};
    if (c_.keyspace.has_chilled()) need.insert(need.end(), words.begin() + 3, words.end());
    with_series(key, need, [&](const Series& series) {
      std::string_view labels = series.labels();
      if (!query_.filter.matches(labels)) return;
      if (wants_source) return series.links().has_source ? add(key, series.links().source) : void();
      std::optional<Rows> rows = Rows();
      if (query_.needs_samples()) rows = run_query(series, query_.query, latest, values_left_);
      if (!rows) return Reply(&failure_).error(kTooManyValues);
      values_left_ -= rows->values.size();
      if (query_.kind == LabelQuery::Kind::kKeys) labels = {};
      std::string bytes;
      BodyWriter{&bytes}(labels, *rows);
      add(key, bytes);
    });
  }

  Context& c_;
  Reply& reply_;
  const size_t begun_;
  const ShownKeys shown_;
  LabelQuery query_;
  uint64_t values_left_ = values_max_of(c_.limits);
  size_t count_ = 0;
  ByteBuffer failure_;
};

void ts_part(Context& c) {
  if (is_internal_call(c)) RoundPart(c, c.reply).answer(c.args);
}

void search_here(Context& c) {
  LabelSearch search(*c.spec, c.args, c.limits);
  while (!search.is_done()) {
    ByteBuffer buffer;
    Reply part(&buffer);
    RoundPart(c, part).answer(search.request());
    if (c.session.awaits_disk) return;
    search.take({std::string(buffer.view())});
  }
  const std::string reply = search.reply_for(c.session, c.reply.version());
  reply.starts_with('-') ? c.error(reply.substr(1, reply.size() - 3)) : c.reply.raw(reply);
}

constexpr uint32_t kSearches = kReadonly | kLocksItself;
constexpr std::string_view kPerMatch = "O(N) for N series with the rarest label of the filter";
constexpr std::string_view kPerMatchedSample = "As TS.QUERYINDEX, and TS.RANGE for each match";
constexpr std::string_view kMultiRangeSyntax =
    "from-timestamp to-timestamp [LATEST] [FILTER_BY_TS timestamp [timestamp ...]] "
    "[FILTER_BY_VALUE min max] [WITHLABELS | SELECTED_LABELS label [label ...]] [COUNT count] "
    "[ALIGN align] [AGGREGATION aggregators bucket-duration [BUCKETTIMESTAMP bucket-timestamp] "
    "[EMPTY]] [EXCLUDEEMPTY] FILTER filter [filter ...] [GROUPBY label REDUCE reducer]";

// clang-format off
const CommandSpec kLabelRows[] = {
    {"TS.QUERYINDEX", -2, kSearches, {}, kGroup, kSince, kPerMatch,
     "Returns the keys of the time series whose labels match.", "filter [filter ...]", search_here},
    {"TS.QUERYLABELS", -2, kSearches, {}, kGroup, "8.10.0", kPerMatch,
     "Returns the labels of the time series that match, or the values of one label.",
     "<LABELS | VALUES label> [FILTER filter [filter ...]]", search_here},
    {"TS.MGET", -3, kSearches, {}, kGroup, kSince, kPerMatch,
     "Returns the last sample of each time series whose labels match.",
     "[LATEST] [WITHLABELS | SELECTED_LABELS label [label ...]] FILTER filter [filter ...]",
     search_here},
    {"TS.MRANGE", -4, kSearches, {}, kGroup, kSince, kPerMatchedSample,
     "As TS.RANGE for each time series whose labels match, or for groups of them.",
     kMultiRangeSyntax, search_here},
    {"TS.MREVRANGE", -4, kSearches, {}, kGroup, kSince, kPerMatchedSample,
     "As TS.MRANGE, from the latest sample on.", kMultiRangeSyntax, search_here},
    {"TS._PART", -5, kSearches | kNoMulti | kNoScript | kNoMonitor, {}, kGroup, kSince,
     kPerMatchedSample, "Only for the nodes of a ring: one node's part of a query by label.",
     "round argument word [word ...]", ts_part},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kLabelCommands = kLabelRows;

}  // namespace dyno::timeseries
