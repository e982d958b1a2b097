// SPDX-License-Identifier: Apache-2.0
//
// What must hold while clients are at work.
//
// With every answer: a read shows only what some client wrote; a node that runs a quorum read knows
// all that a quorum had acknowledged, that a safe read had shown, and that a quorum write had left
// as it was; a quorum holds what it acknowledged, and what that built on; a node that runs a quorum
// write knows the quorum writes acknowledged before in its data center, unless something is amiss
// that it cannot see; a lock has one winner per data center; while the ring is healthy, a counter
// returns each number once, a queue each element once, and a group each entry once.
//
// At any time: a node that claims to know everything up to a stamp does, and none drops its data
// without cause. checks_end.cc has what must hold at the end.
#include <algorithm>
#include <limits>
#include <utility>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

// True when the node holds a write of the key that began after the read did, or that began after
// the due removal of its place was acknowledged. Since clocks differ, such a write may have an
// older stamp than the removal, but a read that shows it does not go back in time.
bool World::was_written_meanwhile(const std::string& key, const HeldKey& held, const Op& read,
                                  const Due& due) const {
  const std::vector<Write>& writes = ledger_.keys.at(key).writes;
  int64_t told_us = ledger_.ops.at(due.op).ended_us;
  return std::any_of(writes.begin(), writes.end(), [&](const Write& write) {
    auto cell = held.cells.find(write.place);
    if (!write.alive || cell == held.cells.end() || cell->second.rank != write.rank) return false;
    int64_t began_us = ledger_.ops.at(ledger_.frames[write.frame].op).began_us;
    bool after_removal = !due.write.alive && write.place == due.write.place && began_us >= told_us;
    return after_removal || began_us >= read.began_us;
  });
}

// A node that was given up may bring back what only it knew, and what was written just before it
// was cut off, even if others have removed that since and forgotten the removal.
bool World::came_back_late(const std::string& key, const HeldKey& held, const Write& write) {
  if (late_from_ == 0 || !ledger_.is_undone(key, write)) return false;
  const bool is_back = std::all_of(held.cells.begin(), held.cells.end(), [&](const auto& entry) {
    const auto& [place, cell] = entry;
    const bool is_its = write.kind == FactKind::kClear || place == write.place;
    return !cell.alive || !is_its || cell.rank >= write.rank || cell.stamp >= late_from_;
  });
  return is_back && excuses_return(key);
}

// The same for the increments that a removal had observed; that node may have added to them.
bool World::total_came_back_late(const HeldKey& held, const Write& observed) const {
  const std::pair place(observed.place, observed.total.actor);
  const auto total = held.totals.find(place);
  if (late_from_ == 0 || total == held.totals.end()) return false;
  const auto seen = held.observed.find(place);
  auto is_unseen = [&](const Total& each) {
    return seen == held.observed.end() || is_later(each, seen->second);
  };
  const Total& back = total->second;
  const bool had_removed =
      !is_later(back, observed.total) || back.generation == observed.total.generation;
  return had_removed && back.stamp >= late_from_ && is_unseen(back) && is_unseen(observed.total);
}

// Describes a due write that is unknown to a node about to run the request; empty when there is
// none. Racks compare only what commands can see, so a removal need not have left a trace.
std::string World::unseen(NodeIndex node, const Op& op) {
  std::map<std::string, HeldKey> held;
  const auto dues = op.must_see.find(op.dc);
  if (dues == op.must_see.end()) return {};
  for (const auto& [key, due] : dues->second) {
    if (!is_judged(key)) continue;
    auto [at, is_new] = held.try_emplace(key);
    if (is_new) at->second = processes_[node].engine->held(key);
    if (ledger_.is_known(key, at->second, due.write, std::numeric_limits<Stamp>::max())) continue;
    if (was_written_meanwhile(key, at->second, op, due)) continue;
    if (is_void(ledger_.ops.at(due.op)) && exempt<"write not seen: a majority had lost data">()) {
      continue;
    }
    if (came_back_late(key, at->second, due.write)) continue;
    note_frame(node, "holds", processes_[node].engine->state_of(key));
    for (size_t i = 0; i < processes_.size(); ++i) {
      if (!processes_[i].up) continue;
      note(key, "node " + std::to_string(i) + " says " + processes_[i].steward->describe());
    }
    return "request " + std::to_string(op.id) + " at " + std::string(level_name(op.level)) +
           (op.write ? " wrote " : " read ") + key + " on node " + std::to_string(node) +
           ", which did not know the write " + std::to_string(due.write.stamp) + " of " +
           due.write.place + " that request " + std::to_string(due.op) + " had told of";
  }
  return {};
}

// A read may have run on several nodes, of which one must have known everything. A write runs once.
void World::check_seen(const Op& op) {
  if (op.unseen.empty()) return;
  for (const auto& [node, what] : op.unseen) {
    if (what.empty()) return;
  }
  fail(op.unseen.begin()->second, op.keys.front());
}

void World::check_answer(const Op& op, const std::string& reply) {
  if (!op.write) {
    check_seen(op);
    check_shown(op, reply);
    return;
  }
  if (op.blocks()) check_shown(op, reply);
  bool is_healthy = op.healthy != 0 && op.healthy == health();
  check_seen(op);
  if (is_linearizable(op) || is_orderly() ||
      (is_healthy && op.is_quorum() && is_led(op.keys.front()))) {
    if (scene_ != Scene::kContention) check_once(op, reply);
  }
  check_lock(op, reply);
  check_held(op);
  make_due(op);
}

void World::check_shown(const Op& op, const std::string& reply) {
  std::vector<std::string_view> values;
  if (auto bulk = bulk_of_reply(reply)) values.push_back(*bulk);
  if (op.verb == "LRANGE" || (op.blocks() && !is_null_reply(reply))) {
    auto elements = elements_of_reply(reply);
    if (!elements) return fail(op.verb + " was answered " + reply);
    for (std::string_view element : *elements) values.push_back(*bulk_of_reply(element));
    if (op.blocks()) values.erase(values.begin());  // The key.
  }
  bool is_count = op.family == Family::kCounter || op.family == Family::kPair || op.verb == "MGET";
  bool is_mixed = !is_judged(op.keys.front());
  if (is_count || is_mixed || op.family == Family::kSet || op.family == Family::kTwins) return;
  for (std::string_view value : values) {
    // A score is the number of the request; other values have a "v" before it.
    if (op.family != Family::kZSet && value.starts_with('v')) value.remove_prefix(1);
    auto id = parse_uint64(value);
    auto writer = id ? ledger_.ops.find(*id) : ledger_.ops.end();
    bool is_known = writer != ledger_.ops.end() && writer->second.write &&
                    writer->second.keys == op.keys && writer->second.place == op.place;
    if (!is_known) {
      return fail("request " + std::to_string(op.id) + " on " + op.keys.front() + " " + op.place +
                      " showed what nobody wrote: " + reply,
                  op.keys.front());
    }
  }
}

bool World::is_first(const std::string& name, const Op& op) {
  const auto [seen, is_new] = seen_once_.try_emplace(name, op.id);
  if (is_new) return true;
  const Op& earlier = ledger_.ops.at(std::exchange(seen->second, op.id));
  return (is_void(earlier) || is_void(op)) &&
         exempt<"answer given twice: a majority had lost data">();
}

// In a healthy period, one node runs all of a data center's quorum writes of a key. Where there are
// no others, failures make no difference.
void World::check_once(const Op& op, const std::string& reply) {
  const bool takes = op.verb == "RPOP" || op.blocks() || op.family == Family::kLock;
  const bool delivers = op.verb == "XREADGROUP" && !is_error_reply(reply);
  const bool counts =
      op.family == Family::kCounter || ((takes || delivers) && !is_null_reply(reply));
  if (!counts) return;
  // A group that another node has created again begins with what that node had not seen.
  if (delivers && ledger_.group_creations(op.keys.front()) > 1) return;
  tally("answer that must be unique: " + op.verb);
  const uint64_t period = is_linearizable(op) ? 0 : op.healthy;
  std::string name = std::to_string(period) + " " + std::to_string(op.dc) + " " + op.keys.front();
  if (op.family != Family::kLock) name += " " + reply;
  if (is_first(name, op) || (op.family == Family::kQueue && excuses_return(op.keys.front())))
    return;
  fail(op.verb + " " + op.keys.front() + " at " + std::string(level_name(op.level)) +
           " was answered twice with " + reply,
       op.keys.front());
}

// A lock has one winner in each data center, whatever happens to nodes and links.
void World::check_lock(const Op& op, const std::string& reply) {
  const bool counts =
      op.family == Family::kLock && op.is_quorum() && !is_null_reply(reply) && op.had_replicas;
  if (!counts) return;
  probe<"lock given">();
  const std::string name = "lock " + std::to_string(op.dc) + " " + op.keys.front();
  if (is_first(name, op)) return;
  fail("the lock " + op.keys.front() + " was given twice", op.keys.front());
}

// Writes on several keys take turns: each counter returns each number once. If all links are quick,
// every write gets its turn.
void World::check_turn(const Op& op, const std::string& reply) {
  if (!op.done) {
    const bool is_quick = conditions_.delay_us_spread < kMs;
    if (!is_quick || op.healthy == 0 || op.healthy != health()) return;
    return fail("request " + std::to_string(op.id) + " got no turn: " + reply, op.keys.front());
  }
  const auto counts = elements_of_reply(reply);
  if (!counts || counts->size() != op.keys.size()) return fail("EXEC was answered " + reply);
  for (size_t i = 0; i < op.keys.size(); ++i) {
    const std::string count((*counts)[i]);
    if (is_first("turn " + op.keys[i] + count, op)) continue;
    fail(op.keys[i] + " has returned twice " + count, op.keys[i]);
  }
}

// A node that counts as its rack, and so replaces a total, must have known what others hold of it.
void World::check_continued(NodeIndex node, const std::string& key, const HeldKey& before,
                            std::string_view frame) {
  for (auto& [name, write] : writes_of(frame)) {
    if (name != key || !is_judged(key) || write.kind != FactKind::kTotal) continue;
    if (write.total.actor == processes_[node].engine->actor()) continue;
    probe<"counted as the rack">();
    for (const Topology::Rack& rack : topology_.racks()) {
      const Process& other = processes_[owner(rack.number, key)];
      if (!other.up) continue;
      const HeldKey held = other.engine->held(key);
      const auto total = held.totals.find({write.place, write.total.actor});
      if (total == held.totals.end() || total->second == write.total) continue;
      Write earlier = write;
      earlier.total = total->second;
      if (ledger_.is_known(key, before, earlier, std::numeric_limits<Stamp>::max())) continue;
      fail("node " + std::to_string(node) + " replaced a total of " + key + " " + write.place +
               " that it did not know",
           key);
    }
  }
}

// How many data centers every process has in its list.
size_t World::known_dcs() const {
  size_t count = topology_.dcs().size();
  for (const Process& process : processes_) count = std::min(count, process.topology->dcs().size());
  return count;
}

HeldKey World::held_on_disk(NodeIndex node, const std::string& key) const {
  HeldKey held;
  processes_[node].disk.read([&](std::string_view frame) {
    const auto writes = writes_of(frame);
    if (!writes.empty() && writes.front().first == key) held = held_of(frame);
  });
  return held;
}

// Other data centers must hold the writes that have waited for them, and so must the other of two
// racks.
void World::check_held(const Op& op) {
  auto written = ledger_.by_op.find(op.id);
  const bool is_pair = op.level == Level::kDcPair && op.healthy != 0 && op.healthy == health();
  if ((op.level != Level::kDcEachSafeQuorum && !is_pair) || written == ledger_.by_op.end()) return;
  // A merge may have served the pop. A data center that is being added is not waited for.
  if (is_pair ? op.blocks() : topology_.phase() != ChangePhase::kStable) return;
  const bool is_disturbed = op.began_us <= last_loss_us_;
  for (const std::string& key : op.keys) {
    if (!is_judged(key) || !ledger_.keys.contains(key)) continue;
    std::vector<const Write*> writes;
    for (const Write& write : ledger_.keys.at(key).writes) {
      const WrittenFrame& frame = ledger_.frames[write.frame];
      if (frame.op == op.id) writes.push_back(&write);
    }
    const auto knows = [&](const HeldKey& held) {
      return std::ranges::all_of(writes, [&](const Write* write) {
        return ledger_.is_known(key, held, *write, horizon_);
      });
    };
    for (uint16_t dc = 0; dc < known_dcs(); ++dc) {
      const Topology::DataCenter& center = topology_.dcs()[dc];
      if ((dc == op.dc) != is_pair) continue;
      auto holds = [&](RackNumber rack) {
        const Process& process = processes_[owner(rack, key)];
        if (!process.up) return false;
        // It may have had them when it acknowledged them.
        if (process.engine->is_lost(key)) return true;
        return knows(process.engine->held(key));
      };
      std::vector<RackNumber> holding;
      std::ranges::copy_if(center.racks, std::back_inserter(holding), holds);
      for (const RackNumber rack : center.racks) {
        const NodeIndex node = owner(rack, key);
        if (holding.size() >= center.quorum() || processes_[node].up) continue;
        if (knows(held_on_disk(node, key))) holding.push_back(rack);
      }
      // A node that has crashed meanwhile counts if it is yet to be filled by one that holds them.
      auto will_hold = [&](RackNumber rack) {
        const Process& process = processes_[owner(rack, key)];
        return std::ranges::any_of(holding, [&](RackNumber donor) {
          if (donor == rack) return true;
          if (!is_disturbed) return false;
          return !process.up || (!process.steward->bootstrap().is_filled() &&
                                 !process.steward->bootstrap().has_pulled(owner(donor, key)));
        });
      };
      const auto holders = static_cast<size_t>(std::ranges::count_if(center.racks, will_hold));
      if (holders >= center.quorum()) continue;
      // In that scene nothing else is amiss, and the others must make up for it.
      if (is_disturbed && scene_ != Scene::kLostAcks &&
          exempt<"too few replicas hold a write: one lost its data before the reply">()) {
        continue;
      }
      fail("request " + std::to_string(op.id) + " at " + std::string(level_name(op.level)) +
               " was acknowledged, and " + std::to_string(holders) + " racks of " + center.name +
               " hold it",
           key);
    }
  }
}

// Later quorum requests must know what this request wrote.
void World::make_due(const Op& op) {
  if (!is_binding(op) || !op.had_replicas) return;
  auto tell = [&](const std::string& key, const Write& write) {
    ledger_.make_due(key, op.dc, {write, op.id});
  };
  auto frames = ledger_.by_op.find(op.id);
  if (op.write && frames != ledger_.by_op.end()) {
    for (size_t index : frames->second) {
      const WrittenFrame& frame = ledger_.frames[index];
      for (const auto& [key, write] : writes_of(frame.bytes)) tell(key, write);
    }
  }
}

// Regularly checks what a random node claims to know.
void World::look() {
  constexpr int64_t kLookUs = 200 * kMs;
  check_frontier(static_cast<NodeIndex>(random_.below(std::ssize(processes_))));
  check_filled();
  check_waits();
  at(kLookUs, [this] { look(); });
}

void World::check_frontier(NodeIndex node) {
  if (processes_[node].up) check_claim(node, processes_[node].steward->view()->published);
}

// A node must know all writes up to the stamp that it publishes, except those whose origin died.
void World::check_claim(NodeIndex node, Stamp published) {
  constexpr int kKeys = 3;
  Process& process = processes_[node];
  if (ledger_.keys.empty()) return;
  for (int i = 0; i < kKeys; ++i) {
    auto found = ledger_.keys.begin();
    std::advance(found, random_.below(std::ssize(ledger_.keys)));
    const auto& [key, history] = *found;
    const Token token = token_of(key, NodeEngine::kHashSeed);
    if (!is_judged(key) || !process.topology->votes(node, token) || !is_member(node)) continue;
    // It takes up to a heartbeat to withdraw the claim.
    if (process.engine->is_lost(key) || !process.steward->consensus().is_settled()) continue;
    HeldKey held = process.engine->held(key);
    for (const Write& write : history.writes) {
      const WrittenFrame& frame = ledger_.frames[write.frame];
      if (write.stamp > published || !is_alive(frame)) continue;
      const std::vector<View::NodeView>& seen = process.steward->view()->nodes;
      if (frame.origin < seen.size() && !seen[frame.origin].is_awaited) continue;
      if (ledger_.is_known(key, held, write, horizon_)) continue;
      if (came_back_late(key, held, write)) continue;
      note_frame(node, "holds", process.engine->state_of(key));
      note_frame(frame.origin, "holds", processes_[frame.origin].engine->state_of(key));
      return fail("node " + std::to_string(node) + " publishes " + std::to_string(published) +
                      " and does not know " + std::to_string(write.stamp) + " of node " +
                      std::to_string(frame.origin) + " on " + key + " " + write.place,
                  key);
    }
  }
}

// A node that is still being filled may have copied old data before anyone could say that it was.
void World::check_drop(NodeIndex node) {
  if (may_be_stale_.contains(node)) return;
  if (!processes_[node].has_published)
    return (void)exempt<"data dropped by a node that was still copying">();
  fail("node " + std::to_string(node) + " drops its data, although all have waited for it");
}

}  // namespace dyno::simulator
