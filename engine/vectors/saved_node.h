// SPDX-License-Identifier: Apache-2.0
//
// A node of a graph in a form that outlives the process. It is known by the hash of its vector, so
// it fits whichever document has that vector later.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/vectors/space.h"

namespace dyno::vectors {

struct SavedNode {
  struct Level {
    std::vector<DocId> links;

    void visit(auto& codec) { codec(links); }
  };

  uint64_t hash = 0;
  DocId number = 0;  // By which the links of the others name it.
  std::vector<Level> levels;

  void visit(auto& codec) { codec(hash, number, levels); }
};

}  // namespace dyno::vectors
