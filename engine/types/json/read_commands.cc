// SPDX-License-Identifier: Apache-2.0
//
// The commands that read documents. A path with `$` gets a result for each match; a legacy path
// gets one for its first match, and each command has its own answer if there is none.
#include <algorithm>
#include <unordered_set>

#include "engine/types/data_type.h"
#include "engine/types/json/entry_form.h"
#include "engine/types/json/request.h"
#include "protocol/words.h"

namespace dyno::json {
namespace {

struct GetOptions {
  Layout layout;
  ReplyFormat format = ReplyFormat::kText;
  std::vector<std::string_view> paths;
};

bool read_get_options(Context& c, GetOptions* options) {
  for (size_t i = 2; i < c.args.size(); ++i) {
    const std::string_view word = c.args[i];
    std::string_view* text = is_word(word, "INDENT")    ? &options->layout.indent
                             : is_word(word, "NEWLINE") ? &options->layout.newline
                             : is_word(word, "SPACE")   ? &options->layout.space
                                                        : nullptr;
    if (text == nullptr && !is_word(word, "FORMAT")) {
      if (!is_word(word, "NOESCAPE")) options->paths.push_back(word);
    } else if (++i == c.args.size()) {
      return refuse_arity(c), false;
    } else if (text != nullptr) {
      *text = c.args[i];
    } else if (!read_reply_format(c, c.args[i], "STRING", &options->format)) {
      return false;
    }
  }
  return true;
}

// Replies with an array, by calling reply(value) for each match.
template <class ReplyOne>
bool reply_each(Context& c, size_t begun, std::span<const Value> values, const ReplyOne& reply) {
  c.reply.array(values.size());
  return std::ranges::all_of(values, [&](const Value& value) {
    reply(value);
    return is_reply_allowed(c, begun);
  });
}

// Finds the matches of the path, whose text is then valid until the next one is read.
const Path* find(Context& c, std::string_view text, Matches& matches) {
  const Path* path = read_path(c, text);
  return path != nullptr && matches.find(*path) ? path : nullptr;
}

// Moves the error that has just been given, from `error_at` on, in place of all since `begun`.
void keep_only_error(Context& c, size_t begun, size_t error_at) {
  const std::string error(c.reply.buffer().view().substr(error_at));
  c.reply.rewind(begun);
  c.reply.raw(error);
}

void get_expanded(Context& c, Key& key, const GetOptions& options) {
  const size_t begun = c.reply.begin();
  const auto reply = [&](const Value& value) { reply_value(c, value, options.format); };
  Matches matches(key);
  c.reply.array(options.paths.size());
  for (std::string_view text : options.paths) {
    const size_t at = c.reply.begin();
    if (find(c, text, matches) == nullptr) return keep_only_error(c, begun, at);
    if (!reply_each(c, begun, matches.values, reply)) return;
  }
}

// An object with a member for each path. Its form is the legacy one only if all paths are.
void get_several(Context& c, Key& key, const GetOptions& options) {
  const bool is_legacy = std::ranges::all_of(options.paths, Path::is_legacy_text);
  Matches matches(key);
  TextReply text(c, options.layout);
  std::unordered_set<std::string_view> seen;
  text.writer().open(Kind::kObject);
  for (std::string_view path : options.paths) {
    if (!seen.insert(path).second) continue;
    if (find(c, path, matches) == nullptr) return;
    if (is_legacy && matches.values.empty()) return refuse_path(c, path);
    text.writer().member(path);
    is_legacy ? text.writer().write(matches.values[0]) : text.write_all(matches.values);
    if (text.writer().is_cut()) break;
  }
  text.writer().close(Kind::kObject);
  text.send();
}

// False if a legacy path has no match, and nothing was answered.
bool get_one(Context& c, Key& key, const Path& path, const Layout& layout) {
  Matches matches(key);
  const Value root = value_in(key.entry());
  if (!path.is_root() && !matches.find(path)) return true;
  const auto values = path.is_root() ? std::span(&root, 1) : std::span<const Value>(matches.values);
  if (path.is_legacy() && values.empty()) return false;
  TextReply text(c, layout);
  path.is_legacy() ? text.writer().write(values[0]) : text.write_all(values);
  text.send();
  return true;
}

void get_whole(Context& c, bool is_legacy) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.exists()) return c.reply.null();
  if (!allows_document(key)) return;
  const Value root = value_in(key.entry());
  TextReply text(c);
  is_legacy ? text.writer().write(root) : text.write_all({&root, 1});
  text.send();
}

void get(Context& c) {
  const std::string_view first = path_argument(c, 2);
  if (c.args.size() <= 3 && is_plain_root(first)) return get_whole(c, first == ".");
  GetOptions options;
  if (!read_get_options(c, &options)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.exists()) return c.reply.null();
  if (!allows_document(key)) return;
  if (options.format != ReplyFormat::kText) {
    if (options.paths.empty()) options.paths.emplace_back("$");
    return get_expanded(c, key, options);
  }
  if (options.paths.size() > 1) return get_several(c, key, options);
  const Path* path = read_path(c, options.paths.empty() ? "." : options.paths[0]);
  if (path != nullptr && !get_one(c, key, *path, options.layout)) refuse_path(c, path->text());
}

void mget(Context& c) {
  const Path* path = read_path(c, c.args.back());
  if (path == nullptr) return;
  c.reply.array(c.args.size() - 2);
  for (size_t i = 1; i + 1 < c.args.size(); ++i) {
    Key key(c, c.args[i], Key::Use::kRead);
    if (!key.is(kJson) || !get_one(c, key, *path, {})) c.reply.null();
  }
}

// What a command with a key and a path answers when it lacks a value.
enum class Lack : uint8_t { kNull, kZero, kEmpty, kNoKey, kNoPath, kNoObject };

void reply_lack(Context& c, Lack lack, std::string_view path) {
  switch (lack) {
    case Lack::kNull:
      return c.reply.null();
    case Lack::kZero:
      return c.reply.integer(0);
    case Lack::kEmpty:
      return c.reply.array(0);
    case Lack::kNoKey:
      return c.error(kNoSuchKey);
    case Lack::kNoPath:
      return refuse_path(c, path);
    case Lack::kNoObject:
      return refuse_path(c, path, "not an object");
  }
}

struct Query {
  size_t key_at = 1;
  Lack no_key = Lack::kNull;
  Lack legacy_no_key = Lack::kNull;
  Lack legacy_no_match = Lack::kNoPath;
  // If only one kind has an answer: its name, and for a legacy path what ends the error.
  std::optional<Kind> kind = {};
  std::string_view kind_name = {};
  std::string_view otherwise = {};
};

// Calls reply(value, matches) for the matches that the query wants.
template <class ReplyOne>
void answer(Context& c, const Query& query, const ReplyOne& reply) {
  Key key(c, c.args[query.key_at], Key::Use::kRead);
  if (!allows_document(key)) return;
  const Path* path = read_path(c, path_argument(c, query.key_at + 1));
  if (path == nullptr) return;
  if (!key.exists()) {
    return reply_lack(c, path->is_legacy() ? query.legacy_no_key : query.no_key, path->text());
  }
  Matches matches(key);
  if (!matches.find(*path)) return;
  const auto fits = [&](const Value& value) { return !query.kind || value.kind() == *query.kind; };
  if (!path->is_legacy()) {
    const size_t begun = c.reply.begin();
    reply_each(c, begun, matches.values, [&](const Value& value) {
      fits(value) && *matches.work() >= 0 ? reply(value, matches) : c.reply.null();
    });
    if (*matches.work() >= 0) return;
    c.reply.rewind(begun);
    static_cast<void>(matches.check());
  } else if (matches.values.empty()) {
    reply_lack(c, query.legacy_no_match, path->text());
  } else if (fits(matches.values[0])) {
    reply(matches.values[0], matches);
  } else if (query.otherwise.empty()) {
    refuse_kind(c, query.kind_name, kind_name(matches.values[0]));
  } else {
    refuse_path(c, path->text(), query.otherwise);
  }
}

void type(Context& c) {
  const size_t begun = c.reply.begin();
  answer(c, {.legacy_no_match = Lack::kNull},
         [&](const Value& value, Matches&) { c.reply.bulk(kind_name(value)); });
  if (c.reply.version() == 3 && !c.failed) c.reply.finish_array(begun, 1);
}

void string_length(Context& c) {
  answer(c, {.no_key = Lack::kNoKey, .kind = Kind::kString, .kind_name = "string"},
         [&](const Value& value, Matches&) {
           c.reply.integer(static_cast<int64_t>(value.text().size()));
         });
}

void reply_size(Context& c, const Query& query) {
  answer(c, query, [&](const Value& value, Matches&) {
    c.reply.integer(static_cast<int64_t>(value.size()));
  });
}

void array_length(Context& c) {
  reply_size(c, {.no_key = Lack::kNoKey, .kind = Kind::kArray, .otherwise = "not an array"});
}

void object_length(Context& c) {
  reply_size(c, {.no_key = Lack::kNoObject,
                 .legacy_no_match = Lack::kNull,
                 .kind = Kind::kObject,
                 .kind_name = "object"});
}

void object_keys(Context& c) {
  const Query query{.no_key = Lack::kNoKey,
                    .legacy_no_match = Lack::kNull,
                    .kind = Kind::kObject,
                    .otherwise = "not an object"};
  answer(c, query, [&](const Value& object, Matches&) {
    c.reply.array(object.size());
    object.for_each([&](std::string_view name, const Value&) { return c.reply.bulk(name), true; });
  });
}

void array_index(Context& c) {
  int64_t start = 0;
  int64_t stop = 0;
  Builder wanted;
  if (c.args.size() > 4 && !read_index(c, c.args[4], &start)) return;
  if (c.args.size() > 5 && !read_index(c, c.args[5], &stop)) return;
  if (!has_arguments_up_to(c, 6) || !read_value(c, c.args[3], &wanted)) return;
  const Query query{.no_key = Lack::kNoPath,
                    .legacy_no_key = Lack::kNoPath,
                    .kind = Kind::kArray,
                    .kind_name = "array"};
  answer(c, query, [&](const Value& array, Matches& matches) {
    const auto size = static_cast<int64_t>(array.size());
    const int64_t first = start < 0 ? size + start : std::min(start, size - 1);
    const int64_t end = stop <= 0 ? size + stop : stop;
    int64_t index = -1;
    const bool is_missing = array.for_each([&](std::string_view, const Value& element) {
      --*matches.work();
      if (++index >= end) return false;
      return index < first || !are_equal(Value(wanted.packed()), element, true, matches.work());
    });
    c.reply.integer(is_missing || index >= end ? -1 : index);
  });
}

void reply_as_resp(Context& c, const Value& value) {
  const Kind kind = value.kind();
  if (kind == Kind::kBoolean) return c.reply.simple(value.boolean() ? "true" : "false");
  if (!value.is_container()) return reply_value(c, value, ReplyFormat::kExpandAll);
  const bool is_object = kind == Kind::kObject;
  c.reply.array(1 + value.size() * (is_object ? 2 : 1));
  c.reply.simple(is_object ? "{" : "[");
  value.for_each([&](std::string_view name, const Value& item) {
    if (is_object) c.reply.bulk(name);
    reply_as_resp(c, item);
    return true;
  });
}

void resp(Context& c) {
  answer(c, {}, [&](const Value& value, Matches&) { reply_as_resp(c, value); });
}

void debug_memory(Context& c) {
  Builder whole;
  answer(c, {.key_at = 2, .no_key = Lack::kEmpty, .legacy_no_key = Lack::kZero},
         [&](const Value& value, Matches& matches) {
           whole.clear();
           value.pack(&whole);
           *matches.work() -= static_cast<int64_t>(whole.bytes().size() / 16 + value.edit_count());
           c.reply.integer(static_cast<int64_t>(whole.bytes().size()));
         });
}

constexpr CommandGroup kGroup = command_group(kJson);
constexpr KeyRange kKey{1, 1, 1};
constexpr std::string_view kPerMatch = "O(1) for each value that the path visits";
constexpr std::string_view kPerByte = "O(N) with N the size of the matches";

// clang-format off
const CommandSpec kRows[] = {
    {"JSON.GET", -2, kReadonly, kKey, kGroup, kSince, kPerByte,
     "Returns the values at one or more paths of a document, as JSON.",
     "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]", get},
    {"JSON.MGET", -3, kReadonly, {1, -2, 1}, kGroup, kSince, kPerByte,
     "Returns the values at one path of several documents.", "key [key ...] path", mget},
    {"JSON.TYPE", -2, kReadonly, kKey, kGroup, kSince, kPerMatch,
     "Returns the types of the values at a path.", "key [path]", type},
    {"JSON.STRLEN", -2, kReadonly, kKey, kGroup, kSince, kPerMatch,
     "Returns the lengths in bytes of the strings at a path.", "key [path]", string_length},
    {"JSON.ARRLEN", -2, kReadonly, kKey, kGroup, kSince, kPerMatch,
     "Returns the lengths of the arrays at a path.", "key [path]", array_length},
    {"JSON.ARRINDEX", -4, kReadonly, kKey, kGroup, kSince, kPerByte,
     "Returns the first index of a value in each array at a path.",
     "key path value [start [stop]]", array_index},
    {"JSON.OBJLEN", -2, kReadonly, kKey, kGroup, kSince, kPerMatch,
     "Returns the numbers of members of the objects at a path.", "key [path]", object_length},
    {"JSON.OBJKEYS", -2, kReadonly, kKey, kGroup, kSince, "O(N) with N the number of members",
     "Returns the names in the objects at a path.", "key [path]", object_keys},
    {"JSON.RESP", -2, kReadonly, kKey, kGroup, kSince, kPerByte,
     "Returns the values at a path as nested arrays.", "key [path]", resp},
    {"JSON.DEBUG", -2, 0, {}, kGroup, kSince, "Depends on the subcommand.",
     "Commands that inspect documents.", "", nullptr},
    {"JSON.DEBUG|MEMORY", -3, kReadonly, {2, 2, 1}, kGroup, kSince, kPerByte,
     "Returns the packed sizes of the values at a path.", "key [path]", debug_memory},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kReadCommands{kRows};

}  // namespace dyno::json
