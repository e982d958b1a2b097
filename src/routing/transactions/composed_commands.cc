// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/composed_commands.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "engine/base/errors.h"
#include "engine/execution/permissions.h"
#include "engine/types/stream/stream_arguments.h"
#include "protocol/number.h"
#include "protocol/peer_version.h"
#include "protocol/words.h"
#include "ring/coordinator/error_replies.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/stream_read.h"
#include "src/routing/scatter/copied_keys.h"
#include "src/routing/scatter/scatter_gather.h"
#include "src/routing/scatter/split_command.h"
#include "src/routing/transactions/composed_moves.h"

namespace dyno {
namespace {

constexpr std::string_view kZero = ":0\r\n";
constexpr std::string_view kOne = ":1\r\n";

// The key that a pattern of SORT names for an element; nothing if it names none.
std::optional<std::string> key_of_pattern(std::string_view pattern, std::string_view element) {
  const size_t star = pattern.find('*');
  if (star == pattern.npos) return std::nullopt;
  const size_t arrow = pattern.find("->", star);
  if (arrow != pattern.npos && arrow + 2 != pattern.size()) pattern = pattern.substr(0, arrow);
  return std::string(pattern.substr(0, star)).append(element).append(pattern.substr(star + 1));
}

class Composer {
 public:
  Composer(LockedSteps& steps, const CommandSpec& spec, Args args)
      : steps_(steps), spec_(spec), args_(args) {
    (void)CommandTable::key_indexes(spec, args, &indexes_);
  }
  ~Composer() {
    if (has_copies_) copies().clear();
  }
  Composer(const Composer&) = delete;
  Composer& operator=(const Composer&) = delete;

  // `owners` are those of the keys.
  std::string run(const std::vector<NodeIndex>& owners) {
    const std::string_view name = spec_.name;
    if (ScatterGather::may_scatter(spec_)) return split(owners);
    if (name == "MSETNX") return set_if_new(owners);
    if (name == "MSETEX") return set_with_options();
    if (name == "JSON.MSET") return set_documents(owners);
    if (name == "SMOVE") return move_member();
    if (is_move(spec_)) return move_part();
    if (name == "COPY" || name.starts_with("RENAME")) return copy_value();
    if (is_stream_read(spec_)) return read_streams();
    if (name.find("POP") != name.npos) return pop_first();
    return compute();
  }

 private:
  [[nodiscard]] std::string_view key(size_t number) const {
    return args_[static_cast<size_t>(indexes_[number])];
  }

  // Otherwise there are neither deadlines of members nor blessings, and no commands to ask for
  // them.
  [[nodiscard]] bool has_version3() const {
    const EffectRecorder* recorder = steps_.executor().recorder();
    // A node that has not been reached does not show that there are none.
    return recorder == nullptr || !recorder->version_refusal(kPeerVersion3, {}).starts_with("ERR");
  }

  CopiedKeys& copies() {
    Executor& executor = steps_.executor();
    static thread_local CopiedKeys copied(executor.commands(), executor.keyspace().hash_rule());
    has_copies_ = true;
    return copied;
  }

  std::string run_on_copies(Args args) {
    return copies().run(args, steps_.session().protocol, steps_.executor().limits());
  }

  // The reply if no key existed. Errors in the arguments show there.
  std::string reply_without_keys(Args args) {
    (void)run_on_copies(StepWords{"MULTI"});
    (void)run_on_copies(args);
    std::string reply = run_on_copies(StepWords{"EXEC"});
    std::vector<std::string> replies = replies_of_exec(reply);
    if (replies.empty()) return reply;
    return std::move(replies.front());
  }

  // As the command of this name, which takes its keys as this one does.
  std::string split(const std::vector<NodeIndex>& owners, std::string_view name = {}) {
    std::map<NodeIndex, std::vector<uint32_t>> by_owner;
    for (uint32_t i = 0; i < indexes_.size(); ++i) by_owner[owners[i]].push_back(i);
    KeyGroups groups;
    std::vector<std::string> replies;
    for (auto& [owner, group] : by_owner) {
      StepWords part = part_of_command(spec_, args_, indexes_, group);
      if (!name.empty()) part.front() = name;
      const bool has_written = !replies.empty() && (spec_.flags & kWrite) != 0;
      replies.push_back(has_written ? after_write(steps_.run(part)) : steps_.run(part));
      if (is_error_reply(replies.back())) return replies.back();
      groups.push_back(std::move(group));
    }
    return reply_of_parts(name.empty() ? spec_.name : name, groups, replies);
  }

  // Empty if the keys are as NX or XX wants them; else the reply.
  std::string check_existence(std::string_view condition) {
    std::vector<StepWords> questions;
    for (size_t i = 0; i < indexes_.size(); ++i) questions.push_back({"EXISTS", key(i)});
    for (const std::string& reply : steps_.run_all(questions)) {
      if (is_error_reply(reply)) return reply;
      if ((reply == kOne) == is_word(condition, "NX")) return std::string(kZero);
    }
    return {};
  }

  std::string set_if_new(const std::vector<NodeIndex>& owners) {
    std::string reply = check_existence("NX");
    if (!reply.empty()) return reply;
    reply = split(owners, "MSET");
    return is_error_reply(reply) ? reply : std::string(kOne);
  }

  std::string set_with_options() {
    const Args options = args_.subspan(static_cast<size_t>(indexes_.back()) + 2);
    StepWords trial = {"MSETEX", "1", "key", ""};
    trial.insert(trial.end(), options.begin(), options.end());
    std::string reply = reply_without_keys(trial);
    (void)copies().dump("key");
    if (is_error_reply(reply)) return reply;
    StepWords rest;
    for (const std::string_view option : options) {
      if (!is_word(option, "NX") && !is_word(option, "XX")) {
        rest.push_back(option);
      } else if (!(reply = check_existence(option)).empty()) {
        return reply;
      }
    }
    std::vector<StepWords> sets;
    for (const int at : indexes_) {
      const Args pair = args_.subspan(static_cast<size_t>(at), 2);
      StepWords& set = sets.emplace_back(StepWords{"MSETEX", "1", pair[0], pair[1]});
      set.insert(set.end(), rest.begin(), rest.end());
    }
    const std::vector<std::string> replies = steps_.run_all(sets);
    const auto error = std::ranges::find_if(replies, is_error_reply);
    if (error == replies.end()) return std::string(kOne);
    return std::ranges::all_of(replies, is_error_reply) ? *error : after_write(*error);
  }

  // An error for any key must leave all unchanged, so it is tried on copies first. Of a document
  // that is replaced whole, only the type matters.
  std::string set_documents(const std::vector<NodeIndex>& owners) {
    std::set<std::string> edited;
    std::vector<StepWords> questions;
    for (const int at : indexes_) {
      const Args triple = args_.subspan(static_cast<size_t>(at));
      if (triple.size() > 1 && (triple[1] == "$" || triple[1] == ".")) {
        questions.push_back({"JSON.TYPE", triple[0]});
      } else {
        edited.emplace(triple[0]);
      }
    }
    for (const std::string& reply : steps_.run_all(questions)) {
      if (is_error_reply(reply)) return reply;
    }
    std::string reply = fetch(edited);
    if (reply.empty()) reply = run_on_copies(args_);
    return is_error_reply(reply) ? reply : split(owners);
  }

  std::string move_member() {
    const std::string_view member = args_[3];
    std::vector<StepWords> questions = {{"SISMEMBER", key(0), member}, {"EXISTS", key(0)}};
    const bool may_be_timed = has_version3();
    if (may_be_timed) questions.push_back({"SPEXPIRETIME", key(0), "MEMBERS", "1", member});
    const std::vector<std::string> found = steps_.run_all(questions);
    if (is_error_reply(found[0]) || found[1] == kZero) return found[0];
    // Even without the member, the destination must be a set.
    const bool moves = found[0] == kOne;
    std::string reply = steps_.run({moves ? "SADD" : "SISMEMBER", key(1), member});
    if (is_error_reply(reply)) return reply;
    if (!moves) return found[0];
    if (may_be_timed) {
      const StepWords times = elements_of_reply(found[2]).value_or(StepWords{});
      const int64_t at_ms = times.empty() ? -1 : integer_of_reply(times.front()).value_or(-1);
      if (at_ms >= 0) {
        reply = steps_.run({"SPEXPIREAT", key(1), std::to_string(at_ms), "MEMBERS", "1", member});
      } else if (reply == kZero) {
        reply = steps_.run({"SPERSIST", key(1), "MEMBERS", "1", member});
      }
    }
    return after_write(is_error_reply(reply) ? reply : steps_.run({"SREM", key(0), member}));
  }

  std::string move_part() {
    const std::string if_empty = reply_without_keys(args_);
    return is_error_reply(if_empty) ? if_empty : run_composed_move(steps_, spec_, args_, if_empty);
  }

  std::string copy_value() {
    const bool is_copy = spec_.name == "COPY";
    std::string if_missing = reply_without_keys(args_);
    if (is_copy && is_error_reply(if_missing)) return if_missing;
    bool replaces = spec_.name == "RENAME";
    int& db = steps_.session().db;
    int64_t to_db = db;
    for (size_t i = 3; i < args_.size(); ++i) {
      replaces |= is_word(args_[i], "REPLACE");
      if (is_word(args_[i], "DB")) to_db = parse_int64(args_[++i]).value_or(0);
    }
    std::vector<StepWords> questions = {{"DUMP", key(0)}, {"PEXPIRETIME", key(0)}};
    if (has_version3()) questions.push_back({"BLESS", "GET", key(0)});
    const std::vector<std::string> source = steps_.run_all(questions);
    const std::string_view blessing = questions.size() == 2         ? ""
                                      : source[2].starts_with("*1") ? "BLESSED"
                                                                    : "UNBLESSED";
    const std::optional<std::string_view> payload = bulk_of_reply(source[0]);
    if (!payload) return is_error_reply(source[0]) ? source[0] : if_missing;
    const int from_db = std::exchange(db, static_cast<int>(to_db));
    std::string reply = restore(key(1), *payload, source[1], replaces, blessing);
    db = from_db;
    if (reply.starts_with("-BUSYKEY")) return std::string(kZero);
    if (!is_error_reply(reply) && !is_copy)
      reply = after_write(steps_.run_for(spec_, {"UNLINK", key(0)}));
    if (is_error_reply(reply)) return reply;
    return spec_.name == "RENAME" ? "+OK\r\n" : std::string(kOne);
  }

  // `deadline` is a reply of PEXPIRETIME, or empty.
  std::string restore(std::string_view name, std::string_view payload, std::string_view deadline,
                      bool replaces, std::string_view option = {}) {
    const std::string at =
        std::to_string(std::max<int64_t>(integer_of_reply(deadline).value_or(0), 0));
    StepWords words = {"RESTORE", name, at, payload, "ABSTTL"};
    if (replaces) words.emplace_back("REPLACE");
    if (!option.empty()) words.push_back(option);
    return steps_.run_for(spec_, words);
  }

  std::string read_streams() {
    const bool has_group = spec_.name == "XREADGROUP";
    const auto first = static_cast<size_t>(indexes_.front());
    std::vector<StepWords> reads;
    std::vector<StepWords> trials;
    for (size_t i = 0; i < indexes_.size(); ++i) {
      StepWords& one = reads.emplace_back(args_.begin(), args_.begin() + indexes_.front());
      one.insert(one.end(), {key(i), args_[first + indexes_.size() + i]});
      // Reads the history behind the last possible entry, which needs only the group.
      if (has_group) trials.push_back(one);
      if (has_group && (one.back() == ">" || parse_stream_id(one.back()))) {
        trials.back().back() = "18446744073709551615-0";
      }
    }
    for (const std::string& reply : steps_.run_all(trials)) {
      if (is_error_reply(reply)) return reply;
    }
    const StreamRead read(args_);
    const std::vector<std::string> replies =
        read.has_budget() ? read_in_turn(read) : steps_.run_all(reads);
    const auto error = std::ranges::find_if(replies, is_error_reply);
    return error != replies.end() && !has_group ? *error : StreamRead::merged(replies);
  }

  std::vector<std::string> read_in_turn(const StreamRead& read) {
    std::vector<std::string> replies;
    while (const std::optional<std::vector<std::string>> words = read.attempt_after(replies)) {
      replies.push_back(steps_.run({words->begin(), words->end()}));
    }
    return replies;
  }

  // The command itself on one key after another.
  std::string pop_first() {
    std::string reply = reply_without_keys(args_);
    for (size_t i = 0; i < indexes_.size() && is_null_reply(reply); ++i) {
      StepWords words(args_.begin(), args_.begin() + indexes_.front());
      if (spec_.name.ends_with("MPOP")) words.back() = "1";
      words.push_back(key(i));
      words.insert(words.end(), args_.begin() + indexes_.back() + 1, args_.end());
      reply = steps_.run(words);
    }
    return reply;
  }

  // Returns an error, or nothing.
  std::string fetch(const std::set<std::string>& names) {
    constexpr size_t kPerStep = 1024;
    for (auto next = names.begin(); next != names.end();) {
      std::vector<StepWords> dumps;
      for (; next != names.end() && dumps.size() < kPerStep; ++next)
        dumps.push_back({"DUMP", *next});
      const std::vector<std::string> replies = steps_.run_all(dumps);
      for (size_t i = 0; i < dumps.size(); ++i) {
        fetched_bytes_ += std::ssize(replies[i]);
        if (fetched_bytes_ > steps_.config().ring.pending_bytes_max.load()) {
          return std::string(ScatterGather::kTooLarge);
        }
        const std::optional<std::string_view> payload = bulk_of_reply(replies[i]);
        std::string error = payload ? copies().add(dumps[i][1], *payload) : replies[i];
        if (is_error_reply(error)) return error;
      }
    }
    return {};
  }

  std::string fetch_patterns() {
    const std::string reply = run_on_copies(StepWords{"SORT", key(0), "BY", "nosort"});
    std::set<std::string> names;
    for (const std::string_view element : elements_of_reply(reply).value_or(StepWords{})) {
      for (size_t i = 3; i < args_.size(); ++i) {
        if (!is_word(args_[i - 1], "BY") && !is_word(args_[i - 1], "GET")) continue;
        auto name = key_of_pattern(args_[i], bulk_of_reply(element).value_or(""));
        if (name) names.insert(std::move(*name));
      }
    }
    return fetch(names);
  }

  std::string compute() {
    const bool keeps_deadline = spec_.name == "PFMERGE" || spec_.name == "CMS.MERGE";
    const bool is_merge = keeps_deadline || spec_.name == "TDIGEST.MERGE";
    const int stored = is_merge ? 1 : ScatterGather::destination_of(spec_, indexes_);
    std::set<std::string> sources;
    for (const int at : indexes_) {
      if (at != stored || is_merge) sources.emplace(args_[static_cast<size_t>(at)]);
    }
    std::string reply = fetch(sources);
    if (reply.empty() && spec_.name.starts_with("SORT")) reply = fetch_patterns();
    if (reply.empty()) reply = run_on_copies(args_);
    if (stored == 0) return reply;
    const std::string_view name = args_[static_cast<size_t>(stored)];
    const std::optional<std::string> value = copies().dump(name);
    if (is_error_reply(reply)) return reply;
    const std::string deadline = keeps_deadline ? steps_.run({"PEXPIRETIME", name}) : "";
    std::string written = value ? restore(name, *value, deadline, true) : steps_.run({"DEL", name});
    return is_error_reply(written) ? written : reply;
  }

  LockedSteps& steps_;
  const CommandSpec& spec_;
  const Args args_;
  std::vector<int> indexes_;
  bool has_copies_ = false;
  int64_t fetched_bytes_ = 0;
};

}  // namespace

std::string run_composed(LockedSteps& steps, const CommandSpec& spec, Args args) {
  const StepWords words(args.begin(), args.end());
  const std::vector<NodeIndex> owners = steps.lock(steps.keys_of(spec, args));
  const bool is_sort = spec.name.starts_with("SORT");
  const Session& session = steps.session();
  if (is_sort && is_limited(session) && !session.permissions->reads_all(spec, args, session.db)) {
    for (size_t i = 2; i + 1 < args.size(); ++i) {
      const bool is_by = is_word(args[i], "BY");
      if (is_word(args[i], "GET") || (is_by && args[i + 1].find('*') != args[i + 1].npos)) {
        return resp_error(std::string("ERR ") + (is_by ? "BY" : "GET") +
                          " option of SORT denied due to insufficient ACL permissions.");
      }
      if (is_by || is_word(args[i], "STORE")) ++i;
    }
  }
  const bool has_one_owner =
      std::ranges::adjacent_find(owners, std::not_equal_to()) == owners.end();
  if (owners.empty() || (has_one_owner && !(is_sort && spec.locks_all(args)))) {
    return steps.run(words);
  }
  return Composer(steps, spec, args).run(owners);
}

}  // namespace dyno
