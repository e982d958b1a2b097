// SPDX-License-Identifier: Apache-2.0
//
// What a node remembers of its ring, in a file in storage.path, in every storage mode. It is written
// when the node joins, and before it acts on an epoch. At the next start it outranks ring.seeds,
// ring.tokens and ring.join.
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

inline constexpr std::string_view kWasRemoved =
    "this node is no member of its ring any more. To let it join anew, start it with ring.join and "
    "an empty storage.path";

struct MemberRecord {
  NodeIndex self = kNoNode;
  RingDocument document;
  std::vector<RingSetting> settings;  // See ring_settings.h.
  std::string listen;                 // Its peer.listen.
  // By node, where they were last reached; the document has where they joined.
  std::vector<PeerAddress> addresses = {};
  // It has handed its ranges over, unlike a member that was removed.
  bool has_left = false;
};

// A durable node has its directory to itself. Others may share one, and are told apart by their
// names or addresses.
[[nodiscard]] std::string member_record_path(const Config& config);

// Both return why they have failed. Without a file, there is no failure and no record.
[[nodiscard]] std::string read_member_record(const std::string& path,
                                             std::optional<MemberRecord>* record);
// Replaces the file as a whole, and waits for the disk. Makes the directory.
[[nodiscard]] std::string write_member_record(const std::string& path, MemberRecord record);

}  // namespace dyno
