// SPDX-License-Identifier: Apache-2.0
//
// Which links between nodes are encrypted, as peer.encrypt says. The node that dials a link decides
// by the topology. The node that accepts it recognizes TLS by the first bytes, and decides by the
// place in the dialer's hello whether to demand it. A dialer that did not encrypt, but has a
// certificate, then dials again with TLS. All nodes have certificates of one authority, and both
// sides show theirs. Each checks that the other's is good for the node that it has dialed, or that
// the hello names (src/config/certificate_names.h).
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "ring/core/topology.h"
#include "src/config/certificates.h"
#include "src/config/config.h"

namespace dyno {

class LinkEncryption {
 public:
  // The first two must outlive this object.
  LinkEncryption(const Certificates& certificates, const Config& config, const Topology::Node& own)
      : certificates_(certificates), config_(config), dc_(own.dc), rack_(own.rack) {}

  // The beginning of the refusal of an unencrypted link.
  static constexpr std::string_view kDemand = "peer.encrypt of this node demands encryption";

  // A link to or from a node in this place must be encrypted.
  [[nodiscard]] bool is_demanded(std::string_view dc, std::string_view rack) const;
  // Whether a link that begins with these bytes uses TLS.
  [[nodiscard]] static bool is_tls(std::string_view bytes);
  // Why an unencrypted link that begins with this hello or request to join is refused; empty if it
  // is accepted.
  [[nodiscard]] std::string refusal_of(std::string_view hello) const;
  // The same for an encrypted link, whose dialer has shown a certificate with these URIs.
  [[nodiscard]] std::string refusal_of(std::string_view hello, std::span<const std::string> uris,
                                       const RingDocument& document) const;
  // For a link that is dialed to this node.
  [[nodiscard]] TlsStream::Vet vet_of(const Topology& topology, NodeIndex dialed) const;
  // Null if this node has no certificate.
  [[nodiscard]] std::shared_ptr<const TlsContext> context() const {
    return certificates_.for_peers();
  }

 private:
  const Certificates& certificates_;
  const Config& config_;
  const std::string dc_;
  const std::string rack_;
};

}  // namespace dyno
