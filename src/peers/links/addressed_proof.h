// SPDX-License-Identifier: Apache-2.0
//
// A LinkProof that holds only for whom the dialer means to reach. Whoever answers at a node's
// address can thus not pass it on to another node. Its secrets are keys, one for each secret of the
// ring and each name of the addressee: HMAC-SHA256(secret, "dyno link to " + name).
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "src/acl/secrets.h"
#include "src/peers/links/link_proof.h"

namespace dyno {

class AddressedProof : public LinkProof {
 public:
  // The name of every node for one that asks to join, and knows only an address.
  static constexpr char kContact[] = "contact";

  // `names`: of the node that is dialed. The two ends need one in common.
  AddressedProof(Side side, std::vector<std::string> names)
      : LinkProof(side), names_(std::move(names)) {
    if (side == Side::kAccepts) names_.emplace_back(kContact);
  }

  // Once proven: one for each secret, in their order.
  [[nodiscard]] std::vector<std::string> keys(Secrets secrets) const {
    std::vector<std::string> all;
    for (const std::string& secret : secrets) {
      for (const std::string& name : names_) {
        all.push_back(hmac_sha256_hex(secret, "dyno link to " + name));
      }
    }
    return all;
  }

  // As LinkProof::take(), with the secrets of the ring. REQUIRES: it is under way.
  void shake_hands(std::string_view* in, Secrets secrets, std::string* out) {
    const std::vector<std::string> all = keys(secrets);
    take(in, all, out);
    if (stage() != Stage::kProven) return;
    const auto proven = static_cast<size_t>(std::ranges::find(all, secret()) - all.begin());
    names_ = {names_[proven % names_.size()]};
  }

  // Whether the proof is good for the messages that `in` begins with. REQUIRES: proven.
  [[nodiscard]] bool covers(std::string_view in) const {
    if (names_.front() != kContact) return true;
    PeerDecoder decoder;
    PeerMessage message;
    while (true) {
      const PeerDecoder::Result result = decoder.next(&in, &message);
      if (result != PeerDecoder::Result::kMessage) return result == PeerDecoder::Result::kNeedMore;
      if (message.kind != MessageKind::kJoin) return false;
    }
  }

 private:
  std::vector<std::string> names_;  // Once proven, only the common one.
};

}  // namespace dyno
