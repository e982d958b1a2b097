// SPDX-License-Identifier: Apache-2.0
#include "ring/change/petitions.h"

#include <string>
#include <utility>

#include "protocol/peer_codec.h"

namespace dyno {

Petitions::Verdict Petitions::pursue(const MemberEdit& edit) {
  if (topology_.is_gone(self_)) return {.refusal = {"this node is no member any more", true}};
  RingDocument wanted = topology_.document();
  if (EditRefusal refusal = apply_edit(edit, members_.facts(), &wanted)) {
    return {.refusal = std::move(refusal)};
  }
  if (wanted.bytes() == topology_.document().bytes()) return {.is_made = true};
  std::string obstacle = members_.obstacle_to(wanted);
  const NodeIndex leader = members_.leader();
  if (obstacle.empty() && leader == kNoNode) obstacle = "no node that has data is up";
  if (!obstacle.empty()) return {.refusal = {std::move(obstacle), /*may_pass=*/true}};
  Petition petition{topology_.epoch(), edit};
  if (leader == self_) {
    leader_.handle(petition);
  } else {
    write_message(MessageKind::kPetition, 0, petition, &outbox_.to_nodes[leader], kSkip);
  }
  return {};
}

void Petitions::submit(Now now, uint64_t ticket, MemberEdit edit) {
  auto [is_made, refusal] = pursue(edit);
  if (is_made && edit.aborts) refusal.reason = "there is no change to abort";
  if (is_made || refusal) {
    outbox_.notes.emplace_back(EditEnded{ticket, std::move(refusal.reason)});
    return;
  }
  pending_.push_back(
      {ticket, std::move(edit), topology_.document().switched, now.mono_us + kPatienceUs});
}

void Petitions::look(Now now) {
  std::erase_if(pending_, [&](const Pending& each) {
    const bool is_too_late = each.edit.aborts && each.switched != topology_.document().switched;
    auto [is_made, refusal] =
        is_too_late ? Verdict{.refusal = {"it is too late to abort: the new owners already serve"}}
                    : pursue(each.edit);
    if (!is_made && (!refusal || refusal.may_pass)) {
      if (now.mono_us < each.ends_us) return false;
      refusal.reason = "the ring has not agreed in time, and may still do so" +
                       (refusal ? ": " + refusal.reason : "");
    }
    outbox_.notes.emplace_back(EditEnded{each.ticket, std::move(refusal.reason)});
    return true;
  });
}

JoinAnswer Petitions::answer(const Join& join) {
  using Result = JoinAnswer::Result;
  const RingDocument& document = topology_.document();
  if (join.ring_id != 0 && join.ring_id != document.ring_id) {
    // At epoch 0 this node may be one that has lost its document, and has yet to get it back.
    return {document.epoch == 0 ? Result::kAskAgain : Result::kRefused,
            "the node belongs to another ring"};
  }
  if (join.has_data && member_for(join.applicant, members_.facts(), document) == kNoNode) {
    return {Result::kRefused,
            "the node has data, and is no member: expected an empty storage.path"};
  }
  auto [is_made, refusal] = pursue({.joins = {join.applicant}});
  if (!is_made) {
    const bool is_final = refusal && !refusal.may_pass;
    return {is_final ? Result::kRefused : Result::kAskAgain, std::move(refusal.reason)};
  }
  return {Result::kJoined, "", member_for(join.applicant, members_.facts(), document),
          document.bytes()};
}

}  // namespace dyno
