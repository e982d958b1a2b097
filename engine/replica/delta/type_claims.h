// SPDX-License-Identifier: Apache-2.0
//
// For each type, the latest stamp with which some facts give a key that type: all that the type
// rule (key_record.h) needs to know of them.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>

#include "engine/replica/delta/delta_kinds.h"

namespace dyno {

class TypeClaims {
 public:
  void note(const Fact& fact) {
    const std::optional<Type> type = type_of(fact);
    if (!type) return;
    Stamp& latest = stamps_[static_cast<size_t>(*type)];
    latest = std::max(latest, birth_of(fact));
  }

  // 0 if no fact claims the type.
  [[nodiscard]] Stamp of(Type type) const { return stamps_[static_cast<size_t>(type)]; }

  // Calls visit(type, stamp) for each type that is claimed.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (size_t type = 0; type < stamps_.size(); ++type) {
      if (stamps_[type] != 0) visit(static_cast<Type>(type), stamps_[type]);
    }
  }

 private:
  [[nodiscard]] static std::optional<Type> type_of(const Fact& fact) {
    switch (fact.kind) {
      case FactKind::kValue:
      case FactKind::kPatch:
        return Type::kString;
      case FactKind::kRegisters:
        return kSketchType;
      case FactKind::kField:
        return Type::kHash;
      case FactKind::kMember:
        return Type::kSet;
      case FactKind::kScore:
        return Type::kZSet;
      case FactKind::kItem:
        return Type::kList;
      case FactKind::kStreamPart:
        return Type::kStream;
      case FactKind::kPart:
      case FactKind::kTotal:
      case FactKind::kType:
        return fact.type;
      default:
        return std::nullopt;
    }
  }

  std::array<Stamp, kTypeEnd> stamps_{};
};

}  // namespace dyno
