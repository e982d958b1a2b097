// SPDX-License-Identifier: Apache-2.0
//
// Commands for what a stream remembers of idempotent producers.
#include <optional>
#include <string>

#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"
#include "engine/types/stream/stream_commands.h"
#include "engine/types/stream/stream_reply.h"
#include "protocol/words.h"

namespace dyno {
namespace {

bool is_existing_stream(Context& c, Key& key) {
  if (!key.exists()) c.error(errors::kNoSuchKey);
  return key.exists() && key.allows(Type::kStream);
}

std::string parse_producer_settings(Args options, ProducerHead* head) {
  if (options.empty()) return "ERR At least one parameter must be specified";
  bool has_seconds = false;
  bool has_messages = false;
  for (size_t at = 0; at < options.size(); at += 2) {
    const bool is_seconds = is_word(options[at], "IDMP-DURATION");
    if (at + 1 == options.size() || (!is_seconds && !is_word(options[at], "IDMP-MAXSIZE"))) {
      return std::string(errors::kSyntax);
    }
    const std::string error = "ERR " + to_upper(options[at]);
    if (std::exchange(is_seconds ? has_seconds : has_messages, true)) {
      return error + " specified multiple times";
    }
    const std::optional<int64_t> number = parse_int64(options[at + 1]);
    if (!number) return std::string(errors::kNotInteger);
    const uint64_t most = is_seconds ? ProducerHead::kSecondsMax : ProducerHead::kMessagesMax;
    if (*number < 1 || static_cast<uint64_t>(*number) > most) {
      return error + " must be between 1 and " + std::to_string(most) +
             (is_seconds ? " seconds" : " entries");
    }
    (is_seconds ? head->seconds : head->messages) = static_cast<uint64_t>(*number);
  }
  return {};
}

}  // namespace

void xcfgset(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!is_existing_stream(c, key)) return;
  Stream stream(key);
  ProducerHead head = stream.data().producer_head();
  if (refuses(c, parse_producer_settings(c.args.subspan(2), &head))) return;
  if (head == stream.data().producer_head()) return c.reply.ok();
  stream.forget_messages();
  stream.set_producer_head(head);
  stream.changed_groups();
  c.reply.ok();
}

void xidmprecord(Context& c) {
  const MessageName name{c.args[2], c.args[3]};
  const std::optional<StreamId> id = parse_stream_id(c.args[4]);
  if (!id) return c.error(kInvalidStreamId);
  if (name.producer.empty()) return c.error("ERR producer ID must be non-empty");
  if (name.message.empty()) return c.error("ERR idempotent ID must be non-empty");
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!is_existing_stream(c, key)) return;
  Stream stream(key);
  if (!stream.data().find(*id)) return c.error("ERR No such message in stream");
  if (const std::optional<StreamId> known = stream.find_message(name)) {
    if (known == id) return c.reply.ok();
    return c.error("ERR IID already exists for this producer with a different stream ID");
  }
  stream.remember_message(name, *id);
  stream.changed_groups();
  c.reply.ok();
}

}  // namespace dyno
