// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that tells when tombstones may be dropped early. What they have
// removed must then not come back by a stream or a pull.
#pragma once

namespace dyno {

class StoreTraits {
 public:
  virtual ~StoreTraits() = default;

  // Tombstones take up much of the memory.
  [[nodiscard]] virtual bool is_crowded() const { return false; }
};

}  // namespace dyno
