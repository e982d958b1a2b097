// SPDX-License-Identifier: Apache-2.0
//
// XINFO: describes a stream, its groups and their consumers.
#include <algorithm>
#include <optional>

#include "engine/types/stream/stream.h"
#include "engine/types/stream/stream_arguments.h"
#include "engine/types/stream/stream_commands.h"
#include "engine/types/stream/stream_reply.h"

namespace dyno {
namespace {

// Null after an error has been answered.
StreamData* existing_stream(Context& c, Key& key) {
  if (!key.exists()) c.error(errors::kNoSuchKey);
  return key.exists() && key.allows(Type::kStream) ? &Stream(key).data() : nullptr;
}

// Writes the name of a map's next pair, and returns the reply for its value.
Reply& named(Reply& reply, std::string_view name) {
  reply.bulk(name);
  return reply;
}

void reply_if_known(Reply& reply, std::optional<int64_t> number) {
  number ? reply.integer(*number) : reply.null();
}

// Three pairs.
void describe_position(Reply& reply, const StreamData& data, const StreamGroup& group) {
  const auto [last_id, entries_read] = group.position;
  const bool is_known = entries_read != GroupPosition::kUnknown;
  reply_id(named(reply, "last-delivered-id"), last_id);
  reply_if_known(named(reply, "entries-read"),
                 is_known ? std::optional(entries_read) : std::nullopt);
  reply_if_known(named(reply, "lag"), data.lag(group));
}

// Seven pairs.
void describe_head(Reply& reply, const StreamData& data) {
  // There is no such tree. Clients get about the numbers that Redis would have for small entries.
  const uint64_t blocks = (data.length() + IdLog::kBlockItemsMax - 1) / IdLog::kBlockItemsMax;
  reply_count(named(reply, "length"), data.length());
  reply_count(named(reply, "radix-tree-keys"), blocks);
  reply_count(named(reply, "radix-tree-nodes"), blocks + 1);
  reply_id(named(reply, "last-generated-id"), data.head.last_id);
  reply_id(named(reply, "max-deleted-entry-id"), data.head.max_deleted_id);
  reply_count(named(reply, "entries-added"), data.head.entries_added);
  reply_id(named(reply, "recorded-first-entry-id"), data.first_entry_id());
}

// Six pairs. Like "nacked-count", they are shown only where they say something, since clients from
// before Redis 8.6 may refuse them.
void describe_producers(Reply& reply, const StreamProducers& producers, int64_t now_ms) {
  const ProducerHead& head = producers.head;
  uint64_t producer_count = 0;
  for (const auto& [_, producer] : producers.all()) {
    if (!head.is_over(producer.by_age.rbegin()->first, now_ms)) ++producer_count;
  }
  uint64_t message_count = producers.by_age().size();
  for (const auto& [id, _] : producers.by_age()) {
    if (!head.is_over(id, now_ms)) break;
    --message_count;
  }
  reply_count(named(reply, "idmp-duration"), head.seconds);
  reply_count(named(reply, "idmp-maxsize"), head.messages);
  reply_count(named(reply, "pids-tracked"), producer_count);
  reply_count(named(reply, "iids-tracked"), message_count);
  reply_count(named(reply, "iids-added"), head.added);
  reply_count(named(reply, "iids-duplicates"), head.duplicates);
}

// The pair "pending", with the first `count` of these. write(element) writes one.
template <class Pending, class Write>
void describe_pending(Reply& reply, const Pending& all, uint64_t count, const Write& write) {
  count = std::min<uint64_t>(count, all.size());
  named(reply, "pending").array(count);
  std::for_each_n(all.begin(), count, write);
}

void describe_fully(Reply& reply, const StreamData& data, const StreamGroup& group,
                    uint64_t count) {
  const auto write_delivery = [&](const PendingEntry& entry) {
    reply.integer(entry.is_released() ? 0 : entry.delivered_ms);
    reply_count(reply, entry.deliveries);
  };
  reply.map(group.released().empty() ? 7 : 8);
  named(reply, "name").bulk(group.name);
  describe_position(reply, data, group);
  reply_count(named(reply, "pel-count"), group.pending().size());
  if (!group.released().empty()) reply_count(named(reply, "nacked-count"), group.released().size());
  describe_pending(reply, group.pending(), count, [&](const auto& each) {
    reply.array(4);
    reply_id(reply, each.first);
    reply.bulk(each.second.consumer->name);
    write_delivery(each.second);
  });
  named(reply, "consumers").array(group.consumers().size());
  for (const auto& [name, consumer] : group.consumers()) {
    reply.map(5);
    named(reply, "name").bulk(name);
    named(reply, "seen-time").integer(consumer.seen_ms);
    named(reply, "active-time").integer(consumer.active_ms);
    reply_count(named(reply, "pel-count"), consumer.pending.size());
    describe_pending(reply, consumer.pending, count, [&](StreamId id) {
      reply.array(3);
      reply_id(reply, id);
      write_delivery(*group.find_pending(id));
    });
  }
}

}  // namespace

void xinfo_stream(Context& c) {
  Key key(c, c.args[2], Key::Use::kRead);
  const StreamData* data = existing_stream(c, key);
  std::optional<uint64_t> full_count;
  if (data == nullptr || refuses(c, parse_stream_info(c.args, &full_count))) return;
  Reply& reply = c.reply;
  reply.map((full_count ? 9U : 10U) + (data->has_producers() ? 6U : 0U));
  describe_head(reply, *data);
  if (data->has_producers()) describe_producers(reply, *data->producers(), c.now_ms);
  if (full_count) {
    reply_entries(named(reply, "entries"), data->entries(), {}, *full_count);
    named(reply, "groups").array(data->groups().size());
    for (const auto& [_, group] : data->groups()) describe_fully(reply, *data, group, *full_count);
    return;
  }
  const auto write = [&](std::string_view name, StreamId id) {
    const std::optional<IdLog::Item> entry = data->find(id);
    entry ? reply_entry(named(reply, name), *entry) : named(reply, name).null();
  };
  reply_count(named(reply, "groups"), data->groups().size());
  write("first-entry", data->first_entry_id());
  write("last-entry", data->last_entry_id());
}

void xinfo_groups(Context& c) {
  Key key(c, c.args[2], Key::Use::kRead);
  const StreamData* data = existing_stream(c, key);
  if (data == nullptr) return;
  c.reply.array(data->groups().size());
  for (const auto& [name, group] : data->groups()) {
    c.reply.map(6);
    named(c.reply, "name").bulk(name);
    reply_count(named(c.reply, "consumers"), group.consumers().size());
    reply_count(named(c.reply, "pending"), group.pending().size());
    describe_position(c.reply, *data, group);
  }
}

void xinfo_consumers(Context& c) {
  Key key(c, c.args[2], Key::Use::kRead);
  StreamData* data = existing_stream(c, key);
  if (data == nullptr) return;
  const StreamGroup* group = data->find_group(c.args[3]);
  if (group == nullptr) return c.error(no_group(c.args[2], c.args[3]));
  const auto since = [&](int64_t at_ms) { return std::max<int64_t>(c.now_ms - at_ms, 0); };
  c.reply.array(group->consumers().size());
  for (const auto& [name, consumer] : group->consumers()) {
    c.reply.map(4);
    named(c.reply, "name").bulk(name);
    reply_count(named(c.reply, "pending"), consumer.pending.size());
    named(c.reply, "idle").integer(since(consumer.seen_ms));
    named(c.reply, "inactive").integer(consumer.active_ms < 0 ? -1 : since(consumer.active_ms));
  }
}

}  // namespace dyno
