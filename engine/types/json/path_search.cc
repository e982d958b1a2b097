// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/path_search.h"

#include <algorithm>

namespace dyno::json {
namespace {

using Op = Expression::Op;
using Segments = std::span<const Segment>;

// A match takes memory too.
constexpr int64_t kMatchWork = 8;
constexpr size_t kBytesPerStep = 16;
// Each query in a filter may descend through the whole document again.
constexpr size_t kSearchDepthMax = 4 * kDepthMax;

// Where the matches of one query go.
struct Matches {
  std::vector<Value>* values = nullptr;  // Null: they are only counted.
  std::vector<std::string>* addresses = nullptr;
  size_t count_max = SIZE_MAX;
  size_t count = 0;
  Value last = {};
  std::string address = {};  // Of the value at hand, if addresses are wanted.
};

std::partial_ordering order_of(const Value& a, const Value& b) {
  if (a.kind() != b.kind() || a.is_container()) return std::partial_ordering::unordered;
  if (a.kind() == Kind::kNumber) return compare(a.number(), b.number());
  if (a.kind() == Kind::kString) return a.text() <=> b.text();
  return a.boolean() <=> b.boolean();
}

// Each function that returns whether to go on says no when the work or the matches suffice.
class PathSearch {
 public:
  PathSearch(const Value& root, int64_t* work) : root_(root), work_(*work) {}

  bool walk(Segments segments, const Value& value, Matches& out) {
    if (segments.empty()) return add(value, out);
    if (!value.is_container()) return spend(1);
    if (depth_ == kSearchDepthMax) work_ = -1;
    ++depth_;
    const Segment& segment = segments.front();
    bool goes_on = std::ranges::all_of(segment.selectors, [&](const Selector& selector) {
      return spend(1) && select(selector, segments.subspan(1), value, out);
    });
    if (goes_on && segment.descends) goes_on = walk_items(segments, value, nullptr, out);
    --depth_;
    return goes_on;
  }

 private:
  bool spend(size_t steps) { return (work_ -= static_cast<int64_t>(steps)) >= 0; }

  bool add(const Value& value, Matches& out) {
    out.last = value;
    if (out.values != nullptr) out.values->push_back(value);
    if (out.addresses != nullptr) out.addresses->push_back(out.address);
    const size_t steps = out.values != nullptr ? kMatchWork + out.address.size() / 8 : 1;
    return spend(steps) && ++out.count < out.count_max;
  }

  // Goes on in an item of the container, which has the name or the index.
  bool enter(Segments rest, const Value& container, std::string_view name, size_t index,
             const Value& item, Matches& out) {
    if (out.addresses == nullptr) return walk(rest, item, out);
    if (!rest.empty() && !item.is_container()) return spend(1);
    const size_t size = out.address.size();
    if (container.kind() == Kind::kObject) {
      append_step(&out.address, {false, name});
    } else {
      append_step(&out.address, {true, container.element_id(index)});
    }
    const bool goes_on = spend(name.size() / kBytesPerStep) && walk(rest, item, out);
    out.address.resize(size);
    return goes_on;
  }

  bool walk_items(Segments rest, const Value& container, const Expression* filter, Matches& out) {
    size_t next = 0;
    return spend(container.edit_count()) &&
           container.for_each([&](std::string_view name, const Value& item) {
             const size_t index = next++;
             if (filter != nullptr && !holds(*filter, item)) return spend(1);
             return enter(rest, container, name, index, item, out);
           });
  }

  bool select(const Selector& selector, Segments rest, const Value& container, Matches& out) {
    using Form = Selector::Form;
    if (selector.form == Form::kAll) return walk_items(rest, container, nullptr, out);
    if (selector.form == Form::kFilter) {
      return walk_items(rest, container, selector.filter.get(), out);
    }
    if ((selector.form == Form::kName) != (container.kind() == Kind::kObject)) return true;
    if (selector.form == Form::kName) {
      const Value item = container.member(selector.name);
      if (!spend(1 + selector.name.size() / kBytesPerStep)) return false;
      return !item || enter(rest, container, selector.name, 0, item, out);
    }
    const auto size = static_cast<int64_t>(container.size());
    const auto visit = [&](int64_t at) {
      const auto index = static_cast<size_t>(at);
      return enter(rest, container, {}, index, container.element(index), out);
    };
    const auto clamped = [size](int64_t index, int64_t low, int64_t high) {
      return std::clamp(index < 0 ? index + size : index, low, high);
    };
    if (selector.form == Form::kIndex) {
      // As in Redis, an index before the first element names that one.
      const int64_t index = clamped(selector.start.value(), 0, size);
      return index == size || visit(index);
    }
    const int64_t step = std::clamp(selector.step, -size, size);
    const int64_t low = step < 0 ? -1 : 0;
    const int64_t high = size + low;
    int64_t at = selector.start ? clamped(*selector.start, low, high) : step < 0 ? high : low;
    const int64_t end = selector.end ? clamped(*selector.end, low, high) : step < 0 ? low : high;
    for (; step != 0 && (step < 0 ? at > end : at < end); at += step) {
      if (!visit(at)) return false;
    }
    return true;
  }

  Matches query(const Expression& expression, const Value& current, size_t count_max) {
    Matches found{.count_max = count_max};
    walk(expression.segments, expression.op == Op::kFromRoot ? root_ : current, found);
    return found;
  }

  // None if the term has no value, or several. A computed one lies in `room`.
  Value value_of(const Expression& term, const Value& current, Scalar* room) {
    if (term.op == Op::kLiteral) return Value(Packed(term.literal));
    if (term.op == Op::kValue) return value_of(term.operands[0], current, room);
    size_t count = 0;
    if (term.op == Op::kCount) {
      count = query(term.operands[0], current, SIZE_MAX).count;
    } else if (term.op == Op::kLength) {
      const Value value = value_of(term.operands[0], current, room);
      if (!value || (!value.is_container() && value.kind() != Kind::kString)) return {};
      count = value.is_container() ? value.size() : characters_in(value.text());
    } else {
      const Matches found = query(term, current, 2);
      return found.count == 1 ? found.last : Value();
    }
    *room = Scalar(Number::of(uint64_t{count}));
    return Value(room->packed());
  }

  size_t characters_in(std::string_view text) {
    spend(text.size() / kBytesPerStep);
    return static_cast<size_t>(
        std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
  }

  bool holds(const Expression& test, const Value& current) {
    if (!spend(1)) return false;
    const auto operand_holds = [&](const Expression& operand) { return holds(operand, current); };
    if (test.op == Op::kOr) return std::ranges::any_of(test.operands, operand_holds);
    if (test.op == Op::kAnd) return std::ranges::all_of(test.operands, operand_holds);
    if (test.op == Op::kNot) return !operand_holds(test.operands[0]);
    if (test.op == Op::kLiteral) return true;
    if (test.op > Op::kLiteral) return query(test, current, 1).count > 0;
    const bool is_negated = test.op == Op::kUnequal;
    Operand left;
    Operand right;
    evaluate(test.operands[0], current, &left);
    evaluate(test.operands[1], current, &right);
    for (const Value& a : left.values()) {
      for (const Value& b : right.values()) {
        if (!spend(1)) return false;
        if (passes(test, a, b)) return !is_negated;
      }
    }
    return is_negated;
  }

  // Most have one value, which needs no memory.
  struct Operand {
    [[nodiscard]] std::span<const Value> values() const {
      return only ? std::span(&only, 1) : std::span(several);
    }

    Scalar room;
    Value only;
    std::vector<Value> several;
  };

  void evaluate(const Expression& term, const Value& current, Operand* out) {
    out->only = value_of(term, current, &out->room);
    if (out->only || (term.op != Op::kFromRoot && term.op != Op::kFromCurrent)) return;
    Matches all{&out->several};
    walk(term.segments, term.op == Op::kFromRoot ? root_ : current, all);
  }

  // For `!=`, whether they are equal.
  bool passes(const Expression& test, const Value& left, const Value& right) {
    const Op op = test.op;
    if (op == Op::kSearch || op == Op::kMatch) return fits_pattern(test, left, right);
    if (op == Op::kEqual || op == Op::kUnequal) return are_equal(left, right, false, &work_);
    if (left.kind() == Kind::kString && right.kind() == Kind::kString) {
      spend(std::min(left.text().size(), right.text().size()) / kBytesPerStep);
    }
    const std::partial_ordering order = order_of(left, right);
    if (op == Op::kLess || op == Op::kLessOrEqual) {
      return op == Op::kLess ? std::is_lt(order) : std::is_lteq(order);
    }
    return op == Op::kGreater ? std::is_gt(order) : std::is_gteq(order);
  }

  bool fits_pattern(const Expression& test, const Value& text, const Value& source) {
    if (text.kind() != Kind::kString || source.kind() != Kind::kString) return false;
    const bool is_whole = test.op == Op::kMatch;
    if (test.pattern) return test.pattern->matches(text.text(), is_whole, &work_);
    // A string of the document that is no pattern matches nothing.
    std::string problem;
    const std::optional<Regex> pattern = Regex::compile(source.text(), &problem);
    const bool may_be_large = source.text().find('{') != std::string_view::npos;
    spend(source.text().size() * 4 + (may_be_large ? Regex::kStatesMax / 4 : 0));
    return pattern && pattern->matches(text.text(), is_whole, &work_);
  }

  const Value& root_;
  int64_t& work_;
  size_t depth_ = 0;
};

}  // namespace

bool search(std::span<const Segment> segments, const Value& root, int64_t* work,
            std::vector<Value>* values, std::vector<std::string>* addresses) {
  Matches out{values, addresses};
  PathSearch(root, work).walk(segments, root, out);
  return *work >= 0;
}

}  // namespace dyno::json
