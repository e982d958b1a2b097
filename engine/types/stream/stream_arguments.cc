// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_arguments.h"

#include <algorithm>

#include "engine/base/errors.h"
#include "engine/execution/subcommands.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// Without LIMIT, one command trims no more than this approximately.
constexpr uint64_t kTrimLimit = 10'000;

std::string text_of(std::string_view error) {
  return std::string(error);
}

std::optional<uint64_t> parse_id_number(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  return parse_uint64(text);
}

std::optional<References> references_option(std::string_view word) {
  if (is_word(word, "KEEPREF")) return References::kKeep;
  if (is_word(word, "DELREF")) return References::kDelete;
  return is_word(word, "ACKED") ? std::optional(References::kRespect) : std::nullopt;
}

// The options that XADD and XTRIM share.
class TrimOptions {
 public:
  explicit TrimOptions(TrimRule* rule) : rule_(*rule) {}

  // Whether the argument at `*at` begins one, which is then read. `*at` moves to its last argument.
  [[nodiscard]] bool take(Args args, size_t* at, std::string* error) {
    const std::string_view word = args[*at];
    if (const auto references = references_option(word); references && !has_references_) {
      rule_.references = *references;
      return has_references_ = true;
    }
    if (*at + 1 == args.size()) return false;
    if (is_word(word, "LIMIT")) {
      *error = read_count(args[++*at], "LIMIT", &limit_.emplace());
      return true;
    }
    const bool is_length = is_word(word, "MAXLEN");
    if (!is_length && !is_word(word, "MINID")) return false;
    if (rule_.by != TrimRule::By::kNothing) {
      *error = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";
      return true;
    }
    rule_.by = is_length ? TrimRule::By::kLength : TrimRule::By::kId;
    if (*at + 2 < args.size() && (args[*at + 1] == "~" || args[*at + 1] == "=")) {
      rule_.is_approximate = args[++*at] == "~";
    }
    const std::string_view threshold = args[++*at];
    if (is_length) {
      *error = read_count(threshold, "MAXLEN", &rule_.max_length);
    } else if (const std::optional<StreamId> id = parse_stream_id(threshold)) {
      rule_.min_id = *id;
    } else {
      *error = kInvalidStreamId;
    }
    return true;
  }

  [[nodiscard]] std::string finish(bool needs_rule) {
    if (rule_.by == TrimRule::By::kNothing && limit_.value_or(0) != 0) {
      return "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
    }
    if (rule_.by == TrimRule::By::kNothing && needs_rule) {
      return "ERR syntax error, XTRIM must be called with a trimming strategy";
    }
    if (limit_ && !rule_.is_approximate) {
      return "ERR syntax error, LIMIT cannot be used without the special ~ option";
    }
    rule_.limit = limit_.value_or(rule_.is_approximate ? kTrimLimit : 0);
    return {};
  }

 private:
  static std::string read_count(std::string_view text, std::string_view option, uint64_t* count) {
    const std::optional<int64_t> number = parse_int64(text);
    if (!number) return text_of(errors::kNotInteger);
    if (*number < 0) return "ERR The " + std::string(option) + " argument must be >= 0.";
    *count = static_cast<uint64_t>(*number);
    return {};
  }

  TrimRule& rule_;
  std::optional<uint64_t> limit_;
  bool has_references_ = false;
};

// As TrimOptions::take().
bool take_producer(Args args, size_t* at, MessageName* name, std::string* error) {
  const size_t values = is_word(args[*at], "IDMP") ? 2 : is_word(args[*at], "IDMPAUTO") ? 1 : 0;
  if (values == 0 || *at + values >= args.size()) return false;
  if (!name->producer.empty()) {
    *error = "ERR syntax error, IDMP/IDMPAUTO specified multiple times";
  } else if (args[*at + 1].empty() || args[*at + values].empty()) {
    *error = "ERR syntax error, " + to_upper(args[*at]) + " requires a non-empty " +
             (args[*at + 1].empty() ? "producer ID" : "idempotent ID");
  }
  *name = {args[*at + 1], values == 2 ? args[*at + 2] : std::string_view()};
  *at += values;
  return true;
}

bool parse_new_id(std::string_view text, AddArguments* add) {
  if (text == "*") return true;
  if (text.ends_with("-*")) {
    add->ms = parse_id_number(text.substr(0, text.size() - 2));
  } else if (const std::optional<StreamId> id = parse_stream_id(text)) {
    add->ms = id->ms;
    add->seq = id->seq;
  }
  return add->ms.has_value();
}

struct RangeEnd {
  std::optional<StreamId> id;
  bool is_excluded = false;
};

RangeEnd parse_range_end(std::string_view text, uint64_t missing_seq) {
  if (text.size() > 1 && text.front() == '(') {
    return {parse_stream_id(text.substr(1), missing_seq), true};
  }
  return {parse_stream_bound(text, missing_seq)};
}

std::string only_for_groups(std::string_view option) {
  return "ERR The " + std::string(option) +
         " option is only supported by XREADGROUP. You called XREAD instead.";
}

std::string parse_streams(Args args, size_t at, bool needs_group, ReadArguments* read) {
  const Args rest = args.subspan(at);
  if (rest.size() % 2 != 0) {
    return std::string("ERR Unbalanced '") + (needs_group ? "xreadgroup" : "xread") +
           "' list of streams: for each stream key an ID or '" + (needs_group ? ">" : "$") +
           "' must be specified.";
  }
  if (needs_group && !read->has_group) return "ERR Missing GROUP option for XREADGROUP";
  read->keys_at = at;
  read->keys = rest.first(rest.size() / 2);
  read->ids = rest.last(rest.size() / 2);
  return {};
}

}  // namespace

std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t missing_seq) {
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = parse_id_number(text.substr(0, dash));
  const std::optional<uint64_t> seq =
      dash == text.npos ? missing_seq : parse_id_number(text.substr(dash + 1));
  return ms && seq ? std::optional(StreamId{*ms, *seq}) : std::nullopt;
}

std::optional<StreamId> parse_stream_bound(std::string_view text, uint64_t missing_seq) {
  if (text == "-") return StreamId{};
  return text == "+" ? StreamId::max() : parse_stream_id(text, missing_seq);
}

std::string parse_range_start(std::string_view text, StreamId* first) {
  auto [id, is_excluded] = parse_range_end(text, 0);
  if (!id) return text_of(kInvalidStreamId);
  if (is_excluded) id = id->next();
  if (!id) return "ERR invalid start ID for the interval";
  *first = *id;
  return {};
}

std::string parse_id_range(std::string_view start, std::string_view end, IdRange* range) {
  if (std::string error = parse_range_start(start, &range->first); !error.empty()) return error;
  auto [id, is_excluded] = parse_range_end(end, UINT64_MAX);
  if (!id) return text_of(kInvalidStreamId);
  if (is_excluded) id = id->previous();
  if (!id) return "ERR invalid end ID for the interval";
  range->last = *id;
  return {};
}

bool are_stream_ids(Args texts) {
  return std::ranges::all_of(
      texts, [](std::string_view text) { return parse_stream_id(text).has_value(); });
}

std::string parse_add(Args args, AddArguments* add) {
  TrimOptions options(&add->trim);
  std::string error;
  size_t at = 2;
  for (; at < args.size(); ++at) {
    if (is_word(args[at], "NOMKSTREAM")) {
      add->creates = false;
    } else if (is_word(args[at], "REPLAYED") && !add->name.producer.empty()) {
      add->is_replayed = true;
    } else if (!take_producer(args, &at, &add->name, &error) && !options.take(args, &at, &error)) {
      if (!parse_new_id(args[at], add)) return text_of(kInvalidStreamId);
      break;
    }
    if (!error.empty()) return error;
  }
  if (!add->name.producer.empty() && add->ms && !add->is_replayed) {
    return "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs";
  }
  if (error = options.finish(/*needs_rule=*/false); !error.empty()) return error;
  add->fields = args.subspan(std::min(at + 1, args.size()));
  if (add->fields.empty() || add->fields.size() % 2 != 0) {
    return "ERR wrong number of arguments for 'xadd' command";
  }
  if (add->ms == 0 && add->seq == 0) return "ERR The ID specified in XADD must be greater than 0-0";
  return {};
}

std::string parse_trim(Args args, TrimRule* trim) {
  TrimOptions options(trim);
  std::string error;
  for (size_t at = 2; at < args.size() && error.empty(); ++at) {
    if (!options.take(args, &at, &error)) return text_of(errors::kSyntax);
  }
  return error.empty() ? options.finish(/*needs_rule=*/true) : error;
}

std::string parse_range(Args args, bool is_reverse, RangeArguments* range) {
  std::string error =
      parse_id_range(args[is_reverse ? 3 : 2], args[is_reverse ? 2 : 3], &range->ids);
  for (size_t at = 4; at < args.size() && error.empty(); at += 2) {
    if (!is_word(args[at], "COUNT") || at + 1 == args.size()) return text_of(errors::kSyntax);
    const std::optional<int64_t> count = parse_int64(args[at + 1]);
    if (!count) return text_of(errors::kNotInteger);
    range->count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  }
  return error;
}

std::string parse_read(Args args, ReadArguments* read) {
  const bool needs_group = args[0].size() > std::string_view("XREAD").size();
  for (size_t at = 1; at < args.size(); ++at) {
    const std::string_view word = args[at];
    const size_t left = args.size() - at - 1;
    if (is_word(word, "STREAMS") && left > 0) {
      if (read->count != UINT64_MAX && read->count > read->total_count) {
        return "ERR MAXCOUNT must be greater than or equal to COUNT";
      }
      read->count = std::min(read->count, read->total_count);
      return parse_streams(args, at + 1, needs_group, read);
    }
    if (is_word(word, "BLOCK") && left > 0) {
      const std::optional<int64_t> timeout_ms = parse_int64(args[read->timeout_at = ++at]);
      if (!timeout_ms) return "ERR timeout is not an integer or out of range";
      if (*timeout_ms < 0) return text_of(errors::kTimeoutNegative);
      read->timeout_ms = *timeout_ms;
    } else if (is_word(word, "COUNT") && left > 0) {
      const std::optional<int64_t> count = parse_int64(args[++at]);
      if (!count) return text_of(errors::kNotInteger);
      read->count = *count > 0 ? static_cast<uint64_t>(*count) : UINT64_MAX;
    } else if ((is_word(word, "MAXCOUNT") || is_word(word, "MAXSIZE")) && left > 0) {
      const int64_t most = parse_int64(args[++at]).value_or(0);
      if (most < 1) return "ERR " + to_upper(word) + " must be a positive integer";
      (is_word(word, "MAXSIZE") ? read->total_bytes : read->total_count) =
          static_cast<uint64_t>(most);
    } else if (is_word(word, "GROUP") && left > 1) {
      if (!needs_group) return only_for_groups("GROUP");
      read->has_group = true;
      read->group = args[++at];
      read->consumer = args[++at];
    } else if (is_word(word, "CLAIM") && left > 0) {
      if (!needs_group) return only_for_groups("CLAIM");
      read->claim_idle_ms = parse_int64(args[++at]);
      if (!read->claim_idle_ms) return "ERR min-idle-time is not an integer or out of range";
      if (*read->claim_idle_ms < 0) return "ERR min-idle-time must be a positive integer";
    } else if (is_word(word, "NOACK")) {
      if (!needs_group) return only_for_groups("NOACK");
      read->acknowledges = false;
    } else {
      break;
    }
  }
  return text_of(errors::kSyntax);
}

bool keys_of_stream_read(Args args, std::vector<int>* indexes) {
  ReadArguments read;
  if (!parse_read(args, &read).empty()) return false;
  for (size_t i = 0; i < read.keys.size(); ++i) {
    indexes->push_back(static_cast<int>(read.keys_at + i));
  }
  return true;
}

std::string parse_delete(Args options, DeleteArguments* deletion) {
  bool has_references = false;
  for (size_t at = 0; at < options.size(); ++at) {
    const std::string_view word = options[at];
    if (is_word(word, "IDS") && at + 1 < options.size()) {
      const int64_t count = parse_int64(options[++at]).value_or(0);
      if (count < 1) return "ERR Number of IDs must be a positive integer";
      if (static_cast<size_t>(count) >= options.size() - at) {
        return "ERR The `numids` parameter must match the number of arguments";
      }
      deletion->ids = options.subspan(at + 1, static_cast<size_t>(count));
      at += deletion->ids.size();
      continue;
    }
    const std::optional<References> references = references_option(word);
    if (!references || std::exchange(has_references, true)) return text_of(errors::kSyntax);
    deletion->references = *references;
  }
  return deletion->ids.empty() ? "ERR IDS option is required" : "";
}

std::string parse_auto_claim(Args args, AutoClaimArguments* claim) {
  constexpr int64_t kCountMax = INT64_MAX / 16;
  const std::optional<int64_t> min_idle_ms = parse_int64(args[4]);
  if (!min_idle_ms) return "ERR Invalid min-idle-time argument for XAUTOCLAIM";
  claim->min_idle_ms = *min_idle_ms;
  std::string error = parse_range_start(args[5], &claim->first);
  for (size_t at = 6; at < args.size() && error.empty(); ++at) {
    if (is_word(args[at], "COUNT") && at + 1 < args.size()) {
      const int64_t count = parse_int64(args[++at]).value_or(0);
      if (count < 1 || count > kCountMax) return "ERR COUNT must be > 0";
      claim->count = static_cast<uint64_t>(count);
    } else if (is_word(args[at], "JUSTID")) {
      claim->only_ids = true;
    } else {
      return text_of(errors::kSyntax);
    }
  }
  return error;
}

std::string parse_stream_info(Args args, std::optional<uint64_t>* full_count) {
  constexpr uint64_t kUsualCount = 10;
  const Args options = args.subspan(3);
  if (options.empty()) return {};
  const bool has_count = options.size() == 3 && is_word(options[1], "COUNT");
  if (!is_word(options[0], "FULL") || (options.size() != 1 && !has_count)) {
    return wrong_subcommand(args);
  }
  const std::optional<int64_t> count = has_count ? parse_int64(options[2]) : -1;
  if (!count) return text_of(errors::kNotInteger);
  *full_count = *count < 0 ? kUsualCount : *count == 0 ? UINT64_MAX : static_cast<uint64_t>(*count);
  return {};
}

}  // namespace dyno
