// SPDX-License-Identifier: Apache-2.0
//
// The lane driver's part for links that others have dialed, until their hello says which lane they
// are for. Only lane 0 has such links.
#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/peers/lane_driver.h"
#include "src/peers/links/addressed_proof.h"
#include "src/peers/links/member_names.h"
#include "src/peers/ring_node.h"
#include "src/stats/audit_log.h"

namespace dyno {
namespace {

// Far more than the hello of a node with the maximum number of tokens.
constexpr size_t kHelloBytesMax = size_t{64} << 10;
constexpr size_t kGreetingsMax = 128;
// Keeps strangers from filling the log.
constexpr int64_t kWarningUs = 10'000 * kMicrosPerMs;

std::string_view host_of(const PeerLink& link) {
  return std::string_view(link.address).substr(0, link.address.rfind(':'));
}

// The link that has to make room for a new one, so that a stranger who says nothing keeps no node
// out: the oldest of the host that has the most. Null if the new one's host has its share; were
// every new link let in, many at once would end each other's handshakes.
PeerLink* displaced_by(const PeerLink& added, const std::vector<std::unique_ptr<PeerLink>>& links) {
  std::map<std::string_view, size_t> counts;
  for (const auto& link : links) ++counts[host_of(*link)];
  const auto count_of = [&](const auto& link) { return counts[host_of(*link)]; };
  const auto& oldest = *std::ranges::max_element(links, {}, count_of);
  return count_of(oldest) > count_of(&added) + 1 ? oldest.get() : nullptr;
}

}  // namespace

void LaneDriver::greet(int fd, std::string address) {
  loop_.post([this, fd, address = std::move(address)] {
    auto link =
        std::make_unique<PeerLink>(loop_, PeerSocket{fd, nullptr}, PeerLink::Role::kGreeting);
    link->since_us = monotonic_us();
    link->address = address;
    if (greeting_.size() >= kGreetingsMax) {
      ++closed_greetings_;
      PeerLink* displaced = displaced_by(*link, greeting_);
      if (displaced == nullptr) return;
      drop(*displaced);
    }
    greeting_.push_back(std::move(link));
  });
}

void LaneDriver::read_greeting(PeerLink& link) {
  const LinkEncryption& encryption = node_.encryption();
  if (!link.is_encrypted() && LinkEncryption::is_tls(link.in.view())) {
    auto context = encryption.context();
    if (context == nullptr) return refuse(link, "it is encrypted, and peer.encrypt is none here");
    link.encrypt(*context, TlsStream::Side::kAccepts);
    if (!link.receive()) return lost(link);
  }
  if (link.proof == nullptr) {
    link.proof = std::make_shared<AddressedProof>(
        LinkProof::Side::kAccepts,
        member_names(node_.identity().cluster, lane_->topology(), node_.self()));
  }
  const LinkAuthentication::Verdict verdict = authentication_.take(link);
  if (!verdict.refusal.empty()) {
    AuditLog(node_.context().log)
        .write({.action = "peer link", .from = link.address, .outcome = AuditOutcome::kDenied});
    return refuse(link, verdict.refusal);
  }
  auto lane = verdict.passes ? hello_lane(link.in.view()) : std::nullopt;
  if (!lane) {
    if (link.in.size() > kHelloBytesMax) lost(link);
    return;
  }
  const std::string why = link.is_encrypted()
                              ? encryption.refusal_of(link.in.view(), link.certified_uris(),
                                                      lane_->topology().document())
                              : encryption.refusal_of(link.in.view());
  if (!why.empty()) return refuse(link, why);
  std::string bytes(link.in.view());
  PeerSocket socket = link.release();
  drop(link);
  node_.lane_of(*lane).adopt(std::move(socket), std::move(bytes));
}

void LaneDriver::review_links(int64_t now_us) {
  authentication_.look();
  std::vector<std::pair<PeerLink*, std::string>> over;
  const auto review = [&](auto& links) {
    for (auto& [_, link] : links) {
      if (auto why = authentication_.review(*link, now_us)) over.emplace_back(link.get(), *why);
    }
  };
  review(own_links_);
  review(accepted_);
  for (const auto& [link, why] : over) {
    link->address = link->other_host();
    note_refused(*link, why);
    lost(*link);
  }
}

void LaneDriver::refuse(PeerLink& link, const std::string& why) {
  std::string bytes;
  Refusal refusal{why};
  write_message(MessageKind::kRefusal, 0, refusal, &bytes);
  [[maybe_unused]] bool open = link.queue(&bytes) && link.flush();
  note_refused(link, why);
  lost(link);
}

void LaneDriver::note_refused(const PeerLink& link, const std::string& why) {
  const int64_t now_us = monotonic_us();
  const bool is_due = now_us >= next_warning_us_;
  if (is_due) next_warning_us_ = now_us + kWarningUs;
  node_.context().log.write(is_due ? LogLevel::kWarning : LogLevel::kVerbose,
                            "refused a link of another node",
                            {{"address", link.address}, {"reason", why}});
}

}  // namespace dyno
