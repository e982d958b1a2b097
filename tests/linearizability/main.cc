// SPDX-License-Identifier: Apache-2.0
// judge_history FILE [BUDGET]: prints the verdict, and exits with 0 only for "linearizable".
//
// The file has an array in RESP2 for each operation (history.h): key, outcome ("done", "refused" or
// "unknown"), begin, end (null for never), connection, reply, and an array for each command.
#include <array>
#include <fstream>
#include <iostream>
#include <sstream>

#include "tests/linearizability/checker.h"
#include "tests/linearizability/reply.h"

namespace dyno::linearizability {
namespace {

std::optional<Operation> take_operation(std::string_view& bytes) {
  constexpr size_t kFirstCommand = 6;
  const std::optional<Reply> record = take_reply(bytes);
  if (!record || record->items.size() <= kFirstCommand) return std::nullopt;
  const std::vector<Reply>& fields = record->items;
  const auto begin = integer_of(fields[2].text);
  const auto end = fields[3].kind == Reply::Kind::kNull ? kNever : integer_of(fields[3].text);
  const auto connection = integer_of(fields[4].text);
  if (!begin || !end || !connection) return std::nullopt;
  Operation operation{fields[0].text, {},         fields[5].text, *begin, *end,
                      Outcome::kDone, *connection};
  if (fields[1].text == "refused") {
    operation.outcome = Outcome::kRefused;
  } else if (fields[1].text == "unknown") {
    operation.outcome = Outcome::kUnknown;
  } else if (fields[1].text != "done") {
    return std::nullopt;
  }
  for (size_t at = kFirstCommand; at < fields.size(); ++at) {
    Words& command = operation.commands.emplace_back();
    for (const Reply& word : fields[at].items) command.push_back(word.text);
  }
  return operation;
}

int judge_file(const char* path, uint64_t budget) {
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    std::cerr << "cannot read " << path << "\n";
    return 2;
  }
  std::ostringstream content;
  content << file.rdbuf();
  History history;
  for (std::string_view bytes = content.view(); !bytes.empty();) {
    std::optional<Operation> operation = take_operation(bytes);
    if (!operation) {
      std::cerr << path << ": operation " << history.size() + 1
                << ": expected an array of key, outcome, begin, end, connection, reply, commands\n";
      return 2;
    }
    history.push_back(std::move(*operation));
  }
  const Verdict verdict = judge(history, budget);
  constexpr std::array kNames = {"linearizable", "undecided", "violated", "malformed"};
  std::cout << kNames.at(static_cast<size_t>(verdict.kind)) << ": " << history.size()
            << " operations on " << verdict.keys << " keys, of which " << verdict.failed_keys
            << " failed\n"
            << verdict.explanation;
  return verdict.kind == Verdict::Kind::kLinearizable ? 0 : 1;
}

}  // namespace
}  // namespace dyno::linearizability

int main(int count, char** words) {
  namespace checker = dyno::linearizability;
  const int64_t budget =
      count == 3 ? checker::integer_of(words[2]).value_or(0) : int64_t{checker::kDefaultBudget};
  if (count < 2 || count > 3 || budget <= 0) {
    std::cerr << "usage: judge_history FILE [BUDGET], where BUDGET is a positive number of steps\n";
    return 2;
  }
  return checker::judge_file(words[1], static_cast<uint64_t>(budget));
}
