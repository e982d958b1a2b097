// SPDX-License-Identifier: Apache-2.0
//
// What the parts of src/routing stand on, at node 0 of a SmallRing: clients without sockets, and
// the parts that all others use. Requests travel through real lanes; the test says what their
// commands reply. The ring's levels are DC_ONE.
#pragma once

#include <doctest/doctest.h>

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/replica/replica.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/in_flight_requests.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"
#include "tests/support/small_ring.h"

namespace dyno {

// A thread on which nothing but routing happens.
class TestHome final : public ClientHome {
 public:
  Client& connect() {
    auto client = std::make_unique<Client>(*this, -1, "", "", false);
    client->id = ++last_id_;
    client->authenticated = true;
    return *(clients_[last_id_] = std::move(client));
  }
  void disconnect(const Client& client) { clients_.erase(uint64_t{client.id}); }
  // Waits for the one task that another thread posts, and runs it.
  void run_posted() { posted_.get_future().get()(); }

  void post(std::function<void()> task) override { posted_.set_value(std::move(task)); }
  Client* find_client(uint64_t id) override {
    on_find();
    return clients_.contains(id) ? clients_[id].get() : nullptr;
  }
  void hand_over_pending(uint64_t id) override {
    handed_over.push_back(id);
    Client* client = find_client(id);
    if (client == nullptr) return;
    client->pending.hand_over(&client->out);
    if (client->pending.size() <= client->parked_until) client->parked = false;
  }
  void begin_ring_pop(Client& client) override { client.pops_on_ring = true; }

  std::vector<uint64_t> handed_over;
  std::function<void()> on_find = [] {};

 private:
  static bool unused() {
    FAIL("routing has no use for this");
    return false;
  }
  void reach(uint64_t, Act) override { unused(); }
  bool try_reach(uint64_t, size_t, Act) override { return unused(); }
  void close_client(uint64_t, CloseReason) override { unused(); }
  void judge_listener(uint64_t) override { unused(); }
  void kill(const ClientFacts&) override { unused(); }
  bool unblock(const ClientFacts&, Unblocking) override { return unused(); }
  bool deliver(std::shared_ptr<const Publication>, std::vector<uint64_t>) override {
    return unused();
  }
  bool show(uint64_t, std::string) override { return unused(); }
  bool is_late() const override { return unused(); }
  void send_message(Client&, std::string_view) override { unused(); }

  std::map<uint64_t, std::unique_ptr<Client>> clients_;
  uint64_t last_id_ = 0;
  std::promise<std::function<void()>> posted_;
};

// What node 0 believes, as far as the test has not changed it.
class TestRingState final : public RingState {
 public:
  explicit TestRingState(const SmallRing& ring)
      : seen(*ring.stewards[0]->view()), topology_(ring.topology) {
    for (NodeIndex node = 0; node < SmallRing::kNodes; ++node) probes_.push_back(key_of(node, "p"));
    // These are by the ring's virtual clock, and routing reads the real one.
    for (View::NodeView& node : seen.nodes) node.complete = node.survives = 0;
  }

  // A key that the node owns.
  [[nodiscard]] std::string key_of(NodeIndex node, std::string name = "k") const {
    while (!topology_.owns(node, token_of(name, 0))) name += name.back();
    return name;
  }

  SharedTopology topology() const override { return seen.epoch; }
  NodeIndex self() const override { return 0; }
  SharedView view() const override { return std::make_shared<View>(seen); }
  std::string probe_of(NodeIndex node) const override { return probes_[node]; }
  RackSet racks_with(Stamp) const override { return racks_with_own_writes; }
  std::vector<PeerAddress> addresses() const override { return {}; }
  std::shared_ptr<const ClusterMap> cluster_map() const override { return nullptr; }

  View seen;
  RackSet racks_with_own_writes;

 private:
  const Topology& topology_;
  std::vector<std::string> probes_;
};

// A command as a client sends it.
struct TestCommand {
  TestCommand(const CommandTable& commands, std::string_view line) {
    REQUIRE(split_words(line, &words));
    args.assign(words.begin(), words.end());
    append_request(&bytes, args);
    spec = commands.find(args);
    if (spec != nullptr) REQUIRE(CommandTable::key_indexes(*spec, args, &indexes));
    for (int at : indexes) tokens.push_back(token_of(args[static_cast<size_t>(at)], 0));
  }
  TestCommand(const TestCommand&) = delete;
  TestCommand& operator=(const TestCommand&) = delete;

  std::vector<std::string> words;
  std::vector<std::string_view> args;
  std::string bytes;
  const CommandSpec* spec = nullptr;  // Null unless the engine has the command.
  std::vector<int> indexes;
  std::vector<Token> tokens;
};

struct RoutingRig {
  enum class Shape : uint8_t {
    kDividedRack,  // Nodes 0 and 1 share rack 1; node 2 is rack 2.
    kWholeRacks,   // Each node is a rack.
  };
  using Lines = std::vector<std::string>;

  explicit RoutingRig(Shape shape = Shape::kDividedRack)
      : ring({}, shape == Shape::kWholeRacks
                     ? std::vector<NodeSpec>{}
                     : std::vector<NodeSpec>{{"dc", "r0", {0}, "h", 1},
                                             {"dc", "r0", {Token{1} << 31}, "h", 2},
                                             {"dc", "r1", {0}, "h", 3}}) {
    config.ring.levels.read.set(Level::kDcOne, 1);
    config.ring.levels.write.set(Level::kDcOne, 1);
    config.ring.timeout_ms = 600'000;
    config.ring.pending_bytes_max = 1 << 20;
    ring.on_run = [this](NodeIndex node, const Outbox::Run& run) { return run_at(node, run); };
    ring.on_answer = [this](Outbox::Answer& answer) { in_flight.answer(answer, monotonic_us()); };
  }

  [[nodiscard]] TestCommand command(std::string_view line) const { return {*commands, line}; }
  // The command as a request at DC_ONE.
  [[nodiscard]] RoutedRequest request(std::string_view line) const {
    const TestCommand sent = command(line);
    const bool write = (sent.spec->flags & kWrite) != 0;
    RoutedRequest routed{.write = write, .only_reads = !write};
    routed.add_keys(*sent.spec, sent.args, sent.indexes, sent.tokens, 0);
    routed.add_command(client, *sent.spec, sent.args, sent.bytes);
    return routed;
  }
  // Lets the ring answer all that has begun, and returns what `client` receives.
  std::string turn() {
    ring.settle();
    replies.flush();
    return received(client);
  }
  static std::string received(Client& receiver) {
    std::string bytes(receiver.out.view());
    receiver.out.consume(bytes.size());
    return bytes;
  }
  // Runs a command on node 0, as the network thread does after Take::kHere.
  std::string run_here(std::string_view line) {
    ByteBuffer buffer;
    Reply reply(&buffer, client.protocol);
    executor.run(client, command(line).args, reply, unix_time_ms());
    return std::string(buffer.view());
  }

  SmallRing ring;
  TestRingState state{ring};
  Lane& lane = *ring.lanes[0];
  const std::string here = state.key_of(0, "a");
  const std::string there = state.key_of(1, "b");
  Config config;
  Limits limits;
  Keyspace keyspace{0};
  std::shared_ptr<const CommandTable> commands = table_of(engine_families_and_scripts());
  Executor executor{keyspace, *commands, limits};
  Replica replica{executor, 1, 1, 1};
  TestHome home;
  Client& client = home.connect();
  RoutePlanner planner{state, lane, keyspace, config.ring.levels};
  ClientWriters writers{state, lane, replica.clock()};
  ClientReplies replies{home, planner};
  InFlightRequests in_flight{lane, config, replies, writers};

  // The reply of a node to a command, whose words are joined by spaces.
  std::function<std::string(NodeIndex, const std::string&)> respond =
      [](NodeIndex, const std::string&) { return "+OK\r\n"; };
  Lines ran;  // For each request its node and its commands: "1: SET a 1; GET a".

 private:
  std::string run_at(NodeIndex node, const Outbox::Run& run) {
    std::string all;
    std::string reply;
    for (std::string_view rest = run.command; !rest.empty(); rest.remove_prefix(reply_size(rest))) {
      std::string line;
      for (const std::string& word : elements_of(std::string(rest.substr(0, reply_size(rest))))) {
        line += (line.empty() ? "" : " ") + word;
      }
      all += (all.empty() ? "" : "; ") + line;
      reply += respond(node, line);
    }
    ran.push_back(std::to_string(node) + ": " + all);
    return reply;
  }
};

}  // namespace dyno
