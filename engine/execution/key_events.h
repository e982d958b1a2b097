// SPDX-License-Identifier: Apache-2.0
//
// Events: what happens to keys, published to clients (notify-keyspace-events). Names, number and
// order are those of Redis.
//
// A command publishes its event when it reports a key as changed. The event is that of the
// command's row in key_events.cc, or is named at the call where one command does several things.
// Expiry and eviction publish theirs wherever they happen. Changes that arrive from other replicas
// are not commands and publish nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dyno {

struct CommandSpec;

// The bits of Keyspace::told_events(): classes of events, and where they are published. In the
// order of the setting's letters.
enum KeyEventClass : uint32_t {
  kGenericEvent = 1u << 0,
  kStringEvent = 1u << 1,
  kListEvent = 1u << 2,
  kSetEvent = 1u << 3,
  kHashEvent = 1u << 4,
  kZSetEvent = 1u << 5,
  kExpiredEvent = 1u << 6,
  kEvictedEvent = 1u << 7,
  kStreamEvent = 1u << 8,
  kModuleEvent = 1u << 9,  // Of types that Redis has in modules.
  kArrayEvent = 1u << 10,
  kBitmapEvent = 1u << 11,  // Of sparse bitmaps.
  kNewEvent = 1u << 12,
  kByKey = 1u << 13,
  kByEvent = 1u << 14,
  kMissEvent = 1u << 15,
};

// The classes that the setting's letters name, and the letters of classes as Redis writes them.
[[nodiscard]] std::optional<uint32_t> read_event_letters(std::string_view letters);
[[nodiscard]] std::string event_letters(uint32_t classes);

struct KeyEvent {
  // What is published when the key is gone afterwards.
  enum class Gone : uint8_t {
    kOnlyDel,  // Only "del": the result was empty, or the deadline had passed.
    kAlsoDel,  // The event, then "del": the last element was removed.
    kSame,     // Only the event.
  };

  std::string_view name;
  KeyEventClass kind;
  Gone gone = Gone::kOnlyDel;
};

namespace events {
inline constexpr KeyEvent kDel{"del", kGenericEvent, KeyEvent::Gone::kSame};
inline constexpr KeyEvent kExpire{"expire", kGenericEvent};
inline constexpr KeyEvent kPersist{"persist", kGenericEvent};
inline constexpr KeyEvent kRenameFrom{"rename_from", kGenericEvent, KeyEvent::Gone::kSame};
inline constexpr KeyEvent kRenameTo{"rename_to", kGenericEvent};
inline constexpr KeyEvent kMoveFrom{"move_from", kGenericEvent, KeyEvent::Gone::kSame};
inline constexpr KeyEvent kMoveTo{"move_to", kGenericEvent};
inline constexpr KeyEvent kLeftPush{"lpush", kListEvent};
inline constexpr KeyEvent kRightPush{"rpush", kListEvent};
inline constexpr KeyEvent kLeftPop{"lpop", kListEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kRightPop{"rpop", kListEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kSetAdd{"sadd", kSetEvent};
inline constexpr KeyEvent kSetRemove{"srem", kSetEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kFieldsExpired{"hexpired", kHashEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kMembersExpired{"sexpired", kSetEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kScoreAdd{"zadd", kZSetEvent};
inline constexpr KeyEvent kScoreIncrement{"zincr", kZSetEvent};
inline constexpr KeyEvent kPopMin{"zpopmin", kZSetEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kPopMax{"zpopmax", kZSetEvent, KeyEvent::Gone::kAlsoDel};
inline constexpr KeyEvent kExpired{"expired", kExpiredEvent};
inline constexpr KeyEvent kEvicted{"evicted", kEvictedEvent};
inline constexpr KeyEvent kNew{"new", kNewEvent};
inline constexpr KeyEvent kMiss{"keymiss", kMissEvent};
}  // namespace events

// The event of each key that the command changes; null when it publishes none, or names it itself.
[[nodiscard]] const KeyEvent* event_of(const CommandSpec& spec);
// The same for a command that stores a whole value, or renames one, by what became of the key.
[[nodiscard]] const KeyEvent* event_of_store(const CommandSpec& spec, bool exists);

}  // namespace dyno
