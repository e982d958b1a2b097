// SPDX-License-Identifier: Apache-2.0
#include "engine/types/list/commands/list_move.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/execution/blocking.h"
#include "engine/paging/reach.h"
#include "engine/types/list/commands/list_commands.h"
#include "protocol/check.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// In the order that they have in the destination.
std::vector<std::string> moved_elements(const List& source, const ListMove& move) {
  const size_t count = move.taken_from(source.size());
  std::vector<std::string> elements;
  elements.reserve(count);
  source.for_each(move.from == ListEnd::kHead ? 0 : source.size() - count, count,
                  [&](size_t, const packed::Item& item) {
                    packed::Item::Buffer buffer;
                    elements.emplace_back(item.view(&buffer));
                    return true;
                  });
  if (move.reverses) std::ranges::reverse(elements);
  return elements;
}

void push_in_order(List list, ListEnd end, const std::vector<std::string>& elements) {
  std::vector<std::string_view> pushed(elements.begin(), elements.end());
  if (end == ListEnd::kHead) std::ranges::reverse(pushed);
  list.push(end, pushed);
}

// The list is never empty in between, since it would lose its deadline.
void move_within(List list, const ListMove& move, const std::vector<std::string>& elements) {
  if (move.from != move.to) {
    push_in_order(list, move.to, elements);
    list.pop(move.from, elements.size());
  } else if (move.reverses) {
    size_t index = move.from == ListEnd::kHead ? 0 : list.size() - elements.size();
    for (const std::string& element : elements) list.set(index++, element);
  }
}

// REQUIRES: the source is a list, with enough elements.
void move_several(Context& c, Key& source, const ListMove& move) {
  const std::vector<std::string> elements = moved_elements(List(source), move);
  if (source.name() == c.args[2]) {
    move_within(List(source), move, elements);
    source.changed(event_of_push(move.to));
    source.tell(event_of_pop(move.from));
  } else {
    Key target(c, c.args[2], Key::Use::kWrite);
    if (!target.allows(Type::kList)) return;
    push_in_order(List(target), move.to, elements);
    target.changed(event_of_push(move.to));
    source.find();
    List(source).pop(move.from, elements.size());
    source.changed(event_of_pop(move.from));
  }
  c.reply.array(elements.size());
  for (const std::string& element : elements) c.reply.bulk(element);
}

// They were checked before the client was queued.
ListMove list_move_of_waiter(Args args) {
  ListMove move;
  DYNO_CHECK(move.read(args).empty());
  return move;
}

bool has_enough_elements(const Waiter& waiter, std::string_view, const Entry* entry) {
  return entry != nullptr && entry->type() == Type::kList && entry->encoding() != Encoding::kCold &&
         element_count(entry) >= list_move_of_waiter(waiter.args).count;
}

void serve_several(Context& c, Args names) {
  Key source(c, names.front(), Key::Use::kWrite);
  move_several(c, source, list_move_of_waiter(c.args));
}

}  // namespace

std::string_view ListMove::read(Args args) {
  const std::optional<ListEnd> first = parse_list_end(args[3]);
  const std::optional<ListEnd> second = parse_list_end(args[4]);
  if (!first || !second) return errors::kSyntax;
  from = *first;
  to = *second;
  const Args options = args.subspan(kTimeoutIndex + (is_word(args[0], "BLMOVEM") ? 1 : 0));
  if (options.empty()) return {};
  is_exact = is_word(options[0], "EXACTLY");
  if (options.size() != 3 || (!is_exact && !is_word(options[0], "COUNT"))) return errors::kSyntax;
  const int64_t given = parse_int64(options[1]).value_or(0);
  if (given < 1) return "ERR count should be greater than 0";
  count = static_cast<uint64_t>(given);
  const bool is_one_by_one = is_word(options[2], "OBO");
  reverses = is_one_by_one && from == to;
  return is_one_by_one || is_word(options[2], "BULK") ? "" : errors::kSyntax;
}

uint64_t ListMove::taken_from(uint64_t size) const {
  return is_exact && size < count ? 0 : std::min(size, count);
}

void lmovem(Context& c) {
  ListMove move;
  if (const std::string_view error = move.read(c.args); !error.empty()) return c.error(error);
  Key source(c, c.args[1], Key::Use::kWrite);
  if (!source.allows(Type::kList)) return;
  if (!source.exists() || move.taken_from(List(source).size()) == 0) return c.reply.null_array();
  move_several(c, source, move);
}

void blmovem(Context& c) {
  ListMove move;
  if (const std::string_view error = move.read(c.args); !error.empty()) return c.error(error);
  double timeout_s = 0;
  if (!read_timeout(c, c.args[ListMove::kTimeoutIndex], &timeout_s)) return;
  Key source(c, c.args[1], Key::Use::kWrite);
  if (!source.allows(Type::kList)) return;
  if (source.exists() && move.taken_from(List(source).size()) != 0 && !is_owed(source)) {
    return move_several(c, source, move);
  }
  block(c, {.keys = c.args.subspan(1, 1),
            .type = Type::kList,
            .timeout_s = timeout_s,
            .destination = c.args[2],
            .has_destination = true,
            .serve = serve_several,
            .is_ready = move.needs_several() ? has_enough_elements : nullptr});
}

}  // namespace dyno
