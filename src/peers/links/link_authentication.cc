// SPDX-License-Identifier: Apache-2.0
#include "src/peers/links/link_authentication.h"

#include <utility>

#include "protocol/contains.h"
#include "src/config/peer_secrets.h"
#include "src/peers/links/addressed_proof.h"

namespace dyno {
namespace {

// By then the lane has greeted, and skips messages that it does not know.
constexpr int64_t kGreetedUs = 2'000'000;

// A link that fails here is lost at its next read or flush.
void send_on(PeerLink& link, std::string bytes) {
  [[maybe_unused]] const bool is_open = bytes.empty() || (link.queue(&bytes) && link.flush());
}

// The lane driver knows the names of nodes, and gives each new link such a proof.
AddressedProof& proof_of(const PeerLink& link) {
  return static_cast<AddressedProof&>(*link.proof);
}

LinkAuthentication::Verdict judge_proven(const PeerLink& link) {
  if (proof_of(link).covers(link.in.view())) return {.passes = true};
  return {.refusal = "peer.secret: the proof is good only for a request to join"};
}

}  // namespace

void LinkAuthentication::dialed(PeerLink& link) {
  look();
  const bool is_waived = without_secret_.erase(link.node) != 0 && config_.allow_unauthenticated;
  if (secrets_.empty() || is_waived) return link.proof.reset();
  send_on(link, link.proof->challenge());
  link.withhold_output();
}

// A node of Dyno 0.2.0 or earlier closes the link at the challenge, and says nothing.
std::optional<std::string> LinkAuthentication::lost(const PeerLink& link) {
  if (link.proof == nullptr || link.proof->stage() == LinkProof::Stage::kProven)
    return std::nullopt;
  if (link.proof->stage() == LinkProof::Stage::kOtherHasNone) without_secret_.insert(link.node);
  if (!link.proof->is_under_way()) return "refused: " + link.proof->trouble();
  return "no welcome before the link was closed; if that node runs Dyno 0.2.0 or earlier, upgrade "
         "all nodes to 0.3.0 first";
}

LinkAuthentication::Verdict LinkAuthentication::take(PeerLink& link) {
  if (link.proof == nullptr) return {.passes = true};
  if (link.proof->is_under_way()) return shake_hands(link);
  send_on(link, link.proof->find_renewal(link.in.view()));
  return judge_proven(link);
}

LinkAuthentication::Verdict LinkAuthentication::shake_hands(PeerLink& link) {
  look();
  AddressedProof& proof = proof_of(link);
  std::string_view rest = link.in.view();
  std::string answer;
  proof.shake_hands(&rest, secrets_, &answer);
  link.in.consume(link.in.size() - rest.size());
  // The hello follows the dialer's proof at once, which saves a round trip.
  if (!answer.empty()) answer += link.take_withheld();
  send_on(link, std::move(answer));
  if (proof.is_under_way()) return {};
  if (proof.stage() == LinkProof::Stage::kProven) return judge_proven(link);
  const bool is_waived = proof.stage() == LinkProof::Stage::kOtherHasNone &&
                         link.role == PeerLink::Role::kGreeting &&
                         (secrets_.empty() || config_.allow_unauthenticated);
  if (!is_waived) return {.refusal = proof.trouble()};
  link.proof.reset();
  return {.passes = true};
}

void LinkAuthentication::look() {
  secrets_ = peer_secrets(config_);
}

std::optional<std::string> LinkAuthentication::review(PeerLink& link, int64_t now_us) const {
  if (link.connecting || (link.proof != nullptr && link.proof->is_under_way())) return std::nullopt;
  std::vector<std::string> keys;
  if (link.proof != nullptr) keys = proof_of(link).keys(secrets_);
  const bool is_proven = !keys.empty() && contains(keys, link.proof->secret());
  if (!keys.empty() && now_us - link.since_us > kGreetedUs) {
    send_on(link, link.proof->offer(keys.front()));
  }
  if (is_proven || secrets_.empty() || config_.allow_unauthenticated) {
    link.unproven_since_us.reset();
    return std::nullopt;
  }
  if (!link.unproven_since_us) link.unproven_since_us = now_us;
  if (now_us - *link.unproven_since_us < kGraceUs) return std::nullopt;
  return "refused: peer.secret has changed, and the other node has not proven the new one";
}

}  // namespace dyno
