// SPDX-License-Identifier: Apache-2.0
#include "src/peers/links/link_encryption.h"

#include "protocol/change_messages.h"
#include "protocol/peer_message.h"
#include "src/config/certificate_names.h"

namespace dyno {
namespace {

// The tokens of the founder that the applicant would replace; none if it is new.
std::span<const Token> tokens_replaced_by(const Applicant& applicant,
                                          const RingDocument& document) {
  const PeerAddress address{applicant.host, applicant.port};
  const bool is_named = !applicant.name.empty() && applicant.name != address.text();
  for (const RingDocument::Member& member : document.members) {
    const bool is_it = is_named ? member.name == applicant.name : member.address == address;
    if (is_it && !member.is_gone()) return member.founded_with;
  }
  return {};
}

// Calls refusal(who the dialer says to be). The lane refuses anything but a hello or a join.
template <class Refusal>
std::string judge_hello(std::string_view bytes, std::string_view cluster,
                        const RingDocument& document, Refusal refusal) {
  PeerDecoder decoder;
  PeerMessage message;
  if (decoder.next(&bytes, &message) != PeerDecoder::Result::kMessage) return "";
  if (Hello hello; message.kind == MessageKind::kHello && read_body(message.body, &hello)) {
    return refusal({hello.cluster, hello.dc, hello.rack, hello.tokens});
  }
  Join join;
  if (message.kind != MessageKind::kJoin || !read_body(message.body, &join)) return "";
  const Applicant& applicant = join.applicant;
  return refusal({cluster, applicant.dc, applicant.rack, tokens_replaced_by(applicant, document)});
}

}  // namespace

bool LinkEncryption::is_demanded(std::string_view dc, std::string_view rack) const {
  switch (config_.peer.encrypt.load()) {
    case PeerEncrypt::kNone:
      return false;
    case PeerEncrypt::kDatacenter:
      return dc != dc_;
    case PeerEncrypt::kRack:
      return dc != dc_ || rack != rack_;
    case PeerEncrypt::kAll:
      break;
  }
  return true;
}

// A TLS handshake record: 0x16, and a version from 3.1 on. Read as the size of a hello, this would
// be more than 64 KiB, which no hello has.
bool LinkEncryption::is_tls(std::string_view bytes) {
  return bytes.size() >= 3 && bytes[0] == 0x16 && bytes[1] == 3 && bytes[2] != 0;
}

std::string LinkEncryption::refusal_of(std::string_view hello) const {
  return judge_hello(hello, "", {}, [this](const NodeName& said) -> std::string {
    if (!is_demanded(said.dc, said.rack)) return "";
    return std::string(kDemand) + " between it and " + std::string(said.dc) + ":" +
           std::string(said.rack);
  });
}

std::string LinkEncryption::refusal_of(std::string_view hello, std::span<const std::string> uris,
                                       const RingDocument& document) const {
  return judge_hello(hello, config_.ring.cluster.get(), document, [&](const NodeName& said) {
    return judge_names(uris, said, config_.peer.tls_require_name.load());
  });
}

TlsStream::Vet LinkEncryption::vet_of(const Topology& topology, NodeIndex dialed) const {
  const Topology::Node& node = topology.node(dialed);
  return [this, dc = node.dc, rack = node.rack,
          tokens = topology.member(dialed).founded_with](std::span<const std::string> uris) {
    const std::string cluster = config_.ring.cluster.get();
    return judge_names(uris, {cluster, dc, rack, tokens}, config_.peer.tls_require_name.load());
  };
}

}  // namespace dyno
