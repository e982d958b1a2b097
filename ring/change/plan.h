// SPDX-License-Identifier: Apache-2.0
//
// An operator's plan for the members: from the words of RING PLAN to an edit, and its id.
//
//   plan   := action...
//   action := (ADD | LEAVE | REMOVE) target...  |  REBALANCE [target...]
//   target := [NODE] (host:port | name)  |  RACK [dc:]rack  |  DC dc
//
// The id contains the edit, and a digest of the layouts before and after it. So no node keeps a
// plan, and any can commit it.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "ring/change/member_edit.h"

namespace dyno {

struct MemberPlan {
  MemberEdit edit;
  std::string error;  // Empty: there is none.
};

[[nodiscard]] MemberPlan read_plan(std::span<const std::string_view> words,
                                   const RingDocument& document, const MemberFacts& facts);
// `edited` is the document after the edit.
[[nodiscard]] std::string plan_id(const MemberEdit& edit, const RingDocument& edited);
// An error unless the plan still has the effect that it had when it got this id.
[[nodiscard]] MemberPlan plan_of_id(std::string_view id, bool is_forced,
                                    const RingDocument& document, const MemberFacts& facts);

}  // namespace dyno
