// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/reply_sender.h"

#include <utility>

#include "ring/coordinator/error_replies.h"

namespace dyno {

void ReplySender::answer(Operation& op) {
  // A majority has such a pop, whose element would be lost if this disk failed.
  const bool is_own_pop = op.requester.is_client && op.request.can_be_recalled();
  if (op.outcome != Outcome::kDone || op.logged == 0 || is_own_pop || log_->has(op.logged)) {
    return send(op.requester, op.outcome, std::move(op.reply), op.forward.writer, op.quiet,
                op.was_served);
  }
  operations_.note_reply_held(op.reply.size());
  unlogged_.emplace(op.logged, HeldReply{op.requester, std::move(op.reply), op.forward.writer,
                                         op.quiet, op.was_served});
}

bool ReplySender::can_confirm() const {
  constexpr size_t kConfirmationsMax = 4096;
  return confirmations_.size() < kConfirmationsMax && (log_ == nullptr || !log_->is_failing());
}

std::string* ReplySender::once_logged(LinkId link) {
  const LogPosition logged = log_ == nullptr ? 0 : log_->end();
  if (logged == 0 || log_->has(logged)) return &outbox_.to_links[link];
  confirmations_.push_back({logged, link, {}});
  return &confirmations_.back().message;
}

void ReplySender::send_logged() {
  while (!unlogged_.empty() && log_->has(unlogged_.begin()->first)) {
    HeldReply held = std::move(unlogged_.extract(unlogged_.begin()).mapped());
    operations_.note_reply_given(held.reply.size());
    send(held.requester, Outcome::kDone, std::move(held.reply), held.writer, held.quiet,
         held.was_served);
  }
  if (!unlogged_.empty() && log_->is_failing()) give_up_for_clients();
  while (!confirmations_.empty() && log_->has(confirmations_.front().logged)) {
    outbox_.to_links[confirmations_.front().link] += confirmations_.front().message;
    confirmations_.pop_front();
  }
}

// Other nodes have timeouts of their own, and a pop that was served would lose its element.
void ReplySender::give_up_for_clients() {
  std::erase_if(unlogged_, [this](const auto& each) {
    const HeldReply& held = each.second;
    if (!held.requester.is_client || held.was_served) return false;
    operations_.note_reply_given(held.reply.size());
    send(held.requester, Outcome::kUnknown, std::string(kUnknownOutcomeError), held.writer,
         held.quiet, /*was_served=*/false);
    return true;
  });
}

void ReplySender::send(const Requester& to, Outcome outcome, std::string bytes, NodeIndex writer,
                       Quiet quiet, bool was_served) {
  if (to.is_client) {
    outbox_.answers.push_back({to.id, outcome, std::move(bytes), writer, {}, quiet, was_served});
  } else {
    std::string extensions;
    if (quiet.us != Quiet::kEver) append_extension(kQuietTag, quiet, &extensions);
    if (WasServed served{was_served}; was_served) append_extension(kServedTag, served, &extensions);
    ForwardReply reply{static_cast<uint8_t>(outcome), bytes, extensions};
    write_message(MessageKind::kReply, to.id, reply, &outbox_.to_links[to.link]);
  }
}

}  // namespace dyno
