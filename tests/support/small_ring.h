// SPDX-License-Identifier: Apache-2.0
//
// Three racks of one node each, linked without delay, for tests of single messages; the simulator
// is for everything else. Commands are "key=value" and "key?", and run at once.
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "ring/consensus/proposals/entry_writer.h"
#include "ring/lane.h"
#include "ring/steward.h"
#include "tests/support/model_log_disk.h"
#include "tests/support/model_raft_disk.h"

namespace dyno {

// A store of registers, in which the later stamp wins.
class RegisterStore : public StoreClock,
                      public MergeStore,
                      public EntryStore,
                      public KeyStore,
                      public SlotStore,
                      public LossStore,
                      public LineageStore,
                      public EpochStore,
                      public StoreTraits {
 public:
  struct Register {
    Stamp stamp = 0;
    std::string value;
  };

  explicit RegisterStore(uint8_t rack) : rack_(rack) {}

  operator Store() { return {*this, *this, *this, *this, *this, *this, *this, *this, *this}; }

  static std::string frame_of(const std::string& key, const Register& reg) {
    return key + "=" + reg.value + "@" + std::to_string(reg.stamp) + ";";
  }
  std::string run(const std::string& command, std::vector<Frame>* frames) {
    if (command.ends_with('?')) return registers[command.substr(0, command.size() - 1)].value;
    size_t equals = command.find('=');
    std::string key = command.substr(0, equals);
    if (unchanged.contains(key)) return "same";
    registers[key] = {next_stamp(), command.substr(equals + 1)};
    frames->push_back({registers[key].stamp, {token_of(key, 0)}, frame_of(key, registers[key])});
    return "OK";
  }
  // As the driver of a lane carries out an Outbox::Run.
  Coordinator::Ran run(const Outbox::Run& wanted) {
    Coordinator::Ran ran;
    ran.reply = run(wanted.command, &ran.frames);
    ran.commit_wait.begin(wanted.leader_states);
    EntryWriter entries;
    entries.use(wanted.leader_states == nullptr ? nullptr : &ran.commit_wait);
    for (Frame& frame : ran.frames) {
      frame.is_in_log = entries.add(frame.tokens.front(), frame.stamp, frame.bytes);
    }
    entries.commit([] {});
    return ran;
  }
  Applied apply(std::string_view frames, RackNumber) override {
    if (frames_left == 0) return {Refusal::kNoTime};
    if (frames_left > 0) --frames_left;
    return merge(frames, refused);
  }
  Applied apply_state(std::string_view frames) override { return merge(frames, refused_states); }
  Stamp latest(const RequestKey& key) override { return registers[key.name].stamp; }
  Committed apply_committed(std::string_view frames, Stamp, size_t) override {
    const Applied applied = merge(frames, refused_states);
    const bool waits = applied.refusal == Refusal::kNotYet;
    return {.taken = waits ? applied.taken : frames.size(), .has_to_wait = waits};
  }
  std::vector<Frame> split(std::string_view frames, Stamp stamp) override {
    std::vector<Frame> each;
    while (!frames.empty()) {
      const std::string_view frame = frames.substr(0, frames.find(';') + 1);
      each.push_back({stamp, {token_of(frame.substr(0, frame.find('=')), 0)}, std::string(frame)});
      frames.remove_prefix(frame.size());
    }
    return each;
  }
  bool list_tokens(std::string_view frames, std::vector<Token>* tokens) override {
    for (const Frame& frame : split(frames, 0)) tokens->push_back(frame.tokens.front());
    return true;
  }
  // No transaction runs here.
  std::shared_ptr<BeforeImages> keep_images() override { return nullptr; }
  Rollback roll_back(BeforeImages&, Tokens) override { return Rollback::kGivenUp; }
  Keys keys_in(std::string_view frames, Tokens) override {
    Keys keys;
    for (const Token token : tokens_in(frames)) {
      keys.slots.insert(slot_of(token));
      keys.hashes.push_back(token);
    }
    return keys;
  }
  bool undo_flushes(std::string_view, Tokens) override { return true; }
  bool forget_keys(std::string_view frames, Tokens) override {
    for (const Frame& frame : split(frames, 0))
      registers.erase(frame.bytes.substr(0, frame.bytes.find('=')));
    return true;
  }
  size_t apply_copy(std::string_view states, size_t bytes_max) override {
    return apply_committed(states, 0, bytes_max).taken;
  }
  Applied merge(std::string_view frames, const std::set<std::string>& never) {
    Applied applied;
    std::string text(frames);
    keys_.clear();
    for (size_t at = 0; at < text.size();) {
      size_t equals = text.find('=', at);
      size_t sign = text.find('@', at);
      size_t end = text.find(';', at);
      if (end == std::string::npos || sign > end || equals > sign) return {Refusal::kBroken};
      Register reg{std::stoull(text.substr(sign + 1, end - sign - 1)),
                   text.substr(equals + 1, sign - equals - 1)};
      if (reg.stamp > latest_accepted) return {Refusal::kTooEarly};
      std::string key = text.substr(at, equals - at);
      if (never.contains(key)) {
        if (&never == &refused) return {Refusal::kBroken};
        applied.passed_over = true;
        at = end + 1;
        continue;
      }
      if (away.contains(key)) {
        applied.refusal = Refusal::kNotYet;
        applied.taken = at;
        return applied;
      }
      if (&never == &refused && patched.contains(key)) {
        applied.to_pull.emplace_back(0, key);
        if (std::exchange(waits_after_patch, false)) {
          skipped_ = patched.extract(key).value();
          applied.refusal = Refusal::kNotYet;
          return applied;
        }
        at = end + 1;
        continue;
      }
      if (&never == &refused && std::exchange(skipped_, {}) == key) return applied;
      Register& own = registers[key];
      if (reg.stamp > own.stamp) own = reg;
      last_ = std::max(last_, reg.stamp);
      keys_.push_back(frames.substr(at, key.size()));
      at = end + 1;
    }
    applied.keys = keys_;
    return applied;
  }
  // A register without a value is a tombstone.
  Version version(const RequestKey& key, bool tombstones) override {
    const Register& own = registers[key.name];
    return {own.value.empty() && !tombstones ? 0 : own.stamp, 0};
  }
  Exported export_rest(const RequestKey& key, Stamp, HistoryPlace* place,
                       std::string* frames) override {
    if (huge.contains(key.name)) return Exported::kTooLarge;
    *place = {};
    if (away.contains(key.name)) return Exported::kNotYet;
    *frames += frame_of(key.name, registers[key.name]);
    return Exported::kDone;
  }
  Applied apply_rest(const RequestKey& key, NodeIndex, HistoryPlace, uint32_t,
                     std::string_view frames) override {
    if (!needed_whole.contains(key.name)) return apply_state(frames);
    Applied applied;
    applied.to_pull.emplace_back(0, key.name);
    return applied;
  }
  SlotDigest digest(SlotIndex slot, TokenRange, bool) override {
    SlotDigest digest;
    for (const auto& [key, reg] : registers) {
      if (slot_of(token_of(key, 0)) == slot) digest.live.low += reg.stamp;
    }
    return digest;
  }
  uint64_t list(SlotIndex slot, TokenRange, ListPage page, std::vector<KeyDigest>* keys) override {
    for (const auto& [key, reg] : registers) {
      Token token = token_of(key, 0);
      if (slot_of(token) == slot && token >= page.first_hash)
        keys->push_back({token, {reg.stamp, 0}});
    }
    if (keys->size() <= page.keys_max) return 0;
    std::ranges::sort(*keys, {}, &KeyDigest::hash);
    const uint64_t next = (*keys)[page.keys_max].hash;
    keys->resize(page.keys_max);
    return next;
  }
  void list_same(SlotIndex slot, TokenRange, bool, std::span<const ListedKey>,
                 std::vector<KeyDigest>* keys) override {
    (void)list(slot, {}, {}, keys);
  }
  size_t export_hashes(SlotIndex, TokenRange, std::span<const uint64_t> hashes, size_t,
                       std::string*, std::string* frames) override {
    for (const auto& [key, reg] : registers) {
      for (uint64_t hash : hashes) {
        if (token_of(key, 0) != hash) continue;
        if (away.contains(key)) return 0;
        *frames += frame_of(key, reg);
      }
    }
    return hashes.size();
  }
  size_t tombstone_keys(SlotIndex) override { return tombstone_count; }
  Stamp watermark() override { return last_; }
  bool observe(Stamp stamp) override {
    if (stamp > latest_accepted) return false;
    last_ = std::max(last_, stamp);
    return true;
  }
  bool drop_until(const DropLimits&, const SlotSet&) override { return true; }
  bool is_crowded() const override { return crowded; }
  Stamp clock() override { return last_; }
  Stamp next_stamp() { return last_ = (last_ / 256 + 1) * 256 + rack_; }

  std::map<std::string, Register> registers;
  int frames_left = -1;                  // Frames to merge in this turn; -1: no limit.
  size_t tombstone_count = 0;            // What tombstone_keys() returns for each slot.
  bool crowded = false;                  // By tombstones.
  Stamp latest_accepted = ~Stamp{0};     // Later stamps are refused, as too far in the future.
  std::set<std::string> away;            // Keys whose values are on disk.
  std::set<std::string> huge;            // Keys that are too large for a comparison.
  std::set<std::string> needed_whole;    // Keys for which a comparison has to ask again.
  std::set<std::string> patched;         // Keys whose writes cannot be merged, only pulled.
  bool waits_after_patch = false;        // The rest of the next such frame is on disk.
  std::set<std::string> unchanged;       // Keys that writes leave as they are.
  std::set<std::string> refused;         // Keys whose writes are refused,
  std::set<std::string> refused_states;  // and whose states are.

 private:
  const uint8_t rack_;
  Stamp last_ = 0;
  std::string skipped_;  // A key to pull is reported only once.
  std::vector<std::string_view> keys_;
};

class SmallRing {
 public:
  // `specs` gives the three nodes other places. `is_durable`: their logs survive start().
  explicit SmallRing(LaneOptions options = {}, std::vector<NodeSpec> specs = {},
                     bool is_durable = false)
      : is_durable_(is_durable) {
    for (auto i = static_cast<uint16_t>(specs.size()); i < kNodes; ++i) {
      specs.push_back({"dc", "r" + std::to_string(i), {0}, "h", static_cast<uint16_t>(i + 1)});
    }
    REQUIRE(Topology::make(specs, &topology).empty());
    for (NodeIndex node = 0; node < kNodes; ++node) {
      stores.push_back(std::make_unique<RegisterStore>(static_cast<uint8_t>(node + 1)));
      start(node, 1, options);
    }
    pass(1000);
    for (const auto& steward : stewards) REQUIRE(steward->own_state() == NodeState::kNormal);
  }

  // Nodes 0 and 1 are the racks of one data center, and node 2 is another.
  static std::vector<NodeSpec> pair_and_far() {
    return {{"dc", "r0", {0}, "h", 1}, {"dc", "r1", {0}, "h", 2}, {"far", "r0", {0}, "h", 3}};
  }
  static std::vector<NodeSpec> three_dcs() {
    return {{"a", "r", {0}, "h", 1}, {"b", "r", {0}, "h", 2}, {"c", "r", {0}, "h", 3}};
  }

  // Begins a process of the node on what its store has. REQUIRES: its links are cut.
  void start(NodeIndex node, uint32_t incarnation, LaneOptions options = {}) {
    lanes[node].reset();
    stewards[node].reset();
    shared_logs[node] = std::make_unique<SharedLogs>(1, is_durable_);
    stewards[node] = std::make_unique<Steward>(topology, node, incarnation, StewardOptions{},
                                               *stores[node], *shared_logs[node]);
    if (is_durable_) stewards[node]->use_disk(disks[node], disks[node].stored());
    options.log_disk = &logs[node];
    lanes[node] =
        std::make_unique<Lane>(topology, Identity{"ring", 0, node, incarnation, 1}, uint16_t{0},
                               options, *stores[node], *shared_logs[node], stewards[node].get());
  }

  void pass(int64_t ms) {
    for (int64_t spent = 0; spent < ms; spent += 10) {
      now.mono_us += 10 * kMicrosPerMs;
      now.unix_ms += 10;
      for (const auto& lane : lanes) lane->handle_timeout(now);
      settle();
    }
  }
  // Delivers everything, except on links that are held.
  void settle() {
    for (bool busy = true; busy;) {
      busy = false;
      for (NodeIndex node = 0; node < kNodes; ++node) busy = settle(node) || busy;
    }
  }
  // Holds back what one node sends to another until release().
  void hold(NodeIndex from, NodeIndex to) { held_links_.insert({from, to}); }
  void release() {
    held_links_.clear();
    for (auto& [link, bytes] : std::exchange(held_, {})) carry(link.first, link.second, bytes);
    settle();
  }
  // Delivers what is held from one node to another. What follows from it is held again.
  void deliver(NodeIndex from, NodeIndex to) {
    for (auto& [link, bytes] : held_) {
      if (link.first != from || receiver_of(link.second) != to) continue;
      carry(from, link.second, std::exchange(bytes, {}));
    }
    settle();
  }
  // Lets time pass in which no node does anything.
  void skip(int64_t us) {
    now.mono_us += us;
    now.unix_ms += us / kMicrosPerMs;
  }
  // Brings all values of the node back into memory, while others leave.
  void bring_back(NodeIndex node, std::set<std::string> leaving = {}) {
    stores[node]->away = std::move(leaving);
    for (const auto& [link, bytes] : std::map(unread_)) {
      bool is_own = link.second >= 100 && (link.second - 100) / 10 == node;
      if (is_own || link.second == node) carry(link.first, link.second, {});
    }
    settle();
  }
  // What is held is lost. REQUIRES: those links are cut.
  void drop_held() {
    held_links_.clear();
    held_.clear();
  }
  // Closes the link that `from` has dialed, and refuses new ones.
  void bar(NodeIndex from, NodeIndex to) {
    lanes[from]->link_closed(now, to);
    lanes[to]->accepted_closed(link_of(from, to));
    cut_.insert({from, to});
  }
  void cut(NodeIndex a, NodeIndex b) {
    bar(a, b);
    bar(b, a);
  }
  void join(NodeIndex a, NodeIndex b) {
    cut_.erase({a, b});
    cut_.erase({b, a});
  }

  // Whether the node has yet to pull a key of which it could not merge a write of that one.
  [[nodiscard]] bool lacks_any(NodeIndex node, NodeIndex writer) const {
    return lanes[node]->coordinator().lacking().oldest(writer) != LackingKeys::kNoWrite;
  }

  // Begins a request. Its answer goes to `answers`: the digit of the outcome, and the bytes.
  void begin(NodeIndex node, const std::string& command, Level level, bool repeatable = false,
             NodeIndex only_node = kNoNode) {
    answers.clear();
    Request request;
    request.id = 1;
    request.write = !command.ends_with('?');
    request.repeatable = repeatable;
    request.is_withdrawable = are_withdrawable;
    request.level = level;
    request.only_node = only_node;
    request.deadline_us = now.mono_us + timeout_ms * kMicrosPerMs;
    std::string key = command.substr(0, command.find_first_of("=?"));
    request.keys.push_back({0, key, token_of(key, 0)});
    for (const std::string& more : more_keys) request.keys.push_back({0, more, token_of(more, 0)});
    request.command = command;
    lanes[node]->begin(now, std::move(request));
    settle();
  }
  std::string ask(NodeIndex node, const std::string& command, Level level) {
    begin(node, command, level);
    return answers.empty() ? "nothing" : answers.front();
  }

  // The number of the link that `from` dialed to `to`.
  static LinkId link_of(NodeIndex from, NodeIndex to) { return 100 + from * 10u + to; }

  static constexpr NodeIndex kNodes = 3;
  Topology topology;
  Now now{1'000'000, 1'800'000'000'000};
  std::array<ModelLogDisk, kNodes> logs;
  std::array<ModelRaftDisk, kNodes> disks;
  std::vector<std::unique_ptr<RegisterStore>> stores;
  std::array<std::unique_ptr<SharedLogs>, kNodes> shared_logs;
  std::array<std::unique_ptr<Steward>, kNodes> stewards;
  std::array<std::unique_ptr<Lane>, kNodes> lanes;
  int64_t timeout_ms = 500;
  bool are_withdrawable = true;
  std::vector<std::string> more_keys;  // Of every request.
  std::vector<std::string> answers;
  std::vector<std::string> heard;  // Node, channel and message of what others published.
  std::function<std::string(NodeIndex, const Outbox::Run&)> on_run;  // In place of the store.
  std::function<void(Outbox::Answer&)> on_answer;

 private:
  void carry(NodeIndex from, LinkId link, const std::string& bytes) {
    std::string& unread = unread_[{from, link}];
    unread += bytes;
    bool is_held = false;
    if (link >= 100) {
      Lane& lane = *lanes[(link - 100) / 10];
      unread.erase(0, lane.received(now, from, unread));
      is_held = lane.is_held(from);
    } else {
      LinkId id = link_of(from, static_cast<NodeIndex>(link));
      unread.erase(0, lanes[link]->accepted(now, id, unread));
      is_held = lanes[link]->is_held_accepted(id);
    }
    REQUIRE((unread.empty() || is_held));
  }
  // `link` is the peer's number on a link that the sender dialed, else the number of an accepted
  // link.
  static NodeIndex receiver_of(LinkId link) {
    return static_cast<NodeIndex>(link >= 100 ? (link - 100) / 10 : link);
  }
  void send(NodeIndex from, LinkId link, const std::string& bytes) {
    if (bytes.empty()) return;
    if (held_links_.contains({from, receiver_of(link)})) {
      held_[{from, link}] += bytes;
    } else {
      carry(from, link, bytes);
    }
  }
  bool settle(NodeIndex node) {
    disks[node].put_ahead(*shared_logs[node]);
    Outbox box = std::exchange(lanes[node]->drain(now), {});
    for (const auto& [peer, address] : box.dials) {
      if (cut_.contains({node, peer})) {
        lanes[node]->dial_failed(now, peer);
        continue;
      }
      lanes[peer]->accepted_from(link_of(node, peer), {});
      lanes[node]->dialed(now, peer);
    }
    for (auto& [peer, bytes] : box.to_nodes) send(node, peer, bytes);
    for (auto& [link, bytes] : box.to_links) send(node, link, bytes);
    for (const Outbox::Run& run : box.runs) {
      lanes[node]->ran(now, run.run,
                       on_run ? Coordinator::Ran{on_run(node, run)} : stores[node]->run(run));
    }
    for (Outbox::Answer& answer : box.answers) {
      answers.push_back(std::to_string(static_cast<int>(answer.outcome)) + " " + answer.bytes);
      if (on_answer) on_answer(answer);
    }
    for (const Outbox::Publication& each : box.publications) {
      heard.push_back(std::to_string(node) + " " + each.channel + " " + each.message);
    }
    for (const Note& note : box.notes) {
      lanes[node]->handle_note(now, note);
      stewards[node]->handle_note(note);
    }
    return !box.empty();
  }

  const bool is_durable_;
  std::set<std::pair<NodeIndex, NodeIndex>> held_links_;
  std::map<std::pair<NodeIndex, LinkId>, std::string> held_;
  std::set<std::pair<NodeIndex, NodeIndex>> cut_;
  std::map<std::pair<NodeIndex, LinkId>, std::string> unread_;
};

}  // namespace dyno
