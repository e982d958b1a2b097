// SPDX-License-Identifier: Apache-2.0
//
// The store of the steward: a RingStore whose epochs and lineage also concern the process as a
// whole.
#pragma once

#include <string>
#include <vector>

#include "engine/replica/origin.h"
#include "ring/core/view.h"
#include "src/config/member_record.h"
#include "src/config/ring_membership.h"
#include "src/peers/host/ring_context.h"
#include "src/peers/store/adoption.h"
#include "src/peers/store/ring_store.h"

namespace dyno {

class StewardStore final : public EpochStore, public LineageStore {
 public:
  // Gives the executor its recorder, unless the writes of this node go nowhere.
  StewardStore(const RingContext& context, const RingMembership& membership, Replica& replica,
               Origin& origin);

  [[nodiscard]] Store parts();

  void follow(const SharedTopology& topology) override;
  void adapt(bool gains) override;
  [[nodiscard]] bool keep_document(const RingDocument& document) override;
  [[nodiscard]] bool drop_foreign() override;
  [[nodiscard]] bool stamp_all() override { return adoption_.advance(); }
  [[nodiscard]] MemoryUse memory_use() const override;

  Stamp keep_known(Stamp known, Stamp horizon) override;
  void keep_lineage(const Lineage& lineage) override { data_.lineage.keep_lineage(lineage); }
  void lease_actor(Stamp born, Stamp until) override { data_.lineage.lease_actor(born, until); }
  bool drop_until(const DropLimits& limits, const SlotSet& spared) override {
    return data_.lineage.drop_until(limits, spared);
  }

  // Stores where the nodes that are up are reached, if that is news.
  void keep_addresses(const View& view);
  [[nodiscard]] Adoption& adoption() { return adoption_; }

 private:
  // Both are false after a failure.
  [[nodiscard]] bool note(const std::string& failure);
  [[nodiscard]] bool write_record() { return note(write_member_record(path_, record_)); }

  RingStore data_;
  const RingContext& context_;
  const std::string path_;
  MemberRecord record_;
  std::string failure_;  // As logged.
  Adoption adoption_;
  bool has_replicas_;
  bool is_involved_;
  bool has_erased_ = false;  // Keys, since drop_foreign() was last done.
  RangeSet kept_complete_;   // Those that the disk has been told of last.
};

}  // namespace dyno
