// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/label_query.h"

#include "protocol/words.h"

namespace dyno::timeseries {
namespace {

bool is_label_option(std::string_view word) {
  static constexpr std::string_view kOptions[] = {"FILTER", "WITHLABELS", "SELECTED_LABELS",
                                                  "GROUPBY", "EXCLUDEEMPTY"};
  return words_after(kOptions, word).has_value();
}

// Up to the next option.
Args take_list(Args* words) {
  const auto end = std::ranges::find_if(*words, [](std::string_view word) {
    return is_label_option(word) || QueryReader::is_option(word);
  });
  const Args list(words->begin(), end);
  *words = words->subspan(list.size());
  return list;
}

bool is_reducer(Aggregator aggregator) {
  return aggregator != Aggregator::kFirst && aggregator != Aggregator::kLast &&
         aggregator != Aggregator::kTwa;
}

}  // namespace

Error LabelQuery::read(Args args) {
  if (args.size() < 2) return kWrongArity;
  const Args words = args.subspan(1);
  if (is_word(args[0], "TS.QUERYINDEX")) return read_filter(words);
  if (is_word(args[0], "TS.QUERYLABELS")) return read_labels_query(words);
  kind = is_word(args[0], "TS.MGET") ? Kind::kLast : Kind::kRange;
  query =
      kind == Kind::kLast ? Query::of_last() : Query{.is_reverse = !is_word(args[0], "TS.MRANGE")};
  const Error error = read_options(words);
  return error.empty() ? check_options() : error;
}

Error LabelQuery::read_filter(Args conditions) {
  for (const std::string_view text : conditions) {
    if (!filter.add(text)) return "ERR TSDB: failed parsing labels";
  }
  const bool selects = std::ranges::any_of(filter.conditions, &LabelFilter::Condition::selects);
  return selects ? "" : "ERR TSDB: please provide at least one matcher";
}

Error LabelQuery::read_labels_query(Args words) {
  kind = is_word(words[0], "VALUES") ? Kind::kValues : Kind::kNames;
  if (kind == Kind::kValues) {
    if (words.size() < 2) return kWrongArity;
    label = words[1];
  } else if (!is_word(words[0], "LABELS")) {
    return "ERR TSDB: unknown subtype, must be one of LABELS|VALUES";
  }
  words = words.subspan(kind == Kind::kValues ? 2 : 1);
  if (words.empty()) return {};
  if (!is_word(words[0], "FILTER")) return "ERR TSDB: unknown argument, expected FILTER";
  if (words.size() == 1) return "ERR TSDB: FILTER given with no filter expressions";
  return read_filter(words.subspan(1));
}

Error LabelQuery::read_options(Args words) {
  QueryReader reader(&query);
  Error error = kind == Kind::kRange ? reader.take_times(&words) : "";
  while (error.empty() && !words.empty()) {
    if (is_label_option(words[0])) {
      error = take_own_option(&words);
    } else if (kind == Kind::kRange || is_word(words[0], "LATEST")) {
      error = reader.take_option(&words);
    } else {
      words = words.subspan(1);
    }
  }
  return error.empty() ? reader.finish() : error;
}

Error LabelQuery::take_own_option(Args* words) {
  const std::string_view word = words->front();
  *words = words->subspan(1);
  if (is_word(word, "FILTER")) {
    const Args conditions = take_list(words);
    return conditions.empty() ? "ERR TSDB: missing labels for filter argument"
                              : read_filter(conditions);
  }
  if (is_word(word, "SELECTED_LABELS")) {
    const Args names = take_list(words);
    selected_labels.assign(names.begin(), names.end());
    return names.empty() ? "ERR TSDB: SELECT_LABELS should have at least 1 parameter" : "";
  }
  if (is_word(word, "GROUPBY")) {
    if (kind != Kind::kRange || words->size() < 3 || !is_word((*words)[1], "REDUCE")) {
      return kWrongArity;
    }
    label = words->front();
    reducer = aggregator_named((*words)[2]);
    *words = words->subspan(3);
    return reducer && is_reducer(*reducer) ? "" : "ERR TSDB: Invalid reducer type";
  }
  with_labels |= is_word(word, "WITHLABELS");
  excludes_empty |= kind == Kind::kRange && is_word(word, "EXCLUDEEMPTY");
  return {};
}

Error LabelQuery::check_options() const {
  if (filter.conditions.empty()) {
    return kind == Kind::kLast ? kWrongArity : "ERR TSDB: missing FILTER argument";
  }
  if (with_labels && !selected_labels.empty()) {
    return "ERR TSDB: cannot accept WITHLABELS and SELECT_LABELS together";
  }
  if (reducer && excludes_empty) return "ERR TSDB: EXCLUDEEMPTY is not allowed with GROUPBY";
  if (reducer && query.width() > 1) {
    return "ERR TSDB: GROUPBY is not allowed when multiple aggregators are specified";
  }
  return {};
}

}  // namespace dyno::timeseries
