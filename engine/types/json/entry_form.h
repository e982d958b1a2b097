// SPDX-License-Identifier: Apache-2.0
//
// A document in the keyspace. As long as it has no edits, it is a packed value inside its entry
// (kPacked); after that a Document (kLarge).
#pragma once

#include <cstddef>
#include <memory>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/json/document.h"
#include "engine/types/rdb_ops.h"

namespace dyno::json {

inline constexpr Type kJson{8};

extern const ValueOps kValueOps;
extern const RdbOps kRdbOps;

// These require an entry of the type whose value is in memory.

// Null if it is packed.
[[nodiscard]] inline Document* document_in(const Entry* entry) {
  return entry->encoding() == Encoding::kLarge ? entry->large<Document>() : nullptr;
}
[[nodiscard]] inline Value value_in(const Entry* entry) {
  const Document* document = document_in(entry);
  return document != nullptr ? document->root() : Value(Packed(entry->value()));
}
// See Document::base().
[[nodiscard]] inline Packed base_in(const Entry* entry) {
  const Document* document = document_in(entry);
  return document != nullptr ? document->base() : Packed(entry->value());
}
[[nodiscard]] inline size_t document_bytes(const Entry* entry) {
  const Document* document = document_in(entry);
  return document != nullptr ? document->memory_bytes() : Packed(entry->value()).bytes().size();
}

// None of these records an effect.

// Creates the key, or replaces its document and keeps its deadline. `root` is no view of the key.
void store_root(Key& key, Packed root);
// Makes a Document of a packed value, which ends the views of it.
Document& make_editable(Key& key);
// Leaves the key with a null.
[[nodiscard]] std::unique_ptr<Document> take_document(Key& key);
// REQUIRES: the key is missing.
void put_document(Key& key, std::unique_ptr<Document> document);

}  // namespace dyno::json
