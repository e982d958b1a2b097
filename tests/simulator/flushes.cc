// SPDX-License-Identifier: Apache-2.0
//
// Flushes, in a database of their own, since the ledger knows none. Each of its keys is written
// once, and nodes flush one by one, as when the parts of a FLUSHDB come late or never. At the end a
// key is gone if, and only if, a node that owns it has flushed later.
#include <algorithm>
#include <array>

#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr size_t kKeysMax = 24;
constexpr std::array kVerbs = {"SET", "SADD", "RPUSH", "INCRBY"};

}  // namespace

void World::next_flush() {
  if (calm_) return;
  at(flush_random_.between(1, 2 * conditions_.flush_every_us), [this] { next_flush(); });
  const bool flushes = flush_random_.percent(15);
  if (!flushes && flushable_.size() == kKeysMax) return;
  // The name makes the other checks pass over it.
  const std::string key = "x" + std::to_string(flush_random_.next());
  const Token token = token_of(key, NodeEngine::kHashSeed);
  const RackNumber rack =
      topology_.racks()[static_cast<size_t>(flush_random_.below(std::ssize(topology_.racks())))]
          .number;
  const NodeIndex node = topology_.owner(rack, token);
  Process& process = processes_[node];
  if (!process.up || process.paused) return;
  const auto lane = static_cast<uint16_t>(flush_random_.below(std::ssize(process.lanes)));
  const Plan plan = process.lanes[lane]->plan(std::array{token}, true, false, Level::kDcOne);
  if (plan.kind != Plan::Kind::kLocal) return;
  const std::string verb = kVerbs[static_cast<size_t>(flush_random_.below(kVerbs.size()))];
  process.engine->set_time(now_of(node).unix_ms);
  (void)process.engine->run_in(kFlushedDb, flushes ? std::vector<std::string>{"FLUSHDB"}
                                                   : std::vector<std::string>{verb, key, "1"});
  std::vector<Frame> frames = process.engine->take_written();
  if (frames.empty()) return;
  const Flushing done{node,
                      process.incarnation,
                      process.engine->clock(),
                      key,
                      verb == "INCRBY",
                      process.lanes[lane]->topology().node(node).ranges,
                      process.topology->node(node).held,
                      now_us_,
                      process.disk.end()};
  has_weak_writes_ = true;
  (flushes ? flushes_ : flushable_).push_back(done);
  if (flushes) {
    probe<"database flushed">();
    note({}, "node " + std::to_string(node) + " flushes at " + std::to_string(done.stamp));
  } else {
    use_slot(slot_of(token));
    note_frame(node, "wrote", frames.front().bytes);
  }
  process.lanes[lane]->publish(std::move(frames));
  settle(node, lane);
}

void World::check_flushed() {
  const auto is_kept = [this](const Flushing& each, const std::string& key) {
    if (has_operators() && loss_of(key, std::nullopt, each.at_us) != nullptr) return false;
    return processes_[each.node].incarnation == each.incarnation ||
           is_on_disk(each.node, each.incarnation, each.position);
  };
  for (const Flushing& write : flushable_) {
    bool may_be_gone = false;
    bool should_be_gone = false;
    bool must_be_gone = false;
    for (const Flushing& flush : flushes_) {
      const Token token = token_of(write.key, NodeEngine::kHashSeed);
      const RangeSet own = {{token, token}};
      if (!intersect(flush.held, own) || flush.stamp < write.stamp) continue;
      may_be_gone = true;
      // A flush spares the increments that it has not seen.
      if (write.is_increment || !intersect(flush.owned, own)) continue;
      should_be_gone = true;
      must_be_gone |= is_kept(flush, write.key);
    }
    NodeEngine& engine = *processes_[owner(first_rack(), write.key)].engine;
    const bool is_gone = engine.run_in(kFlushedDb, {"EXISTS", write.key}) == ":0\r\n";
    is_gone ? probe<"key was flushed">() : probe<"key outlived the flushes">();
    if (is_gone ? may_be_gone : !should_be_gone) continue;
    if (is_gone ? is_kept(write, write.key) : must_be_gone) {
      return fail(write.key + (is_gone ? " is gone without a flush" : " outlived a flush"),
                  write.key);
    }
    (void)exempt<"flush or its key lost with its process: no quorum had acknowledged it">();
  }
}

}  // namespace dyno::simulator
