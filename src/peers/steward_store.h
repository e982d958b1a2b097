// SPDX-License-Identifier: Apache-2.0
//
// The store of the steward: a RingStore that also does what concerns the process as a whole.
#pragma once

#include <string>
#include <vector>

#include "engine/replica/origin.h"
#include "src/config/member_record.h"
#include "src/config/ring_membership.h"
#include "src/peers/ring_context.h"
#include "src/peers/ring_store.h"

namespace dyno {

class StewardStore final : public RingStore {
 public:
  // Gives the executor its recorder, unless the writes of this node go nowhere.
  StewardStore(const RingContext& context, const RingMembership& membership, Replica& replica,
               Origin& origin);

  [[nodiscard]] bool keep_document(const RingDocument& document) override;
  [[nodiscard]] MemoryUse memory_use() const override;

  // Stores where the nodes are reached, if that is news.
  void keep_addresses(const std::vector<PeerAddress>& addresses);

 private:
  [[nodiscard]] bool write_record();

  const RingContext& context_;
  const std::string path_;
  MemberRecord record_;
  std::string failure_;  // As logged.
};

}  // namespace dyno
