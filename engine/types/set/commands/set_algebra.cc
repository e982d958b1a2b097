// SPDX-License-Identifier: Apache-2.0
//
// Intersections, unions and differences of sets. The result of a STORE command is built separately,
// in the encoding that Redis would give it, and then replaces the destination, which may also be a
// source.
//
// A source may be paged: see set_source.h.
#include "engine/types/set/commands/set_algebra.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/base/errors.h"
#include "engine/keyspace/value.h"
#include "engine/paging/reach.h"
#include "engine/types/set/commands/set_source.h"
#include "engine/types/set/set.h"
#include "engine/types/shared/item_reply.h"
#include "engine/types/shared/packed_index.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// The sets named by a command, in its order; null for a missing key. Replies with an error and
// returns nothing if one of the keys holds another type.
std::optional<std::vector<Entry*>> find_sources(Context& context, Args names) {
  std::vector<Entry*> sources;
  sources.reserve(names.size());
  for (std::string_view name : names) {
    Key key(context, name, Key::Use::kRead);
    if (!key.allows(Type::kSet)) return std::nullopt;
    sources.push_back(key.exists() ? key.entry() : nullptr);
  }
  return sources;
}

// The arguments of SINTERCARD and its kin.
struct Counting {
  std::vector<Entry*> sources;
  uint64_t limit = 0;  // 0: none.
};

// Nothing after an error has been answered. APPROX only permits an estimate, so it changes nothing.
std::optional<Counting> read_counting(Context& context, bool takes_approx = false) {
  const auto refuse = [&context](std::string_view error) {
    context.error(error);
    return std::nullopt;
  };
  const int64_t key_count = parse_int64(context.args[1]).value_or(0);
  if (key_count < 1) return refuse(errors::kNumKeys);
  if (static_cast<uint64_t>(key_count) > context.args.size() - 2) {
    return refuse("ERR Number of keys can't be greater than number of args");
  }
  const Args names = context.args.subspan(2, static_cast<size_t>(key_count));
  int64_t limit = 0;
  for (size_t i = 2 + names.size(); i < context.args.size(); ++i) {
    if (takes_approx && is_word(context.args[i], "APPROX")) continue;
    if (!is_word(context.args[i], "LIMIT") || i + 1 == context.args.size()) {
      return refuse(errors::kSyntax);
    }
    limit = parse_int64(context.args[++i]).value_or(-1);
    if (limit < 0) return refuse("ERR LIMIT can't be negative");
  }
  std::optional<std::vector<Entry*>> sources = find_sources(context, names);
  if (!sources) return std::nullopt;
  return Counting{std::move(*sources), static_cast<uint64_t>(limit)};
}

// A set in which many members will be looked up.
class Lookup {
 public:
  Lookup(Entry* entry, size_t searches, int64_t now_ms) : members_(entry, now_ms) {
    // Building an index takes about as long as this many comparisons per member.
    constexpr size_t kComparisonsPerMember = 8;
    if (members_.encoding() == Encoding::kPacked && searches >= kComparisonsPerMember) {
      index_.emplace(entry->value());
    }
  }
  [[nodiscard]] bool contains(const packed::Item& item) const {
    if (!index_) return members_.contains(item);
    if (item.kind == packed::Item::Kind::kText) {
      int64_t integer;
      if (is_canonical_int64(item.text, &integer)) {
        return index_->contains({packed::Item::Kind::kInteger, {}, integer, 0, nullptr});
      }
    }
    return index_->contains(item);
  }

 private:
  SetMembers members_;
  std::optional<PackedIndex> index_;
};

std::vector<Lookup> lookups(std::span<Entry* const> entries, size_t searches, int64_t now_ms) {
  std::vector<Lookup> made;
  made.reserve(entries.size());
  for (Entry* entry : entries) made.emplace_back(entry, searches, now_ms);
  return made;
}

// Calls visit(const packed::Item&) for each member that all sources have, until it returns false.
// Changes `sources`. REQUIRES: no source is missing.
template <class Visit>
void intersect(std::vector<Entry*>& sources, int64_t now_ms, Visit&& visit) {
  std::ranges::stable_sort(sources, SetSource::is_smaller);
  Entry* smallest = sources.front();
  std::erase(sources, smallest);
  std::vector<Lookup> others = lookups(sources, SetMembers(smallest).count(), now_ms);
  SetMembers(smallest, now_ms).for_each([&](const packed::Item& item) {
    for (const Lookup& other : others) {
      if (!other.contains(item)) return true;
    }
    return static_cast<bool>(visit(item));
  });
}

bool any_missing(const std::vector<Entry*>& sources) {
  return contains(sources, nullptr);
}

// Adds the members of every source to `result`, until it has `limit`, if that is not 0.
void unite(const std::vector<Entry*>& sources, const Context& context, SetMembers* result,
           uint64_t limit = 0) {
  const auto has_room = [&] { return limit == 0 || result->count() < limit; };
  for (Entry* source : sources) {
    if (source == nullptr || !has_room()) continue;
    SetMembers(source, context.now_ms).for_each([&](const packed::Item& item) {
      result->add(item, context.limits);
      return has_room();
    });
  }
}

// Calls visit(const packed::Item&) for each member of the first source that no other has, until it
// returns false. Looks up each member in the other sources or, if that takes more steps, removes
// the members of the other sources from a copy.
template <class Visit>
void subtract(const std::vector<Entry*>& sources, int64_t now_ms, Visit&& visit) {
  Entry* first = sources.front();
  if (first == nullptr) return;
  std::vector<Entry*> others;
  size_t total = SetMembers(first).count();
  for (Entry* other : std::span(sources).subspan(1)) {
    if (other == first) return;
    if (other == nullptr) continue;
    others.push_back(other);
    total += SetMembers(other).count();
  }
  const bool has_paged = std::ranges::any_of(others, elements_away);
  if (has_paged || SetMembers(first).count() * (others.size() + 1) / 2 <= total) {
    std::stable_sort(others.begin(), others.end(), [](Entry* a, Entry* b) {
      return SetMembers(a).count() > SetMembers(b).count();
    });
    std::vector<Lookup> excluded = lookups(others, SetMembers(first).count(), now_ms);
    SetMembers(first, now_ms).for_each([&](const packed::Item& item) {
      for (const Lookup& other : excluded) {
        if (other.contains(item)) return true;
      }
      return visit(item);
    });
    return;
  }
  SetMembers rest(kSetOps.copy(first, first->db(), first->key()), now_ms);
  for (Entry* other : others) {
    SetMembers(other, now_ms).for_each([&](const packed::Item& item) {
      packed::Item::Buffer buffer;
      rest.erase(item.view(&buffer));
      return SetMembers(rest.entry()).count() != 0;
    });
    if (SetMembers(rest.entry()).count() == 0) break;
  }
  rest.for_each(visit);
  destroy_entry(rest.entry());
}

// Finishes a STORE command: the result replaces the destination.
void store(Context& context, Entry* result) {
  Key destination(context, context.args[1], Key::Use::kWrite);
  auto size = static_cast<int64_t>(SetMembers(result).count());
  if (Set(destination).assign(result)) destination.changed();
  context.reply.integer(size);
}

}  // namespace

void sinter(Context& context) {
  std::optional<std::vector<Entry*>> sources = find_sources(context, context.args.subspan(1));
  if (!sources) return;
  if (any_missing(*sources)) return context.reply.set(0);
  size_t begun = context.reply.begin();
  size_t count = 0;
  intersect(*sources, context.now_ms, [&](const packed::Item& item) {
    reply_item(context.reply, item);
    ++count;
    return true;
  });
  context.reply.finish_set(begun, count);
}

void sinterstore(Context& context) {
  std::optional<std::vector<Entry*>> sources = find_sources(context, context.args.subspan(2));
  if (!sources) return;
  std::string_view name = context.args[1];
  if (any_missing(*sources)) {
    return store(context, SetMembers::make_integers(context.db, name));
  }
  Entry* smallest = *std::ranges::min_element(*sources, SetSource::is_smaller);
  bool starts_as_integers = smallest->encoding() == Encoding::kIntegers;
  SetMembers result(starts_as_integers ? SetMembers::make_integers(context.db, name)
                                       : SetMembers::make_packed(context.db, name));
  bool only_integers = true;
  intersect(*sources, context.now_ms, [&](const packed::Item& item) {
    int64_t integer;
    if (item.kind == packed::Item::Kind::kText) {
      only_integers = only_integers && is_canonical_int64(item.text, &integer);
    }
    result.add(item, context.limits);
    return true;
  });
  if (only_integers && result.count() != 0) result.make_integers_of_other(context.limits);
  store(context, result.entry());
}

void sintercard(Context& context) {
  std::optional<Counting> counting = read_counting(context);
  if (!counting) return;
  uint64_t count = 0;
  if (!any_missing(counting->sources)) {
    intersect(counting->sources, context.now_ms,
              [&](const packed::Item&) { return ++count != counting->limit; });
  }
  context.reply.integer(static_cast<int64_t>(count));
}

void sunioncard(Context& context) {
  const std::optional<Counting> counting = read_counting(context, /*takes_approx=*/true);
  if (!counting) return;
  SetMembers result(SetMembers::make_large(context.db, {}));
  unite(counting->sources, context, &result, counting->limit);
  context.reply.integer(static_cast<int64_t>(result.count()));
  destroy_entry(result.entry());
}

void sdiffcard(Context& context) {
  const std::optional<Counting> counting = read_counting(context);
  if (!counting) return;
  uint64_t count = 0;
  subtract(counting->sources, context.now_ms,
           [&](const packed::Item&) { return ++count != counting->limit; });
  context.reply.integer(static_cast<int64_t>(count));
}

void sunion(Context& context) {
  std::optional<std::vector<Entry*>> sources = find_sources(context, context.args.subspan(1));
  if (!sources) return;
  bool all_integers = true;
  for (Entry* source : *sources) {
    all_integers &= source == nullptr || source->encoding() == Encoding::kIntegers;
  }
  // For a result that is read only once, a table is the fastest to build.
  SetMembers result(all_integers ? SetMembers::make_integers(context.db, {})
                                 : SetMembers::make_large(context.db, {}));
  unite(*sources, context, &result);
  context.reply.set(result.count());
  result.for_each([&](const packed::Item& item) {
    reply_item(context.reply, item);
    return true;
  });
  destroy_entry(result.entry());
}

void sunionstore(Context& context) {
  std::optional<std::vector<Entry*>> sources = find_sources(context, context.args.subspan(2));
  if (!sources) return;
  SetMembers result(SetMembers::make_integers(context.db, context.args[1]));
  unite(*sources, context, &result);
  store(context, result.entry());
}

void sdiff(Context& context) {
  std::optional<std::vector<Entry*>> sources = find_sources(context, context.args.subspan(1));
  if (!sources) return;
  size_t begun = context.reply.begin();
  size_t count = 0;
  subtract(*sources, context.now_ms, [&](const packed::Item& item) {
    reply_item(context.reply, item);
    ++count;
    return true;
  });
  context.reply.finish_set(begun, count);
}

void sdiffstore(Context& context) {
  std::optional<std::vector<Entry*>> sources = find_sources(context, context.args.subspan(2));
  if (!sources) return;
  SetMembers result(SetMembers::make_integers(context.db, context.args[1]));
  subtract(*sources, context.now_ms, [&](const packed::Item& item) {
    result.add(item, context.limits);
    return true;
  });
  store(context, result.entry());
}

}  // namespace dyno
