// SPDX-License-Identifier: Apache-2.0
//
// What the reason for a failure of a store (rocks_store.h) means. Reasons are texts as RocksDB
// makes them, which keeps no errno: its kind of error comes first, and the system's words last.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>

namespace dyno {

// Begins the reason if bytes were read, and are wrong.
inline constexpr std::string_view kCorruption = "Corruption: ";
// The reason for everything while a store cannot open its files again.
inline constexpr std::string_view kIsShut = "the files are not open";
// Followed by the path of a store that cannot be written anew.
inline constexpr std::string_view kNoRoomForCopy = "the disk has no room for a copy of ";

// Whether the same call may succeed later.
[[nodiscard]] inline bool is_transient(std::string_view reason) {
  return reason.ends_with(kIsShut) || reason.find("IO error: ") != reason.npos;
}

// This may pass, or be damage: only time tells.
[[nodiscard]] inline bool is_bad_sector(std::string_view reason) {
  return std::ranges::any_of(std::array{EIO, EBADMSG, EUCLEAN},
                             [&](int error) { return reason.ends_with(std::strerror(error)); });
}

[[nodiscard]] inline bool is_lack_of_room(std::string_view reason) {
  return reason.starts_with(kNoRoomForCopy) || reason.ends_with(std::strerror(ENOSPC)) ||
         reason.ends_with(std::strerror(EDQUOT));
}

// As opposed to a lack of space, of memory or of descriptors.
[[nodiscard]] inline bool is_damage(std::string_view reason) {
  return reason.starts_with(kCorruption) || is_bad_sector(reason) ||
         reason.ends_with(std::strerror(ENOENT));
}

}  // namespace dyno
