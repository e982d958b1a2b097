// SPDX-License-Identifier: Apache-2.0
//
// The commands that set, remove and change values of documents; those for arrays have their own
// file. Each checks all its matches before it changes any.
#include <algorithm>
#include <cmath>
#include <optional>
#include <unordered_map>

#include "engine/types/data_type.h"
#include "engine/types/json/editor.h"
#include "engine/types/json/request.h"
#include "protocol/words.h"

namespace dyno::json {
namespace {

using Addresses = std::vector<std::string>;

// Leaves each address once, and none that lies below another.
void keep_outermost(Addresses& addresses) {
  std::ranges::sort(addresses);
  size_t kept = 0;
  for (std::string& address : addresses) {
    if (kept == 0 || !address.starts_with(addresses[kept - 1])) address.swap(addresses[kept++]);
  }
  addresses.resize(kept);
}

enum class Condition : uint8_t { kNone, kMissing, kExisting };

// The address of the member that a path without a match adds, if its object exists.
bool find_new_member(Context& c, const Path& path, Matches& matches, Addresses* out) {
  if (!path.is_static()) return c.error("Err wrong static path"), false;
  if (!matches.values.empty()) return true;
  const std::span<const Segment> segments = path.segments();
  const Selector& last = segments.back().selectors[0];
  if (last.form == Selector::Form::kIndex) return c.error("ERR array index out of range"), false;
  if (!matches.find_addresses(segments.first(segments.size() - 1))) return false;
  if (matches.values.empty() || matches.values[0].kind() != Kind::kObject) return true;
  append_step(&out->emplace_back(std::move(matches.addresses[0])), {false, last.name});
  return true;
}

// Where the value goes. False after an error.
bool find_places(Key& key, std::string_view path_text, Packed value, Condition condition,
                 Addresses* out) {
  Context& c = key.context();
  const Path* path = read_path(c, path_text);
  if (path == nullptr) return false;
  if (condition == (key.exists() ? Condition::kMissing : Condition::kExisting) &&
      (path->is_root() || !key.exists())) {
    return true;
  }
  if (path->is_root()) return out->emplace_back(), key.exists() || may_create(c, kJson);
  if (!key.exists()) return c.error("ERR new objects must be created at the root"), false;
  Matches matches(key);
  if (!matches.find_addresses(path->segments())) return false;
  if (condition == Condition::kExisting ||
      (condition == Condition::kNone && !matches.values.empty())) {
    out->swap(matches.addresses);
  } else if (!find_new_member(c, *path, matches, out)) {
    return false;
  }
  const size_t depth = value.depth();
  return has_room(key, out->size() * value.bytes().size()) &&
         std::ranges::all_of(*out, [&](auto& address) { return allows_depth(c, address, depth); });
}

void set_all(Key& key, Addresses& places, Packed value, std::string_view event) {
  keep_outermost(places);
  Editor editor(key);
  for (const std::string& address : places) editor.set(address, value);
  editor.finish(event);
}

// The last two are null for a command without such options.
bool read_set_options(Context& c, Condition* condition, const FloatType** floats) {
  for (size_t i = 4; i < c.args.size(); ++i) {
    const std::string_view word = c.args[i];
    const bool has_next = i + 1 < c.args.size();
    const bool may_be_condition = condition != nullptr && *condition == Condition::kNone;
    if (may_be_condition && (is_word(word, "NX") || is_word(word, "XX"))) {
      *condition = is_word(word, "NX") ? Condition::kMissing : Condition::kExisting;
    } else if (has_next && is_word(word, "FORMAT")) {
      if (!is_word(c.args[++i], "JSON") && !is_word(c.args[i], "STRING")) {
        return c.error("ERR wrong format: expected JSON"), false;
      }
    } else if (floats != nullptr && is_word(word, "FPHA")) {
      if (!has_next) return refuse_arity(c), false;
      *floats = FloatType::named(c.args[++i]);
      if (*floats == nullptr) {
        return c.error("ERR invalid FPHA type: expected FP16, BF16, FP32 or FP64"), false;
      }
    } else {
      return c.error(errors::kSyntax), false;
    }
  }
  return true;
}

void set(Context& c) {
  Condition condition = Condition::kNone;
  const FloatType* floats = nullptr;
  if (!read_set_options(c, &condition, &floats)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  Builder value;
  Addresses places;
  if (!allows_document(key) || !read_value(c, c.args[3], &value, floats)) return;
  if (condition == Condition::kNone && key.exists() && is_plain_root(c.args[2])) {
    Editor editor(key);
    editor.set({}, value.packed());
    editor.finish("json.set");
    return c.reply.ok();
  }
  if (!find_places(key, c.args[2], value.packed(), condition, &places)) return;
  if (places.empty()) return c.reply.null();
  set_all(key, places, value.packed(), "json.set");
  c.reply.ok();
}

void mset(Context& c) {
  if (c.args.size() % 3 != 1) return refuse_arity(c);
  std::vector<std::string> values;
  Builder value;
  for (size_t i = 1; i < c.args.size(); i += 3) {
    Key key(c, c.args[i], Key::Use::kWrite);
    Addresses places;
    value.clear();
    if (!allows_document(key) || !read_value(c, c.args[i + 2], &value) ||
        !find_places(key, c.args[i + 1], value.packed(), Condition::kNone, &places)) {
      return;
    }
    values.emplace_back(value.bytes());
  }
  // An earlier write may take a later one's place away. The reply is then null, and no error.
  const size_t begun = c.reply.begin();
  bool is_all_set = true;
  for (size_t i = 1; i < c.args.size(); i += 3) {
    Key key(c, c.args[i], Key::Use::kWrite);
    Addresses places;
    const Packed packed(values[i / 3]);
    if (!find_places(key, c.args[i + 1], packed, Condition::kNone, &places)) places.clear();
    is_all_set = is_all_set && !places.empty();
    if (!places.empty()) set_all(key, places, packed, "json.mset");
  }
  c.reply.rewind(begun);
  c.failed = false;
  is_all_set ? c.reply.ok() : c.reply.null();
}

// Adds what a patch makes of a value that is no object.
void pack_without_nulls(Packed patch, Builder* out) {
  if (patch.kind() != Kind::kObject) return out->add(patch);
  const size_t opened = out->open(Kind::kObject);
  size_t count = 0;
  std::string_view name;
  for (Packed::Items items(patch); items.left() > 0;) {
    const Packed member = items.next(&name);
    if (member.kind() == Kind::kNull) continue;
    out->add_name(name);
    pack_without_nulls(member, out);
    ++count;
  }
  out->close(opened, count);
}

// RFC 7396.
void merge_patch(Editor& editor, std::string* address, Packed patch) {
  const Value target = editor.find(*address);
  if (patch.kind() != Kind::kObject || !target || target.kind() != Kind::kObject) {
    Builder value;
    pack_without_nulls(patch, &value);
    return target ? editor.set(*address, value.packed()) : editor.create(address, value.packed());
  }
  const size_t size = address->size();
  std::string_view name;
  for (Packed::Items items(patch); items.left() > 0; address->resize(size)) {
    const Packed member = items.next(&name);
    append_step(address, {false, name});
    if (member.kind() != Kind::kNull) {
      merge_patch(editor, address, member);
    } else if (editor.find(*address)) {
      editor.remove(*address);
    }
  }
}

void merge(Context& c) {
  if (!read_set_options(c, nullptr, nullptr)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  Builder patch;
  Addresses places;
  if (!allows_document(key) || !read_value(c, c.args[3], &patch) ||
      !find_places(key, c.args[2], patch.packed(), Condition::kNone, &places)) {
    return;
  }
  if (places.empty()) return c.reply.null();
  if (key.exists() && !has_room(key, patch.bytes().size())) return;
  std::ranges::stable_sort(places, std::greater<>(), &std::string::size);
  Editor editor(key);
  for (std::string& address : places) {
    // Redis keeps the nulls of a patch that it has nothing to merge into.
    if (!key.exists()) {
      editor.set(address, patch.packed());
    } else {
      editor.find(address) ? merge_patch(editor, &address, patch.packed())
                           : editor.create(&address, patch.packed());
    }
  }
  editor.finish("json.merge");
  c.reply.ok();
}

void del(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.exists()) return c.reply.integer(0);
  if (!allows_document(key)) return;
  const Path* path = read_path(c, path_argument(c, 2));
  if (path == nullptr) return;
  Matches matches(key);
  if (!matches.find_addresses(path->segments())) return;
  Addresses& addresses = matches.addresses;
  keep_outermost(addresses);
  c.reply.integer(static_cast<int64_t>(addresses.size()));
  if (addresses.empty()) return;
  // As in Redis, the key goes with the last item of its root.
  const auto is_item = [](const std::string& address) { return address_depth(address) == 1; };
  if (path->is_root() || static_cast<size_t>(std::ranges::count_if(addresses, is_item)) ==
                             value_in(key.entry()).size()) {
    path->is_root() ? key.erase() : Editor(key).empty(addresses);
    return key.changed(KeyEvent{"json.del", kModuleEvent, KeyEvent::Gone::kSame});
  }
  Editor editor(key);
  for (const std::string& address : addresses) editor.remove(address);
  editor.finish("json.del");
}

void clear(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!has_document(key)) return;
  const Path* path = read_path(c, path_argument(c, 2));
  Matches matches(key);
  if (path == nullptr || !matches.find_addresses(path->segments())) return;
  Addresses places;
  for (size_t i = 0; i < matches.values.size(); ++i) {
    const Value& value = matches.values[i];
    const bool is_number = value.kind() == Kind::kNumber;
    if (is_number ? value.number().as_double() != 0 : value.is_container() && value.size() > 0) {
      places.push_back(std::move(matches.addresses[i]));
    }
  }
  keep_outermost(places);
  Editor editor(key);
  Builder empty;
  for (const std::string& address : places) {
    const Kind kind = editor.find(address).kind();
    empty.clear();
    kind == Kind::kNumber ? empty.add(Scalar(Number())) : empty.close(empty.open(kind), 0);
    editor.set(address, empty.packed());
  }
  editor.finish("json.clear");
  c.reply.integer(static_cast<int64_t>(places.size()));
}

void toggle(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  Targets targets;
  if (!targets.find(key, c.args[2], Kind::kBoolean, "not a bool")) return;
  Editor editor(key);
  std::vector<int64_t> results(targets.match_count(), -1);
  for (const auto& target : targets.all()) {
    const bool result = !editor.find(target.address).boolean();
    editor.set(target.address, Scalar(result).packed());
    results[target.match] = result ? 1 : 0;
  }
  editor.finish("json.toggle");
  if (!targets.is_legacy()) return targets.reply(c, results);
  c.reply.bulk(results[targets.last_match()] != 0 ? "true" : "false");
}

void string_append(Context& c) {
  const bool has_path = c.args.size() > 3;
  const std::string_view text = c.args[has_path ? 3 : 2];
  Key key(c, c.args[1], Key::Use::kWrite);
  Targets targets;
  Builder suffix;
  if (!targets.find(key, has_path ? c.args[2] : ".", Kind::kString, "not a string")) return;
  if (!read_value(c, text, &suffix)) return;
  if (suffix.packed().kind() != Kind::kString) return refuse_kind(c, "string", text);
  if (!has_room(key, targets.all().size() * suffix.bytes().size())) return;
  Editor editor(key);
  std::vector<int64_t> results(targets.match_count(), -1);
  Builder longer;
  for (const auto& target : targets.all()) {
    std::string result(editor.find(target.address).text());
    longer.clear();
    longer.add_string(result.append(suffix.packed().text()));
    editor.set(target.address, longer.packed());
    results[target.match] = static_cast<int64_t>(result.size());
  }
  editor.finish("json.strappend");
  targets.reply(c, results);
}

enum class Arithmetic : uint8_t { kAdd, kMultiply, kPower };

std::optional<int64_t> integer_power(int64_t base, int64_t exponent) {
  if (exponent < 0) return std::nullopt;
  int64_t result = 1;
  for (; exponent > 0; exponent /= 2) {
    if (exponent % 2 == 1 && __builtin_mul_overflow(result, base, &result)) return std::nullopt;
    if (exponent > 1 && __builtin_mul_overflow(base, base, &base)) return std::nullopt;
  }
  return result;
}

// Returns the error, or null.
const char* compute(Arithmetic arithmetic, const Number& operand, Number* number) {
  if (!number->is_integer() || !operand.is_integer()) {
    const double a = number->as_double();
    const double b = operand.as_double();
    *number = Number::of(arithmetic == Arithmetic::kAdd        ? a + b
                         : arithmetic == Arithmetic::kMultiply ? a * b
                                                               : std::pow(a, b));
    return std::isfinite(number->real) ? nullptr : "result is not a number";
  }
  int64_t& whole = number->whole;
  bool overflows = false;
  if (arithmetic == Arithmetic::kPower) {
    const std::optional<int64_t> power = integer_power(whole, operand.whole);
    overflows = !power;
    whole = power.value_or(0);
  } else {
    overflows = arithmetic == Arithmetic::kAdd
                    ? __builtin_add_overflow(whole, operand.whole, &whole)
                    : __builtin_mul_overflow(whole, operand.whole, &whole);
  }
  return overflows ? "ERR numeric overflow" : nullptr;
}

// Null stands for a match that is no number.
void reply_numbers(Context& c, const Targets& targets, std::span<const Scalar> results) {
  if (targets.is_legacy()) {
    return reply_value(c, Value(results[targets.last_match()].packed()), ReplyFormat::kText);
  }
  if (c.reply.version() == 3) {
    c.reply.array(results.size());
    for (const Scalar& result : results) {
      reply_value(c, Value(result.packed()), ReplyFormat::kExpandAll);
    }
    return;
  }
  TextReply text(c);
  text.writer().open(Kind::kArray);
  for (const Scalar& result : results) {
    text.writer().element();
    text.writer().write(Value(result.packed()));
  }
  text.writer().close(Kind::kArray);
  text.send();
}

void change_numbers(Context& c, Arithmetic arithmetic, std::string_view event) {
  Key key(c, c.args[1], Key::Use::kWrite);
  Targets targets;
  Builder given;
  if (!targets.find(key, c.args[2], Kind::kNumber, "does not contains a number",
                    c.reply.version() == 3) ||
      !read_value(c, c.args[3], &given)) {
    return;
  }
  if (given.packed().kind() != Kind::kNumber) return c.error("bad input number");
  const Number operand = given.packed().number();
  std::vector<Scalar> results(targets.match_count());
  // A path may match a number more than once.
  std::unordered_map<std::string_view, Number> earlier;
  for (const auto& target : targets.all()) {
    Number own = target.value.number();
    Number& number =
        targets.all().size() == 1 ? own : earlier.try_emplace(target.address, own).first->second;
    if (const char* error = compute(arithmetic, operand, &number)) return c.error(error);
    results[target.match] = Scalar(number);
  }
  Editor editor(key);
  for (const auto& target : targets.all()) {
    const Packed result = results[target.match].packed();
    arithmetic == Arithmetic::kAdd ? editor.add(target.address, operand, result.number())
                                   : editor.set(target.address, result);
  }
  editor.finish(event);
  reply_numbers(c, targets, results);
}

void increment(Context& c) {
  change_numbers(c, Arithmetic::kAdd, "json.numincrby");
}
void multiply(Context& c) {
  change_numbers(c, Arithmetic::kMultiply, "json.nummultby");
}
void raise_to_power(Context& c) {
  change_numbers(c, Arithmetic::kPower, "json.numpowby");
}

constexpr CommandGroup kGroup = command_group(kJson);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr std::string_view kPerMatch = "O(1) for each value that the path visits";
constexpr std::string_view kPerByte = "O(N) for each match, with N the size of the value";

// clang-format off
const CommandSpec kRows[] = {
    {"JSON.SET", -4, kGrows, kKey, kGroup, kSince, kPerByte,
     "Sets the values at a path, adds a member, or creates a document.",
     "key path value [NX | XX] [FPHA (FP16 | BF16 | FP32 | FP64)]", set},
    {"JSON.MSET", -4, kGrows, {1, -1, 3}, kGroup, kSince, kPerByte,
     "Sets values in several documents at once.", "key path value [key path value ...]", mset},
    {"JSON.MERGE", -4, kGrows, kKey, kGroup, kSince, kPerByte,
     "Applies a merge patch to the values at a path.", "key path value", merge},
    {"JSON.DEL", -2, kWrite, kKey, kGroup, kSince, kPerMatch,
     "Removes the values at a path, or the document.", "key [path]", del},
    {"JSON.FORGET", -2, kWrite, kKey, kGroup, kSince, kPerMatch,
     "The same as JSON.DEL.", "key [path]", del},
    {"JSON.CLEAR", -2, kWrite, kKey, kGroup, kSince, kPerMatch,
     "Empties the arrays and objects at a path, and sets its numbers to 0.", "key [path]", clear},
    {"JSON.TOGGLE", 3, kGrows, kKey, kGroup, kSince, kPerMatch,
     "Inverts the booleans at a path.", "key path", toggle},
    {"JSON.STRAPPEND", -3, kGrows, kKey, kGroup, kSince,
     "O(N) for each match, with N the length of the result",
     "Appends to the strings at a path.", "key [path] value", string_append},
    {"JSON.NUMINCRBY", 4, kGrows, kKey, kGroup, kSince, kPerMatch,
     "Adds to the numbers at a path.", "key path value", increment},
    {"JSON.NUMMULTBY", 4, kGrows, kKey, kGroup, kSince, kPerMatch,
     "Multiplies the numbers at a path.", "key path value", multiply},
    {"JSON.NUMPOWBY", 4, kGrows, kKey, kGroup, kSince, kPerMatch,
     "Raises the numbers at a path to a power.", "key path value", raise_to_power},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kWriteCommands{kRows};

}  // namespace dyno::json
