// SPDX-License-Identifier: Apache-2.0
//
// Where an index keeps what would be costly to get again after a restart: the values that it has
// read from its keys, and the links of its graphs.
//
// It is a cache, which may forget anything. A saved document says that a key with this version has
// these values. That stays true whatever happens to the key, so nothing has to be removed or be in
// step with the data: the index uses a document only if its key still has that version.
//
// Thread-safe.
#pragma once

#include <vector>

#include "engine/replica/record/slot_digest.h"
#include "engine/search/schema/document.h"
#include "engine/vectors/saved_node.h"

namespace dyno::search {

struct SavedDocument {
  Digest version;
  Document document;  // Without its token.
};

class IndexStore {
 public:
  virtual ~IndexStore() = default;

  // Whether an earlier process may have left something.
  [[nodiscard]] virtual bool is_inherited() const = 0;
  // The next few of its documents, the oldest first. None at the end.
  [[nodiscard]] virtual std::vector<SavedDocument> take_documents() = 0;
  [[nodiscard]] virtual std::vector<vectors::SavedNode> read_graph(FieldId field) = 0;
  // The index has got so many of its documents and linked vectors from those two.
  virtual void note_restored(size_t documents, size_t vectors) = 0;

  // Never waits for the disk.
  virtual void add(Digest version, const Document& document) = 0;
};

}  // namespace dyno::search
