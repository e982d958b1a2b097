// SPDX-License-Identifier: Apache-2.0
//
// Cuts a large frame into several. Whoever merges a frame holds all its facts at once, up to 25
// times its size, and keeps the key's slot locked meanwhile.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

namespace dyno {

// A frame of this size takes no more facts. So replicas, which merge a frame in one go, take some
// tenths of a second for it at most, and a frame stays well below kFrameBytesMax, however many
// strings of 512 MB a transaction writes.
inline constexpr size_t kFullFrameBytes = size_t{1} << 20;

// Calls visit() with frames of about `full_bytes` that have the same facts in the same order.
// Successive facts of one element stay together. REQUIRES: a well-formed frame.
void cut_frame(std::string_view frame, const std::function<void(std::string_view)>& visit,
               size_t full_bytes = kFullFrameBytes);

}  // namespace dyno
