// SPDX-License-Identifier: Apache-2.0
//
// What a type that is made of parts (delta/part.h) keeps beside a value to merge it: timestamps,
// and parts that wait for others. A node without replicas or a disk has no such records.
//
// A record stays in memory while its value is on disk, and the value may come back from its RDB
// form. So whatever that form lacks belongs here.
#pragma once

#include <algorithm>

#include "engine/memory/containers.h"
#include "engine/replica/delta/stamp.h"

namespace dyno {

// The range of KeyPart::birth() over some parts.
struct Births {
  Stamp oldest = UINT64_MAX;
  Stamp latest = 0;

  void add(Stamp birth) {
    oldest = std::min(oldest, birth);
    latest = std::max(latest, birth);
  }
};

class PartRecord : public memory::Counted {
 public:
  virtual ~PartRecord() = default;

  // It has no parts, and may be deleted. Never while the key exists.
  [[nodiscard]] virtual bool empty() const = 0;
  [[nodiscard]] virtual Births births() const = 0;
};

}  // namespace dyno
