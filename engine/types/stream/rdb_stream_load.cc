// SPDX-License-Identifier: Apache-2.0
//
// Reads a stream in the formats of Redis 5 to 8 (rdb_stream.h). Safe on any bytes.
#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <vector>

#include "engine/types/rdb_blob.h"
#include "engine/types/rdb_load.h"
#include "engine/types/stream/rdb_stream.h"
#include "engine/types/stream/stream_fields.h"
#include "protocol/number.h"

namespace dyno {
namespace {

constexpr int64_t kFlagDeleted = 1;
constexpr int64_t kFlagSameNames = 2;

// Reads the entries of one listpack.
class NodeLoader {
 public:
  // `last` is the highest ID so far.
  NodeLoader(StreamId base, StreamId* last, StreamData* data)
      : base_(base), last_(*last), data_(*data) {}

  [[nodiscard]] bool load(std::string_view listpack) {
    if (!read_listpack(listpack, [this](const BlobItem& item) { items_.push_back(item); })) {
      return false;
    }
    const int64_t live = integer();
    const int64_t deleted = integer();
    names_ = take(integer());
    if (integer() != 0) return false;
    const size_t before = data_.entries().size();
    int64_t count = 0;
    for (; is_good_ && at_ < items_.size(); ++count) entry();
    const auto added = static_cast<int64_t>(data_.entries().size() - before);
    return is_good_ && added == live && count - added == deleted;
  }

 private:
  std::span<const BlobItem> take(int64_t count) {
    is_good_ = is_good_ && static_cast<uint64_t>(count) <= items_.size() - at_;
    if (!is_good_) return {};
    at_ += static_cast<size_t>(count);
    return std::span(items_).first(at_).last(static_cast<size_t>(count));
  }

  int64_t integer() {
    const std::span<const BlobItem> item = take(1);
    is_good_ = is_good_ && item.front().is_integer;
    return is_good_ ? item.front().integer : 0;
  }

  static std::string_view text_of(const BlobItem& item, packed::Item::Buffer* buffer) {
    if (!item.is_integer) return item.text;
    return {buffer->bytes, format_int64(item.integer, buffer->bytes)};
  }

  void entry() {
    const size_t first = at_;
    const int64_t flags = integer();
    const uint64_t ms = base_.ms + static_cast<uint64_t>(integer());
    const StreamId id{ms, base_.seq + static_cast<uint64_t>(integer())};
    const bool has_names = (flags & kFlagSameNames) == 0;
    const int64_t count = has_names ? integer() : std::ssize(names_);
    is_good_ = is_good_ && count > 0;
    fields_.clear();
    for (int64_t i = 0; is_good_ && i < count; ++i) {
      const std::span<const BlobItem> field = take(has_names ? 2 : 1);
      if (!is_good_) return;
      packed::Item::Buffer name;
      packed::Item::Buffer value;
      fields_.add(text_of(has_names ? field.front() : names_[static_cast<size_t>(i)], &name),
                  text_of(field.back(), &value));
    }
    const auto item_count = static_cast<int64_t>(at_ - first);
    is_good_ = integer() == item_count && is_good_;
    if (!is_good_ || (flags & kFlagDeleted) != 0) return;
    is_good_ = id > last_;
    last_ = id;
    if (is_good_) data_.put(fields_.item(id));
  }

  const StreamId base_;
  StreamId& last_;
  StreamData& data_;
  std::vector<BlobItem> items_;
  size_t at_ = 0;
  std::span<const BlobItem> names_;
  FieldsBuilder fields_;
  bool is_good_ = true;
};

// Once something is wrong, nothing is left to read, and all results are 0 or empty.
class StreamLoader {
 public:
  StreamLoader(uint8_t type, std::string_view* bytes, uint64_t string_bytes_max)
      : type_(type), rest_(*bytes), string_bytes_max_(string_bytes_max) {}

  [[nodiscard]] std::unique_ptr<StreamData> load() {
    StreamId last;
    repeat([&] { node(&last); });
    head();
    repeat([&] { group(); });
    if (type_ >= kRdbStreamProducers) producers();
    return is_good_ ? std::move(data_) : nullptr;
  }

 private:
  // Pending entries that no consumer has named yet.
  using Unowned = std::map<StreamId, PendingEntry>;

  void require(bool holds) {
    if (holds) return;
    is_good_ = false;
    rest_ = {};
  }

  uint64_t length() {
    const std::optional<uint64_t> value = take_rdb_length(&rest_);
    require(value.has_value());
    return value.value_or(0);
  }

  std::string string(uint64_t bytes_max) {
    std::optional<std::string> text = take_rdb_string(&rest_, bytes_max);
    require(text.has_value());
    return std::move(text).value_or("");
  }

  StreamId id() {
    const uint64_t ms = length();
    return {ms, length()};
  }

  StreamId key() {
    require(rest_.size() >= StreamId::kBytes);
    if (!is_good_) return {};
    const StreamId value = StreamId::of_bytes(rest_);
    rest_.remove_prefix(StreamId::kBytes);
    return value;
  }

  int64_t time_ms() {
    int64_t value = 0;
    require(rest_.size() >= sizeof(value));
    rest_.remove_prefix(rest_.copy(reinterpret_cast<char*>(&value), sizeof(value)));
    return std::max<int64_t>(value, -1);
  }

  template <class Read>
  void repeat(const Read& read) {
    for (uint64_t left = length(); left > 0 && is_good_; --left) read();
  }

  void node(StreamId* last) {
    // A listpack has several strings, and Redis lets it grow to this.
    constexpr uint64_t kListpackBytesMax = uint64_t{1} << 30;
    const std::string base = string(StreamId::kBytes);
    const std::string listpack = string(std::max(string_bytes_max_, kListpackBytesMax));
    require(base.size() == StreamId::kBytes &&
            NodeLoader(StreamId::of_bytes(base), last, data_.get()).load(listpack));
  }

  void head() {
    StreamHead& head = data_->head;
    require(length() == data_->length());
    head.last_id = id();
    head.entries_added = data_->length();
    if (type_ >= kRdbStreamCounted) {
      (void)id();
      head.max_deleted_id = id();
      head.entries_added = length();
    }
    require(head.last_id >= data_->last_entry_id() && head.entries_added >= data_->length() &&
            head.entries_added <= INT64_MAX);
  }

  void group() {
    const std::string name = string(string_bytes_max_);
    require(data_->find_group(name) == nullptr);
    if (!is_good_) return;
    StreamGroup& group = data_->add_group(name);
    group.position.last_id = id();
    group.position.entries_read =
        type_ >= kRdbStreamCounted
            ? std::max(static_cast<int64_t>(length()), GroupPosition::kUnknown)
            : data_->position_after({}, group.position.last_id).entries_read;
    Unowned unowned;
    repeat([&] {
      const StreamId pending = key();
      const PendingEntry entry{nullptr, time_ms(), std::min<uint64_t>(length(), INT64_MAX)};
      require(unowned.emplace(pending, entry).second);
    });
    repeat([&] { consumer(group, &unowned); });
    if (type_ >= kRdbStreamReleased) {
      repeat([&] { own(group, group.nobody(), &unowned); });
    }
    require(unowned.empty());
  }

  void consumer(StreamGroup& group, Unowned* unowned) {
    const std::string name = string(string_bytes_max_);
    require(group.find_consumer(name) == nullptr);
    if (!is_good_) return;
    StreamConsumer& added = group.add_consumer(name, time_ms());
    added.active_ms = type_ >= kRdbStreamActive ? time_ms() : added.seen_ms;
    repeat([&] { own(group, added, unowned); });
  }

  void own(StreamGroup& group, StreamConsumer& owner, Unowned* unowned) {
    const auto found = unowned->extract(key());
    require(!found.empty());
    if (!is_good_) return;
    found.mapped().consumer = &owner;
    if (owner.is_nobody) found.mapped() = group.next_release(found.mapped().deliveries);
    group.put_pending(found.key(), found.mapped());
  }

  void producers() {
    ProducerHead head{length(), length()};
    require(head.seconds >= 1 && head.seconds <= ProducerHead::kSecondsMax && head.messages >= 1 &&
            head.messages <= ProducerHead::kMessagesMax);
    repeat([&] {
      const std::string producer = string(string_bytes_max_);
      repeat([&] {
        const std::string message = string(string_bytes_max_);
        data_->make_producers().put({producer, message}, id());
      });
    });
    head.added = std::min<uint64_t>(length(), INT64_MAX);
    head.duplicates = std::min<uint64_t>(length(), INT64_MAX);
    if (head != ProducerHead()) data_->make_producers().head = head;
  }

  const uint8_t type_;
  std::string_view& rest_;
  const uint64_t string_bytes_max_;
  std::unique_ptr<StreamData> data_ = std::make_unique<StreamData>();
  bool is_good_ = true;
};

}  // namespace

std::unique_ptr<StreamData> take_rdb_stream(uint8_t type, std::string_view* bytes,
                                            uint64_t string_bytes_max) {
  return StreamLoader(type, bytes, string_bytes_max).load();
}

}  // namespace dyno
