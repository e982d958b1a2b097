// SPDX-License-Identifier: Apache-2.0
//
// SORT and SORT_RO: return the elements of a list, set or sorted set in order, or the values of
// keys and hash fields named after the elements.
//
// A pattern of BY or GET is "#" (the element itself), or a text whose first "*" stands for the
// element and that names a string or, with "->field" at the end, a field of a hash. The keys that
// patterns name are known only while the command runs, so a command with patterns locks all slots;
// others lock only those of their keys.
//
// Texts are compared as bytes, without a locale. Equal elements keep their order.
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <deque>
#include <string>
#include <vector>

#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/execution/permissions.h"
#include "engine/keyspace/value.h"
#include "engine/types/hash/hash.h"
#include "engine/types/list/list.h"
#include "engine/types/set/set.h"
#include "engine/types/string/string.h"
#include "engine/types/zset/zset.h"
#include "protocol/check.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// Limit for the values that GET finds and STORE keeps, since a short request can name a large value
// many times per element. maxmemory limits them as well.
constexpr int64_t kLookedUpBytesMax = int64_t{1} << 30;

// Looks up what a pattern names for an element. The result is valid until the next look-up.
class Pattern {
 public:
  explicit Pattern(std::string_view text) : is_element_(text == "#") {
    size_t star = text.find('*');
    names_nothing_ = star == std::string_view::npos;
    if (names_nothing_) return;
    prefix_ = text.substr(0, star);
    suffix_ = text.substr(star + 1);
    size_t arrow = suffix_.find("->");
    // An arrow at the very end is part of the key's name.
    if (arrow == std::string_view::npos || arrow + 2 == suffix_.size()) return;
    field_ = suffix_.substr(arrow + 2);
    suffix_ = suffix_.substr(0, arrow);
  }

  // Returns false and leaves `value` unchanged if there is no such key or field, or it is of
  // another type.
  bool look_up(Context& c, std::string_view element, std::string_view* value) {
    if (is_element_) {
      *value = element;
      return true;
    }
    if (names_nothing_) return false;
    DYNO_CHECK(c.holds_all);
    name_key(element);
    Key key(c, name_, Key::Use::kRead);
    if (field_.empty()) {
      if (!key.is(Type::kString)) return false;
      *value = String(key).view(&text_buffer_);
      return true;
    }
    if (!key.is(Type::kHash)) return false;
    auto found = Hash(key).find(field_);
    if (!found) return false;
    *value = found.value().view(&item_buffer_);
    return true;
  }

  // Whether the value that look_up() would read is on disk; requests it if so.
  bool is_cold(Context& c, std::string_view element) {
    if (is_element_ || names_nothing_) return false;
    name_key(element);
    return c.executor.cold_gate()->holds_key(c, name_, c.db);
  }

 private:
  void name_key(std::string_view element) { name_.assign(prefix_).append(element).append(suffix_); }

  bool is_element_;
  bool names_nothing_;
  std::string_view prefix_;
  std::string_view suffix_;
  std::string_view field_;
  std::string name_;
  String::Buffer text_buffer_;
  packed::Item::Buffer item_buffer_;
};

struct Options {
  bool descending = false;
  bool by_text = false;
  bool keeps_order = false;  // BY has a pattern without a star.
  int64_t skipped = 0;
  int64_t limit = -1;
  std::vector<Pattern> by;  // At most one.
  std::vector<Pattern> get;
  std::string_view destination;
  bool has_destination = false;
};

// With a pattern the command may read any key. Else the error.
bool may_use_patterns(Context& c, std::string_view option) {
  const Session& session = c.session;
  if (!is_limited(session) || session.permissions->reads_all(*c.spec, c.args, session.db))
    return true;
  c.error("ERR " + std::string(option) +
          " option of SORT denied due to insufficient ACL permissions.");
  return false;
}

bool read_options(Context& c, bool may_store, Options* options) {
  // Judged once, since that looks at all arguments.
  bool has_rights = false;
  auto may_use = [&](std::string_view option) {
    has_rights = has_rights || may_use_patterns(c, option);
    return has_rights;
  };
  for (size_t i = 2; i < c.args.size(); ++i) {
    std::string_view word = c.args[i];
    size_t left = c.args.size() - i - 1;
    if (is_word(word, "ASC")) {
      options->descending = false;
    } else if (is_word(word, "DESC")) {
      options->descending = true;
    } else if (is_word(word, "ALPHA")) {
      options->by_text = true;
    } else if (is_word(word, "LIMIT") && left >= 2) {
      if (!read_integer(c, c.args[i + 1], &options->skipped) ||
          !read_integer(c, c.args[i + 2], &options->limit)) {
        return false;
      }
      i += 2;
    } else if (is_word(word, "STORE") && left >= 1 && may_store) {
      options->destination = c.args[++i];
      options->has_destination = true;
    } else if (is_word(word, "BY") && left >= 1) {
      std::string_view pattern = c.args[++i];
      const bool is_real = pattern.find('*') != std::string_view::npos;
      if (is_real && !may_use("BY")) return false;
      options->keeps_order |= !is_real;
      options->by.assign(1, Pattern(pattern));
    } else if (is_word(word, "GET") && left >= 1) {
      if (!may_use("GET")) return false;
      options->get.emplace_back(c.args[++i]);
    } else {
      c.error(errors::kSyntax);
      return false;
    }
  }
  return true;
}

// An element and its sort key.
struct Row {
  std::string_view element;
  double score = 0;
  std::string_view weight;  // With BY and ALPHA.
  bool has_weight = false;
  size_t index = 0;  // Its original position.
};

// The elements of a collection, and copies of texts that are stored nowhere else.
struct Rows {
  std::vector<Row> rows;
  std::deque<std::string> texts;

  std::string_view keep(std::string_view text) { return texts.emplace_back(text); }
  void add(std::string_view element) { rows.push_back({element}); }
  void add(const packed::Item& item) {
    packed::Item::Buffer buffer;
    std::string_view text = item.view(&buffer);
    add(text.data() == buffer.bytes ? keep(text) : text);
  }
};

// Loads `count` elements from index `first` on; for a set, all.
void load(Key& key, size_t first, size_t count, Rows* rows) {
  if (!key.exists()) return;
  if (key.type() == Type::kList) {
    List(key).for_each(first, count, [&](size_t, const packed::Item& item) {
      rows->add(item);
      return true;
    });
  } else if (key.type() == Type::kSet) {
    Set(key).members().for_each([&](const packed::Item& item) {
      rows->add(item);
      return true;
    });
  } else {
    ZSetView set(key);
    set.for_each(first, count, false, [&](std::string_view member, double) {
      // Members of packed sets may be integers, whose text is valid only during the visit.
      rows->add(set.is_large() ? member : rows->keep(member));
      return true;
    });
  }
}

// Reads a number as strtod does. It must span the whole text.
bool read_score(std::string_view text, double* score) {
  int64_t integer;
  if (is_canonical_int64(text, &integer)) {
    *score = static_cast<double>(integer);
    return true;
  }
  std::string terminated(text);
  char* end;
  errno = 0;
  *score = std::strtod(terminated.c_str(), &end);
  return *end == 0 && errno != ERANGE && !std::isnan(*score);
}

// Returns true if values that the patterns name are on disk: the command has failed, or must be
// retried.
bool lacks_values(Context& c, std::span<Pattern> patterns, std::span<const Row> rows) {
  if (c.executor.cold_gate() == nullptr) return false;
  bool lacks = false;
  for (const Row& row : rows) {
    for (Pattern& pattern : patterns) lacks |= pattern.is_cold(c, row.element);
  }
  return lacks;
}

// Determines the sort key of each element. Returns false if a number is needed and one is invalid.
bool weigh(Context& c, Options* options, Rows* rows) {
  bool all_numbers = true;
  bool has_pattern = !options->by.empty();
  for (Row& row : rows->rows) {
    std::string_view weight = row.element;
    if (has_pattern && !options->by[0].look_up(c, row.element, &weight)) continue;
    if (!options->by_text) {
      all_numbers &= read_score(weight, &row.score);
    } else if (has_pattern) {
      row.weight = rows->keep(weight);
      row.has_weight = true;
    }
  }
  return all_numbers;
}

int compare(const Row& a, const Row& b, const Options& options) {
  if (!options.by_text) {
    if (a.score != b.score) return a.score < b.score ? -1 : 1;
    return a.element.compare(b.element);
  }
  if (options.by.empty()) return a.element.compare(b.element);
  if (!a.has_weight || !b.has_weight) return static_cast<int>(a.has_weight) - b.has_weight;
  return a.weight.compare(b.weight);
}

// Sorts the rows, at least those in [first, first + count).
void order(const Options& options, size_t first, size_t count, std::vector<Row>* rows) {
  for (size_t i = 0; i < rows->size(); ++i) (*rows)[i].index = i;
  auto before = [&](const Row& a, const Row& b) {
    int order = compare(a, b, options);
    if (order == 0) return a.index < b.index;
    return options.descending ? order > 0 : order < 0;
  };
  if (first + count < rows->size()) {
    std::partial_sort(rows->begin(), rows->begin() + static_cast<long>(first + count), rows->end(),
                      before);
  } else {
    std::sort(rows->begin(), rows->end(), before);
  }
}

void reply_rows(Context& c, Options* options, std::span<const Row> rows) {
  c.reply.array(rows.size() * std::max<size_t>(options->get.size(), 1));
  for (const Row& row : rows) {
    if (options->get.empty()) c.reply.bulk(row.element);
    for (Pattern& pattern : options->get) {
      std::string_view value;
      pattern.look_up(c, row.element, &value) ? c.reply.bulk(value) : c.reply.null();
    }
  }
}

void store_rows(Context& c, Options* options, std::span<const Row> rows) {
  // The destination may be the list that is sorted, so its elements are copied first.
  std::vector<std::string> values;
  int64_t looked_up_bytes = 0;
  const int64_t memory_bytes = c.limits.memory_bytes();
  const int64_t bytes_max =
      memory_bytes == 0 ? kLookedUpBytesMax : std::min(memory_bytes, kLookedUpBytesMax);
  for (const Row& row : rows) {
    if (options->get.empty()) values.emplace_back(row.element);
    for (Pattern& pattern : options->get) {
      std::string_view value;
      pattern.look_up(c, row.element, &value);
      values.emplace_back(value);
      looked_up_bytes += static_cast<int64_t>(sizeof(std::string) + value.size());
    }
    if (looked_up_bytes > bytes_max) {
      return c.error("ERR the result of SORT is too large to be stored: use LIMIT, or fewer GET");
    }
  }
  Key key(c, options->destination, Key::Use::kWrite);
  if (values.empty()) {
    if (key.exists()) {
      key.erase();
      key.changed();
    }
  } else {
    c.replaces = key.exists();
    key.begin_anew();
    std::vector<std::string_view> views(values.begin(), values.end());
    List(key).push(ListEnd::kTail, views);
    key.changed();
  }
  c.reply.integer(static_cast<int64_t>(values.size()));
}

void sort_with(Context& c, bool may_store) {
  Options options;
  if (!read_options(c, may_store, &options)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (key.exists() && (key.is(Type::kString) || key.is(Type::kHash) || has_parts(key.type()))) {
    return c.error(errors::kWrongType);
  }
  if (options.keeps_order && key.is(Type::kSet) && (options.has_destination || c.in_script)) {
    // A set has no inherent order that a stored list could keep or a script could rely on.
    options.keeps_order = false;
    options.by_text = true;
    options.by.clear();
  }
  size_t size = key.exists() ? value_ops(key.entry()).length(key.entry()) : 0;
  if (key.is(Type::kSet)) size = Set(key).members().count();
  auto from =
      static_cast<size_t>(std::clamp<int64_t>(options.skipped, 0, static_cast<int64_t>(size)));
  size_t wanted = size - from;
  if (options.limit >= 0) wanted = std::min(wanted, static_cast<size_t>(options.limit));
  Rows rows;
  if (options.keeps_order && !key.is(Type::kSet)) {
    // Unsorted pages of a long list cost only as much as the page.
    load(key, options.descending ? size - from - wanted : from, wanted, &rows);
    if (options.descending) std::reverse(rows.rows.begin(), rows.rows.end());
    from = 0;
  } else {
    load(key, 0, size, &rows);
  }
  if (!options.keeps_order) {
    if (lacks_values(c, options.by, rows.rows)) return;
    if (!weigh(c, &options, &rows)) {
      return c.error("ERR One or more scores can't be converted into double");
    }
    order(options, from, wanted, &rows.rows);
  }
  std::span<const Row> chosen = std::span(rows.rows).subspan(from, wanted);
  if (lacks_values(c, options.get, chosen)) return;
  options.has_destination ? store_rows(c, &options, chosen) : reply_rows(c, &options, chosen);
}

void sort(Context& c) {
  sort_with(c, true);
}
void sort_ro(Context& c) {
  sort_with(c, false);
}

// The keys: the source, and the destination of the last STORE.
bool find_sort_keys(Args args, std::vector<int>* indexes) {
  indexes->push_back(1);
  int destination = 0;
  for (size_t i = 2; i < args.size(); ++i) {
    if (is_word(args[i], "LIMIT")) {
      i += 2;
    } else if (is_word(args[i], "GET") || is_word(args[i], "BY")) {
      ++i;
    } else if (is_word(args[i], "STORE") && i + 1 < args.size()) {
      destination = static_cast<int>(++i);
    }
  }
  if (destination != 0) indexes->push_back(destination);
  return true;
}

bool find_sorted_key(Args, std::vector<int>* indexes) {
  indexes->push_back(1);
  return true;
}

bool has_pattern(Args args) {
  for (size_t i = 3; i < args.size(); ++i) {
    if ((is_word(args[i - 1], "BY") || is_word(args[i - 1], "GET")) &&
        args[i].find('*') != std::string_view::npos) {
      return true;
    }
  }
  return false;
}

constexpr std::string_view kComplexity =
    "O(N+M*log(M)) with N the number of elements and M the number of those answered";

// clang-format off
const CommandSpec kRows[] = {
    {"SORT", -2, kWrite | kDenyOom | kMovableKeys, {1, 1, 1}, CommandGroup::kGeneric, "1.0.0",
     kComplexity,
     "Answers or stores the elements of a list, set or sorted set in order. With a pattern it "
     "holds up every other command of the node while it runs.",
     "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] "
     "[STORE destination]", sort, find_sort_keys, has_pattern},
    {"SORT_RO", -2, kReadonly | kMovableKeys, {1, 1, 1}, CommandGroup::kGeneric, "7.0.0",
     kComplexity,
     "Answers the elements of a list, set or sorted set in order. With a pattern it holds up every "
     "other command of the node while it runs.",
     "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
     sort_ro, find_sorted_key, has_pattern},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kSortCommands{kRows};

}  // namespace dyno
