// SPDX-License-Identifier: Apache-2.0
#include "tests/linearizability/checker.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "tests/linearizability/model.h"
#include "tests/linearizability/reply.h"

namespace dyno::linearizability {
namespace {

// An operation that was not refused, as the search needs it.
struct Candidate {
  const Operation* operation;
  std::vector<Words> commands;
  std::optional<Reply> reply;  // None if the outcome is unknown.
  int64_t end;
  bool is_read = false;
  std::optional<size_t> follows;  // In its connection.
};

using Numbers = std::vector<size_t>;  // Of candidates, ascending.

bool has_number(const Numbers& numbers, size_t number) {
  return std::binary_search(numbers.begin(), numbers.end(), number);
}

void add_number(Numbers& numbers, size_t number) {
  numbers.insert(std::lower_bound(numbers.begin(), numbers.end(), number), number);
}

// The keys after some order of operations, and which of the open ones that order has.
struct Possibility {
  Keys keys;
  Numbers done;
  Numbers unknown;
};

// Leaves out a possibility if another reached the same with only some of its unknown operations:
// that one can do all that this one can.
class Possibilities {
 public:
  bool add(const Possibility& added) {
    std::vector<Numbers>& known = unknown_[{added.done, added.keys}];
    const auto is_within = [](const Numbers& part, const Numbers& whole) {
      return std::includes(whole.begin(), whole.end(), part.begin(), part.end());
    };
    for (const Numbers& other : known) {
      if (is_within(other, added.unknown)) return false;
    }
    std::erase_if(known, [&](const Numbers& other) { return is_within(added.unknown, other); });
    known.push_back(added.unknown);
    return true;
  }

  std::vector<Possibility> all() const {
    std::vector<Possibility> all;
    for (const auto& [reached, ways] : unknown_) {
      for (const Numbers& way : ways) all.push_back({reached.second, reached.first, way});
    }
    return all;
  }

 private:
  std::map<std::pair<Numbers, Keys>, std::vector<Numbers>> unknown_;
};

class OrderSearch {
 public:
  OrderSearch(const std::vector<Candidate>& candidates, uint64_t budget)
      : candidates_(candidates), budget_(budget) {
    for (const Candidate& candidate : candidates) {
      for (const Words& command : candidate.commands) words_.insert(command.begin(), command.end());
    }
  }

  // The candidate at whose end no possibility or no budget was left, if there is one.
  std::optional<size_t> run() {
    std::vector<std::tuple<int64_t, bool, size_t>> events;
    for (size_t number = 0; number < candidates_.size(); ++number) {
      const Candidate& candidate = candidates_[number];
      events.emplace_back(candidate.operation->begin, false, number);
      if (candidate.reply || candidate.end != kNever) {
        events.emplace_back(candidate.end, true, number);
      }
    }
    std::sort(events.begin(), events.end());
    for (const auto& [time, is_end, number] : events) {
      if (is_end) {
        close(number);
        if (possible_.empty() || is_spent()) return number;
      } else {
        add_number(open_, number);
      }
    }
    return std::nullopt;
  }

  bool is_spent() const { return tried_ > budget_; }

 private:
  // Operations are put off as long as possible: until one ends that may need them before it.
  void close(size_t ending) {
    // By their number of unknown operations, so that those that are left out come last.
    std::multimap<size_t, Possibility> waiting;
    for (Possibility& each : possible_) waiting.emplace(each.unknown.size(), std::move(each));
    const Numbers writes = open_writes();
    Possibilities visited;
    Possibilities after;
    while (!waiting.empty() && !is_spent()) {
      Possibility from = std::move(waiting.extract(waiting.begin()).mapped());
      take_reads(from);
      if (std::erase(from.done, ending) + std::erase(from.unknown, ending) != 0) {
        after.add(from);
        continue;
      }
      if (!visited.add(from)) continue;
      if (!candidates_[ending].reply) after.add(from);
      for (Possibility& next : successors(from, writes)) {
        waiting.emplace(next.unknown.size(), std::move(next));
      }
    }
    possible_ = after.all();
    std::erase(open_, ending);
  }

  // Those that end first come first.
  Numbers open_writes() const {
    Numbers writes = open_;
    std::erase_if(writes, [&](size_t number) { return candidates_[number].is_read; });
    std::sort(writes.begin(), writes.end(), [&](size_t left, size_t right) {
      return std::pair(candidates_[left].end, left) < std::pair(candidates_[right].end, right);
    });
    return writes;
  }

  bool is_due(const Possibility& from, size_t number) const {
    if (has_number(from.done, number) || has_number(from.unknown, number)) return false;
    const std::optional<size_t> follows = candidates_[number].follows;
    return !follows || !has_number(open_, *follows) || has_number(from.done, *follows);
  }

  // A read that fits now loses nothing by coming now.
  void take_reads(Possibility& from) {
    for (const size_t number : open_) {
      const Candidate& candidate = candidates_[number];
      if (!candidate.is_read || !is_due(from, number)) continue;
      ++tried_;
      Keys keys = from.keys;
      if (run_commands(keys, candidate.commands, &*candidate.reply)) add_number(from.done, number);
    }
  }

  std::vector<Possibility> successors(const Possibility& from, const Numbers& writes) {
    std::vector<Possibility> found;
    std::set<std::vector<Words>> unknown;  // Of equal ones, that which ends first will do.
    for (const size_t number : writes) {
      const Candidate& candidate = candidates_[number];
      if (!is_due(from, number)) continue;
      if (!candidate.reply && !unknown.insert(candidate.commands).second) continue;
      ++tried_;
      Possibility next = from;
      const Reply* seen = candidate.reply ? &*candidate.reply : nullptr;
      if (!run_commands(next.keys, candidate.commands, seen)) continue;
      forget_unnamed(next.keys, words_);
      if (!candidate.reply && next.keys == from.keys) continue;
      add_number(candidate.reply ? next.done : next.unknown, number);
      found.push_back(std::move(next));
    }
    return found;
  }

  const std::vector<Candidate>& candidates_;
  const uint64_t budget_;
  std::set<std::string> words_;
  uint64_t tried_ = 0;
  Numbers open_;
  std::vector<Possibility> possible_{1};
};

void note_shown(const Reply& reply, int64_t end, std::map<std::string, int64_t>& shown) {
  if (reply.kind == Reply::Kind::kText) {
    int64_t& first = shown.try_emplace(reply.text, end).first->second;
    first = std::min(first, end);
  }
  for (const Reply& item : reply.items) note_shown(item, end, shown);
}

// Makes operations of unknown outcome cheaper, by a value that only one of them has. If a reply
// shows it, the operation ends with that reply. If none does, it is as good as any other such one.
void narrow_unknown(std::vector<Candidate>& candidates) {
  std::map<std::string, size_t> uses;
  std::map<std::string, int64_t> shown;
  for (const Candidate& candidate : candidates) {
    for (const Words& command : candidate.commands) {
      for (const std::string& word : command) ++uses[word];
    }
    if (candidate.reply) note_shown(*candidate.reply, candidate.end, shown);
  }
  std::string unseen = "?";
  while (uses.contains(unseen) || shown.contains(unseen)) unseen += '?';
  for (Candidate& candidate : candidates) {
    if (candidate.reply) continue;
    for (Words& command : candidate.commands) {
      const size_t at = stored_at(command);
      std::string& value = command[at];
      // The server makes up numbers, ids and "OK" by itself.
      const bool is_own = value != "OK" && value.find_first_not_of("-0123456789") != value.npos;
      if (at == 0 || !is_own || uses[value] != 1) continue;
      if (const auto found = shown.find(value); found != shown.end()) {
        candidate.end = std::clamp(found->second, candidate.operation->begin, candidate.end);
      } else {
        value = unseen;
      }
    }
  }
}

std::string line_of(const Operation& operation) {
  std::string line = std::to_string(operation.begin) + "..";
  if (operation.end != kNever) line += std::to_string(operation.end);
  line += " connection " + std::to_string(operation.connection) + ":";
  for (const Words& command : operation.commands) {
    for (const std::string& word : command) line += " " + word;
    line += ";";
  }
  if (operation.outcome == Outcome::kRefused) line += " refused";
  if (operation.outcome == Outcome::kUnknown) line += " unknown";
  line += " ";
  for (const char byte : operation.reply) {
    if (byte != '\r') line += byte == '\n' ? ' ' : byte;
  }
  return line + "\n";
}

using Operations = std::vector<const Operation*>;

// The last operations that began before `last` ended, and earlier ones that were open or not done.
std::string lines_up_to(const Operation& last, Operations operations) {
  constexpr size_t kRecent = 25;
  std::erase_if(operations, [&](const Operation* each) { return each->begin > last.end; });
  std::stable_sort(operations.begin(), operations.end(),
                   [](const auto* left, const auto* right) { return left->begin < right->begin; });
  std::string lines;
  size_t undone = 0;
  for (size_t back = 0; back < operations.size(); ++back) {
    const Operation& each = *operations[operations.size() - 1 - back];
    const bool is_done = each.outcome == Outcome::kDone;
    if (back < kRecent || (is_done ? each.end >= last.begin : ++undone <= kRecent)) {
      lines.insert(0, (&each == &last ? "> " : "  ") + line_of(each));
    }
  }
  return lines;
}

std::optional<Candidate> candidate_of(const Operation& operation) {
  const std::vector<Words>& commands = operation.commands;
  if (commands.empty() || !std::all_of(commands.begin(), commands.end(), is_modelled) ||
      operation.end < operation.begin) {
    return std::nullopt;
  }
  Candidate candidate{&operation, commands, std::nullopt, operation.end};
  if (operation.outcome != Outcome::kDone) return candidate;
  std::string_view bytes = operation.reply;
  candidate.reply = take_reply(bytes);
  if (!candidate.reply || !bytes.empty()) return std::nullopt;
  candidate.is_read = is_read(commands, *candidate.reply);
  return candidate;
}

Verdict judge_key(const Operations& operations, uint64_t budget) {
  std::vector<Candidate> candidates;
  std::map<int64_t, size_t> last_of_connection;
  for (const Operation* operation : operations) {
    if (operation->outcome == Outcome::kRefused) continue;
    std::optional<Candidate> candidate = candidate_of(*operation);
    if (!candidate) {
      return {Verdict::Kind::kMalformed,
              "expected commands of the model, one reply in RESP2, and no end before the begin:\n" +
                  line_of(*operation)};
    }
    if (candidate->reply && operation->connection != 0) {
      const auto [last, is_first] = last_of_connection.try_emplace(operation->connection);
      if (!is_first) candidate->follows = last->second;
      last->second = candidates.size();
    }
    candidates.push_back(std::move(*candidate));
  }
  narrow_unknown(candidates);
  OrderSearch search(candidates, budget);
  const std::optional<size_t> stuck = search.run();
  if (!stuck) return {};
  const std::string lines = lines_up_to(*candidates[*stuck].operation, operations);
  if (search.is_spent()) {
    return {Verdict::Kind::kUndecided, "the search spent its budget at the marked line\n" + lines};
  }
  return {Verdict::Kind::kViolated, "no order explains the marked line\n" + lines};
}

}  // namespace

Verdict judge(const History& history, uint64_t budget) {
  std::map<std::string_view, Operations> by_key;
  for (const Operation& operation : history) by_key[operation.key].push_back(&operation);
  Verdict whole{.keys = by_key.size()};
  for (const auto& [key, operations] : by_key) {
    const Verdict part = judge_key(operations, budget);
    if (part.kind != Verdict::Kind::kLinearizable) ++whole.failed_keys;
    if (part.kind > whole.kind) {
      whole.kind = part.kind;
      whole.explanation = "key " + std::string(key) + ": " + part.explanation;
    }
  }
  return whole;
}

}  // namespace dyno::linearizability
