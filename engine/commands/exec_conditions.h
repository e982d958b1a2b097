// SPDX-License-Identifier: Apache-2.0
//
// Valkey's conditions of EXEC: the transaction runs only if all of them hold.
//
//   EXEC (IFEQ key value | IFNE key value | NX key | XX key)*
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"

namespace dyno {

struct ExecCondition {
  // Nothing if the arguments, which begin with EXEC, are malformed.
  [[nodiscard]] static std::optional<std::vector<ExecCondition>> read_all(Args args);

  // `found` is nothing for a missing key; its bytes count only if there is a `value`.
  [[nodiscard]] bool holds(std::optional<std::string_view> found) const {
    return (value ? found == value : found.has_value()) != is_negated;
  }

  size_t key_at = 0;  // Among the arguments.
  std::optional<std::string_view> value;
  bool is_negated = false;
};

inline constexpr std::string_view kExecAborted = "EXECABORT Transaction discarded because of: ";

}  // namespace dyno
