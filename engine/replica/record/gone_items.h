// SPDX-License-Identifier: Apache-2.0
//
// The digest of a list's tombstones, which replicas compare for every quorum write. A queue has
// thousands of them, and millions while a node is away, so once the digest has been asked for it is
// kept up. Items below the floor do not count: a replica may or may not have kept them.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "engine/replica/record/key_record.h"
#include "engine/replica/record/slot_digest.h"

namespace dyno {

// The first call, and any call with another floor, goes through all that count.
[[nodiscard]] Digest gone_items_digest(const DigestHash& hash, ListRecord& list, Stamp floor);

// Adds tombstones for the `count` items of one command from the index of `first` on. Returns how
// many of them are new.
uint32_t add_gone_items(const DigestHash& hash, ListRecord& list, const ItemId& first,
                        uint32_t count);

// Where the items lie that these facts remove, the last first. Neighbours are joined, so that the
// pages of a long stretch can go unread even if each item has a fact of its own.
[[nodiscard]] std::vector<ItemIds::Range> removed_ranges(const ItemIds& ids,
                                                         std::span<const Fact> facts);

}  // namespace dyno
