// SPDX-License-Identifier: Apache-2.0
#include "src/config_check.h"

#include <memory>

#include "src/acl/acl.h"
#include "src/commands/all_commands.h"
#include "src/config/listen_address.h"
#include "src/config/member_record.h"
#include "src/config/peer_secrets.h"
#include "src/config/ring_membership.h"
#include "src/config/setup_review.h"
#include "src/server/access_rules.h"

namespace dyno {

ConfigCheckResult check_config(Config& config, const Limits& limits) {
  const CommandTable commands = all_commands();
  Acl acl(commands, config);
  if (auto error = acl.read_configured()) return {.error = error};
  if (auto error = rename_commands(config, commands)) return {.error = error};

  RingMembership membership;
  if (std::string why = read_membership(config, &membership); !why.empty()) return {.error = why};
  bool knows_members = !membership.alone && membership.contacts.empty() && !config.ring.lacks_seeds;
  std::string listen = config.peer.listen.get();
  std::optional<MemberRecord> record;
  // The start tells of a record that cannot be read; it may be another user who checks.
  if (read_member_record(member_record_path(config), &record).empty() && record) {
    if (membership.alone && !is_beyond_loopback(listen)) listen = record->listen;
    membership.topology = Topology(std::make_shared<const RingDocument>(record->document));
    membership.alone = false;
    knows_members = true;
  }
  const SetupFacts facts{.is_of_ring = !membership.alone,
                         .topology = knows_members ? &membership.topology : nullptr,
                         .has_password = acl.requires_password(),
                         .has_memory_limit = limits.maxmemory_bytes != 0,
                         .backup_ms = last_snapshot_ms(config)};
  ConfigCheckResult result;
  if (facts.is_of_ring) result.error = judge_peer_port(config.peer, listen, facts.has_password);
  for (const SetupFinding& finding : all_setup_findings()) {
    if (finding.applies(config, facts))
      result.review.append("review: ").append(finding.text) += '\n';
  }
  return result;
}

}  // namespace dyno
