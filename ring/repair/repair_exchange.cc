// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/repair_exchange.h"

namespace dyno {

Handled answer_repair_question(Now now, NodeIndex from, const PeerMessage& message,
                               PullResponder& responder, const PeerReports& reports,
                               std::string* out) {
  constexpr size_t kDigestsSlotsMax = 1024;
  switch (message.kind) {
    case MessageKind::kRanges: {
      Ranges ranges;
      if (!read_body(message.body, &ranges) || !PullResponder::may_be_asked(ranges))
        return Handled::kBroken;
      DigestsAnswer answer = responder.answer(ranges, reports.known());
      write_message(MessageKind::kRangesAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    case MessageKind::kDigests: {
      Digests digests;
      if (!read_body(message.body, &digests) || digests.slots.size() > kDigestsSlotsMax) {
        return Handled::kBroken;
      }
      for (const SlotSums& sums : digests.slots) {
        if (sums.slot >= kSlotCount) return Handled::kBroken;
      }
      DigestsAnswer answer = responder.answer(digests, reports.known());
      write_message(MessageKind::kDigestsAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    case MessageKind::kList: {
      ListKeys list;
      if (!read_body(message.body, &list) || list.slot >= kSlotCount) return Handled::kBroken;
      if (responder.must_await(list.slot)) return Handled::kNotYet;
      std::string bytes;
      ListAnswer answer = responder.answer(list, &bytes);
      write_message(MessageKind::kListAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    case MessageKind::kPull: {
      Pull pull;
      if (!read_body(message.body, &pull) || pull.slot >= kSlotCount) return Handled::kBroken;
      if (responder.must_await(pull.slot)) return Handled::kNotYet;
      PullAnswer answer;
      std::string bytes;
      if (!responder.answer(now, from, pull, &answer, &bytes)) return Handled::kNotYet;
      write_message(MessageKind::kPullAnswer, message.id, answer, out);
      return Handled::kDone;
    }
    default:
      return Handled::kBroken;
  }
}

Handled take_repair_answer(Now now, NodeIndex from, const PeerMessage& message,
                           AntiEntropy& anti_entropy) {
  switch (message.kind) {
    case MessageKind::kRangesAnswer:
    case MessageKind::kDigestsAnswer: {
      DigestsAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      if (message.kind == MessageKind::kRangesAnswer) {
        anti_entropy.handle_ranges(now, from, message.id, answer);
      } else {
        anti_entropy.handle_digests(now, from, message.id, answer);
      }
      return Handled::kDone;
    }
    case MessageKind::kListAnswer: {
      ListAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      anti_entropy.handle_list(now, from, message.id, answer);
      return Handled::kDone;
    }
    case MessageKind::kPullAnswer: {
      PullAnswer answer;
      if (!read_body(message.body, &answer)) return Handled::kBroken;
      return anti_entropy.handle_pull(now, from, message.id, answer);
    }
    default:
      return Handled::kBroken;
  }
}

}  // namespace dyno
