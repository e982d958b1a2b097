// SPDX-License-Identifier: Apache-2.0
//
// The records in the files of an index, encoded as in protocol/peer_codec.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/search/index/index_store.h"

namespace dyno {

// The first record of each file.
[[nodiscard]] std::string saved_index_header(const search::Definition& definition);

[[nodiscard]] std::string encode_saved_document(Digest version, const search::Document& document);
// Nothing if it is malformed.
[[nodiscard]] std::optional<search::SavedDocument> decode_saved_document(
    std::string_view bytes, const search::Definition& definition);

// With which a document begins.
struct SavedKey {
  std::string_view key;
  Digest version;

  void visit(auto& codec) { codec(key, version.low, version.high); }
};

// A record of a graph. The last one is empty.
struct SavedNodes {
  std::vector<vectors::SavedNode> all;

  void visit(auto& codec) { codec(all); }
};

}  // namespace dyno
