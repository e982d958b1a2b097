// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/ring_snapshot.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/words.h"
#include "ring/coordinator/error_replies.h"
#include "ring/transactions/transaction.h"
#include "src/peers/serving/request_text.h"
#include "src/storage/snapshot_part.h"

namespace dyno {
namespace {

// Errors are in RESP.
class RingSnapshot : public std::enable_shared_from_this<RingSnapshot> {
 public:
  RingSnapshot(const RingSnapshotContext& context, Client& client, std::string_view name);

  void begin();

 private:
  using Step = SnapshotPart::Step;
  using Next = void (RingSnapshot::*)();
  using Replies = std::vector<std::string>;

  // How long the first attempt may hold writers up before the parts freeze. Each further one has
  // twice as long, up to half of ring.timeout.
  static constexpr int64_t kFirstHoldUs = 250 * kMicrosPerMs;
  // In ring.timeout: for the rack to catch up, and again for all attempts.
  static constexpr int64_t kPatienceTimeouts = 5;
  static constexpr std::string_view kRackLags = "this rack does not get the others' writes in time";

  // The stages, in their order.
  void catch_up();
  void lock_leaders();
  void lock_nodes();
  void freeze();
  void unlock();
  void keep();
  void succeed();

  void try_again(std::string_view why);
  void fail(const std::string& error);
  void drop_parts(const std::string& error, int64_t since_us);
  // Releases the locks. Callbacks that were made by guarded() until now do nothing.
  void end_attempt();
  [[nodiscard]] auto guarded(auto call) {
    return [self = shared_from_this(), attempt = attempt_, call](const auto&... results) {
      if (self->attempt_ == attempt) call(results...);
    };
  }

  void ask_parts(std::string_view verb, InFlightRequests::AllThen then);
  void await_parts(Step step, Next next, int64_t since_us);
  void remind_parts();
  void await_rack(int64_t timeout_us, ReplicaWaits::Awaited then);

  // Why there can be no snapshot at present; empty if there can.
  [[nodiscard]] std::string obstacle() const;
  [[nodiscard]] std::string error_of_parts(const Replies& replies) const;
  [[nodiscard]] std::vector<RequestKey> keys_of_groups() const;
  [[nodiscard]] RequestKey key_of(NodeIndex node) const;
  [[nodiscard]] std::string address_of(NodeIndex node) const {
    return context_.ring.addresses()[node].text();
  }
  [[nodiscard]] static std::vector<NodeIndex> writers_in(const View& view);
  // Nobody can have written but the nodes that are locked.
  [[nodiscard]] bool has_same_writers() const;
  [[nodiscard]] int64_t now_us() const { return context_.host.now().mono_us; }
  [[nodiscard]] int64_t next_poll_us(int64_t since_us) const;
  [[nodiscard]] static std::string passing_error(std::string_view why) {
    return resp_error("TRYAGAIN the snapshot failed: " + std::string(why));
  }

  const RingSnapshotContext context_;
  const uint64_t client_;
  const ReplyPlace place_;
  const std::string name_;
  const Level level_;
  const int64_t timeout_us_;
  const uint32_t epoch_;
  const std::vector<NodeIndex> rack_;
  std::string id_;
  std::string manifest_;
  Replies paths_;  // By node of the rack.
  Step asked_ = Step::kBegin;
  bool has_ended_ = false;
  int64_t gives_up_us_ = kNever;
  int64_t hold_us_;

  uint64_t attempt_ = 0;
  std::shared_ptr<Transaction> transaction_;
  SharedView locked_view_;
  int64_t freezes_by_us_ = 0;
};

Level level_of_snapshot(const RoutePlanner& planner, const Client& client) {
  const Level level = planner.level_of(client, /*write=*/true);
  return planner.rule(level).awaits_other_dcs ? Level::kDcQuorum : level;
}

RingSnapshot::RingSnapshot(const RingSnapshotContext& context, Client& client,
                           std::string_view name)
    : context_(context),
      client_(client.id),
      place_(context.replies.add_place(client, false, {})),
      name_(name),
      level_(level_of_snapshot(context.planner, client)),
      timeout_us_(context.host.timeout_us()),
      epoch_(context.planner.topology().epoch()),
      rack_(context.planner.own_rack().begin(), context.planner.own_rack().end()),
      hold_us_(std::min(kFirstHoldUs, timeout_us_ / 2)) {
  const TransactionId id = context.host.next_id();
  id_ = std::to_string(id.process) + "-" + std::to_string(id.number);
  manifest_ =
      "name " + name_ + "\ntime " + std::to_string(context.host.now().unix_ms / 1000) + "\n";
  for (const NodeIndex node : rack_) manifest_ += "node " + address_of(node) + "\n";
}

// --- The stages ---------------------------------------------------------------------------------

void RingSnapshot::begin() {
  if (std::string error = obstacle(); !error.empty()) {
    return context_.replies.settle(client_, place_, std::move(error));
  }
  remind_parts();
  ask_parts(SnapshotPart::kVerbs.front(), guarded([this](const Replies& replies) {
              if (const std::string error = error_of_parts(replies); !error.empty()) {
                return fail(error);
              }
              paths_ = replies;
              await_parts(Step::kPrepare, &RingSnapshot::catch_up, now_us());
            }));
}

// No writer waits for what the rack lacks by now.
void RingSnapshot::catch_up() {
  await_rack(kPatienceTimeouts * timeout_us_, guarded([this](bool have_arrived) {
               if (!have_arrived) return fail(passing_error(kRackLags));
               gives_up_us_ = now_us() + kPatienceTimeouts * timeout_us_;
               lock_leaders();
             }));
}

// With a key of each group, the commit shows that the leaders have kept their leases. With the
// turn, other transactions give way.
void RingSnapshot::lock_leaders() {
  if (const std::string error = obstacle(); !error.empty()) return fail(error);
  Transaction::Wish wish{.keys = keys_of_groups()};
  wish.turn = {0, std::string(Transaction::kTurnKey),
               context_.planner.token_of(Transaction::kTurnKey)};
  wish.work = [](const Transaction::Part&) { return Transaction::Work(); };
  transaction_ = std::make_shared<Transaction>(context_.host, level_, 0);
  transaction_->lock(std::move(wish), guarded([this](const std::string& error) {
                       error.empty() ? lock_nodes() : fail(error);
                     }));
}

void RingSnapshot::lock_nodes() {
  locked_view_ = context_.ring.view();
  const Leaders& leaders = *locked_view_->leaders;
  for (size_t i = 0; context_.host.has_leader(level_) && i < leaders.by_group.size(); ++i) {
    const NodeIndex leader = leaders.by_group[i].node;
    const bool serves = leader != kNoNode && locked_view_->nodes[leader].may_write();
    if (!serves && leaders.groups->all()[i].dc == context_.planner.near_dc()) {
      return try_again("some keys have no leader");
    }
  }
  std::vector<Owner> owners;
  for (const NodeIndex node : writers_in(*locked_view_)) owners.push_back({node, key_of(node)});
  // Writers must not time out, and locks without leaders last for ring.timeout.
  freezes_by_us_ = now_us() + timeout_us_ * 3 / 4;
  context_.host.call_at(now_us() + hold_us_, guarded([this] {
                          if (asked_ >= Step::kFreeze) return;
                          try_again("a node, or a transaction, takes too long for ring.timeout");
                        }));
  const auto locked = [this](const std::string& error) {
    if (!error.empty()) return try_again("a node does not grant its lock");
    await_rack(timeout_us_, guarded([this](bool have_arrived) {
                 have_arrived ? freeze() : try_again(kRackLags);
               }));
  };
  transaction_->extend_to_nodes(owners, /*writes=*/false, guarded(locked));
}

void RingSnapshot::freeze() {
  if (!has_same_writers()) return try_again("nodes or leaders keep changing");
  context_.host.call_at(freezes_by_us_, guarded([this] { unlock(); }));
  await_parts(Step::kFreeze, &RingSnapshot::unlock, now_us());
}

void RingSnapshot::unlock() {
  constexpr std::string_view kChanged = "a node or a leader has changed meanwhile";
  if (now_us() >= freezes_by_us_) {
    return fail(passing_error("a node of this rack, or its disk, is too slow for ring.timeout"));
  }
  if (!has_same_writers()) return fail(passing_error(kChanged));
  const std::shared_ptr<Transaction> transaction = transaction_;
  transaction->commit(guarded([this, kChanged](const std::string& error) {
    if (!error.empty()) return fail(passing_error(kChanged));
    end_attempt();
    await_parts(Step::kVerify, &RingSnapshot::keep, now_us());
  }));
}

void RingSnapshot::keep() {
  if (const std::string error = obstacle(); !error.empty()) return fail(error);
  await_parts(Step::kKeep, &RingSnapshot::succeed, now_us());
}

void RingSnapshot::succeed() {
  has_ended_ = true;
  ByteBuffer bytes;
  Reply reply(&bytes);
  reply.array(rack_.size());
  for (size_t i = 0; i < rack_.size(); ++i) {
    reply.array(2);
    reply.bulk(address_of(rack_[i]));
    reply.bulk(bulk_of_reply(paths_[i]).value_or(""));
  }
  context_.replies.settle(client_, place_, std::string(bytes.view()));
}

// --- Failures -----------------------------------------------------------------------------------

void RingSnapshot::end_attempt() {
  ++attempt_;
  if (const auto transaction = std::exchange(transaction_, nullptr)) transaction->release();
}

void RingSnapshot::try_again(std::string_view why) {
  if (now_us() >= gives_up_us_) return fail(passing_error(why));
  end_attempt();
  // The writers get as long as they may have waited.
  context_.host.call_at(now_us() + hold_us_, guarded([this] { lock_leaders(); }));
  hold_us_ = std::min(2 * hold_us_, timeout_us_ / 2);
}

void RingSnapshot::fail(const std::string& error) {
  end_attempt();
  has_ended_ = true;
  drop_parts(error, now_us());
}

// A part that is not reached drops itself, unless it has its name already.
void RingSnapshot::drop_parts(const std::string& error, int64_t since_us) {
  ask_parts(SnapshotPart::kDropVerb, guarded([this, error, since_us](const Replies& replies) {
              const bool is_busy = std::ranges::count(replies, int64_t{0}, integer_of_reply) != 0;
              if (is_busy && now_us() < since_us + timeout_us_) {
                return context_.host.call_at(
                    next_poll_us(since_us),
                    guarded([this, error, since_us] { drop_parts(error, since_us); }));
              }
              std::string text = error.substr(0, error.find('\r'));
              for (size_t i = 0; asked_ == Step::kKeep && i < rack_.size(); ++i) {
                if (integer_of_reply(replies[i]) == 1) continue;
                text += "; delete its part at " + address_of(rack_[i]) + " if that has one";
              }
              context_.replies.settle(client_, place_, text + "\r\n");
            }));
}

// --- The parts ----------------------------------------------------------------------------------

void RingSnapshot::ask_parts(std::string_view verb, InFlightRequests::AllThen then) {
  std::vector<std::string_view> words = {"RING", "SNAPSHOT-PART", verb, id_};
  if (verb == SnapshotPart::kVerbs.front()) words.insert(words.end(), {name_, manifest_});
  std::vector<RoutedRequest> requests;
  for (const NodeIndex node : rack_) {
    RoutedRequest& request = requests.emplace_back();
    request.keys = {key_of(node)};
    request.facts.only_node = node;
    request.kind = RoutedRequest::Kind::kInquiry;
    append_request(&request.command, words);
  }
  context_.in_flight.ask_all(0, std::move(requests), std::move(then));
}

// A reply that waited at the node would also wait for its disk, which takes nothing while it is
// copied. So the parts are polled.
void RingSnapshot::await_parts(Step step, Next next, int64_t since_us) {
  asked_ = step;
  const auto answered = [this, step, next, since_us](const Replies& replies) {
    if (const std::string error = error_of_parts(replies); !error.empty()) return fail(error);
    if (std::ranges::count(replies, int64_t{1}, integer_of_reply) == std::ssize(replies)) {
      return (this->*next)();
    }
    context_.host.call_at(next_poll_us(since_us), guarded([this, step, next, since_us] {
                            await_parts(step, next, since_us);
                          }));
  };
  ask_parts(SnapshotPart::kVerbs.at(static_cast<size_t>(step)), guarded(answered));
}

int64_t RingSnapshot::next_poll_us(int64_t since_us) const {
  constexpr int64_t kLeastUs = 200;
  constexpr int64_t kMostUs = 100 * kMicrosPerMs;
  return now_us() + std::clamp((now_us() - since_us) / 4, kLeastUs, kMostUs);
}

void RingSnapshot::remind_parts() {
  const int64_t pause_us = std::chrono::microseconds(SnapshotPart::kPatience).count() / 10;
  context_.host.call_at(now_us() + pause_us, [self = shared_from_this()] {
    if (self->has_ended_) return;
    self->ask_parts(SnapshotPart::kVerbs[static_cast<size_t>(Step::kPrepare)],
                    [](const Replies&) {});
    self->remind_parts();
  });
}

std::string RingSnapshot::error_of_parts(const Replies& replies) const {
  const auto found = std::ranges::find_if(replies, is_error_reply);
  if (found == replies.end()) return {};
  const std::string error = found->starts_with("-ERR unknown subcommand")
                                ? "-ERR it runs an older release, so upgrade it first\r\n"
                                : *found;
  const NodeIndex node = rack_[static_cast<size_t>(found - replies.begin())];
  const size_t code_size = error.find_first_of(" \r");
  return error.substr(0, code_size) + " the snapshot failed at " + address_of(node) + ":" +
         error.substr(code_size);
}

// --- The ring -----------------------------------------------------------------------------------

void RingSnapshot::await_rack(int64_t timeout_us, ReplicaWaits::Awaited then) {
  const Client* client = context_.replies.find_client(client_);
  if (client == nullptr) return fail(passing_error("the client has gone"));
  const RackNumber rack = context_.planner.topology().node(rack_.front()).rack_number;
  std::vector<NodeIndex> writers = writers_in(*context_.ring.view());
  // The view may be ahead of this lane.
  const size_t known = context_.planner.topology().nodes().size();
  std::erase_if(writers, [known](NodeIndex node) { return node >= known; });
  context_.waits.await_writes(*client, writers, {&rack, 1}, timeout_us / kMicrosPerMs,
                              std::move(then));
}

std::string RingSnapshot::obstacle() const {
  const SharedView view = context_.ring.view();
  if (view->epoch->epoch() != epoch_ || view->epoch->phase() != ChangePhase::kStable) {
    return passing_error("the members of the ring are changing");
  }
  for (const NodeIndex node : rack_) {
    if (view->leaders != nullptr && context_.planner.may_ask(node, /*write=*/false)) continue;
    const View::NodeView& seen = view->nodes[node];
    const std::string_view state = seen.may_read() ? "not reached" : node_state_name(seen.state);
    return resp_error("CLUSTERDOWN the snapshot needs all nodes of this rack, and " +
                      address_of(node) + " is " + std::string(state) +
                      ": send the command to another rack");
  }
  return {};
}

// Only names can be sent. For a group that is too small to be found, has_same_writers() remains.
std::vector<RequestKey> RingSnapshot::keys_of_groups() const {
  constexpr int kNamesMax = 1 << 16;
  const SharedGroups groups = context_.ring.view()->leaders->groups;
  const uint16_t dc = context_.planner.near_dc();
  const auto count = static_cast<size_t>(std::ranges::count(groups->all(), dc, &Group::dc));
  std::vector<bool> has_key(groups->all().size());
  std::vector<RequestKey> keys;
  for (int i = 0; i < kNamesMax && keys.size() < count; ++i) {
    std::string name = "dyno-snapshot-" + std::to_string(i);
    const Token token = context_.planner.token_of(name);
    const size_t group = groups->find(dc, token);
    if (group == Groups::kNone || has_key[group]) continue;
    has_key[group] = true;
    keys.push_back({0, std::move(name), token});
  }
  return keys;
}

RequestKey RingSnapshot::key_of(NodeIndex node) const {
  const std::string probe = context_.ring.probe_of(node);
  return {0, probe, context_.planner.token_of(probe)};
}

std::vector<NodeIndex> RingSnapshot::writers_in(const View& view) {
  std::vector<NodeIndex> writers;
  for (const Topology::Rack& rack : view.epoch->racks()) {
    for (const NodeIndex node : rack.nodes) {
      if (view.nodes[node].may_write()) writers.push_back(node);
    }
  }
  return writers;
}

bool RingSnapshot::has_same_writers() const {
  const View& before = *locked_view_;
  const SharedView now = context_.ring.view();
  const auto is_same_process = [&](NodeIndex node) {
    return before.nodes[node].process() == now->nodes[node].process();
  };
  const auto is_same_leader = [](const Leaders::OfGroup& a, const Leaders::OfGroup& b) {
    return a.node == b.node && a.term == b.term;
  };
  const std::vector<NodeIndex> writers = writers_in(before);
  return obstacle().empty() && writers == writers_in(*now) &&
         std::ranges::all_of(writers, is_same_process) &&
         std::ranges::equal(before.leaders->by_group, now->leaders->by_group, is_same_leader);
}

}  // namespace

Take take_ring_snapshot(const RingSnapshotContext& context, Client& client, Args args) {
  if (args.size() != 4 || !is_word(args[3], "ALL") || !refusal_of_snapshot_name(args[2]).empty()) {
    return Take::kHere;
  }
  std::make_shared<RingSnapshot>(context, client, args[2])->begin();
  hold_pipeline(client);
  return Take::kTaken;
}

}  // namespace dyno
