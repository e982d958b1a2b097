// SPDX-License-Identifier: Apache-2.0
//
// Gives the answers of operations, and holds back those that vouch for a write until this node's
// log has it (log_disk.h).
#pragma once

#include <deque>
#include <map>
#include <string>

#include "ring/coordinator/operation_table.h"
#include "ring/core/log_disk.h"
#include "ring/core/outbox.h"

namespace dyno {

class ReplySender {
 public:
  // `log` may be null.
  ReplySender(OperationTable& operations, LogDisk* log, Outbox& outbox)
      : operations_(operations), log_(log), outbox_(outbox) {}

  // Takes the reply of an operation that has concluded.
  void answer(Operation& op);
  // Whether this node may tell another that it has a write.
  [[nodiscard]] bool can_confirm() const;
  // Where to write a message that is sent once the log has all that was merged so far.
  [[nodiscard]] std::string* once_logged(LinkId link);
  // Gives the replies and confirmations that the log has reached by now. While the disk fails,
  // this node's clients are told that the outcome is unknown.
  void send_logged();

 private:
  // The answer to a write that is done, but for this node's disk.
  struct HeldReply {
    Requester requester;
    std::string reply;
    NodeIndex writer = kNoNode;
    Quiet quiet;
    bool was_served = false;
  };
  // A message that confirms another node's write.
  struct HeldConfirmation {
    LogPosition logged = 0;
    LinkId link = 0;
    std::string message;
  };

  void give_up_for_clients();
  void send(const Requester& to, Outcome outcome, std::string bytes, NodeIndex writer, Quiet quiet,
            bool was_served);

  OperationTable& operations_;
  LogDisk* const log_;
  Outbox& outbox_;
  std::multimap<LogPosition, HeldReply> unlogged_;
  std::deque<HeldConfirmation> confirmations_;
};

}  // namespace dyno
