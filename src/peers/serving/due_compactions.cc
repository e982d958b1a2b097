// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/due_compactions.h"

#include <set>

#include "engine/types/byte_reader.h"
#include "protocol/peer_codec.h"

namespace dyno {
namespace {

constexpr std::string_view kDueMark("\0TS.DUE\0", 8);

struct DueKey : DueCompaction {
  void visit(auto& codec) {
    auto index = static_cast<DatabaseIndex>(db);
    codec.database(index);
    codec(key);
    db = index;
  }
};
struct DueKeys {
  std::vector<DueKey> all;

  void visit(auto& codec) { codec(all); }
};

}  // namespace

void append_due_compactions(const std::vector<DueCompaction>& due, std::string* answer) {
  if (due.empty()) return;
  DueKeys keys;
  for (const DueCompaction& each : std::set(due.begin(), due.end())) keys.all.push_back({each});
  const std::string bytes = body_of(keys);
  append_fixed(&answer->append(bytes), static_cast<uint32_t>(bytes.size()));
  answer->append(kDueMark);
}

std::vector<DueCompaction> take_due_compactions(std::string* answer) {
  constexpr size_t kEndBytes = sizeof(uint32_t) + kDueMark.size();
  if (answer->size() < kEndBytes || !answer->ends_with(kDueMark)) [[likely]]
    return {};
  const std::string_view all = *answer;
  const size_t end = all.size() - kEndBytes;
  const auto size = ByteReader(all.substr(end)).fixed<uint32_t>();
  DueKeys keys;
  if (size > end || !read_body(all.substr(end - size, size), &keys)) return {};
  answer->resize(end - size);
  return {keys.all.begin(), keys.all.end()};
}

}  // namespace dyno
