// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/request.h"

#include <algorithm>
#include <array>
#include <functional>
#include <optional>

#include "engine/json/text_reader.h"
#include "engine/types/json/entry_form.h"
#include "engine/types/json/path_search.h"
#include "protocol/words.h"

namespace dyno::json {
namespace {

constexpr size_t kCachedPaths = 64;
constexpr size_t kCachedPathBytesMax = 128;
constexpr size_t kKeptTextBytes = 4 << 20;
constexpr std::string_view kTooLarge = "ERR the document would be larger than 500 MB";
constexpr std::string_view kReplyTooLong = "ERR the reply would be longer than proto-max-bulk-len";

size_t reply_bytes_max(const Context& context) {
  return static_cast<size_t>(static_cast<int64_t>(context.limits.bulk_bytes_max));
}

ByteBuffer& thread_text() {
  thread_local ByteBuffer text;
  return text;
}

}  // namespace

const Path* read_path(Context& context, std::string_view text) {
  struct Cached {
    std::string text;
    std::optional<Path> path;
  };
  // The last is for all long paths.
  thread_local std::array<Cached, kCachedPaths + 1> cache;
  Cached& cached =
      cache[text.size() > kCachedPathBytesMax ? kCachedPaths
                                              : std::hash<std::string_view>()(text) % kCachedPaths];
  if (cached.path && cached.text == text) return &*cached.path;
  std::string problem;
  cached.path = Path::parse(text, &problem);
  if (!cached.path) return context.error(problem), nullptr;
  cached.text = text;
  return &*cached.path;
}

bool read_value(Context& context, std::string_view text, Builder* out, const FloatType* floats) {
  const std::string problem = read_text(text, out, floats);
  if (!problem.empty()) return context.error(problem), false;
  return out->bytes().size() <= kDocumentBytesMax || (context.error(kTooLarge), false);
}

bool read_index(Context& context, std::string_view text, int64_t* index) {
  const std::optional<int64_t> number = parse_int64(text);
  if (!number) return context.error("Couldn't parse as integer"), false;
  *index = *number;
  return true;
}

bool has_arguments_up_to(Context& context, size_t count) {
  return context.args.size() <= count || (refuse_arity(context), false);
}

void refuse_arity(Context& context) {
  context.error("ERR wrong number of arguments for '" + to_lower(context.spec->name) + "' command");
}

bool allows_document(Key& key) {
  if (!key.exists() || key.type() == kJson) return true;
  key.context().error("Existing key has wrong Redis type");
  return false;
}

bool has_document(Key& key) {
  return key.exists() ? allows_document(key) : (key.context().error(kNoSuchKey), false);
}

void refuse_path(Context& context, std::string_view path, std::string_view other_reason) {
  std::string text = "ERR Path '" + std::string(echo(path)) + "' does not exist";
  if (!other_reason.empty()) text.append(" or ").append(other_reason);
  context.error(text);
}

void refuse_kind(Context& context, std::string_view expected, std::string_view found) {
  context.error("WRONGTYPE wrong type of path value - expected " + std::string(expected) +
                " but found " + std::string(echo(found)));
}

std::string_view kind_name(const Value& value) {
  constexpr std::string_view kNames[] = {"null", "boolean", "number", "string", "array", "object"};
  if (value.kind() == Kind::kNumber && value.number().form != Number::Form::kReal) return "integer";
  return kNames[static_cast<size_t>(value.kind())];
}

Matches::Matches(Key& key) : key_(key), work_(work_limit(document_bytes(key.entry()))) {}

bool Matches::find(const Path& path) {
  values.clear();
  return search(path.segments(), value_in(key_.entry()), &work_, &values) || check();
}

bool Matches::find_addresses(std::span<const Segment> segments) {
  values.clear();
  addresses.clear();
  return search(segments, value_in(key_.entry()), &work_, &values, &addresses) || check();
}

bool Matches::check() {
  if (work_ >= 0) return true;
  key_.context().error(
      "ERR the path takes too much work: expected at most 2,000,000 steps, and 16 for each byte of "
      "the document");
  return false;
}

bool Targets::find(Key& key, std::string_view path_text, Kind kind, std::string_view otherwise,
                   bool is_never_legacy) {
  if (!has_document(key)) return false;
  const Path* path = read_path(key.context(), path_text);
  Matches matches(key);
  if (path == nullptr || !matches.find_addresses(path->segments())) return false;
  is_legacy_ = path->is_legacy() && !is_never_legacy;
  match_count_ = matches.values.size();
  for (size_t i = 0; i < match_count_; ++i) {
    if (matches.values[i].kind() != kind) continue;
    targets_.push_back({i, std::move(matches.addresses[i]), matches.values[i]});
    last_match_ = i;
  }
  if (targets_.size() > 1) {
    std::ranges::stable_sort(targets_, std::greater<>(),
                             [](const Target& target) { return target.address.size(); });
  }
  if (!is_legacy_ || !targets_.empty()) return true;
  refuse_path(key.context(), path->text(), otherwise);
  return false;
}

void Targets::reply(Context& context, std::span<const int64_t> results) const {
  if (is_legacy_) return context.reply.integer(results[last_match_]);
  context.reply.array(results.size());
  for (int64_t result : results) result < 0 ? context.reply.null() : context.reply.integer(result);
}

bool has_room(Key& key, size_t bytes) {
  if (document_bytes(key.entry()) + bytes <= kDocumentBytesMax) return true;
  key.context().error(kTooLarge);
  return false;
}

bool allows_depth(Context& context, std::string_view address, size_t depth) {
  if (depth == 0 || address_depth(address).value() + depth <= kDepthMax) return true;
  context.error("ERR recursion limit exceeded: expected at most 128 levels of nesting");
  return false;
}

TextReply::TextReply(Context& context, const Layout& layout)
    : context_(context), text_(thread_text()), writer_(&text_, layout, reply_bytes_max(context)) {}

TextReply::~TextReply() {
  text_.clear();
  text_.shrink(kKeptTextBytes);
}

void TextReply::write_all(std::span<const Value> values) {
  writer_.open(Kind::kArray);
  for (size_t i = 0; i < values.size() && !writer_.is_cut(); ++i) {
    writer_.element();
    writer_.write(values[i]);
  }
  writer_.close(Kind::kArray);
}

bool TextReply::send() {
  writer_.is_cut() ? context_.error(kReplyTooLong) : context_.reply.bulk(text_.view());
  return !writer_.is_cut();
}

bool read_reply_format(Context& context, std::string_view word, std::string_view text_word,
                       ReplyFormat* format) {
  if (context.reply.version() == 2) {
    return context.error("ERR FORMAT argument is not supported on RESP2"), false;
  }
  if (is_word(word, text_word)) return *format = ReplyFormat::kText, true;
  if (is_word(word, "EXPAND1")) return *format = ReplyFormat::kExpandScalars, true;
  if (is_word(word, "EXPAND")) return *format = ReplyFormat::kExpandAll, true;
  return context.error("ERR wrong reply format"), false;
}

void reply_value(Context& context, const Value& value, ReplyFormat format) {
  Reply& reply = context.reply;
  const Kind kind = value.kind();
  if (format == ReplyFormat::kText ||
      (format != ReplyFormat::kExpandAll && kind >= Kind::kString)) {
    TextReply text(context);
    text.writer().write(value);
    text.send();
    return;
  }
  if (kind == Kind::kNull) return reply.null();
  if (kind == Kind::kBoolean) return reply.boolean(value.boolean());
  if (kind == Kind::kNumber) return reply_number(context, value.number());
  if (kind == Kind::kString) return reply.bulk(value.text());
  kind == Kind::kObject ? reply.map(value.size()) : reply.array(value.size());
  value.for_each([&](std::string_view name, const Value& item) {
    if (kind == Kind::kObject) reply.bulk(name);
    reply_value(context, item, format);
    return true;
  });
}

void reply_number(Context& context, const Number& number) {
  number.is_integer() ? context.reply.integer(number.whole)
                      : context.reply.number(number.as_double());
}

bool is_reply_allowed(Context& context, size_t begun) {
  if (context.reply.begin() - begun <= reply_bytes_max(context)) return true;
  context.reply.rewind(begun);
  context.error(kReplyTooLong);
  return false;
}

}  // namespace dyno::json
