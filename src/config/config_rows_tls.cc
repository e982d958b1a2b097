// SPDX-License-Identifier: Apache-2.0
//
// The settings of TLS: for clients, and for links between nodes.
#include <array>

#include "src/config/config_checks.h"
#include "src/config/config_shapes.h"

namespace dyno {
namespace {

// In the order of TlsAuthClients, and of PeerEncrypt.
constexpr std::array<std::string_view, 4> kAuthClientsNames = {"auto", "yes", "optional", "no"};
constexpr std::array<std::string_view, 4> kEncryptNames = {"none", "datacenter", "rack", "all"};

ConfigRow file(std::string_view name, std::string_view alias, ConfigText& text,
               std::string_view doc) {
  return {.name = name,
          .alias = alias,
          .shape = {.kind = ConfigKind::kText},
          .fallback = "",
          .change = ConfigChange::kLive,
          .text = &text,
          .is_reapplied = true,
          .doc = doc};
}

}  // namespace

void add_client_tls_rows(std::vector<ConfigRow>& rows, Config::Client& client) {
  rows.insert(
      rows.end(),
      {{.name = "client.tls_listen",
        .shape = {.kind = ConfigKind::kList},
        .fallback = "",
        .text = &client.tls_listen,
        .check = check_tls_listen,
        .commit = commit_tls_listen,
        .doc = "Addresses that serve clients over TLS, beside those of client.listen: host:port, "
               "[ipv6]:port or *:port. Port 0 takes a free port; the start line says which. "
               "Empty: none."},
       file("client.tls_cert_file", "tls-cert-file", client.tls_cert_file,
            "Certificate for client.tls_listen, in PEM form, followed by those between it and the "
            "authority. CONFIG SET reads the file again, also when its name stays the same."),
       file("client.tls_key_file", "tls-key-file", client.tls_key_file,
            "Private key of that certificate, in PEM form and without a passphrase."),
       file("client.tls_ca_file", "tls-ca-cert-file", client.tls_ca_file,
            "Authorities, in PEM form, whose certificates clients may show."),
       {.name = "client.tls_auth_clients",
        .shape = one_of(kAuthClientsNames),
        .fallback = "auto",
        .change = ConfigChange::kLive,
        .number = bind(client.tls_auth_clients),
        .doc = "Whether clients of client.tls_listen have to show a certificate. optional: they "
               "may, and it is checked. auto: yes with client.tls_ca_file, no without."}});
}

void add_peer_rows(std::vector<ConfigRow>& rows, Config::Peer& peer) {
  rows.insert(
      rows.end(),
      {{.name = "peer.listen",
        .alias = "peer-listen",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "127.0.0.1:8101",
        .text = &peer.listen,
        .doc = "Address for the other nodes, as host:port. Without peer.encrypt = all, keep this "
               "port inside a network that you trust. Not opened by a node without seeds."},
       {.name = "peer.encrypt",
        .alias = "peer-encrypt",
        .shape = one_of(kEncryptNames),
        .fallback = "none",
        .number = bind(peer.encrypt),
        .doc = "Which links between nodes are encrypted, with certificates shown by both sides: "
               "none, those between data centers, those between racks, or all. A node refuses "
               "others that do not encrypt these. The same on all nodes."},
       file("peer.tls_cert_file", "peer-tls-cert-file", peer.tls_cert_file,
            "Certificate of this node for such links, in PEM form, followed by those between it "
            "and the authority. It serves on both sides of a link. CONFIG SET reads the file "
            "again, also when its name stays the same."),
       file("peer.tls_key_file", "peer-tls-key-file", peer.tls_key_file,
            "Private key of that certificate, in PEM form and without a passphrase."),
       file("peer.tls_ca_file", "peer-tls-ca-file", peer.tls_ca_file,
            "The authority of the ring, in PEM form: whoever has a certificate of it is taken for "
            "a node, but only for one that the certificate names, if it names any."),
       {.name = "peer.tls_require_name",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(peer.tls_require_name),
        .doc = "Refuse new links whose certificate has no URI dyno://CLUSTER[/DC[/RACK[/TOKEN]]]. "
               "For an authority that signs other certificates, too."}});
}

}  // namespace dyno
