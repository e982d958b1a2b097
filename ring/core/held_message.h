// SPDX-License-Identifier: Apache-2.0
//
// Messages that cannot be handled yet, because the first of them needs values from disk or has used
// up its share of the turn (store.h).
//
// Messages of one link are handled in order, so the others wait behind the first. Some kinds may
// pass: heartbeats and addresses, the groups' logs, what requests wait for, and what clients
// publish. Other nodes wait for these, and they say nothing about what they overtake: they would be
// just as true on another lane's link.
//
// The values arrive soon, or the disk is in trouble and the other nodes should do without this one.
// So a waiting link gets no priority over others.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"

namespace dyno {

// The result of handling a message. kNotYet: handle it again when the disk has made progress; the
// parts that are done are not repeated.
enum class Handled : uint8_t { kDone, kBroken, kNotYet };

// Reads the body of a message and passes it on.
template <class Body>
[[nodiscard]] Handled with_body(const PeerMessage& message, const auto& use) {
  Body body;
  if (!read_body(message.body, &body)) return Handled::kBroken;
  use(body);
  return Handled::kDone;
}

// Of one link.
class HeldMessages {
 public:
  // With so much behind the first, nothing more is taken from the link. Peers send no more
  // unasked. The first may be a whole collection, which must not keep out heartbeats and acks.
  static constexpr size_t kBytesMax = size_t{16} << 20;

  // Whether messages of this kind may overtake held ones. They keep their order among each other.
  [[nodiscard]] static bool passes(MessageKind kind) {
    switch (kind) {
      case MessageKind::kHeartbeat:
      case MessageKind::kHeartbeatAnswer:
      case MessageKind::kBusy:
      case MessageKind::kAck:
      case MessageKind::kClean:
      case MessageKind::kRefused:
      case MessageKind::kReply:
      case MessageKind::kRunning:
      case MessageKind::kCompare:
      case MessageKind::kHold:
      case MessageKind::kHeld:
      case MessageKind::kPublished:
      case MessageKind::kReads:
      case MessageKind::kAddresses:
      case MessageKind::kDocument:
      case MessageKind::kAppend:
      case MessageKind::kAppended:
      case MessageKind::kRequestVote:
      case MessageKind::kVote:
      case MessageKind::kTimeoutNow:
      case MessageKind::kLogStatus:
      case MessageKind::kLeads:
      case MessageKind::kTransactionQuestion:
      case MessageKind::kTransactionAnswer:
      case MessageKind::kListeners:
      case MessageKind::kListenersKnown:
      case MessageKind::kChangesWanted:
      case MessageKind::kChanges:
      case MessageKind::kInvalidations:
      case MessageKind::kInvalidationsTaken:
      case MessageKind::kPublications:
      case MessageKind::kPublicationsTaken:
        return true;
      default:
        return false;
    }
  }

  // The same for these held ones. Questions of repair may wait for the slot of a long command, and
  // no other message depends on them.
  [[nodiscard]] bool is_passed_by(MessageKind kind) const {
    return passes(kind) || (!is_question(kind) && questions_ == messages_.size());
  }
  [[nodiscard]] bool empty() const { return messages_.empty(); }
  [[nodiscard]] bool is_full() const {
    return !empty() && bytes_ - messages_.front().body.size() >= kBytesMax;
  }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // `tried`: handling it was attempted, and may have been done in part.
  void push(Now now, const PeerMessage& message, bool tried) {
    messages_.push_back(
        {message.kind, message.flags, message.id, std::string(message.body), tried, now.mono_us});
    bytes_ += message.body.size();
    questions_ += is_question(message.kind) ? 1 : 0;
  }
  // The first message, and whether it was tried before. Marks it as tried.
  [[nodiscard]] PeerMessage try_first(bool* tried) {
    Message& first = messages_.front();
    *tried = first.tried;
    first.tried = true;
    return {first.kind, first.flags, first.id, first.body};
  }
  // Shows each message behind the first to `look` once, which returns a weight for it. Stops while
  // those that were shown and are still held weigh `weight_max`.
  void look_ahead(size_t weight_max, const auto& look) {
    for (seen_ = std::max<size_t>(seen_, 1); seen_ < messages_.size() && weight_ < weight_max;) {
      Message& next = messages_[seen_++];
      weight_ += next.weight = look(PeerMessage{next.kind, next.flags, next.id, next.body});
    }
  }
  // When the first message arrived.
  [[nodiscard]] int64_t since_us() const { return messages_.front().since_us; }
  void pop() {
    bytes_ -= messages_.front().body.size();
    questions_ -= is_question(messages_.front().kind) ? 1 : 0;
    weight_ -= messages_.front().weight;
    if (seen_ != 0) --seen_;
    messages_.pop_front();
  }
  void clear() { *this = {}; }

 private:
  [[nodiscard]] static bool is_question(MessageKind kind) {
    return kind == MessageKind::kRanges || kind == MessageKind::kDigests ||
           kind == MessageKind::kList || kind == MessageKind::kPull ||
           kind == MessageKind::kLogQuestion;
  }

  struct Message {
    MessageKind kind;
    uint8_t flags;
    uint64_t id;
    std::string body;
    bool tried;
    int64_t since_us;
    size_t weight = 0;
  };
  std::deque<Message> messages_;
  size_t bytes_ = 0;
  size_t questions_ = 0;
  size_t seen_ = 0;  // By look_ahead(), from the first on.
  size_t weight_ = 0;
};

}  // namespace dyno
