// SPDX-License-Identifier: Apache-2.0
//
// The arguments of stream commands, for their bodies and for the code that finds their keys and
// pages. Functions that return a string return the error to answer, and an empty one on success.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"
#include "engine/types/stream/stream_data.h"

namespace dyno {

inline constexpr std::string_view kInvalidStreamId =
    "ERR Invalid stream ID specified as stream command argument";

// "ms-seq", or "ms" for the ID with `missing_seq`.
[[nodiscard]] std::optional<StreamId> parse_stream_id(std::string_view text,
                                                      uint64_t missing_seq = 0);
// The same, or "-" and "+" for the least and the greatest.
[[nodiscard]] std::optional<StreamId> parse_stream_bound(std::string_view text,
                                                         uint64_t missing_seq = 0);
// The ends of a range, which "(" excludes.
[[nodiscard]] std::string parse_range_start(std::string_view text, StreamId* first);
[[nodiscard]] std::string parse_id_range(std::string_view start, std::string_view end,
                                         IdRange* range);
// Whether all are IDs.
[[nodiscard]] bool are_stream_ids(Args texts);

// XADD and XTRIM.
struct AddArguments {
  TrimRule trim;
  bool creates = true;
  std::optional<uint64_t> ms;  // Of the new ID; nothing for "*".
  std::optional<uint64_t> seq;
  Args fields;
  MessageName name;  // Of IDMP. IDMPAUTO has only a producer.
  // REPLAYED, which only imports use: the source has added this entry, with this ID.
  bool is_replayed = false;
};
[[nodiscard]] std::string parse_add(Args args, AddArguments* add);
[[nodiscard]] std::string parse_trim(Args args, TrimRule* trim);

// XRANGE and XREVRANGE.
struct RangeArguments {
  IdRange ids;
  uint64_t count = UINT64_MAX;
};
[[nodiscard]] std::string parse_range(Args args, bool is_reverse, RangeArguments* range);

// XREAD and XREADGROUP. The IDs are not looked at.
struct ReadArguments {
  bool has_group = false;
  std::string_view group;
  std::string_view consumer;
  bool acknowledges = true;
  uint64_t count = UINT64_MAX;  // Of each stream.
  // MAXCOUNT and MAXSIZE, for all streams together. The entry that reaches the size is the last.
  uint64_t total_count = UINT64_MAX;
  uint64_t total_bytes = UINT64_MAX;
  std::optional<int64_t> claim_idle_ms;  // Pending entries that are idle for so long come first.
  size_t timeout_at = 0;                 // Indexes among the arguments; 0: there is no BLOCK.
  int64_t timeout_ms = 0;
  size_t keys_at = 0;
  Args keys;
  Args ids;
};
[[nodiscard]] std::string parse_read(Args args, ReadArguments* read);
// A KeyFinder.
bool keys_of_stream_read(Args args, std::vector<int>* indexes);

// XDELEX and XACKDEL.
struct DeleteArguments {
  References references = References::kKeep;
  Args ids;
};
[[nodiscard]] std::string parse_delete(Args options, DeleteArguments* deletion);

// XAUTOCLAIM.
struct AutoClaimArguments {
  // So many pending entries are looked at for each that is wanted.
  static constexpr uint64_t kLooksPerEntry = 10;

  int64_t min_idle_ms = 0;
  StreamId first;
  uint64_t count = 100;
  bool only_ids = false;
};
[[nodiscard]] std::string parse_auto_claim(Args args, AutoClaimArguments* claim);

// XINFO STREAM: `full_count` is how many of each kind FULL lists, or nothing without FULL.
[[nodiscard]] std::string parse_stream_info(Args args, std::optional<uint64_t>* full_count);

}  // namespace dyno
