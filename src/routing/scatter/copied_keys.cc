// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/copied_keys.h"

#include <array>

#include "engine/base/system_clock.h"
#include "engine/base/uncounted.h"
#include "engine/keyspace/reclaimer.h"
#include "protocol/byte_buffer.h"
#include "protocol/resp_reply.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

// These keys do not count in the statistics of the node.
std::string CopiedKeys::run(Args args, int protocol) {
  const Uncounted uncounted;
  ByteBuffer buffer;
  session_.protocol = protocol;
  Reply reply(&buffer, protocol);
  executor_.run(session_, args, reply, unix_time_ms());
  return std::string(buffer.view());
}

// The limit is not for the copies: a value may be older than the node's setting.
std::string CopiedKeys::run(Args args, int protocol, const Limits& of_node) {
  const int64_t highest = limits_.bulk_bytes_max;
  limits_.bulk_bytes_max = static_cast<int64_t>(of_node.bulk_bytes_max);
  limits_.makes_sparse_bitmaps = static_cast<int64_t>(of_node.makes_sparse_bitmaps);
  limits_.modules.cuckoo_layers = static_cast<int64_t>(of_node.modules.cuckoo_layers);
  std::string reply = run(args, protocol);
  limits_.bulk_bytes_max = highest;
  return reply;
}

std::string CopiedKeys::add(std::string_view name, std::string_view payload) {
  names_.emplace_back(name);
  const std::array<std::string_view, 5> args = {"RESTORE", name, "0", payload, "REPLACE"};
  std::string reply = run(args, 2);
  return is_error_reply(reply) ? reply : std::string();
}

std::optional<std::string> CopiedKeys::dump(std::string_view name) {
  names_.emplace_back(name);
  const std::array<std::string_view, 2> args = {"DUMP", name};
  const std::string reply = run(args, 2);
  const std::optional<std::string_view> payload = bulk_of_reply(reply);
  if (!payload) return std::nullopt;
  return std::string(*payload);
}

void CopiedKeys::clear() {
  for (const std::string& name : names_) {
    const std::array<std::string_view, 2> args = {"DEL", name};
    (void)run(args, 2);
  }
  names_.clear();
  keyspace_.reclaimer().finish();
}

}  // namespace dyno
