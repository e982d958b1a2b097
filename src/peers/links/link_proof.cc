// SPDX-License-Identifier: Apache-2.0
#include "src/peers/links/link_proof.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "src/acl/secrets.h"

namespace dyno {
namespace {

constexpr size_t kNonceDigits = 64;

constexpr std::string_view kDialerHasNone =
    "peer.secret: the node that is dialed has one, and the node that dials has none";
constexpr std::string_view kAcceptorHasNone =
    "peer.secret: the node that dials has one, and the node that is dialed has none";
constexpr std::string_view kSecretsDiffer =
    "peer.secret: the two nodes have different ones, or the node that answers is not the one that "
    "was meant by ring.cluster and ring.seeds";

struct ChallengeBody {
  std::string_view nonce;
  void visit(auto& codec) { codec(nonce); }
};

struct ProofBody {
  std::vector<std::string_view> codes;
  void visit(auto& codec) { codec(codes); }
};

}  // namespace

LinkProof::LinkProof(Side side) : side_(side), own_nonce_(random_hex(kNonceDigits)) {}

std::string LinkProof::challenge() const {
  ChallengeBody body{own_nonce_};
  std::string bytes;
  write_message(MessageKind::kChallenge, 0, body, &bytes);
  return bytes;
}

void LinkProof::take(std::string_view* in, Secrets secrets, std::string* out) {
  while (is_under_way()) {
    std::string_view rest = *in;
    PeerDecoder decoder;
    PeerMessage message;
    const PeerDecoder::Result result = decoder.next(&rest, &message);
    if (result == PeerDecoder::Result::kNeedMore) return;
    const auto is = [&](MessageKind kind) {
      return result == PeerDecoder::Result::kMessage && message.kind == kind;
    };
    const bool is_first = stage_ == Stage::kAwaitsChallenge;
    if (is(is_first ? MessageKind::kChallenge : MessageKind::kProof)) {
      is_first ? take_challenge(message.body, secrets, out)
               : take_proof(message.body, secrets, out);
      *in = rest;
    } else if (is_first && side_ == Side::kAccepts) {
      end(Stage::kOtherHasNone, kDialerHasNone);
    } else if (is_first && is(MessageKind::kRefusal)) {
      // What a refusal says counts for nothing before the proof.
      end(Stage::kOtherHasNone, kAcceptorHasNone);
    } else {
      end(Stage::kRefused, kSecretsDiffer);
    }
  }
}

void LinkProof::take_challenge(std::string_view body, Secrets secrets, std::string* out) {
  ChallengeBody other;
  if (secrets.empty()) return end(Stage::kRefused, kAcceptorHasNone);
  if (!read_body(body, &other) || other.nonce.size() != kNonceDigits) {
    return end(Stage::kRefused, "a broken challenge for peer.secret");
  }
  other_nonce_ = other.nonce;
  stage_ = Stage::kAwaitsProof;
  *out += side_ == Side::kAccepts ? challenge() : proof(secrets);
}

void LinkProof::take_proof(std::string_view body, Secrets secrets, std::string* out) {
  const std::string* secret = proven_by(body, secrets);
  if (secret == nullptr) return end(Stage::kRefused, kSecretsDiffer);
  secret_ = *secret;
  stage_ = Stage::kProven;
  if (side_ == Side::kAccepts) *out += proof({secret, 1});
}

void LinkProof::end(Stage stage, std::string_view trouble) {
  stage_ = stage;
  trouble_ = trouble;
}

std::string LinkProof::offer(const std::string& secret) {
  if (secret == secret_) offered_.clear();
  if (secret == secret_ || secret == offered_) return "";
  offered_ = secret;
  return proof({&offered_, 1});
}

// The other end may have got the secret later, and so have missed the offer: it gets an answer.
std::string LinkProof::find_renewal(std::string_view in) {
  constexpr size_t kKindAt = 8;
  while (!offered_.empty() && in.size() >= kMessageHeadBytes) {
    uint32_t size = 0;
    std::memcpy(&size, in.data(), sizeof size);
    if (in.size() - kMessageHeadBytes < size) break;
    const auto kind = static_cast<MessageKind>(in[kKindAt]);
    if (kind == MessageKind::kProof &&
        proven_by(in.substr(kMessageHeadBytes, size), {&offered_, 1}) != nullptr) {
      secret_ = std::exchange(offered_, "");
      return proof({&secret_, 1});
    }
    in.remove_prefix(kMessageHeadBytes + size);
  }
  return "";
}

std::string LinkProof::code(Side of, const std::string& secret) const {
  const std::string nonces =
      side_ == Side::kDials ? own_nonce_ + other_nonce_ : other_nonce_ + own_nonce_;
  return hmac_sha256_hex(secret, (of == Side::kDials ? "dyno dialer " : "dyno acceptor ") + nonces);
}

std::string LinkProof::proof(Secrets secrets) const {
  std::vector<std::string> codes;
  for (const std::string& secret : secrets) codes.push_back(code(side_, secret));
  ProofBody body{{codes.begin(), codes.end()}};
  std::string bytes;
  write_message(MessageKind::kProof, 0, body, &bytes, kSkip);
  return bytes;
}

const std::string* LinkProof::proven_by(std::string_view body, Secrets secrets) const {
  ProofBody other;
  if (!read_body(body, &other)) return nullptr;
  for (const std::string& secret : secrets) {
    const std::string expected =
        code(side_ == Side::kDials ? Side::kAccepts : Side::kDials, secret);
    const auto is_it = [&](std::string_view given) { return is_same_secret(given, expected); };
    if (std::ranges::any_of(other.codes, is_it)) return &secret;
  }
  return nullptr;
}

}  // namespace dyno
