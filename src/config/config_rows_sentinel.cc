// SPDX-License-Identifier: Apache-2.0
//
// The settings by which a node answers as a Sentinel.
#include "src/config/config_checks.h"
#include "src/config/config_shapes.h"

namespace dyno {

void add_sentinel_rows(std::vector<ConfigRow>& rows, Config::Sentinel& sentinel) {
  rows.insert(
      rows.end(),
      {{.name = "sentinel.master_name",
        .alias = "sentinel-master-name",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "mymaster",
        .change = ConfigChange::kLive,
        .text = &sentinel.master_name,
        .check = check_master_name,
        .doc = "The name under which Sentinel clients ask for the ring."},
       {.name = "sentinel.listen",
        .alias = "sentinel-listen",
        .shape = {.kind = ConfigKind::kList},
        .fallback = "",
        .text = &sentinel.listen,
        .check = check_tls_listen,
        .commit = commit_sentinel_listen,
        .doc = "Addresses that answer only as a Sentinel, such as *:26379. Empty: none. The client "
               "ports answer SENTINEL too."},
       {.name = "sentinel.tls",
        .alias = "sentinel-tls",
        .shape = flag(),
        .fallback = "no",
        .number = bind(sentinel.tls),
        .doc = "sentinel.listen uses TLS, with the certificates of client.tls_listen."},
       {.name = "sentinel.require_auth",
        .alias = "sentinel-require-auth",
        .shape = flag(),
        .fallback = "yes",
        .number = bind(sentinel.require_auth),
        .doc = "Clients sign in at sentinel.listen as at the client ports. no: anybody may ask "
               "there for the addresses of the nodes."},
       {.name = "sentinel.announce_port",
        .alias = "sentinel-announce-port",
        .shape = integer(0, UINT16_MAX),
        .fallback = "0",
        .number = bind(sentinel.announce_port),
        .doc = "The port advertised for sentinel.listen. 0: that of its first address."},
       {.name = "sentinel.replica_role",
        .alias = "sentinel-replica-role",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(sentinel.replica_role),
        .doc = "All nodes but the one that SENTINEL names call themselves replicas in ROLE, INFO "
               "and HELLO, for clients that check a replica's role. They still take writes."}});
}

}  // namespace dyno
