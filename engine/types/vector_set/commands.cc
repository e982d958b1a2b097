// SPDX-License-Identifier: Apache-2.0
//
// Vector sets as a data type: the commands V* of Redis, with its replies and errors. As there, they
// publish no keyspace events of their own.
#include <algorithm>
#include <cmath>
#include <cstring>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "engine/types/data_type.h"
#include "engine/types/shared/item_reply.h"
#include "engine/types/vector_set/entry_form.h"
#include "engine/types/vector_set/parts.h"
#include "engine/types/vector_set/rdb_form.h"
#include "protocol/words.h"

namespace dyno::vector_set {
namespace {

constexpr std::string_view kBadVector = "ERR invalid vector specification";
constexpr int64_t kBreadthMax = 1'000'000;

bool refuse(Context& c, std::string_view error) {
  c.error(error);
  return false;
}

bool refuse_arity(Context& c) {
  return refuse(c, "ERR wrong number of arguments for '" + to_lower(c.spec->name) + "' command");
}

bool refuse_dimensions(Context& c, size_t got, const Shape& shape) {
  return refuse(c, "ERR Vector dimension mismatch - got " + std::to_string(got) + " but set has " +
                       std::to_string(shape.dimensions));
}

bool refuse_input_dimensions(Context& c, size_t got, const Shape& shape) {
  return refuse(c, "ERR Input dimension mismatch for projection - got " + std::to_string(got) +
                       " but projection expects " + std::to_string(shape.input_dimensions));
}

// Reads the argument of an option.
bool read_count(Context& c, std::string_view option, std::string_view text, int64_t least,
                int64_t most, uint64_t* count) {
  const std::optional<int64_t> number = parse_int64(text);
  if (!number || *number < least || *number > most) {
    return refuse(c, "ERR invalid " + std::string(option));
  }
  *count = static_cast<uint64_t>(*number);
  return true;
}

// Takes "FP32 blob" or "VALUES count number..." from the front. Empty if it is neither.
std::vector<float> take_vector(Args* rest) {
  if (rest->size() < 2) return {};
  const bool is_blob = is_word((*rest)[0], "FP32");
  const std::string_view second = (*rest)[1];
  const auto count = is_blob ? second.size() / sizeof(float)
                             : static_cast<uint64_t>(parse_int64(second).value_or(0));
  if (count == 0 || count > Shape::kDimensionsMax) return {};
  if (is_blob ? second.size() % sizeof(float) != 0
              : !is_word((*rest)[0], "VALUES") || rest->size() - 2 < count) {
    return {};
  }
  std::vector<float> numbers(count);
  if (is_blob) std::memcpy(numbers.data(), second.data(), second.size());
  for (size_t i = 0; i < count && !is_blob; ++i) {
    const std::optional<double> number = parse_double((*rest)[2 + i]);
    if (!number) return {};
    numbers[i] = static_cast<float>(*number);
  }
  *rest = rest->subspan(is_blob ? 2 : 2 + count);
  return numbers;
}

// The key of a command, and the element that its next argument names.
struct Lookup {
  explicit Lookup(Context& c, Key::Use use = Key::Use::kRead)
      : key(c, c.args[1], use),
        is_allowed(key.allows(kVectorSet)),
        set(key.is(kVectorSet) ? &set_in(key.entry()) : nullptr) {}

  [[nodiscard]] const Element* element() const {
    return set == nullptr ? nullptr : set->find(key.context().args[2]);
  }

  Key key;
  bool is_allowed;  // Otherwise an error has been answered.
  VectorSet* set;   // Null if the key is missing.
};

// --- Writes -------------------------------------------------------------------------------------

struct Addition {
  std::vector<float> numbers;
  Shape shape;
  std::string_view name;
  uint64_t breadth = 0;
  std::optional<std::string_view> attributes;
};

bool read_addition_options(Context& c, Args rest, Addition* addition) {
  for (size_t i = 0; i < rest.size(); ++i) {
    const std::string_view word = rest[i];
    const bool has_more = i + 1 < rest.size();
    if (is_word(word, "NOQUANT")) {
      addition->shape.quantization = Quantization::kNone;
    } else if (is_word(word, "Q8")) {
      addition->shape.quantization = Quantization::kBytes;
    } else if (is_word(word, "BIN")) {
      addition->shape.quantization = Quantization::kBits;
    } else if (has_more && is_word(word, "SETATTR")) {
      addition->attributes = rest[++i];
    } else if (has_more && is_word(word, "EF")) {
      if (!read_count(c, "EF", rest[++i], 1, kBreadthMax, &addition->breadth)) return false;
    } else if (has_more && is_word(word, "M")) {
      uint64_t* links = &addition->shape.links;
      if (!read_count(c, "M", rest[++i], Shape::kLinksMin, Shape::kLinksMax, links)) return false;
    } else if (!is_word(word, "CAS")) {  // It only chooses a thread in Redis.
      return refuse(c, "ERR invalid option after element");
    }
  }
  return true;
}

bool read_addition(Context& c, Addition* addition) {
  Args rest = c.args.subspan(2);
  int64_t reduced = 0;
  if (is_word(rest[0], "REDUCE")) {
    reduced = parse_int64(rest[1]).value_or(0);
    if (reduced <= 0) return refuse(c, kBadVector);
    rest = rest.subspan(2);
  }
  addition->numbers = take_vector(&rest);
  const size_t count = addition->numbers.size();
  if (count == 0 || static_cast<uint64_t>(reduced) > count) return refuse(c, kBadVector);
  if (rest.empty()) return refuse_arity(c);
  addition->shape.dimensions = reduced != 0 ? static_cast<uint64_t>(reduced) : count;
  addition->shape.input_dimensions = reduced != 0 ? count : 0;
  addition->name = rest[0];
  return read_addition_options(c, rest.subspan(1), addition);
}

bool agrees(Context& c, const Addition& addition, const Shape& shape) {
  const Shape& asked = addition.shape;
  const size_t count = addition.numbers.size();
  if (asked == shape) return true;
  if (asked.quantization != shape.quantization) {
    return refuse(c, "ERR asked quantization mismatch with existing vector set");
  }
  if (asked.links != shape.links) {
    return refuse(c, "ERR asked M value mismatch with existing vector set");
  }
  if (shape.input_dimensions == 0 && count == shape.dimensions) {
    return refuse(c, "ERR cannot add projection to existing set without projection");
  }
  const bool reduces_alike = shape.input_dimensions != 0 && asked.input_dimensions != 0 &&
                             asked.dimensions == shape.dimensions;
  return reduces_alike ? refuse_input_dimensions(c, count, shape)
                       : refuse_dimensions(c, count, shape);
}

void vadd(Context& c) {
  Addition addition;
  if (!read_addition(c, &addition)) return;
  Lookup found(c, Key::Use::kWrite);
  if (!found.is_allowed) return;
  if (found.set != nullptr && !agrees(c, addition, found.set->shape())) return;
  const Shape& shape = addition.shape;
  if (!shape.is_valid()) return c.error("ERR the projection would be larger than 128 MB");
  if (shape.input_dimensions != 0) addition.numbers = project(addition.numbers, shape.dimensions);
  std::string buffer;
  const Embedding embedding = quantize(shape, addition.numbers, &buffer);
  if (!std::isfinite(embedding.norm)) return c.error(kBadVector);
  if (found.set == nullptr) {
    if (!may_create(c, kVectorSet)) return;
    store_set(found.key, std::make_unique<VectorSet>(shape));
  }
  will_change(found.key, addition.name);
  VectorSet& set = set_in(found.key.entry());
  const size_t size_before = set.size();
  const Element& element = set.put(addition.name, embedding);
  if (addition.attributes) set.set_attributes(element, *addition.attributes);
  set.link(element, addition.breadth);
  ask_for_links(found.key);
  record_element(found.key, element);
  found.key.changed();
  c.reply.boolean(set.size() != size_before);
}

void vrem(Context& c) {
  Lookup found(c, Key::Use::kWrite);
  if (!found.is_allowed) return;
  const Element* element = found.element();
  if (element != nullptr) {
    will_change(found.key, c.args[2]);
    found.key.record(EffectKind::kPartErase, c.args[2]);
    found.set->size() == 1 ? found.key.erase_empty() : erase_element(found.key, *element);
    found.key.changed();
  }
  c.reply.boolean(element != nullptr);
}

void vsetattr(Context& c) {
  Lookup found(c, Key::Use::kWrite);
  if (!found.is_allowed) return;
  const Element* element = found.element();
  if (element != nullptr) {
    will_change(found.key, c.args[2]);
    found.set->set_attributes(*element, c.args[3]);
    record_element(found.key, *element);
    found.key.changed();
  }
  c.reply.boolean(element != nullptr);
}

// --- Similarity ---------------------------------------------------------------------------------

struct Similarity {
  Search search;
  std::optional<Filter> filter;
  uint64_t filter_steps = 0;
  double epsilon = 2;
  bool with_scores = false;
  bool with_attributes = false;
};

bool read_query(Context& c, const VectorSet& set, Args* rest, std::vector<float>* numbers) {
  const Shape& shape = set.shape();
  if (is_word((*rest)[0], "ELE")) {
    const Element* element = set.find((*rest)[1]);
    if (element == nullptr) return refuse(c, "ERR element not found in set");
    *numbers = dequantize(shape, set.embedding_of(*element));
    *rest = rest->subspan(2);
    return true;
  }
  *numbers = take_vector(rest);
  const size_t count = numbers->size();
  if (count == 0) return refuse(c, kBadVector);
  if (count == shape.dimensions) return true;
  if (shape.input_dimensions == 0) return refuse_dimensions(c, count, shape);
  if (count != shape.input_dimensions) return refuse_input_dimensions(c, count, shape);
  *numbers = project(*numbers, shape.dimensions);
  return true;
}

constexpr std::string_view kBadSearch = "ERR syntax error in VSIM command";

bool read_valued_option(Context& c, std::string_view word, std::string_view value,
                        Similarity* asked) {
  if (is_word(word, "COUNT")) {
    return read_count(c, "COUNT", value, 1, INT64_MAX, &asked->search.count);
  }
  if (is_word(word, "EF"))
    return read_count(c, "EF", value, 1, kBreadthMax, &asked->search.breadth);
  if (is_word(word, "FILTER-EF")) {
    return read_count(c, "FILTER-EF", value, 1, INT64_MAX, &asked->filter_steps);
  }
  if (is_word(word, "EPSILON")) {
    asked->epsilon = parse_double(value).value_or(0);
    return asked->epsilon > 0 || refuse(c, "ERR invalid EPSILON");
  }
  if (!is_word(word, "FILTER")) return refuse(c, kBadSearch);
  const std::optional<std::string_view> wrong = asked->filter.emplace().compile(value);
  asked->search.filter = &*asked->filter;
  return !wrong || refuse(c, "ERR syntax error in FILTER expression near: " + std::string(*wrong));
}

bool read_search_options(Context& c, Args rest, Similarity* asked) {
  for (size_t i = 0; i < rest.size(); ++i) {
    const std::string_view word = rest[i];
    if (is_word(word, "WITHSCORES")) {
      asked->with_scores = true;
    } else if (is_word(word, "WITHATTRIBS")) {
      asked->with_attributes = true;
    } else if (is_word(word, "TRUTH")) {
      asked->search.is_exact = true;
    } else if (!is_word(word, "NOTHREAD")) {  // No search starts a thread.
      if (++i == rest.size()) return refuse(c, kBadSearch);
      if (!read_valued_option(c, word, rest[i], asked)) return false;
    }
  }
  constexpr uint64_t kStepsPerMatch = 100;
  const uint64_t usual = std::min<uint64_t>(asked->search.count, UINT32_MAX) * kStepsPerMatch;
  asked->search.filter_steps = asked->filter_steps != 0 ? asked->filter_steps : usual;
  return true;
}

void reply_attributes(Reply& reply, const Element* element) {
  const bool has_any = element != nullptr && !element->attributes().empty();
  has_any ? reply.bulk(element->attributes()) : reply.null();
}

void reply_matches(Reply& reply, const std::vector<Match>& matches, const Similarity& asked) {
  const size_t details = (asked.with_scores ? 1 : 0) + (asked.with_attributes ? 1 : 0);
  const bool is_map = details != 0 && reply.version() == 3;
  is_map ? reply.map(matches.size()) : reply.array(matches.size() * (1 + details));
  for (const Match& match : matches) {
    reply.bulk(match.element->name());
    if (is_map && details == 2) reply.array(2);
    if (asked.with_scores) reply.number(1 - match.distance / 2.0);
    if (asked.with_attributes) reply_attributes(reply, match.element);
  }
}

void vsim(Context& c) {
  const Lookup found(c);
  if (!found.is_allowed) return;
  if (found.set == nullptr) return c.reply.array(0);
  Args rest = c.args.subspan(2);
  std::vector<float> numbers;
  Similarity asked;
  if (!read_query(c, *found.set, &rest, &numbers) || !read_search_options(c, rest, &asked)) return;
  std::string buffer;
  const Embedding query = quantize(found.set->shape(), numbers, &buffer);
  if (!std::isfinite(query.norm)) return c.error(kBadVector);
  std::vector<Match> matches = found.set->nearest(query, asked.search);
  const auto epsilon = static_cast<float>(asked.epsilon);
  std::erase_if(matches, [epsilon](const Match& match) { return match.distance / 2 > epsilon; });
  reply_matches(c.reply, matches, asked);
  ask_for_links(found.key);
}

// --- Other reads --------------------------------------------------------------------------------

void vcard(Context& c) {
  const Lookup found(c);
  if (!found.is_allowed) return;
  c.reply.integer(found.set == nullptr ? 0 : static_cast<int64_t>(found.set->size()));
}

void vdim(Context& c) {
  const Lookup found(c);
  if (!found.is_allowed) return;
  if (found.set == nullptr) return c.error("ERR key does not exist");
  c.reply.integer(static_cast<int64_t>(found.set->shape().dimensions));
}

void vismember(Context& c) {
  const Lookup found(c);
  if (found.is_allowed) c.reply.boolean(found.element() != nullptr);
}

void vgetattr(Context& c) {
  const Lookup found(c);
  if (found.is_allowed) reply_attributes(c.reply, found.element());
}

std::string_view quantization_name(const Shape& shape) {
  return kQuantizationNames[static_cast<size_t>(shape.quantization)];
}

void vemb(Context& c) {
  const auto is_raw = [](std::string_view word) { return is_word(word, "RAW"); };
  if (!std::ranges::all_of(c.args.subspan(3), is_raw)) return c.error("ERR invalid option");
  const Lookup found(c);
  if (!found.is_allowed) return;
  const Element* element = found.element();
  if (element == nullptr) return c.reply.null();
  const Shape& shape = found.set->shape();
  const Embedding embedding = found.set->embedding_of(*element);
  if (c.args.size() == 3) {
    c.reply.array(shape.dimensions);
    for (const float number : dequantize(shape, embedding)) c.reply.number(number);
    return;
  }
  const bool has_range = shape.quantization == Quantization::kBytes;
  c.reply.array(has_range ? 4 : 3);
  c.reply.simple(quantization_name(shape));
  c.reply.bulk(embedding.bytes);
  c.reply.number(embedding.norm);
  if (has_range) c.reply.number(embedding.range);
}

void vlinks(Context& c) {
  const bool with_scores = c.args.size() == 4 && is_word(c.args[3], "WITHSCORES");
  if (c.args.size() > 3 && !with_scores) return void(refuse_arity(c));
  const Lookup found(c);
  if (!found.is_allowed) return;
  const Element* element = found.element();
  if (element == nullptr) return c.reply.null();
  const Links links = found.set->links_of(*element);
  c.reply.array(links.size());
  for (auto level = links.rbegin(); level != links.rend(); ++level) {
    with_scores ? c.reply.map(level->size()) : c.reply.array(level->size());
    for (const DocId doc : *level) {
      const Element& other = found.set->at(doc);
      c.reply.bulk(other.name());
      if (with_scores) c.reply.number(1 - found.set->distance(*element, other) / 2);
    }
  }
}

void vinfo(Context& c) {
  const Lookup found(c);
  if (!found.is_allowed) return;
  if (found.set == nullptr) return c.reply.null_array();
  const VectorSet& set = *found.set;
  const std::pair<std::string_view, uint64_t> figures[] = {
      {"hnsw-m", set.shape().links},
      {"vector-dim", set.shape().dimensions},
      {"projection-input-dim", set.shape().input_dimensions},
      {"size", set.size()},
      {"max-level", set.top_level()},
      {"attributes-count", set.attribute_count()},
      {"vset-uid", set.id()},
      {"hnsw-max-node-uid", set.put_count()}};
  c.reply.map(1 + std::size(figures));
  c.reply.simple("quant-type");
  c.reply.simple(quantization_name(set.shape()));
  for (const auto& [name, figure] : figures) {
    c.reply.simple(name);
    c.reply.integer(static_cast<int64_t>(figure));
  }
}

const Element& draw(Context& c, const VectorSet& set) {
  return set.draw([&c] { return c.random(); });
}

void reply_repeated(Context& c, const VectorSet& set, uint64_t count) {
  constexpr std::string_view kTooMany = "ERR value is out of range, the reply would be too large";
  constexpr size_t kLeastBytes = 6;
  if (count > kRepeatedReplyBytesMax / kLeastBytes) return c.error(kTooMany);
  const size_t begun = c.reply.begin();
  c.reply.array(count);
  for (; count > 0; --count) {
    c.reply.bulk(draw(c, set).name());
    if (c.reply.begin() - begun <= kRepeatedReplyBytesMax) continue;
    c.reply.rewind(begun);
    return c.error(kTooMany);
  }
}

// A few of many are drawn one by one. Otherwise each is selected or skipped in turn.
void reply_distinct(Context& c, const VectorSet& set, size_t count) {
  c.reply.array(count);
  if (3 * count < set.size()) {
    for (std::unordered_set<DocId> drawn; drawn.size() < count;) {
      const Element& element = draw(c, set);
      if (drawn.insert(element.doc()).second) c.reply.bulk(element.name());
    }
    return;
  }
  size_t unseen = set.size();
  for (const Element& element : set.elements()) {
    if (c.random() % unseen-- >= count) continue;
    c.reply.bulk(element.name());
    --count;
  }
}

void vrandmember(Context& c) {
  if (c.args.size() > 3) return void(refuse_arity(c));
  const bool has_count = c.args.size() == 3;
  const std::optional<int64_t> count = has_count ? parse_int64(c.args[2]) : 1;
  if (!count) return c.error("ERR COUNT value is not an integer");
  if (*count == 0) return c.reply.array(0);
  const Lookup found(c);
  if (!found.is_allowed) return;
  if (found.set == nullptr) return has_count ? c.reply.array(0) : c.reply.null();
  if (!has_count) return c.reply.bulk(draw(c, *found.set).name());
  const auto bits = static_cast<uint64_t>(*count);
  *count < 0 ? reply_repeated(c, *found.set, 0 - bits)
             : reply_distinct(c, *found.set, std::min<size_t>(bits, found.set->size()));
}

bool is_bound(std::string_view text) {
  return text == "-" || text == "+" || (text.size() > 1 && (text[0] == '[' || text[0] == '('));
}

void vrange(Context& c) {
  if (c.args.size() > 5) return void(refuse_arity(c));
  const std::optional<int64_t> most = c.args.size() == 5 ? parse_int64(c.args[4]) : -1;
  const std::string_view start = c.args[2];
  const std::string_view end = c.args[3];
  if (!most) return c.error("ERR invalid COUNT value");
  if (!is_bound(start)) return c.error("ERR invalid start range format");
  if (!is_bound(end)) return c.error("ERR invalid end range format");
  if (start == "+" || end == "-") {
    return c.error("ERR '-' can only be used as first argument, '+' only as second");
  }
  const Lookup found(c);
  if (!found.is_allowed) return;
  if (found.set == nullptr) return c.reply.array(0);
  const VectorSet::Elements& elements = found.set->elements();
  auto next = start[0] == '(' ? elements.upper_bound(start.substr(1))
                              : elements.lower_bound(start.substr(1));
  const auto is_within = [&end](std::string_view name) {
    return end == "+" || (end[0] == '(' ? name < end.substr(1) : name <= end.substr(1));
  };
  const size_t begun = c.reply.begin();
  int64_t count = 0;
  for (; count != *most && next != elements.end() && is_within(next->name()); ++next, ++count) {
    c.reply.bulk(next->name());
  }
  c.reply.finish_array(begun, static_cast<size_t>(count));
}

constexpr CommandGroup kGroup = command_group(kVectorSet);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kLooksUp = kReadonly | kFast;
constexpr std::string_view kSince = "8.0.0";
constexpr std::string_view kByGraph = "O(log N) with N the number of elements";

// clang-format off
const CommandSpec kRows[] = {
    {"VADD", -5, kWrite | kDenyOom, kKey, kGroup, kSince, kByGraph,
     "Adds an element to a vector set, or replaces its vector.",
     "key [REDUCE dimensions] <FP32 blob | VALUES count value [value ...]> element [CAS] "
     "[NOQUANT | Q8 | BIN] [EF breadth] [SETATTR attributes] [M links]", vadd},
    {"VREM", 3, kWrite, kKey, kGroup, kSince, kByGraph,
     "Removes an element, and the vector set with its last element.", "key element", vrem},
    {"VSETATTR", 4, kWrite | kDenyOom | kFast, kKey, kGroup, kSince, "O(1)",
     "Sets the JSON attributes of an element, or removes them if they are empty.",
     "key element attributes", vsetattr},
    {"VSIM", -4, kReadonly, kKey, kGroup, kSince,
     "O(log N) with N the number of elements; O(N) with TRUTH",
     "Returns the elements that are most similar to a vector or an element.",
     "key <ELE element | FP32 blob | VALUES count value [value ...]> [WITHSCORES] [WITHATTRIBS] "
     "[COUNT count] [EPSILON distance] [EF breadth] [FILTER expression] [FILTER-EF effort] "
     "[TRUTH] [NOTHREAD]", vsim},
    {"VCARD", 2, kLooksUp, kKey, kGroup, kSince, "O(1)",
     "Returns the number of elements of a vector set.", "key", vcard},
    {"VDIM", 2, kLooksUp, kKey, kGroup, kSince, "O(1)",
     "Returns the number of dimensions of a vector set.", "key", vdim},
    {"VEMB", -3, kLooksUp, kKey, kGroup, kSince, "O(N) with N the number of dimensions",
     "Returns the vector of an element, as it is stored.", "key element [RAW]", vemb},
    {"VGETATTR", 3, kLooksUp, kKey, kGroup, kSince, "O(1)",
     "Returns the JSON attributes of an element.", "key element", vgetattr},
    {"VINFO", 2, kLooksUp, kKey, kGroup, kSince, "O(1)",
     "Returns the figures of a vector set.", "key", vinfo},
    {"VISMEMBER", 3, kReadonly, kKey, kGroup, "8.2.0", "O(1)",
     "Tells whether a vector set has an element.", "key element", vismember},
    {"VLINKS", -3, kLooksUp, kKey, kGroup, kSince, "O(M) with M the number of links",
     "Returns the neighbours of an element at each level of this node's graph.",
     "key element [WITHSCORES]", vlinks},
    {"VRANDMEMBER", -2, kReadonly, kKey, kGroup, kSince, "O(N) with N the size of the count",
     "Returns random elements of a vector set.", "key [count]", vrandmember},
    {"VRANGE", -4, kReadonly, kKey, kGroup, "8.4.0",
     "O(log N + M) with N the number of elements and M those returned",
     "Returns the elements of a vector set whose names are in a range.", "key start end [count]",
     vrange},
};
// clang-format on

void add_commands(CommandTable& table) {
  table.add(kRows);
}

}  // namespace
}  // namespace dyno::vector_set

namespace dyno {

extern const DataType kVectorSetType{.type = vector_set::kVectorSet,
                                     .name = vector_set::kModuleName,
                                     .title = "Vector sets",
                                     .group = "vectorset",
                                     .values = &vector_set::kValueOps,
                                     .add_commands = vector_set::add_commands,
                                     .rdb = &vector_set::kRdbOps,
                                     .format = &vector_set::kPartFormat,
                                     .parts = &vector_set::kPartOps,
                                     .module = {"vectorset", 1, "vset.so"},
                                     .peer_version = kPeerVersion3};

}  // namespace dyno
