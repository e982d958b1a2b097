// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/source_scan.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/types/crc64.h"
#include "engine/types/rdb_save.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {
namespace {

// A payload of DUMP ends with its version in two bytes, and a checksum.
constexpr size_t kPayloadFooterBytes = 10;

// An RDB file with one payload, so that its reader judges types as it does in a snapshot.
class PayloadFile final : public ByteSource {
 public:
  PayloadFile(std::string_view payload, const std::string* name) {
    constexpr int kFirstOfValkey = 80;
    const std::string_view body = payload.substr(0, payload.size() - kPayloadFooterBytes);
    const int version = static_cast<uint8_t>(payload[body.size()]);
    const std::string digits = std::to_string(10000 + version);
    bytes_ = version >= kFirstOfValkey ? "VALKEY" + digits.substr(2) : "REDIS" + digits.substr(1);
    if (name != nullptr) {
      bytes_ += body.front();
      save_rdb_string(*name, &bytes_);
    }
    bytes_.append(body.substr(name != nullptr ? 1 : 0));
    bytes_ += static_cast<char>(kRdbOpEnd);
    save_rdb_u64(0, &bytes_);  // No checksum.
  }

 private:
  [[nodiscard]] bool read_into(ByteBuffer* buffer) override {
    buffer->append(bytes_);
    return !std::exchange(bytes_, {}).empty();
  }

  std::string bytes_;
};

bool may_have_libraries(ServerLink& source) {
  const std::string_view info = source.call({"INFO", "memory"}).value_or("");
  return info.find("number_of_libraries:0\r") == info.npos;
}

bool may_have_other_databases(ServerLink& source) {
  const std::string_view info = source.call({"INFO", "keyspace"}).value_or("");
  return !info.starts_with('$') || info.rfind("\ndb") != info.find("\ndb0:");
}

}  // namespace

bool SourceScan::run() {
  const std::optional<std::string_view> libraries = source_.call({"FUNCTION", "DUMP"});
  const std::string payload(bulk_of_reply(libraries.value_or("-")).value_or(""));
  if (libraries && libraries->starts_with("-NOPERM") && may_have_libraries(source_)) {
    return source_.fail("its functions cannot be read: allow the user FUNCTION DUMP");
  }
  const std::optional<std::string_view> known = source_.call({"PEXPIRETIME", "any"});
  tells_deadlines_ = known && known->starts_with(':');
  for (bool has_database = true; has_database;) {
    std::vector<std::string> keys;
    for (KeyScan scan(source_, KeyScan::Of::kOtherServer); scan.next(&keys);) {
      if (!read_keys(keys)) return false;
    }
    const std::optional<std::string_view> selected =
        source_.call({"SELECT", std::to_string(++db_)});
    if (!selected) return false;
    has_database = !is_error_reply(*selected);
    if (selected->starts_with("-NOPERM") && may_have_other_databases(source_)) {
      return source_.fail("its other databases cannot be read: allow the user SELECT");
    }
  }
  return payload.size() <= kPayloadFooterBytes || read_payload(payload, nullptr, -1);
}

bool SourceScan::read_keys(std::span<const std::string> keys) {
  std::string requests;
  for (const std::string& key : keys) {
    for (const std::string_view command : {tells_deadlines_ ? "PEXPIRETIME" : "PTTL", "DUMP"}) {
      const std::string_view words[] = {command, key};
      append_words(&requests, words);
    }
  }
  const int64_t base_ms = tells_deadlines_ ? 0 : unix_time_ms();
  if (!source_.write(requests)) return false;
  return std::ranges::all_of(keys, [&](const std::string& key) {
    std::optional<std::string_view> reply = source_.read_reply();
    const std::optional<int64_t> time_ms = reply ? integer_of_reply(*reply) : std::nullopt;
    if (time_ms) reply = source_.read_reply();
    if (!reply) return false;
    if (time_ms && is_null_reply(*reply)) return true;
    const std::string_view payload = bulk_of_reply(*reply).value_or("");
    if (!time_ms || payload.size() <= kPayloadFooterBytes) {
      return source_.fail(describe_key(db_, key) + " cannot be read: " + reply_line(*reply));
    }
    return read_payload(payload, &key, *time_ms < 0 ? -1 : base_ms + *time_ms);
  });
}

bool SourceScan::read_payload(std::string_view payload, const std::string* name,
                              int64_t deadline_ms) {
  // A deadline that is computed from PTTL differs from scan to scan.
  const int64_t time_ms = tells_deadlines_ ? deadline_ms : std::min<int64_t>(deadline_ms, 0);
  const std::string place =
      std::to_string(db_) + " " + std::to_string(time_ms) + " " + (name != nullptr ? *name : "");
  // The sum of checksums would not notice two keys that swap their values.
  const uint64_t sum = crc64(payload.substr(0, payload.size() - kPayloadFooterBytes), crc64(place));
  digest_ += std::hash<std::string>()(std::to_string(sum));
  PayloadFile file(payload, name);
  RdbReader reader(file);
  for (RdbRecord record; reader.next(&record);) {
    record.db = db_;
    record.deadline_ms = deadline_ms;
    if (!visit_(record)) return false;
  }
  return reader.error().empty() || source_.fail("a reply to DUMP, " + reader.error());
}

}  // namespace dyno
