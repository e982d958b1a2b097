// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/join_request.h"

#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/peer_message.h"
#include "src/config/listen_address.h"
#include "src/config/peer_secrets.h"
#include "src/os/blocking_socket.h"
#include "src/peers/links/addressed_proof.h"
#include "src/peers/links/link_encryption.h"

namespace dyno {
namespace {

using JoinResult = JoinAnswer::Result;

// One question on one connection.
class JoinLink {
 public:
  static constexpr int64_t kPatienceMs = 3000;

  // What may pass is a kAskAgain with its reason.
  [[nodiscard]] JoinOutcome ask(const SocketAddress& address, std::string_view question,
                                const TlsContext* tls, LinkProof::Secrets secrets) {
    const auto again = [](std::string why) {
      return JoinOutcome{.answer = {JoinResult::kAskAgain, std::move(why)}};
    };
    socket_.set_deadline(kPatienceMs);
    if (!socket_.connect({&address, 1})) return again(socket_.error());
    if (tls != nullptr) socket_.encrypt(*tls);
    const bool is_proven = secrets.empty() || prove(secrets);
    if (!proof_.trouble().empty()) return {.answer = {JoinResult::kRefused, proof_.trouble()}};
    if (!is_proven) return again(trouble());
    JoinOutcome outcome;
    if (!socket_.write(question) || !receive(&outcome.answer)) return again(trouble());
    if (socket_.tls()) outcome.certified = socket_.tls()->uris();
    return outcome;
  }

  [[nodiscard]] bool lacks_secret() const {
    return proof_.stage() == LinkProof::Stage::kOtherHasNone;
  }

 private:
  // Why the socket has failed.
  [[nodiscard]] std::string trouble() const {
    using enum BlockingSocket::Failure;
    const std::optional<TlsStream>& tls = socket_.tls();
    const bool has_hung_up = socket_.failure() == kClosed || socket_.failure() == kBroken;
    if (!has_hung_up || (tls && !tls->error().empty())) return socket_.error();
    if (tls && !tls->is_established()) return "no TLS handshake: expected a node with peer.encrypt";
    return "no answer: expected the peer port of a node of Dyno 0.3.0 or later";
  }

  [[nodiscard]] bool prove(LinkProof::Secrets secrets) {
    bool is_open = socket_.write(proof_.challenge());
    for (ByteBuffer in; is_open && proof_.is_under_way();) {
      is_open = socket_.read(&in);
      std::string_view rest = in.view();
      std::string answer;
      proof_.shake_hands(&rest, secrets, &answer);
      in.consume(in.size() - rest.size());
      is_open = is_open && socket_.write(answer);
    }
    return is_open;
  }

  [[nodiscard]] bool receive(JoinAnswer* answer) {
    PeerDecoder decoder;
    PeerMessage message;
    for (ByteBuffer in; socket_.read(&in);) {
      std::string_view rest = in.view();
      const PeerDecoder::Result result = decoder.next(&rest, &message);
      if (result == PeerDecoder::Result::kMessage && read_answer(message, answer)) return true;
      if (result != PeerDecoder::Result::kNeedMore) {
        return socket_.fail("a broken answer: expected the peer port of a node");
      }
      in.consume(in.size() - rest.size());
    }
    return false;
  }

  [[nodiscard]] static bool read_answer(const PeerMessage& message, JoinAnswer* answer) {
    if (message.kind == MessageKind::kJoinAnswer) return read_body(message.body, answer);
    Refusal refusal;
    if (message.kind != MessageKind::kRefusal || !read_body(message.body, &refusal)) return false;
    *answer = {JoinResult::kRefused, std::string(refusal.reason)};
    return true;
  }

  BlockingSocket socket_;
  AddressedProof proof_{LinkProof::Side::kDials, {AddressedProof::kContact}};
};

class Application {
 public:
  Application(Join join, const Config::Peer& config, const TlsContext* tls, const Log& log)
      : config_(config),
        tls_(tls),
        log_(log),
        encrypts_(config.encrypt != PeerEncrypt::kNone),
        is_local_(is_loopback_host(join.applicant.host)) {
    write_message(MessageKind::kJoin, 0, join, &question_);
  }

  // None if no address of the contact has a final answer.
  [[nodiscard]] std::optional<JoinOutcome> ask(const PeerAddress& contact) {
    std::string why;
    const auto addresses = SocketAddress::resolve(contact.host, contact.port, &why);
    if (addresses.empty()) tell(contact.text(), why);
    for (const SocketAddress& address : addresses) {
      JoinOutcome outcome = ask_at(address);
      outcome.contact = PeerAddress{address.host(), contact.port}.text();
      if (outcome.answer.result != JoinResult::kAskAgain) return outcome;
      // Without a reason, the ring is about to agree.
      is_under_way_ |= outcome.answer.reason.empty();
      if (!outcome.answer.reason.empty()) tell(outcome.contact, outcome.answer.reason);
    }
    return std::nullopt;
  }

  void pause() {
    const bool is_under_way = std::exchange(is_under_way_, false);
    std::this_thread::sleep_for(std::chrono::milliseconds(is_under_way ? 100 : 500));
  }

 private:
  struct Told {
    std::string reason;
    int64_t at_us = 0;
  };

  [[nodiscard]] JoinOutcome ask_at(const SocketAddress& address) {
    if (is_local_ && !is_loopback_host(address.host())) {
      return {.answer = {JoinResult::kRefused,
                         "peer.listen: expected an address that the ring can reach, since the "
                         "contact is not on loopback"}};
    }
    JoinOutcome outcome = ask_on(address, encrypts_ ? tls_ : nullptr);
    const bool is_demanded = outcome.answer.reason.starts_with(LinkEncryption::kDemand);
    return is_demanded && tls_ != nullptr ? ask_on(address, tls_) : outcome;
  }

  [[nodiscard]] JoinOutcome ask_on(const SocketAddress& address, const TlsContext* tls) const {
    const std::vector<std::string> secrets = peer_secrets(config_);
    JoinLink link;
    JoinOutcome outcome = link.ask(address, question_, tls, secrets);
    const bool is_waived = !secrets.empty() && link.lacks_secret() && config_.allow_unauthenticated;
    return is_waived ? JoinLink().ask(address, question_, tls, {}) : outcome;
  }

  void tell(const std::string& contact, const std::string& reason) {
    constexpr int64_t kRepeatUs = 30'000'000;
    Told& told = told_[contact];
    if (told.reason == reason && monotonic_us() - told.at_us < kRepeatUs) return;
    told = {reason, monotonic_us()};
    log_.write(LogLevel::kWarning, "cannot join the ring yet, and keeps trying",
               {{"contact", contact}, {"reason", reason}});
  }

  const Config::Peer& config_;
  const TlsContext* const tls_;
  const Log& log_;
  const bool encrypts_;
  const bool is_local_;
  std::string question_;
  std::map<std::string, Told> told_;  // By contact.
  bool is_under_way_ = false;
};

}  // namespace

JoinOutcome ask_to_join(Join join, std::span<const PeerAddress> contacts,
                        const Config::Peer& config, const TlsContext* tls, const Log& log) {
  Application application(std::move(join), config, tls, log);
  while (true) {
    for (const PeerAddress& contact : contacts) {
      if (std::optional<JoinOutcome> outcome = application.ask(contact)) return std::move(*outcome);
    }
    application.pause();
  }
}

}  // namespace dyno
