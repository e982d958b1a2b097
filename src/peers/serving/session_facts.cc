// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/session_facts.h"

#include <cstring>
#include <type_traits>

namespace dyno {
namespace {

constexpr char kOfOneClient = 1;
constexpr char kOfSeveral = 4;
constexpr uint8_t kNoTouch = 1;
constexpr uint8_t kTransaction = 2;
constexpr uint8_t kOnlyNode = 4;
constexpr uint8_t kLimited = 8;
constexpr uint8_t kExtended = 16;
constexpr uint8_t kReachesKeys = 32;
constexpr uint8_t kOfLayout = 64;
constexpr uint8_t kReported = 128;

template <class Number>
void put(std::string* out, Number number) {
  out->append(reinterpret_cast<const char*>(&number), sizeof number);
}

void put_text(std::string* out, std::string_view text) {
  put(out, static_cast<uint32_t>(text.size()));
  out->append(text);
}

template <class Number>
bool get(std::string_view* bytes, Number* number) {
  static_assert(std::is_integral_v<Number>);
  if (bytes->size() < sizeof *number) return false;
  std::memcpy(number, bytes->data(), sizeof *number);
  bytes->remove_prefix(sizeof *number);
  return true;
}

bool get_database(std::string_view* bytes, DatabaseIndex* db) {
  *db = take_database(bytes).value_or(kDatabaseCount);
  return *db < kDatabaseCount;
}

bool get_text(std::string_view* bytes, std::string* text) {
  uint32_t size = 0;
  if (!get(bytes, &size) || size > bytes->size()) return false;
  *text = bytes->substr(0, size);
  bytes->remove_prefix(size);
  return true;
}

}  // namespace

std::string encode(const SessionFacts& facts) {
  int flags = (facts.no_touch ? kNoTouch : 0) | (facts.is_transaction ? kTransaction : 0) |
              (facts.only_node != kNoNode ? kOnlyNode : 0) | (facts.user.empty() ? 0 : kLimited) |
              (facts.scripts_reach_keys ? kReachesKeys : 0) | (facts.is_reported ? kReported : 0) |
              (facts.switched ? kOfLayout : 0) |
              (facts.wait.id != 0 || !facts.part_of.empty() || facts.writer != 0 ? kExtended : 0);
  std::string out(1, facts.is_shared ? kOfSeveral : kOfOneClient);
  append_database(facts.db, &out);
  put(&out, facts.protocol);
  put(&out, static_cast<uint8_t>(flags));
  if (facts.only_node != kNoNode) put(&out, facts.only_node);
  if (!facts.user.empty()) put_text(&out, facts.user);
  if (facts.switched) put(&out, *facts.switched);
  if ((flags & kExtended) != 0) {
    put(&out, facts.wait.id);
    put(&out, static_cast<uint8_t>(facts.wait.step));
    put_text(&out, facts.part_of);
    put(&out, facts.writer);
  }
  for (const WatchedVersion& watched : facts.watched) {
    append_database(watched.db, &out);
    put(&out, watched.version.low);
    put(&out, watched.version.high);
    put_text(&out, watched.key);
  }
  return out;
}

bool is_shared(std::string_view encoded_facts) {
  return encoded_facts.starts_with(kOfSeveral);
}

std::optional<SessionFacts> decode_session_facts(std::string_view bytes) {
  SessionFacts facts;
  facts.is_shared = is_shared(bytes);
  char kind = 0;
  uint8_t flags = 0;
  bool good = get(&bytes, &kind) && (kind == kOfOneClient || kind == kOfSeveral) &&
              get_database(&bytes, &facts.db) && get(&bytes, &facts.protocol) &&
              (facts.protocol == 2 || facts.protocol == 3) && get(&bytes, &flags);
  if (good && (flags & kOnlyNode) != 0) good = get(&bytes, &facts.only_node);
  if (good && (flags & kLimited) != 0) good = get_text(&bytes, &facts.user);
  if (good && (flags & kOfLayout) != 0) good = get(&bytes, &facts.switched.emplace());
  if (good && (flags & kExtended) != 0) {
    uint8_t step = 0;
    good = get(&bytes, &facts.wait.id) && get(&bytes, &step) &&
           step <= static_cast<uint8_t>(WaitPlace::Step::kLeaves) &&
           get_text(&bytes, &facts.part_of) && get(&bytes, &facts.writer);
    facts.wait.step = static_cast<WaitPlace::Step>(step);
  }
  facts.no_touch = (flags & kNoTouch) != 0;
  facts.is_transaction = (flags & kTransaction) != 0;
  facts.scripts_reach_keys = (flags & kReachesKeys) != 0;
  facts.is_reported = (flags & kReported) != 0;
  while (good && !bytes.empty()) {
    WatchedVersion& watched = facts.watched.emplace_back();
    good = get_database(&bytes, &watched.db) && get(&bytes, &watched.version.low) &&
           get(&bytes, &watched.version.high) && get_text(&bytes, &watched.key);
  }
  if (!good) return std::nullopt;
  return facts;
}

}  // namespace dyno
