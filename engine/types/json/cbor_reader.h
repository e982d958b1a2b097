// SPDX-License-Identifier: Apache-2.0
//
// Reads a document as Redis 8.8 stores it: CBOR (RFC 8949) of definite lengths, with the
// little-endian typed arrays of RFC 8746, and the tag 65536 for an array of bfloat16.
#pragma once

#include <string_view>

#include "engine/json/builder.h"

namespace dyno::json {

// Adds the one value of `bytes` to `out`. False if they are anything else; `out` is then to be
// cleared.
[[nodiscard]] bool read_cbor(std::string_view bytes, Builder* out);

}  // namespace dyno::json
