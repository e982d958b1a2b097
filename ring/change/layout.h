// SPDX-License-Identifier: Apache-2.0
//
// Which tokens the members should have, by their roles. The result depends only on the document,
// and on the order of nodes around the ring rather than on their numbers. So racks that grow alike
// get equal tokens, and each node shares its keys with few others.
//
// Little is moved, in whole slots. A node that joins takes equal remainders from the most loaded
// ones, and one that leaves fills up the least loaded; kPartnersMax of them at most, which bounds
// the number of ranges. If some join while others leave, they take their ranges as they are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/document.h"

namespace dyno {

inline constexpr size_t kPartnersMax = 16;

// The layout with which the present change ends, or the present one.
[[nodiscard]] Layout settled_layout(const RingDocument& document);
// The layout after that. A rack without active members has no ranges in it.
[[nodiscard]] Layout target_layout(const RingDocument& document);
// By member: how many bytes it holds at most on the way to `target`, as estimated from `memory`.
[[nodiscard]] std::vector<uint64_t> peak_bytes(const RingDocument& document, const Layout& target,
                                               const std::vector<MemoryUse>& memory);

}  // namespace dyno
