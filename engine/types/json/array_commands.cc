// SPDX-License-Identifier: Apache-2.0
//
// The commands that add elements to the arrays of documents, and remove them.
#include <algorithm>
#include <optional>

#include "engine/types/data_type.h"
#include "engine/types/json/editor.h"
#include "engine/types/json/request.h"
#include "protocol/words.h"

namespace dyno::json {
namespace {

constexpr std::string_view kNotArray = "not an array";
// A trim that removes more elements than this, and most of its array, writes what is left.
constexpr size_t kRemovedOneByOneMax = 1024;

// Counts a negative index from the end, and moves any into the array if that has elements.
int64_t nearest_index(int64_t index, int64_t size) {
  return std::max<int64_t>(std::min(index < 0 ? index + size : index, size - 1), 0);
}

void remove_element(Editor& editor, const std::string& array, size_t index) {
  std::string address = array;
  append_step(&address, {true, editor.find(array).element_id(index)});
  editor.remove(address);
}

// Without an index, at the end.
void insert_values(Context& c, std::optional<int64_t> index, std::string_view event) {
  std::vector<std::string> values;
  size_t bytes = 0;
  size_t depth = 0;
  Builder value;
  for (size_t i = index ? 4 : 3; i < c.args.size(); ++i) {
    value.clear();
    if (!read_value(c, c.args[i], &value)) return;
    bytes += values.emplace_back(value.bytes()).size() + Document::kEditBytes;
    depth = std::max(depth, value.packed().depth());
  }
  Key key(c, c.args[1], Key::Use::kWrite);
  Targets targets;
  if (!targets.find(key, c.args[2], Kind::kArray, kNotArray)) return;
  if (!has_room(key, targets.all().size() * bytes)) return;
  for (const auto& target : targets.all()) {
    const auto size = static_cast<int64_t>(target.value.size());
    if (index && (*index < -size || *index > size)) return c.error("ERR index out of bounds");
    if (!allows_depth(c, target.address, depth + 1)) return;
  }
  Editor editor(key);
  std::vector<int64_t> results(targets.match_count(), -1);
  for (const auto& target : targets.all()) {
    const auto size = static_cast<int64_t>(editor.find(target.address).size());
    auto at = static_cast<size_t>(!index ? size : *index < 0 ? *index + size : *index);
    for (const std::string& added : values) editor.insert(target.address, at++, Packed(added));
    results[target.match] = size + static_cast<int64_t>(values.size());
  }
  editor.finish(event);
  targets.reply(c, results);
}

void append(Context& c) {
  insert_values(c, std::nullopt, "json.arrappend");
}

void insert(Context& c) {
  int64_t index = 0;
  if (read_index(c, c.args[3], &index)) insert_values(c, index, "json.arrinsert");
}

void pop(Context& c) {
  ReplyFormat format = ReplyFormat::kText;
  const bool has_format = c.args.size() > 3 && is_word(c.args[2], "FORMAT");
  if (has_format && !read_reply_format(c, c.args[3], "STRINGS", &format)) return;
  const size_t path_at = has_format ? 4 : 2;
  int64_t index = -1;
  if (c.args.size() > path_at + 1 && !read_index(c, c.args[path_at + 1], &index)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  Targets targets;
  if (!has_arguments_up_to(c, path_at + 2) ||
      !targets.find(key, path_argument(c, path_at), Kind::kArray, kNotArray,
                    format != ReplyFormat::kText)) {
    return;
  }
  Editor editor(key);
  std::vector<std::string> popped(targets.match_count());
  Builder element;
  for (const auto& target : targets.all()) {
    const Value array = editor.find(target.address);
    if (array.size() == 0) continue;
    const auto at = static_cast<size_t>(nearest_index(index, static_cast<int64_t>(array.size())));
    element.clear();
    array.element(at).pack(&element);
    popped[target.match] = element.bytes();
    remove_element(editor, target.address, at);
  }
  editor.finish("json.arrpop");
  const auto reply = [&](const std::string& value) {
    value.empty() ? c.reply.null() : reply_value(c, Value(Packed(value)), format);
  };
  if (targets.is_legacy()) return reply(popped[targets.last_match()]);
  c.reply.array(popped.size());
  std::ranges::for_each(popped, reply);
}

// Keeps the elements from `first` up to before `end`.
void keep_elements(Editor& editor, const std::string& address, size_t first, size_t end) {
  const Value array = editor.find(address);
  const size_t size = array.size();
  const size_t kept = end - first;
  if (size - kept > std::max(kept, kRemovedOneByOneMax)) {
    Builder rest;
    const size_t opened = rest.open(Kind::kArray);
    for (size_t i = first; i < end; ++i) array.element(i).pack(&rest);
    rest.close(opened, kept);
    return editor.set(address, rest.packed());
  }
  for (size_t i = size; i > end; --i) remove_element(editor, address, i - 1);
  for (size_t i = first; i > 0; --i) remove_element(editor, address, i - 1);
}

void trim(Context& c) {
  int64_t start = 0;
  int64_t stop = 0;
  if (!read_index(c, c.args[3], &start) || !read_index(c, c.args[4], &stop)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  Targets targets;
  if (!targets.find(key, c.args[2], Kind::kArray, kNotArray)) return;
  Editor editor(key);
  std::vector<int64_t> results(targets.match_count(), -1);
  for (const auto& target : targets.all()) {
    const auto size = static_cast<int64_t>(editor.find(target.address).size());
    const int64_t end = std::min(nearest_index(stop, size) + 1, size);
    const int64_t first = start >= size ? end : std::min(nearest_index(start, size), end);
    keep_elements(editor, target.address, static_cast<size_t>(first), static_cast<size_t>(end));
    results[target.match] = end - first;
  }
  editor.finish("json.arrtrim");
  targets.reply(c, results);
}

constexpr CommandGroup kGroup = command_group(kJson);
constexpr KeyRange kKey{1, 1, 1};
constexpr std::string_view kPerByte = "O(N) for each match, with N the size of the values";

// clang-format off
const CommandSpec kRows[] = {
    {"JSON.ARRAPPEND", -4, kWrite | kDenyOom, kKey, kGroup, kSince, kPerByte,
     "Appends values to the arrays at a path.", "key path value [value ...]", append},
    {"JSON.ARRINSERT", -5, kWrite | kDenyOom, kKey, kGroup, kSince, kPerByte,
     "Inserts values into the arrays at a path, before an index.",
     "key path index value [value ...]", insert},
    {"JSON.ARRPOP", -2, kWrite, kKey, kGroup, kSince, kPerByte,
     "Removes and returns an element of each array at a path, by default the last.",
     "key [path [index]]", pop},
    {"JSON.ARRTRIM", 5, kWrite, kKey, kGroup, kSince, "O(N) with N the elements removed",
     "Keeps only a range of each array at a path.", "key path start stop", trim},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kArrayCommands{kRows};

}  // namespace dyno::json
