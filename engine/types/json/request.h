// SPDX-License-Identifier: Apache-2.0
//
// What the commands on documents share: reading their arguments, searching, and replying. Whatever
// returns false or null here has answered with an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/json/float_type.h"
#include "engine/types/json/path.h"
#include "engine/types/json/text_writer.h"

namespace dyno::json {

extern const std::span<const CommandSpec> kReadCommands;
extern const std::span<const CommandSpec> kWriteCommands;
extern const std::span<const CommandSpec> kArrayCommands;

// The first release of Redis that has these commands itself.
inline constexpr std::string_view kSince = "8.0.0";
inline constexpr std::string_view kNoSuchKey =
    "ERR could not perform this operation on a key that doesn't exist";

// Valid until the thread's next call.
[[nodiscard]] const Path* read_path(Context& context, std::string_view text);
// The usual spellings of the root, which need not be parsed.
[[nodiscard]] inline bool is_plain_root(std::string_view path) {
  return path == "$" || path == ".";
}
// The argument at that place, or the legacy path of the root.
[[nodiscard]] inline std::string_view path_argument(const Context& context, size_t at) {
  return at < context.args.size() ? context.args[at] : ".";
}
[[nodiscard]] bool read_value(Context& context, std::string_view text, Builder* out,
                              const FloatType* floats = nullptr);
[[nodiscard]] bool read_index(Context& context, std::string_view text, int64_t* index);
[[nodiscard]] bool has_arguments_up_to(Context& context, size_t count);
void refuse_arity(Context& context);

// The key is missing, or a document.
[[nodiscard]] bool allows_document(Key& key);
[[nodiscard]] bool has_document(Key& key);

// "Path ... does not exist", and "or" the other reason if there is one.
void refuse_path(Context& context, std::string_view path, std::string_view other_reason = {});
void refuse_kind(Context& context, std::string_view expected, std::string_view found);
// What JSON.TYPE answers.
[[nodiscard]] std::string_view kind_name(const Value& value);

// Searches in one document, which share a limit of work.
class Matches {
 public:
  // REQUIRES: the key is a document.
  explicit Matches(Key& key);

  // Each of these replaces the earlier matches.
  [[nodiscard]] bool find(const Path& path);
  [[nodiscard]] bool find_addresses(std::span<const Segment> segments);

  // For further work on the matches, which check() then judges.
  [[nodiscard]] int64_t* work() { return &work_; }
  [[nodiscard]] bool check();

  std::vector<Value> values;
  std::vector<std::string> addresses;

 private:
  Key& key_;
  int64_t work_;
};

// The matches of a command that changes values of one kind.
class Targets {
 public:
  // With a legacy path, it is an error if none has the kind; `otherwise` ends its text.
  [[nodiscard]] bool find(Key& key, std::string_view path_text, Kind kind,
                          std::string_view otherwise, bool is_never_legacy = false);

  struct Target {
    size_t match;  // Its number among all matches.
    std::string address;
    Value value;  // Until the first change.
  };
  // Those of the kind; the deepest first, so that no change moves a later one.
  [[nodiscard]] std::span<const Target> all() const { return targets_; }
  [[nodiscard]] size_t match_count() const { return match_count_; }
  [[nodiscard]] bool is_legacy() const { return is_legacy_; }
  // The match that a legacy path answers for.
  [[nodiscard]] size_t last_match() const { return last_match_; }

  // Replies with a number for each match, or null for a negative one.
  void reply(Context& context, std::span<const int64_t> results) const;

 private:
  std::vector<Target> targets_;
  size_t match_count_ = 0;
  size_t last_match_ = 0;
  bool is_legacy_ = false;
};

// Whether the document may grow by that many bytes.
[[nodiscard]] bool has_room(Key& key, size_t bytes);
// Whether a value of that depth may lie at the address.
[[nodiscard]] bool allows_depth(Context& context, std::string_view address, size_t depth);

// JSON's text as one bulk string of the reply. A thread has one at a time.
class TextReply {
 public:
  explicit TextReply(Context& context, const Layout& layout = {});
  TextReply(const TextReply&) = delete;
  TextReply& operator=(const TextReply&) = delete;
  ~TextReply();

  [[nodiscard]] TextWriter& writer() { return writer_; }
  // As an array.
  void write_all(std::span<const Value> values);
  bool send();

 private:
  Context& context_;
  ByteBuffer& text_;
  TextWriter writer_;
};

enum class ReplyFormat : uint8_t { kText, kExpandScalars, kExpandAll };
// The word after FORMAT; `text_word` is the one for kText.
[[nodiscard]] bool read_reply_format(Context& context, std::string_view word,
                                     std::string_view text_word, ReplyFormat* format);
void reply_value(Context& context, const Value& value, ReplyFormat format);
void reply_number(Context& context, const Number& number);

// Replaces all since `begun` by an error, if it is longer than a string may be.
[[nodiscard]] bool is_reply_allowed(Context& context, size_t begun);

}  // namespace dyno::json
