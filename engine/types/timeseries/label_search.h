// SPDX-License-Identifier: Apache-2.0
//
// A query by label, as rounds in which every node of a rack answers for its own series. A single
// node asks itself. Each round is a command:
//
//   TS._PART SOURCES "" command...      for LATEST: each match that has a source, with its name
//   TS._PART OPEN pairs command...      each of those sources, with what its rule makes so far
//   TS._PART ROWS latest command...     each match, with its labels and its Rows
//
// The reply is an array of keys, each followed by bytes. Whoever has asked checks the permissions,
// sorts, groups and answers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/context.h"
#include "engine/types/timeseries/label_query.h"

namespace dyno::timeseries {

// Two texts; and a list of them, as the argument of a round.
struct NamedBytes {
  std::string name;
  std::string bytes;

  void visit(auto& codec) { codec(name, bytes); }
};
struct RoundArgument {
  std::vector<NamedBytes> all;

  void visit(auto& codec) { codec(all); }
};

class LabelSearch {
 public:
  // The table of commands must outlive this.
  LabelSearch(const CommandSpec& spec, Args args, const Limits& limits);
  LabelSearch(const LabelSearch&) = delete;
  LabelSearch& operator=(const LabelSearch&) = delete;

  [[nodiscard]] bool is_done() const { return round_ == Round::kDone; }
  // These two REQUIRE that it is not. The words are valid until take().
  [[nodiscard]] std::vector<std::string_view> request() const;
  // The replies of all nodes. Any error ends the search.
  void take(const std::vector<std::string>& replies);
  // The reply, in RESP. REQUIRES: is_done().
  [[nodiscard]] std::string reply_for(const Session& session, int protocol);

 private:
  enum class Round : uint8_t { kSources, kOpen, kRows, kDone };

  void fail(Error error);

  const CommandSpec& spec_;
  const uint64_t values_max_;
  const std::vector<std::string> storage_;
  const std::vector<std::string_view> args_;
  LabelQuery query_;
  Round round_ = Round::kRows;
  std::string argument_;
  std::vector<NamedBytes> found_;
  std::string error_;  // In RESP.
};

}  // namespace dyno::timeseries
