// SPDX-License-Identifier: Apache-2.0
//
// XGROUP: creates and removes the groups of a stream and their consumers.
#include <algorithm>
#include <optional>
#include <string>

#include "engine/execution/subcommands.h"
#include "engine/types/data_type.h"
#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"
#include "engine/types/stream/stream_commands.h"
#include "engine/types/stream/stream_reply.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr KeyEvent kCreated{"xgroup-create", kStreamEvent};
constexpr KeyEvent kMoved{"xgroup-setid", kStreamEvent};
constexpr KeyEvent kDestroyed{"xgroup-destroy", kStreamEvent};
constexpr KeyEvent kConsumerDeleted{"xgroup-delconsumer", kStreamEvent};

struct GroupOptions {
  bool creates_stream = false;
  int64_t entries_read = GroupPosition::kUnknown;
};

std::string parse_options(Args args, bool is_create, GroupOptions* options) {
  for (size_t at = 5; at < args.size(); ++at) {
    if (is_create && is_word(args[at], "MKSTREAM")) {
      options->creates_stream = true;
    } else if (is_word(args[at], "ENTRIESREAD") && at + 1 < args.size()) {
      const std::optional<int64_t> count = parse_int64(args[++at]);
      if (!count) return std::string(errors::kNotInteger);
      if (*count < GroupPosition::kUnknown)
        return "ERR value for ENTRIESREAD must be positive or -1";
      options->entries_read = *count;
    } else {
      return wrong_subcommand(args);
    }
  }
  return {};
}

// False after an error has been answered.
bool has_stream(Context& c, Key& key) {
  if (key.exists()) return key.allows(Type::kStream);
  c.error(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
      "use the MKSTREAM option to create an empty stream automatically.");
  return false;
}

// Null after an error has been answered.
StreamGroup* named_group(Context& c, Key& key) {
  if (!has_stream(c, key)) return nullptr;
  StreamGroup* group = Stream(key).data().find_group(c.args[3]);
  if (group == nullptr) c.error(no_group(c.args[2], c.args[3]));
  return group;
}

GroupPosition position_at(const StreamData& data, StreamId id, const GroupOptions& options) {
  return {id, std::min(options.entries_read, static_cast<int64_t>(data.head.entries_added))};
}

}  // namespace

void xgroup_create(Context& c) {
  constexpr size_t kArgumentsMax = 8;
  GroupOptions options;
  if (refuses(c, parse_options(c.args, /*is_create=*/true, &options))) return;
  Key key(c, c.args[2], Key::Use::kWrite);
  const bool is_new = !key.exists() && options.creates_stream;
  if (!is_new && !has_stream(c, key)) return;
  if (c.args.size() > kArgumentsMax) return c.error(wrong_subcommand(c.args));
  Stream stream(key);
  const StreamId last_id = is_new ? StreamId{} : stream.data().head.last_id;
  const std::optional<StreamId> id = c.args[4] == "$" ? last_id : parse_stream_id(c.args[4]);
  if (!id) return c.error(kInvalidStreamId);
  if (is_new) {
    stream.create();
  } else if (stream.data().find_group(c.args[3]) != nullptr) {
    return c.error("BUSYGROUP Consumer Group name already exists");
  }
  stream.set_position(stream.data().add_group(c.args[3]), position_at(stream.data(), *id, options));
  if (is_new) {
    key.changed(kCreated);
  } else {
    stream.changed_groups();
    key.tell(kCreated);
  }
  c.reply.ok();
}

void xgroup_setid(Context& c) {
  constexpr size_t kArgumentsMax = 7;
  GroupOptions options;
  if (refuses(c, parse_options(c.args, /*is_create=*/false, &options))) return;
  Key key(c, c.args[2], Key::Use::kWrite);
  StreamGroup* group = named_group(c, key);
  if (group == nullptr) return;
  if (c.args.size() > kArgumentsMax) return c.error(wrong_subcommand(c.args));
  Stream stream(key);
  const std::optional<StreamId> id =
      c.args[4] == "$" ? stream.data().head.last_id : parse_stream_bound(c.args[4]);
  if (!id) return c.error(kInvalidStreamId);
  stream.set_position(*group, position_at(stream.data(), *id, options));
  stream.changed_groups(/*wakes=*/true);
  key.tell(kMoved);
  c.reply.ok();
}

void xgroup_destroy(Context& c) {
  Key key(c, c.args[2], Key::Use::kWrite);
  if (!has_stream(c, key)) return;
  Stream stream(key);
  StreamGroup* group = stream.data().find_group(c.args[3]);
  c.reply.integer(group != nullptr ? 1 : 0);
  if (group == nullptr) return;
  stream.erase_group(*group);
  stream.changed_groups(/*wakes=*/true);
  key.tell(kDestroyed);
}

void xgroup_createconsumer(Context& c) {
  Key key(c, c.args[2], Key::Use::kWrite);
  StreamGroup* group = named_group(c, key);
  if (group == nullptr) return;
  if (group->find_consumer(c.args[4]) != nullptr) return c.reply.integer(0);
  Stream stream(key);
  stream.see_consumer(*group, c.args[4]);
  stream.changed_groups();
  c.reply.integer(1);
}

void xgroup_delconsumer(Context& c) {
  Key key(c, c.args[2], Key::Use::kWrite);
  StreamGroup* group = named_group(c, key);
  if (group == nullptr) return;
  StreamConsumer* consumer = group->find_consumer(c.args[4]);
  if (consumer == nullptr) return c.reply.integer(0);
  reply_count(c.reply, consumer->pending.size());
  Stream stream(key);
  stream.erase_consumer(*group, *consumer);
  stream.changed_groups();
  key.tell(kConsumerDeleted);
}

}  // namespace dyno
