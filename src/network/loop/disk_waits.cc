// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/disk_waits.h"

#include <algorithm>

#include "engine/base/replication.h"
#include "src/routing/ring_gate.h"
#include "src/storage/cold/spill.h"
#include "src/storage/storage.h"

namespace dyno {

bool DiskWaits::holds_back(Client& client, Args args, size_t size) {
  if (client.sharing_bytes != 0 && client.attempts.disk_turn == 0) {
    client.sharing_bytes -= std::min(client.sharing_bytes, size);
    client.attempts.disk_turn = client.shared_turn;
  }
  if (!has_to_wait(client, args)) return false;
  await_disk();
  return has_to_wait(client, args);
}

bool DiskWaits::has_to_wait(Client& client, Args args) const {
  if (spill_->holds_back(client, args)) return true;
  return kHasReplication && storage_ != nullptr && storage_->holds_back(client, args);
}

void DiskWaits::pause(Client& client, size_t size) {
  await_disk();
  queue_.pause(client);
  if (client.awaits_lock != 0) {
    client.awaited = {};
    if (client.awaits_lock != gate_->lock_epoch()) disk_moved();
    return;
  }
  client.awaited = Spill::wanted_by_thread();
  if (client.shared_turn != client.attempts.disk_turn) {
    client.shared_turn = client.attempts.disk_turn;
    client.sharing_bytes = client.parsed - std::min(client.parsed, size);
  }
  if (!spill_->is_reading(client.awaited)) disk_moved();
}

void DiskWaits::ask_ahead(Client& client, Args args) const {
  if (client.awaits_lock != 0) return;
  executor_.ask_ahead(client, args);
  // Values arrive roughly in the order in which they were requested.
  client.awaited = Spill::wanted_by_thread();
}

// Most clients that wait for values wait for others than those that were just read: running them
// would be in vain.
void DiskWaits::resume_ready() {
  if (!queue_.has_paused()) return;
  await_disk();
  queue_.resume_if([this](const Client& client) {
    if (client.awaits_disk && spill_ != nullptr && spill_->is_reading(client.awaited)) return false;
    return !client.awaits_warm_up || storage_->warm_up().is_done();
  });
}

}  // namespace dyno
