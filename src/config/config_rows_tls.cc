// SPDX-License-Identifier: Apache-2.0
//
// The settings of TLS for clients, and of the links between nodes.
#include <array>

#include "src/config/config_checks.h"
#include "src/config/config_shapes.h"
#include "src/config/peer_secrets.h"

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

ConfigRow secret(std::string_view name, std::string_view alias, ConfigText& text,
                 std::string_view doc) {
  ConfigRow row = file(name, alias, text, doc);
  row.check = check_peer_secret;
  row.sensitive = true;
  return row;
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
        .doc = "Addresses for TLS clients, in addition to client.listen: host:port, [ipv6]:port or "
               "*:port. Port 0 picks a free port, which the log shows at startup. Empty: none."},
       {.name = "client.announce_tls_port",
        .shape = integer(0, UINT16_MAX),
        .fallback = "0",
        .number = bind(client.announce_tls_port),
        .doc = "The port advertised for client.tls_listen. 0: that of its first address."},
       file("client.tls_cert_file", "tls-cert-file", client.tls_cert_file,
            "PEM certificate for client.tls_listen, followed by any intermediates. CONFIG SET "
            "reloads the file, even if its name is unchanged."),
       file("client.tls_key_file", "tls-key-file", client.tls_key_file,
            "Private key of that certificate, in PEM form and without a passphrase."),
       file("client.tls_ca_file", "tls-ca-cert-file", client.tls_ca_file,
            "PEM file with the CAs that sign client certificates."),
       {.name = "client.tls_auth_clients",
        .shape = one_of(kAuthClientsNames),
        .fallback = "auto",
        .change = ConfigChange::kLive,
        .number = bind(client.tls_auth_clients),
        .doc = "Whether TLS clients must present a certificate. optional: it is verified if "
               "present. auto: yes if client.tls_ca_file is set."}});
}

void add_peer_rows(std::vector<ConfigRow>& rows, Config::Peer& peer) {
  rows.insert(
      rows.end(),
      {{.name = "peer.listen",
        .alias = "peer-listen",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "127.0.0.1:8101",
        .text = &peer.listen,
        .doc = "Address for the other nodes, as host:port. Beyond loopback it needs "
               "peer.secret, or TLS on all links. Not opened by a single node."},
       secret("peer.secret", "peer-secret", peer.secret,
              "What nodes prove to know when they connect: at least 16 random characters, the same "
              "on all nodes. It never crosses the network. A ring with a password needs it, or "
              "TLS on all links (peer.encrypt)."),
       file("peer.secret_file", "peer-secret-file", peer.secret_file,
            "File with that secret, in place of peer.secret. CONFIG SET reloads the file, even if "
            "its name is unchanged."),
       secret("peer.previous_secret", "peer-previous-secret", peer.previous_secret,
              "A second secret that is accepted, while the ring changes to a new one."),
       {.name = "peer.allow_unauthenticated",
        .alias = "peer-allow-unauthenticated",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(peer.allow_unauthenticated),
        .doc = "Also accept nodes without a secret, and so anyone who reaches the peer port. For "
               "the time in which a running ring gets its first secret."},
       {.name = "peer.encrypt",
        .alias = "peer-encrypt",
        .shape = one_of(kEncryptNames),
        .fallback = "none",
        .number = bind(peer.encrypt),
        .doc = "Which links between nodes use mutual TLS: none, those between datacenters, those "
               "between racks, or all. Plaintext connections are refused on these links. Set it "
               "equally on all nodes."},
       file("peer.tls_cert_file", "peer-tls-cert-file", peer.tls_cert_file,
            "This node's PEM certificate for incoming and outgoing peer links, followed by any "
            "intermediates. CONFIG SET reloads the file, even if its name is unchanged."),
       file("peer.tls_key_file", "peer-tls-key-file", peer.tls_key_file,
            "Private key of that certificate, in PEM form and without a passphrase."),
       file("peer.tls_ca_file", "peer-tls-ca-file", peer.tls_ca_file,
            "PEM file with the ring's CA. Any certificate that it signs is accepted as a node, "
            "restricted to the nodes that the certificate names, if any."),
       {.name = "peer.tls_require_name",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(peer.tls_require_name),
        .doc = "Refuse new links whose certificate has no URI dyno://CLUSTER[/DC[/RACK[/TOKEN]]]. "
               "Set it if the CA also signs other certificates."}});
}

}  // namespace dyno
