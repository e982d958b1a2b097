// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/node_engine.h"

#include <algorithm>
#include <utility>

#include "engine/replica/unlogged_stamps.h"
#include "engine/types/data_type.h"
#include "protocol/check.h"
#include "protocol/resp_request.h"
#include "ring/core/planted_fault.h"
#include "src/peers/store/logged_flush.h"

namespace dyno::simulator {
namespace {

// More actors than one process ever becomes (Replica::become_new_actor()).
constexpr uint32_t kActors = 1000;

// As WrittenFrames::AsLeader does.
void use_leader_states(EntryWriter& entries, CommitWait* commit_wait) {
  draws_logged_stamps = commit_wait != nullptr && commit_wait->leader_states() != nullptr;
  entries.use(draws_logged_stamps ? commit_wait : nullptr);
}

std::shared_ptr<const CommandTable> commands() {
  static const auto kTable = [] {
    auto table = std::make_shared<CommandTable>();
    for (const auto& family : engine_families_and_scripts()) table->add(family);
    for (const DataType* type : all_types()) {
      if (!type->module.name.empty()) type->add_commands(*table);
    }
    return table;
  }();
  return kTable;
}

RequestKey key_of(const std::string& name, int db = 0) {
  return {static_cast<DatabaseIndex>(db), name, token_of(name, NodeEngine::kHashSeed)};
}

}  // namespace

NodeEngine::NodeEngine(const Topology& topology, NodeIndex self, uint32_t incarnation,
                       int64_t unix_ms, const SlotSet& used)
    : topology_(topology),
      self_(self),
      used_(used),
      node_(topology.node(self).rack_number, incarnation * kActors, commands()),
      store_(node_.replica, topology, self, [this] { return node_.client.now_ms; }),
      expirer_(node_.client.executor()) {
  set_time(unix_ms);
  node_.replica.set_sink(this);
  node_.replica.clock().advance_to(first_stamp_of(unix_ms));
  if (!is_planted(PlantedFault::kFlushesAllTokens)) {
    node_.replica.set_ranges(topology.flushed_ranges(self));
  }
}

void NodeEngine::use(Disk& disk) {
  node_.replica.clock().advance_to(disk.clock());
  // Writes of this node may be ahead of its clock, if that was set back since.
  int64_t now_ms = std::max(node_.client.now_ms, stamp_ms(node_.replica.clock().last()));
  disk.read([&](std::string_view frame) {
    DYNO_CHECK(merge(node_.replica, frame, FrameOrigin::kState, now_ms).refused.empty());
  });
  node_.replica.set_log(&disk);
}

std::unique_ptr<ToldStore> NodeEngine::make_store(StoreListener listener) {
  return std::make_unique<ToldStore>(
      node_.replica, topology_, self_, [this] { return node_.client.now_ms; }, std::move(listener),
      used_);
}

std::optional<std::string> NodeEngine::run(std::string_view requests, CommitWait* commit_wait) {
  use_leader_states(entries_, commit_wait);
  RequestParser parser;
  std::string reply;
  while (!requests.empty()) {
    DYNO_CHECK(parser.parse(requests, {}) == RequestParser::Status::kRequest);
    reply = node_.run({parser.args().begin(), parser.args().end()});
    if (node_.client.session().awaits_disk) {
      node_.client.executor().end_multi(node_.client.session());
      use_leader_states(entries_, nullptr);
      return std::nullopt;
    }
    requests.remove_prefix(parser.size());
    parser.next();
  }
  use_leader_states(entries_, nullptr);
  return reply;
}

void NodeEngine::run(Session& session, Args args, Reply& reply, CommitWait* commit_wait) {
  use_leader_states(entries_, commit_wait);
  executor().run(session, args, reply, node_.client.now_ms);
  use_leader_states(entries_, nullptr);
}

void NodeEngine::prepare_wait(bool takes_only_local, uint64_t request_id,
                              std::function<void()> wake) {
  Session& session = node_.client.session();
  session.takes_only_local = takes_only_local;
  session.note_reply = [this, request_id](Token token, std::string_view reply) {
    if (request_id != 0) entries_.add_reply(token, request_id, reply);
  };
  session.wake = [wake = std::move(wake)](const std::shared_ptr<Waiter>&) { wake(); };
}

bool NodeEngine::end_wait(const std::shared_ptr<Waiter>& waiter) {
  if (!waiter->claim()) return false;
  node_.client.executor().leave_queues(waiter);
  waiter->answer_late();
  return true;
}

std::string NodeEngine::run_in(int db, const std::vector<std::string>& words) {
  node_.client.session().db = db;
  std::string reply = node_.run(words);
  node_.client.session().db = 0;
  return reply;
}

void NodeEngine::emit(Token token, Stamp stamp, std::string_view frame) {
  (entries_.add(token, stamp, frame) ? logged_ : frames_)
      .add(topology_.owner_set(slot_of(token)), token, stamp, frame);
}

void NodeEngine::emit_everywhere(Stamp stamp, std::string_view frame) {
  (log_flush(entries_, held_, stamp, frame) ? logged_ : frames_).add_everywhere(stamp, frame);
}

std::vector<Frame> NodeEngine::take_written() {
  std::vector<Frame> frames = frames_.take();
  for (Frame& frame : logged_.take()) frames.emplace_back(std::move(frame)).is_in_log = true;
  return frames;
}

void NodeEngine::expire(std::span<const SlotIndex> slots) {
  // More real time than a run ever takes, so that the budget never ends it.
  constexpr int64_t kBudgetUs = 60'000'000;
  for (uint32_t slot : slots) {
    (void)expirer_.run(slot, slot + 1, node_.client.now_ms, kBudgetUs);
  }
}

std::string NodeEngine::state_of(const std::string& key) {
  std::string state;
  // The checks can read what the node cannot.
  const bool is_rotten = cold_ && cold_->cure(key);
  if (cold_) cold_->warm(key);
  DYNO_CHECK(store_.keys.export_key(key_of(key), &state));
  if (is_rotten && cold_->chill(key)) cold_->rot(key);
  return state;
}

Version NodeEngine::version_of(const std::string& key, int db) {
  return store_.keys.version(key_of(key, db), false);
}

}  // namespace dyno::simulator
