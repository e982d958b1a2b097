// SPDX-License-Identifier: Apache-2.0
//
// WATCH and EXEC on keys of other nodes.
#include "src/routing/transactions/transaction_router.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::transaction_router_test {

namespace {

struct Rig : RoutingRig {
  Take exec(const Lines& lines) {
    REQUIRE(run_here("MULTI") == "+OK\r\n");
    for (const std::string& line : lines) REQUIRE(run_here(line) == "+QUEUED\r\n");
    return transactions.take_exec(client, std::vector<std::string_view>{"EXEC"});
  }
  std::string watch(const std::string& version) {
    respond = [version](NodeIndex, const std::string&) { return version; };
    REQUIRE(transactions.take_watch(client, command("WATCH " + there).args) == Take::kTaken);
    return turn();
  }

  SpecialCommands specials{*commands};
  TransactionRouter transactions{state, executor, replica, specials, planner, replies, in_flight};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "a transaction on this node's keys is left to the executor") {
  CHECK(exec({"GET " + here}) == Take::kHere);
  CHECK(run_here("EXEC") == "*1\r\n$-1\r\n");
}

TEST_CASE_FIXTURE(Rig, "a transaction goes to its owner as a whole") {
  respond = [](NodeIndex, const std::string& line) { return line == "EXEC" ? "*1\r\n:1\r\n" : ""; };
  CHECK(exec({"INCR " + there}) == Take::kTaken);
  CHECK(!client.in_multi);
  CHECK(turn() == "*1\r\n:1\r\n");
  CHECK(ran == Lines{"1: MULTI; INCR " + there + "; EXEC"});
}

TEST_CASE_FIXTURE(Rig, "a transaction that needs several nodes runs nowhere") {
  CHECK(exec({"INCR " + here, "INCR " + there}) == Take::kTaken);
  CHECK(turn().starts_with("-CROSSSLOT"));
  CHECK(exec({"KEYS *"}) == Take::kTaken);
  CHECK(turn() == "-EXECABORT Transaction discarded because of: KEYS needs other nodes\r\n");
  CHECK(ran.empty());
}

TEST_CASE_FIXTURE(Rig, "EXEC carries the version that WATCH has got from the owner") {
  CHECK(watch(bulk_reply("7 8")) == "+OK\r\n");
  SessionFacts facts;
  ring.on_run = [&](NodeIndex, const Outbox::Run& run) {
    facts = decode_session_facts(run.context).value_or(SessionFacts{});
    return "*-1\r\n";
  };
  CHECK(exec({"INCR " + there}) == Take::kTaken);
  CHECK(turn() == "*-1\r\n");
  REQUIRE(facts.watched.size() == 1);
  CHECK(facts.watched[0].version == Version{7, 8});
  CHECK(client.remote_watches.empty());
}

TEST_CASE_FIXTURE(Rig, "a transaction after a WATCH that has failed is discarded") {
  CHECK(watch("-TRYAGAIN later\r\n") == "-TRYAGAIN later\r\n");
  CHECK(exec({"INCR " + there}) == Take::kTaken);
  CHECK(turn().ends_with("a WATCH has failed\r\n"));
}

}  // namespace dyno::transaction_router_test
