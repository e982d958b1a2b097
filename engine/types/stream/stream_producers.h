// SPDX-License-Identifier: Apache-2.0
//
// What a stream remembers of the messages of idempotent producers: the entry that each has become.
// It records nothing: commands change it through stream.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/memory/containers.h"
#include "engine/types/stream/stream_id.h"

namespace dyno {

struct ProducerHead {
  static constexpr uint64_t kSecondsMax = 86'400;
  static constexpr uint64_t kMessagesMax = 10'000;

  uint64_t seconds = 100;   // A message is remembered for so long after the time in its ID,
  uint64_t messages = 100;  // if it is among so many latest ones of its producer.
  uint64_t added = 0;
  uint64_t duplicates = 0;

  [[nodiscard]] bool is_over(StreamId id, int64_t now_ms) const {
    const auto now = static_cast<uint64_t>(now_ms);
    return id.ms <= now && now - id.ms >= seconds * 1000;
  }
  friend bool operator==(const ProducerHead&, const ProducerHead&) = default;
};

struct MessageName {
  std::string_view producer;
  std::string_view message;

  friend auto operator<=>(const MessageName&, const MessageName&) = default;
};

// Not thread-safe. The names that it returns are valid until their message is erased.
class StreamProducers : public memory::Counted {
 public:
  using ByAge = memory::Set<std::pair<StreamId, MessageName>>;
  struct Producer {
    memory::NameMap<StreamId> messages;
    ByAge by_age;
  };

  StreamProducers() = default;
  StreamProducers(const StreamProducers& other);
  StreamProducers& operator=(const StreamProducers&) = delete;

  [[nodiscard]] const memory::NameMap<Producer>& all() const { return producers_; }
  [[nodiscard]] const ByAge& by_age() const { return by_age_; }
  // Also one whose time is over.
  [[nodiscard]] std::optional<StreamId> find(MessageName name) const;
  [[nodiscard]] size_t memory_bytes() const { return sizeof(*this) + bytes_; }

  void put(MessageName name, StreamId id);
  // REQUIRES: it is there.
  void erase(MessageName name);

  ProducerHead head;

 private:
  memory::NameMap<Producer> producers_;
  ByAge by_age_;
  size_t bytes_ = 0;
};

}  // namespace dyno
