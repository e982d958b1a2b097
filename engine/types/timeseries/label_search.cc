// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/label_search.h"

#include <map>
#include <set>

#include "engine/execution/command.h"
#include "engine/execution/permissions.h"
#include "engine/types/timeseries/replies.h"
#include "protocol/peer_codec.h"
#include "protocol/resp_item.h"

namespace dyno::timeseries {
namespace {

struct Match {
  std::string_view key;
  std::string_view labels = {};
  Rows rows = {};

  void visit(auto& codec) { codec(labels, rows); }
};

// Writes the reply to a query, from its matches in the order of their keys.
class MatchReplies {
 public:
  MatchReplies(const LabelQuery& query, Reply& reply) : query_(query), reply_(reply) {}

  void write(const std::vector<Match>& matches) {
    if (!query_.needs_samples()) return write_set(matches);
    if (query_.reducer) return write_groups(matches);
    write_head(matches.size());
    for (const Match& match : matches) {
      const bool has_aggregators = is_map() && query_.kind == LabelQuery::Kind::kRange;
      begin_series(match.key, labels_in(match.labels), has_aggregators ? 1 : 0);
      if (has_aggregators) {
        std::vector<std::string_view> names;
        for (const Aggregator each : query_.query.aggregators) names.push_back(name_of(each));
        write_list("aggregators", names);
      }
      query_.kind == LabelQuery::Kind::kLast ? reply_last(reply_, match.rows)
                                             : reply_rows(reply_, match.rows);
    }
  }

 private:
  [[nodiscard]] bool is_map() const { return reply_.version() == 3; }
  void write_head(size_t count) { is_map() ? reply_.map(count) : reply_.array(count); }

  void write_set(const std::vector<Match>& matches) {
    std::set<std::string_view> all;
    for (const Match& match : matches) {
      if (query_.kind == LabelQuery::Kind::kKeys) all.insert(match.key);
      for (const auto& [name, value] : labels_in(match.labels)) {
        if (query_.kind == LabelQuery::Kind::kNames) all.insert(name);
        if (query_.kind == LabelQuery::Kind::kValues && name == query_.label) all.insert(value);
      }
    }
    reply_.set(all.size());
    for (const std::string_view each : all) reply_.bulk(each);
  }

  // So many `lists` follow the labels.
  void begin_series(std::string_view name, std::vector<Label> labels, size_t lists) {
    if (!is_map()) reply_.array(3);
    reply_.bulk(name);
    if (is_map()) reply_.array(2 + lists);
    if (query_.with_labels) return reply_labels(reply_, labels);
    std::vector<Label> selected;
    for (const std::string_view wanted : query_.selected_labels) {
      const auto found = std::ranges::find(labels, wanted, &Label::first);
      selected.push_back(found == labels.end() ? Label(wanted, "") : *found);
    }
    reply_labels(reply_, selected);
  }

  void write_list(std::string_view name, const std::vector<std::string_view>& items) {
    reply_.map(1);
    reply_.bulk(name);
    reply_.array(items.size());
    for (const std::string_view item : items) reply_.bulk(item);
  }

  [[nodiscard]] Rows reduced(const std::vector<const Match*>& group) const {
    std::vector<Sample> all;
    for (const Match* match : group) {
      const Rows& rows = match->rows;
      for (size_t i = 0; i < rows.size(); ++i) all.push_back({rows.times[i], rows.values[i]});
    }
    std::ranges::stable_sort(all, [this](Sample a, Sample b) {
      return query_.query.is_reverse ? a.time > b.time : a.time < b.time;
    });
    Rows rows;
    for (std::span<const Sample> rest = all; !rest.empty() && rows.size() < query_.query.count;) {
      const Time time = rest.front().time;
      const auto end =
          std::ranges::find_if(rest, [time](Sample each) { return each.time != time; });
      Summary summary;
      rest = rest.subspan(summary.add({rest.begin(), end}, time, /*is_thorough=*/true));
      const bool has_no_sum = query_.reducer == Aggregator::kSum && summary.count == 0;
      rows.times.push_back(time);
      rows.values.push_back(has_no_sum ? NAN : summary.result(query_.reducer.value()));
    }
    return rows;
  }

  void write_groups(const std::vector<Match>& matches) {
    std::map<std::string_view, std::vector<const Match*>> groups;
    for (const Match& match : matches) {
      if (const auto value = find_label(match.labels, query_.label))
        groups[*value].push_back(&match);
    }
    write_head(groups.size());
    const std::string_view reducer = name_of(query_.reducer.value());
    for (const auto& [value, group] : groups) {
      std::vector<std::string_view> keys;
      std::string sources;
      for (const Match* match : group) {
        sources.append(keys.empty() ? "" : ",").append(match->key);
        keys.push_back(match->key);
      }
      std::vector<Label> labels = {{query_.label, value}};
      if (!is_map())
        labels.insert(labels.end(), {{"__reducer__", reducer}, {"__source__", sources}});
      begin_series(std::string(query_.label) + "=" + std::string(value), labels, 2);
      if (is_map()) {
        write_list("reducers", {reducer});
        write_list("sources", keys);
      }
      reply_rows(reply_, reduced(group));
    }
  }

  const LabelQuery& query_;
  Reply& reply_;
};

bool read_part(std::string_view reply, std::vector<NamedBytes>* found) {
  const std::optional<RespItem> head = take_resp_item(&reply);
  if (!head || head->kind != '*') return false;
  while (!reply.empty()) {
    const std::optional<RespItem> key = take_resp_item(&reply);
    const std::optional<RespItem> bytes = take_resp_item(&reply);
    if (!key || !bytes) return false;
    found->push_back({std::string(key->text), std::string(bytes->text)});
  }
  return true;
}

}  // namespace

LabelSearch::LabelSearch(const CommandSpec& spec, Args args, const Limits& limits)
    : spec_(spec),
      values_max_(values_max_of(limits)),
      storage_(args.begin(), args.end()),
      args_(storage_.begin(), storage_.end()) {
  const Error error = query_.read(args_);
  if (query_.query.wants_latest) round_ = Round::kSources;
  if (!error.empty()) fail(error);
}

void LabelSearch::fail(Error error) {
  error_ = "-" + error_text(error, spec_.name) + "\r\n";
  round_ = Round::kDone;
}

std::vector<std::string_view> LabelSearch::request() const {
  static constexpr std::string_view kRounds[] = {"SOURCES", "OPEN", "ROWS"};
  std::vector<std::string_view> words = {"TS._PART", kRounds[static_cast<size_t>(round_)],
                                         argument_};
  words.insert(words.end(), args_.begin(), args_.end());
  return words;
}

void LabelSearch::take(const std::vector<std::string>& replies) {
  found_.clear();
  for (const std::string_view reply : replies) {
    if (reply.starts_with('-')) return fail(reply.substr(1, reply.size() - 3));
    if (!read_part(reply, &found_)) return fail(kUnreadable);
  }
  if (round_ == Round::kRows) return void(round_ = Round::kDone);
  round_ = round_ == Round::kSources && !found_.empty() ? Round::kOpen : Round::kRows;
  argument_ = body_bytes(RoundArgument{std::move(found_)});
}

std::string LabelSearch::reply_for(const Session& session, int protocol) {
  std::ranges::sort(found_, {}, &NamedBytes::name);
  std::vector<Match> matches;
  uint64_t values = 0;
  for (size_t i = 0; i < found_.size() && error_.empty(); ++i) {
    Match match{found_[i].name};
    if (is_limited(session) &&
        !session.permissions->reads_key(spec_, args_, session.db, match.key)) {
      if (!query_.needs_samples()) continue;
      fail(
          "ERR TSDB: current user doesn't have read permission to one or more keys that match the "
          "specified filter");
    } else if (!read_body(found_[i].bytes, &match) ||
               match.rows.values.size() != match.rows.size() * query_.query.width()) {
      fail(kUnreadable);
    } else if (values += match.rows.values.size(); values > values_max_) {
      fail(kTooManyValues);
    } else if (!query_.excludes_empty || match.rows.size() != 0) {
      matches.push_back(std::move(match));
    }
  }
  if (!error_.empty()) return error_;
  ByteBuffer buffer;
  Reply reply(&buffer, protocol);
  MatchReplies(query_, reply).write(matches);
  return std::string(buffer.view());
}

}  // namespace dyno::timeseries
