// SPDX-License-Identifier: Apache-2.0
#include "src/clients/client_line.h"

#include <algorithm>
#include <string_view>

#include "engine/execution/command.h"
#include "protocol/number.h"

namespace dyno {
namespace {

void add(std::string* line, std::string_view name, std::string_view value) {
  if (!line->empty()) line->push_back(' ');
  line->append(name).append("=").append(value);
}

void add(std::string* line, std::string_view name, int64_t value) {
  add(line, name, std::to_string(value));
}

// Of a client's unread output, Redis keeps the first 16 KB in a buffer and the rest in a list of
// such buffers, whose memory operators look at to find slow readers.
struct Unread {
  static constexpr int64_t kBufferBytes = 16 << 10;
  int64_t in_buffer;
  int64_t in_list;
  int64_t list_length;

  explicit Unread(int64_t bytes)
      : in_buffer(std::min(bytes, kBufferBytes)),
        in_list(bytes - in_buffer),
        list_length((in_list + kBufferBytes - 1) / kBufferBytes) {}
};

}  // namespace

std::string flag_letters(const ClientFacts& facts) {
  std::string flags;
  if (facts.monitor.load()) flags += 'O';
  if (facts.subscribed()) flags += 'P';
  if (facts.blocked.load() || facts.postponed.load()) flags += 'b';
  if (facts.queued.load() >= 0) flags += 'x';
  if (facts.tracking_redirect.load() >= 0) flags += 't';
  if (facts.tracks_prefixes.load()) flags += 'B';
  if (facts.reads_at_replicas.load()) flags += 'r';
  if (facts.unix_socket) flags += 'U';
  if (facts.no_evict.load()) flags += 'e';
  if (facts.no_touch.load()) flags += 'T';
  return flags.empty() ? "N" : flags;
}

std::string client_line(const ClientFacts& facts, int64_t now_ms, const CommandSpec* last) {
  std::string line;
  const Unread unread(facts.output_bytes.load());
  add(&line, "id", static_cast<int64_t>(facts.id));
  add(&line, "addr", facts.address);
  add(&line, "laddr", facts.local_address);
  add(&line, "fd", facts.fd);
  {
    std::lock_guard lock(facts.mutex);
    add(&line, "name", facts.name);
  }
  add(&line, "age", (now_ms - facts.created_ms) / 1000);
  add(&line, "idle", std::max<int64_t>(now_ms - facts.used_ms.load(), 0) / 1000);
  add(&line, "flags", flag_letters(facts));
  add(&line, "db", facts.db.load());
  add(&line, "sub", facts.subscriptions[index_of(ChannelKind::kChannel)].load());
  add(&line, "psub", facts.subscriptions[index_of(ChannelKind::kPattern)].load());
  add(&line, "ssub", facts.subscriptions[index_of(ChannelKind::kShardChannel)].load());
  add(&line, "multi", facts.queued.load());
  add(&line, "watch", facts.watched.load());
  add(&line, "qbuf", facts.input_bytes.load());
  add(&line, "qbuf-free", facts.input_room.load());
  add(&line, "argv-mem", int64_t{0});
  add(&line, "multi-mem", facts.queue_bytes.load());
  add(&line, "rbs", int64_t{0});
  add(&line, "rbp", int64_t{0});
  add(&line, "obl", unread.in_buffer);
  add(&line, "oll", unread.list_length);
  add(&line, "omem", unread.in_list);
  add(&line, "tot-mem", facts.memory_bytes.load());
  add(&line, "events", unread.in_buffer > 0 ? "rw" : "r");
  add(&line, "cmd", last == nullptr ? "NULL" : to_lower(last->name));
  add(&line, "user", facts.user_name());
  add(&line, "redir", facts.tracking_redirect.load());
  add(&line, "resp", facts.protocol.load());
  std::lock_guard lock(facts.mutex);
  add(&line, "lib-name", facts.library_name);
  add(&line, "lib-ver", facts.library_version);
  return line;
}

}  // namespace dyno
