// SPDX-License-Identifier: Apache-2.0
//
// Suggestions as a data type: FT.SUGADD, FT.SUGGET, FT.SUGDEL and FT.SUGLEN. As in Redis, they
// publish no keyspace events of their own.
#include <cmath>
#include <optional>
#include <string>

#include "engine/base/errors.h"
#include "engine/execution/before_change.h"
#include "engine/search/schema/language.h"
#include "engine/search/schema/search_module.h"
#include "engine/search/schema/settings.h"
#include "engine/search/suggest/entry_form.h"
#include "engine/search/suggest/parts.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno::suggest {
namespace {

void will_change(Key& key, std::string_view text) {
  if (BeforeChange* before = BeforeChange::of(key)) before->will_change_element(key, text);
}

void ft_sugadd(Context& c) {
  Dictionary::Suggestion added{c.args[2]};
  bool increments = false;
  for (size_t at = 4; at < c.args.size(); ++at) {
    if (is_word(c.args[at], "INCR")) {
      increments = true;
    } else if (!is_word(c.args[at], "PAYLOAD")) {
      return c.error("ERR Unknown argument `" + std::string(echo(c.args[at])) + "`");
    } else if (++at == c.args.size()) {
      return c.error("ERR Invalid payload: Expected an argument, but none provided");
    } else {
      added.payload = c.args[at];
    }
  }
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kSuggestions)) return;
  const Dictionary::Suggestion former =
      key.exists() ? dictionary_in(key.entry()).find(added.text) : Dictionary::Suggestion();
  const std::optional<double> score = parse_double(c.args[3]);
  added.score = static_cast<float>(score.value_or(0)) + (increments ? former.score : 0);
  if (!score || std::isnan(added.score)) return c.error("ERR invalid score");
  if (!Dictionary::may_have(added.text)) {
    return c.error("ERR expected a suggestion of 1 to 255 letters, without a zero byte");
  }
  if (!key.exists() && !may_create(c, kSuggestions)) return;
  if (added.payload.empty()) added.payload = former.payload;
  will_change(key, added.text);
  Dictionary& dictionary = make_dictionary(key);
  dictionary.put(added);
  record_suggestion(key, dictionary.find(added.text));
  key.changed();
  c.reply.integer(static_cast<int64_t>(dictionary.size()));
}

void ft_sugdel(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kSuggestions)) return;
  const std::string_view text = c.args[2];
  if (!key.exists() || dictionary_in(key.entry()).find(text).text.empty()) {
    return c.reply.integer(0);
  }
  will_change(key, text);
  key.record(EffectKind::kPartErase, text);
  Dictionary& dictionary = dictionary_in(key.entry());
  dictionary.size() == 1 ? key.erase_empty() : dictionary.erase(text);
  key.changed();
  c.reply.integer(1);
}

void ft_suglen(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(kSuggestions)) return;
  c.reply.integer(key.exists() ? static_cast<int64_t>(dictionary_in(key.entry()).size()) : 0);
}

struct Completion {
  bool is_fuzzy = false;
  bool shows_scores = false;
  bool shows_payloads = false;
  bool trims = false;
  size_t count = 5;
};

// Returns the error.
std::string read_completion(Args options, Completion* completion) {
  for (size_t at = 0; at < options.size(); ++at) {
    const std::string_view word = options[at];
    if (is_word(word, "FUZZY")) {
      completion->is_fuzzy = true;
    } else if (is_word(word, "WITHSCORES")) {
      completion->shows_scores = true;
    } else if (is_word(word, "WITHPAYLOADS")) {
      completion->shows_payloads = true;
    } else if (is_word(word, "TRIM")) {
      completion->trims = true;
    } else if (is_word(word, "MAX")) {
      const int64_t count = ++at < options.size() ? parse_int64(options[at]).value_or(0) : 0;
      if (count < 1) return "ERR MAX: expected a number from 1 on";
      completion->count = static_cast<size_t>(count);
    } else if (!is_word(word, "OPTIMIZE")) {
      return "ERR Unrecognized argument: " + std::string(echo(word));
    }
  }
  return "";
}

void ft_sugget(Context& c) {
  constexpr float kTrimFactor = 10;
  Completion asked;
  if (const std::string error = read_completion(c.args.subspan(3), &asked); !error.empty()) {
    return c.error(error);
  }
  if (search::letter_count(c.args[2]) > Dictionary::kPrefixLettersMax) {
    return c.error("ERR Invalid query length: expected a prefix of at most 99 letters");
  }
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(kSuggestions)) return;
  if (!key.exists()) return c.reply.array(0);
  search::Effort effort(search::allowed_timeout(c.limits.modules.search_timeout_ms));
  std::vector<Dictionary::Suggestion> best =
      dictionary_in(key.entry()).complete(c.args[2], asked.is_fuzzy, asked.count, effort);
  if (effort.has_failed()) return c.error("ERR " + effort.error());
  if (asked.trims && !best.empty() && best.front().score > 0) {
    const float least = best.front().score / kTrimFactor;
    std::erase_if(best, [least](const auto& each) { return each.score < least; });
  }
  c.reply.array(best.size() * (size_t{1} + asked.shows_scores + asked.shows_payloads));
  for (const Dictionary::Suggestion& each : best) {
    c.reply.bulk(each.text);
    if (asked.shows_scores) c.reply.number(each.score);
    if (asked.shows_payloads) each.payload.empty() ? c.reply.null() : c.reply.bulk(each.payload);
  }
}

constexpr CommandGroup kGroup = command_group(kSuggestions);
// clang-format off
const CommandSpec kRows[] = {
    {"FT.SUGADD", -4, kWrite | kDenyOom, {1, 1, 1}, kGroup, "8.0.0", "O(log N) for N suggestions",
     "Adds a suggestion to a dictionary, or changes its score.",
     "key text score [INCR] [PAYLOAD payload]", ft_sugadd},
    {"FT.SUGGET", -3, kReadonly, {1, 1, 1}, kGroup, "8.0.0",
     "O(log N + M) for N suggestions, of which M match",
     "Returns the best suggestions that begin with a prefix.",
     "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [TRIM] [MAX count]", ft_sugget},
    {"FT.SUGDEL", 3, kWrite, {1, 1, 1}, kGroup, "8.0.0", "O(log N) for N suggestions",
     "Removes a suggestion, and the dictionary with its last one.", "key text", ft_sugdel},
    {"FT.SUGLEN", 2, kReadonly, {1, 1, 1}, kGroup, "8.0.0", "O(1)",
     "Returns the number of suggestions in a dictionary.", "key", ft_suglen},
};
// clang-format on

}  // namespace
}  // namespace dyno::suggest

namespace dyno {

extern const DataType kSuggestionsType{
    .type = suggest::kSuggestions,
    .name = suggest::kModuleName,
    .title = "Suggestions",
    .group = "search",
    .values = &suggest::kValueOps,
    .add_commands = [](CommandTable& table) { table.add(suggest::kRows); },
    .rdb = &suggest::kRdbOps,
    .format = &suggest::kPartFormat,
    .parts = &suggest::kPartOps,
    .module = search::kSearchModule,
    .peer_version = kPeerVersion3};

}  // namespace dyno
