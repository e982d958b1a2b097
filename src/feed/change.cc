// SPDX-License-Identifier: Apache-2.0
#include "src/feed/change.h"

#include <cstring>

namespace dyno {
namespace {

constexpr int kBlessingShift = 14;

template <class... Numbers>
void put_feed_numbers(std::string* out, Numbers... numbers) {
  char bytes[(sizeof(numbers) + ...)];
  char* at = bytes;
  ((std::memcpy(at, &numbers, sizeof(numbers)), at += sizeof(numbers)), ...);
  out->append(bytes, sizeof(bytes));
}

template <class... Numbers>
bool take_feed_numbers(std::string_view* in, Numbers*... numbers) {
  if (in->size() < (sizeof(*numbers) + ...)) return false;
  ((std::memcpy(numbers, in->data(), sizeof(*numbers)), in->remove_prefix(sizeof(*numbers))), ...);
  return true;
}

bool take_feed_bytes(std::string_view* in, uint64_t size, std::string_view* bytes) {
  if (in->size() < size) return false;
  *bytes = in->substr(0, size);
  in->remove_prefix(size);
  return true;
}

}  // namespace

void FeedChange::append_to(std::string* changes) const {
  put_feed_numbers(changes, kind, is_of_module, static_cast<int16_t>(db),
                   static_cast<uint32_t>(key.size()), uint64_t{body.size()});
  changes->append(key).append(body);
}

std::optional<FeedChange> FeedChange::take(std::string_view* changes) {
  std::string_view rest = *changes;
  Kind sort{};
  uint8_t of_module = 0;
  int16_t number = 0;
  uint32_t key_size = 0;
  uint64_t body_size = 0;
  if (!take_feed_numbers(&rest, &sort, &of_module, &number, &key_size, &body_size) ||
      rest.size() < key_size || rest.size() - key_size < body_size || sort < Kind::kCommands ||
      sort > Kind::kBreak || (sort == Kind::kValue && body_size <= FeedValue::kHeadBytes)) {
    return std::nullopt;
  }
  *changes = rest.substr(key_size + body_size);
  return FeedChange{sort, of_module != 0, number, rest.substr(0, key_size),
                    rest.substr(key_size, body_size)};
}

std::string FeedValue::bytes() const {
  std::string body;
  body.reserve(kHeadBytes + object.size());
  put_feed_numbers(&body, deadline_ms,
                   static_cast<uint16_t>(version | static_cast<int>(blessing) << kBlessingShift));
  body += object;
  return body;
}

FeedValue FeedValue::of(std::string_view body) {
  FeedValue value;
  if (take_feed_numbers(&body, &value.deadline_ms, &value.version)) value.object = body;
  value.blessing = static_cast<Blessing>(value.version >> kBlessingShift);
  value.version &= (1 << kBlessingShift) - 1;
  return value;
}

void FeedBatch::append_to(std::string* batches) const {
  put_feed_numbers(batches, part_of ? kIsPart : '\0', time_us);
  if (part_of) put_feed_numbers(batches, part_of->process, part_of->number);
  put_feed_numbers(batches, uint64_t{changes.size()}, static_cast<uint32_t>(notes.size()));
  batches->append(changes).append(notes);
}

std::optional<FeedBatch> FeedBatch::take(std::string_view* batches) {
  FeedBatch batch;
  std::string_view rest = *batches;
  char flags = 0;
  uint64_t size = 0;
  uint32_t notes_size = 0;
  if (!take_feed_numbers(&rest, &flags, &batch.time_us)) return std::nullopt;
  if ((flags & kIsPart) != 0) {
    TransactionId& id = batch.part_of.emplace();
    if (!take_feed_numbers(&rest, &id.process, &id.number)) return std::nullopt;
  }
  if (!take_feed_numbers(&rest, &size, &notes_size) ||
      !take_feed_bytes(&rest, size, &batch.changes) ||
      !take_feed_bytes(&rest, notes_size, &batch.notes)) {
    return std::nullopt;
  }
  batch.is_aborted = (flags & kIsAborted) != 0;
  *batches = rest;
  return batch;
}

}  // namespace dyno
