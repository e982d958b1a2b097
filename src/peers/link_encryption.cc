// SPDX-License-Identifier: Apache-2.0
#include "src/peers/link_encryption.h"

#include "protocol/peer_message.h"
#include "src/config/certificate_names.h"

namespace dyno {
namespace {

// Calls refusal(hello). The lane refuses anything that is not a hello.
template <class Refusal>
std::string judge_hello(std::string_view bytes, Refusal refusal) {
  PeerDecoder decoder;
  PeerMessage message;
  Hello hello;
  const bool is_hello = decoder.next(&bytes, &message) == PeerDecoder::Result::kMessage &&
                        message.kind == MessageKind::kHello && read_body(message.body, &hello);
  return is_hello ? refusal(hello) : "";
}

}  // namespace

bool LinkEncryption::is_demanded(std::string_view dc, std::string_view rack) const {
  switch (config_.peer.encrypt.load()) {
    case PeerEncrypt::kNone:
      return false;
    case PeerEncrypt::kDatacenter:
      return dc != own_.dc;
    case PeerEncrypt::kRack:
      return dc != own_.dc || rack != own_.rack;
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
  return judge_hello(hello, [this](const Hello& said) -> std::string {
    if (!is_demanded(said.dc, said.rack)) return "";
    return std::string(kDemand) + " between it and " + std::string(said.dc) + ":" +
           std::string(said.rack);
  });
}

std::string LinkEncryption::refusal_of(std::string_view hello,
                                       std::span<const std::string> uris) const {
  return judge_hello(hello, [&](const Hello& said) {
    return judge_names(uris, {said.cluster, said.dc, said.rack, said.tokens},
                       config_.peer.tls_require_name.load());
  });
}

TlsStream::Vet LinkEncryption::vet_of(const Topology::Node& dialed) const {
  return [this, &dialed](std::span<const std::string> uris) {
    const std::string cluster = config_.ring.cluster.get();
    return judge_names(uris, {cluster, dialed.dc, dialed.rack, dialed.tokens},
                       config_.peer.tls_require_name.load());
  };
}

}  // namespace dyno
