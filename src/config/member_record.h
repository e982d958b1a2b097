// SPDX-License-Identifier: Apache-2.0
//
// What a node remembers of its ring, in a file in storage.path, in every storage mode. It is
// written when the node joins, and before it acts on an epoch. At the next start it outranks
// ring.seeds, ring.tokens and ring.join.
//
//   file := "dyno membership 1\n" record checksum:8     XXH3 of all before, low byte first
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/document.h"
#include "src/config/config.h"

namespace dyno {

// In the directory of a durable node, and in a snapshot of it. A node takes the second only if it
// is configured for a ring: a backup that is opened for a look must not dial the ring that it is
// from.
inline constexpr std::string_view kMemberFile = "membership";
inline constexpr std::string_view kMemberFileOfSnapshot = "membership.snapshot";

inline constexpr std::string_view kWasRemoved =
    "this node is no member of its ring any more. To let it join anew, start it with ring.join and "
    "an empty storage.path";

struct MemberRecord {
  NodeIndex self = kNoNode;
  RingDocument document;
  std::vector<RingSetting> settings;  // See ring_settings.h.
  std::string listen;                 // Its peer.listen.
  // By node, where it was last reached, if that is not where the document has it; or port 0.
  std::vector<PeerAddress> addresses = {};
  // It has handed its ranges over, unlike a member that was removed.
  bool has_left = false;
};

// A durable node has its directory to itself. Others may share one, and are told apart by their
// names or addresses.
[[nodiscard]] std::string member_record_path(const Config& config);
[[nodiscard]] std::string member_record_path_of_cache(const Config& config);

// Both return why they have failed. Without a file, there is no failure and no record.
[[nodiscard]] std::string read_member_record(const std::string& path,
                                             std::optional<MemberRecord>* record);
// Replaces the file as a whole, and waits for the disk. Makes the directory.
[[nodiscard]] std::string write_member_record(const std::string& path, MemberRecord record);

}  // namespace dyno
