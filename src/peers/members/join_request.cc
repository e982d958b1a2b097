// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/join_request.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <map>
#include <memory>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/peer_message.h"
#include "src/config/listen_address.h"
#include "src/config/peer_secrets.h"
#include "src/peers/links/addressed_proof.h"
#include "src/peers/links/link_encryption.h"

namespace dyno {
namespace {

using JoinResult = JoinAnswer::Result;

// One question on one connection.
class JoinLink {
 public:
  static constexpr int64_t kPatienceUs = 3'000'000;

  explicit JoinLink(const addrinfo& address)
      : address_(address),
        fd_(::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {}
  ~JoinLink() {
    tls_.reset();
    if (fd_ >= 0) ::close(fd_);
  }
  JoinLink(const JoinLink&) = delete;
  JoinLink& operator=(const JoinLink&) = delete;

  // What may pass is a kAskAgain with its reason.
  [[nodiscard]] JoinOutcome ask(std::string_view question, const TlsContext* tls,
                                LinkProof::Secrets secrets) {
    JoinOutcome outcome;
    std::string why = connect();
    if (why.empty() && tls != nullptr) tls_.emplace(*tls, fd_, TlsStream::Side::kDials);
    if (why.empty() && !secrets.empty()) why = prove(secrets);
    if (!proof_.trouble().empty()) return {.answer = {JoinResult::kRefused, proof_.trouble()}};
    if (why.empty()) why = send(question);
    if (why.empty()) why = receive(&outcome.answer);
    if (!why.empty()) return {.answer = {JoinResult::kAskAgain, std::move(why)}};
    if (tls_) outcome.certified = tls_->uris();
    return outcome;
  }

  // The contact has answered no challenge, which one without a secret would not.
  [[nodiscard]] bool may_lack_secret() const {
    return proof_.stage() == LinkProof::Stage::kOtherHasNone ||
           proof_.stage() == LinkProof::Stage::kAwaitsChallenge;
  }

 private:
  [[nodiscard]] bool await(bool wants_room) const {
    pollfd watched{fd_, static_cast<int16_t>(wants_room ? POLLIN | POLLOUT : POLLIN), 0};
    const int64_t left_ms = (ends_us_ - monotonic_us()) / 1000;
    return left_ms > 0 && ::poll(&watched, 1, static_cast<int>(left_ms)) != 0;
  }

  // After a call that has moved no bytes; empty: it is to be repeated.
  [[nodiscard]] std::string trouble(ssize_t result, bool has_unsent) const {
    if (result < 0 && (errno == EAGAIN || errno == EINTR)) {
      if (await(tls_ ? tls_->wants_room(has_unsent) : has_unsent)) return "";
      return "no answer in time";
    }
    if (tls_ && !tls_->error().empty()) return "TLS: " + tls_->error();
    if (tls_ && !tls_->is_established())
      return "no TLS handshake: expected a node with peer.encrypt";
    return "no answer: expected the peer port of a node of a version that knows ring.join";
  }

  [[nodiscard]] std::string connect() const {
    if (fd_ < 0 ||
        (::connect(fd_, address_.ai_addr, address_.ai_addrlen) != 0 && errno != EINPROGRESS)) {
      return std::strerror(errno);
    }
    if (!await(/*wants_room=*/true)) return "no connection in time";
    int error = 0;
    socklen_t size = sizeof error;
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size);
    return error == 0 ? "" : std::strerror(error);
  }

  [[nodiscard]] std::string send(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t count = tls_ ? tls_->send(bytes.data(), bytes.size())
                                 : ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count > 0) {
        bytes.remove_prefix(static_cast<size_t>(count));
      } else if (std::string why = trouble(count, /*has_unsent=*/true); !why.empty()) {
        return why;
      }
    }
    return "";
  }

  [[nodiscard]] std::string receive_some(std::string* in) {
    std::array<char, TlsStream::kRecordBytes> piece{};
    const ssize_t count = tls_ ? tls_->receive(piece.data(), piece.size())
                               : ::recv(fd_, piece.data(), piece.size(), 0);
    if (count <= 0) return trouble(count, /*has_unsent=*/false);
    in->append(piece.data(), static_cast<size_t>(count));
    return "";
  }

  [[nodiscard]] std::string prove(LinkProof::Secrets secrets) {
    std::string why = send(proof_.challenge());
    for (std::string in; why.empty() && proof_.is_under_way();) {
      why = receive_some(&in);
      std::string_view rest = in;
      std::string answer;
      proof_.shake_hands(&rest, secrets, &answer);
      in.erase(0, in.size() - rest.size());
      if (why.empty()) why = send(answer);
    }
    return why.starts_with("no answer:") ? why + " and peer.secret" : why;
  }

  [[nodiscard]] std::string receive(JoinAnswer* answer) {
    PeerDecoder decoder;
    PeerMessage message;
    std::string in;
    while (true) {
      std::string_view rest = in;
      const PeerDecoder::Result result = decoder.next(&rest, &message);
      if (result == PeerDecoder::Result::kMessage && read_answer(message, answer)) return "";
      if (result != PeerDecoder::Result::kNeedMore) {
        return "a broken answer: expected the peer port of a node";
      }
      in.erase(0, in.size() - rest.size());
      if (std::string why = receive_some(&in); !why.empty()) return why;
    }
  }

  [[nodiscard]] static bool read_answer(const PeerMessage& message, JoinAnswer* answer) {
    if (message.kind == MessageKind::kJoinAnswer) return read_body(message.body, answer);
    Refusal refusal;
    if (message.kind != MessageKind::kRefusal || !read_body(message.body, &refusal)) return false;
    *answer = {JoinResult::kRefused, std::string(refusal.reason)};
    return true;
  }

  const addrinfo& address_;
  const int fd_;
  const int64_t ends_us_ = monotonic_us() + kPatienceUs;
  std::optional<TlsStream> tls_;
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
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const int error =
        ::getaddrinfo(contact.host.c_str(), std::to_string(contact.port).c_str(), &hints, &found);
    if (error != 0) {
      tell(contact.text(), ::gai_strerror(error));
      return std::nullopt;
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
      std::array<char, NI_MAXHOST> host{};
      ::getnameinfo(each->ai_addr, each->ai_addrlen, host.data(), host.size(), nullptr, 0,
                    NI_NUMERICHOST);
      JoinOutcome outcome = ask_at(*each, host.data());
      outcome.contact = PeerAddress{host.data(), contact.port}.text();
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

  [[nodiscard]] JoinOutcome ask_at(const addrinfo& address, std::string_view host) {
    if (is_local_ && !is_loopback_host(host)) {
      return {.answer = {JoinResult::kRefused,
                         "peer.listen: expected an address that the ring can reach, since the "
                         "contact is not on loopback"}};
    }
    JoinOutcome outcome = ask_on(address, encrypts_ ? tls_ : nullptr);
    const bool is_demanded = outcome.answer.reason.starts_with(LinkEncryption::kDemand);
    return is_demanded && tls_ != nullptr ? ask_on(address, tls_) : outcome;
  }

  [[nodiscard]] JoinOutcome ask_on(const addrinfo& address, const TlsContext* tls) const {
    const std::vector<std::string> secrets = peer_secrets(config_);
    JoinLink link(address);
    JoinOutcome outcome = link.ask(question_, tls, secrets);
    const bool is_waived =
        !secrets.empty() && link.may_lack_secret() && config_.allow_unauthenticated;
    return is_waived ? JoinLink(address).ask(question_, tls, {}) : outcome;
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
