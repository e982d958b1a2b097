// SPDX-License-Identifier: Apache-2.0
//
// How the two ends of a link prove that they know a common secret, without sending it. No I/O.
//
//   dialer: challenge    acceptor: challenge    dialer: proof, hello    acceptor: proof, welcome
//
//   challenge := nonce:bytes
//   proof     := a list of bytes, for each secret that the sender offers, in hexadecimal digits:
//                HMAC-SHA256(secret, its side + the dialer's nonce + the acceptor's nonce)
//
// The dialer is first, so a stranger who dials gets nothing to try secrets on. When the secret
// changes, both ends send another proof between the lane's messages, and the link stays up.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace dyno {

class LinkProof {
 public:
  using Secrets = std::span<const std::string>;
  enum class Side : uint8_t { kDials, kAccepts };
  enum class Stage : uint8_t {
    kAwaitsChallenge,
    kAwaitsProof,
    kProven,
    kOtherHasNone,  // It has no secret, or knows of none.
    kRefused,
  };

  explicit LinkProof(Side side);

  // What the dialer sends first.
  [[nodiscard]] std::string challenge() const;
  // Takes the messages of the handshake from the front of `*in`, and appends the answers to `*out`.
  void take(std::string_view* in, Secrets secrets, std::string* out);
  [[nodiscard]] Stage stage() const { return stage_; }
  [[nodiscard]] bool is_under_way() const { return stage_ < Stage::kProven; }
  // In the last two stages: why the link has no proof. Either end can make sense of it.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

  // The rest REQUIRES: proven.
  // The one that the other end is known to have.
  [[nodiscard]] const std::string& secret() const { return secret_; }
  // This end has a new secret. Returns what to send; nothing if that was done before.
  [[nodiscard]] std::string offer(const std::string& secret);
  // Looks for a proof of the offered secret among the messages that `in` begins with. Returns what
  // to send.
  [[nodiscard]] std::string find_renewal(std::string_view in);

 private:
  void take_challenge(std::string_view body, Secrets secrets, std::string* out);
  void take_proof(std::string_view body, Secrets secrets, std::string* out);
  void end(Stage stage, std::string_view trouble);
  [[nodiscard]] std::string code(Side of, const std::string& secret) const;
  [[nodiscard]] std::string proof(Secrets secrets) const;
  // Null if the other end's proof is of none of them.
  [[nodiscard]] const std::string* proven_by(std::string_view body, Secrets secrets) const;

  const Side side_;
  Stage stage_ = Stage::kAwaitsChallenge;
  const std::string own_nonce_;
  std::string other_nonce_;
  std::string secret_;
  std::string offered_;  // Empty unless its proof is awaited.
  std::string trouble_;
};

}  // namespace dyno
