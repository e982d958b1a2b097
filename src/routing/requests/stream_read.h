// SPDX-License-Identifier: Apache-2.0
//
// An XREAD or XREADGROUP, as the requests that blocking_pops.h makes of it.
//
// "$" must mean the same in all slices of a wait, so it is replaced once by the ID at which its
// stream ends. Streams that no one node serves are read without waiting: under locks if they have
// leaders, else one by one. Then the command waits at a replica of each, with an XREAD. For a group
// that begins at the ends which the streams had before they were read, so that no entry goes
// unnoticed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

[[nodiscard]] inline bool is_stream_read(const CommandSpec& spec) {
  return spec.group == CommandGroup::kStream && (spec.flags & kBlocking) != 0;
}
[[nodiscard]] bool has_block_option(Args stream_read);
[[nodiscard]] inline bool is_series_read(const CommandSpec& spec) {
  return spec.name == "TS.READ";
}
[[nodiscard]] inline bool may_block(const CommandSpec& spec, Args args) {
  if ((spec.flags & kBlocking) == 0) return false;
  // MAX_COUNT has one argument, and BLOCK two.
  if (is_series_read(spec)) return args.size() > 5;
  return !is_stream_read(spec) || has_block_option(args);
}

// Streams are given by their index among the command's keys.
class StreamRead {
 public:
  // REQUIRES: the keys of the command can be found.
  explicit StreamRead(Args args);

  [[nodiscard]] bool blocks() const { return timeout_at_ != 0; }
  [[nodiscard]] int64_t timeout_ms() const { return timeout_ms_; }
  // The whole command, with the ends that have been learnt.
  [[nodiscard]] const std::vector<std::string>& words() const { return words_; }
  // The whole command, with another timeout. REQUIRES: blocks().
  [[nodiscard]] std::vector<std::string> with_timeout(int64_t timeout_ms) const;

  // The streams whose ends must be known before the next read.
  [[nodiscard]] std::vector<uint32_t> lacking_ends() const;
  [[nodiscard]] std::string end_request(uint32_t stream) const;
  // `reply` is no error.
  void note_end(uint32_t stream, std::string_view reply);

  // Reads one stream, without waiting.
  [[nodiscard]] std::string attempt(uint32_t stream) const;
  // With MAXCOUNT or MAXSIZE, the streams have to be read in turn.
  [[nodiscard]] bool has_budget() const {
    return total_count_ != UINT64_MAX || total_bytes_ != UINT64_MAX;
  }
  // The attempt that follows those with these replies, with what they have left of the budget.
  // Nothing after the last.
  [[nodiscard]] std::optional<std::vector<std::string>> attempt_after(
      std::span<const std::string> replies) const;
  // One reply for those of all attempts. Entries go before errors, since they have been delivered.
  [[nodiscard]] static std::string merged(std::span<const std::string> replies);
  // All attempts have found nothing. False if the ends must be learnt, and the attempts repeated,
  // before a probe.
  [[nodiscard]] bool prepare_probe();
  // Waits for an entry, and takes nothing.
  [[nodiscard]] std::string probe(std::span<const uint32_t> streams, int64_t timeout_ms) const;
  // A probe has seen an entry.
  void forget_ends();

 private:
  [[nodiscard]] const std::string& key(uint32_t stream) const { return words_[keys_at_ + stream]; }
  [[nodiscard]] size_t id_at(uint32_t stream) const { return keys_at_ + streams_ + stream; }
  // The command's name and its options, without BLOCK.
  [[nodiscard]] std::vector<std::string> options() const;

  std::vector<std::string> words_;
  size_t keys_at_ = 0;
  size_t streams_ = 0;
  size_t timeout_at_ = 0;
  int64_t timeout_ms_ = 0;
  bool has_group_ = false;
  uint64_t count_ = UINT64_MAX;  // These three as in ReadArguments.
  uint64_t total_count_ = UINT64_MAX;
  uint64_t total_bytes_ = UINT64_MAX;
  std::vector<std::string> ends_;  // Of a group's streams, once a probe needs them. "": unknown.
};

}  // namespace dyno
