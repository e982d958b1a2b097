// SPDX-License-Identifier: Apache-2.0
//
// A base for fixtures that read what a part of the ring has put into its outbox.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "protocol/peer_message.h"

namespace dyno {

struct SentMessages {
  struct Message {
    MessageKind kind{};
    uint64_t id = 0;
    std::string body;

    // Points into `body`.
    template <class Body>
    [[nodiscard]] Body as() const {
      Body read;
      REQUIRE(read_body(body, &read));
      return read;
    }
  };

  // Takes the messages out of the bytes for a link.
  static std::vector<Message> take(std::string& bytes) {
    std::vector<Message> messages;
    PeerDecoder decoder;
    std::string_view rest = bytes;
    for (PeerMessage each; decoder.next(&rest, &each) == PeerDecoder::Result::kMessage;) {
      messages.push_back({each.kind, each.id, std::string(each.body)});
    }
    bytes.clear();
    return messages;
  }
  static Message take_one(std::string& bytes, MessageKind kind) {
    const std::vector<Message> messages = take(bytes);
    REQUIRE(messages.size() == 1);
    REQUIRE(messages.front().kind == kind);
    return messages.front();
  }
};

}  // namespace dyno
