// SPDX-License-Identifier: Apache-2.0
//
// Makes one reply of the replies that several nodes have given to the parts of a command.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

inline constexpr std::string_view kNotUnderstood =
    "-ERR a node of the ring gave an answer that cannot be understood\r\n";

enum class Merging : uint8_t {
  kSum,          // Of integers.
  kConcatenate,  // Arrays, one after another.
  kFirstFound,   // The first that is not null.
  kAllOk,        // The first that is null, or else the first.
  kUnion,        // The elements of arrays, each once.
  kSumByName,    // Arrays of the same names in the same order, each followed by a number.
  kJoinTexts,    // Bulk or verbatim strings, one after another.
};

// With both, the first error stands for all. REQUIRES: at least one reply.
[[nodiscard]] std::string merged_reply(Merging merging, const std::vector<std::string>& replies);
// One array, in which element j of replies[i] is at positions[i][j].
[[nodiscard]] std::string interleaved_reply(const std::vector<std::vector<uint32_t>>& positions,
                                            const std::vector<std::string>& replies);

// The node does not serve. A link breaks, and a node stops serving, before the view shows it.
[[nodiscard]] inline bool says_away(std::string_view reply) {
  return reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-LOADING");
}

}  // namespace dyno
