// SPDX-License-Identifier: Apache-2.0
//
// A request on its way to the ring, and how a client's command becomes one that any node can run.
// Nodes do not share scripts, so a script that is forwarded takes its text along.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"
#include "ring/core/machine.h"
#include "ring/core/request.h"
#include "src/peers/serving/session_facts.h"

namespace dyno {

struct Script;
struct Session;

struct RoutedRequest {
  enum class Kind : uint8_t {
    kCommand,     // As a write, it runs once at most.
    kRepeatable,  // Even as a write, it may go on to another node when its outcome is unknown.
    kPop,         // It may take an element or wait for one, and is withdrawn if its client goes.
    kInquiry,     // Repeatable, and about the node itself: see Request::is_inquiry.
  };

  // Adds all keys that a command in this database touches. `tokens` are those of `indexes`.
  void add_keys(const CommandSpec& spec, Args args, std::span<const int> indexes,
                std::span<const Token> tokens, int db);
  // Adds the command itself. `bytes` is the request as it was sent, or empty.
  void add_command(const Session& session, const CommandSpec& spec, Args args,
                   std::string_view bytes);

  std::vector<RequestKey> keys;
  std::string command;
  SessionFacts facts;
  Level level = Level::kDcOne;
  bool write = false;          // It goes where a write would run,
  bool only_reads = false;     // even if it changes nothing there.
  bool may_use_lease = false;  // See Request.
  Kind kind = Kind::kCommand;
  // How long the command may take beyond ring.timeout; kNever: it has no deadline.
  int64_t blocks_us = 0;
};

// Like a write, PUBLISH must not run twice.
[[nodiscard]] inline bool is_read_only(const CommandSpec& spec) {
  return (spec.flags & (kWrite | kPubSub)) == 0;
}
// It runs by steps, wherever its own keys are.
[[nodiscard]] inline bool follows_links(const CommandSpec& spec, Args args) {
  return spec.follows_links != nullptr && spec.follows_links(args);
}
// As an MSET whose last value is missing: it fails on any node, and touches no key.
[[nodiscard]] inline bool lacks_last_value(const CommandSpec& spec, Args args) {
  return spec.keys.step > 1 && (args.size() - 1) % static_cast<size_t>(spec.keys.step) != 0;
}
// Whether the command may name a key of another database.
[[nodiscard]] inline bool may_change_db(const CommandSpec& spec) {
  return spec.name == "MOVE" || spec.name == "COPY";
}

// Appends a request in a form that any node can run: a script that this node knows is sent as
// text, unless it is among `sent`.
using SentScripts = std::set<std::shared_ptr<const Script>>;
void append_for_others(std::string* out, Args args, SentScripts* sent = nullptr);

}  // namespace dyno
