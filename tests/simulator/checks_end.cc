// SPDX-License-Identifier: Apache-2.0
//
// What must hold at the end, once faults have stopped: all replicas are equal and their digests are
// correct, no write that had to survive is missing, nothing removed is back, no tombstone is left,
// commands show the result of the writes, no stream or pull has anything left to do, it stays so,
// and each disk has what its node has in memory.
#include <algorithm>
#include <sstream>

#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"
#include "tests/small_world/oracle.h"
#include "tests/support/replica_storm.h"

namespace dyno::simulator {
namespace {

// Lines of Oracle::describe() by key.
std::map<std::string, std::string> lines_by_key(const std::string& text,
                                                bool (*is_wanted)(const std::string& key)) {
  std::map<std::string, std::string> lines;
  std::istringstream rest(text);
  for (std::string line; std::getline(rest, line);) {
    constexpr size_t kKeyAt = 2;  // After "0 ".
    std::string key = line.substr(kKeyAt, line.find(' ', kKeyAt) - kKeyAt);
    if (is_wanted(key)) lines[key] = line;
  }
  return lines;
}

bool is_only_compared(const std::string& key) {
  return key.front() == 'b' || key.front() == 'e';
}

std::string joined(const std::map<std::string, std::string>& lines) {
  std::string text;
  for (const auto& [key, line] : lines) text += line + "\n";
  return text;
}

}  // namespace

std::string World::difference() const {
  const auto difference_in = [this](int db, const std::string& key) -> std::string {
    const Version first = processes_[owner(first_rack(), key)].engine->version_of(key, db);
    for (const Topology::Rack& rack : topology_.racks()) {
      const NodeIndex node = owner(rack.number, key);
      if (processes_[node].engine->version_of(key, db) == first) continue;
      return key + " differs on node " + std::to_string(node);
    }
    return "";
  };
  for (const auto& [key, history] : ledger_.keys) {
    if (std::string why = difference_in(0, key); !why.empty()) return why;
  }
  for (const Flushing& write : flushable_) {
    if (std::string why = difference_in(kFlushedDb, write.key); !why.empty()) return why;
  }
  return "";
}

std::string World::open_transactions(NodeIndex node, const LockTable& locks) const {
  if (!is_member(node)) return "";
  const Process& process = processes_[node];
  const std::string who = "node " + std::to_string(node);
  if (locks.is_active()) return who + " has locks";
  if (!process.logs->intents().empty()) return who + " has intents";
  return process.steward->view()->leaders->open_transactions != 0 ? who + " has transactions" : "";
}

bool World::is_settled(std::string* why) const {
  why->clear();
  if (has_operators() && !has_changed_members(why)) return false;
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    const Process& process = processes_[node];
    if (!is_member(node)) continue;
    std::string who = "node " + std::to_string(node);
    if (!process.up || process.paused) {
      *why = who + " is not running";
      return false;
    }
    if (process.steward->own_state() != NodeState::kNormal) {
      *why = who + " is " + std::string(node_state_name(process.steward->own_state()));
      return false;
    }
    if (!process.steward->is_repaired()) {
      *why = who + " still pulls";
      return false;
    }
    if (!process.steward->consensus().is_sound() || !process.held.empty()) {
      *why = who + " waits for a log";
      return false;
    }
    if (!process.parked.empty()) {
      *why = who + " has requests that await values";
      return false;
    }
    if (!process.waits.empty()) {
      *why = who + " has pops that wait";
      return false;
    }
    for (const auto& lane : process.lanes) {
      if (lane->coordinator().unanswered() > 0) {
        *why = who + " has requests that are not answered";
        return false;
      }
      if (lane->hint_bytes() > 0) {
        *why = who + " has frames that are not acknowledged";
        return false;
      }
    }
    for (SlotIndex slot : slots_) {
      if (!process.engine->has_tombstones(slot)) continue;
      *why = who + " keeps what was removed";
      return false;
    }
    if (process.engine->gone_keys() != 0) {
      *why = who + " keeps a record that awaits no collection";
      return false;
    }
  }
  *why = has_rotten() ? "a damaged value has not been replaced" : difference();
  if (why->empty() && lock_hosts_) *why = lock_hosts_->unrest();
  if (why->empty() && appends_) *why = appends_->history().difference();
  if (why->empty() && routed_) *why = routed_->unrest();
  return why->empty();
}

void World::check_end() {
  for (const auto& [id, op] : ledger_.ops) {
    if (op.ended_us < 0) {
      return fail("request " + std::to_string(id) + " was never answered", op.keys.front());
    }
    if (op.refused && (op.has_taken || ledger_.by_op.contains(id))) {
      return fail("request " + std::to_string(id) + " was refused, and applied");
    }
  }
  for (const auto& [key, history] : ledger_.keys) {
    if (is_judged(key)) check_key(key, history);
  }
  check_values();
  check_modules();
  check_flushed();
  check_linearizable();
  auto pulled = [this] {
    uint64_t keys = 0;
    for (const Process& process : processes_) {
      if (process.up) keys += process.steward->anti_entropy().counts().keys_pulled;
    }
    return keys;
  };
  // Pulls that were under way when everything became equal may still end.
  run_until(now_us_ + 6 * kSecond);
  uint64_t before = pulled();
  run_until(now_us_ + 15 * kSecond);
  std::string why;
  if (pulled() != before) fail("keys are pulled though nothing happens");
  if (!is_settled(&why)) fail("what was at rest moved: " + why);
  for (NodeIndex node = 0; conditions_.has_disks && node < processes_.size(); ++node) {
    if (is_member(node)) check_disk(node);
  }
  for (const auto& [key, history] : ledger_.keys) {
    if (key.front() == 'x') check_timed(key);
  }
}

// By now no deadline is so near that clocks could disagree about it.
void World::check_timed(const std::string& key) {
  std::set<std::string> shown;
  for (const Topology::Rack& rack : topology_.racks()) {
    const NodeIndex node = owner(rack.number, key);
    NodeEngine& engine = *processes_[node].engine;
    engine.set_time(now_of(node).unix_ms);
    note_frame(node, "holds", engine.state_of(key));
    std::string requests;
    append_request(&requests, {"MULTI"});
    append_request(&requests, {"GET", key});
    append_request(&requests, {"PEXPIRETIME", key});
    append_request(&requests, {"EXEC"});
    shown.insert(engine.run(requests).value());
  }
  if (shown.size() > 1) fail("the racks show other values or deadlines of " + key, key);
}

// A restart must bring back the data that is in memory, and nothing else.
void World::check_disk(NodeIndex node) {
  Process& process = processes_[node];
  process.disk.hand_over(process.engine->clock());
  NodeEngine again(*process.topology, node, process.incarnation + 1, now_of(node).unix_ms, used_);
  again.faults() = process.engine->faults();
  again.use(process.disk);
  for (const auto& [key, history] : ledger_.keys) {
    if (again.version_of(key) == process.engine->version_of(key)) continue;
    // What a node that was given up sends is behind the horizon. Memory and the log may each have
    // forgotten a removal, or not yet, when the write that it has removed arrives.
    const HeldKey held = process.engine->held(key);
    const HeldKey logged = again.held(key);
    auto is_undone = [&, &name = key](const Write& write) {
      if (write.kind == FactKind::kObserved)
        return total_came_back_late(held, write) && excuses_return(name);
      auto is_back_in = [&](const HeldKey& copy) {
        return !ledger_.is_known(name, copy, write, horizon_) && came_back_late(name, copy, write);
      };
      return !write.alive && write.kind != FactKind::kTotal &&
             (is_back_in(held) || is_back_in(logged));
    };
    if (std::ranges::any_of(history.writes, is_undone)) continue;
    note_frame(node, "holds", process.engine->state_of(key));
    note_frame(node, "would hold after a restart", again.state_of(key));
    return fail("the disk of node " + std::to_string(node) + " has another " + key, key);
  }
}

void World::check_key(const std::string& key, const KeyHistory& history) {
  HeldKey held = processes_[owner(first_rack(), key)].engine->held(key);
  std::map<std::pair<Place, Stamp>, const Write*> written;
  for (const Write& write : history.writes) {
    if (write.alive) written[{write.place, write.rank}] = &write;
  }
  for (const auto& [place, cell] : held.cells) {
    if (!cell.alive) continue;
    auto found = written.find({place, cell.rank});
    if (found == written.end() || found->second->value != cell.value) {
      return fail(key + " " + place + " holds what nobody wrote", key);
    }
  }
  for (const Write& write : history.writes) {
    const WrittenFrame& frame = ledger_.frames[write.frame];
    if (ledger_.is_known(key, held, write, horizon_) || excuses_loss(frame)) continue;
    bool is_removal = !write.alive && write.kind != FactKind::kTotal;
    if (came_back_late(key, held, write)) continue;
    return fail(key + " " + write.place +
                    (is_removal ? " came back after its removal at " : " lost the write ") +
                    std::to_string(write.stamp) + " of request " + std::to_string(frame.op),
                key);
  }
}

// Clients must see the result of the writes.
void World::check_values() {
  Oracle state;
  Oracle all;
  for (const auto& [key, history] : ledger_.keys) {
    std::string frames = processes_[owner(first_rack(), key)].engine->state_of(key);
    if (is_modelled(key) && !frames.empty()) state.add(frames, 0);
  }
  for (const WrittenFrame& frame : ledger_.frames) {
    if (!is_modelled(ledger_.ops.at(frame.op).keys.front())) continue;
    all.add(frame.bytes, frame.amount, frame.incarnation, !must_survive(frame));
  }
  // A node that was given up may bring back an old state of a removed total, which is then added
  // to.
  const std::string misadded = all.misadded();
  const std::string counter = misadded.substr(0, misadded.find(' '));
  if (!misadded.empty() && !excuses_return(counter)) {
    return fail("a total has lost what was added before: " + misadded, counter);
  }
  std::map<std::string, std::string> wanted = lines_by_key(state.describe(), is_modelled);
  std::map<std::string, std::string> first_others;
  for (const Topology::Rack& rack : topology_.racks()) {
    std::map<std::string, std::string> shown;
    std::map<std::string, std::string> shown_others;
    for (NodeIndex node : rack.nodes) {
      Process& process = processes_[node];
      process.engine->set_time(now_of(node).unix_ms);
      const std::string text = process.engine->describe();
      shown.merge(lines_by_key(text, is_modelled));
      shown_others.merge(lines_by_key(text, is_only_compared));
      if (process.engine->damaged_slot() < 0) continue;
      return fail("node " + std::to_string(node) + " has a damaged digest");
    }
    if (rack.number == first_rack()) first_others = shown_others;
    if (shown_others != first_others) {
      return fail("rack " + std::to_string(rack.number) +
                  " holds other long strings or streams than the first:" +
                  ReplicaStorm::difference(joined(first_others), joined(shown_others)));
    }
    if (shown == wanted) continue;
    return fail("rack " + std::to_string(rack.number) + " shows (>) other than it holds (<):" +
                ReplicaStorm::difference(joined(wanted), joined(shown)));
  }
  std::map<std::string, std::string> written = lines_by_key(all.describe(), is_modelled);
  for (const auto& [key, history] : ledger_.keys) {
    if (written[key] == wanted[key] || excuses_state(key)) continue;
    return fail("the writes come to " + written[key] + ", and the nodes to " + wanted[key], key);
  }
}

// A write that was lost may have been overwritten since, and still have had its effects.
bool World::excuses_state(const std::string& key) {
  const auto is_excused = [this](const Write& write) {
    return excuses_loss(ledger_.frames[write.frame]);
  };
  return std::ranges::any_of(ledger_.keys.at(key).writes, is_excused) || excuses_return(key);
}

}  // namespace dyno::simulator
