// SPDX-License-Identifier: Apache-2.0
//
// What imports and exports both ask of a node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/transfer/formats/server_link.h"

namespace dyno {

// The reply to TRANSFER BEGIN.
struct NodeFacts {
  bool is_ring = false;
  int64_t databases = 0;
  int64_t other_racks = 0;  // In its datacenter.
  bool shares_functions = false;
  bool is_durable = false;
  bool refuses_cross_slot = false;
};
[[nodiscard]] std::optional<NodeFacts> begin_transfer(ServerLink& node);

// Waits until the node's rack has the writes that other racks have acknowledged. False after a
// failure of the link.
[[nodiscard]] bool catch_up_rack(ServerLink& node);

// The reply to TRANSFER DUMP; nothing for a missing key.
struct DumpedKey {
  int64_t deadline_ms = -1;  // It may be held.
  std::string_view payload;
};
[[nodiscard]] std::optional<DumpedKey> dumped_key_of(std::string_view reply);

// The keys of the selected database, on all nodes of a rack.
class KeyScan {
 public:
  // kHeld: of Dyno, but only those that may have held deadlines. It needs peer protocol 3.
  enum class Of : uint8_t { kDyno, kHeld, kOtherServer };

  explicit KeyScan(ServerLink& node, Of of = Of::kDyno) : node_(node), of_(of) {}

  // False at the end, and when the link has failed. There may be no keys although more follow.
  [[nodiscard]] bool next(std::vector<std::string>* keys);

 private:
  ServerLink& node_;
  const Of of_;
  std::string cursor_;  // Empty before the first call.
};

// Whether the same request may succeed soon, when a ring has recovered.
[[nodiscard]] bool is_transient_error(std::string_view reply);

// A field of a reply to INFO; nothing if it lacks the field.
[[nodiscard]] std::optional<int64_t> info_number(std::string_view reply, std::string_view field);

}  // namespace dyno
